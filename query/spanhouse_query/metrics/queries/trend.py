"""The endpoint GET /api/v1/metrics/trend, which returns a trend line and a forecast for each group of series."""

from typing import Literal

import numpy as np
from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS, ceil_div

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.metrics.queries.parameters import PointsParameters, window_ends
from spanhouse_query.metrics.queries.responses import MetricInfo, metric_info
from spanhouse_query.metrics.series import Matrix, Steps
from spanhouse_query.metrics.trends import Fit, Verdict, fit_trend, relative_change, verdict_of_fit
from spanhouse_query.store_access.reader import Meta

MAX_FORECAST = 1_000
_MIN_FORECAST_VALUES = 10
# The current step and the first one of a rate have no value, but a range can still be continued for its own length.
_MISSING_STEPS = 2


class TrendParameters(PointsParameters):
    """A metric query with steps, and options of the trend."""

    confidence: float = Field(0.95, ge=0.5, le=0.999, description="Confidence level of all intervals.")
    horizon: Duration | None = Field(
        None, examples=["1h"], description="Length of the forecast. Default: a quarter of the range."
    )
    threshold: float = Field(
        0.05, ge=0, le=1, description="Change over the range, relative to its start, up to which the verdict is stable."
    )
    seasonal: Literal["true", "false"] = Field("true", description="false: do not look for a season.")


class Line(BaseModel):
    """The least-squares line, without the season."""

    slope: float = Field(description="Change of the value per second.")
    slope_low: float
    slope_high: float
    r2: float = Field(description="Fraction of the variance without the season that the line explains, 0 to 1.")
    start: float = Field(description="The line at the first step that has a value.")
    end: float = Field(description="The line at the last step that has a value.")
    change: float | None = Field(description="Change from start to end, relative to the start; null from 0.")
    deviation: float = Field(description="Standard deviation of the values from line and season.")


class Season(BaseModel):
    """A pattern that repeats."""

    period_ns: int
    amplitude: float = Field(description="Half of the difference between its highest and its lowest step.")
    strength: float = Field(description="Fraction of the variance without the line that the season explains, 0 to 1.")


class ForecastPoint(BaseModel):
    """A future step, if line and season continue."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    value: float
    low: float
    high: float


class Trend(BaseModel):
    """The trend of one group. With fewer than four finite values, everything except n is null."""

    group: dict[str, str | None]
    n: int = Field(description="Number of steps with a value.")
    verdict: Verdict | None = Field(description="stable also if the change is not significant.")
    line: Line | None
    season: Season | None = Field(description="Null if nothing repeats at least three times.")
    forecast: list[ForecastPoint] | None = Field(
        description="Null with fewer than ten values, or if they cover less time than lies between them and its end."
    )


class TrendAnswer(BaseModel):
    """Trends of groups, those with the greatest values first."""

    metric: MetricInfo
    trends: list[Trend]
    step_ns: int
    confidence: float
    meta: Meta


async def metrics_trend(context: RequestContext, parameters: TrendParameters) -> TrendAnswer:
    effective, step = parameters.effective(context.reader)
    steps = window_ends(effective, step)
    forecast_steps = _forecast_steps(parameters.horizon, step, steps.count)
    query = await parameters.query(context, steps, parameters.count_averaged_steps(step))
    query, result = await parameters.run(query, steps)
    # The current step is incomplete and would bend the line.
    complete = max(1, int(np.count_nonzero(steps.instants <= context.reader.now // MILLISECOND_NS)))
    values = result.values.select_steps(slice(complete))
    return TrendAnswer(
        metric=metric_info(query.metric, query.plan),
        trends=await to_thread.run_sync(_trends, values, steps, parameters, forecast_steps),
        step_ns=step,
        confidence=parameters.confidence,
        meta=await context.reader.meta(truncated=result.truncated, effective=effective),
    )


def _forecast_steps(horizon: int | None, step: int, count: int) -> int:
    steps = ceil_div(count, 4) if horizon is None else ceil_div(horizon, step)
    if steps > MAX_FORECAST:
        raise query_too_large(f"horizon has {steps} steps, more than the limit of {MAX_FORECAST}; use a longer step")
    return steps


def _trends(matrix: Matrix, steps: Steps, parameters: TrendParameters, forecast_steps: int) -> list[Trend]:
    end = steps.start + (matrix.shape[1] - 1) * steps.step
    trends = []
    for labels, values in zip(matrix.labels, matrix.nan_filled, strict=True):
        fit = fit_trend(values, confidence=parameters.confidence, seasonal=parameters.seasonal == "true")
        count = int(np.isfinite(values).sum())
        has_history = fit is not None and count >= _MIN_FORECAST_VALUES and forecast_steps <= _reach(fit)
        trends.append(
            Trend(
                group={name: labels.get(name) for name in parameters.group_by.names},
                n=count,
                verdict=verdict_of_fit(fit, parameters.threshold) if fit else None,
                line=_line(fit, steps.step / 1000) if fit else None,
                season=_season(fit, steps.step) if fit else None,
                forecast=_forecast(fit, end, steps.step, forecast_steps) if fit and has_history else None,
            )
        )
    return trends


def _reach(fit: Fit) -> int:
    """Return for how many steps a forecast is credible: as long after the last value as the values cover."""
    return (fit.last - fit.first + 1) - (fit.size - 1 - fit.last) + _MISSING_STEPS


def _line(fit: Fit, step_seconds: float) -> Line:
    return Line(
        slope=fit.slope / step_seconds,
        slope_low=fit.slope_low / step_seconds,
        slope_high=fit.slope_high / step_seconds,
        r2=fit.r2,
        start=fit.start,
        end=fit.start + fit.change,
        change=relative_change(fit.start, fit.start + fit.change),
        deviation=fit.deviation,
    )


def _season(fit: Fit, step: int) -> Season | None:
    if fit.period is None:
        return None
    period = round(fit.period * step * MILLISECOND_NS)
    return Season(period_ns=period, amplitude=fit.amplitude, strength=fit.strength)


def _forecast(fit: Fit, start: int, step: int, count: int) -> list[ForecastPoint]:
    """Return the forecast for the time steps after the end of a series.

    start: start of the forecast in unix milliseconds. step: length of a step in milliseconds.
    """
    forecast = fit.forecast(count)
    return [
        ForecastPoint(
            t=str((start + number * step) * MILLISECOND_NS), value=float(value), low=float(low), high=float(high)
        )
        for number, (value, low, high) in enumerate(zip(forecast.value, forecast.low, forecast.high, strict=True))
    ]
