"""One entry for each table and view of the schema: its place in a cluster, its retention, and how it is copied."""

from dataclasses import dataclass, replace
from enum import Enum
from typing import Literal

from spanhouse_runtime.units import DAY_S

type Period = Literal[
    "spans",
    "points",
    "minutes",
    "hours",
    "days",
    "alerts",
    "audit",
    "logs",
    "important",
    "spans_and_logs",
    "days_and_important",
    "logs_and_important",
]
"""An attribute of `Retention`."""

RECENT_SPANS, RECENT_SUMMARIES = 300, 3600


class Placement(Enum):
    """The rule that assigns the rows of a table to shards."""

    EVERYWHERE = "every server has all rows"
    TRACE = "by trace id"
    LOG = "by trace id, or by second for a log record without one"
    SERIES = "by series"
    WINDOW = "by series, among the shards of the row's time, so that a row replaces its earlier version"
    DERIVED = "on the shard of the spans, points or log records that the rows describe"


@dataclass(frozen=True, slots=True)
class Ttl:
    """Rows expire `margin` seconds after their period has passed.

    time: SQL for the time of a row. is_pinned: SQL for whether a row belongs to a pinned trace, if any can.
    """

    time: str
    period: Period
    margin: int = 0
    is_pinned: str = ""


class State(Enum):
    """Rows that change or depend on each other. `spanhouse promote` copies them at the switch, while nothing writes."""

    USER_DATA = "what users have decided"
    JOURNAL = "rows that are numbered or belong to the epochs of a lease, so those of two databases cannot be mixed"
    LEASES = "which processes lead"
    PROGRESS = "how far rollups are computed, and old data is deleted"


@dataclass(frozen=True, slots=True)
class History:
    """Rows that `spanhouse promote` copies and compares after the switch, while new data arrives.

    time: SQL for the time of a row, which merges must not change. Without it, the table is copied before all others.
    recent: seconds before the switch whose rows queries wait for, so that alerts do not see a gap.
    measure: what is compared.
    insert: a column that identifies the insert of a row, and so tells it from new data.
    to_every_shard: whether each shard gets all rows.
    announces: whether the rows tell rollups and queries that other rows exist.
    """

    time: str = ""
    recent: int = RECENT_SUMMARIES
    measure: str = "count()"
    insert: str = ""
    to_every_shard: bool = False
    announces: bool = False


@dataclass(frozen=True, slots=True)
class Entry:
    """The rules for a table or view.

    ttl: None if the retention options do not apply.
    copy: None if it stores no rows, describes its own database, or has only messages between its collectors.
    """

    placement: Placement
    ttl: Ttl | None = None
    copy: State | History | None = None


_EVERYWHERE, _DERIVED = Placement.EVERYWHERE, Placement.DERIVED
_TRACE, _SERIES, _WINDOW = Placement.TRACE, Placement.SERIES, Placement.WINDOW
# Versions of rollups outlive the rollups, which would otherwise seem to be missing.
_VERSION_MARGIN = 2 * DAY_S
_COPIES_TTL = Ttl("toDateTime(ts)", "important", is_pinned="is_pinned = 1")

TABLES = {
    "schema_migrations": Entry(_EVERYWHERE),
    "shards": Entry(_EVERYWHERE),
    "edge_tasks": Entry(_EVERYWHERE),
    # State.
    "access_users": Entry(_EVERYWHERE, None, State.USER_DATA),
    "access_tokens": Entry(_EVERYWHERE, None, State.USER_DATA),
    "audit_log": Entry(_EVERYWHERE, Ttl("toDateTime(intDiv(at, 1000))", "audit"), State.USER_DATA),
    "documents": Entry(_EVERYWHERE, None, State.USER_DATA),
    "check_definitions": Entry(_EVERYWHERE, None, State.USER_DATA),
    "leases": Entry(_EVERYWHERE, None, State.LEASES),
    "alert_changes": Entry(_EVERYWHERE, Ttl("retired", "alerts"), State.JOURNAL),
    "alert_acts": Entry(_EVERYWHERE, Ttl("retired", "alerts"), State.USER_DATA),
    "rollups_sent": Entry(_EVERYWHERE, Ttl("minute", "minutes", _VERSION_MARGIN), State.JOURNAL),
    "rollups_accepted": Entry(_EVERYWHERE, None, State.JOURNAL),
    "edge_progress": Entry(_EVERYWHERE, None, State.PROGRESS),
    "corrections": Entry(_EVERYWHERE, None, State.PROGRESS),
    "size_cutoffs": Entry(_EVERYWHERE, None, State.PROGRESS),
    "retention_cutoffs": Entry(_EVERYWHERE, None, State.PROGRESS),
    "deletions": Entry(_EVERYWHERE, None, State.PROGRESS),
    "deletion_references": Entry(_EVERYWHERE, None, State.PROGRESS),
    # History, in the order in which each period is copied. Rows that announce others come after these.
    "resources": Entry(
        _DERIVED,
        Ttl("toDateTime(last_seen)", "days_and_important"),
        History(measure="uniqExact(tenant, id)", to_every_shard=True),
    ),
    "log_resources": Entry(
        _DERIVED,
        Ttl("toDateTime(last_seen)", "logs_and_important", _VERSION_MARGIN, is_pinned="is_pinned = 1"),
        History(measure="uniqExact(tenant, id)", to_every_shard=True),
    ),
    "metric_series": Entry(_SERIES, Ttl("toDateTime(last_seen)", "days"), History()),
    "metric_identities": Entry(_EVERYWHERE, Ttl("learned", "days"), History()),
    "metric_writers": Entry(_EVERYWHERE, Ttl("rolled", "days"), History(measure="uniqExact(tenant, series)")),
    "metric_limits": Entry(_EVERYWHERE, None, History()),  # after the series, or their points would be refused
    "metric_refused": Entry(_DERIVED, Ttl("hour", "hours"), History(measure="sum(points)")),
    "attribute_keys": Entry(_DERIVED, Ttl("last_seen", "spans_and_logs"), History()),
    "database_names": Entry(_EVERYWHERE, Ttl("toDateTime(day, 'UTC')", "days"), History()),
    "service_addresses": Entry(_EVERYWHERE, Ttl("toDateTime(day, 'UTC')", "days"), History()),
    "service_claims": Entry(_EVERYWHERE, Ttl("renewed", "days"), History()),
    "recounts": Entry(_EVERYWHERE, None, History(measure="uniqExact(tenant)")),
    "red_1m": Entry(_DERIVED, Ttl("minute", "minutes"), History("minute", measure="sum(spans)")),
    "red_1h": Entry(_DERIVED, Ttl("hour", "hours"), History("hour", measure="sum(spans)")),
    "red_1d": Entry(_DERIVED, Ttl("day", "days"), History("day", measure="sum(spans)")),
    "service_edges_1m": Entry(_EVERYWHERE, Ttl("minute", "minutes"), History("minute", insert="version")),
    "service_edges_1h": Entry(_EVERYWHERE, Ttl("hour", "hours"), History("hour", insert="version")),
    "service_edges_1d": Entry(_EVERYWHERE, Ttl("day", "days"), History("day", insert="version")),
    "resource_edges_1m": Entry(_EVERYWHERE, Ttl("minute", "spans"), History("minute")),
    "resource_requests_1m": Entry(_EVERYWHERE, Ttl("minute", "spans"), History("minute")),
    "metric_numbers": Entry(_SERIES, Ttl("toDateTime(ts)", "points"), History("ts")),
    "metric_histograms": Entry(_SERIES, Ttl("toDateTime(ts)", "points"), History("ts")),
    "metric_exponential_histograms": Entry(_SERIES, Ttl("toDateTime(ts)", "points"), History("ts")),
    "metric_summaries": Entry(_SERIES, Ttl("toDateTime(ts)", "minutes"), History("ts")),
    "metric_numbers_1m": Entry(_WINDOW, Ttl("until", "minutes"), History("until")),
    "metric_numbers_5m": Entry(_WINDOW, Ttl("until", "minutes"), History("until")),
    "metric_numbers_1h": Entry(_WINDOW, Ttl("until", "hours"), History("until")),
    "metric_numbers_1d": Entry(_WINDOW, Ttl("until", "days"), History("until")),
    "metric_histograms_5m": Entry(_WINDOW, Ttl("toDateTime(ts)", "minutes"), History("ts")),
    "metric_histograms_1h": Entry(_WINDOW, Ttl("toDateTime(ts)", "hours"), History("ts")),
    "metric_histograms_1d": Entry(_WINDOW, Ttl("toDateTime(ts)", "days"), History("ts")),
    "metric_exponential_histograms_5m": Entry(_WINDOW, Ttl("toDateTime(ts)", "minutes"), History("ts")),
    "metric_exponential_histograms_1h": Entry(_WINDOW, Ttl("toDateTime(ts)", "hours"), History("ts")),
    "metric_exponential_histograms_1d": Entry(_WINDOW, Ttl("toDateTime(ts)", "days"), History("ts")),
    "metric_arrivals": Entry(_DERIVED, Ttl("until", "minutes"), History("until", announces=True)),
    "metric_rolled": Entry(_EVERYWHERE, Ttl("until", "days"), History("until", announces=True)),
    "long_spans": Entry(
        _DERIVED,
        Ttl("minute", "spans"),
        History("minute", measure="uniqExact(tenant, minute, start_minute)", to_every_shard=True),
    ),
    "spans_v2": Entry(_TRACE, Ttl("toDateTime(ts)", "spans"), History("ts", RECENT_SPANS, insert="arrived")),
    "arrivals": Entry(
        _DERIVED, Ttl("minute", "spans"), History("minute", RECENT_SPANS, insert="arrived", announces=True)
    ),
    # A day can only be copied as a whole, and its newest spans need it.
    "trace_index": Entry(
        _TRACE,
        Ttl("toDateTime(last)", "spans"),
        History("toDateTime(day, 'UTC') + 86399", recent=0, measure="sum(spans)"),
    ),
    "rejects": Entry(_DERIVED, None, History("received_at", recent=0)),
    "log_counts_1m": Entry(_DERIVED, Ttl("minute", "minutes"), History("minute", measure="sum(records)")),
    "logs": Entry(Placement.LOG, Ttl("toDateTime(ts)", "logs"), History("ts", RECENT_SPANS, insert="arrived")),
    "log_arrivals": Entry(
        _DERIVED, Ttl("minute", "logs"), History("minute", RECENT_SPANS, insert="arrived", announces=True)
    ),
    "log_words": Entry(_DERIVED, Ttl("hour", "logs"), History("hour", recent=0, measure="sum(records)")),
    "important_spans": Entry(_TRACE, _COPIES_TTL, History("ts", recent=0)),
    "important_logs": Entry(_TRACE, _COPIES_TTL, History("ts", recent=0)),
    "important_traces": Entry(_TRACE, replace(_COPIES_TTL, is_pinned="reason = 'pinned'"), History("ts", recent=0)),
    "important_progress": Entry(_EVERYWHERE, Ttl("minute", "spans", _VERSION_MARGIN), History("minute", recent=0)),
    # These store no rows. A materialized view needs no entry if it runs on the shards.
    "all_spans": Entry(_DERIVED),
    "database_names_mv": Entry(_EVERYWHERE),
    **dict.fromkeys(("edge_versions_1m", "edge_versions_1h", "edge_versions_1d"), Entry(_EVERYWHERE)),
    **dict.fromkeys(("otel_traces", "otel_traces_trace_id_ts", "otel_metrics_series"), Entry(_DERIVED)),
    **dict.fromkeys(("otel_metrics_gauge", "otel_metrics_sum", "otel_metrics_summary"), Entry(_DERIVED)),
    **dict.fromkeys(("otel_metrics_histogram", "otel_metrics_exponential_histogram"), Entry(_DERIVED)),
}


PLACEMENTS = {name: entry.placement for name, entry in TABLES.items()}
TTLS = {name: entry.ttl for name, entry in TABLES.items() if entry.ttl}
STATE = {name: entry.copy for name, entry in TABLES.items() if isinstance(entry.copy, State)}
SETTINGS = ("documents", "check_definitions", "alert_acts", "access_users", "access_tokens")
"""The tables of `spanhouse backup --only settings`. Their columns are strings and integers."""
HISTORY = {name: entry.copy for name, entry in TABLES.items() if isinstance(entry.copy, History)}


class Deletion(Enum):
    """What `spanhouse delete` removes from a table. A tenant loses its rows in all but NOTHING and QUOTES."""

    NOTHING = "settings, the audit log and the state of processes"
    QUOTES = "the rows stay, but lose the text that quotes deleted data"
    SPANS = "the selected spans"
    LOGS = "the selected log records"
    REFERENCES = "what describes the deleted spans and log records"
    NAMES = "the rows of a deleted service, and those with a name that a filter selects"
    POINTS = "the points of deleted series, and the exemplars of deleted spans"
    SERIES = "the series of a deleted service, and those with a selected text or label"
    SHORTCUTS = "all rows of the tenant if spans are selected, because queries can read the spans instead"
    COUNTS = "nothing else, because the rows have no text of spans or log records"


_METRIC_TYPES = ("metric_numbers", "metric_histograms", "metric_exponential_histograms")
DELETIONS = {
    Deletion.NOTHING: (
        *("schema_migrations", "shards", "deletions", "deletion_references", "leases", "edge_progress"),
        *("access_users", "access_tokens", "audit_log", "documents", "check_definitions"),
        *("rollups_accepted", "size_cutoffs", "retention_cutoffs"),
    ),
    Deletion.QUOTES: ("alert_changes", "alert_acts", "rollups_sent"),
    # In the order of deletion. Copies and rollups come after their sources, from which they could be created again.
    Deletion.SPANS: ("spans_v2", "important_spans"),
    Deletion.LOGS: ("logs", "important_logs"),
    Deletion.POINTS: _METRIC_TYPES,
    Deletion.SERIES: (
        *("metric_summaries", "metric_numbers_1m", "metric_writers"),
        *(f"{table}_{tier}" for table in _METRIC_TYPES for tier in ("5m", "1h", "1d")),
        "metric_series",
    ),
    Deletion.REFERENCES: (*("trace_index", "arrivals", "resources", "log_resources", "attribute_keys", "log_words"),),
    Deletion.NAMES: (
        *("red_1m", "red_1h", "red_1d", "service_edges_1m", "service_edges_1h", "service_edges_1d"),
        *("database_names", "service_addresses", "service_claims", "metric_identities", "log_counts_1m", "rejects"),
    ),
    Deletion.SHORTCUTS: ("resource_edges_1m", "resource_requests_1m", "edge_tasks", "corrections"),
    Deletion.COUNTS: (
        *("recounts", "long_spans", "log_arrivals"),
        *("metric_limits", "metric_refused", "metric_arrivals", "metric_rolled"),
        *("important_traces", "important_progress"),
    ),
}
"""Each table that stores rows is listed once."""
