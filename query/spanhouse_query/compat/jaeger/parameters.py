"""Parameters of Jaeger's HTTP API. Those of version 3 differ from those of version 1 only in their names."""

from typing import Annotated, Any

import orjson
from pydantic import AfterValidator, BeforeValidator, Field, WithJsonSchema
from spanhouse_runtime.units import MINUTE_NS, round_up

from spanhouse_query.http_api.parameters import Duration, Instant, Parameters, TraceSpansParameters, UnpaddedTraceId

MAX_TRACES = 1500
"""Traces of an answer. It is the largest limit that users can choose on Jaeger's page."""

DEFAULT_TRACES = 100


def _tag(value: Any) -> dict[str, str]:
    key, colon, text = str(value).partition(":")
    if not colon:
        raise ValueError("expected key:value")
    return {key: text}


def _tags(value: Any) -> dict[str, str]:
    try:
        tags = orjson.loads(str(value))
    except ValueError:
        tags = None
    if not isinstance(tags, dict) or not all(isinstance(text, str) for text in tags.values()):
        raise ValueError('expected a JSON object of strings, such as {"http.response.status_code":"500"}')
    return tags


Tag = Annotated[
    dict[str, str], BeforeValidator(_tag), WithJsonSchema({"type": "string", "examples": ["http.route:/cart"]})
]
Tags = Annotated[
    dict[str, str], BeforeValidator(_tags), WithJsonSchema({"type": "string", "examples": ['{"error":"true"}']})
]
Limit = Annotated[
    int,
    Field(ge=0, le=MAX_TRACES, description="Maximum number of traces, the most recent ones; 0: the default."),
    AfterValidator(lambda limit: limit or DEFAULT_TRACES),
]
_ATTRIBUTES = "Attributes of the span, its resource, scope, events or links."
_RAW = "Whether to keep links without valid ids."


class TraceParameters(TraceSpansParameters):
    trace_id: UnpaddedTraceId
    raw: bool = Field(False, description=_RAW)


class GetTraceParameters(TraceSpansParameters):
    trace_id: UnpaddedTraceId
    raw: bool = Field(False, alias="rawTraces", description=_RAW)


class OfServiceParameters(Parameters):
    service: str = Field(description="Name of the service.")


class OperationsParameters(OfServiceParameters):
    spanKind: str = Field("", description="internal, server, client, producer or consumer.")


class TracesParameters(Parameters):
    """A search for traces in which one span satisfies all conditions. If there are ids, the conditions are ignored."""

    service: str = Field("", description="Service of the span; required without ids.")
    operation: str | None = Field(None, description="Name of the span.")
    tag: list[Tag] = Field(
        [], description="An attribute as key:value, of the span, its resource, scope, events or links."
    )
    tags: list[Tags] = Field([], description=_ATTRIBUTES)
    start: Instant = Field("now-2d", validate_default=True, description="Start of the time range, unix microseconds.")
    end: Instant = Field("now", validate_default=True, description="End of the time range, unix microseconds.")
    minDuration: Duration | None = Field(None, description="Minimum duration of the span.")
    maxDuration: Duration | None = Field(None, description="Maximum duration of the span.")
    limit: Limit = DEFAULT_TRACES
    traceID: list[UnpaddedTraceId] = Field([], description="Ids of traces.")
    raw: bool = Field(False, description=_RAW)

    @property
    def only_traces(self) -> tuple[str, ...]:
        return tuple(self.traceID)

    @property
    def reads_until(self) -> int:
        return self.end


class DependenciesParameters(Parameters):
    service: str = Field("", description="Only calls from and to this service.")
    endTs: Instant = Field("now", validate_default=True, description="End of the time range, unix milliseconds.")
    lookback: int = Field(86_400_000, gt=0, le=1 << 40, description="Length of the time range in milliseconds.")

    @property
    def reads_until(self) -> int:
        return round_up(self.endTs, MINUTE_NS)


class QueryParameters(Parameters):
    """What the searches for traces and for spans have in common."""

    start: Instant = Field(alias="query.startTimeMin", description="Start of the time range.")
    end: Instant = Field(alias="query.startTimeMax", description="End of the time range.")
    filter: str = Field("", alias="query.filter", description="A structured filter of Jaeger, as JSON.")

    @property
    def reads_until(self) -> int:
        return self.end


class FindSpansParameters(QueryParameters):
    """A search for spans that start in a time range."""

    page_size: int = Field(
        DEFAULT_TRACES, alias="query.pagination.pageSize", ge=0, description="Maximum number of spans; 0: the default."
    )
    page_token: str = Field("", alias="query.pagination.pageToken", description="`nextPageToken` of the previous page.")
    order_by: str = Field("", alias="query.orderBy", description="Not supported.")


class FindTracesParameters(QueryParameters):
    """A search for traces in which one span satisfies all conditions."""

    unsupported = ("query.pagination.pageSize", "query.pagination.pageToken")
    service: str = Field("", alias="query.serviceName", description="Service of the span.")
    operation: str | None = Field(None, alias="query.operationName", description="Name of the span.")
    attributes: Tags = Field({}, alias="query.attributes", description=_ATTRIBUTES)
    min_duration: Duration | None = Field(None, alias="query.durationMin", description="Minimum duration of the span.")
    max_duration: Duration | None = Field(None, alias="query.durationMax", description="Maximum duration of the span.")
    limit: Limit = Field(DEFAULT_TRACES, alias="query.searchDepth")
    raw: bool = Field(False, alias="query.rawTraces", description=_RAW)


class TimesParameters(Parameters):
    startTime: Instant = Field("now-1d", validate_default=True, description="Start of the time range.")
    endTime: Instant = Field("now", validate_default=True, description="End of the time range.")
