name: Spanhouse
description: >-
  Ingest, storage and queries of Spanhouse itself, for all tenants. The first rates appear two minutes after the
  start. It needs the option self_metrics, which is on by default, without self_metrics_endpoint.
refresh_seconds: 30
panels:
- type: gauge
  title: Spans stored
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  own_metrics: true
  queries:
  - instant: true
    expr: sum(rate(spanhouse_spans_stored_total[5m]))
- type: gauge
  title: Refused requests
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  thresholds: [{value: 0.001, level: warning}]
  own_metrics: true
  queries:
  - instant: true
    expr: sum(rate(spanhouse_otlp_requests_total{outcome!~"accepted|duplicate"}[5m]))
- type: gauge
  title: Oldest data not stored yet
  width: 3
  height: 3
  display: value
  unit: s
  thresholds: [{value: 60, level: warning}, {value: 300, level: critical}]
  own_metrics: true
  queries:
  - instant: true
    expr: max(spanhouse_log_oldest_seconds)
- type: gauge
  title: Files in quarantine
  description: Accepted data that could not be stored. See spanhouse quarantine --help.
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: warning}]
  own_metrics: true
  queries:
  - instant: true
    expr: sum(spanhouse_quarantine_items)
- type: text
  title: Ingest
  width: 12
  height: 1
- type: promql
  title: Data accepted and stored
  width: 4
  unit: /s
  own_metrics: true
  queries:
  - expr: sum(rate(spanhouse_spans_accepted_total[$__rate_interval]))
    legend: spans accepted
  - expr: sum(rate(spanhouse_spans_stored_total[$__rate_interval]))
    legend: spans stored
  - expr: sum(rate(spanhouse_metric_points_accepted_total[$__rate_interval]))
    legend: points accepted
  - expr: sum(rate(spanhouse_metric_points_stored_total[$__rate_interval]))
    legend: points stored
  - expr: sum(rate(spanhouse_log_records_accepted_total[$__rate_interval]))
    legend: log records accepted
  - expr: sum(rate(spanhouse_log_records_stored_total[$__rate_interval]))
    legend: log records stored
- type: promql
  title: OTLP requests by outcome
  width: 4
  unit: /s
  own_metrics: true
  queries:
  - expr: sum by (outcome) (rate(spanhouse_otlp_requests_total[$__rate_interval])) > 0
- type: promql
  title: Received bytes by tenant
  width: 4
  unit: By/s
  own_metrics: true
  queries:
  - expr: topk(10, sum by (tenant) (rate(spanhouse_received_bytes_total[$__rate_interval])))
- type: promql
  title: Time to acknowledge (p95)
  width: 4
  unit: s
  own_metrics: true
  queries:
  - expr: histogram_quantile(0.95, sum by (le) (rate(spanhouse_ack_seconds_bucket[$__rate_interval])))
- type: promql
  title: Delay until queries find data (p95)
  width: 4
  unit: s
  own_metrics: true
  queries:
  - expr: histogram_quantile(0.95, sum by (signal, le) (rate(spanhouse_ingest_lag_seconds_bucket[$__rate_interval])))
- type: promql
  title: Data that waits in the WAL
  description: Of the collector with the fullest WAL. At log_quota, it refuses requests.
  width: 4
  unit: By
  own_metrics: true
  queries:
  - expr: max(spanhouse_log_bytes)
- type: text
  title: Storage
  width: 12
  height: 1
- type: table
  title: Tables
  width: 4
  own_metrics: true
  queries:
  - expr: max by (table) (spanhouse_table_size_bytes)
    legend: Size
    unit: By
  - expr: max by (table) (spanhouse_table_rows)
    legend: Rows
- type: promql
  title: Free disk space
  description: On the disk of the WAL. Below the reserve, requests are refused.
  width: 4
  unit: By
  own_metrics: true
  queries:
  - expr: min(spanhouse_log_disk_free_bytes)
    legend: free
  - expr: max(spanhouse_log_disk_reserve_bytes)
    legend: reserve
- type: promql
  title: Delay of rollups
  width: 4
  unit: s
  own_metrics: true
  queries:
  - expr: max(spanhouse_edge_rollup_lag_seconds)
    legend: service map
  - expr: max(spanhouse_metric_rollup_lag_seconds)
    legend: metrics
- type: text
  title: Queries and processes
  width: 12
  height: 1
- type: promql
  title: Queries by status
  unit: /s
  own_metrics: true
  queries:
  - expr: sum by (status) (rate(spanhouse_query_requests_total[$__rate_interval]))
- type: promql
  title: Duration of queries (p95)
  unit: s
  own_metrics: true
  queries:
  - expr: >-
      topk(10, histogram_quantile(0.95, sum by (route, le)
      (rate(spanhouse_query_request_duration_seconds_bucket[$__rate_interval]))))
- type: promql
  title: CPU usage, of one core
  unit: ratio
  own_metrics: true
  queries:
  - expr: sum by (job) (rate(process_cpu_seconds_total[$__rate_interval]))
- type: promql
  title: Memory
  unit: By
  own_metrics: true
  queries:
  - expr: sum by (job) (process_resident_memory_bytes)
    legend: "{{job}}"
  - expr: max(spanhouse_engine_memory_bytes)
    legend: ClickHouse
