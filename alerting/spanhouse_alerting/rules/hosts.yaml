# Rules for the host metrics of OpenTelemetry, as the Collector's `hostmetrics` receiver, the SDKs and
# Spanhouse's agents send them. The series of agents have the label `host`.
groups:
- name: hosts
  interval: 1m
  rules:
  # Above 80 %, waiting times grow quickly with the load. Five minutes exclude starts and short jobs. The window has two
  # points even if they are sent once a minute. Newer conventions name the attribute `cpu.mode` instead of `state`.
  - alert: HostCpuHigh
    expr: |
      sum by (job, instance, host) (
        rate(system_cpu_time_seconds_total{state!~"idle|wait", cpu_mode!~"idle|iowait"}[3m]))
      / sum by (job, instance, host) (rate(system_cpu_time_seconds_total[3m]))
      > 0.8
    for: 5m
    labels:
      severity: warning
      type: resource-exhaustion
    annotations:
      summary: Host {{ or $labels.host $labels.instance $labels.job }} uses {{ $value | humanizePercentage }} of its CPU
      description: Requests wait for the CPU.
  # Above 90 %, there is no reserve for a burst.
  - alert: HostCpuExhausted
    expr: |
      sum by (job, instance, host) (
        rate(system_cpu_time_seconds_total{state!~"idle|wait", cpu_mode!~"idle|iowait"}[3m]))
      / sum by (job, instance, host) (rate(system_cpu_time_seconds_total[3m]))
      > 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      id: cpu-high-{{ or $labels.instance $labels.job }}
    annotations:
      summary: Host {{ or $labels.host $labels.instance $labels.job }} uses {{ $value | humanizePercentage }} of its CPU
      description: Add CPU or reduce the load.
  # Above 90 %, little is left for caches, and the kernel soon ends processes. Cached memory counts as available;
  # without that state, as on macOS, the others do not add up to the total.
  - alert: HostMemoryHigh
    expr: |
      (
        sum by (job, instance, host) (system_memory_usage_bytes{state="used"})
        / sum by (job, instance, host) (system_memory_usage_bytes{state=~"used|free|cached|buffered"})
        and on (job, instance) system_memory_usage_bytes{state="cached"}
      ) > 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      id: memory-high-{{ or $labels.instance $labels.job }}
    annotations:
      summary: >-
        Host {{ or $labels.host $labels.instance $labels.job }} uses {{ $value | humanizePercentage }} of its memory
      description: Processes may be ended for lack of memory.
  # A tenth leaves time to act before writes fail. Read-only file systems, such as images, are always full.
  - alert: HostDiskSpaceLow
    expr: |
      sum by (job, instance, host, mountpoint) (system_filesystem_usage_bytes{state="free", mode!="ro"})
      / sum by (job, instance, host, mountpoint) (system_filesystem_usage_bytes{state=~"used|free"})
      < 0.1
    for: 1m
    labels:
      severity: critical
      type: resource-exhaustion
    annotations:
      summary: >-
        Only {{ $value | humanizePercentage }} of {{ $labels.mountpoint }} is free
        on host {{ or $labels.host $labels.instance $labels.job }}
      description: Writes fail when it is full.
