"""Search for the spans that the traces of a time range have outside of it.

Take the range from 12:00 to 13:00, and a trace with its root at 9:00 and a consumer at 12:30. The trace index has one
row for it from 9:00 to 12:30. Or it has two, before a merge or on two days, and that of the consumer lacks the root.
Either shows that the trace reaches beyond the range. So its spans are also read in the minutes of these rows.
"""

import numpy as np
from spanhouse_calls.regions import array_sql, minutes_between, times_sql
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage import QueryTooLarge
from spanhouse_storage.semantics.span_columns import KEY_TIME

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange, range_parameters

# Spans so close to the range are read for all traces. With more distant traces, the same holds for their minutes.
_NEAR = 5 * MINUTE_NS
_MAX_TRACES = 50_000
_FROM, _TO = (f"fromUnixTimestamp64Nano({{{name}:Int64}}, 'UTC')" for name in ("from", "to"))
_BEFORE, _AFTER = f"{_FROM} - toIntervalNanosecond({_NEAR})", f"{_TO} + toIntervalNanosecond({_NEAR})"
SPANS_NEAR_RANGE = f"tenant = {{tenant:String}} AND ts >= {_BEFORE} AND ts < {_AFTER}"

_FROM_RECENT_ROWS = f"FROM trace_index WHERE tenant = {{tenant:String}} AND day >= toDate({_FROM})"
_OVERLAPS = f"last >= {_FROM} AND first < {_TO}"
_EXCEEDS = f"(first < {_BEFORE} OR last >= {_AFTER})"
# Only the outer query reads earlier days, and only for the few traces that the inner ones leave.
_DISTANT = f"""
SELECT groupUniqArray({_MAX_TRACES + 1})(hex(trace_id)) AS ids,
    groupUniqArray([toInt64(toStartOfMinute(first)), toInt64(toStartOfMinute(last))]) AS periods
FROM trace_index
WHERE tenant = {{tenant:String}} AND {_EXCEEDS} AND %(is_needed)s AND trace_id IN (
    SELECT trace_id {_FROM_RECENT_ROWS} AND trace_id IN (
        SELECT trace_id {_FROM_RECENT_ROWS} AND %(may_be_part)s AND (root.missing OR {_OVERLAPS} AND {_EXCEEDS}))
    GROUP BY trace_id
    HAVING max({_OVERLAPS}) AND (min(root.missing) OR max({_EXCEEDS}))%(others)s)
"""
_WITHOUT_SPANS = f"\n    UNION ALL %s AND trace_id NOT IN (SELECT trace_id {_FROM_RECENT_ROWS} AND {_OVERLAPS})"


async def find_reach(reader: Reader, time_range: TimeRange, *, only_roots: bool = False, others: str = "") -> str:
    """Return an SQL condition that includes all spans of the traces with a span in a range. It needs {from} and {to}.

    only_roots: whether their root spans are enough. others: SQL query for more `trace_id`s, which ends with its WHERE.
    """
    sql = _DISTANT % {
        "is_needed": "NOT root.missing" if only_roots else "true",
        "may_be_part": _OVERLAPS if only_roots else "true",
        "others": others and _WITHOUT_SPANS % others,
    }
    bounds = range_parameters(TimeRange(min(time_range.start, MAX_STORED_TIME), min(time_range.end, MAX_STORED_TIME)))
    try:
        (row,) = await reader.cached_rows(["trace_index", "logs"] if others else ["trace_index"], sql, **bounds)
    except QueryTooLarge:
        reader.warn("too many traces lack their root span to search all of their spans outside the time range")
        return SPANS_NEAR_RANGE
    if not row["ids"]:
        return SPANS_NEAR_RANGE
    minutes = minutes_between(*np.array(row["periods"], np.int64).T)
    distant = f"tenant = {{tenant:String}} AND toStartOfMinute({KEY_TIME}) IN ({times_sql(minutes)})"
    if len(row["ids"]) <= _MAX_TRACES:
        ids = np.frombuffer(bytes.fromhex("".join(row["ids"])), "V16")
        distant += f" AND trace_id IN ({array_sql('FixedString(16)', ids)})"
    return f"({SPANS_NEAR_RANGE} OR {distant})"
