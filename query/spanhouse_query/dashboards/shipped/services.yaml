name: Services
description: Requests, errors and latency of all services, or of one.
variables:
- name: service
  title: Service
  label: service
  selector: spanhouse_service_requests_total
  include_all: true
panels:
- type: gauge
  title: Requests
  description: In the last five minutes of the time range.
  width: 3
  height: 3
  display: value
  unit: /s
  queries:
  - instant: true
    expr: sum(rate(spanhouse_service_requests_total{service="$service"}[5m]))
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
      sum(rate(spanhouse_service_requests_total{service="$service",
      status_code="STATUS_CODE_ERROR"}[5m]))
      / sum(rate(spanhouse_service_requests_total{service="$service"}[5m]))
      or 0 * sum(rate(spanhouse_service_requests_total{service="$service"}[5m]))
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
      histogram_quantile(0.95, sum(rate(spanhouse_service_request_seconds{service="$service"}[5m])))
- type: alerts
  title: Open incidents
  width: 3
  height: 3
- type: latency
  title: Requests per second
  width: 4
  service: $service
  measure: requests
  group_by: service
- type: latency
  title: Error rate by service
  width: 4
  service: $service
  measure: error_rate
  group_by: service
- type: latency
  title: Latency (p95) by service
  width: 4
  service: $service
  group_by: service
- type: table
  title: Services
  queries:
  - expr: >-
      sum by (service) (rate(spanhouse_service_requests_total{service="$service",
      status_code="STATUS_CODE_ERROR"}[$__range]))
      / sum by (service) (rate(spanhouse_service_requests_total{service="$service"}[$__range]))
      or 0 * sum by (service) (rate(spanhouse_service_requests_total{service="$service"}[$__range]))
    legend: Error rate
    unit: ratio
  - expr: >-
      sum by (service) (increase(spanhouse_service_requests_total{service="$service"}[$__range]))
    legend: Requests
  - expr: >-
      histogram_quantile(0.95, sum by (service) (rate(spanhouse_service_request_seconds{service="$service"}[$__range])))
    legend: p95
    unit: s
- type: heatmap
  title: Latency distribution
  service: $service
- type: service_map
  title: Dependencies
  width: 12
  height: 7
  service: $service
- type: promql
  title: Failed calls
  description: Calls from the selected services to their dependencies.
  unit: /s
  queries:
  - expr: >-
      topk(10, sum by (client, server)
      (rate(spanhouse_service_calls_failed_total{client="$service"}[$__rate_interval])) > 0)
    legend: "{{client}} → {{server}}"
- type: table
  title: Slowest operations
  queries:
  - expr: >-
      topk(20, histogram_quantile(0.95, sum by (service, request)
      (rate(spanhouse_service_request_seconds{service="$service"}[$__range]))))
    legend: p95
    unit: s
