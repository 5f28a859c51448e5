"""The table `important_traces`, whose rows say why a trace is kept."""

import time
from collections.abc import Collection, Sequence
from typing import Literal, NamedTuple

from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import Retention

from spanhouse_query.store_access.reader import Reader

type Reason = Literal["pinned", "incident", "error", "failed", "slow"]

_MARKS_PER_INSERT = 500  # a server limits the length of a parameter
_SELECT_SQL = """
SELECT lower(hex(trace_id)) AS id, reason, toUnixTimestamp64Nano(ts) AS time, subject, duration, spans, user
FROM important_traces FINAL
WHERE %s AND NOT is_removed
"""
# A change must win even if the clock was ahead at the previous one.
_INSERT_SQL = """
INSERT INTO important_traces (tenant, trace_id, reason, ts, subject, duration, spans, user, changed, is_removed)
SELECT
    {tenant:String}, unhex(m.1), m.2, fromUnixTimestamp64Nano(m.3, 'UTC'), m.4, m.5, m.6, m.7,
    greatest({changed:UInt64}, (
        SELECT max(changed) + 1 FROM important_traces
        WHERE tenant = {tenant:String} AND ts >= fromUnixTimestamp64Nano({since:Int64}, 'UTC')
    )),
    {is_removed:Bool}
FROM (SELECT arrayJoin({marks:Array(Tuple(String, String, Int64, UInt64, UInt64, UInt64, String))}) AS m)
"""


class Mark(NamedTuple):
    """A reason to keep the trace with this id. schema/kept_traces.sql describes the fields."""

    id: str
    reason: Reason
    time: int
    subject: int = 0
    duration: int = 0
    spans: int = 0
    user: str = ""


def find_end(retention: Retention, start: int, reasons: Collection[str]) -> str | None:
    """Return until when the copy of a trace stays, as the API writes it, or None if it stays until it is unpinned."""
    return None if retention.keeps_pins and "pinned" in reasons else str(start + retention.important * SECOND_NS)


async def read_marks(reader: Reader, where: str, **parameters: object) -> list[Mark]:
    return [Mark(**row) for row in await reader.rows(_SELECT_SQL % where, parameters)]


async def write_marks(reader: Reader, marks: Sequence[Mark], *, is_removed: bool = False) -> None:
    for start in range(0, len(marks), _MARKS_PER_INSERT):
        batch = marks[start : start + _MARKS_PER_INSERT]
        rows = [tuple(mark) for mark in batch]
        since = min(mark.time for mark in batch)  # a mark only replaces one with the same time
        values = {"marks": rows, "since": since, "changed": time.time_ns(), "is_removed": is_removed}
        await reader.pool.execute(_INSERT_SQL, {"tenant": reader.tenant, **values})
