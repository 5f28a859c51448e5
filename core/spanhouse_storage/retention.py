"""Deletion of old data: each table gets a time limit, after which ClickHouse deletes its rows (docs/adr/0008)."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from spanhouse_storage.config import Retention
from spanhouse_storage.lease_keepers import BlockingLeaseKeeper
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TTLS, Ttl

TABLE_TTL = "extract(engine_full, ' TTL (.*?)( SETTINGS|$)')"
"""SQL for the time at which the rows of a table in `system.tables` expire; empty for never."""
_TABLES = f"""
SELECT name, {TABLE_TTL} AS ttl
FROM system.tables WHERE database IN (currentDatabase(), {{shard_database:String}}) AND engine != 'Distributed'
"""  # noqa: S608 - a constant


def apply_retention(store: Store, retention: Retention) -> list[str]:
    """Set how long ClickHouse stores the rows of each table, and return the names of changed tables."""
    ttls = {table: _ttl_sql(ttl, retention) for table, ttl in TTLS.items()}
    if not (store.layout.is_cluster and _outdated_tables(store, ttls)):
        return _set_ttls(store, ttls)
    # If collectors change a replicated table at the same time, the queue of changes can stall.
    with BlockingLeaseKeeper(store, "retention") as keeper:
        keeper.hold()
        return _set_ttls(store, ttls, keeper.hold)


def copy_retention(source: Store, target: Store) -> None:
    ttls = _read_ttls(source)
    _set_ttls(target, {table: ttls[table] for table in TTLS})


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


def _ttl_sql(ttl: Ttl, retention: Retention) -> str:
    seconds = getattr(retention, ttl.period)
    return "" if seconds is None else f"{ttl.time} + toIntervalSecond({seconds + ttl.margin})"


def _without_spaces(expression: str) -> str:
    return "".join(expression.split())
