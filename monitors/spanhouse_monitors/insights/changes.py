"""Entries for the trends and unusual periods of a service."""

from dataclasses import dataclass

import numpy as np
from spanhouse_alerting.analysis.drift import Drift, find_drift
from spanhouse_alerting.analysis.history import History
from spanhouse_alerting.analysis.unusual import Band, Period, find_unusual
from spanhouse_query.interface.series import Bools, Floats
from spanhouse_query.interface.services import MIN_REQUESTS
from spanhouse_runtime.units import DAY_MS, HOUR_MS

from spanhouse_monitors.insights.answers import (
    InsightChart,
    InsightEntry,
    InsightsOverview,
    InsightSubject,
    Unit,
    chart_values,
    report_unexamined,
)
from spanhouse_monitors.insights.window import Window
from spanhouse_monitors.insights.wording import format_amount, format_hours

_UNITS: dict[str, Unit] = {"traffic": "/h", "errors": "ratio", "latency": "ns"}
_NOUNS = {"traffic": "traffic", "errors": "error rate", "latency": "mean latency"}
_PROJECTED_DAYS = 30


@dataclass(frozen=True, slots=True)
class ServiceSeries:
    """One measure of a service, with the requests of each hour. is_gap: whether no service had any."""

    subject: InsightSubject
    measure: str
    history: History
    requests: Floats
    is_gap: Bools

    def format(self, value: float) -> str:
        return format_amount(value, _UNITS[self.measure])

    def hours_of(self, period: Period) -> slice:
        return slice((period.start - self.history.start) // HOUR_MS, (period.end - self.history.start) // HOUR_MS)

    def is_in_gap(self, period: Period) -> bool:
        return bool(self.is_gap[self.hours_of(period)].mean() >= 0.5)

    def score(self, period: Period) -> float:
        """Rank a gap last. Every service has it, so it would displace all other periods."""
        return 1 if self.is_in_gap(period) else period.score

    def matters(self, before: float, after: float) -> bool:
        """Return whether a change needs attention. Fewer errors and faster responses do not."""
        return self.measure == "traffic" or after > before


def examine_changes(series: ServiceSeries, window: Window) -> InsightsOverview:
    """Return the trend of a series and its most unusual period, if it has them."""
    band = find_unusual(series.history, days=(window.end - window.listed_from) / DAY_MS)
    drift = find_drift(series.history)
    periods = band.periods if band else []
    periods = [period for period in periods if period.end > window.listed_from]
    periods = [period for period in periods if series.matters(period.expected, period.value)]
    entries = []
    if drift and drift.shape != "steady" and series.matters(drift.before, drift.after):
        entries.append(_describe_drift(series, drift, window))
        periods = [period for period in periods if not _is_part_of(period, drift)]
    if band and periods:
        entries.append(_describe_periods(series, band, periods))
    if series.measure == "errors" and not entries:
        entries += _describe_outages(series, window)
    overview = InsightsOverview(examined=1)
    if band is None or drift is None:
        is_silent = np.isnan(series.history.values[-24:]).all()
        overview = report_unexamined(
            series.subject, series.measure, "no recent data" if is_silent else "too little history"
        )
    return overview.model_copy(update={"entries": entries, "total": len(entries)})


def _describe_outages(series: ServiceSeries, window: Window) -> list[InsightEntry]:
    """List the hours in which most requests failed. They need no comparison, so no history can make them usual."""
    history = series.history
    starts = history.start + HOUR_MS * np.arange(history.values.size)
    stored = series.requests if history.counts is None else history.counts
    is_outage = (history.values > 0.5) & (stored >= MIN_REQUESTS) & (starts >= window.listed_from)
    if not is_outage.any():
        return []
    ratios, requests = history.values[is_outage], series.requests[is_outage]
    entry = InsightEntry(
        kind="unusual",
        measure=series.measure,
        subject=series.subject,
        title=f"Most requests of {series.subject.name} failed for {format_hours(ratios.size)}",
        summary=f"Its error rate reached {series.format(ratios.max())}.",
        recommendation=f"Find out why {ratios @ requests:,.0f} requests failed.",
        start=int(starts[is_outage][0]),
        end=int(starts[is_outage][-1]) + HOUR_MS,
        unit="ratio",
        value=ratios.max(),
        reference=None,
        score=1 + ratios.sum(),
        chart=InsightChart(start=history.start, values=chart_values(history.values)),
    )
    return [entry]


def _is_part_of(period: Period, drift: Drift) -> bool:
    """Return whether a drift accounts for a period: same direction, and at most twice its factor."""
    if period.end <= drift.start - DAY_MS:
        return False
    if drift.after > drift.before:
        return period.value > period.expected and period.value * drift.before <= 2 * drift.after * period.expected
    return period.value < period.expected and 2 * period.value * drift.before >= drift.after * period.expected


def _describe_drift(series: ServiceSeries, drift: Drift, window: Window) -> InsightEntry:
    direction = "risen" if drift.after > drift.before else "fallen"
    change = f"from {series.format(drift.before)} to {series.format(drift.after)}"
    age = format_hours((window.end - drift.start) / HOUR_MS)
    summary = f"It went {change} about {age} ago, and has stayed there."
    if drift.shape == "trend":
        summary = f"It went gradually {change} within {age}."
    return InsightEntry(
        kind="trend",
        measure=series.measure,
        subject=series.subject,
        title=f"The {_NOUNS[series.measure]} of {series.subject.name} has {direction}",
        summary=summary,
        recommendation=_recommend_for_drift(series, drift, window),
        start=drift.start,
        end=window.end,
        unit=_UNITS[series.measure],
        value=drift.after,
        reference=drift.before,
        score=abs(drift.after - drift.before) / max(drift.after, drift.before),
        chart=InsightChart(start=window.start, values=chart_values(series.history.values)),
    )


def _recommend_for_drift(series: ServiceSeries, drift: Drift, window: Window) -> str:
    change = drift.after - drift.before
    if change < 0:
        return (
            f"Check whether its callers have moved or fail: {format_amount(-24 * change, '')} requests a day are gone."
        )
    if series.measure == "errors":
        failures = change * 24 * float(np.nanmean(series.requests))
        return f"Look for new errors: about {format_amount(failures, '')} more requests fail each day."
    if drift.shape == "step" and series.measure == "latency":
        return f"Check the releases of that day: each request takes {series.format(change)} longer."
    if drift.shape == "step":
        return f"Check that it has the capacity for peaks of {series.format(np.nanmax(series.requests))}."
    projection = series.format(drift.after + change * _PROJECTED_DAYS * DAY_MS / (window.end - drift.start))
    if series.measure == "latency":
        return (
            f"Look for a table or queue that grows. At this pace, requests take {projection} in {_PROJECTED_DAYS} days."
        )
    return f"Plan for an average of {projection} in {_PROJECTED_DAYS} days."


def _describe_periods(series: ServiceSeries, band: Band, periods: list[Period]) -> InsightEntry:
    history, worst = series.history, max(periods, key=lambda period: (series.score(period), period.score))
    direction = "high" if worst.value > worst.expected else "low"
    summary = (
        f"It reached {series.format(worst.value)} when {series.format(worst.expected)} is usual, "
        f"and was unusual for {format_hours((worst.end - worst.start) / HOUR_MS)}."
    )
    if series.is_in_gap(worst):
        summary += " No service has data for that time, so either the requests or their spans did not arrive."
    if len(periods) > 1:
        summary += f" This is the most unusual of {len(periods)} periods."
    values, low, high = map(chart_values, (history.values, band.low, band.high))
    return InsightEntry(
        kind="unusual",
        measure=series.measure,
        subject=series.subject,
        title=f"The {_NOUNS[series.measure]} of {series.subject.name} was unusually {direction}",
        summary=summary,
        recommendation=_recommend_for_period(series, band, worst),
        start=worst.start,
        end=worst.end,
        unit=_UNITS[series.measure],
        value=worst.value,
        reference=worst.expected,
        score=series.score(worst),
        chart=InsightChart(start=history.start, values=values, low=low, high=high),
    )


def _recommend_for_period(series: ServiceSeries, band: Band, period: Period) -> str:
    history = series.history
    hours = series.hours_of(period)
    excess, requests = (history.values - band.expected)[hours], series.requests[hours]
    if series.measure == "errors":
        return f"Find out why {np.nansum(excess * requests):,.0f} more requests failed than usual."
    if series.measure == "latency":
        delay = series.format(np.nansum(excess * requests) / np.nansum(requests))
        return f"Find out what delayed {np.nansum(requests):,.0f} requests by an average of {delay}."
    if period.value > period.expected:
        return f"Find out who sent {np.nansum(excess):,.0f} more requests than usual."
    return f"Check whether its callers could reach it: {-np.nansum(excess):,.0f} requests are missing."
