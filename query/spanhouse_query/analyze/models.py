"""The parameters and the response of an analysis."""

from typing import Annotated, Literal

from pydantic import Field

from spanhouse_query.filters.span_filter import SpanKind
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.parameters import DEFAULT_POINTS, Duration, RangeParameters
from spanhouse_query.store_access.check_spans import ChecksParameter
from spanhouse_query.store_access.reader import Meta, RangeAnswer

DEFAULT_MIN_PEOPLE = 5
MinPeople = Annotated[int, Field(ge=2, le=100, description="With `person`: the least number of people in a group.")]


class AnalyzeParameters(RangeParameters):
    signal: Literal["spans", "logs"] = Field("spans", description="Whether to analyze spans or log records.")
    service: str | None = Field(None, description="Service of the span or record.")
    q: str | None = Field(
        None,
        description="Filter as for /api/v1/traces or /api/v1/logs. One on whole traces selects all their spans.",
    )
    operation: str | None = Field(None, description="Only spans with this name.")
    kind: SpanKind | None = Field(None, description="Only spans of this kind.")
    spans: Literal["all", "entry"] = Field("all", description="entry: only requests.")
    checks: ChecksParameter = "false"
    traces: str | None = Field(None, description="Only log records of traces that match this filter on spans.")
    group_by: str = Field(
        "",
        description="Up to three fields or attributes, separated by commas. root.NAME is one of the root span, and "
        "trace.NAME the first value in the trace. attribute_key makes a group for each key of an attribute.",
        examples=["service,root.tenant.id"],
    )
    measure: list[str] = Field(
        ["count"],
        min_length=1,
        max_length=8,
        description="count, rate, error_ratio, bytes (on disk), distinct(NAME), or sum, avg, min, max or a percentile "
        "of duration, own_time or a numeric attribute. Repeat the parameter for each.",
        examples=[["p99(duration)"]],
    )
    sort: str | None = Field(
        None, description="The measure that orders the groups. The default is the first.", examples=["count"]
    )
    order: Literal["desc", "asc"] = Field("desc", description="Whether the greatest or the least value comes first.")
    limit: int = Field(10, ge=1, le=1000, description="Maximum number of groups. The others become one row.")
    series: Literal["false", "true"] = Field("false", description="true: also return the values of each step.")
    step: Duration | None = Field(
        None,
        description=f"Length of a step. It implies series=true. The default makes at most {DEFAULT_POINTS} steps.",
        examples=["1m"],
    )
    compare: Literal["false", "true"] = Field(
        "false", description="true: also return the values of the period of equal length before the range."
    )
    person: str | None = Field(
        None,
        description="The attribute that identifies a person. Groups of fewer than `min_people` are then left out, "
        "also of the total, and such steps are null.",
        examples=["trace.user.id"],
    )
    min_people: MinPeople = DEFAULT_MIN_PEOPLE

    @property
    def more_signals(self) -> tuple[str, ...]:
        return ("logs",) if self.signal == "logs" else ()


class AnalysisMeasure(Answer):
    """A requested measure."""

    name: str
    unit: Literal["ns", "/s", "ratio", "By", ""]
    is_estimate: bool = Field(
        description="True for bytes, if spans were sampled, or if an exact value needed too much data."
    )


class AnalysisRow(Answer):
    """The measures of a group, of all groups beyond the limit, or of all groups."""

    keys: list[str | None] = Field(description="The value of each name of `group_by`; null if it is missing.")
    literals: list[str | None] = Field(description="The keys as written in a filter; null also for lists and maps.")
    q: str | None = Field(description="The filter for this group; null if no filter selects it, or it is no group.")
    traces: str | None = Field(description="For log records, the part of that filter for the parameter `traces`.")
    n: int = Field(description="Number of stored spans or records from which the values come.")
    values: list[float | None] = Field(description="One for each measure; null without numbers, or if withheld.")
    series: list[list[float | None]] | None = Field(description="For each measure, the value of each step.")
    previous: list[float | None] | None = Field(description="The same as `values` for the previous period.")
    previous_series: list[list[float | None]] | None


class AnalyzeAnswer(Answer):
    """Measures by group."""

    group_by: list[str]
    measures: list[AnalysisMeasure]
    step_ns: int | None
    times: list[str] = Field(
        description="Start of each step, in nanoseconds since 1970. The range cuts the first and the last step."
    )
    groups: list[AnalysisRow]
    other: AnalysisRow | None = Field(description="The groups beyond the limit.")
    other_groups: int = Field(description="Number of these groups.")
    total: AnalysisRow
    previous_range: RangeAnswer | None
    min_people: int | None = Field(description="Values of fewer people are withheld; null without `person`.")
    meta: Meta
