name: Checks
description: Uptime, response times and certificates of the checks that agents run.
variables:
- name: check
  title: Check
  label: check_name
  selector: probe_duration_seconds
  include_all: true
panels:
- type: gauge
  title: Down
  description: Checks with this state at the end of the last recorded minute.
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: critical}]
  queries:
  - instant: true
    expr: >-
      count(topk by (check_name) (1, check_since_seconds{check_name="$check"})
      and check_since_seconds{state="down"})
      or vector(0)
- type: gauge
  title: Partly down
  description: Checks with this state at the end of the last recorded minute.
  width: 3
  height: 3
  display: value
  thresholds: [{value: 1, level: warning}]
  queries:
  - instant: true
    expr: >-
      count(topk by (check_name) (1, check_since_seconds{check_name="$check"})
      and check_since_seconds{state="partial"})
      or vector(0)
- type: gauge
  title: Up
  description: Checks with this state at the end of the last recorded minute.
  width: 3
  height: 3
  display: value
  queries:
  - instant: true
    expr: >-
      count(topk by (check_name) (1, check_since_seconds{check_name="$check"})
      and check_since_seconds{state="up"})
      or vector(0)
- type: gauge
  title: Uptime
  description: Time up or partly down, divided by the time with a known state.
  width: 3
  height: 3
  display: value
  unit: ratio
  queries:
  - instant: true
    expr: >-
      sum(sum_over_time(check_state{check_name="$check", state=~"up|partial"}[$__range]))
      / sum(sum_over_time(check_state{check_name="$check", state=~"up|partial|down"}[$__range]))
      or 0 * (sum(sum_over_time(check_state{check_name="$check", state=~"up|partial|down"}[$__range])) > 0)
- type: table
  title: Checks
  description: The mean duration, and the time until the certificate expires.
  width: 12
  queries:
  - expr: 1 - avg by (check_name) (avg_over_time(probe_success{check_name="$check"}[$__range]))
    legend: Failed runs
    unit: ratio
  - expr: >-
      sum by (check_name) (sum_over_time(check_state{check_name="$check", state=~"up|partial"}[$__range]))
      / sum by (check_name) (sum_over_time(check_state{check_name="$check", state=~"up|partial|down"}[$__range]))
      or 0 * (sum by (check_name) (sum_over_time(check_state{check_name="$check",
      state=~"up|partial|down"}[$__range])) > 0)
    legend: Uptime
    unit: ratio
  - expr: avg by (check_name) (avg_over_time(probe_duration_seconds{check_name="$check"}[$__range]))
    legend: Duration
    unit: s
  - expr: >-
      (min by (check_name) (last_over_time(probe_ssl_earliest_cert_expiry{check_name="$check"}[$__range])) - time())
      / 86400
    legend: Certificate
    unit: days
- type: promql
  title: Failing locations by check
  unit: ratio
  queries:
  - expr: topk(10, 1 - avg by (check_name) (max by (check_name, check_location) (probe_success{check_name="$check"})))
- type: promql
  title: Failing checks by location
  unit: ratio
  queries:
  - expr: >-
      topk(10, 1 - avg by (check_location) (max by (check_name, check_location)
      (probe_success{check_name="$check"})))
- type: promql
  title: Duration by check
  width: 4
  unit: s
  queries:
  - expr: topk(10, avg by (check_name) (probe_duration_seconds{check_name="$check"}))
- type: promql
  title: Duration by location
  width: 4
  unit: s
  queries:
  - expr: topk(10, avg by (check_location) (probe_duration_seconds{check_name="$check"}))
- type: promql
  title: Phases of HTTP requests
  width: 4
  unit: s
  queries:
  - expr: avg by (phase) (probe_http_duration_seconds{check_name="$check"})
