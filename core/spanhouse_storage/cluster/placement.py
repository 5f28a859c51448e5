"""Which servers of a cluster store each table. Every table and view of the schema must be listed here."""

from __future__ import annotations

import re
from enum import Enum

from spanhouse_storage.errors import SchemaError


class Placement(Enum):
    """The rule that assigns the rows of a table to shards."""

    EVERYWHERE = "every server has all rows"
    TRACE = "by trace id"
    SERIES = "by series"
    WINDOW = "by series, among the shards of the row's time, so that a row replaces its earlier version"
    DERIVED = "on the shard of the spans or points that the rows describe"


STATE_TABLES = (
    *("leases", "alert_changes", "alert_acts", "check_definitions", "rollups_sent", "rollups_accepted", "documents"),
    *("access_users", "access_tokens", "audit_log"),
)
"""The tables with what users and leaders have decided, and not with received data."""

_HISTOGRAMS = ("histograms", "exponential_histograms")
_TIERS = ("5m", "1h", "1d")
_TABLES = {
    Placement.EVERYWHERE: (
        *STATE_TABLES,
        *("schema_migrations", "shards", "metric_limits", "metric_rolled"),
        *(f"{table}_{tier}" for table in ("service_edges", "edge_versions") for tier in ("1m", "1h", "1d")),
        *("edge_minutes", "edge_hours", "edge_days", "edge_progress", "database_names", "database_names_mv"),
        *("service_addresses", "service_claims"),
    ),
    Placement.TRACE: ("spans", "spans_v2", "all_spans", "trace_index", "call_halves"),
    Placement.SERIES: tuple(f"metric_{kind}" for kind in ("series", "numbers", *_HISTOGRAMS, "summaries")),
    Placement.WINDOW: (
        "metric_numbers_1m",
        *(f"metric_{kind}_{tier}" for kind in ("numbers", *_HISTOGRAMS) for tier in _TIERS),
    ),
    Placement.DERIVED: (
        *("otlp_traces_in", "resources", "rejects", "arrivals", "attribute_keys", "red_1m", "red_1h", "red_1d"),
        *("long_spans", "displaced_spans"),
        *("otlp_metrics_in", "metrics_in", "metric_arrivals", "metric_refused"),
        *("otel_traces", "otel_traces_trace_id_ts"),
        *(f"otel_metrics_{kind}" for kind in ("series", "gauge", "sum", "summary")),
        *(f"otel_metrics_{kind}" for kind in ("histogram", "exponential_histogram")),
    ),
}
PLACEMENTS = {table: placement for placement, tables in _TABLES.items() for table in tables}


def placement_of(table: str) -> Placement:
    """Return the placement of a table or view. Materialized views run on the shards, unless they are listed."""
    if table in PLACEMENTS:
        return PLACEMENTS[table]
    if table.endswith("_mv"):
        return Placement.DERIVED
    raise SchemaError(f"the table {table} has no placement in a cluster")


def reads_shards(sql: str) -> bool:
    return any(table in PLACEMENTS and is_sharded(table) for table in re.findall(r"\b(?:FROM|JOIN)\s+(\w+)", sql))


def is_sharded(table: str) -> bool:
    return placement_of(table) is not Placement.EVERYWHERE


def sharding_key(table: str, shards: int) -> str:
    """Return the SQL expression for the shard of a row, counted from 0. spanhouse-native computes the same.

    Derived rows go to the first shard, unless their insert names one.
    """
    match placement_of(table):
        case Placement.TRACE:
            return f"jumpConsistentHash(cityHash64(trace_id), {shards})"
        case Placement.SERIES | Placement.WINDOW:
            return f"jumpConsistentHash(series, {shards})"
        case _:
            return "0"
