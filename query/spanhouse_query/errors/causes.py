"""The group of exceptions that caused another one, found in the latest traces of that one."""

from collections.abc import Sequence
from typing import Any

from pydantic import BaseModel
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage.semantics.span_columns import IS_ERROR, START_NS

from spanhouse_query.errors.exceptions import GROUP_ID, read_groups
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.exception_names import STACK_START, name_exception
from spanhouse_query.traces.extent import TRACE_ID_IN, bind_trace_ids

# The latest trace may still lack the spans of the cause.
_TRACES_PER_GROUP = 2
_MARGIN = 5 * MINUTE_NS  # around the latest exceptions
_MAX_DEPTH = 100  # parents can form a cycle
_EXCEPTIONS_SQL = f"""
SELECT
    hex(concat(trace_id, span_id)) AS span, {GROUP_ID} AS id, service::String AS service, type, message,
    substringUTF8(stack, 1, {STACK_START}) AS stack_start
FROM (%s
)
WHERE {TRACE_ID_IN}
ORDER BY ts
"""
_FAILED_SPANS_SQL = f"""
SELECT hex(concat(trace_id, span_id)) AS span, hex(concat(trace_id, parent_span_id)) AS parent, {START_NS} AS start
FROM spans_v2
PREWHERE {SPANS_IN_RANGE} AND {TRACE_ID_IN}
WHERE {IS_ERROR} OR has(events.name, 'exception')
"""


class ErrorCause(BaseModel):
    """A group of exceptions with which a failure began."""

    id: str
    service: str
    type: str


async def find_causes(context: RequestContext, rows: Sequence[dict[str, Any]]) -> dict[str, ErrorCause]:
    """Return for each group the deepest exception from which only failed spans lead up to it.

    rows: the groups, with their `traces` and `last_seen`.
    """
    trace_ids = bind_trace_ids({trace_id for row in rows for trace_id in row["traces"][:_TRACES_PER_GROUP]})
    if not trace_ids:
        return {}
    times = [int(row["last_seen"]) for row in rows if row["traces"]]
    period = TimeRange(max(0, min(times) - _MARGIN), max(times) + _MARGIN)
    failed = await context.reader.rows(_FAILED_SPANS_SQL, range_parameters(period), trace_ids=trace_ids)
    # A span that has run for an hour can have failed because of a call in its first minute.
    if (start := min((int(row["start"]) for row in failed), default=period.start)) < period.start:
        period = TimeRange(start, period.end)
        failed = await context.reader.rows(_FAILED_SPANS_SQL, range_parameters(period), trace_ids=trace_ids)
    parents = {row["span"]: row["parent"] for row in failed}
    exceptions = await read_groups(context, _EXCEPTIONS_SQL, period, trace_ids=trace_ids)

    deepest: dict[str, tuple[int, str]] = {}
    for exception in exceptions:
        span = exception["span"]
        for depth in range(1, _MAX_DEPTH):
            if span not in parents:
                break
            span = parents[span]
            deepest[span] = max(deepest.get(span, (0, "")), (depth, exception["id"]))

    groups = {exception["id"]: _describe_cause(exception) for exception in exceptions}
    causes = {}
    for exception in exceptions:
        _, cause = deepest.get(exception["span"], (0, exception["id"]))
        if cause != exception["id"]:
            causes[exception["id"]] = groups[cause]  # the latest stays, as the group's example does
    return causes


def _describe_cause(row: dict[str, Any]) -> ErrorCause:
    type_, _ = name_exception(row["type"], row["message"], row["stack_start"])
    return ErrorCause(id=row["id"], service=row["service"], type=type_)
