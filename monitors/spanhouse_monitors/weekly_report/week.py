"""The seven days that a report covers, and when it is due."""

from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from spanhouse_alerting.records.report import ReportSchedule, Weekday
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS


@dataclass(frozen=True, slots=True)
class Week:
    """Seven days in the time zone of a schedule. Summer time can add or remove an hour. Times are in milliseconds."""

    first_day: date
    schedule: ReportSchedule
    cut_at: int | None = None  # the end of the part that has passed, if the week is not over

    @classmethod
    def last_complete(cls, schedule: ReportSchedule, now: int) -> Week:
        today = datetime.fromtimestamp(now // 1000, ZoneInfo(schedule.time_zone)).date()
        days_since_end = (today.weekday() - literals(Weekday).index(schedule.weekday)) % 7
        return cls(today - timedelta(days=days_since_end + 7), schedule)

    @classmethod
    def last_due(cls, schedule: ReportSchedule, now: int) -> Week:
        week = cls.last_complete(schedule, now)
        return week if week.due_at <= now else week.shifted(-1)

    def shifted(self, weeks: int) -> Week:
        return Week(self.first_day + timedelta(weeks=weeks), self.schedule)

    def so_far(self, now: int) -> Week:
        """Return the whole minutes of the week that have passed, and at least one."""
        if now >= self.end:
            return self
        return replace(self, cut_at=max(now - now % MINUTE_MS, self.start + MINUTE_MS))

    @property
    def start(self) -> int:
        return self._instant(days=0)

    @property
    def end(self) -> int:
        return self.cut_at or self._instant(days=7)

    @property
    def due_at(self) -> int:
        """An hour that summer time skips means the next one. Of an hour that it repeats, the first counts."""
        return self._instant(days=7, hour=self.schedule.hour)

    @property
    def range(self) -> dict[str, str]:
        """The parameters of the API and of the web UI that select the week."""
        return {"from": str(self.start * MILLISECOND_NS), "to": str(self.end * MILLISECOND_NS)}

    def describe(self) -> str:
        first, last = self.first_day, self.first_day + timedelta(days=6)
        days = f"{first.day} {first:%b} to {last.day} {last:%b %Y}"
        if self.cut_at:
            days += ", so far"
        return f"{days} ({self.schedule.time_zone})"

    def format_time(self, at: int) -> str:
        local = datetime.fromtimestamp(at // 1000, ZoneInfo(self.schedule.time_zone))
        return f"{local:%a} {local.day} {local:%b %H:%M}"

    def _instant(self, days: int, hour: int = 0) -> int:
        local = datetime.combine(self.first_day + timedelta(days=days), time(hour), ZoneInfo(self.schedule.time_zone))
        return int(local.timestamp()) * 1000
