"""Capacities, which forecast when a series reaches its limit.

A series needs data for a quarter of the horizon or half of the history, whichever is shorter, and for at least 25
minutes. A series that reaches its limit keeps its alert, but one that has always been at its limit raises none.
"""

import math
from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import ClassVar, Literal, Self

import numpy as np
from anyio import to_thread
from pydantic import FiniteFloat, model_validator
from spanhouse_query.interface.series import Floats, Matrix, Steps, fit_trend
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.config_file import Duration, format_duration_ms
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MINUTE_MS, ceil_div, round_up

from spanhouse_alerting.analysis.base import STEP, Result, Sample, latest_step
from spanhouse_alerting.analysis.growth import MIN_HOURS, REACH, Growth, find_growth, hours_until_full
from spanhouse_alerting.analysis.history import fill_gaps
from spanhouse_alerting.analysis.host_capacity import read_growths, read_host_forecasts
from spanhouse_alerting.analysis.insight import Finding, Insight
from spanhouse_alerting.analysis.series_analysis import SeriesAnalysis, split_series
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Labels, fingerprint
from spanhouse_alerting.records.state import TenantState

MIN_HORIZON, MAX_HORIZON = 15 * MINUTE_MS, 366 * DAY_MS
DEFAULT_HORIZON = 7 * DAY_MS
_MAX_DEFAULT_HISTORY = 28 * DAY_MS
_MAX_STEPS = 28 * 24
_MIN_VALUES = 6
_MIN_SHARE_OF_RISE = 0.3  # for each half of a history; with three equal steps, one half has a third


@dataclass(frozen=True, slots=True)
class Crossing:
    """The numbers of steps after which a series reaches its limit, or infinity if it does not within the forecast."""

    earliest: float = math.inf
    likely: float = math.inf


def find_crossing(values: Floats, limit: float, steps: int, step: int = HOUR_MS) -> Crossing:
    """Return when evenly spaced values rise to a limit, within so many steps of `step` milliseconds.

    The forecast continues from the last value, or from the median of the last three if that is lower. So a clean-up
    takes effect at once, and a single spike has no effect.
    """
    distances = limit - fill_gaps(values)
    shares = 1 - distances / (max(abs(limit), distances.max()) or 1)
    # A series that has always been at the limit is full by design, as the image of a CD is.
    if shares[-2:].min() >= 1 > shares.min():
        return Crossing(0, 0)
    # Steps are combined into hours. In a history of less than two days, or with longer steps, each stands for an hour.
    hour = max(1, HOUR_MS / step) if shares.size * step >= MIN_HOURS * HOUR_MS else 1
    starts = (shares.size - hour * np.arange(shares.size // hour, 0, -1)).astype(int)
    growths = find_growth(np.maximum.reduceat(shares, starts), np.minimum.reduceat(shares, starts), _MIN_VALUES)
    earliest = likely = math.inf
    for growth in growths or _follow_steps(shares, hour):
        rate, duration = growth.rate / hour, round(growth.hours * hour)
        share = min(shares[-1], float(np.median(shares[-3:] + rate * np.array([2, 1, 0]))))
        # The user has chosen the history, so growth that spans most of it reaches any horizon.
        reach = math.inf if 2 * duration > shares.size else REACH
        likely = min(likely, float(np.ceil(hour * hours_until_full([growth], share, steps / hour, reach))))
        if fit := fit_trend(shares[-duration:]):
            line = fit.forecast(int(min(steps, reach * duration / 2)))
            high = growth.level(share) + rate * np.arange(1, line.value.size + 1) + line.high - line.value
            if (high >= 1).any():
                earliest = min(earliest, float(np.argmax(high >= 1) + 1))
    return Crossing(min(earliest, likely), likely)


def _follow_steps(shares: Floats, hour: float) -> list[Growth]:
    """Return the trend of a series that has risen in both halves of a history that is too short to show its period.

    hour: the number of values in an hour.
    """
    first, middle, last = (float(np.median(part)) for part in (shares[:3], shares[shares.size // 2 :][:3], shares[-3:]))
    has_recurred = min(middle - first, last - middle) > max(0, _MIN_SHARE_OF_RISE * (last - first))
    fit = fit_trend(shares) if has_recurred else None
    if fit is None or fit.slope_low <= 0:
        return []
    return [Growth(hours=int(shares.size / hour), rate=fit.slope * hour, peak=0, swing=0)]


class Capacity(SeriesAnalysis):
    """A forecast of when each series of `expr` reaches `limit`, with an alert if that is likely within `horizon`.

    The series are `NAME:seconds_to_limit` and `NAME:earliest_seconds_to_limit` (95 % prediction interval). They are
    +Inf without growth towards the limit, or if it is more than two horizons away. A series is learning,
    and has neither, until it covers a quarter of the horizon or half of the history.

    direction: in which the series approaches the limit; by default `down` for a limit of 0, otherwise `up`.
    history: from which the trend is computed; by default four horizons, at most four weeks.
    """

    type: ClassVar[str] = "capacity"

    limit: FiniteFloat
    horizon: Duration = DEFAULT_HORIZON
    history: Duration | None = None
    direction: Literal["up", "down"] | None = None

    @model_validator(mode="after")
    def _check_durations(self) -> Self:
        if not MIN_HORIZON <= self.horizon <= MAX_HORIZON:
            raise ValueError("horizon must be between 15m and 1y")
        if self.history is not None and self.history < max(HOUR_MS, self.horizon // 20):
            raise ValueError("history must be at least 1h, and at least a twentieth of the horizon")
        return self

    def rule_group(self) -> RuleGroup:
        expr = f"{self.name}:seconds_to_limit <= {self.horizon // 1000}"
        duration = '{{ $value | humanizeDuration | reReplaceAll " 0[hms]" "" }}'
        summary = f"{self.name} will probably reach {self.limit:g} in {duration}"
        return self._warning("CapacityLimit", expr, summary)

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result:
        history = self.history or max(HOUR_MS, min(4 * self.horizon, _MAX_DEFAULT_HISTORY))
        step, end = ceil_div(history, _MAX_STEPS * STEP) * STEP, latest_step(now)
        steps = Steps(end - history // step * step, end, step)
        matrix = await evaluate_expression(queries, self.expr, steps, now)
        insights = [insight for insight in state[Insight].values() if insight.analysis == self.id]
        at_risk = {fingerprint(item.labels) for item in insights if item.type == self.type and item.ended_at is None}
        return await to_thread.run_sync(self._forecast, matrix, steps, min(self.horizon // 4, history // 2), at_risk)

    def _forecast(self, matrix: Matrix, steps: Steps, min_age: int, at_risk: Collection[str]) -> Result:
        """Forecast each series. at_risk: the fingerprints of those with a finding in the last run."""
        matrix = matrix.take(np.flatnonzero(matrix.has_sample[:, -1]))
        sign = -1 if self.direction == "down" or (self.direction is None and self.limit == 0) else 1
        findings: list[Finding] = []
        samples: list[Sample] = []
        learning = 0
        for labels, values in split_series(matrix):
            present = np.flatnonzero(np.isfinite(values))
            if present.size < _MIN_VALUES or (present[-1] - present[0]) * steps.step < min_age:
                learning += 1
                continue
            crossing = find_crossing(sign * values, sign * self.limit, 2 * self.horizon // steps.step + 1, steps.step)
            if fingerprint(labels) in at_risk and (sign * values[present] >= sign * self.limit).all():
                crossing = Crossing(0, 0)  # its last value within the limit has left the history
            earliest, likely = crossing.earliest * steps.step, crossing.likely * steps.step
            seconds = {"seconds_to_limit": likely / 1000, "earliest_seconds_to_limit": earliest / 1000}
            samples += self._samples(labels, steps.last, seconds)
            if earliest <= self.horizon:
                findings.append(self._finding(labels, earliest, likely, steps.last))
        overview = self._overview(len(matrix.labels), learning, len(findings), steps, min_age)
        return Result([overview, *findings], samples)

    def _finding(self, labels: Labels, earliest: float, likely: float, at: int) -> Finding:
        summary = f"{self.name} may reach {self.limit:g} in {_approximately(earliest)} at the earliest"
        values = {"limit": self.limit, "earliest_seconds_to_limit": earliest / 1000}
        if math.isfinite(likely):
            summary += f", most likely in {_approximately(likely)}"
            values["seconds_to_limit"] = likely / 1000
        return Finding(
            type=self.type,
            category="limit likely" if likely <= self.horizon else "limit possible",
            summary=summary if likely else f"{self.name} has reached {self.limit:g}",
            labels=labels,
            start=at + int(earliest),
            end=at + int(likely) if math.isfinite(likely) else None,
            values=values,
        )

    def _overview(self, series: int, learning: int, at_risk: int, steps: Steps, min_age: int) -> Finding:
        summary = f"{self.name}: {at_risk} of {series} series may reach {self.limit:g}"
        summary += f" within {format_duration_ms(self.horizon)}"
        needed = format_duration_ms(round_up(max(min_age, (_MIN_VALUES - 1) * steps.step), steps.step))
        summary += f"; {learning} have too little history for a forecast, which needs {needed}" if learning else ""
        status = self._status(series, learning, summary, {"series": series, "at_risk": at_risk})
        return replace(status, start=steps.start, end=steps.last)


async def forecast_capacity(queries: TenantQueries, capacity: Capacity, now: int) -> list[Insight]:
    """Return an overview, and an insight for each series that may reach the limit within the horizon.

    Nothing is stored. Raises ValueError if the series cannot be used, and the errors of PromQL queries.
    """
    result = await capacity.run(queries, TenantState(), now)
    return [Insight.from_finding(finding, capacity.id, now) for finding in result.findings]


async def forecast_hosts(queries: TenantQueries, horizon: int, now: int) -> list[Insight]:
    """Return an insight for each file system and memory of a host that will be full within a horizon."""
    with queries.context(now) as context:
        forecasts = await read_host_forecasts(context.reader, await read_growths(context.reader, now), now)
    return [
        Insight(
            analysis=f"capacity/host {forecast.space.resource}",
            at=now,
            type=Capacity.type,
            category="limit likely",
            summary=f"{forecast.space.mountpoint or 'memory'} on host {forecast.labels['host']} will be full in "
            + _approximately(forecast.seconds * 1000),
            labels=forecast.labels,
            end=now + forecast.seconds * 1000,
            values={"limit": 1, "seconds_to_limit": forecast.seconds},
        )
        for forecast in forecasts
        if forecast.seconds * 1000 <= horizon
    ]


def _approximately(milliseconds: float) -> str:
    unit, name = (
        (DAY_MS, "d")
        if milliseconds >= 2 * DAY_MS
        else (HOUR_MS, "h")
        if milliseconds >= 2 * HOUR_MS
        else (MINUTE_MS, "m")
    )
    return f"{milliseconds / unit:.0f}{name}"
