"""Endpoints for the weekly report and its schedule."""

from dataclasses import replace
from datetime import date
from typing import Annotated

from pydantic import AfterValidator, Field
from spanhouse_access.roles import Action
from spanhouse_alerting.notifier.destinations import last_attempts
from spanhouse_alerting.records.report import Report, ReportSchedule, Weekday
from spanhouse_query.interface.endpoints import (
    Answer,
    Endpoint,
    Limit,
    NoParameters,
    Parameters,
    Time,
    conflict,
    invalid_body,
    invalid_parameter,
)
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_monitors.checks.schedule import check_time_zone
from spanhouse_monitors.weekly_report.reports import WeeklyReports
from spanhouse_monitors.weekly_report.sections import Limits
from spanhouse_monitors.weekly_report.week import Week

_YEARS = range(2002, 2106)  # the store has no later times
_INSIGHT_SECONDS = 10


class WeekParameters(Parameters):
    week: date | None = Field(None, description="The first of the seven days. The default is the last complete week.")


class ReportParameters(WeekParameters):
    limit: Limit = Field(1000, description="Maximum number of entries in each section.")


class WeeklyReport(Report):
    """A report. Weeks are named by their first day."""

    week: date
    previous_week: date
    next_week: date | None = Field(description="Null if it has not begun.")


class ReportScheduleBody(Parameters):
    """When to send the report. It covers the seven days before the weekday."""

    receiver: str | None = Field(description="Null switches the report off.")
    weekday: Weekday = ReportSchedule.weekday
    hour: int = Field(ReportSchedule.hour, ge=0, le=23)
    time_zone: Annotated[str, Field(max_length=100), AfterValidator(check_time_zone)] = ReportSchedule.time_zone


class PutScheduleParameters(Parameters):
    body: ReportScheduleBody


class ReportScheduleAnswer(Answer):
    """The schedule of the weekly report."""

    schedule: ReportScheduleBody
    next_due: Time | None = Field(description="Null without a receiver.")
    problem: str | None = Field(description="Why reports do not arrive.")


class SentReport(Answer):
    """The result of one attempt to send a report."""

    delivered: bool
    response: str


async def get_weekly_report(
    reports: WeeklyReports, context: RequestContext, parameters: ReportParameters
) -> WeeklyReport:
    tenant = context.reader.tenant
    week = _select_week(reports, tenant, parameters.week)
    following = week.shifted(1)
    return WeeklyReport(
        **dict(await reports.create(tenant, week, Limits(parameters.limit, _INSIGHT_SECONDS))),
        week=week.first_day,
        previous_week=week.shifted(-1).first_day,
        next_week=following.first_day if following.start <= reports.alerting.clock() else None,
    )


async def get_report_schedule(
    reports: WeeklyReports, context: RequestContext, parameters: NoParameters
) -> ReportScheduleAnswer:
    tenant = context.reader.tenant
    schedule, next_due, problem = reports.schedule(tenant), None, None
    if schedule.receiver:
        next_due = reports.next_week(tenant).due_at
        problem = _find_receiver_problem(reports, tenant, schedule.receiver) or _find_delivery_problem(reports, tenant)
    body = ReportScheduleBody.model_validate(schedule, from_attributes=True)
    return ReportScheduleAnswer(schedule=body, next_due=next_due, problem=problem)


async def put_report_schedule(
    reports: WeeklyReports, context: RequestContext, parameters: PutScheduleParameters
) -> ReportScheduleAnswer:
    alerting, tenant, body = reports.alerting, context.reader.tenant, parameters.body
    async with alerting.editing():
        await alerting.refresh()
        if body.receiver is not None and (problem := _find_receiver_problem(reports, tenant, body.receiver)):
            raise invalid_body(f"receiver: {problem}", "receiver")
        previous = reports.schedule(tenant)
        schedule = replace(previous, **dict(body))
        if schedule != previous:  # saving the same again must not cancel a report that is due
            schedule = replace(schedule, updated_at=alerting.clock())
        await alerting.write(tenant, [schedule])
    return await get_report_schedule(reports, context, NoParameters())


async def send_weekly_report(reports: WeeklyReports, context: RequestContext, parameters: WeekParameters) -> SentReport:
    tenant = context.reader.tenant
    await reports.alerting.refresh()
    week = _select_week(reports, tenant, parameters.week)
    if (receiver := week.schedule.receiver) is None:
        raise conflict("the weekly report has no receiver; choose one in its schedule")
    if problem := _find_receiver_problem(reports, tenant, receiver):
        raise conflict(problem)
    notification = await reports.create_notification(tenant, week, receiver, reports.alerting.clock())
    result = await reports.alerting.send_now(tenant, notification)
    response = "; ".join(f"{attempt.integration}: {attempt.response}" for attempt in result.attempts)
    return SentReport(delivered=result.outcome == "delivered", response=response)


def _select_week(reports: WeeklyReports, tenant: str, first_day: date | None) -> Week:
    schedule, now = reports.schedule(tenant), reports.alerting.clock()
    if first_day is None:
        return Week.last_complete(schedule, now)
    week = Week(first_day, schedule)
    if first_day.year not in _YEARS or week.start > now:
        raise invalid_parameter("week", f"expected the first of seven days that have begun, from {_YEARS[0]} on")
    return week.so_far(now)


def _find_receiver_problem(reports: WeeklyReports, tenant: str, name: str) -> str | None:
    receivers = reports.alerting.config(tenant).destinations.receivers
    if name not in receivers:
        return f"there is no receiver {name!r}; there are: {', '.join(receivers)}"
    if not receivers[name].integrations:
        return f"the receiver {name!r} discards its messages"
    return None


def _find_delivery_problem(reports: WeeklyReports, tenant: str) -> str | None:
    latest = max(reports.notifications(tenant), key=lambda item: item.created_at, default=None)
    if latest is None or latest.outcome == "skipped":
        return None
    failures = [attempt.response for attempt in last_attempts(latest).values() if not attempt.is_delivered]
    return f"{latest.title} was not delivered: {'; '.join(failures)}" if failures else None


ENDPOINTS = [
    Endpoint("GET /weekly-report", get_weekly_report, "The report of a week", Action.READ, has_environments=False),
    Endpoint("POST /weekly-report/send", send_weekly_report, "Send a report now", Action.SEND_TEST),
    Endpoint(
        "GET /weekly-report/schedule", get_report_schedule, "When the report is sent", Action.READ, is_query=False
    ),
    Endpoint("PUT /weekly-report/schedule", put_report_schedule, "Schedule the report", Action.CHANGE_RULES),
]
