"""Deletion of old data: each table gets a time limit, after which ClickHouse deletes its rows (docs/adr/0008)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from spanhouse_runtime.units import DAY_S

from spanhouse_storage.cluster.exclusive import exclusively
from spanhouse_storage.config import Retention
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.store import Store

# Versions of rollups outlive the rollups, which would otherwise seem to be missing.
_VERSION_MARGIN = 2 * DAY_S

TABLE_TTL = "extract(engine_full, ' TTL (.*?)( SETTINGS|$)')"
"""SQL for the time at which the rows of a table in `system.tables` expire; empty for never."""
_TABLES = f"""
SELECT name, {TABLE_TTL} AS ttl
FROM system.tables WHERE database IN (currentDatabase(), {{shard_database:String}}) AND engine != 'Distributed'
"""  # noqa: S608 - a constant


def apply_retention(store: Store, retention: Retention) -> list[str]:
    """Set how long ClickHouse stores the rows of each table, and return the names of changed tables."""
    ttls = {
        table: "" if seconds is None else f"{age} + toIntervalSecond({seconds})"
        for table, age, seconds in _rules(retention)
    }
    if not (store.layout.is_cluster and _outdated_tables(store, ttls)):
        return _set_ttls(store, ttls)
    # If collectors change a replicated table at the same time, the queue of changes can stall.
    with exclusively(store, "retention") as hold:
        return _set_ttls(store, ttls, hold)


def copy_retention(source: Store, target: Store) -> None:
    ttls = _read_ttls(source)
    _set_ttls(target, {table: ttls[table] for table, _, _ in _rules(Retention())})


def _read_ttls(store: Store) -> dict[str, str]:
    return {row["name"]: row["ttl"] for row in store.rows(_TABLES, {"shard_database": store.layout.shard_database})}


def _outdated_tables(store: Store, ttls: Mapping[str, str]) -> list[str]:
    current = _read_ttls(store)
    return [table for table, ttl in ttls.items() if _without_spaces(current[table]) != _without_spaces(ttl)]


def _set_ttls(store: Store, ttls: Mapping[str, str], before_change: Callable[[], None] = lambda: None) -> list[str]:
    tables = _outdated_tables(store, ttls)
    # Waiting until the new limit is applied to all parts would block every other change of a cluster's tables.
    # With a separate MATERIALIZE TTL, a replica that was down could apply the old limit instead.
    settings = " SETTINGS alter_sync = 0" if store.layout.is_cluster else ""
    for table in tables:
        change = f"MODIFY TTL {ttls[table]}" if ttls[table] else "REMOVE TTL"
        change_schema(store, f"ALTER TABLE {store.layout.local_table(table)} {change}{settings}", before_change)
    return tables


def _rules(retention: Retention) -> Iterator[tuple[str, str, int | None]]:
    """Yield each table with the SQL expression for the time of a row, and how many seconds rows are stored."""
    yield "spans", "toDateTime(ts)", retention.spans
    yield "spans_v2", "toDateTime(ts)", retention.spans
    yield "arrivals", "minute", retention.spans
    yield "long_spans", "minute", retention.spans
    yield "displaced_spans", "minute", retention.spans
    yield "trace_index", "toDateTime(last)", retention.spans
    yield "attribute_keys", "last_seen", retention.spans
    yield "call_halves", "minute", retention.spans
    yield "red_1m", "minute", retention.minutes
    yield "service_edges_1m", "minute", retention.minutes
    yield "edge_minutes", "minute", retention.minutes + _VERSION_MARGIN
    yield "resources", "toDateTime(last_seen)", retention.days
    yield "database_names", "toDateTime(day)", retention.days
    yield "service_addresses", "toDateTime(day)", retention.days
    yield "service_claims", "renewed", retention.days
    for points in ("numbers", "histograms", "exponential_histograms", "summaries"):
        yield f"metric_{points}", "toDateTime(ts)", retention.minutes
    yield "metric_numbers_1m", "until", retention.minutes
    for tier, seconds in (("5m", retention.minutes), ("1h", retention.hours), ("1d", retention.days)):
        yield f"metric_numbers_{tier}", "until", seconds
        yield f"metric_histograms_{tier}", "toDateTime(ts)", seconds
        yield f"metric_exponential_histograms_{tier}", "toDateTime(ts)", seconds
    yield "metric_arrivals", "until", retention.minutes
    yield "metric_rolled", "until", retention.days
    yield "metric_series", "toDateTime(last_seen)", retention.days
    yield "metric_refused", "hour", retention.hours
    yield "red_1h", "hour", retention.hours
    yield "service_edges_1h", "hour", retention.hours
    yield "edge_hours", "hour", retention.hours + _VERSION_MARGIN
    yield "red_1d", "day", retention.days
    yield "service_edges_1d", "day", retention.days
    yield "edge_days", "day", None if retention.days is None else retention.days + _VERSION_MARGIN
    yield "rollups_sent", "minute", retention.minutes + _VERSION_MARGIN
    yield "alert_changes", "retired", retention.alerts
    yield "alert_acts", "retired", retention.alerts
    yield "audit_log", "toDateTime(intDiv(at, 1000))", retention.audit


def _without_spaces(expression: str) -> str:
    return "".join(expression.split())
