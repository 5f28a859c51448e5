name: Queues
description: Messages, wait times and consumers of queues and topics. The page Queues shows which are behind.
variables:
- name: queue
  title: Queue
  label: server
  selector: traces_service_graph_request_client_seconds_count{connection_type="messaging_system"}
  include_all: true
panels:
- type: gauge
  title: Sent
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  queries:
  - instant: true
    expr: >-
      sum(rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      server="$queue"}[5m]))
- type: gauge
  title: Received
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  queries:
  - instant: true
    expr: >-
      sum(rate(traces_service_graph_request_total{connection_type="messaging_system", client="$queue"}[5m])
      unless rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[5m]))
- type: gauge
  title: Wait time (p95)
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: s
  thresholds: [{value: 30, level: warning}]
  queries:
  - instant: true
    expr: >-
      histogram_quantile(0.95,
      sum(rate(traces_service_graph_request_messaging_system_seconds{connection_type="messaging_system",
      client="$queue"}[5m])))
- type: gauge
  title: Error rate of consumers
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: ratio
  thresholds: [{value: 0.05, level: warning}, {value: 0.25, level: critical}]
  queries:
  - instant: true
    expr: >-
      sum(rate(traces_service_graph_request_failed_total{connection_type="messaging_system", client="$queue"}[5m])
      unless rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[5m]))
      / sum(rate(traces_service_graph_request_total{connection_type="messaging_system", client="$queue"}[5m])
      unless rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[5m]))
- type: promql
  title: Messages sent and received
  width: 4
  unit: /s
  queries:
  - expr: >-
      topk(10, sum by (server)
      (rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      server="$queue"}[$__rate_interval])))
    legend: "{{server}} sent"
  - expr: >-
      topk(10, sum by (client) (rate(traces_service_graph_request_total{connection_type="messaging_system",
      client="$queue"}[$__rate_interval])
      unless rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[$__rate_interval])))
    legend: "{{client}} received"
- type: promql
  title: Wait time (p95)
  description: From the end of sending to the start of receiving.
  width: 4
  unit: s
  queries:
  - expr: >-
      topk(10, histogram_quantile(0.95, sum by (client, server)
      (rate(traces_service_graph_request_messaging_system_seconds{connection_type="messaging_system",
      client="$queue"}[$__rate_interval]))))
    legend: "{{client}} → {{server}}"
- type: promql
  title: Backlog
  description: >-
    Messages that wait, from metrics of Kafka, and estimated as the rate of received messages times their wait time.
    The estimate misses a consumer that has stopped.
  width: 4
  queries:
  - expr: >-
      topk(10, sum by (client, server)
      (rate(traces_service_graph_request_messaging_system_seconds_sum{connection_type="messaging_system",
      client="$queue"}[$__rate_interval])))
    legend: "{{client}} → {{server}} (estimate)"
  - expr: >-
      topk(10, max by (topic, group) ({__name__=~"kafka_consumer_group_lag_sum(_ratio)?|probe_kafka_lag",
      topic="$queue"}))
    legend: "{{topic}} → {{group}}"
- type: promql
  title: Processing time (p95)
  unit: s
  queries:
  - expr: >-
      topk(10, histogram_quantile(0.95, sum by (client, server)
      (rate(traces_service_graph_request_server_seconds{connection_type="messaging_system",
      client="$queue"}[$__rate_interval])
      unless rate(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[$__rate_interval]))))
    legend: "{{client}} → {{server}}"
- type: promql
  title: Failed messages
  unit: /s
  queries:
  - expr: >-
      topk(10, sum by (client, server)
      (rate(traces_service_graph_request_failed_total{connection_type="messaging_system",
      server="$queue"}[$__rate_interval]))
      or sum by (client, server) (rate(traces_service_graph_request_failed_total{connection_type="messaging_system",
      client="$queue"}[$__rate_interval])))
    legend: "{{client}} → {{server}}"
- type: table
  title: Producers
  queries:
  - expr: >-
      sum by (client, server)
      (increase(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      server="$queue"}[$__range]))
    legend: Messages
  - expr: >-
      histogram_quantile(0.95, sum by (client, server)
      (rate(traces_service_graph_request_client_seconds{connection_type="messaging_system",
      server="$queue"}[$__range])))
    legend: Send (p95)
    unit: s
- type: table
  title: Consumers
  queries:
  - expr: >-
      histogram_quantile(0.95, sum by (client, server)
      (rate(traces_service_graph_request_messaging_system_seconds{connection_type="messaging_system",
      client="$queue"}[$__range])))
    legend: Wait (p95)
    unit: s
  - expr: >-
      sum by (client, server) (increase(traces_service_graph_request_total{connection_type="messaging_system",
      client="$queue"}[$__range])
      unless increase(traces_service_graph_request_client_seconds_count{connection_type="messaging_system",
      client="$queue"}[$__range]))
    legend: Messages
