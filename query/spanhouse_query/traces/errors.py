"""Endpoint for exceptions that spans recorded, grouped by service, type, message and stack frames."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel, Field

from spanhouse_query.filters.related_spans import spans_with
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, RangeParameters, align_to_step
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.span_filter import SpanFilter, build_span_filter
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE
from spanhouse_query.traces.resources import StoredResource, read_resources

_DEFAULT_POINTS = 60
_MAX_MESSAGE_LENGTH = 1024


class ErrorsParameters(RangeParameters):
    service: str | None = Field(None, description="Only exceptions of this service.")
    q: str | None = Field(None, description="Only exceptions of spans that match this filter.")
    step: Duration | None = Field(
        None, examples=["1m"], description="Length of a step of `counts`. The default makes at most 60 steps."
    )
    limit: int = Field(50, ge=1, le=500, description="Maximum number of groups. The largest are returned.")


class ErrorCount(BaseModel):
    """Number of exceptions in one step."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    count: int


class ErrorGroup(BaseModel):
    """Exceptions of one service with the same type, message and stack frames."""

    id: str = Field(description="Hash of the service, type, message and frames.")
    service: str
    type: str
    message: str = Field(
        description="Message with ? instead of numbers, ids and quoted texts. An exception without a message has that "
        "of its span's status, or else of the caller's status."
    )
    example: str = Field(description="Original message of the latest exception.")
    frames: list[str] = Field(description="The three innermost stack frames without line numbers, the innermost first.")
    count: int
    first_seen: str = Field(
        description="First exception in the time range, nanoseconds since 1970; for the very first, see "
        "/api/v1/errors/first."
    )
    last_seen: str
    versions: list[str] = Field(description="Values of service.version.")
    operations: list[str] = Field(description="Names of the spans that recorded the exceptions; at most ten.")
    traces: list[str] = Field(description="Ids of the latest traces; at most five.")
    counts: list[ErrorCount] = Field(description="Steps with exceptions.")


class ErrorsAnswer(BaseModel):
    """Groups of exceptions, sorted by size."""

    groups: list[ErrorGroup]
    total: int = Field(description="Number of all groups.")
    exceptions: int = Field(description="Number of exceptions in all groups.")
    step_ns: int
    meta: Meta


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
# Python prints the innermost frame last; Java, JavaScript, .NET and others print it first. JavaScript prints the file
# instead of the name of an anonymous function.
_PYTHON = r"""([^/"\\]+", line [0-9]+, in [^\s]+)"""
_OTHERS = r"""(?m)^\s+at (?:async |new )*([^\s(]+?)(?::[0-9]+)*(?:[\s(]|$)"""

_COLUMNS = "service, name, ts, trace_id, resource_id, events"
GROUP_ID = "lower(hex(sipHash64(service, type, message, frames)))"

ERRORS_SQL = f"""
SELECT
    {GROUP_ID} AS id,
    service::String AS service, type, message, frames,
    argMax(substringUTF8(full_text, 1, {_MAX_MESSAGE_LENGTH}), ts) AS example,
    count() AS count,
    toString(toUnixTimestamp64Nano(min(ts))) AS first_seen,
    toString(toUnixTimestamp64Nano(max(ts))) AS last_seen,
    groupUniqArray(1000)(resource_id) AS resources,
    arraySort(groupUniqArray(10)(name::String)) AS operations,
    arrayMap(pair -> lower(hex(pair.2)),
        arraySlice(arrayDistinct(groupArraySorted(50)((-toUnixTimestamp64Nano(ts), trace_id))), 1, 5)) AS traces,
    sumMap(map(intDiv(toUnixTimestamp64Nano(ts), {{step:Int64}}) * {{step:Int64}}, 1::UInt64)) AS by_step,
    count() OVER () AS total,
    sum(count) OVER () AS exceptions
FROM (%s
)
GROUP BY service, type, message, frames
ORDER BY count DESC, id
LIMIT {{limit:UInt32}}
"""


def exceptions_sql(where: SpanFilter, *, with_callers: bool = False) -> str:
    """Build the SQL subquery for all exceptions, with the columns by which they are grouped.

    with_callers: whether a missing message is replaced by the status message of the calling span.
    """
    failed = f"has(events.name, 'exception') AND {where.sql}"
    spans = f"SELECT {_COLUMNS}, status_message AS status_text FROM all_spans WHERE {failed}"
    if with_callers:
        # A gRPC server does not mark its span as failed for codes like FAILED_PRECONDITION. Only the client's span has
        # the message.
        without_text = spans_with(f"{failed} AND status_message = ''", "trace_id, parent_span_id")
        spans = f"""
    SELECT {_COLUMNS}, if(own_text = '', caller_text, own_text) AS status_text
    FROM
    (
        SELECT {_COLUMNS}, parent_span_id, status_message AS own_text
        FROM all_spans
        WHERE {failed}
    ) AS failed
    LEFT ANY JOIN
    (
        SELECT trace_id AS of_trace, span_id AS caller, status_message AS caller_text
        FROM all_spans
        WHERE {SPANS_IN_RANGE} AND status_message != ''
            AND (trace_id, span_id) IN
            ({without_text})
    ) AS callers ON trace_id = of_trace AND parent_span_id = caller"""
    return f"""
    SELECT
        service, name, ts, trace_id, resource_id,
        event.attributes['exception.type'] AS type,
        if(event.attributes['exception.message'] = '', status_text, event.attributes['exception.message']) AS full_text,
        event.attributes['exception.stacktrace'] AS stack,
        replaceRegexpAll(substringUTF8(full_text, 1, {_MAX_MESSAGE_LENGTH}), {{variable:String}}, '?') AS message,
        arrayMap(f -> replaceRegexpOne(f, '", line [0-9]+, in ', ' '), extractAll(stack, {{python:String}})) AS python,
        arraySlice(if(empty(python), extractAll(stack, {{others:String}}), arrayReverse(python)), 1, 3) AS frames
    FROM ({spans})
    ARRAY JOIN arrayFilter(e -> e.name = 'exception', events) AS event"""


async def error_groups(context: RequestContext, parameters: ErrorsParameters) -> ErrorsAnswer:
    """Group the exceptions in the range. Each counts once, even if its span was sampled."""
    where = await build_span_filter(context.reader, parameters.range, service=parameters.service, q=parameters.q)
    _, step = align_to_step(parameters.range, parameters.step, default_points=_DEFAULT_POINTS)
    rows = await read_groups(context, ERRORS_SQL, where, step=step, limit=parameters.limit)
    resources = await read_resources(context, {resource_id for row in rows for resource_id in row["resources"]})
    total, exceptions = (rows[0]["total"], rows[0]["exceptions"]) if rows else (0, 0)
    return ErrorsAnswer(
        groups=[_group(row, resources) for row in rows],
        total=total,
        exceptions=exceptions,
        step_ns=step,
        meta=await context.reader.meta(
            truncated=total > len(rows), kept_from=context.spans_missing_before(parameters.range.start)
        ),
    )


def _group(row: dict[str, Any], resources: Mapping[int, StoredResource]) -> ErrorGroup:
    versions = {
        version
        for resource_id in row["resources"]
        for key, version in resources[resource_id].attributes.pairs
        if key == "service.version" and version
    }
    counts = [ErrorCount(t=str(start), count=count) for start, count in sorted(row["by_step"].items())]
    return ErrorGroup(**row, versions=sorted(versions), counts=counts)


async def read_groups(context: RequestContext, statement: str, where: SpanFilter, **more: int) -> list[dict[str, Any]]:
    """Query groups of exceptions. If one has no message, repeat this with the status messages of calling spans."""
    parameters = {**where.parameters, "variable": _VARIABLE, "python": _PYTHON, "others": _OTHERS, **more}
    rows = await context.reader.rows(statement % exceptions_sql(where), parameters)
    if all(row["message"] for row in rows):
        return rows
    return await context.reader.rows(statement % exceptions_sql(where, with_callers=True), parameters)
