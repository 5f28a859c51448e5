"""Endpoints of Jaeger's API, version 1, which Jaeger's web page and Grafana's data source use."""

from collections.abc import AsyncIterator, Sequence
from functools import partial

import orjson
from starlette.responses import Response

from spanhouse_query.compat.jaeger.answers import JaegerDependencies, JaegerNames, JaegerOperations, JaegerRefusal
from spanhouse_query.compat.jaeger.app import jaeger_endpoint
from spanhouse_query.compat.jaeger.catalogue import service_dependencies, service_names, service_operations
from spanhouse_query.compat.jaeger.parameters import (
    DependenciesParameters,
    FindTracesParameters,
    OfServiceParameters,
    OperationsParameters,
    TraceParameters,
    TracesParameters,
)
from spanhouse_query.compat.jaeger.search import find_extents, locate_requested_traces
from spanhouse_query.compat.jaeger.traces import traces_json
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.http_api.streaming import stream_response
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.extent import TraceExtent, missing_trace


async def jaeger_services(context: RequestContext, _: NoParameters) -> JaegerNames:
    names = await service_names(context)
    return JaegerNames(data=names, total=len(names))


async def jaeger_operation_names(context: RequestContext, parameters: OfServiceParameters) -> JaegerNames:
    names = sorted({operation.name for operation in await service_operations(context, parameters.service)})
    return JaegerNames(data=names, total=len(names))


async def jaeger_operations(context: RequestContext, parameters: OperationsParameters) -> JaegerOperations:
    operations = await service_operations(context, parameters.service, parameters.spanKind)
    return JaegerOperations(data=operations, total=len(operations))


async def jaeger_dependencies(context: RequestContext, parameters: DependenciesParameters) -> JaegerDependencies:
    start = max(0, parameters.endTs - parameters.lookback * 1_000_000)
    edges = await service_dependencies(context, TimeRange(start, parameters.endTs))
    return JaegerDependencies(data=[edge for edge in edges if parameters.service in ("", edge.parent, edge.child)])


async def jaeger_trace(context: RequestContext, parameters: TraceParameters) -> Response:
    traces = await locate_requested_traces(context, [parameters.trace_id])
    if not traces:
        raise missing_trace(context.reader)
    return await _traces(context, traces, is_raw=parameters.raw)


async def jaeger_traces(context: RequestContext, parameters: TracesParameters) -> Response:
    """Answer with the traces of the given ids, or search if there are none."""
    if trace_ids := list(dict.fromkeys(parameters.traceID)):
        traces = await locate_requested_traces(context, trace_ids)
        stored_ids = {trace_id for trace in traces for trace_id in trace.trace_ids}
        missing_ids = [trace_id for trace_id in trace_ids if trace_id not in stored_ids]
        return await _traces(context, traces, missing_ids, is_raw=parameters.raw)
    if not parameters.service:
        raise invalid_parameter("service", "parameter 'service' is required")
    query = FindTracesParameters.model_construct(
        service=parameters.service,
        operation=parameters.operation,
        attributes={key: value for tags in (*parameters.tag, *parameters.tags) for key, value in tags.items()},
        start=parameters.start,
        end=parameters.end,
        min_duration=parameters.minDuration,
        max_duration=parameters.maxDuration,
        limit=parameters.limit,
    )
    return await _traces(context, await find_extents(context, query), is_raw=parameters.raw)


async def _traces(
    context: RequestContext, traces: Sequence[TraceExtent], missing_ids: Sequence[str] = (), *, is_raw: bool
) -> Response:
    errors = [{"msg": "trace not found", "traceID": trace_id} for trace_id in missing_ids]
    if not traces:  # some clients discard the data of an answer with errors
        errors += [{"msg": warning} for warning in context.reader.warnings]
    return await stream_response(_envelope(traces_json(context, traces, is_raw=is_raw), len(traces), errors))


async def _envelope(traces: AsyncIterator[bytes], total: int, errors: list[dict[str, str]]) -> AsyncIterator[bytes]:
    start = b'{"data":['
    async for text in traces:
        yield start + text
        start = b""
    yield start + b'],"total":%d,"limit":0,"offset":0,"errors":%b}' % (total, orjson.dumps(errors or None))


_TRACES = {"application/json": {"type": "object", "required": ["data", "errors"]}}
_endpoint = partial(jaeger_endpoint, prefix="/api", error_model=JaegerRefusal)
ENDPOINTS = [
    _endpoint("GET /services", jaeger_services, "Jaeger: services"),
    _endpoint(
        "GET /services/{service:path}/operations",
        jaeger_operation_names,
        "Jaeger: names of a service's spans",
        error_statuses=(),
    ),
    _endpoint("GET /operations", jaeger_operations, "Jaeger: operations of a service"),
    _endpoint("GET /dependencies", jaeger_dependencies, "Jaeger: calls between services"),
    _endpoint("GET /traces", jaeger_traces, "Jaeger: a search, with whole traces", media_types=_TRACES),
    _endpoint("GET /traces/{trace_id}", jaeger_trace, "Jaeger: one trace", media_types=_TRACES),
]
