"""Copying of the spans and log records of traces. A repetition adds only what is missing."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from spanhouse_runtime.units import HOUR_NS, MINUTE_NS
from spanhouse_storage import QueryTimeout, QueryTooLarge

from spanhouse_query.filters import LOG
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.copies import LOGS, OF_TRACES, SPANS, CopiedTable, StoredTrace, read_copies
from spanhouse_query.traces.extent import TRACE_ID_IN, bind_trace_ids

_ORIGINALS_SQL = f"""
SELECT
    lower(hex(trace_id)) AS id,
    toUnixTimestamp64Nano(min(i.first)) AS start, toUnixTimestamp64Nano(max(greatest(i.last, i.ended))) AS end,
    toUnixTimestamp64Nano(max(i.last)) AS last, sum(i.spans) AS spans
FROM trace_index AS i
WHERE {OF_TRACES}
GROUP BY trace_id
"""
_RECORDS_SQL = (
    f"SELECT lower(hex(trace_id)) AS id, count() AS records FROM important_logs WHERE {OF_TRACES} GROUP BY id"
)
ANY_TIME = TimeRange(0, MAX_STORED_TIME)
_CLOCK_SKEW = 5 * MINUTE_NS
# The defaults of inserts collect hundreds of megabytes in memory.
_SETTINGS = {"min_insert_block_size_bytes": 16 << 20, "max_block_size": 2048, "parallel_distributed_insert_select": 0}


class CopyLimits(NamedTuple):
    """The size at which the copy of a trace stops growing."""

    spans: int
    records: int


AUTOMATIC = CopyLimits(5_000, 1_000)
PINNED = CopyLimits(100_000, 100_000)


async def read_originals(reader: Reader, trace_ids: Collection[str]) -> dict[str, StoredTrace]:
    """Return those of the traces that have not expired, by their id."""
    rows = await reader.rows(_ORIGINALS_SQL, trace_ids=bind_trace_ids(trace_ids)) if trace_ids else []
    return {row.pop("id"): StoredTrace(**row) for row in rows}


async def count_copied_records(reader: Reader, trace_ids: Iterable[str]) -> dict[str, int]:
    return {row["id"]: row["records"] for row in await reader.rows(_RECORDS_SQL, trace_ids=bind_trace_ids(trace_ids))}


async def copy_traces(
    reader: Reader, trace_ids: Collection[str], limits: CopyLimits, log_range: TimeRange = ANY_TIME
) -> set[str]:
    """Complete the copies of traces. Return the ids of those that exceed the limits of a query even alone.

    log_range: where to search for records, besides the time of the spans.
    """
    if not trace_ids:
        return set()
    originals, copies = await read_originals(reader, trace_ids), await read_copies(reader, trace_ids)
    failed: set[str] = set()
    # Spans come last, because with them the API reports the trace as kept.
    if await reader.freshness(LOG.resources):
        ranges = {}
        for trace_id, trace in (copies | originals).items():
            start = min(trace.start, copies.get(trace_id, trace).start) - _CLOCK_SKEW
            ranges[trace_id] = TimeRange(min(start, log_range.start), max(trace.end + _CLOCK_SKEW, log_range.end))
        failed = await _copy(reader, LOGS, ranges, await count_copied_records(reader, trace_ids), limits.records)
    ranges = {
        trace_id: TimeRange(trace.start, trace.last + 1)
        for trace_id, trace in originals.items()
        if trace != copies.get(trace_id)
    }
    return failed | await _copy(reader, SPANS, ranges, {key: copy.spans for key, copy in copies.items()}, limits.spans)


async def _copy(
    reader: Reader, table: CopiedTable, ranges: Mapping[str, TimeRange], sizes: Mapping[str, int], limit: int
) -> set[str]:
    """Copy the rows in the time range of each trace. sizes: the rows that the copies have."""

    async def insert(ids: Sequence[str]) -> set[str]:
        time_range = TimeRange(min(ranges[key].start for key in ids), max(ranges[key].end for key in ids))
        values = {"tenant": reader.tenant, "trace_ids": bind_trace_ids(ids), "limit": limit}
        try:
            await reader.pool.execute(_insert_sql(table), values | range_parameters(time_range), settings=_SETTINGS)
        except QueryTooLarge, QueryTimeout:
            half = len(ids) // 2
            return await insert(ids[:half]) | await insert(ids[half:]) if half else set(ids)
        return set()

    # A long trace must not widen the range that is read for the others.
    batches = defaultdict(list)
    for trace_id, time_range in ranges.items():
        if sizes.get(trace_id, 0) < limit:
            batches[time_range.start // HOUR_NS, time_range.end // HOUR_NS].append(trace_id)
    return {trace_id for batch in batches.values() for trace_id in await insert(batch)}


def _insert_sql(table: CopiedTable) -> str:
    return f"""
INSERT INTO {table.copies} (* EXCEPT is_pinned)
SELECT * FROM {table.original}
WHERE {LOGS_IN_RANGE if table is LOGS else SPANS_IN_RANGE} AND {TRACE_ID_IN}
    AND {table.key} NOT IN (SELECT {table.key} FROM {table.copies} WHERE {OF_TRACES})
LIMIT {{limit:UInt32}} BY trace_id
"""
