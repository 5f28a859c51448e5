# Rules for the metrics of spanhouse_instrumentation.peers (docs/guides/instrumentation-peers.md).
groups:
- name: peers
  interval: 1m
  rules:
  # A peer that still sends but has stopped receiving is cut off. After 100 messages in the hour before, five minutes
  # without one are no chance, and peers that only publish are excluded.
  - alert: PeerIsolated
    expr: |
      (
        sum by (job, instance) (increase(spanhouse_peers_messages_total{spanhouse_hop_type="received"}[1h] offset 5m))
        and sum by (job, instance) (increase(spanhouse_peers_messages_total{spanhouse_hop_type="sent"}[5m])) >= 10
        unless sum by (job, instance) (increase(spanhouse_peers_messages_total{spanhouse_hop_type="received"}[5m])) > 0
      ) >= 100
    labels:
      severity: warning
      type: network-partition
      id: isolated-{{ or $labels.instance $labels.job }}
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} sends messages, but has received none for five minutes
      description: It may be cut off from the other peers.
  # With fewer than three neighbours, the loss of one or two cuts a peer off. Five minutes exclude its start, and the
  # shorter window its stop.
  - alert: PeerConnectivityLow
    expr: sum by (job, instance) (last_over_time(spanhouse_peers_connections[2m])) < 3
    for: 5m
    labels:
      severity: warning
      type: network-partition
      id: low-connectivity-{{ or $labels.instance $labels.job }}
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} has only {{ $value }} connections to other peers
      description: It may soon be cut off from the network.
