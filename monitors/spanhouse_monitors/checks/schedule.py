"""When the job of a heartbeat is due. Times are unix milliseconds."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from functools import lru_cache
from itertools import islice, pairwise
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError
from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.units import DAY_MS, HOUR_MS

_ALIASES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
_FORMS = "a period from 1s to 366d, such as 1h, or a cron expression with five fields, such as `30 2 * * *`"
# The clock of a job's host may be ahead, so that it reports a run before the run is due here.
_CLOCK_TOLERANCE = 10_000


@dataclass(frozen=True, slots=True)
class Schedule:
    """cron: empty for a fixed period. period: with `cron`, the shortest time between two runs."""

    cron: str
    period: int
    zone: tzinfo
    grace: int

    @classmethod
    def define(cls, text: str, time_zone: str = "", grace: int | None = None) -> Schedule:
        """Return the schedule of a period or a cron expression. Raises ValueError."""
        cron = _ALIASES.get(text, text) if is_cron(text) else ""
        period = _shortest_period(cron) if cron else _parse_period(text)
        return cls(cron, period, ZoneInfo(time_zone) if time_zone else UTC, grace or min(period, HOUR_MS))

    def next_due(self, after: int) -> int:
        """Return when the next run is due, if one has ended at a time."""
        if not self.cron:
            return after + self.period
        earliest = (after + _CLOCK_TOLERANCE) // 1000
        runs = (int(run.timestamp()) for run in CronSim(self.cron, datetime.fromtimestamp(earliest, self.zone)))
        # In the hour that occurs twice, CronSim can return a time of its first occurrence, which has passed.
        return next(run for run in runs if run > earliest) * 1000

    def format(self, time: int) -> str:
        return f"{datetime.fromtimestamp(time // 1000, self.zone):%Y-%m-%d %H:%M:%S %Z}"


def is_cron(text: str) -> bool:
    return text.startswith("@") or " " in text or "*" in text


def parse_schedule(text: str) -> str:
    text = " ".join(text.split())
    Schedule.define(text)
    return text


def check_time_zone(name: str) -> str:
    try:
        ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise ValueError("expected a time zone such as Europe/Berlin") from None
    return name


def _parse_period(text: str) -> int:
    try:
        period = parse_duration_ms(text)
    except ValueError:
        period = 0
    if not 1000 <= period <= 366 * DAY_MS:
        raise ValueError(f"expected {_FORMS}")
    return period


@lru_cache(maxsize=1000)
def _shortest_period(cron: str) -> int:
    if len(cron.split()) != 5:  # programs disagree on whether a sixth field is the second or the year
        raise ValueError(f"expected {_FORMS}")
    try:
        runs = list(islice(CronSim(cron, datetime(2024, 1, 1, tzinfo=UTC)), 25))
    except CronSimError as error:
        raise ValueError(f"invalid cron expression: {str(error).lower()}") from None
    if len(runs) < 2:
        raise ValueError("this cron expression matches no date")
    return min(int((later - earlier).total_seconds()) for earlier, later in pairwise(runs)) * 1000
