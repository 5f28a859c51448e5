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
      type: security-threat
      signature: authentication-failures
    annotations:
      summary: "{{ $labels.job }} denies {{ $value | humanizePercentage }} of its requests"
      description: Somebody guesses credentials, or those of a client have expired.
  # When the requests of a service triple, Spanhouse stores the shares of up to five clients that send far more than
  # before (floods.py). In a crowd, no five clients have half of the requests. A single burst ends before `for`.
  - alert: RequestFlood
    expr: sum by (service) (last_over_time(traces_flood_share[1m])) > 0.5
    for: 1m
    labels:
      severity: warning
      type: security-threat
      signature: request-flood
    annotations:
      summary: >-
        {{ $labels.service }} is flooded by
        {{ range $i, $client := printf "sort_desc(last_over_time(traces_flood_share{service=%q}[1m]) > 0)"
        $labels.service | query }}{{ if $i }}, {{ end }}{{ $client.Labels.address }}{{ end }}
      description: Its requests have at least tripled, and these clients send {{ $value | humanizePercentage }} of them.
  # Ids cost nothing, but addresses in many networks do. Peers count neither private networks nor their own start.
  # The count ends with the attack, so the connections tell a recovery from missing data.
  - alert: PeerSybilAttack
    expr: |
      max by (job, network) (last_over_time(spanhouse_peers_new_ids[2m])) >= 20
      and on (job) last_over_time(spanhouse_peers_connections[2m])
    labels:
      severity: error
      type: security-threat
      signature: sybil-attack
    annotations:
      summary: "{{ $value }} new peer ids from {{ $labels.network }} connected to {{ $labels.job }} in five minutes"
      description: One operator may pose as many peers, to surround or outvote the others.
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
  # The same for bytes, because few messages can also fill a link. Less than 10 kB a second fill none.
  - alert: PeerThroughputSpike
    expr: |
      (
        (sum by (job, instance) (rate(spanhouse_peers_io_bytes_total[5m])) >= 10000)
        / sum by (job, instance) (rate(spanhouse_peers_io_bytes_total[1h] offset 5m))
        and on (job, instance) spanhouse_peers_io_bytes_total offset 1h
      ) > 5
    labels:
      severity: warning
      type: traffic-spike
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} transfers {{ $value | humanize }} times its usual bytes
      description: The last five minutes are compared with the hour before.
  # Messages of one kind have similar sizes, so three times the average stands out. The average needs 100 messages, and
  # channels that also had such large ones in the hour before are excluded.
  - alert: PeerMessageLarge
    expr: |
      (
        max by (job, instance, spanhouse_channel) (max_over_time(spanhouse_peers_message_max_size_bytes[2m]))
        / sum by (job, instance, spanhouse_channel) (increase(spanhouse_peers_io_bytes_total{
          network_io_direction="receive"}[1h] offset 5m))
        * (sum by (job, instance, spanhouse_channel) (increase(spanhouse_peers_messages_total{
          spanhouse_hop_type=~"received|duplicate"}[1h] offset 5m)) >= 100)
        unless
        max by (job, instance, spanhouse_channel) (max_over_time(spanhouse_peers_message_max_size_bytes[1h] offset 5m))
        / sum by (job, instance, spanhouse_channel) (increase(spanhouse_peers_io_bytes_total{
          network_io_direction="receive"}[1h] offset 5m))
        * sum by (job, instance, spanhouse_channel) (increase(spanhouse_peers_messages_total{
          spanhouse_hop_type=~"received|duplicate"}[1h] offset 5m)) > 3
      ) > 3
    labels:
      severity: info
      type: large-message-anomaly
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} got a message of {{ $value | humanize }} times the average
      description: >-
        The largest message of {{ $labels.spanhouse_channel }} had
        {{ range printf "max(max_over_time(spanhouse_peers_message_max_size_bytes{job=%q, instance=%q,
        spanhouse_channel=%q}[2m]))" $labels.job $labels.instance $labels.spanhouse_channel | query
        }}{{ .Value | humanize1024 }}B{{ end }}.
  # Peers keep their connections, so 100 new ones within a minute are a flood. For web servers that is normal. If a peer
  # does not count its connections, those of its host are used.
  - alert: PeerConnectionFlood
    expr: |
      (
        60 * sum by (job, instance) (rate(spanhouse_peers_connections_opened_total[2m]))
        or sum by (job, instance) (system_network_connections{state="ESTABLISHED"})
        - sum by (job, instance) (system_network_connections{state="ESTABLISHED"} offset 1m)
        and on (job, instance) spanhouse_peers_messages_total offset 1h
      ) > 100
    keep_firing_for: 5m
    labels:
      severity: error
      type: security-threat
      signature: connection-flood
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} has {{ $value | humanize }} new connections a minute
      description: Somebody may try to use up the connections of this peer.
  # Over 50 new connections in five minutes replace all neighbours of a usual peer. One that has just started needs
  # them.
  - alert: PeerConnectionChurn
    expr: |
      (
        sum by (job, instance) (increase(spanhouse_peers_connections_opened_total[5m]))
        and on (job, instance) spanhouse_peers_connections_opened_total offset 10m
      ) > 50
    labels:
      severity: warning
      type: connection-churn
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} had {{ $value | humanize }} new connections in 5 minutes
      description: The network is unstable, or somebody tries to surround this peer with many identities.
  # The program decides which peers are bad, so one connection is enough. The first one creates the series, which then
  # has no increase.
  - alert: PeerConnectedToBadPeer
    expr: |
      sum by (job, instance) (
        (spanhouse_peers_connections_bad_total unless spanhouse_peers_connections_bad_total offset 5m)
        or increase(spanhouse_peers_connections_bad_total[5m])
      ) > 0
    labels:
      severity: error
      type: bad-peer-connection
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} has connected to a peer that is known to be bad
      description: Check why the connection was not rejected.
  # Keys are spread evenly over the peers and are republished rarely, so 1,000 a minute at one peer are aimed at it.
  - alert: DhtFlood
    expr: 60 * sum by (job, instance) (rate(spanhouse_peers_dht_puts_total[2m])) > 1000
    keep_firing_for: 5m
    labels:
      severity: error
      type: security-threat
      signature: dht-flood
    annotations:
      summary: The peer {{ or $labels.instance $labels.job }} is asked to store {{ $value | humanize }} values a minute
      description: Somebody may try to fill its storage or to displace other values.
  # Some lookups overlap with an update of their key, but not four of five. Ten lookups exclude chance.
  - alert: DhtPoisoned
    expr: |
      sum by (job, instance) (increase(spanhouse_peers_dht_lookups_total{spanhouse_dht_result="inconsistent"}[5m]))
      / (sum by (job, instance) (increase(spanhouse_peers_dht_lookups_total[5m])) >= 10)
      >= 0.8
    labels:
      severity: critical
      type: security-threat
      signature: data-poisoning
    annotations:
      summary: "{{ $value | humanizePercentage }} of the lookups of {{ or $labels.instance $labels.job }} disagree"
      description: Other peers may return forged values.
# These read the metrics of Spanhouse itself, so the name of the group selects it for the tenant `_spanhouse`.
- name: spanhouse-security
  interval: 1m
  rules:
  # People mistype a few times. One address gets 10 tries and then one a minute, so throttled requests count too.
  - alert: SpanhouseSignInFailures
    expr: |
      sum by (job) (increase(spanhouse_access_sign_ins_total{outcome="refused"}[10m]))
      + sum by (job) (increase(spanhouse_access_refusals_total{reason="throttled"}[10m]))
      > 20
    labels:
      severity: warning
      type: security-threat
      signature: authentication-failures
    annotations:
      summary: Spanhouse has refused {{ $value | humanize }} attempts to sign in within 10 minutes
      description: Somebody may guess passwords. `spanhouse audit list` shows the addresses.
  # A page whose session has ended causes a few refusals, and then stops.
  - alert: SpanhouseAccessRefusals
    expr: sum by (job, reason) (rate(spanhouse_access_refusals_total{reason!="throttled"}[5m])) >= 1
    for: 5m
    labels:
      severity: warning
      type: security-threat
      signature: authentication-failures
    annotations:
      summary: Spanhouse refuses {{ $value | humanize }} requests a second as {{ $labels.reason }}
      description: Somebody tries tokens or tenants, or the token of a program has expired or lacks a role.
