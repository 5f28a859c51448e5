# Rules for the host metrics of OpenTelemetry, as the Collector's `hostmetrics` receiver, the SDKs and
# Spanhouse's agents send them. The series of agents have the label `host`.
# Attributes have a short name (`state`) or that of the semantic conventions (`system.memory.state`), so matchers such
# as "free|" also accept a missing label. Series without an instance id get their host name as `instance` only when a
# second host appears. Alerts get it from the start, so that their labels stay the same.
groups:
- name: hosts
  interval: 1m
  rules:
  # Above 80 %, waiting times grow quickly with the load. Five minutes exclude starts and short jobs. The window has two
  # points even if they are sent once a minute. Newer conventions name the attribute `cpu.mode` instead of `state`.
  - alert: HostCpuHigh
    expr: |
      sum by (job, instance, host, host_name) (
        rate(system_cpu_time_seconds_total{
          state!~"idle|wait|iowait", cpu_mode!~"idle|wait|iowait", system_cpu_state!~"idle|wait|iowait"}[3m]))
      / sum by (job, instance, host, host_name) (rate(system_cpu_time_seconds_total[3m]))
      > 0.8
    for: 5m
    labels:
      severity: warning
      type: resource-exhaustion
      instance: "{{ or $labels.instance $labels.host_name }}"
    annotations:
      summary: >-
        Host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
        uses {{ $value | humanizePercentage }} of its CPU
      description: Requests wait for the CPU.
  # Above 90 %, there is no reserve for a burst.
  - alert: HostCpuExhausted
    expr: |
      sum by (job, instance, host, host_name) (
        rate(system_cpu_time_seconds_total{
          state!~"idle|wait|iowait", cpu_mode!~"idle|wait|iowait", system_cpu_state!~"idle|wait|iowait"}[3m]))
      / sum by (job, instance, host, host_name) (rate(system_cpu_time_seconds_total[3m]))
      > 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      instance: "{{ or $labels.instance $labels.host_name }}"
      id: cpu-high-{{ or $labels.instance $labels.host_name $labels.job }}
    annotations:
      summary: >-
        Host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
        uses {{ $value | humanizePercentage }} of its CPU
      description: Add CPU or reduce the load.
  # Above 90 %, little is left for caches, and the kernel soon ends processes. Cached memory counts as available,
  # which macOS and BSD call inactive. SDKs omit that state, but send the used share of the real total.
  - alert: HostMemoryHigh
    expr: |
      (
        1 - sum by (job, instance, host, host_name) (system_memory_usage_bytes{
          state=~"free|available|cached|buffered|buffers|inactive|",
          system_memory_state=~"free|available|cached|buffered|buffers|inactive|"})
        / sum by (job, instance, host, host_name) (system_memory_usage_bytes{
          state=~"used|free|available|cached|buffered|buffers|inactive|",
          system_memory_state=~"used|free|available|cached|buffered|buffers|inactive|"})
      ) > 0.9
      unless on (job, instance, host_name)
        system_memory_utilization_ratio{state=~"used|", system_memory_state=~"used|"} <= 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      instance: "{{ or $labels.instance $labels.host_name }}"
      id: memory-high-{{ or $labels.instance $labels.host_name $labels.job }}
    annotations:
      summary: >-
        Host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
        uses {{ $value | humanizePercentage }} of its memory
      description: Processes may be ended for lack of memory.
  # A tenth leaves time to act before writes fail. Read-only file systems, such as images, are always full.
  # So are the virtual ones of macOS and BSD.
  - alert: HostDiskSpaceLow
    expr: |
      sum by (job, instance, host, host_name, mountpoint, system_filesystem_mountpoint) (
        system_filesystem_usage_bytes{
          state=~"free|", system_filesystem_state=~"free|", mode!="ro", system_filesystem_mode!="ro",
          type!~"devfs|fdescfs|.*procfs|linsysfs", system_filesystem_type!~"devfs|fdescfs|.*procfs|linsysfs"})
      / sum by (job, instance, host, host_name, mountpoint, system_filesystem_mountpoint) (
        system_filesystem_usage_bytes{
          state=~"used|free|", system_filesystem_state=~"used|free|", mode!="ro", system_filesystem_mode!="ro"})
      < 0.1
    for: 1m
    labels:
      severity: critical
      type: resource-exhaustion
      instance: "{{ or $labels.instance $labels.host_name }}"
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        Only {{ $value | humanizePercentage }} of {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}
        is free on host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
      description: Writes fail when it is full.
  # Spanhouse computes this series for the hosts of agents. A week includes working days, and an hour excludes a
  # temporary file.
  - alert: HostDiskFillingUp
    expr: host_seconds_until_full{resource="disk"} / 86400 < 7
    for: 1h
    labels:
      severity: warning
      type: resource-exhaustion
    annotations:
      summary: >-
        {{ $labels.mountpoint }} on host {{ $labels.host }} will be full in {{ printf "%.1f" $value }} days
      description: This is a forecast from its steady growth. Delete data or add space.
  - alert: HostMemoryFillingUp
    expr: host_seconds_until_full{resource="memory"} / 86400 < 7
    for: 1h
    labels:
      severity: warning
      type: resource-exhaustion
    annotations:
      summary: The memory of host {{ $labels.host }} will be full in {{ printf "%.1f" $value }} days
      description: This is a forecast from its steady growth. A program may have a memory leak.
  # The same margin as for space. File systems without a fixed number of inodes report zeros, which give no result.
  - alert: HostInodesLow
    expr: |
      sum by (job, instance, host, host_name, mountpoint, system_filesystem_mountpoint) (
        system_filesystem_inodes_usage{
          state=~"free|", system_filesystem_state=~"free|", mode!="ro", system_filesystem_mode!="ro",
          type!~"devfs|fdescfs|.*procfs|linsysfs", system_filesystem_type!~"devfs|fdescfs|.*procfs|linsysfs"})
      / sum by (job, instance, host, host_name, mountpoint, system_filesystem_mountpoint) (
        system_filesystem_inodes_usage{
          state=~"used|free|", system_filesystem_state=~"used|free|", mode!="ro", system_filesystem_mode!="ro"})
      < 0.1
    for: 1m
    labels:
      severity: critical
      type: resource-exhaustion
      instance: "{{ or $labels.instance $labels.host_name }}"
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        Only {{ $value | humanizePercentage }} of the inodes
        of {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}
        are free on host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
      description: Without inodes, no file can be created, even if there is space. Delete small files.
  # Agents remember what was writable. For other senders, the last day shows it, and after that the alert itself, whose
  # `instance` the series may lack. A minute excludes a shutdown.
  - alert: HostFileSystemReadOnly
    expr: |
      group by (job, instance, host, host_name, device, system_device, mountpoint, system_filesystem_mountpoint) (
        last_over_time(system_filesystem_became_read_only[15m]) == 1
        or system_filesystem_usage_bytes{mode="ro"}
          unless ignoring (mode) system_filesystem_usage_bytes{mode="rw"}
          and on (job, instance, host_name, device, mountpoint) (
            max_over_time(system_filesystem_usage_bytes{mode="rw", state="used"}[1d])
            or last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])
            or group without (instance) (last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])))
        or system_filesystem_usage_bytes{system_filesystem_mode="ro"}
          unless ignoring (system_filesystem_mode) system_filesystem_usage_bytes{system_filesystem_mode="rw"}
          and on (job, instance, host_name, system_device, system_filesystem_mountpoint) (
            max_over_time(
              system_filesystem_usage_bytes{system_filesystem_mode="rw", system_filesystem_state="used"}[1d])
            or last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])
            or group without (instance) (last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])))
      )
    for: 1m
    labels:
      severity: critical
      type: errors
      instance: "{{ or $labels.instance $labels.host_name }}"
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }} has become read-only
        on host {{ or $labels.host $labels.host_name $labels.instance $labels.job }}
      description: Writes fail. The kernel does this after errors of a disk; see its log.
  # The agent decides what is unexpected. A machine that was restarted at once has only one point with 1.
  # The longer window keeps the final 0 visible, which ends the alert.
  - alert: VirtualMachineFailed
    expr: max_over_time(vm_failed[5m]) == 1 or last_over_time(vm_failed[15m]) == 1
    labels:
      severity: error
      type: errors
    annotations:
      summary: >-
        Virtual machine {{ $labels.vm_name }} on host {{ $labels.host }} stopped unexpectedly ({{ $labels.reason }})
      description: See its log in /var/log/libvirt/qemu, and the log of the host's kernel.
