"""The rows of other tables that describe deleted spans and log records.

What these refer to is recorded before they are deleted. Each correction then compares a table with the remaining data,
so it can be repeated after an interruption.
"""

import uuid
from collections.abc import Sequence

from spanhouse_storage.deletion.mutations import OF_TENANT, Mutations
from spanhouse_storage.semantics.span_columns import IS_ERROR, LIMITED_DURATION, START_NS
from spanhouse_storage.tables import DELETIONS, Deletion

REFERENCES = "deletion_references"
_SPANS, _LOGS = DELETIONS[Deletion.SPANS], DELETIONS[Deletion.LOGS]
_USERS = {"resources": (*_SPANS, "metric_series"), "log_resources": _LOGS}
_LOG_KEYS = "arrayConcat(mapKeys(attributes), mapKeys(scope_attributes))"
_INNER_KEYS = "arrayFlatten(arrayMap(m -> mapKeys(m), arrayConcat(events.attributes, links.attributes)))"
_SPAN_KEYS = f"arrayConcat({_LOG_KEYS}, {_INNER_KEYS})"
_KEYS = {**dict.fromkeys(_SPANS, _SPAN_KEYS), **dict.fromkeys(_LOGS, _LOG_KEYS)}
# The rows of native/src/traces/trace_index.rs, for the spans that remain. `uses` gets its default, which has all bits.
_INDEX_TRACES = f"""(tenant, day, trace_id, first, last, ended, spans, errors, corrected, truncated, root, services)
WITH fromUnixTimestamp64Nano({START_NS}, 'UTC') AS start,
    start + toIntervalNanosecond(if(start < ts, duration, {LIMITED_DURATION})) AS end
SELECT tenant, toDate(ts) AS day, trace_id, min(start), max(ts),
    maxIf(end, NOT (bitTest(marks, 0) AND parent_span_id = span_id)),
    count(), countIf({IS_ERROR}), countIf(bitAnd(marks, 3) != 0), countIf(bitTest(marks, 3)),
    min((parent_span_id != toFixedString('', 8), start, span_id, service::String, name::String)),
    groupUniqArray(service::String)
FROM spans_v2 WHERE {OF_TENANT} AND %s GROUP BY tenant, day, trace_id
"""
_ARRIVAL = "sipHash64(minute, arrived, stored, spans, call_spans)"
# The negative rows of corrections stay, so the row of the segment still includes its deleted copies.
_ARRIVALS = f"""
SELECT max(part) AS partition, argMax(arrival, announced) AS key_hash,
    sum(present - least(announced, 0)) AS remaining, sum(present_calls - least(announced_calls, 0)) AS calls
FROM
(
    SELECT shardNum() AS shard, minute, arrived, _partition_id::String AS part, {_ARRIVAL} AS arrival,
        spans AS announced, call_spans AS announced_calls, 0 AS present, 0 AS present_calls
    FROM arrivals WHERE {OF_TENANT} AND toDate(minute) = {{day:Date}}
    UNION ALL
    SELECT shardNum() AS shard, toStartOfMinute(ts) AS minute, arrived, '', 0, 0, 0, count(), countIf(sides != 0)
    FROM spans_v2 WHERE {OF_TENANT} AND toDate(ts) = {{day:Date}} GROUP BY shard, minute, arrived
)
GROUP BY shard, minute, arrived HAVING sum(present) < sum(announced)
ORDER BY calls
"""


async def record_references(mutations: Mutations, table: str, condition: str) -> None:
    """Record the traces, resources and attribute keys of some spans or log records."""
    own = "('resources', 0, resource_id), ('trace', toDate(ts)::UInt16, sipHash64(trace_id))"
    own = own if table in _SPANS else "('log_resources', 0, resource_id)"
    references = f"arrayConcat([{own}], arrayMap(key -> ('key', 0, sipHash64(key)), {_KEYS[table]}))"
    rows = f"SELECT DISTINCT tenant, arrayJoin({references}) AS r FROM {table} WHERE {OF_TENANT} AND {condition}"
    await _insert(mutations, REFERENCES, f"SELECT tenant, r.1, r.2, r.3 FROM ({rows})")


async def delete_words(mutations: Mutations, condition: str) -> None:
    """Remove the hours of some log records from the index of words. Searches then read these hours completely."""
    hour = "toUnixTimestamp(toStartOfHour(ts))"
    rows = await mutations.select(f"SELECT DISTINCT {hour} AS start FROM logs WHERE {OF_TENANT} AND {condition}")
    if rows:
        await mutations.delete("log_words", f"toUnixTimestamp(hour) IN {[row['start'] for row in rows]}", "hour")


async def correct_traces(mutations: Mutations) -> None:
    """Make the index, exemplars and announced counts of the recorded traces agree with their remaining spans."""
    for row in await mutations.select(f"SELECT DISTINCT day FROM {REFERENCES} WHERE {OF_TENANT} AND kind = 'trace'"):
        day = f"toDate('{row['day']}')"
        traces = f"({_recorded('trace')} AND day = {day})"
        in_traces = f"sipHash64(trace_id) IN {traces}"
        await mutations.delete("trace_index", f"day = {day} AND {in_traces}", "trace_id")
        await _insert(mutations, "trace_index", _INDEX_TRACES % f"toDate(ts) = {day} AND {in_traces}")
        await _remove_dangling_exemplars(mutations, f"toDate(ts) BETWEEN {day} - 1 AND {day} + 1", traces)
        await _correct_arrivals(mutations, str(row["day"]))
    await mutations.delete(REFERENCES, "kind = 'trace'", "kind")


async def delete_unused(mutations: Mutations) -> None:
    """Delete the recorded and the selected resources, and the recorded attribute keys, unless other data has them."""
    for table, users in _USERS.items():
        candidates = f"(id IN ({_recorded(table)}) OR {mutations.selection.resources})"
        if await mutations.count(table, candidates):
            used = " UNION ALL ".join(f"SELECT DISTINCT resource_id FROM {user} WHERE {OF_TENANT}" for user in users)
            await mutations.delete(table, f"{candidates} AND id NOT IN ({used})", "id")
    keys = await mutations.find("attribute_keys", f"sipHash64(key) IN ({_recorded('key')})", "key")
    for partition, hashes in keys:
        if unused := await _find_unused_keys(mutations, set(hashes)):
            await mutations.delete_in("attribute_keys", partition, f"sipHash64(key) IN {sorted(unused)}")
    await mutations.delete(REFERENCES, "kind != 'trace'", "kind")


async def _find_unused_keys(mutations: Mutations, hashes: set[int]) -> set[int]:
    for table, keys in _KEYS.items():
        if hashes:  # the limit ends the search as soon as all keys are found
            used = f"SELECT DISTINCT sipHash64(arrayJoin({keys})) AS hash FROM {table} WHERE {OF_TENANT}"
            rows = await mutations.select(f"{used} AND hash IN {sorted(hashes)} LIMIT {len(hashes)}")
            hashes -= {row["hash"] for row in rows}
    return hashes


async def _remove_dangling_exemplars(mutations: Mutations, in_days: str, traces: str) -> None:
    key = "e.trace_id, e.span_id"
    spans = f"FROM spans_v2 WHERE {OF_TENANT} AND {in_days} AND sipHash64(trace_id) IN {traces}"
    has_span = f"sipHash64({key}) IN (SELECT sipHash64(trace_id, span_id) {spans})"
    condition = f"{in_days} AND sipHash64(e.trace_id) IN {traces} AND NOT {has_span}"
    await remove_exemplars(mutations, condition, ("trace_id", "span_id"))


async def remove_exemplars(mutations: Mutations, condition: str, members: Sequence[str]) -> None:
    """Remove the exemplars `e` that match a condition. members: those that identify them."""
    key = ", ".join(f"tupleElement(e, '{member}')" for member in members)
    for table in DELETIONS[Deletion.POINTS]:
        for partition, hashes in await mutations.find(f"{table} ARRAY JOIN exemplars AS e", condition, key):
            is_deleted = f"sipHash64({key}) IN {hashes}"
            change = f"exemplars = arrayFilter(e -> NOT {is_deleted}, exemplars)"
            await mutations.update_in(table, partition, change, f"arrayExists(e -> {is_deleted}, exemplars)")


async def _correct_arrivals(mutations: Mutations, day: str) -> None:
    """Lower the counts of segments, or the service map would wait for the deleted spans as for a lagging replica."""
    for rows in mutations.batches(await mutations.select(_ARRIVALS, day=day)):
        hashes = [row["key_hash"] for row in rows]
        change = ", ".join(
            f"{column} = transform({_ARRIVAL}, {hashes}, {[row[name] for row in rows]}, {column})"
            for column, name in (("spans", "remaining"), ("call_spans", "calls"))
        )
        await mutations.update_in("arrivals", rows[0]["partition"], change, "true")


async def _insert(mutations: Mutations, table: str, query: str) -> None:
    # Without a new token, ClickHouse would ignore rows that equal deleted ones.
    settings: dict[str, str | int] = {
        "insert_deduplication_token": uuid.uuid4().hex,
        "parallel_distributed_insert_select": 0,
    }
    parameters = {"tenant": mutations.selection.tenant}
    await mutations.pool.execute(f"INSERT INTO {table} {query}", parameters, settings=settings)
    await mutations.wait_for_replicas(table)


def _recorded(kind: str) -> str:
    return f"SELECT hash FROM {REFERENCES} WHERE {OF_TENANT} AND kind = '{kind}'"
