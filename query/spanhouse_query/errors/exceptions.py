"""SQL for the exceptions of spans and log records, with the columns by which they are grouped."""

from functools import partial
from typing import Any

from spanhouse_query.errors.logged_exceptions import STACK_PATTERNS, has_logged_exceptions, logged_exceptions_sql
from spanhouse_query.errors.repetitions import FRAME_PATTERNS, build_is_record_repeated, build_is_repeated
from spanhouse_query.filters import LOG, FilterError, parse_search
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.condition import node_condition
from spanhouse_query.filters.exception_events import HAS_EXCEPTION, has_exception_event
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.filters.related_spans import spans_with
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.reader import WITHIN_SHARD, Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange

MAX_MESSAGE_LENGTH = 1024
GROUP_FRAMES = 3

# Parts of messages that differ between equal exceptions: quoted strings, ids, addresses and numbers.
_VARIABLE = "|".join(
    [
        r"(?:\b[bru]|\B)'[^'\n]*'",  # an apostrophe within a word does not start a quotation
        r'"[^"\n]*"',
        r"\b[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}\b",
        r"\b0x[0-9a-fA-F]+",
        r"\b[0-9a-fA-F]{16,}\b",
        r"[0-9]+",
    ]
)

_COLUMNS = "service, name, ts, trace_id, span_id, resource_id, events"
GROUP_ID = "lower(hex(sipHash64(service, type, message, frames)))"


def exceptions_sql(where: SpanFilter, *, is_repeated: str, logged: str | None, with_callers: bool = False) -> str:
    """Build the SQL subquery for all exceptions, with the columns by which they are grouped.

    is_repeated: SQL for the column of this name.
    with_callers: whether a missing message is replaced by the status message of the calling span.
    logged: query for the exceptions in log records, with the same columns as those of spans.
    """
    failed = f"has(events.name, 'exception') AND {where.sql}"
    spans = f"SELECT {_COLUMNS}, status_message AS status_text FROM spans_v2 WHERE {failed}"
    if with_callers:
        # A gRPC server does not mark its span as failed for codes like FAILED_PRECONDITION. Only the client's span has
        # the message.
        without_text = spans_with(f"{failed} AND status_message = ''", "trace_id, parent_span_id")
        spans = f"""
    SELECT {_COLUMNS}, if(own_text = '', caller_text, own_text) AS status_text
    FROM
    (
        SELECT {_COLUMNS}, parent_span_id, status_message AS own_text
        FROM spans_v2
        WHERE {failed}
    ) AS failed
    LEFT ANY JOIN
    (
        SELECT trace_id AS of_trace, span_id AS caller, status_message AS caller_text
        FROM spans_v2
        WHERE {SPANS_IN_RANGE} AND status_message != ''
            AND (trace_id, span_id) IN
            ({without_text})
    ) AS callers ON trace_id = of_trace AND parent_span_id = caller"""
    exceptions = f"""
    SELECT
        service, ts, trace_id, span_id, resource_id,
        event.attributes['exception.type'] AS type,
        if(event.attributes['exception.message'] = '', status_text, event.attributes['exception.message']) AS full_text,
        event.attributes['exception.stacktrace'] AS stack,
        emptyArrayString() AS plain_frames, name, 'spans' AS source, {is_repeated} AS is_repeated,
        event.attributes['exception.message'] != '' AS has_message
    FROM ({spans})
    ARRAY JOIN arrayFilter(e -> e.name = 'exception', events) AS event"""
    if logged:
        exceptions += f"\n    UNION ALL\n    {logged}"
        exceptions = exceptions.replace(WITHIN_SHARD, "")  # a record can be on another shard than its span
    return f"""
    SELECT
        *,
        replaceRegexpAll(substringUTF8(full_text, 1, {MAX_MESSAGE_LENGTH}), {{variable:String}}, '?') AS message,
        arrayMap(f -> replaceRegexpOne(f, '", line [0-9]+, in ', ' '), extractAll(stack, {{python:String}})) AS python,
        arrayConcat(extractAll(stack, {{others:String}}), plain_frames) AS other_frames,
        arraySlice(if(empty(python), other_frames, arrayReverse(python)), 1, {GROUP_FRAMES}) AS frames
    FROM ({exceptions})"""


async def read_groups(
    context: RequestContext,
    statement: str,
    time_range: TimeRange,
    *,
    service: str | None = None,
    q: str | None = None,
    compared_frames: int | None = None,
    **more: object,
) -> list[dict[str, Any]]:
    """Query groups of exceptions. If one has no message, repeat this with the status messages of calling spans.

    q: filter on spans, which also selects log records, see `_select_records`.
    compared_frames: see `build_is_repeated`. Without it, `is_repeated` is never set, so do not count.
    """
    where = await build_span_filter(context.reader, time_range, service=service, q=q)
    parameters = {**where.parameters, "variable": _VARIABLE, **FRAME_PATTERNS, **more}
    is_repeated = "0" if compared_frames is None else await build_is_repeated(context.reader, where, compared_frames)
    logged = None
    if await has_logged_exceptions(context.reader, time_range, service):
        own = await _select_records(context.reader, where, q) if q and q.strip() else Condition("", {})
        records = logged_exceptions_sql(
            of_service=service is not None, of_environment=bool(context.reader.environment), where=own.sql
        )
        repeats = "0"
        if compared_frames is not None:
            repeats = await build_is_record_repeated(context.reader, time_range, service, records, compared_frames)
        logged = f"SELECT *, '' AS name, 'logs' AS source, {repeats} AS is_repeated, 1 AS has_message FROM ({records})"
        parameters |= STACK_PATTERNS | own.parameters
    build = partial(exceptions_sql, where, is_repeated=is_repeated, logged=logged)
    rows = await context.reader.rows(statement % build(), parameters)
    if all(row["message"] for row in rows):
        return rows
    return await context.reader.rows(statement % build(with_callers=True), parameters)


async def _select_records(reader: Reader, spans: SpanFilter, q: str) -> Condition:
    """Return the condition for records whose span matches a filter, or that have no stored span and match it."""
    ids = "trace_id, span_id"
    has_matching_span = f"({ids}) IN ({spans_with(spans.sql, ids)})"
    try:
        record = await node_condition(reader, parse_search(q, LOG), q, LOG, prefix="record")
    except FilterError:  # it is about something that only spans have
        return Condition(has_matching_span, {})
    is_logged = has_exception_event(f"FROM logs PREWHERE {LOGS_IN_RANGE} AND {HAS_EXCEPTION}", "true")
    lacks_span = f"({ids}) NOT IN ({spans_with(is_logged, ids)})"
    return Condition(f"{has_matching_span} OR ({lacks_span} AND ({record.sql}))", record.parameters)
