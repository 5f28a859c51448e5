"""Deletion of old data: each table gets a time limit, after which ClickHouse deletes its rows (docs/adr/0008)."""

import logging
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace

from spanhouse_storage.config import ColdStorage, Retention
from spanhouse_storage.errors import StoreError, is_denied, is_incompatible_policy
from spanhouse_storage.leases.keepers import BlockingLeaseKeeper
from spanhouse_storage.retention.cold_storage import COLD_TABLES, with_move_rule
from spanhouse_storage.retention.expired_parts import drop_expired_parts
from spanhouse_storage.retention.ttl_rules import LONGEST_PLAIN_PERIOD, TtlRules
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store
from spanhouse_storage.tables import TTLS, Period, Ttl

logger = logging.getLogger(__name__)

TABLE_TTL = "extract(engine_full, ' TTL (.*?)( SETTINGS|$)')"
"""SQL for the TTL clause of a table in `system.tables`, for `TtlRules.parse`."""
RESTORED_DATA_STAYS = (
    "No data expires, because restored data is past its retention. Raise the retention, or start with "
    "--expire-restored to delete that data."
)
# Without this setting, each change of a TTL downloads and rewrites all cold parts.
_KEEP_PARTS = "materialize_ttl_recalculate_only = 1"
_LAST_TIME = "'2106-01-01 00:00:00'"
_TABLES = f"""
SELECT name, {TABLE_TTL} AS ttl, storage_policy, position(engine_full, '{_KEEP_PARTS}') > 0 AS keeps_parts
FROM system.tables WHERE database IN (currentDatabase(), {{shard_database:String}})
AND engine NOT IN ('Distributed', 'View', 'MaterializedView')
"""  # noqa: S608 - a constant
_UNFINISHED = """
SELECT table, mutation_id FROM system.mutations
WHERE database = currentDatabase() AND NOT is_done AND command LIKE '%MATERIALIZE TTL%'
"""
# An hour that has waited for a day will never be rolled up, so it must not keep a period from becoming shorter.
_WITHOUT_ROLLUP = """
SELECT 1 FROM (SELECT tenant, until, max(arrived) AS newest FROM metric_arrivals GROUP BY tenant, until) AS a
LEFT JOIN (SELECT * FROM metric_rolled FINAL WHERE seconds = 3600) AS r ON r.tenant = a.tenant AND r.until = a.until
WHERE a.newest > greatest(r.published, now64(3) - INTERVAL 1 DAY)
    AND a.until < now() - toIntervalSecond({age:UInt32}) + INTERVAL 2 HOUR
LIMIT 1
"""
_KILL = "KILL MUTATION WHERE database = currentDatabase() AND table = {table:String} AND mutation_id = {id:String}"


def apply_retention(store: Store, retention: Retention) -> list[str]:
    """Set how long ClickHouse stores the rows of each table, and return the changed tables. Other TTL rules stay.

    Expired parts are dropped at once. ClickHouse applies the new periods to the other parts in the background.
    """
    ttls = {table: TtlRules(clause) for table, clause in ttl_clauses(retention).items()}
    if not store.layout.is_cluster:
        return _apply_to_single_server(store, ttls, retention.cold)
    if not _plan_changes(_read_tables(store), ttls, retention.cold):
        return []
    # If collectors change a replicated table at the same time, the queue of changes can stall.
    with BlockingLeaseKeeper(store, "retention") as keeper:
        keeper.hold()
        return _set_ttls(store, _read_tables(store), ttls, retention.cold, keeper.hold)


def drop_expired_data(store: Store, retention: Retention) -> None:
    """Free the space of what has expired by a retention, without changing a table. This works with any schema."""
    clauses = ttl_clauses(retention)
    ttls = {table: replace(rules, expiry=clauses[table]) for table, rules in read_ttls(store).items()}
    drop_expired_parts(store, ttls, int(time.time()))


def read_ttls(store: Store) -> dict[str, TtlRules]:
    """Return the rules of the existing tables to which the retention applies."""
    return {table: TtlRules.parse(row["ttl"]) for table, row in _read_tables(store).items() if table in TTLS}


def has_cold_storage(store: Store) -> bool:
    """Return whether spans or logs still move as `cold_storage_policy` has arranged, not only by a user's own rule."""
    tables = (row for table, row in _read_tables(store).items() if table in COLD_TABLES)
    return any(row["keeps_parts"] and TtlRules.parse(row["ttl"]).moves for row in tables)


def read_periods(store: Store) -> dict[Period, int]:
    """Return the seconds of each limited period that the store has. If its tables differ, the longest counts."""
    periods: dict[Period, int] = {}
    for table, rules in read_ttls(store).items():
        if rules.seconds:
            ttl = TTLS[table]
            periods[ttl.period] = max(rules.seconds - ttl.margin, periods.get(ttl.period, 0))
    return periods


def has_points_without_rollup(store: Store, age: int) -> bool:
    """Return whether metric points of about this age in seconds, or older ones, still wait for their rollups."""
    return bool(store.rows(_WITHOUT_ROLLUP, {"age": age}))


def read_unfinished_changes(store: Store) -> list[str]:
    """Return the tables of which some parts still expire by an earlier period."""
    return sorted({row["table"] for row in store.rows(_UNFINISHED)})


def cancel_changes(store: Store, tables: Collection[str]) -> None:
    """Stop applying a TTL that some tables no longer have. It would fail forever, and block all later mutations."""
    try:
        for row in store.rows(_UNFINISHED):
            if row["table"] in tables:
                store.command(_KILL, {"table": row["table"], "id": row["mutation_id"]})
    except StoreError as error:
        if not is_denied(error):
            raise
        logger.debug("cannot look for unfinished changes of the retention: %s", error)


def ttl_clauses(retention: Retention) -> dict[str, str]:
    """Return the TTL clauses for new tables. Without a limit, a clause is empty."""
    return {table: _ttl_sql(ttl, retention) for table, ttl in TTLS.items()}


def copy_retention(source: Store, target: Store) -> None:
    """Give a target the retention of a source, and the other TTL rules that need no storage policy."""
    ttls = read_ttls(source)
    for table, rules in ttls.items():
        if moves := rules.moves:
            logger.warning("the TTL rules of %s that move data are not copied: %s", table, ", ".join(moves))
            ttls[table] = replace(rules, others=tuple(rule for rule in rules.others if rule not in moves))
    _set_ttls(target, _read_tables(target), ttls)


def _apply_to_single_server(store: Store, ttls: Mapping[str, TtlRules], cold: ColdStorage | None) -> list[str]:
    tables = _read_tables(store)
    # First, because the changes need free space. Also without a change, because an earlier one may be stuck.
    new_rules = {table: replace(TtlRules.parse(tables[table]["ttl"]), expiry=ttl.expiry) for table, ttl in ttls.items()}
    drop_expired_parts(store, new_rules, int(time.time()))
    changed_tables = _set_ttls(store, tables, ttls, cold)
    cancel_changes(store, [table for table, rules in new_rules.items() if not rules.clause])
    return changed_tables


def _read_tables(store: Store) -> dict[str, dict[str, str]]:
    return {row["name"]: row for row in store.rows(_TABLES, {"shard_database": store.layout.shard_database})}


def _plan_changes(
    tables: Mapping[str, Mapping[str, str]], ttls: Mapping[str, TtlRules], cold: ColdStorage | None
) -> list[tuple[str, str]]:
    """Return each table that needs a change, with the clause of ALTER. A table that has other rules keeps its own."""
    changes = []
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
            # The mutation of the parts can take forever: the disk may be full, or a replica or a volume may be down.
            # With a separate MATERIALIZE TTL, a replica that was down could apply the old limit instead.
            change = f"MODIFY TTL {wanted.clause}" if wanted.clause else "REMOVE TTL"
            changes.append((table, f"{change} SETTINGS alter_sync = 0"))
    return changes


def _set_ttls(
    store: Store,
    tables: Mapping[str, Mapping[str, str]],
    ttls: Mapping[str, TtlRules],
    cold: ColdStorage | None = None,
    before_change: Callable[[], None] = lambda: None,
) -> list[str]:
    changes = _plan_changes(tables, ttls, cold)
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
    if seconds is None:
        return ""
    interval = f"toIntervalSecond({seconds + ttl.margin})"
    if ttl.is_pinned and retention.keeps_pins:
        return f"if({ttl.is_pinned}, toDateTime({_LAST_TIME}, 'UTC'), {ttl.time} + {interval})"
    if seconds <= LONGEST_PLAIN_PERIOD:
        return f"{ttl.time} + {interval}"
    return f"toDateTime(least(toDateTime64({ttl.time}, 0) + {interval}, toDateTime64({_LAST_TIME}, 0, 'UTC')))"


def _without_spaces(expression: str) -> str:
    return "".join(expression.split())
