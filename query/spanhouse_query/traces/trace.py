"""Endpoint that returns one trace as OTLP or as columns."""

from collections.abc import Sequence
from typing import Any, Literal

import orjson
from pydantic import Field
from spanhouse_storage.semantics.span_columns import IS_ERROR
from starlette.responses import Response

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import LinkParameters, TraceSpansParameters
from spanhouse_query.http_api.problems import Problem, not_found
from spanhouse_query.http_api.streaming import stream_response
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.extent import CORRECTED_SPANS, TRUNCATED_SPANS, TraceExtent, locate_trace
from spanhouse_query.traces.merged_spans import MAX_MERGED_SPANS, needs_merging, read_spans
from spanhouse_query.traces.otlp import stream_json, stream_protobuf
from spanhouse_query.traces.shared_ids import has_shared_ids
from spanhouse_query.traces.span_ranges import (
    START,
    SpanPosition,
    SpanRange,
    find_page,
    find_span,
    format_cursor,
    range_condition,
)
from spanhouse_query.traces.stored_spans import StoredSpan

JSON = "application/json"
CORRECTED_HEADER = "Spanhouse-Corrected-Spans"
TRUNCATED_HEADER = "Spanhouse-Truncated-Spans"
CURSOR_HEADER = "Spanhouse-Cursor"
DAMAGE_HEADER = "Spanhouse-Damage"
PROTOBUF = ("application/x-protobuf", "application/protobuf")


class TraceParameters(TraceSpansParameters, LinkParameters):
    view: Literal["otlp", "columns"] = Field(
        "otlp",
        description="otlp: complete spans. columns: an array for each field that is needed to draw the trace, without "
        "attributes, events and links.",
    )
    span: str | None = Field(None, pattern="^[0-9a-fA-F]{16}$", description="Only the span with this id.")
    limit: int | None = Field(
        None,
        ge=1,
        le=1_000_000,
        description="Maximum number of spans on a page, sorted by start. The default is all spans.",
        examples=[10_000],
    )
    cursor: str | None = Field(None, description=f"Header {CURSOR_HEADER} of the previous page.")


async def trace(context: RequestContext, parameters: TraceParameters) -> Response:
    """Return the spans that have arrived so far. An error after the first chunk ends the response early."""
    media_type = negotiate_media_type(context.accept)
    extent = await locate_trace(context.reader, parameters.trace_id)
    page = await _find_page(context, parameters, extent)
    headers = {
        "Vary": "Accept",
        CORRECTED_HEADER: str(extent.corrected),
        TRUNCATED_HEADER: str(extent.truncated),
        **({DAMAGE_HEADER: damage.message} if (damage := context.reader.find_damage()) else {}),
        **({CURSOR_HEADER: format_cursor(page.until)} if page and page.until and not parameters.span else {}),
    }
    if parameters.view == "columns":
        return Response(await _read_merged_columns(context, extent, page), headers=headers, media_type=JSON)
    chunks = (stream_json if media_type == JSON else stream_protobuf)(context, extent, page)
    return await stream_response(chunks, media_type, headers)


async def _find_page(context: RequestContext, parameters: TraceParameters, extent: TraceExtent) -> SpanRange | None:
    """Return the range of spans that a request selects from a trace, or None for the whole trace."""
    if parameters.span:
        return await locate_span(context, extent, parameters.span)
    if parameters.limit is None and parameters.cursor is None:
        return None
    return await find_page(context.reader, extent, parameters.cursor, parameters.limit)


async def locate_span(context: RequestContext, extent: TraceExtent, span_id: str) -> SpanRange:
    """Return the range that contains only one span of a trace. Raises Problem (404)."""
    span = await _find_merged_span(context, extent, span_id)
    if span is None:
        raise not_found(f"trace {extent.trace_ids[0]} has no span {span_id}")
    return span


async def _find_merged_span(context: RequestContext, extent: TraceExtent, span_id: str) -> SpanRange | None:
    if not await needs_merging(context, extent):
        return await find_span(context.reader, extent, span_id)
    span = next((span for span in await read_spans(context, extent) if span.span_id == span_id.lower()), None)
    # The end of the range sorts after this id, and before all greater ones.
    return span and SpanRange(SpanPosition(span.start, span.span_id), SpanPosition(span.start, span.span_id + "0"), 1)


def negotiate_media_type(accept: str) -> str:
    """Return the first type in an Accept header in which a trace is available. Weights are ignored."""
    accepted_types = [entry.partition(";")[0].strip().lower() for entry in accept.split(",")]
    for media_type in accepted_types:
        if media_type in PROTOBUF:
            return media_type
        if media_type in (JSON, "application/*", "*/*", ""):
            return JSON
    raise Problem(
        406,
        "not-acceptable",
        "Not acceptable",
        f"a trace is not available as {accept}",
        parameter="Accept",
        allowed=[JSON, *PROTOBUF],
    )


COLUMNS_SQL = f"""
SELECT
    lower(hex(span_id)) AS id,
    if(parent_span_id = toFixedString('', 8), '', lower(hex(parent_span_id))) AS parent,
    service,
    name,
    kind::Int8 AS kind,
    status::Int8 AS status,
    toString({START}) AS start,
    duration AS duration_ns,
    {IS_ERROR}::UInt8 AS failed
FROM spans_v2
PREWHERE %s
ORDER BY {START}, span_id
"""

_SETTINGS: dict[str, str | int | float] = {
    "prefer_column_name_to_alias": 1,  # `failed` compares the column `status`, not its number
    "output_format_json_escape_forward_slashes": 0,
    "output_format_json_quote_64bit_integers": 0,
}

_TEXTS = {"type": "array", "items": {"type": "string"}}
_NUMBERS = {"type": "array", "items": {"type": "integer"}}
COLUMNS_SCHEMA = {
    "type": "object",
    "description": "With view=columns: arrays with one item for each span, sorted by start and id. kind and status "
    "are numbers as in OTLP. failed is 1 if the span has failed, by its status or its attributes.",
    "required": ["id", "parent", "service", "name", "kind", "status", "start", "duration_ns", "failed"],
    "properties": {
        **dict.fromkeys(("id", "parent", "service", "name", "start"), _TEXTS),
        **dict.fromkeys(("kind", "status", "duration_ns", "failed"), _NUMBERS),
    },
}


async def read_columns(reader: Reader, extent: TraceExtent, page: SpanRange | None = None) -> bytes:
    """Return the spans of a trace as JSON, with an array for each column such as `service`."""
    where, parameters = range_condition(extent, page)
    sql = extent.with_copies(COLUMNS_SQL % where)
    return await reader.raw(sql, output="JSONColumns", settings=_SETTINGS, **parameters)


async def _read_merged_columns(context: RequestContext, extent: TraceExtent, page: SpanRange | None) -> bytes:
    """Return the same as `read_columns`, from complete spans if some of them must be merged."""
    if page is None:
        columns = await read_columns(context.reader, extent)
        if extent.spans > MAX_MERGED_SPANS or not has_shared_ids(_span_ids(columns)):
            return columns
    elif not await needs_merging(context, extent):
        return await read_columns(context.reader, extent, page)
    return orjson.dumps(to_columns(await read_spans(context, extent, page)))


def to_columns(spans: Sequence[StoredSpan]) -> dict[str, Any]:
    return {
        "id": [span.span_id for span in spans],
        "parent": [span.parent_span_id for span in spans],
        **{name: [getattr(span, name) for span in spans] for name in ("service", "name", "kind", "status")},
        "start": [str(span.start) for span in spans],
        "duration_ns": [span.duration for span in spans],
        "failed": [int(span.is_error) for span in spans],
    }


def _span_ids(columns: bytes) -> list[str]:
    """Parse only the first column of the JSON."""
    ids: list[str] = orjson.loads(columns[columns.find(b"[") : columns.find(b"]") + 1] or b"[]")
    return ids


MEDIA_TYPES: dict[str, dict[str, Any]] = {
    JSON: {
        "anyOf": [
            {
                "type": "object",
                "required": ["resourceSpans"],
                "properties": {"resourceSpans": {"type": "array", "items": {"type": "object"}}},
            },
            COLUMNS_SCHEMA,
        ]
    },
    **{media_type: {"type": "string", "format": "binary"} for media_type in PROTOBUF},
}
RESPONSE_HEADERS = {
    CORRECTED_HEADER: CORRECTED_SPANS,
    TRUNCATED_HEADER: TRUNCATED_SPANS,
    CURSOR_HEADER: "Parameter `cursor` of the next page; missing on the last one.",
    DAMAGE_HEADER: "Set while spans may be missing, because files of the store are damaged.",
}
