"""Endpoint that follows log records in the order in which they are stored, whatever their own time is.

`log_arrivals` announces the records of a segment after they are stored. One shard and day of a segment is a batch.
Announcements of several collectors can appear out of order. So a cursor has a time some seconds before the newest
announcement, and the batches since then that were already returned.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import Any

from pydantic import Field
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS
from spanhouse_storage import QueryTooLarge
from spanhouse_storage.cluster.layout import MAX_REPLICA_DELAY

from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.cursor import checked_number, decode_cursor, encode_cursor, hash_parameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.logs.records import LogRecord, RecordLimit, StoredLog, describe_records, read_records
from spanhouse_query.logs.selection import FilterParameters, log_meta, select_logs
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Meta, Reader
from spanhouse_query.store_access.time_range import TimeRange

_OVERLAP_MS = 10_000
# After this time, missing records have expired, and no replica is waited for.
_MAX_WAIT_MS = 2 * MAX_REPLICA_DELAY * 1000
# So many batches make a cursor of 5 KiB.
_MAX_BATCHES = 200
_MAX_RECORDS = 500_000
_BATCH = "bitShiftRight(cityHash64(toUnixTimestamp64Nano(arrived), shardNum(), toDate(%s)), 24)"
_BATCHES_SQL = f"""
SELECT
    {_BATCH % "minute"} AS batch, toUnixTimestamp64Nano(any(arrived)) AS segment, sum(records) AS size,
    toUnixTimestamp(min(minute)) AS first, toUnixTimestamp(max(minute)) AS last,
    toUnixTimestamp64Milli(max(stored)) AS time, toUnixTimestamp64Milli(now64(3)) - time AS age
FROM log_arrivals
WHERE tenant = {{tenant:String}} AND stored >= fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
    AND NOT has({{returned:Array(UInt64)}}, batch)
GROUP BY batch
ORDER BY time, batch
LIMIT {_MAX_BATCHES + 1}
"""
# The first condition lets the index `segments` skip the records of other segments.
_IN_BATCHES = f"""arrived BETWEEN fromUnixTimestamp64Nano({{first_segment:Int64}}, 'UTC')
    AND fromUnixTimestamp64Nano({{last_segment:Int64}}, 'UTC') AND has({{batches:Array(UInt64)}}, {_BATCH % "ts"})"""
_SIZES_SQL = f"""
SELECT {_BATCH % "ts"} AS batch, count() AS size, countIf(%s) AS matches
FROM logs
WHERE {LOGS_IN_RANGE} AND {_IN_BATCHES} {ALL_ENVIRONMENTS}
GROUP BY batch
"""


class TailParameters(FilterParameters):
    limit: RecordLimit = 1000
    cursor: str | None = Field(
        None,
        description="`cursor` of the previous response. Other parameters must be repeated. Without it, the response "
        "has the records that were stored in the last ten seconds.",
    )


class TailAnswer(Answer):
    """Log records that were stored since the previous response."""

    logs: list[LogRecord] = Field(description="The oldest first.")
    skipped: int = Field(description="Number of older matching records that the limit left out.")
    pending: bool = Field(description="Whether more records are stored already, which the next request can return.")
    cursor: str = Field(description="Parameter `cursor` of the next request.")
    meta: Meta


@dataclass(frozen=True, slots=True)
class _Progress:
    """All batches before `since` are returned. returned: the later ones with their times. All in Unix milliseconds."""

    since: int
    returned: dict[int, int]

    def advance(self, read: Sequence[dict[str, Any]], unread: Sequence[dict[str, Any]], overlap: int) -> _Progress:
        returned = self.returned | {batch["batch"]: batch["time"] for batch in read}
        times = sorted(returned.values(), reverse=True)
        since = self.since
        if times:
            since = max(since, times[0] - overlap, *times[_MAX_BATCHES:])
        since = min([since, *(batch["time"] for batch in unread)])
        return _Progress(since, {batch: time for batch, time in returned.items() if time >= since})

    def values(self) -> list[int]:
        numbers = [self.since]
        for batch, time in self.returned.items():
            numbers += [batch, time - self.since]
        return numbers

    @classmethod
    def parse(cls, *values: object) -> _Progress:
        since, *pairs = map(checked_number, values)
        if not all(0 <= number < 1 << 42 for number in (since, *pairs)):
            raise ValueError("no time or batch")
        return cls(since, {batch: since + offset for batch, offset in zip(pairs[::2], pairs[1::2], strict=True)})


async def tail_logs(context: RequestContext, parameters: TailParameters) -> TailAnswer:
    reader = context.reader
    digest = hash_parameters(parameters.selection)
    if parameters.cursor is None:
        # The clock of the database sets the times of announcements.
        (row,) = await reader.rows("SELECT toUnixTimestamp64Milli(now64(3)) AS now")
        progress = _Progress(row["now"] - _OVERLAP_MS, {})
        await select_logs(reader, TimeRange(0, 1), parameters, uses_index=False)  # reports an invalid filter
    else:
        progress = decode_cursor(parameters.cursor, digest, _Progress.parse)
    batches = await reader.rows(_BATCHES_SQL, since=progress.since, returned=list(progress.returned))
    read, logs, matches = await _read_batches(reader, _first_batches(batches), parameters)
    unread = [batch for batch in batches if batch not in read]
    overlap = _OVERLAP_MS + (MAX_REPLICA_DELAY * 1000 if reader.store.layout.is_cluster else 0)
    return TailAnswer(
        logs=await describe_records(context, logs[::-1]),
        skipped=matches - len(logs),
        pending=bool(unread),
        cursor=encode_cursor(progress.advance(read, unread, overlap).values(), digest),
        meta=await log_meta(context, truncated=matches > len(logs)),
    )


def _first_batches(batches: Sequence[dict[str, Any]]) -> Sequence[dict[str, Any]]:
    """Limit the work of a request after a long pause."""
    totals = accumulate((batch["size"] for batch in batches), initial=0)
    return batches[: min(_MAX_BATCHES, sum(total < _MAX_RECORDS for total in totals))]


async def _read_batches(
    reader: Reader, batches: Sequence[dict[str, Any]], parameters: TailParameters
) -> tuple[list[dict[str, Any]], list[StoredLog], int]:
    """Return the batches of which the replica has all records, their newest matching records, and how many match."""
    if not batches:
        return [], [], 0
    first, last = min(batch["first"] for batch in batches), max(batch["last"] for batch in batches)
    where = await select_logs(
        reader, TimeRange(first * SECOND_NS, last * SECOND_NS + MINUTE_NS), parameters, uses_index=False
    )
    segments = [batch["segment"] for batch in batches]
    values = where.parameters | {"first_segment": min(segments), "last_segment": max(segments)}
    rows = await reader.rows(_SIZES_SQL % where.sql, values, batches=[batch["batch"] for batch in batches])
    sizes = {row["batch"]: row["size"] for row in rows}
    read = [batch for batch in batches if sizes.get(batch["batch"], 0) >= batch["size"] or batch["age"] > _MAX_WAIT_MS]
    values["batches"] = [batch["batch"] for batch in read]
    matches = sum(row["matches"] for row in rows if row["batch"] in values["batches"])
    if not matches:
        return read, [], 0
    in_batches = Condition(f"{_IN_BATCHES} AND {where.sql}", values)
    logs, limit = await _read_newest(reader, in_batches, parameters.limit)
    if len(logs) < min(matches, limit):  # the second statement can reach a replica that lags
        return [], [], 0
    return read, logs, max(matches, len(logs))


async def _read_newest(reader: Reader, where: Condition, limit: int) -> tuple[list[StoredLog], int]:
    """Return records and their limit, which is lowered if they are too large. An error would stop the cursor."""
    try:
        return await read_records(reader, where, limit, is_descending=True), limit
    except QueryTooLarge:
        if not limit:
            raise
        return await _read_newest(reader, where, limit // 8)
