"""The collector's own Prometheus metrics. docs/reference/own-metrics.md is generated from them."""

from functools import cache
from itertools import product

from prometheus_client import CollectorRegistry, Counter, Histogram
from spanhouse_runtime.declared_metric import DeclaredMetrics, counter, gauge, histogram

from spanhouse_collector.errors import ERROR_STATUS, RetryCause
from spanhouse_collector.signals import SIGNALS, OtlpSignal, ValidationResult

_MAX_TENANTS = 100
_OTHER = "other"
_SHORT = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5)
_LONG = (0.1, 0.25, 0.5, 1.0, 1.5, 2.0, 3.0, 5.0, 10.0, 30.0, 60.0, 300.0, 1800.0, 7200.0)
_BYTES = tuple(float(1 << power) for power in range(10, 26, 2))


class TenantLabels:
    """Values of the label `tenant`: a hundred names, then `other`, because senders can invent tenants."""

    def __init__(self) -> None:
        self._tenants: set[str] = set()

    def label(self, tenant: str) -> str:
        """Return the value of the metric label `tenant` for a tenant that sends data to this collector."""
        if len(self._tenants) < _MAX_TENANTS:
            self._tenants.add(tenant)
        return self.existing_label(tenant)

    def existing_label(self, tenant: str) -> str:
        """Return the label for a tenant in the database, which is `other` if it has not sent to this collector."""
        return tenant if tenant in self._tenants else _OTHER


class CollectorMetrics(DeclaredMetrics):
    # Receiver
    requests = counter(
        "spanhouse_otlp_requests_total",
        "requests",
        "OTLP requests by outcome: accepted, duplicate, or the error that refused them.",
        ("signal", "transport", "outcome"),
    )
    retryable_errors = counter(
        "spanhouse_otlp_requests_overloaded_total",
        "requests",
        "OTLP requests refused with a retryable error, by cause: requests (max_requests), memory, log_quota, "
        "disk_reserve, write (the disk failed), rate (tenant_rates), slow_body, token (an unknown API token cannot be "
        "checked), starting, stopping, failure (see the log).",
        ("cause",),
    )
    request_bytes = histogram(
        "spanhouse_otlp_request_size_bytes",
        "bytes",
        "Size of accepted requests, decompressed and as protobuf.",
        _BYTES,
        ("transport",),
    )
    accepted_spans = counter("spanhouse_spans_accepted_total", "spans", "Spans acknowledged as durable.", ("tenant",))
    rejected_spans = counter(
        "spanhouse_spans_rejected_total",
        "spans",
        "Spans of acknowledged requests that were not stored: those with invalid ids.",
        ("tenant",),
    )
    accepted_points = counter(
        "spanhouse_metric_points_accepted_total", "points", "Metric points acknowledged as durable.", ("tenant",)
    )
    rejected_points = counter(
        "spanhouse_metric_points_rejected_total",
        "points",
        "Metric points of acknowledged requests that were not stored: with an untrusted time, without a name or a "
        "value, inconsistent histograms, or beyond `max_series`.",
        ("tenant",),
    )
    accepted_records = counter(
        "spanhouse_log_records_accepted_total", "records", "Log records acknowledged as durable.", ("tenant",)
    )
    rejected_records = counter(
        "spanhouse_log_records_rejected_total",
        "records",
        "Log records of acknowledged requests that were not stored: older than `retention_logs`.",
        ("tenant",),
    )
    repaired_values = counter(
        "spanhouse_values_changed_total",
        "values",
        "Values of acknowledged requests that were repaired before they were stored: text that is not UTF-8, numbers "
        "that do not fit their fields, lists that are nested too deeply. "
        "Also exemplars of remote write that were left out.",
        ("tenant",),
    )
    privacy_hits = counter(
        "spanhouse_privacy_rule_hits_total",
        "values",
        "Values that a privacy rule changed or removed, or items that it dropped. `rule` is its source and line, or "
        "`other` beyond 1,000 series.",
        ("tenant", "rule", "action"),
    )
    privacy_key = gauge(
        "spanhouse_privacy_key_fingerprint",
        "number",
        "A number that is equal for equal keys of privacy rules, 0 while none is in use.",
    )
    rate_limited = counter(
        "spanhouse_otlp_requests_rate_limited_total",
        "requests",
        "OTLP requests that were refused because their tenant sends faster than `tenant_rates` allows.",
        ("tenant",),
    )
    received_bytes = counter(
        "spanhouse_received_bytes_total", "bytes", "Bytes of accepted requests, decompressed.", ("tenant",)
    )
    ack_seconds = histogram(
        "spanhouse_ack_seconds", "seconds", "Time from a complete request to its acknowledgement.", _SHORT[1:]
    )
    concurrent_requests = gauge(
        "spanhouse_otlp_requests_running", "requests", "Concurrent OTLP requests, from headers to response."
    )
    max_requests = gauge("spanhouse_otlp_requests_limit", "requests", "Limit of concurrent requests (`max_requests`).")
    pending_bytes = gauge("spanhouse_pending_bytes", "bytes", "Memory of the bodies of concurrent requests.")
    max_pending_bytes = gauge(
        "spanhouse_pending_limit_bytes", "bytes", "Limit of that memory. Beyond it, requests are refused."
    )

    # Write-ahead log
    group_requests = histogram(
        "spanhouse_log_group_requests",
        "requests",
        "Requests that were written to the WAL together, and with `log_sync: always` share one fsync.",
        (1, 2, 4, 8, 16, 32, 64, 128, 256, 512),
    )
    write_seconds = histogram(
        "spanhouse_log_write_seconds", "seconds", "Time to write such a group, including its fsync.", _SHORT
    )
    fsync_seconds = histogram("spanhouse_log_fsync_seconds", "seconds", "Time to fsync the WAL.", _SHORT)
    write_failures = counter(
        "spanhouse_log_write_failures_total",
        "groups",
        "Groups of requests that could not be written or fsynced. They were not acknowledged, and their senders retry.",
    )
    sync_failures = counter(
        "spanhouse_log_sync_failures_total",
        "syncs",
        "Failed fsyncs of acknowledged data, with `log_sync: interval`: a power failure may lose it.",
    )
    segment_bytes = histogram("spanhouse_segment_size_bytes", "bytes", "Size of sealed segments.", _BYTES, ("signal",))
    segment_age = histogram(
        "spanhouse_segment_age_seconds",
        "seconds",
        "Age of segments at a step: `sealed`, when nothing more is written to them, and `load`, when the insert that "
        "stored them started. The difference is the time they waited. Without segments from quarantine.",
        _LONG,
        ("signal", "step"),
    )
    log_bytes = gauge("spanhouse_log_bytes", "bytes", "Size of accepted data on disk that is not stored yet.")
    log_quota = gauge(
        "spanhouse_log_quota_bytes", "bytes", "Limit of that size (`log_quota`). Beyond it, requests are refused."
    )
    waiting_segments = gauge(
        "spanhouse_log_segments", "segments", "Sealed segments that wait to be stored.", ("signal",)
    )
    oldest_segment_age = gauge(
        "spanhouse_log_oldest_seconds",
        "seconds",
        "Age of the oldest sealed segment that is not stored yet, 0 without one. It shows how far queries lag behind "
        "while nothing is stored, when `spanhouse_ingest_lag_seconds` has no new values. Without segments from "
        "quarantine.",
        ("signal",),
    )
    free_disk_bytes = gauge(
        "spanhouse_log_disk_free_bytes", "bytes", "Free space on the disk of the WAL; NaN if it is unknown."
    )
    disk_reserve = gauge(
        "spanhouse_log_disk_reserve_bytes",
        "bytes",
        "Space that is left free for storing accepted data (`disk_reserve`). With less, requests are refused.",
    )

    # Exporter
    segments = counter(
        "spanhouse_segments_total",
        "segments",
        "Segments by outcome: stored, isolated (ClickHouse refused a part), unreadable (the file), forgotten (partly "
        "stored so long ago that ClickHouse would store it again: moved to quarantine).",
        ("signal", "outcome"),
    )
    load_seconds = histogram(
        "spanhouse_segment_load_seconds",
        "seconds",
        "Time to insert a segment into ClickHouse.",
        (0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30),
        ("signal",),
    )
    load_failures = counter(
        "spanhouse_segment_load_failures_total", "loads", "Failed inserts, which are retried.", ("signal",)
    )
    load_failing = gauge(
        "spanhouse_segment_load_failing", "", "1 after a failed insert, 0 after a successful one.", ("signal",)
    )
    stored_spans = counter("spanhouse_spans_stored_total", "spans", "Spans stored in ClickHouse.")
    stored_points = counter("spanhouse_metric_points_stored_total", "points", "Metric points stored in ClickHouse.")
    stored_records = counter("spanhouse_log_records_stored_total", "records", "Log records stored in ClickHouse.")
    ingest_lag = histogram(
        "spanhouse_ingest_lag_seconds",
        "seconds",
        "Time from the creation of a segment until its data can be queried. None of its requests waited longer. "
        "Without segments from quarantine.",
        _LONG,
        ("signal",),
    )
    truncated_spans = gauge(
        "spanhouse_stored_truncated_spans",
        "spans",
        "Stored spans that were truncated because they were too large, within `retention_days`; updated every five "
        "minutes. Each collector reports the spans of all: use `max by (tenant)`, not the sum. Tenants that have not "
        "sent to this collector since it started are `other`.",
        ("tenant",),
    )
    refused_points = gauge(
        "spanhouse_metric_points_refused",
        "points",
        "Metric points that were rejected because their metric has `max_series` series, within "
        "`retention_hours`. Each collector reports the points of all: use `max by (tenant)`, not the sum. Tenants that "
        "have not sent to this collector since it started are `other`.",
        ("tenant",),
    )
    recently_refused_points = gauge(
        "spanhouse_metric_points_recently_refused",
        "points",
        "Points over `max_series` in this and the previous hour, for the 20 worst metrics.",
        ("tenant", "metric"),
    )
    full_metrics = gauge("spanhouse_full_metrics", "metrics", "Metrics of all tenants that have `max_series` series.")
    quarantined_requests = counter(
        "spanhouse_frames_quarantined_total",
        "requests",
        "Requests and damaged ranges of the WAL that were moved to quarantine.",
        ("tenant", "reason"),
    )
    quarantine_files = gauge(
        "spanhouse_quarantine_items", "files", "Files in quarantine, including those that wait for a retry."
    )
    quarantine_bytes = gauge("spanhouse_quarantine_bytes", "bytes", "Size of these files.")

    # Corrections of spans
    corrected_spans = counter(
        "spanhouse_spans_corrected_total", "spans", "Spans that count differently since their relatives have arrived."
    )
    deleted_copies = counter("spanhouse_span_copies_total", "spans", "Stored copies of spans that were deleted.")
    correction_failures = counter(
        "spanhouse_correction_failures_total", "steps", "Failed corrections of spans, which are retried."
    )
    correction_lag = gauge(
        "spanhouse_correction_lag_seconds",
        "seconds",
        "Time for which corrections of spans have failed or been running. Meanwhile, requests can depend on the "
        "batches of their spans.",
    )

    # Rollup of the service map
    edge_minutes = counter("spanhouse_edge_minutes_total", "minutes", "Minutes of the service map that were rolled up.")
    edge_spans = counter(
        "spanhouse_edge_spans_matched_total", "spans", "Spans that this collector has matched for the rollup."
    )
    edge_minutes_too_late = counter(
        "spanhouse_edge_minutes_too_late_total",
        "minutes",
        "Minutes that got spans after retention_spans or max_data_size, and are not rolled up again.",
    )
    edge_minutes_incomplete = counter(
        "spanhouse_edge_minutes_incomplete_total",
        "minutes",
        "Minutes that were rolled up although some stored spans could not be read for ten minutes.",
    )
    edge_step_seconds = histogram(
        "spanhouse_edge_rollup_step_seconds",
        "seconds",
        "Time of one rollup, which finds new spans and updates their minutes.",
        (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300),
    )
    rollup_leader = gauge(
        "spanhouse_rollup_leader", "0 or 1", "Whether this collector computes the rollups. One of each store does."
    )
    edge_failures = counter("spanhouse_edge_rollup_failures_total", "steps", "Failed rollups, which are retried.")
    edge_lag = gauge(
        "spanhouse_edge_rollup_lag_seconds",
        "seconds",
        "Time since the start of the last successful rollup, or of the collector. Spans that were stored later are "
        "matched when the map is queried, unless their minute is rolled up already: those are missing until the next "
        "rollup. 0 while another collector computes the rollups.",
    )
    edge_waiting = gauge(
        "spanhouse_edge_minutes_waiting",
        "minutes",
        "Minutes with new spans that are not rolled up yet, including the current one.",
    )

    # Rollup of metrics
    metric_rollup_failures = counter(
        "spanhouse_metric_rollup_failures_total",
        "steps",
        "Rollups of metrics that failed at least in part, and are retried.",
    )
    metric_rollup_lag = gauge(
        "spanhouse_metric_rollup_lag_seconds",
        "seconds",
        "Time since the start of the last complete rollup, or of the collector. Queries read raw points where the "
        "rollup is missing.",
    )

    # ClickHouse, as seen by the collector
    engine_memory = gauge("spanhouse_engine_memory_bytes", "bytes", "Memory that ClickHouse uses (MemoryTracking).")
    table_parts = gauge("spanhouse_table_parts", "parts", "Active parts of each table.", ("table",))
    table_partition_parts = gauge(
        "spanhouse_table_max_parts_per_partition",
        "parts",
        "Active parts of the partition with the most parts, for each table. By default ClickHouse slows inserts down "
        "at 1,000 parts in one partition, and refuses them at 3,000.",
        ("table",),
    )
    table_rows = gauge("spanhouse_table_rows", "rows", "Rows of each table.", ("table",))
    table_bytes = gauge("spanhouse_table_size_bytes", "bytes", "Size of each table on disk.", ("table",))
    size_limit_deletions = counter(
        "spanhouse_size_limit_deletions_total", "deletions", "How often max_data_size has deleted spans and logs."
    )
    size_limit_retention = gauge(
        "spanhouse_size_limit_retention_seconds",
        "seconds",
        "The period of spans and logs that max_data_size has left. 0 unless it is shorter than their retention.",
    )
    size_limit_excess = gauge(
        "spanhouse_size_limit_excess_bytes", "bytes", "By how much the store exceeds max_data_size. 0 without a limit."
    )
    replica_up = gauge(
        "spanhouse_replica_up", "0 or 1", "Whether a ClickHouse server of a cluster responds.", ("shard", "replica")
    )
    replica_lag = gauge(
        "spanhouse_replica_lag_seconds",
        "seconds",
        "Age of the oldest insert that a server has not fetched from the other replicas. Missing while it is down.",
        ("shard", "replica"),
    )
    replica_readonly_tables = gauge(
        "spanhouse_replica_readonly_tables",
        "tables",
        "Tables of a server that accept no inserts, usually because it has lost Keeper. Missing while it is down.",
        ("shard", "replica"),
    )
    gauge_poll_failures = counter(
        "spanhouse_level_poll_failures_total",
        "polls",
        "Failed updates of gauges that need a query or a disk access, by group: replicas, quarantine, engine_memory, "
        "tables, series, truncated_spans. These gauges keep their last value.",
        ("levels",),
    )

    def __init__(self, registry: CollectorRegistry) -> None:
        super().__init__(registry)
        self.tenants = TenantLabels()
        self.accepted_items = {
            "spans": self.accepted_spans,
            "points": self.accepted_points,
            "records": self.accepted_records,
        }
        self.rejected_items = {
            "spans": self.rejected_spans,
            "points": self.rejected_points,
            "records": self.rejected_records,
        }
        self.stored_items = {"spans": self.stored_spans, "points": self.stored_points, "records": self.stored_records}
        # Label values that are known in advance start at 0. PromQL's `rate` would miss the first increase otherwise.
        other_transports = (("traces", "zipkin"), ("metrics", "prometheus"), ("logs", "loki"))
        for signal, transport in (*product(SIGNALS, ("grpc", "http")), *other_transports):
            for outcome in ("accepted", "duplicate", *(status.outcome for status in ERROR_STATUS.values())):
                self.requests.labels(signal, transport, outcome)
        for cause in RetryCause:
            self.retryable_errors.labels(cause)
        for signal, outcome in product(SIGNALS, ("stored", "isolated", "unreadable", "forgotten")):
            self.segments.labels(signal, outcome)

    def count_quarantined(self, tenant: str, reason: str, requests: int) -> None:
        """Count requests that were moved to the quarantine directory. tenant: name of the tenant, "" if unknown."""
        self.quarantined_requests.labels(self.tenants.label(tenant) if tenant else "", reason).inc(requests)


class SignalMetrics:
    """Metrics for one signal, with the label `signal` already set. shared: those without this label."""

    def __init__(self, metrics: CollectorMetrics, signal: OtlpSignal) -> None:
        self.shared = metrics
        self._signal = signal.name
        self._accepted_items = metrics.accepted_items[signal.item_name]
        self._rejected_items = metrics.rejected_items[signal.item_name]
        self.stored_items = metrics.stored_items[signal.item_name]
        self.segment_bytes = metrics.segment_bytes.labels(self._signal)
        self.sealed_age = metrics.segment_age.labels(self._signal, "sealed")
        self.load_age = metrics.segment_age.labels(self._signal, "load")
        self.waiting_segments = metrics.waiting_segments.labels(self._signal)
        self.oldest_segment_age = metrics.oldest_segment_age.labels(self._signal)
        self.load_seconds = metrics.load_seconds.labels(self._signal)
        self.load_failures = metrics.load_failures.labels(self._signal)
        self.load_failing = metrics.load_failing.labels(self._signal)
        self.ingest_lag = metrics.ingest_lag.labels(self._signal)
        # Looking up labels takes longer than counting. Their number is limited, and so is that of entries.
        self._accepted_metrics = cache(self._find_accepted_metrics)

    def count_request(self, transport: str, outcome: str) -> None:
        self.shared.requests.labels(self._signal, transport, outcome).inc()

    def count_accepted(self, tenant: str, transport: str, size: int, result: ValidationResult) -> None:
        label = self.shared.tenants.label(tenant)
        requests, items, received_bytes, request_bytes = self._accepted_metrics(label, transport)
        requests.inc()
        items.inc(result.items - result.rejected)
        received_bytes.inc(size)
        request_bytes.observe(size)
        if result.rejected:
            self._rejected_items.labels(label).inc(result.rejected)
        if result.repairs:
            self.shared.repaired_values.labels(label).inc(result.repairs)

    def count_segment(self, outcome: str) -> None:
        self.shared.segments.labels(self._signal, outcome).inc()

    def _find_accepted_metrics(self, tenant_label: str, transport: str) -> tuple[Counter, Counter, Counter, Histogram]:
        return (
            self.shared.requests.labels(self._signal, transport, "accepted"),
            self._accepted_items.labels(tenant_label),
            self.shared.received_bytes.labels(tenant_label),
            self.shared.request_bytes.labels(transport),
        )
