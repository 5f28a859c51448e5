# Rules for signs of attacks. They show where to look, and are no proof. An automated response is a webhook receiver.
groups:
- name: security
  interval: 1m
  rules:
  # Expired sessions cause some rejections all the time, and a client that waits for a challenge up to half of its
  # requests. Guessed credentials cause most. Less than one attempt a second guesses little.
  - alert: AuthenticationFailures
    expr: |
      (sum by (job) (rate(http_server_request_duration_seconds_count{http_response_status_code=~"401|403"}[5m])) >= 1)
      / sum by (job) (rate(http_server_request_duration_seconds_count[5m]))
      > 0.6
    for: 5m
    labels:
      severity: warning
      type: authentication-failures
    annotations:
      summary: "{{ $labels.job }} denies {{ $value | humanizePercentage }} of its requests"
      description: Somebody guesses credentials, or those of a client have expired.
  # Traffic varies, but rarely by a factor of five within an hour. The peer must be older than that hour, and one
  # message a second harms nobody.
  - alert: PeerTrafficSpike
    expr: |
      (
        (sum by (job, instance) (rate(spanhouse_peers_messages_total{spanhouse_hop_type="received"}[5m])) >= 1)
        / sum by (job, instance) (rate(spanhouse_peers_messages_total{spanhouse_hop_type="received"}[1h] offset 5m))
        and on (job, instance) spanhouse_peers_messages_total offset 1h
      ) > 5
    labels:
      severity: warning
      type: traffic-spike
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} receives {{ $value | humanize }} times its usual messages
      description: The last five minutes are compared with the hour before.
  # Peers keep their connections, so 100 more within a minute are a flood. For web servers that is normal.
  - alert: PeerConnectionFlood
    expr: |
      (
        sum by (job, instance) (system_network_connections{state="ESTABLISHED"})
        - sum by (job, instance) (system_network_connections{state="ESTABLISHED"} offset 1m)
        and on (job, instance) spanhouse_peers_messages_total offset 1h
      ) > 100
    keep_firing_for: 5m
    labels:
      severity: error
      type: connection-flood
    annotations:
      summary: The host of {{ or $labels.instance $labels.job }} has {{ $value }} more connections than a minute ago
      description: Somebody may try to use up the connections of this peer.
