"""Creation of weekly reports, and of the notifications that carry them."""

from dataclasses import dataclass, replace

from spanhouse_alerting.commits.journal import LeaseLost
from spanhouse_alerting.notices import create_alert, create_notice, resolve
from spanhouse_alerting.records.notification import Change, Notification
from spanhouse_alerting.records.report import Report, ReportSchedule
from spanhouse_alerting.service import Alerting
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import DAY_MS
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.weekly_report.sections import Limits, SectionReader
from spanhouse_monitors.weekly_report.week import Week

_CHECK_SECONDS = 15.0
_MESSAGE_LIMITS = Limits(entries=10, insight_seconds=120)
# Members remember their deliveries for this long.
_MAX_DELAY = 7 * DAY_MS
_OFF = ReportSchedule(updated_at=0)


@dataclass(frozen=True, slots=True)
class WeeklyReports:
    alerting: Alerting
    catalogue: Catalogue

    def schedule(self, tenant: str) -> ReportSchedule:
        return self.alerting.state(tenant)[ReportSchedule].get(_OFF.key, _OFF)

    def notifications(self, tenant: str) -> list[Notification]:
        return [item for item in self.alerting.state(tenant)[Notification].values() if item.report]

    def next_week(self, tenant: str) -> Week:
        """Return the week whose report becomes due next."""
        week = Week.last_due(self.schedule(tenant), self.alerting.clock()).shifted(1)
        return week.shifted(1) if self._is_enqueued(tenant, week) else week

    async def create(self, tenant: str, week: Week, limits: Limits) -> Report:
        checks = self.catalogue.of(tenant).values()
        sections = await SectionReader(self.alerting, tenant, week, checks, limits).read()
        name = "Weekly report" if tenant == DEFAULT_TENANT else f"Weekly report for {tenant}"
        return Report(title=f"{name}, {week.describe()}", path=f"/report?week={week.first_day}", sections=sections)

    async def create_notification(self, tenant: str, week: Week, receiver: str, since: int) -> Notification:
        """Return the message for a week. since: distinguishes its id from that of other messages."""
        report, now = await self.create(tenant, week, _MESSAGE_LIMITS), self.alerting.clock()
        # The alert is resolved, so that a webhook which leads to a pager opens nothing.
        alert = resolve(create_alert("SpanhouseWeeklyReport", report.title, "info", since), now)
        return replace(create_notice(tenant, receiver, "report", alert, now), title=report.title, report=report)

    async def run(self) -> None:
        """Work until the task is cancelled. This reads only memory until a report is due."""
        job = Job("create the weekly report", self.enqueue_due, silent_errors=(LeaseLost,))
        await job.repeat(_CHECK_SECONDS, delay=_CHECK_SECONDS)

    async def enqueue_due(self) -> None:
        """Commit the reports that are due to the outbox of alerting.

        Standby members do so too, as with alerts. They skip a notification whose change another member has delivered.
        """
        for tenant in list(self.alerting.journal.states):
            week = self._find_due_week(tenant)
            if week and week.schedule.receiver:
                notification = await self.create_notification(tenant, week, week.schedule.receiver, week.start)
                change = Change(_subject(week), "", "report", week.start, week.end, week.due_at)
                if self._find_due_week(tenant) == week:  # the schedule or the leader may have changed meanwhile
                    await self.alerting.journal.commit({tenant: [replace(notification, changes=(change,))]})

    def _find_due_week(self, tenant: str) -> Week | None:
        schedule, now = self.schedule(tenant), self.alerting.clock()
        if not (schedule.receiver and self.alerting.journal.is_leader):
            return None
        week = Week.last_due(schedule, now)
        if week.due_at <= max(schedule.updated_at, now - _MAX_DELAY):
            return None
        return None if self._is_enqueued(tenant, week) else week

    def _is_enqueued(self, tenant: str, week: Week) -> bool:
        return any(change.subject == _subject(week) for item in self.notifications(tenant) for change in item.changes)


def _subject(week: Week) -> str:
    """Identify a report by its days, so that another hour, time zone or receiver does not repeat it."""
    return f"weekly report {week.first_day}"
