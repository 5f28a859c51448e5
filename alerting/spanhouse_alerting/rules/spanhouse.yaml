# Rules for the metrics of Spanhouse itself (docs/reference/own-metrics.md), stored under the tenant `_spanhouse`.
# To use them with Prometheus, add this file to `rule_files`, and scrape Spanhouse with the job name `spanhouse`.
# Rules use `rate` even for rare events, because those with the same function and window share one query.
groups:
- name: spanhouse-process
  interval: 2m
  rules:
  # Only Prometheus has `up`. A restart takes less than two minutes.
  - alert: SpanhouseDown
    expr: up{job="spanhouse"} == 0
    for: 2m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} is down"
      description: Prometheus could not scrape this instance for two minutes.
  # A single failed poll leaves the window before `for` has passed.
  - alert: SpanhouseLevelsNotPolled
    expr: sum by (instance, levels) (rate(spanhouse_level_poll_failures_total[15m])) > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} cannot update the metrics of {{ $labels.levels }}"
      description: >-
        These metrics keep their last values, so alerts based on them are unreliable, such as SpanhouseTooManyParts. See
        the log of Spanhouse for the reason.
  # A large query or merge returns its memory before `for` has passed.
  - alert: SpanhouseMemoryHigh
    expr: spanhouse_memory_used_bytes / spanhouse_memory_limit_bytes > 0.9
    for: 4m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory"
      description: The kernel may soon end the process. Give it more memory, or lower engine_memory and query_memory.
  # The wait allows for a change of the key, one collector after the other.
  - alert: SpanhousePrivacyKeysDiffer
    expr: max(spanhouse_privacy_key_fingerprint > 0) != min(spanhouse_privacy_key_fingerprint > 0)
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: Collectors hash values with different keys
      description: A search for a hash misses the data of some collectors. Give all the same privacy_key_file.

- name: spanhouse-ingest
  interval: 2m
  rules:
  # Senders retry after a short overload, but their buffers last only minutes.
  - alert: SpanhouseRefusesData
    expr: sum by (instance) (rate(spanhouse_otlp_requests_total{outcome="overloaded"}[5m])) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} rejects requests"
      description: >-
        {{ $value | humanize }} requests per second are rejected as retryable. Senders drop data when their buffers are
        full. The label `cause` of spanhouse_otlp_requests_overloaded_total shows the reason, such as log_quota.
  - alert: SpanhouseDropsSeries
    expr: max by (tenant, metric) (spanhouse_metric_points_recently_refused) > 0
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.metric }} of the tenant {{ $labels.tenant }} has too many series"
      description: >-
        {{ $value | humanize }} points of new series were dropped within two hours. The page Metrics names the services
        with the most series. Send fewer attributes from them, or raise max_series.
  # A working disk never fails, so one failure is enough here and in the next rule.
  - alert: SpanhouseCannotWrite
    expr: rate(spanhouse_log_write_failures_total[5m]) > 0
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} cannot write received data to disk"
      description: Requests are rejected as retryable until writing succeeds. See the log of Spanhouse.
  - alert: SpanhouseCannotSync
    expr: rate(spanhouse_log_sync_failures_total[5m]) > 0
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} cannot sync acknowledged data to disk"
      description: >-
        With `log_sync: interval`, a power failure would lose acknowledged data that is not stored yet. Check the disk
        and the log of Spanhouse.
  # A restart of ClickHouse takes less than five minutes, and loses nothing.
  - alert: SpanhouseLoadsFail
    expr: spanhouse_segment_load_failing == 1
    for: 5m
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} cannot store received data"
      description: Inserts have failed for five minutes. Received data waits on disk, up to log_quota.
  # Data normally waits ten seconds at most.
  - alert: SpanhouseLagGrows
    expr: spanhouse_log_oldest_seconds > 60
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} stores data {{ $value | humanizeDuration }} late"
      description: Inserts fail, or are slower than new data arrives. Queries do not find data that waits.
  # The last fifth leaves time to act.
  - alert: SpanhouseQuotaNear
    expr: spanhouse_log_bytes > 0.8 * spanhouse_log_quota_bytes
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: The WAL of {{ $labels.instance }} is almost full
      description: At log_quota, requests are rejected as retryable. Check why data is not stored.
  # Bursts that are stored again within five minutes do not count.
  - alert: SpanhouseQuotaReachedWithinAnHour
    expr: predict_linear(spanhouse_log_bytes[15m], 3600) > spanhouse_log_quota_bytes
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The WAL of {{ $labels.instance }} will be full within an hour
      description: Estimated from the last 15 minutes. Check whether data is stored, or increase log_quota.
  # Merges need space for some minutes, and release it again.
  - alert: SpanhouseDiskNear
    expr: predict_linear(spanhouse_log_disk_free_bytes[1h], 4 * 3600) < spanhouse_log_disk_reserve_bytes
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: The disk of {{ $labels.instance }} will be full within four hours
      description: >-
        Estimated from the last hour. At disk_reserve, requests are rejected as retryable. Use a larger disk or a
        shorter retention.
  # Each such segment contains acknowledged data.
  - alert: SpanhouseSegmentUnreadable
    expr: rate(spanhouse_segments_total{outcome="unreadable"}[15m]) > 0
    labels:
      severity: critical
    annotations:
      summary: "{{ $labels.instance }} cannot read a segment of its WAL"
      description: >-
        Acknowledged data is not stored. Check file permissions and the disk; the log of Spanhouse shows the file, which
        is read again after the next start.
  # The first quarantined request creates the series, which is not an increase.
  - alert: SpanhouseQuarantineGrows
    expr: >-
      sum by (instance) (rate(spanhouse_frames_quarantined_total[15m]) > 0
      or (spanhouse_frames_quarantined_total unless spanhouse_frames_quarantined_total offset 15m)) > 0
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} has quarantined data that could not be stored"
      description: Run `spanhouse quarantine list` to see the requests and the reasons.

- name: spanhouse-engine
  interval: 2m
  rules:
  - alert: SpanhouseRetentionShortened
    expr: spanhouse_size_limit_retention_seconds > 0
    labels:
      severity: warning
    annotations:
      summary: max_data_size has shortened the retention of spans and logs to {{ $value | humanizeDuration }}
      description: Raise max_data_size, send less data, or shorten retention_spans and retention_logs.
  # The store exceeds the limit briefly before each deletion.
  - alert: SpanhouseSizeLimitExceeded
    expr: spanhouse_size_limit_excess_bytes > 0
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: The store stays {{ $value | humanize1024 }}B larger than max_data_size
      description: >-
        The limit deletes no metrics, rollups or spans of the last minutes. The log of Spanhouse has the reason. Raise
        max_data_size, or shorten retention_minutes.
  # The rollup normally runs every few seconds.
  - alert: SpanhouseRollupLags
    expr: spanhouse_edge_rollup_lag_seconds > 300
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind with the rollup of the service map"
      description: The service map remains exact, but becomes slower. See the log of Spanhouse for the reason.
  - alert: SpanhouseCorrectionsLag
    expr: spanhouse_correction_lag_seconds > 300
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind with the corrections of spans"
      description: Requests whose spans came in several batches may count wrongly. The log of Spanhouse has the reason.
  # After an hour, a whole row of the hourly rollup is missing.
  - alert: SpanhouseMetricRollupLags
    expr: spanhouse_metric_rollup_lag_seconds > 3600
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind with the rollup of metrics"
      description: >-
        Queries over long ranges are slower. Points that are deleted before their rollup are lost. See the log of
        Spanhouse for the reason.
  # This leaves a margin to the 1,000 parts at which ClickHouse delays inserts.
  - alert: SpanhouseTooManyParts
    expr: spanhouse_table_max_parts_per_partition > 700
    for: 15m
    labels:
      severity: warning
    annotations:
      summary: A partition of {{ $labels.table }} has {{ $value }} parts
      description: >-
        Merges are slower than inserts. ClickHouse delays inserts at 1,000 parts in a partition, and rejects them at
        3,000. Add CPU or use a faster disk.
  # All processes of a ClickHouse server report the same parts, so these rules leave out `instance`.
  # The series of a discarded part stays for five minutes, but the number of parts changes at once.
  - alert: SpanhouseDataDamaged
    expr: >-
      max by (table, time_range)
      (spanhouse_damaged_rows{state!="replaced"} and on (instance) spanhouse_damaged_parts > 0)
    labels:
      severity: critical
    annotations:
      summary: The table {{ $labels.table }} has damaged parts
      description: >-
        They have {{ if $value }}{{ $value }}{{ else }}an unknown number of{{ end }} rows{{ with $labels.time_range }}
        from {{ . }}{{ end }}. Check the disk, and run `spanhouse verify`.
  - alert: SpanhousePartsReplaced
    expr: >-
      max by (table, time_range)
      (spanhouse_damaged_rows{state="replaced"} and on (instance) spanhouse_damaged_parts > 0)
    labels:
      severity: warning
    annotations:
      summary: The table {{ $labels.table }} has damaged parts, but lost no rows
      description: Other parts have their rows. Check the disk, and remove them with `spanhouse verify --discard`.

# Each collector reports all servers of a cluster, so these rules leave out `instance`.
- name: spanhouse-cluster
  interval: 1m
  rules:
  # A restart of ClickHouse takes less than five minutes.
  - alert: SpanhouseReplicaDown
    expr: max by (shard, replica) (spanhouse_replica_up) == 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: The ClickHouse server {{ $labels.replica }} of the shard {{ $labels.shard }} is down
      description: The other replicas of the shard take its inserts and queries. Start the server, or replace it.
  # This rule and the next need Prometheus: Spanhouse cannot evaluate them then, and sends SpanhouseAlertingDown.
  - alert: SpanhouseShardDown
    expr: max by (shard) (spanhouse_replica_up) == 0
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: No replica of the shard {{ $labels.shard }} responds
      description: Queries fail, and no rules are evaluated. Data for the shard waits on disk, up to log_quota.
  - alert: SpanhouseKeeperLost
    expr: min by (shard) (spanhouse_replica_readonly_tables) > 0
    for: 1m
    labels:
      severity: critical
    annotations:
      summary: All replicas of the shard {{ $labels.shard }} are read-only
      description: >-
        Check that a majority of Keeper runs. Queries work, but nothing can be changed, and received data waits on disk,
        up to log_quota.
  # Tables are also read-only while a server starts.
  - alert: SpanhouseReplicaReadOnly
    expr: max by (shard, replica) (spanhouse_replica_readonly_tables) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $value }} tables of {{ $labels.replica }} in the shard {{ $labels.shard }} are read-only"
      description: The server gets no new data. Check its connection to Keeper, and `system.replicas`.
  # Replicas normally follow within a second.
  - alert: SpanhouseReplicaLags
    expr: max by (shard, replica) (spanhouse_replica_lag_seconds) > 60
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.replica }} in the shard {{ $labels.shard }} lags by {{ $value | humanizeDuration }}"
      description: >-
        Queries use other replicas, and the shard has fewer copies of new data. See `system.replication_queue` on the
        server.

- name: spanhouse-query
  interval: 2m
  rules:
  # A single failure leaves the window before `for` has passed.
  - alert: SpanhouseQueriesFail
    expr: >-
      sum by (instance) (rate(spanhouse_query_requests_failed_total{problem=~"store-unavailable|store-error"}[5m])) > 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} cannot answer queries"
      description: The database is unavailable or fails. See the log of Spanhouse for the error.
  # Single large queries are the purpose of the limits; one in twenty suggests that they are too low.
  - alert: SpanhouseQueriesHitLimits
    expr: >-
      sum by (instance) (rate(spanhouse_query_requests_failed_total{problem=~"query-timeout|query-too-large"}[15m]))
      > 0.05 * sum by (instance) (rate(spanhouse_query_requests_total[15m]))
    for: 15m
    labels:
      severity: info
    annotations:
      summary: "{{ $labels.instance }} cancels more than 5 % of the queries"
      description: They exceed query_timeout, query_memory or query_rows.

- name: spanhouse-alerting
  interval: 2m
  rules:
  # Five minutes exclude a file that somebody is editing. The next start would fail with it.
  - alert: SpanhouseAlertingFileInvalid
    expr: spanhouse_alerting_configuration_valid == 0
    for: 5m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} cannot reload its alerting files"
      description: The previous files stay in use. The page Alerts and the log show the error.
  # Missed instants are evaluated afterwards, so only a lasting delay matters.
  - alert: SpanhouseRulesBehind
    expr: spanhouse_alerting_groups_behind > 0
    for: 10m
    labels:
      severity: warning
    annotations:
      summary: "{{ $labels.instance }} evaluates {{ $value }} rule groups late"
      description: Make the slowest rules cheaper, or give them a longer interval.
