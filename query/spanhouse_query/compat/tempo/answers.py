"""Response models of Tempo's API. They are protobuf messages as JSON, with 64-bit integers as text."""

from typing import Any, Literal, cast

from pydantic import BaseModel, Field

from spanhouse_query.filters.nested_values import NESTED_TYPES
from spanhouse_query.traces.otlp_json import to_json_value

type AnyValue = dict[Literal["stringValue", "intValue", "doubleValue", "boolValue", "arrayValue", "kvlistValue"], Any]


def any_value(typed_value: str) -> AnyValue:
    """Convert the value of a span's field or attribute to the JSON of Tempo's API.

    typed_value: the value as text, which begins with a letter for its type (see `filters.values`). If it is empty, the
    span lacks the attribute, and the result is the text "nil".
    """
    letter, text = typed_value[:1], typed_value[1:]
    if letter == "b":
        return {"boolValue": text == "true"}
    if letter == "d" and text not in ("nan", "inf", "-inf"):
        return {"doubleValue": float(text)}
    if letter in NESTED_TYPES:
        return cast("AnyValue", to_json_value(letter, text))
    return {"intValue": text} if letter == "i" else {"stringValue": text if typed_value else "nil"}


class TempoKeyValue(BaseModel):
    """An attribute."""

    key: str
    value: AnyValue = Field(description="One member, whose name is the type.")


class Inspected(BaseModel):
    """What the query read."""

    inspectedSpans: str = Field(description="Number of rows that the engine read.")


class TempoSpan(BaseModel):
    """A selected span, with the attributes that the query names."""

    spanID: str
    name: str
    startTimeUnixNano: str
    durationNanos: str
    attributes: list[TempoKeyValue]


class TempoSpanSet(BaseModel):
    """Selected spans of a trace: all of them, or a group with the same values of `by`."""

    spans: list[TempoSpan] = Field(description="The earliest spans, up to the limit.")
    matched: int = Field(description="Number of spans in the set.")
    attributes: list[TempoKeyValue] = Field(description="The values of `by`.")


class ServiceStats(BaseModel):
    """Numbers of all spans of a service in a trace, and of the failed ones."""

    spanCount: int
    errorCount: int


class TempoTrace(BaseModel):
    """A trace with selected spans."""

    traceID: str
    rootServiceName: str
    rootTraceName: str
    startTimeUnixNano: str
    durationMs: int
    spanSets: list[TempoSpanSet]
    serviceStats: dict[str, ServiceStats]


class TempoTraces(BaseModel):
    """The result of a search, the most recent traces first."""

    traces: list[TempoTrace]
    metrics: Inspected


class TagNames(BaseModel):
    """Names of attributes."""

    tagNames: list[str]


class TagScope(BaseModel):
    """Names of the attributes of one scope. The scope `intrinsic` has the fields of TraceQL."""

    name: str
    tags: list[str]


class TagScopes(BaseModel):
    """Names of attributes by scope."""

    scopes: list[TagScope]


class TagValues(BaseModel):
    """Values of an attribute, the most frequent first."""

    tagValues: list[str]


class TypedValue(BaseModel):
    """A value and its type: string, int, float, bool or keyword."""

    type: str
    value: str


class TypedValues(BaseModel):
    """Values of an attribute with their types."""

    tagValues: list[TypedValue]


class TempoSample(BaseModel):
    """A value at one time."""

    timestampMs: str
    value: float


class TempoExemplar(BaseModel):
    """A trace behind a point. The label `trace:id` has its id."""

    labels: list[TempoKeyValue]
    value: float
    timestampMs: str


class TempoSeries(BaseModel):
    """A series of values."""

    labels: list[TempoKeyValue]
    samples: list[TempoSample]
    exemplars: list[TempoExemplar]


class TempoInstant(BaseModel):
    """A series with a single value."""

    labels: list[TempoKeyValue]
    value: float


class MetricsAnswer(BaseModel):
    """Members that all answers with metrics have beside their series."""

    metrics: Inspected
    status: str | None = Field(None, description="PARTIAL if series are left out, or spans are expired or damaged.")
    message: str | None = Field(None, description="Explanation of a partial answer.")


class TempoSeriesAnswer(MetricsAnswer):
    """Values over time."""

    series: list[TempoSeries]


class TempoInstantAnswer(MetricsAnswer):
    """Values at one time."""

    series: list[TempoInstant]
