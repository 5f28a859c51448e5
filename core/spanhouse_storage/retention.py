"""Deletion of old data: each table gets a time limit, after which ClickHouse deletes its rows (docs/adr/0008)."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import replace

from spanhouse_storage.cold_storage import COLD_TABLES, with_move_rule
from spanhouse_storage.config import ColdStorage, Retention
from spanhouse_storage.errors import StoreError, is_incompatible_policy
from spanhouse_storage.lease_keepers import BlockingLeaseKeeper
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TTLS, Ttl
from spanhouse_storage.ttl_rules import TtlRules

logger = logging.getLogger(__name__)

TABLE_TTL = "extract(engine_full, ' TTL (.*?)( SETTINGS|$)')"
"""SQL for the TTL clause of a table in `system.tables`, for `TtlRules.parse`."""
POSTPONEMENT = "toIntervalYear(30)"  # the times of ClickHouse end in 2106
"""SQL for how long restored rows are stored until a retention is applied."""
# Without this setting, each change of a TTL downloads and rewrites all cold parts.
_KEEP_PARTS = "materialize_ttl_recalculate_only = 1"
_TABLES = f"""
SELECT name, {TABLE_TTL} AS ttl, storage_policy, position(engine_full, '{_KEEP_PARTS}') > 0 AS keeps_parts
FROM system.tables WHERE database IN (currentDatabase(), {{shard_database:String}})
AND engine NOT IN ('Distributed', 'View', 'MaterializedView')
"""  # noqa: S608 - a constant


def apply_retention(store: Store, retention: Retention) -> list[str]:
    """Set how long ClickHouse stores the rows of each table, and return the changed tables. Other TTL rules stay."""
    ttls = {table: TtlRules(clause) for table, clause in ttl_clauses(retention).items()}
    if not (store.layout.is_cluster and _plan_changes(store, ttls, retention.cold)):
        return _set_ttls(store, ttls, retention.cold)
    # If collectors change a replicated table at the same time, the queue of changes can stall.
    with BlockingLeaseKeeper(store, "retention") as keeper:
        keeper.hold()
        return _set_ttls(store, ttls, retention.cold, keeper.hold)


def is_retention_postponed(store: Store) -> bool:
    """Return whether the store was restored from a backup, and has had no retention since."""
    return any(POSTPONEMENT in TtlRules.parse(row["ttl"]).expiry for row in _read_tables(store).values())


def ttl_clauses(retention: Retention) -> dict[str, str]:
    """Return the TTL clauses for new tables. Without a limit, a clause is empty."""
    return {table: _ttl_sql(ttl, retention) for table, ttl in TTLS.items()}


def copy_retention(source: Store, target: Store) -> None:
    """Give a target the retention of a source, and the other TTL rules that need no storage policy."""
    ttls = {table: TtlRules.parse(row["ttl"]) for table, row in _read_tables(source).items() if table in TTLS}
    for table, rules in ttls.items():
        if moves := rules.moves:
            logger.warning("the TTL rules of %s that move data are not copied: %s", table, ", ".join(moves))
            ttls[table] = replace(rules, others=tuple(rule for rule in rules.others if rule not in moves))
    _set_ttls(target, ttls)


def _read_tables(store: Store) -> dict[str, dict[str, str]]:
    return {row["name"]: row for row in store.rows(_TABLES, {"shard_database": store.layout.shard_database})}


def _plan_changes(store: Store, ttls: Mapping[str, TtlRules], cold: ColdStorage | None) -> list[tuple[str, str]]:
    """Return each table that needs a change, with the clause of ALTER. A table that has other rules keeps its own."""
    tables, changes = _read_tables(store), []
    for table, ttl in ttls.items():
        current = TtlRules.parse(tables[table]["ttl"])
        wanted = replace(ttl, others=current.others or ttl.others)
        if cold and table in COLD_TABLES:
            wanted = with_move_rule(table, wanted, cold)
            if tables[table]["storage_policy"] != cold.policy:
                changes.append((table, f"MODIFY SETTING storage_policy = {literal(cold.policy)}"))
            if not tables[table]["keeps_parts"]:
                changes.append((table, f"MODIFY SETTING {_KEEP_PARTS}"))
        if _without_spaces(current.clause) != _without_spaces(wanted.clause):
            # Waiting until the new limit is applied to all parts would block every other change of a cluster's tables.
            # With a separate MATERIALIZE TTL, a replica that was down could apply the old limit instead.
            # A single server does not wait for parts on another volume, which may be down.
            settings = " SETTINGS alter_sync = 0" if store.layout.is_cluster or current.moves else ""
            changes.append((table, (f"MODIFY TTL {wanted.clause}" if wanted.clause else "REMOVE TTL") + settings))
    return changes


def _set_ttls(
    store: Store,
    ttls: Mapping[str, TtlRules],
    cold: ColdStorage | None = None,
    before_change: Callable[[], None] = lambda: None,
) -> list[str]:
    changes = _plan_changes(store, ttls, cold)
    for table, change in changes:
        try:
            change_schema(store, f"ALTER TABLE {store.layout.local_table(table)} {change}", before_change)
        except StoreError as error:
            if not is_incompatible_policy(error):
                raise
            raise StoreError(
                f"cold_storage_policy must have all volumes and disks of the current policy of the table {table}; if "
                "that is ClickHouse's default policy, name the first volume `default`, and give it the disk `default`"
            ) from error
    return list(dict(changes))


def _ttl_sql(ttl: Ttl, retention: Retention) -> str:
    seconds = getattr(retention, ttl.period)
    return "" if seconds is None else f"{ttl.time} + toIntervalSecond({seconds + ttl.margin})"


def _without_spaces(expression: str) -> str:
    return "".join(expression.split())
