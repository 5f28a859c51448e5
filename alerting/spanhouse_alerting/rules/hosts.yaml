# Rules for the hosts of agents, the Collector's `hostmetrics` receiver, the SDKs and the node exporter.
# host_expressions.py fills in the placeholders. To copy a rule, take its expression from /prometheus/api/v1/rules.
# The series of agents have the label `host`. Series without an instance id get their host name as `instance` only when
# a second host appears. Alerts get it from the start, so that their labels stay the same.
groups:
- name: hosts
  interval: 1m
  rules:
  # Above 80 %, waiting times grow quickly with the load. Five minutes exclude starts and short jobs.
  - alert: HostCpuHigh
    expr: ${cpu_busy} > 0.8
    for: 5m
    labels:
      severity: warning
      type: resource-exhaustion
      <<: &host
        instance: "{{ or $labels.instance $labels.host_name }}"
        <<: &environment
          environment: "{{ or $labels.environment $labels.spanhouse_environment }}"
          spanhouse_environment: ""
    annotations:
      summary: >-
        ${Host} uses {{ $value | humanizePercentage }} of its CPU
      description: Requests wait for the CPU.
  # Above 90 %, there is no reserve for a burst.
  - alert: HostCpuExhausted
    expr: ${cpu_busy} > 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      <<: *host
      id: cpu-high-{{ or $labels.instance $labels.host_name $labels.job }}
    annotations:
      summary: >-
        ${Host} uses {{ $value | humanizePercentage }} of its CPU
      description: Add CPU or reduce the load.
  # Above 90 %, little is left for caches, and the kernel soon ends processes.
  - alert: HostMemoryHigh
    expr: ${memory_used} > 0.9
    for: 5m
    labels:
      severity: error
      type: resource-exhaustion
      <<: *host
      id: memory-high-{{ or $labels.instance $labels.host_name $labels.job }}
    annotations:
      summary: >-
        ${Host} uses {{ $value | humanizePercentage }} of its memory
      description: >-
        Processes may be ended for lack of memory.{{ if not (or $labels.job $labels.host) }}
        The Collector's figure is exact only if its metric system.memory.utilization is enabled.{{ end }}
  # A tenth leaves time to act before writes fail.
  - alert: HostDiskSpaceLow
    expr: ${disk_free} < 0.1
    for: 1m
    labels:
      severity: critical
      type: resource-exhaustion
      <<: *host
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        Only {{ $value | humanizePercentage }} of {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}
        is free on ${host}
      description: Writes fail when it is full.
  # Spanhouse computes this series. A week includes working days, and an hour excludes a temporary file.
  - alert: HostDiskFillingUp
    expr: host_seconds_until_full{resource="disk"} / 86400 < 7
    for: 1h
    labels:
      severity: warning
      type: resource-exhaustion
    annotations:
      summary: >-
        {{ $labels.mountpoint }} on ${host} will be full in {{ printf "%.1f" $value }} days
      description: This is a forecast from its steady growth. Delete data or add space.
  - alert: HostMemoryFillingUp
    expr: host_seconds_until_full{resource="memory"} / 86400 < 7
    for: 1h
    labels:
      severity: warning
      type: resource-exhaustion
    annotations:
      summary: >-
        The memory of ${host} will be full in {{ printf "%.1f" $value }} days
      description: This is a forecast from its steady growth. A program may have a memory leak.
  # The same margin as for space. File systems without a fixed number of inodes report zeros, which give no result.
  - alert: HostInodesLow
    expr: ${inodes_free} < 0.1
    for: 1m
    labels:
      severity: critical
      type: resource-exhaustion
      <<: *host
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        Only {{ $value | humanizePercentage }} of the inodes
        of {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}
        are free on ${host}
      description: Without inodes, no file can be created, even if there is space. Delete small files.
  # Agents remember what was writable. For other senders, the last day shows it, and after that the alert itself, whose
  # `instance` the series may lack. A minute excludes a shutdown.
  - alert: HostFileSystemReadOnly
    expr: |
      group by (
        job, instance, host, host_name, device, system_device, system_device_name, mountpoint,
        system_filesystem_mountpoint, spanhouse_environment
      ) (
        last_over_time(system_filesystem_became_read_only[15m]) == 1
        or system_filesystem_usage_bytes{mode="ro"}
          unless ignoring (mode) system_filesystem_usage_bytes{mode="rw"}
          and on (job, instance, host_name, device, mountpoint) (
            max_over_time(system_filesystem_usage_bytes{mode="rw", state="used"}[1d])
            or last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])
            or group without (instance) (last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])))
        or system_filesystem_usage_bytes{system_filesystem_mode="ro"}
          unless ignoring (system_filesystem_mode) system_filesystem_usage_bytes{system_filesystem_mode="rw"}
          and on (job, instance, host_name, system_device, system_device_name, system_filesystem_mountpoint) (
            max_over_time(
              system_filesystem_usage_bytes{system_filesystem_mode="rw", system_filesystem_state="used"}[1d])
            or last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])
            or group without (instance) (last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m])))
      )
      or ${node_read_only} == 1
        and (
          min_over_time(${node_read_only}[1d]) == 0
          or ${node_read_only} and on (job, instance, device, mountpoint)
            last_over_time(ALERTS{alertname="HostFileSystemReadOnly"}[30m]))
        ${unless_agent_reports_disks}
    for: 1m
    labels:
      severity: critical
      type: errors
      <<: *host
      mountpoint: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }}"
    annotations:
      summary: >-
        {{ or $labels.mountpoint $labels.system_filesystem_mountpoint }} has become read-only
        on ${host}
      description: Writes fail. The kernel does this after errors of a disk; see its log.
  # The agent decides what is unexpected. A machine that was restarted at once has only one point with 1.
  # The longer window keeps the final 0 visible, which ends the alert.
  - alert: VirtualMachineFailed
    expr: |
      max_over_time(vm_failed{spanhouse_environment=~".*"}[5m]) == 1
      or last_over_time(vm_failed{spanhouse_environment=~".*"}[15m]) == 1
    labels:
      severity: error
      type: errors
      <<: *environment
    annotations:
      summary: >-
        Virtual machine {{ $labels.vm_name }} on host {{ $labels.host }} stopped unexpectedly ({{ $labels.reason }})
      description: See its log in /var/log/libvirt/qemu, and the log of the host's kernel.
  # A restart takes less than two minutes. Only agents send a reason, and one that restarts leaves its last one open.
  # The alert does not have it as a label, so that it continues when the reason changes. See also SpanhouseDown.
  - alert: ScrapeTargetDown
    expr: |
      topk without (scrape_error) (1, timestamp(scrape_failed{spanhouse_environment=~".*"})) * 0
        and ignoring (scrape_error) up{job!="spanhouse", spanhouse_environment=~".*"} == 0
      or ignoring (scrape_error) up{job!="spanhouse", spanhouse_environment=~".*"} == 0
    for: 2m
    labels:
      severity: warning
      type: errors
      scrape_error: ""
      <<: *environment
    annotations:
      summary: >-
        Target {{ $labels.instance }} of job {{ $labels.job }}
        is down{{ with $labels.scrape_error }}: {{ . }}{{ end }}
      description: Its metrics are missing, so their rules cannot fire.
