"""Response models of Jaeger's API. Those of version 3 are also the messages of its gRPC API."""

from typing import Literal

from pydantic import BaseModel, Field


class JaegerError(BaseModel):
    """An error with its HTTP status."""

    code: int = Field(description="The status of the answer.")
    msg: str


class Envelope(BaseModel):
    """Members that all answers of version 1 have beside their data. Only `total` has a meaning."""

    total: int = 0
    limit: Literal[0] = 0
    offset: Literal[0] = 0
    errors: None = None


class JaegerRefusal(BaseModel):
    """An error in the envelope of version 1."""

    data: None = None
    total: Literal[0] = 0
    limit: Literal[0] = 0
    offset: Literal[0] = 0
    errors: list[JaegerError]


class JaegerNames(Envelope):
    """Names of services or operations."""

    data: list[str]


class JaegerOperation(BaseModel):
    """Spans of one name and kind."""

    name: str
    spanKind: str = Field(description="Empty for the kind unspecified.")


class JaegerOperations(Envelope):
    """Operations of a service."""

    data: list[JaegerOperation]


class JaegerDependency(BaseModel):
    """Calls from a service to another one, or to a database, a queue or a host that sends no spans."""

    parent: str
    child: str
    callCount: int


class JaegerDependencies(Envelope):
    """Calls between services."""

    data: list[JaegerDependency]


class GatewayError(BaseModel):
    """An error with its HTTP status."""

    httpCode: int = Field(description="The status of the answer.")
    message: str


class GatewayRefusal(BaseModel):
    """An error of version 3, as Jaeger's HTTP gateway answers it."""

    error: GatewayError


class GetServicesResponse(BaseModel):
    """Names of all services."""

    services: list[str]


class GetOperationsResponse(BaseModel):
    """Operations of a service."""

    operations: list[JaegerOperation]


class DependenciesResponse(BaseModel):
    """Calls between services."""

    dependencies: list[JaegerDependency]


class JaegerServiceSummary(BaseModel):
    """Numbers of a service's spans in a trace."""

    name: str
    spanCount: int
    errorSpanCount: int = Field(description="Spans with the status error.")


class JaegerTraceSummary(BaseModel):
    """A trace without its spans. Instants are nanoseconds since 1970 as text."""

    traceId: str
    rootServiceName: str
    rootOperationName: str
    minStartTimeUnixNano: str
    maxEndTimeUnixNano: str
    spanCount: int
    errorSpanCount: int = Field(description="Spans with the status error.")
    orphanSpanCount: int = Field(description="Spans whose parent is missing.")
    services: list[JaegerServiceSummary] = Field(description="Sorted by name.")


class FindTraceSummariesResponse(BaseModel):
    """Summaries of the matching traces."""

    summaries: list[JaegerTraceSummary]


class FilterCapabilities(BaseModel):
    """What a structured filter can contain."""

    levels: list[str]
    operators: list[str]


class SearchCapabilities(BaseModel):
    """What a search can do: work without a service, require that one span satisfies all conditions, and list spans."""

    withoutServiceName: Literal[True] = True
    sameSpanConjunction: Literal[True] = True
    spanSearch: Literal[True] = True
    filter: FilterCapabilities


class GetCapabilitiesResponse(BaseModel):
    """Optional features of the API."""

    search: SearchCapabilities
