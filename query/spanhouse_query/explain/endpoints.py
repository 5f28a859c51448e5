"""The endpoint that explains what changed."""

from typing import Literal

from pydantic import Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_access.roles import Action
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS

from spanhouse_query.explain.answer import Explanation
from spanhouse_query.explain.explanation import explain
from spanhouse_query.explain.first_data import explain_with_any_baseline
from spanhouse_query.explain.onset import begin_at_onset
from spanhouse_query.explain.question import Question
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Instant, RangeParameters
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

# A problem usually begins some minutes before somebody notices it.
_BASELINE_DISTANCE = 5 * MINUTE_NS


class ExplainParameters(RangeParameters):
    always_compares = True

    from_: Instant = Field("now-15m", alias="from", validate_default=True, description="Start of the window.")
    baseline_from: Instant | None = Field(
        None, description="Start of the baseline. By default, it is the hour that ends five minutes before `from`."
    )
    baseline_to: Instant | None = Field(None, description="End of the baseline, exclusive.")
    service: list[str] = Field(
        [], max_length=100, description="Explain only the spans of these services, and the spans below them."
    )
    operation: str | None = Field(None, description="Explain only the spans with this name. It needs `service`.")
    percentile: float | None = Field(
        None, ge=50, le=99.9, examples=[95], description="Explain this percentile of the latency instead of the mean."
    )
    onset: Literal["auto"] | None = Field(
        None,
        description="auto: find when the change began after `from`. Without `from` and a baseline, the last hour is "
        "searched. The window then begins there, and the default baseline ends there.",
    )
    limit: int = Field(10, ge=1, le=100, description="Maximum number of causes.")

    @model_validator(mode="after")
    def _check_question(self) -> ExplainParameters:
        if (self.baseline_from is None) != (self.baseline_to is None):
            missing = "baseline_to" if self.baseline_to is None else "baseline_from"
            raise _invalid(missing, f"{missing} is missing: give both ends of the baseline, or neither")
        if self.baseline_from is not None and self.baseline.start >= self.baseline.end:
            raise _invalid("baseline_from", "baseline_from must be earlier than baseline_to, and before 2106")
        if self.baseline.start < self.range.end and self.range.start < self.baseline.end:
            raise _invalid("baseline_to", "the baseline overlaps the window: let it end before from, or begin after to")
        if self.operation is not None and not self.service:
            raise _invalid("operation", "operation needs the parameter service, which is missing")
        return self

    @property
    def baseline(self) -> TimeRange:
        if self.baseline_from is not None and self.baseline_to is not None:
            return TimeRange(self.baseline_from, min(self.baseline_to, MAX_STORED_TIME))
        end = max(0, self.from_ - _BASELINE_DISTANCE)
        return TimeRange(max(0, end - HOUR_NS), end)


def _invalid(parameter: str, message: str) -> PydanticCustomError:
    return PydanticCustomError("explain", "{message}", {"message": message, "parameter": parameter})


async def explain_change(context: RequestContext, parameters: ExplainParameters) -> Explanation:
    question = Question(
        window=parameters.range,
        baseline=parameters.baseline,
        services=frozenset(parameters.service),
        operation=parameters.operation,
        percentile=parameters.percentile,
        limit=parameters.limit,
    )
    has_baseline = parameters.baseline_from is not None
    if parameters.onset:
        searched = question.window
        if not has_baseline and "from_" not in parameters.model_fields_set:
            searched = TimeRange(min(searched.start, max(0, searched.end - HOUR_NS)), searched.end)
        question = await begin_at_onset(context, question, searched, keeps_baseline=has_baseline)
    return await (explain if has_baseline else explain_with_any_baseline)(context, question)


ENDPOINTS = [
    Endpoint(
        "GET /explain",
        explain_change,
        "What changed between a window and a baseline, and at which service",
        Action.READ,
        narrowing_hint="try again later",
    )
]
