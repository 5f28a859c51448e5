name: Hosts
description: Usage and network of the hosts on which spanhouse-agent runs. Charts show the ten highest series.
variables:
- name: host
  title: Host
  label: host
  selector: spanhouse_agent_uptime_seconds
  include_all: true
panels:
- type: gauge
  title: Reporting hosts
  description: Hosts with a report in the last five minutes.
  width: 3
  height: 4
  display: value
  queries:
  - instant: true
    expr: count(count by (instance) (spanhouse_agent_uptime_seconds{host="$host"})) or vector(0)
- type: gauge
  title: Highest CPU usage
  description: Of the host with the highest mean in five minutes.
  width: 3
  height: 4
  unit: ratio
  thresholds: [{value: 0.9, level: warning}, {value: 0.97, level: critical}]
  queries:
  - instant: true
    expr: max(avg_over_time(system_cpu_utilization_ratio{host="$host", host!=""}[5m]))
- type: gauge
  title: Highest memory usage
  description: Of the host with the highest mean in five minutes.
  width: 3
  height: 4
  unit: ratio
  thresholds: [{value: 0.9, level: warning}, {value: 0.97, level: critical}]
  queries:
  - instant: true
    expr: max(avg_over_time(system_memory_utilization_ratio{host="$host", host!=""}[5m]))
- type: gauge
  title: Fullest file system
  description: Of the host with the highest mean in five minutes.
  width: 3
  height: 4
  unit: ratio
  thresholds: [{value: 0.9, level: warning}, {value: 0.97, level: critical}]
  queries:
  - instant: true
    expr: max(avg_over_time(system_filesystem_utilization_ratio{host="$host", host!=""}[5m]))
- type: table
  title: Hosts
  width: 12
  height: 5
  queries:
  - expr: max by (host) (system_cpu_utilization_ratio{host="$host", host!=""})
    legend: CPU
    unit: ratio
  - expr: max by (host) (system_memory_utilization_ratio{host="$host", host!=""})
    legend: Memory
    unit: ratio
  - expr: max by (host) (system_filesystem_utilization_ratio{host="$host", host!=""})
    legend: Disk space
    unit: ratio
  - expr: max by (host) (system_cpu_load_average_5m{host="$host", host!=""})
    legend: Load
  - expr: max by (host) (system_cpu_logical_count{host="$host", host!=""})
    legend: CPUs
  - expr: max by (host) (system_uptime_seconds{host="$host", host!=""})
    legend: Uptime
    unit: s
- type: promql
  title: CPU usage
  width: 4
  unit: ratio
  queries:
  - expr: topk(10, max by (host) (system_cpu_utilization_ratio{host="$host", host!=""}))
- type: promql
  title: Memory usage
  width: 4
  unit: ratio
  queries:
  - expr: topk(10, max by (host) (system_memory_utilization_ratio{host="$host", host!=""}))
- type: promql
  title: Load per CPU
  description: Above 1, processes wait for a CPU or a disk.
  width: 4
  queries:
  - expr: >-
      topk(10, max by (host) (system_cpu_load_average_1m{host="$host", host!=""}) / max by (host)
      (system_cpu_logical_count{host="$host", host!=""}))
- type: promql
  title: File system usage
  width: 4
  unit: ratio
  queries:
  - expr: topk(10, max by (host, mountpoint) (system_filesystem_utilization_ratio{host="$host", host!=""}))
    legend: "{{host}} {{mountpoint}}"
- type: promql
  title: Disk throughput
  width: 4
  unit: By/s
  queries:
  - expr: >-
      topk(10, sum by (host, direction) (rate(system_disk_io_bytes_total{host="$host",
      host!=""}[$__rate_interval])))
    legend: "{{host}} {{direction}}"
- type: promql
  title: Disk busy time
  width: 4
  unit: ratio
  queries:
  - expr: >-
      topk(10, sum by (host, device) (rate(system_disk_io_time_seconds_total{host="$host",
      host!=""}[$__rate_interval])))
    legend: "{{host}} {{device}}"
- type: text
  title: Network
  width: 12
  height: 1
- type: promql
  title: Network throughput
  unit: By/s
  queries:
  - expr: >-
      topk(10, sum by (host, direction) (rate(system_network_io_bytes_total{host="$host",
      host!=""}[$__rate_interval])))
    legend: "{{host}} {{direction}}"
- type: promql
  title: Packets with errors, and dropped packets
  unit: /s
  queries:
  - expr: topk(10, sum by (host) (rate(system_network_errors_total{host="$host", host!=""}[$__rate_interval])))
    legend: "{{host}} errors"
  - expr: topk(10, sum by (host) (rate(system_network_dropped_total{host="$host", host!=""}[$__rate_interval])))
    legend: "{{host}} dropped"
- type: promql
  title: Reachable peers
  description: Share of the watched hosts that each host reaches. It needs the section peers in the checks file.
  unit: ratio
  queries:
  - expr: bottomk(10, avg by (host) (probe_peer_success{host="$host", host!=""}))
- type: promql
  title: Latency to the slowest peer
  description: It needs the section peers in the checks file.
  unit: s
  queries:
  - expr: topk(10, max by (host) (probe_peer_duration_seconds{host="$host", host!=""}))
- type: text
  title: The whole network
  width: 12
  height: 1
- type: gauge
  title: CPU usage in five minutes
  description: The mean of all hosts, and the highest report of any.
  width: 4
  height: 3
  display: value
  unit: ratio
  queries:
  - instant: true
    expr: avg(avg_over_time(system_cpu_utilization_ratio{host!=""}[5m]))
    legend: Mean
  - instant: true
    expr: max(max_over_time(system_cpu_utilization_ratio{host!=""}[5m]))
    legend: Peak
- type: gauge
  title: Memory usage in five minutes
  description: The mean of all hosts, and the highest report of any.
  width: 4
  height: 3
  display: value
  unit: ratio
  queries:
  - instant: true
    expr: avg(avg_over_time(system_memory_utilization_ratio{host!=""}[5m]))
    legend: Mean
  - instant: true
    expr: max(max_over_time(system_memory_utilization_ratio{host!=""}[5m]))
    legend: Peak
- type: gauge
  title: Traffic in five minutes
  description: The sum of all hosts. Traffic between two of them counts as sent and as received.
  width: 4
  height: 3
  display: value
  unit: By
  queries:
  - instant: true
    expr: sum(increase(system_network_io_bytes_total{host!="", direction="receive"}[5m]))
    legend: Received
  - instant: true
    expr: sum(increase(system_network_io_bytes_total{host!="", direction="transmit"}[5m]))
    legend: Sent
- type: gauge
  title: Number of hosts
  description: The hosts that reported in the last hour, and their mean number in the 24 hours before it.
  width: 4
  height: 3
  display: value
  queries:
  - instant: true
    expr: count(count by (instance) (count_over_time(spanhouse_agent_uptime_seconds[1h]))) or vector(0)
    legend: Last hour
  - instant: true
    expr: >-
      avg_over_time(count(count by (instance) (count_over_time(spanhouse_agent_uptime_seconds[1h])))[1d:1h] offset 1h)
    legend: Day before
- type: gauge
  title: Mean latency
  description: Of the requests to all services on all hosts, in the last hour and in the 24 hours before it.
  width: 4
  height: 3
  display: value
  unit: s
  queries:
  - instant: true
    expr: histogram_avg(sum(increase(spanhouse_service_request_seconds[1h])))
    legend: Last hour
  - instant: true
    expr: histogram_avg(sum(increase(spanhouse_service_request_seconds[1d] offset 1h)))
    legend: Day before
- type: gauge
  title: Error rate
  description: Of the requests to all services on all hosts, in the last hour and in the 24 hours before it.
  width: 4
  height: 3
  display: value
  unit: ratio
  queries:
  - instant: true
    expr: >-
      (sum(increase(spanhouse_service_requests_total{status_code="STATUS_CODE_ERROR"}[1h])) or vector(0))
      / (sum(increase(spanhouse_service_requests_total[1h])) > 0)
    legend: Last hour
  - instant: true
    expr: >-
      (sum(increase(spanhouse_service_requests_total{status_code="STATUS_CODE_ERROR"}[1d] offset 1h)) or vector(0))
      / (sum(increase(spanhouse_service_requests_total[1d] offset 1h)) > 0)
    legend: Day before
- type: text
  title: Instances of services, on all hosts
  width: 12
  height: 1
- type: topology
  title: Peers and connections
  height: 8
- type: heatmap
  title: Latency of requests
  height: 8
- type: alerts
  title: Open incidents
  width: 12
  height: 3
