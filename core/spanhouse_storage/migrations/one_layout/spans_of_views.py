"""Moves the spans that materialized views have written, from `spans` to `spans_v2`.

Their roles in calls are in `call_halves`, one row for each. A CLIENT span that also receives a message has two rows,
`caller` and `callee`, and gets `sides` 1 + 2. These spans have no segment, so those of each second form one, which has
arrived a nanosecond after this second began.
"""

# ruff: noqa: S608 - only constants, numbers and quoted names are inserted into statements

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from spanhouse_runtime.units import SECOND_NS

from spanhouse_storage.errors import SchemaError
from spanhouse_storage.migrations.one_layout.span_move import Segment, Source, SpanMove, check_move, instant
from spanhouse_storage.migrations.preconditions import require_privileges
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.semantics.span_columns import START_NS
from spanhouse_storage.sql import literal

_TABLE, _TARGET = "spans", "spans_v2"
_ARRIVED = "fromUnixTimestamp64Nano(toInt64(toUnixTimestamp(ts)) * 1000000000 + 1, 'UTC')"
# `spans` computes `http_status` itself.
_NEW_COLUMNS = {
    "arrived": _ARRIVED,
    "http_status": "attributes['http.response.status_code']",
    "sides": "(caller.side != 0) + 2 * (callee.side != 0) + 4 * (link.side != 0) + 8 * caller.retry",
    "operation": "main.operation",
    "peer_type": "main.peer_type",
    "peer": "main.peer",
}
_HALF = (
    "Tuple(side Int8, key UInt64, related UInt64, kind Int8, retry UInt8, operation Int8, peer_type Int8, peer String)"
)
# A half names the calling span by `key`, and since release 0.1.0 a receiving span by `related`.
_SELECT = """
WITH cityHash64(trace_id, span_id) AS own_key, cityHash64(trace_id, parent_span_id) AS parent_key,
    arrayFilter(h -> h.related = own_key OR h.related = 0 AND h.kind = toInt8(kind), halves) AS own_halves,
    arrayFirst(h -> h.side = 1 AND h.key = own_key, halves) AS caller,
    arrayFirst(h -> h.side = 2 AND (h.related != 0 OR h.key = parent_key), own_halves) AS callee,
    arrayFirst(h -> h.side = 3, own_halves) AS link,
    multiIf(caller.side != 0, caller, callee.side != 0, callee, link) AS main
SELECT {columns}, {new_values}
FROM (SELECT {columns}, {start} AS start FROM {spans} WHERE {condition}) AS s
LEFT JOIN (
    SELECT tenant, trace_id, resource_id, duration, toUnixTimestamp64Nano(ts) AS start,
        groupArray(CAST((side, key, related, kind, retry, operation, peer_type, peer), '{half}')) AS halves
    FROM {halves} WHERE {in_minutes} GROUP BY ALL
) AS c USING (tenant, trace_id, resource_id, duration, start)
"""
# `stored` tells the rollup of the service map which minutes have spans that it has not seen.
_ARRIVALS = """
SELECT tenant, minute, arrived, spans, call_spans, greatest(last_arrival, toDateTime64(minute, 3, 'UTC'))
FROM (
    SELECT tenant, toStartOfMinute(ts) AS minute, arrived, count() AS spans, countIf(sides != 0) AS call_spans
    FROM {spans} WHERE {of_shard} AND toUnixTimestamp64Nano(arrived) % 1000000000 = 1 GROUP BY ALL
) AS s
LEFT JOIN (SELECT tenant, minute, max(arrived) AS last_arrival FROM {halves} WHERE {in_day} GROUP BY ALL) AS c
    USING (tenant, minute)
WHERE (tenant, arrived) NOT IN (SELECT tenant, arrived FROM {arrivals} WHERE {of_shard})
"""
_POLICIES = """
SELECT short_name FROM system.row_policies
WHERE database IN {databases:Array(String)} AND table IN ('spans', 'spans_v2')
GROUP BY database, select_filter, is_restrictive, apply_to_all, arraySort(apply_to_list), arraySort(apply_to_except),
    short_name
HAVING max(table = 'spans') AND NOT max(table = 'spans_v2')
"""


async def _has_spans(upgrade: Upgrade) -> bool:
    parts = f"SELECT 1 FROM system.parts WHERE database = {literal(upgrade.layout.shard_database)} AND active"
    return bool(await upgrade.rows(upgrade.on_all_servers(f"{parts} AND table = '{_TABLE}' AND rows > 0 LIMIT 1")))


async def check(upgrade: Upgrade) -> None:
    if await _has_spans(upgrade):
        await check_move(upgrade, _TABLE)
        if not upgrade.store.is_embedded:
            await _require_same_row_policies(upgrade)


async def _require_same_row_policies(upgrade: Upgrade) -> None:
    """Raise SchemaError if spans that a row policy hides from a user would become visible."""
    # Without this privilege, the table of policies looks empty.
    await require_privileges(upgrade, ["SHOW ROW POLICIES"], ["row_policies"])
    policies = await upgrade.rows(_POLICIES, databases=[upgrade.layout.database, upgrade.layout.shard_database])
    if names := ", ".join(policy["short_name"] for policy in policies):
        raise SchemaError(
            f"the migration moves the rows of {_TABLE} to {_TARGET}, where they would become visible; first create "
            f"these row policies on {_TARGET} too, with the same names: {names}"
        )


async def move_spans(upgrade: Upgrade) -> None:
    if await upgrade.read_definition(_TABLE):
        await _copy_storage_rules(upgrade)
    if not await _has_spans(upgrade):
        return
    columns = await upgrade.list_columns(_TABLE)
    source = Source(
        _TABLE,
        _ARRIVED,
        [*columns, *_NEW_COLUMNS],
        partial(_select, upgrade, columns),
        settings={},
        after_day=partial(_announce_day, upgrade),
    )
    await SpanMove(upgrade, source, _TARGET).run("moving spans")


async def _copy_storage_rules(upgrade: Upgrade) -> None:
    """Give `spans_v2` the retention, the further TTL rules and the storage policy that only `spans` has."""
    source, target = await upgrade.read_definition(_TABLE), await upgrade.read_definition(_TARGET)
    if not (source and target):
        return
    alter = f"ALTER TABLE {upgrade.local(_TARGET)}"
    if target.storage_policy == "default" and source.storage_policy != "default":
        await upgrade.change_local(f"{alter} MODIFY SETTING storage_policy = {literal(source.storage_policy)}")
    others = tuple(dict.fromkeys((*target.ttl.others, *source.ttl.others)))
    rules = replace(target.ttl, expiry=target.ttl.expiry or source.ttl.expiry, others=others)
    if rules != target.ttl:
        await upgrade.change_local(f"{alter} MODIFY TTL {rules.clause} SETTINGS materialize_ttl_after_modify = 0")


def _select(upgrade: Upgrade, columns: Sequence[str], condition: str, batch: Sequence[Segment]) -> str:
    start, end = instant(batch[0].arrived - 1), instant(batch[-1].arrived - 1 + SECOND_NS)
    return _SELECT.format(
        columns=", ".join(columns),
        new_values=", ".join(_NEW_COLUMNS.values()),
        start=START_NS,
        spans=upgrade.all_rows(_TABLE),
        condition=f"{condition} AND ts >= {start} AND ts < {end}",
        half=_HALF,
        halves=upgrade.all_rows("call_halves"),
        in_minutes=f"minute >= toStartOfMinute({start}) AND minute < {end} AND ts < {end}",
    )


async def _announce_day(upgrade: Upgrade, day: str) -> None:
    """Add the rows of `arrivals` for the moved spans of a day."""
    in_day = f"_partition_id = {literal(day)}"
    shards = await upgrade.rows(
        f"SELECT DISTINCT {upgrade.shard} AS shard FROM {upgrade.all_rows(_TABLE)} WHERE {in_day}"
    )
    await upgrade.wait_for_replicas("arrivals")
    for row in shards:
        select = _ARRIVALS.format(
            spans=upgrade.all_rows(_TARGET),
            halves=upgrade.all_rows("call_halves"),
            arrivals=upgrade.all_rows("arrivals"),
            in_day=in_day,
            of_shard=f"{in_day} AND {upgrade.shard} = {row['shard']}",
        )
        await upgrade.insert("arrivals", "tenant, minute, arrived, spans, call_spans, stored", select, row["shard"])
