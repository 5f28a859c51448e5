"""Exceptions that arrive as log records with the ids of a span. Searches treat them as events of that span."""

from collections.abc import Mapping

import numpy as np
from spanhouse_calls.regions import NO_MINUTES, Minutes, Region, times_sql
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.filters.ast import Attribute, Compare, Contains, Exists, Field, In, Node
from spanhouse_query.filters.subject import LOG
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

# The mark is only set for a type or a stack trace. The keys of attributes are read without their values.
HAS_EXCEPTION = "(bitAnd(marks, 64) != 0 OR has(attributes.keys, 'exception.message'))"
# Records are sorted by such intervals. One more at both ends has the records of spans at the ends of a range.
_INTERVAL = 5 * MINUTE_NS
_NEAR = f"""toStartOfFiveMinutes(ts)
    BETWEEN toStartOfFiveMinutes(fromUnixTimestamp64Nano(greatest({{%s:Int64}} - {_INTERVAL}, 0), 'UTC'))
    AND toStartOfFiveMinutes(fromUnixTimestamp64Nano({{%s:Int64}} + {_INTERVAL}, 'UTC'))"""
_NEAR_RANGE = _NEAR % ("from", "to")
FROM_EXCEPTION_EVENTS = f"FROM logs PREWHERE tenant = {{tenant:String}} AND {HAS_EXCEPTION} AND notEmpty(span_id)"
_LONG_PERIODS = f"""
SELECT toInt64(min(start_minute)) AS first, groupUniqArray(toInt64(minute)) AS ends FROM long_spans
WHERE tenant = {{tenant:String}} AND minute - start_minute >= {_INTERVAL // SECOND_NS}
    AND minute >= fromUnixTimestamp64Nano({{from:Int64}}, 'UTC')
    AND start_minute < fromUnixTimestamp64Nano({{to:Int64}}, 'UTC')
"""
_INTERVALS_OF_LONG_SPANS = f"""
SELECT DISTINCT toInt64(toStartOfFiveMinutes(ts)) AS start {FROM_EXCEPTION_EVENTS}
WHERE {_NEAR_RANGE} AND trace_id IN (SELECT trace_id FROM spans_v2 AS s WHERE %s)
"""


def is_exception_attribute(name: Field | Attribute) -> bool:
    return isinstance(name, Attribute) and name.scope == "event" and name.key.startswith("exception.")


def asks_for_exception(leaf: Node) -> bool:
    """Return whether a condition applies to these records. Other searches never read logs."""
    match leaf:
        case Compare(Field("event"), "=" | "=~", str(value)):
            return "exception" in value
        case Compare(name) | In(name) | Exists(name):
            return is_exception_attribute(name)
    return isinstance(leaf, Contains)


async def find_exception_events(reader: Reader, time_range: TimeRange) -> str | None:
    """Return SQL from FROM on for the records of the spans in a time range, or None if they have none."""
    if not await reader.freshness(LOG.resources):
        return None
    bounds = range_parameters(time_range.align(_INTERVAL))
    if len(intervals := await _find_intervals_of_long_spans(reader, bounds)):
        return f"{FROM_EXCEPTION_EVENTS} AND ({_NEAR_RANGE} OR toStartOfFiveMinutes(ts) IN ({times_sql(intervals)}))"
    events = f"{FROM_EXCEPTION_EVENTS} AND {_NEAR_RANGE}"
    return events if await reader.cached_rows([LOG.table], f"SELECT 1 AS found {events} LIMIT 1", **bounds) else None


async def _find_intervals_of_long_spans(reader: Reader, bounds: Mapping[str, int]) -> Minutes:
    """Return the intervals with the records of spans that count at their end, which can be days later."""
    (periods,) = await reader.cached_rows(["long_spans"], _LONG_PERIODS, **bounds)
    if not periods["ends"]:
        return NO_MINUTES
    spans = Region(sorted(periods["ends"]), f"s.duration >= {_INTERVAL - MINUTE_NS}")
    lives = range_parameters(TimeRange(periods["first"] * SECOND_NS, spans.until * SECOND_NS))
    rows = await reader.cached_rows([LOG.table, "long_spans"], _INTERVALS_OF_LONG_SPANS % spans.spans, **lives)
    return np.array([row["start"] for row in rows], np.int64)


def has_exception_event(events: str, condition: str) -> str:
    """Return an SQL condition for the spans with a record that satisfies `condition`."""
    return f"(trace_id, span_id) IN (SELECT trace_id, span_id {events} WHERE {condition})"


def limit_events_to_window(sql: str) -> str:
    """Let a condition read only the records for the spans between the parameters {since} and {until}."""
    return sql.replace(_NEAR_RANGE, _NEAR % ("since", "until"))
