# Rules for services and queues. Each environment is judged alone.
# `spanhouse_service_unusual` has a value while there is evidence that a measure is worse than usual, and beyond the
# threshold `above` or `below` (docs/reference/alerting.md). It waits for that evidence, so these rules need no `for`.
# With `confirmed`, the value also needs a witness and an unusual time of the week, and must not be due to bots.
# While a measure of latency is above its usual level, templates get `$labels.durations`: "2.1 s instead of 30 ms".
# While no service has requests, those of traffic and silence get `$labels.no_telemetry`.
groups:
- name: services-failing
  # With the query offset of 10 s and 30 s until half of the window has failed, an outage is found within a minute.
  interval: 15s
  rules:
  - alert: ServiceFailing
    expr: spanhouse_service_unusual{measure="failures", above="0.5", confirmed="true"}
    keep_firing_for: 1m
    labels:
      severity: critical
      type: errors
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        fails {{ $value | printf "%.3g" | humanizePercentage }} of its requests
      description: This is the share of the last minute.

- name: services
  interval: 1m
  rules:
  - alert: OperationFailing
    expr: spanhouse_service_unusual{measure="request_errors", above="0.02", confirmed="true"}
    labels:
      severity: warning
      type: errors
    annotations:
      summary: >-
        {{ $labels.request }} of {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        fails {{ $value | printf "%.3g" | humanizePercentage }} of its requests
      description: This is more than twice as many as usual.
  # 5 % is where the service map calls a node failing.
  - alert: ServiceErrorsRising
    expr: spanhouse_service_unusual{measure="errors", above="0.05", confirmed="true"}
    labels:
      severity: warning
      type: errors
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        fails {{ $value | printf "%.3g" | humanizePercentage }} of its requests
      description: This is more than twice as many as usual.
  # A service that has got an environment is not missed under the empty one.
  - alert: ServiceSilent
    expr: |
      spanhouse_service_unusual{measure="silence", above="100", confirmed="true"}
      unless on (service, environment) sum by (service) (increase(
        spanhouse_service_requests_total{environment!=""}[5m]))
    labels:
      severity: error
      type: peer-down
    annotations:
      summary: >-
        {{ if $labels.no_telemetry }}No telemetry arrives from {{ end }}{{ $labels.service }}
        {{- with $labels.environment }} in {{ . }}{{ end }}
        {{ if $labels.no_telemetry }}or any other service{{ else }}has reported no request for five minutes{{ end }}
      description: >-
        {{ with $value }}It usually has {{ . | printf "%.0f" }} in five minutes at this time. {{ end -}}
        It is down, unreachable, or its spans are lost.
  # The series without an environment adds up all, for senders and receivers that have none in common.
  - alert: QueueGrowing
    expr: |
      spanhouse_service_unusual{measure="consumption", below="0.75", confirmed="true", environment!=""}
      or on (server) spanhouse_service_unusual{measure="consumption", below="0.75", confirmed="true"}
    labels:
      severity: warning
      type: performance-degradation
    annotations:
      summary: The queue {{ $labels.server }}{{ with $labels.environment }} in {{ . }}{{ end }} grows
      description: Its receivers take only {{ $value | humanizePercentage }} of their usual share of the messages.
  # Spanhouse counts exceptions during the 30 minutes after a release, if their type did not occur in the three hours
  # before it. A type with ten of them would very probably have occurred then, had it been as frequent.
  - alert: NewExceptionAfterRelease
    expr: max by (service, environment, version, exception_type) (last_over_time(traces_new_exceptions[2m])) >= 10
    labels:
      severity: warning
      type: errors
    annotations:
      summary: "{{ $labels.service }} {{ $labels.version }} raises {{ $labels.exception_type }}, which is new"
      description: >-
        It has occurred {{ $value }} times since the release{{ with $labels.environment }} in {{ . }}{{ end }}, and not
        in the three hours before.

- name: services-slower
  interval: 1m
  rules:
  - alert: OperationSlow
    expr: spanhouse_service_unusual{measure="request_latency", above="2", confirmed="true"}
    labels:
      severity: warning
      type: high-latency
    annotations:
      summary: >-
        {{ $labels.request }} of {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        {{ with $labels.durations }}takes {{ . }}{{ else }}has been slower than usual{{ end }}
      description: This is the mean of the last minutes.
  # For a service whose requests are spread over many names. It needs no alert if one of them has one.
  - alert: ServiceSuddenlySlow
    expr: |
      spanhouse_service_unusual{measure="latency", above="2", confirmed="true"}
      unless on (service, environment) last_over_time(ALERTS{alertname="OperationSlow"}[15m])
    labels:
      severity: warning
      type: high-latency
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        {{ with $labels.durations }}takes {{ . }}{{ else }}has been slower than usual{{ end }}
      description: This is the mean of the last minutes.
  # More requests for a slow route also raise the percentile, so the routes themselves must be slower.
  - alert: ServiceSlow
    expr: |
      spanhouse_service_unusual{measure="p95", above="2", confirmed="true"}
      and spanhouse_service_unusual{measure="latency", above="1.25"}
    labels:
      severity: warning
      type: high-latency
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        {{ with $labels.durations }}takes {{ . }}{{ else }}has been slower than usual{{ end }}
      description: This is the 95th percentile of the last minutes.

- name: services-changed
  interval: 1m
  rules:
  # This finds a cache, database, API or service that fails, also if its callers hide that or it sends no spans.
  # Rare calls need longer than their server to show that it has recovered.
  - alert: DependencyFailing
    expr: |
      spanhouse_service_unusual{measure="call_errors", above="0.25", confirmed="true"}
      unless on (server, environment) label_replace(
        last_over_time(ALERTS{alertname="ServiceFailing"}[15m]), "server", "$1", "service", "(.*)")
    labels:
      severity: warning
      type: errors
    annotations:
      summary: >-
        {{ $value | printf "%.3g" | humanizePercentage }} of the calls from {{ $labels.client }} to {{ $labels.server }}
        fail{{ with $labels.environment }} in {{ . }}{{ end }}
      description: This is more than twice as many as usual.
  - alert: ClientErrorsRising
    expr: spanhouse_service_unusual{measure="client_errors", above="0.2", confirmed="true"}
    labels:
      severity: warning
      type: errors
    annotations:
      summary: >-
        {{ $labels.service }}{{ with $labels.environment }} in {{ . }}{{ end }}
        answers {{ $value | printf "%.3g" | humanizePercentage }} of its requests with
        {{ $labels.code }}
      description: This is more than twice as many as usual.
  # Consumers can keep pace with a queue and still be late. Bursts are the purpose of a queue, so the factor is high.
  - alert: MessagesLate
    expr: spanhouse_service_unusual{measure="message_wait", above="10", confirmed="true"}
    labels:
      severity: warning
      type: high-latency
    annotations:
      summary: >-
        Messages wait {{ or $labels.durations "longer than usual" }} in {{ $labels.client }}
        for {{ $labels.server }}{{ with $labels.environment }} in {{ . }}{{ end }}
      description: The typical wait of the last minutes is over a second.
  # A service that has got an environment is not missed under the empty one.
  - alert: TrafficCollapsed
    expr: |
      spanhouse_service_unusual{measure="traffic", below="0.2", confirmed="true"}
      unless on (service, environment) sum by (service) (increase(
        spanhouse_service_requests_total{environment!=""}[5m]))
    labels:
      severity: warning
      type: peer-down
    annotations:
      summary: >-
        {{ if $labels.no_telemetry }}No telemetry arrives from {{ end }}{{ $labels.service }}
        {{- with $labels.environment }} in {{ . }}{{ end }}
        {{ if $labels.no_telemetry }}or any other service{{ else if eq $value 0.0 }}reports no requests
        {{- else }}reports only {{ $value | printf "%.2g" | humanizePercentage }} of its usual requests{{ end }}
      description: >-
        Its traffic was steady.
        {{ if $labels.no_telemetry }}A Collector is down, users cannot reach the system, or it is down as a whole.
        {{- else if eq $value 0.0 }}It is down, users cannot reach it, or its spans are lost.
        {{- else }}Fewer requests reach it, or its sampling was lowered without weights.{{ end }}
