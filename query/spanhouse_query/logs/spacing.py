"""Reading of log records that are at least some time apart, as Loki's parameter `interval` asks for."""

from collections.abc import Sequence
from dataclasses import replace

import orjson
from anyio import to_thread

from spanhouse_query.filters.compile import Condition
from spanhouse_query.logs.records import LogPosition, read_records
from spanhouse_query.logs.windows import LogPage, split_window
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

POSITION = "toUnixTimestamp64Nano(ts), toUnixTimestamp64Nano(arrived), position"
_POSITIONS_PER_STATEMENT = 50_000
_GROWTH = 8
# The rest of `query_timeout` is for the last window, and for reading the records.
_SHARE_OF_TIMEOUT = 0.5


async def find_spaced_records(
    reader: Reader, where: Condition, limit: int, interval: int, *, is_descending: bool
) -> LogPage:
    """Find the first record, and then each one that is at least `interval` nanoseconds from the one found before.

    where: from `build_log_filter`. Only the positions of the records in between are read.
    """
    unread = TimeRange(where.parameters["from"], where.parameters["to"])
    deadline = reader.elapsed + reader.pool.limits.seconds * _SHARE_OF_TIMEOUT
    width = limit * interval
    selected: list[LogPosition] = []
    is_late = False
    while unread.start < unread.end and len(selected) < limit:
        if is_late := reader.elapsed > deadline:
            break
        window, rest = split_window(unread, width, is_descending=is_descending)
        positions = await _read_positions(reader, where, window, is_descending=is_descending)
        for position in positions:
            if len(selected) < limit and (not selected or abs(position.ts - selected[-1].ts) >= interval):
                selected.append(position)
        if len(positions) < _POSITIONS_PER_STATEMENT:
            unread, width = rest, width * _GROWTH
        if selected and is_descending:
            unread = replace(unread, end=min(unread.end, selected[-1].ts - interval + 1))
        elif selected:
            unread = replace(unread, start=max(unread.start, selected[-1].ts + interval))
    if not selected:
        return LogPage([], None, is_late)
    logs = await read_records(reader, at_positions(where, selected), limit, is_descending=is_descending)
    return LogPage(logs, None, is_late)


def at_positions(where: Condition, positions: Sequence[LogPosition]) -> Condition:
    """Narrow a condition to the records at some positions, of which there must be at least one."""
    times = sorted({position.ts for position in positions})
    parameters = {"from": times[0], "to": times[-1] + 1, "times": times, "page": list(map(tuple, positions))}
    in_page = f"""ts IN (SELECT fromUnixTimestamp64Nano(arrayJoin({{times:Array(Int64)}}), 'UTC'))
    AND ({POSITION}) IN (SELECT arrayJoin({{page:Array(Tuple(Int64, Int64, UInt32))}}))"""
    return Condition(f"{where.sql} AND {in_page}", where.parameters | parameters)


async def _read_positions(
    reader: Reader, where: Condition, window: TimeRange, *, is_descending: bool
) -> list[LogPosition]:
    order = "DESC" if is_descending else "ASC"
    sql = f"""
SELECT {POSITION} FROM logs WHERE {where.sql}
ORDER BY ts {order}, arrived {order}, position {order} LIMIT {_POSITIONS_PER_STATEMENT}"""
    lines = await reader.json_lines(sql, **{**where.parameters, **range_parameters(window)})
    return await to_thread.run_sync(lambda: [LogPosition(*orjson.loads(line)) for line in lines])
