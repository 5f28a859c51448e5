"""The states that follow from the reports of a job (docs/guides/heartbeats.md)."""

from __future__ import annotations

from collections.abc import Iterable

from spanhouse_monitors.agreement.state import Details, Run, Vote
from spanhouse_monitors.agreement.timeline import FOREVER, Timeline
from spanhouse_monitors.checks.schedule import Schedule
from spanhouse_monitors.heartbeats.reports import LOCATION, STARTED, Report, describe_failure

MISSED, UNFINISHED, FAILED = "missed", "unfinished", "failed"


def judge(name: str, schedule: Schedule, watched_since: int, reports: Iterable[Report]) -> Timeline[Vote]:
    """Return the votes on a job, including the one that applies if it never reports again."""
    votes = [(0, Vote("unknown", next_due=schedule.next_due(watched_since)))]
    ended_at = 0
    starts: list[int] = []

    def add(at: int, details: Details) -> None:
        next_due = None if details.error in (MISSED, UNFINISHED) else schedule.next_due(max(watched_since, at))
        run = Run(name, LOCATION, 0, at)
        votes.append((at, Vote("down" if details.error else "up", run, details=details, next_due=next_due)))

    for at, code in [*sorted(reports), Report(FOREVER, 0)]:
        deadline, cause = _find_deadline(schedule, watched_since, ended_at, starts)
        if deadline < at and votes[-1][1].state != "down":
            add(deadline, cause)
        if code == STARTED:
            starts.append(at)
        elif at < FOREVER:
            duration = (at - starts[-1]) / 1000 if starts else None
            add(at, Details(duration, error=FAILED, message=describe_failure(code)) if code else Details(duration))
            ended_at, starts = at, []
    return votes


def excuse_silence(votes: Timeline[Vote]) -> Timeline[Vote]:
    """Return the votes for an outage of Spanhouse, in which jobs may have been unable to report."""
    return [
        (at, Vote("unknown") if vote.details and vote.details.error in (MISSED, UNFINISHED) else vote)
        for at, vote in votes
    ]


def _find_deadline(schedule: Schedule, watched_since: int, ended_at: int, starts: list[int]) -> tuple[int, Details]:
    """Return by when a run must end, and the failure if none does. starts: those after the last end."""
    due = schedule.next_due(max(watched_since, ended_at))
    if starts:
        message = f"the run that started at {schedule.format(starts[0])} has not ended"
        return min(due, max(starts[0], watched_since)) + schedule.grace, Details(error=UNFINISHED, message=message)
    message = f"the run that was due at {schedule.format(due)} has not reported"
    return due + schedule.grace, Details(error=MISSED, message=message + ("" if ended_at else ", nor has any other"))
