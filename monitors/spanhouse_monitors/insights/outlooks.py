"""Entries for resources that leak or will run out."""

import math
from dataclasses import dataclass

from spanhouse_alerting.analysis.sizing import PLANNING_DAYS, SATURATION_HOURS, Outlook
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import DAY_MS

from spanhouse_monitors.insights.answers import (
    InsightChart,
    InsightEntry,
    InsightsOverview,
    InsightSubject,
    Unit,
    chart_values,
    report_unexamined,
)
from spanhouse_monitors.insights.resources import Resource
from spanhouse_monitors.insights.window import Window
from spanhouse_monitors.insights.wording import format_amount, format_hours


@dataclass(frozen=True, slots=True)
class Usage:
    """The history of one resource. hourly: the usage of its largest instance."""

    subject: InsightSubject
    resource: Resource
    hourly: Floats
    unit: Unit

    def format(self, value: float) -> str:
        return format_amount(value, self.unit)


def describe_outlook(usage: Usage, outlook: Outlook | None, window: Window) -> InsightsOverview:
    """Return an entry if a resource leaks, or reaches its limit within the planning period."""
    if outlook is None:
        return report_unexamined(usage.subject, usage.resource.measure, "too little history")
    if outlook.limit is None and usage.resource.method == "peak":
        return report_unexamined(usage.subject, usage.resource.measure, "no limit")
    runs_out = outlook.days_left <= PLANNING_DAYS
    if outlook.shape != "leak" and not runs_out and not outlook.saturated_hours:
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
        reference=outlook.limit,
        score=max(0, PLANNING_DAYS - outlook.days_left) + outlook.growth_per_day / (outlook.level or 1),
        chart=InsightChart(start=window.start, values=chart_values(usage.hourly)),
    )
    return InsightsOverview(entries=[entry], total=1, examined=1)


def _title(usage: Usage, outlook: Outlook) -> str:
    name, measure = usage.subject.name, usage.resource.measure
    if outlook.days_left > PLANNING_DAYS and outlook.shape == "leak":
        return f"The {measure} of {name} seems to leak"
    if measure == "disk":
        measure = "disk space"
    if outlook.days_left > PLANNING_DAYS:
        return f"{name} was out of {measure}"
    if outlook.days_left == 0 and outlook.saturated_hours:
        return f"{name} has run out of {measure}"
    return f"{name} runs out of {measure} in {format_hours(24 * outlook.days_left)}"


def _summarize(usage: Usage, outlook: Outlook) -> str:
    user = "It"
    if usage.resource.is_regional:
        user = "Its fullest disk" if usage.resource.measure == "disk" else "Its average host"
    summary = f"{user} uses {usage.format(outlook.level)}"
    if outlook.limit and usage.unit != "ratio":
        summary += f" of {usage.format(outlook.limit)}"
    if usage.resource.method == "peak":
        summary += " at peak times"
    if usage.resource.method == "heap":
        summary += " after garbage collections"
    if outlook.growth_per_day:
        summary += f", and {usage.format(outlook.growth_per_day)} more each day"
    summary += "."
    if outlook.saturated_hours:
        preposition = "for" if usage.resource.method == "peak" else "in"
        summary += (
            f" It was at its limit {preposition} {outlook.saturated_hours:.0f} of the last {SATURATION_HOURS} hours."
        )
    if outlook.survives_restarts:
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
