"""Methods of Jaeger's gRPC service `jaeger.api_v3.QueryService`. Each yields encoded protobuf messages."""

from collections.abc import AsyncIterator, Callable
from typing import Any

from google.protobuf.duration_pb2 import Duration
from google.protobuf.json_format import ParseDict
from google.protobuf.message import Message
from google.protobuf.timestamp_pb2 import Timestamp
from google.protobuf.unknown_fields import UnknownFieldSet
from pydantic import BaseModel
from spanhouse_access.roles import Action

from spanhouse_query.compat.jaeger.answers import (
    DependenciesResponse,
    FindTraceSummariesResponse,
    GetOperationsResponse,
    GetServicesResponse,
)
from spanhouse_query.compat.jaeger.catalogue import service_dependencies, service_names, service_operations
from spanhouse_query.compat.jaeger.links import choose_encoder
from spanhouse_query.compat.jaeger.messages import message_type
from spanhouse_query.compat.jaeger.parameters import DEFAULT_TRACES, MAX_TRACES, FindTracesParameters, TraceParameters
from spanhouse_query.compat.jaeger.search import find_extents, find_summaries, locate_requested_traces
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import pad_trace_id
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.time_range import MAX_INT64, TimeRange
from spanhouse_query.traces.extent import NO_TRACES, missing_trace
from spanhouse_query.traces.otlp import stream_protobuf
from spanhouse_query.traces.otlp_protobuf import encode_protobuf

# Clients accept messages of up to 4 MiB by default.
_PART_BYTES = 1 << 20


async def _get_services(context: RequestContext, request: Any) -> AsyncIterator[bytes]:
    yield _encode(GetServicesResponse(services=await service_names(context)))


async def _get_operations(context: RequestContext, request: Any) -> AsyncIterator[bytes]:
    operations = await service_operations(context, request.service, request.span_kind)
    yield _encode(GetOperationsResponse(operations=operations))


async def _get_dependencies(context: RequestContext, request: Any) -> AsyncIterator[bytes]:
    dependencies = await service_dependencies(context, _time_range(request.start_time, request.end_time))
    yield _encode(DependenciesResponse(dependencies=dependencies))


def parse_trace_request(request: Any) -> TraceParameters:
    try:
        return TraceParameters(trace_id=pad_trace_id(request.trace_id), raw=request.raw_traces)
    except ValueError as error:
        raise invalid_parameter("trace_id", f"trace_id: {error}") from None


async def _get_trace(context: RequestContext, parameters: TraceParameters) -> AsyncIterator[bytes]:
    traces = await locate_requested_traces(context, [parameters.trace_id])
    if not traces:
        raise missing_trace(context.reader)
    encoder = choose_encoder(encode_protobuf, is_raw=parameters.raw)
    async for part in stream_protobuf(context, traces[0], part_bytes=_PART_BYTES, encoder=encoder):
        yield part


async def _find_traces(context: RequestContext, request: Any) -> AsyncIterator[bytes]:
    if traces := await find_extents(context, _query(request.query)):
        encoder = choose_encoder(encode_protobuf, is_raw=request.query.raw_traces)
        async for part in stream_protobuf(context, sum(traces, NO_TRACES), part_bytes=_PART_BYTES, encoder=encoder):
            yield part


async def _find_trace_summaries(context: RequestContext, request: Any) -> AsyncIterator[bytes]:
    yield _encode(FindTraceSummariesResponse(summaries=await find_summaries(context, _query(request.query))))


METHODS: dict[str, tuple[Action, Callable[[RequestContext, Any], AsyncIterator[bytes]]]] = {
    "GetServices": (Action.READ, _get_services),
    "GetOperations": (Action.READ, _get_operations),
    "GetDependencies": (Action.READ, _get_dependencies),
    "GetTrace": (Action.READ, _get_trace),
    "FindTraces": (Action.READ, _find_traces),
    "FindTraceSummaries": (Action.READ, _find_trace_summaries),
}


def _encode(answer: BaseModel) -> bytes:
    """Convert an answer of Jaeger's HTTP API to the protobuf message of the same name."""
    message: Message = message_type(type(answer).__name__)()
    return ParseDict(answer.model_dump(), message).SerializeToString()


def _query(parameters: Any) -> FindTracesParameters:
    if len(UnknownFieldSet(parameters)):
        raise invalid_parameter("query", "query: structured filters and pagination are not supported")
    if not 0 <= parameters.search_depth <= MAX_TRACES:
        raise invalid_parameter("search_depth", f"search_depth: allowed are 1 to {MAX_TRACES}")
    time_range = _time_range(parameters.start_time_min, parameters.start_time_max)
    return FindTracesParameters.model_construct(
        service=parameters.service_name,
        operation=parameters.operation_name or None,
        attributes=parameters.attributes,
        start=time_range.start,
        end=time_range.end,
        min_duration=_nanoseconds("duration_min", parameters.duration_min),
        max_duration=_nanoseconds("duration_max", parameters.duration_max),
        limit=parameters.search_depth or DEFAULT_TRACES,
    )


def _time_range(start: Timestamp, end: Timestamp) -> TimeRange:
    """Return the time range of a gRPC request. Raises Problem (400) for a missing time, which reads as 1970."""
    first, last = _nanoseconds("start_time", start), _nanoseconds("end_time", end)
    if first >= last:
        raise invalid_parameter("start_time", "a start and a later end of the time range are required")
    return TimeRange(first, last)


def _nanoseconds(name: str, value: Timestamp | Duration) -> int:
    """Convert a time or duration to nanoseconds of at most 64 bits. Raises Problem (400) if it is negative."""
    try:
        nanoseconds = value.ToNanoseconds()
    except ValueError as error:
        raise invalid_parameter(name, f"{name}: {error}") from None
    if nanoseconds < 0:
        raise invalid_parameter(name, f"{name}: must not be negative")
    return min(nanoseconds, MAX_INT64)
