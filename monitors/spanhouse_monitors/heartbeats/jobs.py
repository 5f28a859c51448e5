"""What is known about the jobs of a tenant."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace

import orjson
from pydantic import TypeAdapter
from spanhouse_query.interface.endpoints import Problem
from spanhouse_query.interface.tenant_data import Documents, Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage import StoreError

from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.schedule import Schedule
from spanhouse_monitors.checks.state import Vote
from spanhouse_monitors.heartbeats.reports import Report, read_reports
from spanhouse_monitors.heartbeats.rules import MISSED, Alert, JobState, Rules
from spanhouse_monitors.timeline import Timeline, change_at

_KIND, _ID = "heartbeat summary", "jobs"
# A report can wait in the WAL of a collector.
_MAX_DELAY = 6 * HOUR_MS
_SAVE_INTERVAL = HOUR_MS
_RELOAD_INTERVAL = 10_000
# So many old reports stay apart from the settled state, so that a delayed one can take its place among them.
_UNSETTLED_REPORTS = 8


@dataclass(slots=True)
class _Job:
    """A job with its reports after the `settled` state. `states` and `votes` follow from `inputs`."""

    rules: Rules
    settled: JobState = field(default_factory=JobState)
    reports: set[Report] = field(default_factory=set)
    inputs: tuple[Rules, set[Report]] | None = None
    states: Timeline[JobState] = ()
    votes: Timeline[Vote] = ()

    def is_ahead_of(self, now: int) -> bool:
        return self.rules.scheduled_since > now + HOUR_MS or self.settled.at > now + MINUTE_MS

    def add(self, reports: set[Report], now: int) -> None:
        self.reports = {report for report in self.reports | reports if self.settled.at < report.at <= now + HOUR_MS}

    def reschedule(self, schedule: Schedule, now: int) -> None:
        # Without a period, the saved schedule is unknown.
        if self.rules.schedule.period and not schedule.has_same_times(self.rules.schedule):
            _, state = change_at(self.rules.replay(self.settled, self.reports), now)
            # The run may have been missed only by a wrong schedule, but nothing shows that the job works.
            if state.result and state.result.details.error == MISSED:
                self._settle(replace(state, result=None, alert=None))
            self.rules = replace(self.rules, scheduled_since=now)
        self.rules = replace(self.rules, schedule=schedule)

    def evaluate(self, name: str, start: int) -> None:
        if self.inputs != (self.rules, self.reports):
            self.states = self.rules.replay(self.settled, self.reports)
            self.votes = self.rules.votes(name, self.states)
        old_times = sorted(report.at for report in self.reports if report.at <= start)
        if len(old_times) > _UNSETTLED_REPORTS:
            self._settle(change_at(self.states, old_times[-_UNSETTLED_REPORTS - 1])[1])
        self.inputs = self.rules, self.reports

    def _settle(self, state: JobState) -> None:
        self.settled = state
        self.reports = {report for report in self.reports if report.at > state.at}


_SAVED_JOBS = TypeAdapter(dict[str, tuple[Rules, JobState, set[Report]]])


class Jobs:
    """The last reports of jobs. The leader saves them in a document, because a period can outlast the points.

    Calls must not overlap, and raise StoreError.
    """

    def __init__(self) -> None:
        self._jobs: dict[str, _Job] = {}
        self._saved: dict[str, Rules] = {}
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
        for name, schedule in schedules.items():
            if name not in self._jobs or self._jobs[name].is_ahead_of(now):  # the clock was set back
                self._jobs[name] = _Job(Rules(schedule, now, now), JobState(at=checks[name].history_from))
        jobs = {name: self._jobs[name] for name in schedules}
        reports = await self._read_reports(reader, jobs, start, now)
        for name, job in jobs.items():
            job.add(reports[name], now)
            if job.rules.schedule != schedules[name]:
                job.reschedule(schedules[name], now)
            job.evaluate(name, start)
        return {name: job.votes for name, job in jobs.items()}

    def alerts(self, names: Collection[str], now: int) -> dict[str, Alert]:
        """Return the alerts of jobs that have just been read."""
        states = {name: change_at(self._jobs[name].states, now)[1] for name in names}
        return {name: alert for name, state in states.items() if (alert := state.alert_at(now))}

    async def save(self, reader: Reader, names: Collection[str]) -> None:
        """Forget all jobs but some. Save them if they are not those of the document, and otherwise now and then."""
        self._jobs = {name: self._jobs[name] for name in names}
        watched = {name: job.rules for name, job in self._jobs.items()}
        is_recent = abs(self._complete_until - self._saved_until) < _SAVE_INTERVAL
        if watched == self._saved and (is_recent or not watched):
            return
        states = {name: (job.rules, job.settled, job.reports) for name, job in self._jobs.items()}
        encoded_states = orjson.Fragment(_SAVED_JOBS.dump_json(states))
        content = orjson.dumps({"until": self._complete_until, "states": encoded_states}).decode()
        try:
            document = await _documents(reader).replace(reader.tenant, _ID, self._revision, content)
        except Problem:  # the previous leader has saved them meanwhile
            self._loaded_at = None
        else:
            self._revision, self._saved, self._saved_until = document.revision, watched, self._complete_until

    async def _read_reports(
        self, reader: Reader, jobs: Mapping[str, _Job], start: int, now: int
    ) -> dict[str, set[Report]]:
        oldest = min(self._complete_until or start, start) - _MAX_DELAY
        reports = await read_reports(reader, oldest, start, now)
        # If an old report is new here, there may be more. A start whose end is not read would look like a hung run.
        gaps = {
            name: job.settled.at
            for name, job in jobs.items()
            if any(job.settled.at < report.at <= start for report in reports[name] - job.reports)
        }
        if gaps:
            oldest = max(oldest, min(gaps.values()))
            reports |= await read_reports(reader, oldest, oldest, now, gaps)
        self._complete_until = start
        return reports

    async def _load(self, reader: Reader, now: int) -> None:
        document = await _documents(reader).latest(reader.tenant, _ID)
        self._loaded_at = now
        if not document.content:
            self._revision, self._saved = 0, {}
        elif document.revision != self._revision:
            content = orjson.loads(document.content)
            states = _SAVED_JOBS.validate_python(content["states"])
            self._jobs = {name: _Job(*state) for name, state in states.items()}
            self._saved = {name: job.rules for name, job in self._jobs.items()}
            self._revision = document.revision
            self._complete_until = self._saved_until = content["until"]


def _documents(reader: Reader) -> Documents:
    return Documents(reader.store.queries, _KIND)
