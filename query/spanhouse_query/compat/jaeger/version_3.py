"""Endpoints of Jaeger's HTTP API, version 3. Traces are in OTLP, other data as the messages of Jaeger's gRPC API."""

from collections.abc import Sequence
from functools import partial

from starlette.responses import Response

from spanhouse_query.compat.jaeger.answers import (
    DependenciesResponse,
    FilterCapabilities,
    FindTraceSummariesResponse,
    GatewayRefusal,
    GetCapabilitiesResponse,
    GetOperationsResponse,
    GetServicesResponse,
    SearchCapabilities,
)
from spanhouse_query.compat.jaeger.app import jaeger_endpoint
from spanhouse_query.compat.jaeger.catalogue import service_dependencies, service_names, service_operations
from spanhouse_query.compat.jaeger.links import choose_encoder
from spanhouse_query.compat.jaeger.parameters import (
    FindTracesParameters,
    GetTraceParameters,
    OperationsParameters,
    TimesParameters,
)
from spanhouse_query.compat.jaeger.search import find_extents, find_summaries, locate_requested_traces
from spanhouse_query.compat.jaeger.spans import jaeger_find_spans
from spanhouse_query.compat.jaeger.structured_filter import LEVELS, OPERATORS
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.http_api.streaming import stream_response, wrap_in_object
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.extent import NO_TRACES, TraceExtent, missing_trace
from spanhouse_query.traces.otlp import stream_json
from spanhouse_query.traces.otlp_json import encode_json


async def jaeger_get_services(context: RequestContext, _: NoParameters) -> GetServicesResponse:
    return GetServicesResponse(services=await service_names(context))


async def jaeger_get_operations(context: RequestContext, parameters: OperationsParameters) -> GetOperationsResponse:
    operations = await service_operations(context, parameters.service, parameters.spanKind)
    return GetOperationsResponse(operations=operations)


async def jaeger_get_dependencies(context: RequestContext, parameters: TimesParameters) -> DependenciesResponse:
    time_range = TimeRange(parameters.startTime, parameters.endTime)
    return DependenciesResponse(dependencies=await service_dependencies(context, time_range))


async def jaeger_get_capabilities(context: RequestContext, _: NoParameters) -> GetCapabilitiesResponse:
    filters = FilterCapabilities(levels=list(LEVELS), operators=list(OPERATORS))
    return GetCapabilitiesResponse(search=SearchCapabilities(filter=filters))


async def jaeger_get_trace(context: RequestContext, parameters: GetTraceParameters) -> Response:
    traces = await locate_requested_traces(context, [parameters.trace_id])
    if not traces:
        raise missing_trace(context.reader, "No traces found")
    return await _traces(context, traces, is_raw=parameters.raw)


async def jaeger_find_traces(context: RequestContext, parameters: FindTracesParameters) -> Response:
    return await _traces(context, await find_extents(context, parameters), is_raw=parameters.raw)


async def jaeger_find_trace_summaries(
    context: RequestContext, parameters: FindTracesParameters
) -> FindTraceSummariesResponse:
    return FindTraceSummariesResponse(summaries=await find_summaries(context, parameters))


async def _traces(context: RequestContext, traces: Sequence[TraceExtent], *, is_raw: bool) -> Response:
    """Return the spans of all traces in one list, as OTLP does not separate traces. Raises Problem (404) for none."""
    if not traces:
        raise missing_trace(context.reader) if context.reader.is_incomplete else not_found("No traces found")
    document = stream_json(context, sum(traces, NO_TRACES), encoder=choose_encoder(encode_json, is_raw=is_raw))
    return await stream_response(wrap_in_object("result", document))


_TRACES = {
    "type": "object",
    "required": ["result"],
    "properties": {"result": {"type": "object", "properties": {"resourceSpans": {"type": "array"}}}},
}
_SPANS = {
    "type": "object",
    "required": ["result"],
    "properties": {
        "result": {"type": "object", "properties": {"spans": {"type": "object"}, "nextPageToken": {"type": "string"}}}
    },
}
_endpoint = partial(jaeger_endpoint, prefix="/api/v3", error_model=GatewayRefusal)
_traces_endpoint = partial(_endpoint, media_types={"application/json": _TRACES}, error_statuses=(404,))
ENDPOINTS = [
    _endpoint("GET /services", jaeger_get_services, "Jaeger 3: services"),
    _endpoint("GET /operations", jaeger_get_operations, "Jaeger 3: operations of a service"),
    _endpoint("GET /dependencies", jaeger_get_dependencies, "Jaeger 3: calls between services"),
    _endpoint("GET /capabilities", jaeger_get_capabilities, "Jaeger 3: what it can do"),
    _traces_endpoint("GET /traces", jaeger_find_traces, "Jaeger 3: a search, with whole traces"),
    _endpoint("GET /trace-summaries", jaeger_find_trace_summaries, "Jaeger 3: a search, without spans"),
    _endpoint(
        "GET /spans", jaeger_find_spans, "Jaeger 3: a search for spans", media_types={"application/json": _SPANS}
    ),
    _traces_endpoint("GET /traces/{trace_id}", jaeger_get_trace, "Jaeger 3: one trace"),
]
