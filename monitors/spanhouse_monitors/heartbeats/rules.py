"""The states that follow from the reports of a job (docs/guides/heartbeats.md)."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.checks.schedule import Schedule
from spanhouse_monitors.checks.state import Details, Run, Vote
from spanhouse_monitors.heartbeats.reports import LOCATION, STARTED, Report, describe_failure
from spanhouse_monitors.timeline import FOREVER, Timeline

MISSED, UNFINISHED, FAILED = "missed", "unfinished", "failed"

# An alert that the next run ends within `group_wait` would never be sent.
_MIN_ALERT_TIME = 2 * MINUTE_MS
_MAX_OPEN_RUNS = 1000
# A start can follow its end if its request was slow, or if the clocks of two collectors differ.
_MAX_START_DELAY = MINUTE_MS


class Result(NamedTuple):
    """The end of a run, or a deadline that has passed. run: the id of the run that has ended."""

    at: int
    details: Details
    run: str = ""


class Alert(NamedTuple):
    """The alert of a job. Once `is_recovered`, it lasts only until `held_until`."""

    since: int
    cause: Result
    held_until: int
    is_recovered: bool = False


@dataclass(frozen=True, slots=True)
class JobState:
    """What follows from all reports and deadlines up to the time `at`.

    starts: of the runs that may still end in time. overdue: the start of the last one that has not.
    failures: the number of failed runs since the last success. early_end: the last end with an id and no start.
    """

    at: int = 0
    ended_at: int = 0
    starts: tuple[Report, ...] = ()
    overdue: Report | None = None
    failures: int = 0
    result: Result | None = None
    alert: Alert | None = None
    early_end: Report | None = None

    @property
    def needs_success(self) -> bool:
        return self.alert is not None and not self.alert.is_recovered

    def alert_at(self, time: int) -> Alert | None:
        if self.alert and (self.needs_success or time < self.alert.held_until):
            return self.alert
        return None


@dataclass(frozen=True, slots=True)
class Rules:
    """The rules for one job.

    watched_since: when its check was created or resumed. scheduled_since: also when the times of its runs were changed.
    """

    schedule: Schedule
    watched_since: int
    scheduled_since: int

    def replay(self, state: JobState, reports: Iterable[Report]) -> Timeline[JobState]:
        """Return the states that follow from one, including those that apply if the job never reports again."""
        states = [(0, state)]
        for report in [*sorted(reports), Report(FOREVER, 0)]:
            while (late := self._pass_deadline(state)) and late.at < report.at:
                state = late
                states.append((state.at, state))
            if report.at < FOREVER:
                state = _start(state, report) if report.code == STARTED else self._end(state, report)
                states.append((state.at, state))
        return states

    def votes(self, name: str, states: Timeline[JobState]) -> Timeline[Vote]:
        votes = [(0, Vote("unknown", next_due=self._next_due(0)))]
        for at, details, _ in dict.fromkeys(state.result for _, state in states if state.result):
            next_due = None if details.error in (MISSED, UNFINISHED) else self._next_due(at)
            run = Run(name, LOCATION, 0, at)
            votes.append((at, Vote("down" if details.error else "up", run, details=details, next_due=next_due)))
        return votes

    def _next_due(self, ended_at: int) -> int:
        return self.schedule.next_due(max(self.scheduled_since, ended_at))

    def _pass_deadline(self, state: JobState) -> JobState | None:
        """Return the state after the next deadline, if there is one."""
        due = self._next_due(state.ended_at)
        deadline = FOREVER if state.needs_success else due + self.schedule.grace
        if state.starts:
            oldest = state.starts[0]
            message = f"the run that started at {self.schedule.format(oldest.at)} has not ended"
            cause = Details(error=UNFINISHED, message=message)
            own_deadline = max(oldest.at, self.watched_since) + self.schedule.grace
            if own_deadline <= deadline:
                state = replace(state, starts=state.starts[1:], overdue=oldest)
                return _raise_alert(state, own_deadline, cause, _MIN_ALERT_TIME)
            return _raise_alert(state, deadline, cause)
        if state.needs_success:
            return None
        message = f"the run that was due at {self.schedule.format(due)} has not reported"
        if not state.ended_at:
            message += ", nor has any other"
        return _raise_alert(state, deadline, Details(error=MISSED, message=message))

    def _end(self, state: JobState, end: Report) -> JobState:
        # Without ids, the latest start is taken. Otherwise, each run would end in place of a hung one before it.
        candidates = (*reversed(state.starts), state.overdue)
        start = next((other for other in candidates if other and other.run == end.run), None)
        details = Details((end.at - start.at) / 1000 if start else None)
        # Runs that were overdue before the check was resumed are no news.
        earliest = self.watched_since - self.schedule.grace
        starts = tuple(other for other in state.starts if other != start and other.at >= earliest)
        overdue = None if start == state.overdue else state.overdue
        state = replace(state, at=end.at, ended_at=end.at, starts=starts, overdue=overdue)
        if end.run and not start:
            state = replace(state, early_end=end)
        if end.code == 0:
            alert = state.alert and state.alert._replace(is_recovered=True)
            return replace(state, result=Result(end.at, details), failures=0, alert=alert)

        is_repeated = end.run and not start and state.result and state.result.run == end.run
        if not is_repeated:
            state = replace(state, failures=state.failures + 1)
        details = details._replace(error=FAILED, message=describe_failure(end.code))
        if state.needs_success or state.failures >= self.schedule.alert_after_failures:
            return _raise_alert(state, end.at, details, _MIN_ALERT_TIME)
        return replace(state, result=Result(end.at, details, end.run))


def excuse_silence(votes: Timeline[Vote]) -> Timeline[Vote]:
    """Return the votes for an outage of Spanhouse, in which jobs may have been unable to report."""
    return [
        (at, Vote("unknown") if vote.details and vote.details.error in (MISSED, UNFINISHED) else vote)
        for at, vote in votes
    ]


def _start(state: JobState, start: Report) -> JobState:
    is_repeated = start.run and any(other.run == start.run for other in state.starts)
    end = state.early_end
    has_ended = end and end.run == start.run and start.at - end.at < _MAX_START_DELAY
    if is_repeated or has_ended or len(state.starts) >= _MAX_OPEN_RUNS:
        return replace(state, at=start.at)
    return replace(state, at=start.at, starts=(*state.starts, start))


def _raise_alert(state: JobState, at: int, cause: Details, min_time: int = 0) -> JobState:
    at = max(at, state.at)  # a grace time that was shortened can put a deadline into the past
    result = Result(at, cause)
    previous = state.alert_at(at) or Alert(at, result, at)
    # An alert that has fired for long ends with the first success.
    held_from = previous.since if state.needs_success else at
    alert = Alert(previous.since, result, max(previous.held_until, held_from + min_time))
    return replace(state, at=at, result=result, alert=alert)
