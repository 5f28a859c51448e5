"""Exceptions that arrive as log records with the ids of a span. Searches treat them as events of that span."""

from spanhouse_runtime.units import MINUTE_NS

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
FROM_EXCEPTION_EVENTS = (
    f"FROM logs PREWHERE tenant = {{tenant:String}} AND {_NEAR_RANGE} AND {HAS_EXCEPTION} AND notEmpty(span_id)"
)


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


async def has_exception_events(reader: Reader, time_range: TimeRange) -> bool:
    if not await reader.freshness(LOG.resources):
        return False
    sql = f"SELECT 1 AS found {FROM_EXCEPTION_EVENTS} LIMIT 1"
    return bool(await reader.cached_rows([LOG.table], sql, **range_parameters(time_range.align(_INTERVAL))))


def has_exception_event(condition: str) -> str:
    """Return an SQL condition for the spans with a record that satisfies `condition`."""
    return f"(trace_id, span_id) IN (SELECT trace_id, span_id {FROM_EXCEPTION_EVENTS} WHERE {condition})"


def limit_events_to_window(sql: str) -> str:
    """Let a condition read only the records for the spans between the parameters {since} and {until}."""
    return sql.replace(_NEAR_RANGE, _NEAR % ("since", "until"))
