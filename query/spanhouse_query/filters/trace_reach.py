"""Search for the spans that the traces of a time range have outside of it.

Take the range from 12:00 to 13:00, and a trace with its root at 9:00 and a consumer at 12:30. No span near the range is
its root, so it is looked up in the trace index, and its spans are also read from 9:00 to 12:30. Few traces need that.
Any trace can have later spans, so all are looked up for a past range, but only in the days since then.
"""

import numpy as np
from spanhouse_calls.regions import NO_MINUTES, Minutes, array_sql, minutes_between, times_sql
from spanhouse_runtime.units import DAY_NS, DAY_S, MINUTE_NS
from spanhouse_storage import QueryTooLarge
from spanhouse_storage.semantics.span_columns import KEY_TIME, LONG_DURATIONS

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, SPANS_IN_RANGE, TimeRange, range_parameters

# Spans so close to the range are read for all traces. With more distant traces, the same holds for their minutes.
_NEAR = 5 * MINUTE_NS
_MAX_TRACES = 50_000
_FROM, _TO = (f"fromUnixTimestamp64Nano({{{name}:Int64}}, 'UTC')" for name in ("from", "to"))
_BEFORE, _AFTER = f"{_FROM} - toIntervalNanosecond({_NEAR})", f"{_TO} + toIntervalNanosecond({_NEAR})"
SPANS_NEAR_RANGE = f"tenant = {{tenant:String}} AND ts >= {_BEFORE} AND ts < {_AFTER}"
_FROM_INDEX = "FROM trace_index AS i WHERE tenant = {tenant:String}"
_IN_NEAR_DAYS = f"""day BETWEEN toDate(greatest(intDiv({{from:Int64}}, {DAY_NS}) - 1, 0)::UInt16)
    AND toDate(least(intDiv({{to:Int64}}, {DAY_NS}) + 1, 65535)::UInt16)"""
INDEX_NEAR_RANGE = f"{_FROM_INDEX} AND {_IN_NEAR_DAYS}"

_ENDS_LATER = f"""tenant = {{tenant:String}} AND duration >= {LONG_DURATIONS.start} AND toStartOfMinute({KEY_TIME}) IN (
    SELECT minute FROM long_spans WHERE tenant = {{tenant:String}} AND minute >= {_TO} AND start_minute < {_TO})"""
SPANS_DURING_RANGE = f"({SPANS_NEAR_RANGE} OR {_ENDS_LATER})"
"""SQL condition for all spans that were running in a time range, and others. A long span counts at its end."""

_ROOTS = f"SELECT trace_id FROM spans_v2 PREWHERE {SPANS_NEAR_RANGE} AND parent_span_id = toFixedString('', 8)"
_DISTANT_ROWS = f"""
SELECT trace_id, first, last FROM trace_index
WHERE tenant = {{tenant:String}} AND (first < {_BEFORE} OR last >= {_AFTER})"""
_PERIODS = f"""
SELECT groupUniqArray({_MAX_TRACES + 1})(hex(trace_id)) AS ids,
    groupUniqArray([toInt64(toStartOfMinute(first)), toInt64(toStartOfMinute(last))]) AS periods
FROM (%s)
"""


async def find_reach(reader: Reader, time_range: TimeRange, *, only_roots: bool = False, traces: str = "") -> str:
    """Return an SQL condition that includes all spans of the traces with a span in a range. It needs {from} and {to}.

    only_roots: whether their root spans are enough. traces: a query for other traces instead, which ends with WHERE.
    """
    minutes, is_distant_trace = await _find_distant(reader, time_range, only_roots=only_roots, traces=traces)
    if not len(minutes):
        return SPANS_NEAR_RANGE
    in_minutes = f"toStartOfMinute({KEY_TIME}) IN ({times_sql(minutes)})"
    return f"({SPANS_NEAR_RANGE} OR tenant = {{tenant:String}} AND {in_minutes} AND {is_distant_trace})"


async def find_index_rows(reader: Reader, time_range: TimeRange) -> str:
    """Return SQL from FROM on for all rows `i` of the same traces in the trace index. It needs {from} and {to}."""
    minutes, is_distant_trace = await _find_distant(reader, time_range, only_roots=False, traces="")
    if not len(minutes):
        return INDEX_NEAR_RANGE
    days = array_sql("Date", np.unique(minutes // DAY_S).astype("<u2"))
    return f"{_FROM_INDEX} AND ({_IN_NEAR_DAYS} OR day IN ({days}) AND {is_distant_trace})"


async def _find_distant(reader: Reader, time_range: TimeRange, *, only_roots: bool, traces: str) -> tuple[Minutes, str]:
    """Return the minutes of the traces that reach beyond the surroundings of a range, and SQL that includes them."""
    is_past = time_range.end + _NEAR < reader.now
    tables = ["trace_index", "logs"] if traces else ["trace_index"]
    spans = f"({SPANS_IN_RANGE} OR {_ENDS_LATER})" if is_past else SPANS_IN_RANGE
    traces = traces or f"SELECT trace_id FROM spans_v2 WHERE {spans}"
    rows = f"{_DISTANT_ROWS} AND trace_id IN ({traces} AND trace_id NOT IN ({_ROOTS}))"
    if only_roots:
        rows += " AND NOT root.missing"
    elif is_past:
        rows += f" UNION ALL {_DISTANT_ROWS} AND day >= toDate({_FROM}) AND trace_id IN ({traces})"
    bounds = range_parameters(TimeRange(min(time_range.start, MAX_STORED_TIME), min(time_range.end, MAX_STORED_TIME)))
    try:
        (row,) = await reader.cached_rows(tables, _PERIODS % rows, **bounds)
    except QueryTooLarge:
        reader.warn("the time range has too many traces to search their spans outside of it; select a shorter one")
        return NO_MINUTES, "false"
    if not row["ids"]:
        return NO_MINUTES, "false"
    minutes = minutes_between(*np.array(row["periods"], np.int64).T)
    if len(row["ids"]) > _MAX_TRACES:
        return minutes, "true"
    ids = np.frombuffer(bytes.fromhex("".join(row["ids"])), "V16")
    return minutes, f"trace_id IN ({array_sql('FixedString(16)', ids)})"
