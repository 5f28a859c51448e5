# The rule for services that send OpenTelemetry's request metrics, but no spans.
groups:
- name: services-metrics
  interval: 1m
  rules:
  # These are the comparisons of ServiceErrorsRising and ServiceFailing. The second needs no history.
  - alert: RequestMetricsFailing
    expr: |
      spanhouse_service_unusual{measure="metric_errors", above="0.05", confirmed="true"}
      or spanhouse_service_unusual{measure="metric_failures", above="0.5"} > 0.05
    keep_firing_for: 2m
    labels:
      severity: warning
      type: errors
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        fails {{ $value | printf "%.3g" | humanizePercentage }} of its requests
      description: Its request metrics show this for the last minutes. It sends no spans that could show a cause.
