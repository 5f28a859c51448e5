"""Reading of sorted log records in growing time windows, so that a search reads little and ends in time."""

import math
from contextlib import suppress
from dataclasses import dataclass

import anyio
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage import QueryTimeout

from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import SPANS_FROM
from spanhouse_query.filters.word_index import READ_SHARE
from spanhouse_query.logs.records import LogPosition, StoredLog, read_records
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

# The rest of `query_timeout` is for stopping a statement and writing the response.
_SHARE_OF_TIMEOUT = 0.8
# Reading so many records takes as long as planning a statement.
_FIRST_WINDOW_RECORDS = 20_000
_MAX_GROWTH = 8
_POSITION = "(toUnixTimestamp64Nano(ts), toUnixTimestamp64Nano(arrived), position)"
_NEAREST_MINUTES_SQL = """
SELECT toUnixTimestamp(minute) AS second, records
FROM log_counts_1m
WHERE tenant = {tenant:String} AND (service = {service:String} OR {all_services:Bool})
    AND minute BETWEEN (toDateTime({first:Int64}, 'UTC') AS first) AND (toDateTime({last:Int64}, 'UTC') AS last)
    AND toStartOfHour(minute) BETWEEN toStartOfHour(first) AND last
ORDER BY toStartOfHour(minute) %(order)s, minute %(order)s
LIMIT 500
"""


@dataclass(frozen=True, slots=True)
class LogPage:
    """Records in the order of a search.

    after: the position after which the search continues, or None if it has ended.
    is_late: whether the time was over before the page was full.
    """

    logs: list[StoredLog]
    after: LogPosition | None
    is_late: bool = False


async def find_records(
    reader: Reader,
    where: Condition,
    limit: int,
    *,
    is_descending: bool,
    after: LogPosition | None = None,
    is_small: bool = False,
    has_copies: bool = False,
    time_share: float = 1,
    answer_after: float = math.inf,
) -> LogPage:
    """Find the first records after a position, until `time_share` of `query_timeout` is nearly over.

    where: from `build_log_filter`. is_small: whether an index finds the records, so that one window is enough.
    answer_after: seconds of reading after which no further window begins, once one was read.
    has_copies: see `read_records`. Raises QueryTimeout if not even the first window could be read.
    """
    start, end = where.parameters["from"], where.parameters["to"]
    if after is not None:
        start, end = (start, min(end, after.ts + 1)) if is_descending else (max(start, after.ts), end)
        sql = f"{where.sql} AND {_POSITION} {'<' if is_descending else '>'} {{after:Tuple(Int64, Int64, Int64)}}"
        where = Condition(sql, where.parameters | {"after": tuple(after)})
    unread = TimeRange(start, end)
    deadline = reader.pool.limits.seconds * _SHARE_OF_TIMEOUT * time_share
    gap, width = 0, end - start
    # Each window would read the spans for a filter on traces again.
    if not is_small and SPANS_FROM not in where.parameters:
        gap, width = await _plan(reader, unread, where, is_descending=is_descending)
        if (share := where.parameters.get(READ_SHARE, 1)) < 1:
            # Another statement would cost more than a window of twice the size.
            is_small = gap * share + 2 * width >= (end - start) * share
            width = end - start if is_small else int(width / share)
    logs: list[StoredLog] = []
    answer_at = reader.elapsed + answer_after
    while unread.start < unread.end:
        began = reader.elapsed
        # After a statement that is too slow, there is time for a smaller window.
        seconds = (deadline - began) / 2
        if seconds < deadline / 20 or (began >= answer_at and unread != TimeRange(start, end)):
            if unread == TimeRange(start, end):
                raise QueryTimeout("no window of the search ended in time")
            position = LogPosition(unread.end) if is_descending else LogPosition(unread.start, -1)
            return LogPage(logs, position, is_late=True)
        window, rest = split_window(unread, gap + width, is_descending=is_descending)
        in_window = Condition(where.sql, where.parameters | range_parameters(window))
        with anyio.move_on_after(seconds), suppress(QueryTimeout):
            missing = limit + 1 - len(logs)
            logs += await read_records(
                reader, in_window, missing, is_descending=is_descending, is_small=is_small, has_copies=has_copies
            )
            unread, gap = rest, 0
        if len(logs) > limit:
            return LogPage(logs[:limit], logs[limit - 1].key)
        was_read = unread is rest
        target = min(seconds / 4, answer_after)
        growth = min(_MAX_GROWTH, target / (reader.elapsed - began)) if was_read else 1 / _MAX_GROWTH
        width = max(1, int(min(width, window.end - window.start) * growth))
    return LogPage(logs, None)


def split_window(unread: TimeRange, width: int, *, is_descending: bool) -> tuple[TimeRange, TimeRange]:
    """Return the next window, and the rest of a time range."""
    edge = max(unread.start, unread.end - width) if is_descending else min(unread.end, unread.start + width)
    earlier, later = TimeRange(unread.start, edge), TimeRange(edge, unread.end)
    return (later, earlier) if is_descending else (earlier, later)


async def _plan(reader: Reader, unread: TimeRange, where: Condition, *, is_descending: bool) -> tuple[int, int]:
    """Return the empty time before the first records, and the length of a window that is cheap to read.

    Both are estimates from the counts by minute, on which only the speed of a search depends.
    """
    service = where.parameters.get("service")
    bounds = {"first": unread.start // MINUTE_NS * 60, "last": (unread.end - 1) // SECOND_NS}
    sql = _NEAREST_MINUTES_SQL % {"order": "DESC" if is_descending else "ASC"}
    rows = await reader.few_rows(sql, {**bounds, "service": service or "", "all_services": service is None})
    if not rows:
        return 0, HOUR_NS
    minutes: dict[int, int] = {}
    for row in rows:
        minutes[row["second"]] = minutes.get(row["second"], 0) + row["records"]
    nearest = rows[0]["second"] * SECOND_NS
    gap = unread.end - nearest - MINUTE_NS if is_descending else nearest - unread.start
    return max(0, gap), MINUTE_NS * _FIRST_WINDOW_RECORDS // max(1, *minutes.values())
