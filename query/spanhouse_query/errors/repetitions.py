"""SQL that finds the exceptions which a span only repeats, because they have passed through it from a span below.

Two spans of a process have the same exception if one is an ancestor of the other, and type, message and innermost stack
frame are equal. Further frames can differ, because Python and .NET extend the stack trace as an exception propagates.
The innermost span counts, so that retries and siblings count separately. An exception is an event of its span, or a log
record with its ids. One that Python has raised `from` another is compared by that cause.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
from spanhouse_calls.regions import array_sql
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.errors.logged_exceptions import (
    DIRECT_CAUSE,
    IS_LOGGED_EXCEPTION,
    STACK_PATTERNS,
    direct_chain,
    short_type,
)
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.filters.related_spans import marked_ancestors, span_parents
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.filters.trace_reach import SPANS_DURING_RANGE
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

# Python prints the innermost frame last; Java, JavaScript, .NET and others print it first. JavaScript prints the file
# instead of the name of an anonymous function.
FRAME_PATTERNS = {
    "after_frames": STACK_PATTERNS["after_frames"],
    "python": r"""([^/"\\]+", line [0-9]+, in [^\s]+)""",
    "others": r"""(?m)^\s+at (?:async |new )*([^\s(]+?)(?::[0-9]+)*(?:[\s(]|$)""",
}
_HAS_EXCEPTION = "has(events.name, 'exception')"
_MAX_IDS = 10_000  # each step has to parse them


async def build_is_repeated(reader: Reader, where: SpanFilter, compared_frames: int = 1) -> str:
    """Build an SQL condition on an `event` of a span: whether a span below it that matches `where` has its exception.

    It needs the parameters of `where` and FRAME_PATTERNS. compared_frames: how many frames must be equal.
    """
    failed = f"{_HAS_EXCEPTION} AND {where.sql}"
    several = f"SELECT trace_id FROM spans_v2 PREWHERE {failed} GROUP BY trace_id, resource_id HAVING count() > 1"
    if not (traces := await _list_traces(reader, several, where.parameters)):
        return "0"
    type_, message, stack = (f"event.attributes['exception.{key}']" for key in ("type", "message", "stacktrace"))
    identity = _identity(type_, message, stack, compared_frames)
    spans = span_parents(f"trace_id IN ({traces})")
    exceptions = f"""
            SELECT trace_id AS trace, {identity} AS identity, parent_span_id, {START_NS} AS started
            FROM (SELECT * FROM spans_v2 PREWHERE {failed} AND trace_id IN ({traces}))
            ARRAY JOIN arrayFilter(e -> e.name = 'exception', events) AS event"""
    return f"(trace_id, span_id, {identity}) IN ({marked_ancestors(exceptions, spans)})"


async def build_is_record_repeated(
    reader: Reader, time_range: TimeRange, service: str | None, logged: str, compared_frames: int = 1
) -> str:
    """Build the same condition on a row of the subquery `logged`, which comes from `logged_exceptions_sql`."""
    of_service = "" if service is None else " AND service = {service:String}"
    several = f"""SELECT trace_id FROM logs WHERE {LOGS_IN_RANGE}{of_service} AND {IS_LOGGED_EXCEPTION}
        AND notEmpty(span_id) GROUP BY trace_id, resource_id HAVING min(span_id) != max(span_id)"""
    if not (traces := await _list_traces(reader, several, range_parameters(time_range) | {"service": service or ""})):
        return "0"
    identity = _identity("type", "full_text", "stack", compared_frames, plain_frames="plain_frames")
    spans = span_parents(f"trace_id IN ({traces})", SPANS_DURING_RANGE)
    # The outer span may be missing, because it has not ended yet.
    exceptions = f"""
            SELECT r.trace AS trace, r.identity AS identity, s.parent_span_id AS parent_span_id, s.started AS started
            FROM
            (
                SELECT DISTINCT trace_id AS trace, span_id AS span, {identity} AS identity
                FROM ({logged}) WHERE trace_id IN ({traces})
            ) AS r
            LEFT JOIN ({spans}) AS s ON r.trace = s.trace_id AND r.span = s.span_id"""
    return f"(notEmpty(span_id) AND (trace_id, span_id, {identity}) IN ({marked_ancestors(exceptions, spans)}))"


async def _list_traces(reader: Reader, sql: str, parameters: Mapping[str, Any]) -> str | None:
    """Return SQL for the trace ids of a query, or None without any. Each step of a recursion would repeat the query."""
    rows = await reader.raw(f"SELECT DISTINCT * FROM ({sql}) LIMIT {_MAX_IDS + 1}", output="RowBinary", **parameters)
    ids = np.frombuffer(rows, "V16")
    return sql if len(ids) > _MAX_IDS else array_sql("FixedString(16)", ids) if len(ids) else None


def _identity(type_: str, message: str, stack: str, compared_frames: int, plain_frames: str = "[]") -> str:
    """Return SQL for a hash that stays the same while an exception propagates."""
    root = f"splitByString('{DIRECT_CAUSE}', {direct_chain(stack)})[1]"
    cause = f"extractGroups({root}, {{after_frames:String}})"
    has_cause = f"position({direct_chain(stack)}, '{DIRECT_CAUSE}') > 0"
    type_ = short_type(f"if({has_cause}, {cause}[1], {type_})")
    message = f"if({has_cause}, {cause}[2], substringIndex({message}, '\\n', 1))"
    stack = f"if({has_cause}, {root}, {stack})"
    # Finding all frames of a long stack trace takes several times as long as finding its first.
    others = "[extract(%s, {others:String})]" if compared_frames == 1 else "extractAll(%s, {others:String})"
    frames = f"{plain_frames}, arrayReverse(extractAll({stack}, {{python:String}})), {others % stack}"
    return f"cityHash64(resource_id, {type_}, {message}, arraySlice(arrayConcat({frames}), 1, {compared_frames}))"
