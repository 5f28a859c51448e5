"""Types of request parameters, which define how parameters are parsed and how the OpenAPI document describes them."""

import re
from typing import Annotated, Any, ClassVar, Self

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PrivateAttr,
    ValidationInfo,
    WithJsonSchema,
    model_validator,
)
from pydantic_core import PydanticCustomError
from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS, ceil_div

from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.time_range import (
    DURATION_FORMATS,
    INSTANT_FORMATS,
    MAX_STORED_TIME,
    TimeRange,
    parse_instant,
)
from spanhouse_query.trace_ids import parse_trace_id, shorten_trace_id, strip_quotes

ENVIRONMENT_PARAMETER = "environment"
DEFAULT_POINTS = 120
MAX_POINTS = 11_000
_OTHER_FORMS = "UUIDs, X-Ray ids, headers such as traceparent, base64 and decimal ids work too"
_ROUND_STEPS = [
    seconds * SECOND_NS
    for seconds in (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 86400)
]


def _parse_instant(value: Any, info: ValidationInfo) -> int:
    return parse_instant(str(value), (info.context or {})["now"])


def _parse_trace_id_prefix(value: Any) -> str:
    text = strip_quotes(str(value)).lower()
    if re.fullmatch("[0-9a-f]{8,32}", text):
        return text
    if trace_id := parse_trace_id(str(value)):
        return shorten_trace_id(trace_id)
    raise ValueError(f"expected a trace id of 32 hexadecimal digits, or at least the first 8 of them; {_OTHER_FORMS}")


def pad_trace_id(value: Any) -> str:
    """Add leading zeros to a trace id, because some tools omit them. Raises ValueError for an invalid id."""
    text = parse_trace_id(str(value)) or strip_quotes(str(value)).lower()
    if not re.fullmatch("[0-9a-f]{1,32}", text):
        raise ValueError(f"expected a trace id of up to 32 hexadecimal digits; {_OTHER_FORMS}")
    return text.zfill(32)


Instant = Annotated[
    int,
    BeforeValidator(_parse_instant),
    WithJsonSchema({"type": "string", "examples": ["now-15m", "2026-01-31T12:00:00Z"], "description": INSTANT_FORMATS}),
]
Duration = Annotated[
    int,
    BeforeValidator(parse_duration_ns),
    WithJsonSchema({"type": "string", "examples": ["250ms", "1.5s"], "description": DURATION_FORMATS}),
]
TraceIdPrefix = Annotated[
    str,
    BeforeValidator(_parse_trace_id_prefix),
    WithJsonSchema({"type": "string", "description": f"8 to 32 hexadecimal digits; {_OTHER_FORMS}"}),
]
UnpaddedTraceId = Annotated[
    str,
    BeforeValidator(pad_trace_id),
    WithJsonSchema({"type": "string", "description": f"Up to 32 hexadecimal digits; {_OTHER_FORMS}"}),
]


class Parameters(BaseModel):
    """Base of all parameter models. Fields named in the endpoint's path come from there, others from the query."""

    # Built with the first request: building all models would take a tenth of the time to start.
    model_config = ConfigDict(extra="forbid", frozen=True, populate_by_name=False, defer_build=True)
    unsupported: ClassVar[tuple[str, ...]] = ()
    """Parameters of another product's API that would change its answer. They cause a warning, unless they are false."""
    _warnings: list[str] = PrivateAttr(default_factory=list)
    _environment: str | None = PrivateAttr(None)

    def select_environment(self, name: str | None) -> Self:
        self._environment = name or None
        return self

    @property
    def selected_environment(self) -> str | None:
        """Each GET request takes it. Handlers need not use it, because `Endpoint` gives it to their reader."""
        return self._environment

    @property
    def warnings(self) -> list[str]:
        """What the request asks for without an effect. Adapters add to this list."""
        return self._warnings

    @property
    def earliest(self) -> int | None:
        """The start of the time that the request asks about, if it names one."""
        return None

    @property
    def latest(self) -> int | None:
        """The end of that time."""
        return None

    @property
    def more_signals(self) -> tuple[str, ...]:
        """The signals that these values make the endpoint read, in addition to its own."""
        return ()

    @property
    def only_traces(self) -> tuple[str, ...]:
        """Whole bytes of the ids of traces, if the endpoint reads only their spans. It then waits for no other data."""
        return ()

    @property
    def reads_until(self) -> int | None:
        """A time from which on data does not matter, unless the handler waits for it with `RecentData`."""
        return None


class TraceSpansParameters(Parameters):
    """Base for endpoints that read nothing but the spans of one trace."""

    trace_id: TraceIdPrefix

    @property
    def only_traces(self) -> tuple[str, ...]:
        return (self.trace_id[: len(self.trace_id) // 2 * 2],)


class NoParameters(Parameters):
    pass


class LinkParameters(Parameters):
    """Parameters of endpoints that browsers open as a link or an EventSource, which cannot set headers."""

    tenant: str | None = Field(None, description="Alternative to the tenant header, which a link cannot send.")


class RangeParameters(Parameters):
    """Parameters `from` and `to`."""

    always_compares: ClassVar[bool] = False

    from_: Instant = Field("now-1h", alias="from", validate_default=True, description="Start of the time range.")
    to: Instant = Field("now", validate_default=True, description="End of the time range, exclusive; 2106 at most.")

    @model_validator(mode="after")
    def _check_order(self) -> RangeParameters:
        if self.from_ >= self.to:
            raise PydanticCustomError("range", "from must be earlier than to", {"parameter": "from"})
        if self.from_ >= MAX_STORED_TIME:
            raise PydanticCustomError("range", "from must be before 2106, the end of all data", {"parameter": "from"})
        return self

    @property
    def range(self) -> TimeRange:
        return TimeRange(self.from_, min(self.to, MAX_STORED_TIME))

    @property
    def earliest(self) -> int:
        return self.range.start

    @property
    def latest(self) -> int:
        return self.range.end

    @property
    def compares(self) -> bool:
        """Whether the answer may also depend on data of other times."""
        return self.always_compares or "compare" in self.model_fields_set


class WindowParameters(RangeParameters):
    """Parameters `from` and `to`, or alternatively `at` and `window`."""

    at: Instant | None = Field(
        None, description="Alternative to from and to: the end, exclusive, of a time range of length `window`."
    )
    window: Duration = Field(
        "5m", validate_default=True, examples=["5m"], description="Length of the range before `at`."
    )

    @model_validator(mode="after")
    def _check_alternatives(self) -> WindowParameters:
        conflicting = [name for name, field in (("from", "from_"), ("to", "to")) if field in self.model_fields_set]
        if self.at is not None and conflicting:
            message = "at replaces from and to: it cannot be combined with {conflicting}"
            raise PydanticCustomError("at", message, {"conflicting": " and ".join(conflicting), "parameter": "at"})
        if self.at is None and "window" in self.model_fields_set:
            message = "window needs the parameter at, which is missing"
            raise PydanticCustomError("window", message, {"parameter": "window"})
        if self.window == 0:
            raise PydanticCustomError("window", "window must be longer than 0", {"parameter": "window"})
        return self

    @property
    def range(self) -> TimeRange:
        if self.at is None:
            return super().range
        end = min(self.at, MAX_STORED_TIME)
        return TimeRange(max(0, end - self.window), end)


def align_to_step(
    time_range: TimeRange,
    step: int | None,
    *,
    min_step: int = SECOND_NS,
    require_multiple: bool = False,
    default_points: int = DEFAULT_POINTS,
) -> tuple[TimeRange, int]:
    """Widen a time range to whole time steps, and return the range and the length of a step.

    step: requested length in nanoseconds. None selects a round length that makes at most `default_points` steps.
    min_step: minimum length that is selected if `step` is None.
    require_multiple: whether a requested length must be a multiple of `min_step`.

    Raises Problem for an invalid step.
    """
    if step is None:
        step = _default_step(time_range, min_step, default_points)
    if step <= 0:
        raise invalid_parameter("step", "step must be longer than 0")
    if require_multiple and step % min_step:
        reason = ": finer rollups of that time are deleted" if min_step > MINUTE_NS else ""
        raise invalid_parameter("step", f"step must be a multiple of {min_step // SECOND_NS} s{reason}")
    effective = time_range.align(step)
    count = (effective.end - effective.start) // step
    if count > MAX_POINTS:
        raise invalid_parameter(
            "step",
            f"the range has {count} steps, but at most {MAX_POINTS} are allowed: use a longer step or a shorter range",
        )
    return effective, step


def _default_step(time_range: TimeRange, min_step: int, points: int) -> int:
    length = time_range.end - time_range.start
    candidates = (step for step in _ROUND_STEPS if step >= min_step and length / step <= points - 1)
    longest = _ROUND_STEPS[-1]
    return next(candidates, ceil_div(length, (points - 1) * longest) * longest)
