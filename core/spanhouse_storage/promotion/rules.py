"""How each table is moved. Every table of the schema that stores rows must be listed here."""

from __future__ import annotations

from dataclasses import dataclass

RECENT_SPANS, RECENT_SUMMARIES = 300, 3600


@dataclass(frozen=True, slots=True)
class Rule:
    """How a table is copied and compared.

    time: SQL for the time of a row, which merges must not change. Without it, the table is copied before all others.
    recent: seconds before the switch whose rows queries wait for, so that alerts do not see a gap.
    measure: what is compared. insert: a column that identifies the insert of a row, and so tells it from new data.
    """

    time: str = ""
    recent: int = RECENT_SUMMARIES
    measure: str = "count()"
    insert: str = ""


NOT_COPIED = ("schema_migrations",)

STATE = (
    *("access_users", "access_tokens", "audit_log", "leases", "alert_changes", "alert_acts", "check_definitions"),
    *("rollups_sent", "rollups_accepted", "documents", "edge_progress"),
)
"""Tables whose rows change or depend on each other. They are copied at the switch, while nothing writes."""

ON_EVERY_SHARD = ("resources", "long_spans")

_HISTOGRAMS = ("histograms", "exponential_histograms")
_TIERS = ("5m", "1h", "1d")
_EDGES = (("1m", "minute"), ("1h", "hour"), ("1d", "day"))

HISTORY = {
    "resources": Rule(measure="uniqExact(tenant, id)"),
    "metric_series": Rule(),
    "metric_limits": Rule(),  # after the series, or the points of known series would be refused
    "metric_refused": Rule(measure="sum(points)"),
    "attribute_keys": Rule(),
    "database_names": Rule(),
    "service_addresses": Rule(),
    "service_claims": Rule(),
    **{f"red_{tier}": Rule(unit, measure="sum(spans)") for tier, unit in _EDGES},
    **{f"service_edges_{tier}": Rule(unit, insert="version") for tier, unit in _EDGES},
    **{f"edge_{unit}s": Rule(unit) for _, unit in _EDGES},
    **{f"metric_{kind}": Rule("ts") for kind in ("numbers", *_HISTOGRAMS, "summaries")},
    **{f"metric_numbers_{tier}": Rule("until") for tier in ("1m", *_TIERS)},
    **{f"metric_{kind}_{tier}": Rule("ts") for kind in _HISTOGRAMS for tier in _TIERS},
    "metric_arrivals": Rule("until"),
    "metric_rolled": Rule("until"),
    "long_spans": Rule("minute", measure="uniqExact(tenant, minute, start_minute)"),
    "displaced_spans": Rule("minute"),
    "spans": Rule("ts", RECENT_SPANS),
    "call_halves": Rule("minute", RECENT_SPANS),
    "spans_v2": Rule("ts", RECENT_SPANS, insert="arrived"),
    "arrivals": Rule("minute", RECENT_SPANS, insert="arrived"),
    # A day can only be copied as a whole, and its newest spans need it.
    "trace_index": Rule("toDateTime(day, 'UTC') + 86399", recent=0, measure="sum(spans)"),
    "rejects": Rule("received_at", recent=0),
}
"""The other tables, in the order in which each period is copied. Rows that announce others come after these."""
