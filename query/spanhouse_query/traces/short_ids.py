"""Lookup of a trace by 64 bits, which tools such as Datadog show even if the id has 128."""

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.trace_ids import parse_trace_id

_MAX_DIGITS = len(str(1 << 64))
# The index is sorted by the start of ids, so their end is only searched in recent and important traces.
_SQL = """
SELECT DISTINCT lower(hex(trace_id)) AS id
FROM %s
WHERE tenant = {tenant:String} AND %s
LIMIT 2
"""
_IS_EQUAL = "trace_id = toFixedString(unhex({id:String}), 16)"
_IS_RECENT = "day >= toDate(fromUnixTimestamp64Nano({now:Int64}, 'UTC')) - 1"
_HAS_END = "substring(trace_id, 9) = substring(unhex({id:String}), 9)"
_SEARCHES = (
    ("trace_index", _IS_EQUAL),
    ("trace_index", f"{_IS_RECENT} AND {_HAS_END}"),
    ("important_traces", _HAS_END),
)


async def find_short_id(reader: Reader, digits: str) -> str | None:
    """Return the only trace id that equals, or ends with, a hexadecimal or decimal number of 64 bits."""
    trace_id = parse_trace_id(digits) if len(digits) <= _MAX_DIGITS else None
    for search in _SEARCHES if trace_id else ():
        if rows := await reader.rows(_SQL % search, id=trace_id, now=reader.now):
            return str(rows[0]["id"]) if len(rows) == 1 else None
    return None
