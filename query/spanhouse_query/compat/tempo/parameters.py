"""Parameters of Tempo's API. Times are unix seconds, or in any other format that Spanhouse's own API accepts."""

import re
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, ValidationInfo, WithJsonSchema, field_validator, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import HOUR_NS

from spanhouse_query.http_api.parameters import Duration, Instant, Parameters, TraceSpansParameters, UnpaddedTraceId
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

MAX_SPANS = 100
"""Spans of a spanset. An answer with the maximum of 1,000 traces then has 100,000 spans."""

_PAIR = re.compile(r'([^\s="]+)=(?:"((?:[^"\\]|\\.)*)"|([^\s"]*))(?:\s+|$)')


def _logfmt(value: Any) -> tuple[tuple[str, str], ...]:
    """Parse text in the format logfmt, such as `key=value other="two words"`."""
    tags = []
    text, position = str(value).strip(), 0
    while position < len(text):
        match = _PAIR.match(text, position)
        if match is None:
            raise ValueError(f'expected key=value or key="two words" at position {position}')
        tag_value = match[3] if match[2] is None else re.sub(r"\\(.)", r"\1", match[2])
        tags.append((match[1], tag_value))
        position = match.end()
    return tuple(tags)


def _step(value: Any) -> int:
    text = str(value)
    return parse_duration_ns(f"{text}s" if re.fullmatch(r"[0-9.]+", text) else text)


Tags = Annotated[
    tuple[tuple[str, str], ...],
    BeforeValidator(_logfmt),
    WithJsonSchema({"type": "string", "examples": ["service.name=cart"]}),
]
Step = Annotated[int, BeforeValidator(_step), WithJsonSchema({"type": "string", "examples": ["30s", "30"]})]
_SELECTION = Field(None, description="Only of spans that this query selects. Incomplete conditions are left out.")


class WithinParameters(Parameters):
    """A time range, by default the last hour."""

    start: Instant | None = Field(None, description="Start of the time range; by default an hour before its end.")
    end: Instant = Field("now", validate_default=True, description="End of the time range.")

    @model_validator(mode="after")
    def _check_order(self) -> WithinParameters:
        if self.range.start >= self.range.end:
            raise PydanticCustomError("range", "start must be before end", {"parameter": "start"})
        return self

    @property
    def range(self) -> TimeRange:
        end = min(self.end, MAX_STORED_TIME)
        return TimeRange(max(0, end - self._length) if self.start is None else self.start, end)

    @property
    def earliest(self) -> int:
        return self.range.start

    @property
    def latest(self) -> int:
        return self.range.end

    @property
    def _length(self) -> int:
        return HOUR_NS


class SinceParameters(WithinParameters):
    since: Duration = Field(
        "1h", validate_default=True, description="Without `start`, the time before `end` or now, whichever is earlier."
    )

    @field_validator("since")
    @classmethod
    def _count_from_now(cls, since: int, info: ValidationInfo) -> int:
        """As in Tempo and Loki, the part of the range that is in the future does not count."""
        future: int = min(info.data.get("end", 0), MAX_STORED_TIME) - (info.context or {})["now"]
        return since + max(0, future)

    @property
    def _length(self) -> int:
        return self.since


class TraceParameters(TraceSpansParameters):
    """A trace. Parameters such as `start` and `mode` only tell Tempo where to look, so it is always whole."""

    unsupported = ("q", "span_pruning")
    trace_id: UnpaddedTraceId


class SearchParameters(WithinParameters):
    """A search by TraceQL, and by the older parameters `tags`, `minDuration` and `maxDuration`."""

    q: str | None = Field(
        None,
        description="A query in TraceQL. Its `=~` has to match the whole value, unlike that of filters in /api/v1.",
        examples=["{ status = error }"],
    )
    tags: Tags = Field((), description="Attributes with their values; of some, such as service.name, a part will do.")
    minDuration: Duration | None = Field(None, description="Minimum duration of the trace.")
    maxDuration: Duration | None = Field(None, description="Maximum duration of the trace.")
    limit: int = Field(20, ge=1, le=1000, description="Maximum number of traces. The most recent ones are returned.")
    spss: int = Field(
        3,
        ge=0,
        le=MAX_SPANS,
        description=f"Maximum number of spans in each set, the earliest ones; 0 for {MAX_SPANS}. With by() it is lower "
        "for many sets.",
    )

    @model_validator(mode="after")
    def _warn_of_repeated_tags(self) -> Self:
        if len(set(self.tags)) > len(dict(self.tags)):
            self.warnings.append("tags has several values for one name, of which only the last has an effect")
        return self


class TagsParameters(WithinParameters):
    scope: Literal["span", "resource", "event", "link", "instrumentation", "intrinsic", "none"] = Field(
        "none", description="Scope of the attributes; none for all."
    )
    q: str | None = _SELECTION
    limit: int = Field(5000, ge=1, le=100_000, description="Maximum number of names in each scope.")


class ValuesParameters(WithinParameters):
    tag: str = Field(description="Its name in TraceQL, such as resource.service.name or status.")
    q: str | None = _SELECTION
    limit: int = Field(5000, ge=1, le=100_000, description="Maximum number of values, those of the most spans.")


class InstantParameters(SinceParameters):
    q: str = Field(description="A query in TraceQL that ends in a metric.", examples=["{ } | rate() by (name)"])
    query: str | None = Field(None, description="Alias of `q`, which has priority.")

    @model_validator(mode="before")
    @classmethod
    def _read_alias(cls, values: dict[str, Any]) -> dict[str, Any]:
        return {"q": values["query"], **values} if "query" in values else values


class RangeParameters(InstantParameters):
    unsupported = ("instant",)
    maxSeries: int = Field(0, ge=0, description="Maximum number of series; 0 for the limit of the service.")
    step: Step | None = Field(None, description="Distance between points: a duration, or seconds.")
    exemplars: int = Field(100, ge=0, description="Maximum number of exemplars.")
