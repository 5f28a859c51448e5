"""What is known about the jobs of a tenant."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

import orjson
from spanhouse_query.interface.endpoints import Problem
from spanhouse_query.interface.tenant_data import Documents, Reader
from spanhouse_runtime.units import HOUR_MS
from spanhouse_storage import StoreError

from spanhouse_monitors.agreement.state import Vote
from spanhouse_monitors.agreement.timeline import Timeline
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.schedule import Schedule
from spanhouse_monitors.heartbeats.reports import EARLIER_REPORTS, STARTED, Report, read_reports
from spanhouse_monitors.heartbeats.rules import judge

_KIND, _ID = "heartbeat summary", "jobs"
# A report can wait in the WAL of a collector.
_MAX_DELAY = 6 * HOUR_MS
_SAVE_INTERVAL = HOUR_MS
_RELOAD_INTERVAL = 10_000


@dataclass(slots=True)
class _Job:
    """watched_since: when its check was created or resumed. votes: those that follow from `inputs`."""

    watched_since: int
    reports: set[Report] = field(default_factory=set)
    inputs: tuple[Schedule, set[Report]] | None = None
    votes: Timeline[Vote] = ()


class Jobs:
    """The last reports of jobs. The leader saves them in a document, because a period can outlast the points.

    Calls must not overlap, and raise StoreError.
    """

    def __init__(self) -> None:
        self._jobs: dict[str, _Job] = {}
        self._saved: dict[str, int] = {}
        self._complete_until = self._saved_until = 0
        self._loaded_at: int | None = None
        self._revision = 0

    @property
    def has_saved_jobs(self) -> bool:
        return bool(self._saved)

    async def read(
        self, reader: Reader, checks: Mapping[str, Check], start: int, now: int
    ) -> dict[str, Timeline[Vote]]:
        """Return the votes on the heartbeats among the checks that are not paused. They are right from `start`."""
        schedules = {name: check.schedule for name, check in checks.items() if check.schedule}
        if not schedules:
            if self._loaded_at is None:
                with suppress(StoreError):  # it only tells what to forget, and other checks must not depend on it
                    await self._load(reader, now)
            return {}
        if self._loaded_at is None or abs(now - self._loaded_at) >= _RELOAD_INTERVAL:
            await self._load(reader, now)
        oldest = min(self._complete_until or start, start) - _MAX_DELAY
        reports = await read_reports(reader, oldest, start, now)
        self._complete_until = start
        for name, schedule in schedules.items():
            job = self._jobs.get(name)
            if job is None or job.watched_since > now + HOUR_MS:  # the clock was set back
                self._jobs[name] = job = _Job(now)
            job.reports = _prune(job.reports | reports.get(name, set()), start, now + HOUR_MS)
            if job.inputs != (inputs := (schedule, job.reports)):
                job.inputs, job.votes = inputs, judge(name, schedule, job.watched_since, job.reports)
        return {name: self._jobs[name].votes for name in schedules}

    async def save(self, reader: Reader, names: Collection[str]) -> None:
        """Forget all jobs but some. Save them if they are not those of the document, and otherwise now and then."""
        self._jobs = {name: self._jobs[name] for name in names}
        watched = {name: job.watched_since for name, job in self._jobs.items()}
        is_recent = abs(self._complete_until - self._saved_until) < _SAVE_INTERVAL
        if watched == self._saved and (is_recent or not watched):
            return
        jobs = {name: [job.watched_since, list(map(tuple, job.reports))] for name, job in self._jobs.items()}
        content = orjson.dumps({"until": self._complete_until, "jobs": jobs}).decode()
        try:
            document = await _documents(reader).replace(reader.tenant, _ID, self._revision, content)
        except Problem:  # the previous leader has saved them meanwhile
            self._loaded_at = None
        else:
            self._revision, self._saved, self._saved_until = document.revision, watched, self._complete_until

    async def _load(self, reader: Reader, now: int) -> None:
        document = await _documents(reader).latest(reader.tenant, _ID)
        self._loaded_at = now
        if not document.content:
            self._revision, self._saved = 0, {}
        elif document.revision != self._revision:
            content = orjson.loads(document.content)
            self._jobs = {
                name: _Job(since, set(map(Report._make, reports))) for name, (since, reports) in content["jobs"].items()
            }
            self._saved = {name: job.watched_since for name, job in self._jobs.items()}
            self._revision = document.revision
            self._complete_until = self._saved_until = content["until"]


def _documents(reader: Reader) -> Documents:
    return Documents(reader.store.queries, _KIND)


def _prune(reports: set[Report], start: int, end: int) -> set[Report]:
    """Return the reports in a time range, and the last starts and ends before it."""
    earlier = sorted(report for report in reports if report.at <= start)
    starts = [report for report in earlier if report.code == STARTED]
    ends = [report for report in earlier if report.code != STARTED]
    recent = (report for report in reports if start < report.at <= end)
    return {*starts[-EARLIER_REPORTS:], *ends[-EARLIER_REPORTS:], *recent}
