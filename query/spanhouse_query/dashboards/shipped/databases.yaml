name: Databases
description: Calls to databases, as their callers see them. The page Databases shows the statements.
variables:
- name: database
  title: Database
  label: server
  selector: traces_service_graph_request_total{connection_type="database"}
  include_all: true
panels:
- type: gauge
  title: Calls
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  queries:
  - instant: true
    expr: sum(rate(traces_service_graph_request_total{connection_type="database", server="$database"}[5m]))
- type: gauge
  title: Error rate
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: ratio
  thresholds: [{value: 0.05, level: warning}, {value: 0.25, level: critical}]
  queries:
  - instant: true
    expr: >-
      sum(rate(traces_service_graph_request_failed_total{connection_type="database", server="$database"}[5m]))
      / sum(rate(traces_service_graph_request_total{connection_type="database", server="$database"}[5m]))
- type: gauge
  title: Latency (p95)
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: s
  queries:
  - instant: true
    expr: >-
      histogram_quantile(0.95, sum(rate(traces_service_graph_request_client_seconds{connection_type="database",
      server="$database"}[5m])))
- type: gauge
  title: Concurrent calls
  description: The mean in the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  queries:
  - instant: true
    expr: >-
      sum(rate(traces_service_graph_request_client_seconds_sum{connection_type="database", server="$database"}[5m]))
- type: promql
  title: Calls by database
  width: 4
  unit: /s
  queries:
  - expr: >-
      topk(10, sum by (server) (rate(traces_service_graph_request_total{connection_type="database",
      server="$database"}[$__rate_interval])))
- type: promql
  title: Error rate by database
  width: 4
  unit: ratio
  queries:
  - expr: >-
      topk(10, sum by (server) (rate(traces_service_graph_request_failed_total{connection_type="database",
      server="$database"}[$__rate_interval]))
      / sum by (server) (rate(traces_service_graph_request_total{connection_type="database",
      server="$database"}[$__rate_interval])))
- type: promql
  title: Latency (p95) by database
  width: 4
  unit: s
  queries:
  - expr: >-
      topk(10, histogram_quantile(0.95, sum by (server)
      (rate(traces_service_graph_request_client_seconds{connection_type="database",
      server="$database"}[$__rate_interval]))))
- type: promql
  title: Calls by caller
  unit: /s
  queries:
  - expr: >-
      topk(10, sum by (client) (rate(traces_service_graph_request_total{connection_type="database",
      server="$database"}[$__rate_interval])))
- type: promql
  title: Concurrent calls by caller
  description: The time spent in calls per second. It shows which service loads a database.
  queries:
  - expr: >-
      topk(10, sum by (client) (rate(traces_service_graph_request_client_seconds_sum{connection_type="database",
      server="$database"}[$__rate_interval])))
- type: table
  title: Callers
  width: 12
  queries:
  - expr: >-
      sum by (client, server) (increase(traces_service_graph_request_client_seconds_sum{connection_type="database",
      server="$database"}[$__range]))
    legend: Total time
    unit: s
  - expr: >-
      sum by (client, server) (increase(traces_service_graph_request_total{connection_type="database",
      server="$database"}[$__range]))
    legend: Calls
  - expr: >-
      sum by (client, server) (rate(traces_service_graph_request_failed_total{connection_type="database",
      server="$database"}[$__range]))
      / sum by (client, server) (rate(traces_service_graph_request_total{connection_type="database",
      server="$database"}[$__range]))
    legend: Error rate
    unit: ratio
  - expr: >-
      histogram_quantile(0.95, sum by (client, server)
      (rate(traces_service_graph_request_client_seconds{connection_type="database", server="$database"}[$__range])))
    legend: p95
    unit: s
