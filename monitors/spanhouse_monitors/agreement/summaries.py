"""Descriptions of checks in their current state, for responses."""

from collections.abc import Iterable, Mapping

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.agreement.answers import CheckSummary, Durations, LocationAnswer
from spanhouse_monitors.agreement.details import read_details
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import CheckState, Details, Run, State, Vote

_WORST_FIRST = literals(State)


def worst_first(checks: Iterable[Check], states: Mapping[str, CheckState]) -> list[Check]:
    """Sort the checks that have a state. One that was created a moment ago may have none."""
    evaluated = (check for check in checks if check.name in states)
    return sorted(evaluated, key=lambda check: (_WORST_FIRST.index(states[check.name].state), check.name))


async def summarize(
    reader: Reader, checks: list[Check], states: Mapping[str, CheckState], notes: Mapping[str, str] | None = None
) -> list[CheckSummary]:
    """Describe checks. notes: messages for locations without a result."""
    votes = [vote for check in checks for vote in states[check.name].locations.values()]
    details = await read_details(reader, [vote.run for vote in votes if vote.run and not vote.details])
    return [_summary(check, states[check.name], details, notes or {}) for check in checks]


def _summary(check: Check, state: CheckState, details: Mapping[Run, Details], notes: Mapping[str, str]) -> CheckSummary:
    locations = [
        describe_vote(location, vote, details, notes.get(location)) for location, vote in state.locations.items()
    ]
    up = [location for location in locations if location.state == "up"]
    times = [location.duration_ns for location in up if location.duration_ns is not None]
    return CheckSummary(
        name=check.name,
        type=check.type,
        target=check.target,
        service=check.service or None,
        source=check.source,
        paused=check.paused,
        interval_ns=check.interval * MILLISECOND_NS,
        public=check.effective.public,
        grace_ns=check.schedule.grace * MILLISECOND_NS if check.schedule else None,
        time_zone=check.schedule.time_zone if check.schedule and check.schedule.expression else None,
        next_due=next((vote.next_due for vote in state.locations.values()), None),
        labels=dict(check.labels),
        state=state.state,
        since=state.since,
        locations_total=len(locations),
        locations_up=len(up),
        duration_ns=Durations(avg=sum(times) // len(times), min=min(times), max=max(times)) if times else None,
        locations=locations,
    )


def describe_vote(location: str, vote: Vote, details: Mapping[Run, Details], note: str | None = None) -> LocationAnswer:
    run = vote.details or Details()
    if vote.run:
        run = details.get(vote.run, run)
    return LocationAnswer(
        location=location,
        state=vote.state,
        faulty=vote.is_faulty,
        at=vote.run.at if vote.run else None,
        duration_ns=None if run.duration is None else round(run.duration * 1e9),
        error=run.error,
        message=run.message if vote.run or vote.details else note,
        phase=run.phase,
        trace_id=run.trace_id,
    )
