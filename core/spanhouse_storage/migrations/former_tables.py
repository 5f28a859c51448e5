"""The tables and views of earlier releases that the schema does not have, and the temporary ones of migrations."""

from spanhouse_runtime.units import DAY_S

from spanhouse_storage.tables import PLACEMENTS, TTLS, Placement, Ttl

INGEST_INPUTS = (
    *("otlp_traces_in", "otlp_metrics_in", "otlp_logs_in"),
    *("metrics_in", "logs_in", "log_bodies_in", "log_lines_in", "log_members_in"),
)
"""The tables without rows into which releases up to 0.6.0 could insert OTLP, for their views to convert it."""
INGEST_VIEWS = (
    *("spans_mv", "resources_mv", "rejects_mv", "trace_index_mv", "red_1m_mv", "attribute_keys_mv", "long_spans_mv"),
    *("callers_mv", "callees_mv", "call_links_mv", "displaced_spans_mv"),
    *("metrics_mv", "metric_resources_mv", "metric_series_mv", "metric_refused_mv", "metric_arrivals_mv"),
    *("metric_numbers_mv", "metric_histograms_mv", "metric_exponential_histograms_mv", "metric_summaries_mv"),
    *("log_bodies_mv", "log_lines_mv", "log_members_mv", "logs_in_mv", "logs_mv", "log_resources_mv"),
    *("log_arrivals_mv", "log_counts_1m_mv", "log_attribute_keys_mv"),
)

ALL_PLACEMENTS = {
    **PLACEMENTS,
    **dict.fromkeys(("spans", "call_halves"), Placement.TRACE),
    **dict.fromkeys(("displaced_spans", *INGEST_INPUTS), Placement.DERIVED),
    **dict.fromkeys(("spans_v2_copy", "spans_v2_next", "red_1m_copy", "red_1h_copy", "red_1d_copy"), Placement.DERIVED),
    **dict.fromkeys(("edge_minutes", "edge_hours", "edge_days"), Placement.EVERYWHERE),
}
ALL_TTLS = {
    **TTLS,
    "spans": Ttl("toDateTime(ts)", "spans"),
    "call_halves": Ttl("minute", "spans"),
    "displaced_spans": Ttl("minute", "spans"),
    "edge_minutes": Ttl("minute", "minutes", 2 * DAY_S),
    "edge_hours": Ttl("hour", "hours", 2 * DAY_S),
    "edge_days": Ttl("day", "days", 2 * DAY_S),
}
"""For a restored backup, whose rows must not expire before it is migrated."""
