"""Entries for resources that leak or will run out."""

from __future__ import annotations

import math
from dataclasses import dataclass

from spanhouse_alerting.analysis.sizing import PLANNING_DAYS, Outlook, forecast_resource
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import DAY_MS

from spanhouse_monitors.insights.answers import (
    InsightChart,
    InsightEntry,
    InsightsOverview,
    InsightSubject,
    Unit,
    chart_values,
)
from spanhouse_monitors.insights.resources import Resource
from spanhouse_monitors.insights.window import Window
from spanhouse_monitors.insights.wording import format_amount, format_hours


@dataclass(frozen=True, slots=True)
class Usage:
    """The history of one resource. extremes: the highest and the lowest usage of each hour, as two rows."""

    subject: InsightSubject
    resource: Resource
    extremes: Floats
    limit: float | None
    unit: Unit

    def format(self, value: float) -> str:
        return format_amount(value, self.unit)


def examine_usage(usage: Usage, window: Window) -> InsightsOverview:
    """Return an entry if a resource leaks, or reaches its limit within the planning period."""
    highs, lows = usage.extremes
    outlook = forecast_resource(highs, lows, usage.limit, usage.resource.method)
    if outlook is None:
        return InsightsOverview(learning=1)
    runs_out = outlook.days_left <= PLANNING_DAYS
    if outlook.shape != "leak" and not runs_out:
        return InsightsOverview(examined=1)
    entry = InsightEntry(
        kind="leak" if outlook.shape == "leak" else "capacity",
        measure=usage.resource.measure,
        subject=usage.subject,
        title=_title(usage, outlook),
        summary=_summarize(usage, outlook),
        recommendation=_recommend(usage, outlook),
        start=window.end,
        end=window.end + round(outlook.days_left * DAY_MS) if runs_out else None,
        unit=usage.unit,
        value=outlook.level,
        reference=usage.limit,
        score=max(0, PLANNING_DAYS - outlook.days_left) + outlook.growth_per_day / (outlook.level or 1),
        chart=InsightChart(start=window.start, values=chart_values(highs)),
    )
    return InsightsOverview(entries=[entry], total=1, examined=1)


def _title(usage: Usage, outlook: Outlook) -> str:
    name, measure = usage.subject.name, usage.resource.measure
    if outlook.days_left > PLANNING_DAYS:
        return f"The {measure} of {name} seems to leak"
    if measure == "disk":
        measure = "disk space"
    if outlook.days_left == 0:
        return f"{name} has run out of {measure}"
    return f"{name} runs out of {measure} in {format_hours(24 * outlook.days_left)}"


def _summarize(usage: Usage, outlook: Outlook) -> str:
    user = "It"
    if usage.resource.is_regional:
        user = "Its fullest disk" if usage.resource.measure == "disk" else "Its average host"
    summary = f"{user} uses {usage.format(outlook.level)}"
    if usage.limit and usage.unit != "ratio":
        summary += f" of {usage.format(usage.limit)}"
    if usage.resource.method == "peak":
        summary += " at peak times"
    if outlook.growth_per_day:
        summary += f", and {usage.format(outlook.growth_per_day)} more each day"
    summary += "."
    if outlook.restarts:
        summary += " The growth returns after each restart."
    return summary


def _recommend(usage: Usage, outlook: Outlook) -> str:
    if outlook.shape == "leak":
        weekly_growth = usage.format(7 * outlook.growth_per_day)
        if not (usage.subject.service or usage.subject.part):
            return f"Find the program that grows. Each week needs {weekly_growth} more."
        return f"Compare two heap profiles to find the leak. A week without a restart needs {weekly_growth} more."
    if usage.unit == "ratio":
        size = f"{math.ceil(10 * outlook.size) / 10:g} times the present capacity"
    elif usage.unit == "By":
        size = usage.format(outlook.size)
    elif usage.resource.measure == "CPU":
        size = f"{math.ceil(outlook.size)} CPUs"
    else:
        size = f"{math.ceil(outlook.size)} connections"
    if not outlook.growth_per_day:  # the demand above the limit is unknown
        return f"Provide at least {size}."
    return f"Provide {size} to last {PLANNING_DAYS} days."
