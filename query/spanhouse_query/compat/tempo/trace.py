"""Endpoints of Tempo's API that return a trace by its id, in OTLP."""

import base64
from collections.abc import AsyncIterator, Sequence
from typing import Any

import orjson
from spanhouse_runtime.varint import encode_varint
from starlette.responses import Response

from spanhouse_query.compat.tempo.parameters import TraceParameters
from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.streaming import stream_response, wrap_in_object
from spanhouse_query.traces.extent import TraceExtent, locate_traces, missing_trace
from spanhouse_query.traces.otlp import stream_json, stream_json_array, stream_protobuf
from spanhouse_query.traces.otlp_json import encode_json
from spanhouse_query.traces.resources import ResourceGroup
from spanhouse_query.traces.trace import JSON, negotiate_media_type

# Field 1 of TraceByIDResponse, a message.
_TRACE_FIELD = b"\x0a"


async def tempo_trace(context: RequestContext, parameters: TraceParameters) -> Response:
    extent, media_type = await _extent(context, parameters)
    return await stream_response((_trace_json if media_type == JSON else stream_protobuf)(context, extent), media_type)


async def tempo_trace_v2(context: RequestContext, parameters: TraceParameters) -> Response:
    """Answer with the trace inside a TraceByIDResponse."""
    extent, media_type = await _extent(context, parameters)
    if media_type == JSON:
        body = wrap_in_object("trace", stream_json(context, extent))
    else:
        body = _trace_by_id_response(stream_protobuf(context, extent))
    return await stream_response(body, media_type)


async def _extent(context: RequestContext, parameters: TraceParameters) -> tuple[TraceExtent, str]:
    """Return where the requested trace is stored, and the accepted media type. Raises Problem (404) without a trace."""
    media_type = negotiate_media_type(context.accept)
    trace_extents = await locate_traces(context.reader, [parameters.trace_id])
    if not trace_extents:
        raise missing_trace(context.reader)
    return trace_extents[0], media_type


async def _trace_by_id_response(parts: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    """Yield a trace as Tempo's message TraceByIDResponse. Readers merge its field `trace`, which is repeated."""
    async for part in parts:
        yield _TRACE_FIELD + encode_varint(len(part)) + part


def _trace_json(context: RequestContext, extent: TraceExtent) -> AsyncIterator[bytes]:
    return wrap_in_object("batches", stream_json_array(_encode_batches, context, extent))


def _encode_batches(groups: Sequence[ResourceGroup]) -> bytes:
    batches = orjson.loads(b"[%b]" % encode_json(groups))
    for batch in batches:
        for scope in batch["scopeSpans"]:
            for span in scope["spans"]:
                _convert_span(span)
    return orjson.dumps(batches)[1:-1]


def _convert_span(span: dict[str, Any]) -> None:
    """Change a span from the JSON of OTLP to that of protobuf, which has ids in base64 and names for enums."""
    for owner in (span, *span.get("links", ())):
        for key in owner.keys() & {"traceId", "spanId", "parentSpanId"}:
            owner[key] = base64.b64encode(bytes.fromhex(owner[key])).decode()
    if "kind" in span:
        span["kind"] = f"SPAN_KIND_{KINDS[span['kind']].upper()}"
    status = span.setdefault("status", {})
    if "code" in status:
        status["code"] = f"STATUS_CODE_{STATUSES[status['code']].upper()}"
