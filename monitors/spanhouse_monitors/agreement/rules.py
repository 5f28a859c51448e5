"""The rules of agreement, as pure functions from results to timelines (docs/reference/checks.md)."""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import Outcome, Result, State
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.timeline import FOREVER, Period, Timeline, combine, periods

type Results = dict[int, dict[int, Result]]
"""The results of a check in one location, by agent and by the time at which the run was due."""
type Votes = Mapping[str, Timeline[Outcome]]
"""The votes on a check, by location."""

NEVER_FAULTY: Timeline[bool] = [(0, False)]
_DELIVERY = 15_000
_RETRY_PAUSE = 2_000
_MIN_FAILING_CHECKS = 3
_MAX_SILENCE = 15 * MINUTE_MS


def freshness(check: Check) -> int:
    """Return for how long after its due time a result counts.

    A run whose two attempts time out can take several intervals, and the runs that are due meanwhile are skipped.
    """
    longest_run = 2 * check.timeout + _RETRY_PAUSE
    next_run = math.ceil(longest_run / check.interval) * check.interval
    return max(2 * check.interval + check.timeout, next_run + longest_run) + _DELIVERY


def assigned_until(agents: Iterable[Agent], now: int) -> dict[str, int]:
    """Return until when each location is assigned to the checks that name no locations."""
    ends: dict[str, int] = {}
    for agent in agents:
        silent_end = agent.last_report if agent.has_stopped else agent.last_report + _MAX_SILENCE
        ends[agent.location] = max(ends.get(agent.location, 0), FOREVER if agent.is_live(now) else silent_end)
    return ends


def vote(results: Results, fresh_for: int, changed_at: int) -> Timeline[Outcome]:
    """Return the vote of a location. Of each agent, only the latest result counts, an outdated one until a change."""
    valid_periods = (_valid_periods(runs, fresh_for, changed_at) for runs in results.values())
    return combine(chain.from_iterable(valid_periods), _decide_vote)


def _valid_periods(results: Mapping[int, Result], fresh_for: int, changed_at: int) -> Iterator[Period[str]]:
    start, end, previous = 0, 0, ""
    for at, (outcome, is_outdated) in sorted(results.items()):
        if outcome != previous or at > end:
            if previous:
                yield start, min(end, at), previous
            start, previous = at, outcome
        end = at + fresh_for
        if is_outdated:
            end = min(end, max(at, changed_at))
    if previous:
        yield start, end, previous


def _decide_vote(agents: Mapping[str, int]) -> Outcome:
    return "up" if agents["up"] else "down" if agents["down"] else "unknown"


def find_faults(location: str, checks: Sequence[Votes], start: int, end: int) -> Timeline[bool]:
    """Return when a location is faulty from `start` to `end`. Its first and last value extend beyond these times.

    checks: the votes on each check of the location.
    """
    if any(list(periods(votes[location], start, end + 1)) == [(start, end + 1, "up")] for votes in checks):
        return NEVER_FAULTY
    labelled: list[Period[str]] = []
    for votes in checks:
        own = list(periods(votes[location], start, end + 1))
        labelled += own
        if failures := [(since, until, "failing") for since, until, outcome in own if outcome == "down"]:
            everywhere = chain.from_iterable(map(periods, votes.values()))
            labelled += periods(combine(chain(failures, everywhere), _label_contradiction))
    (_, first), *changes = sorted(
        (since, value) for since, _, value in periods(combine(labelled, _is_faulty), start, end + 1)
    )
    return [(0, first), *changes]


def _label_contradiction(counts: Mapping[str, int]) -> str:
    return "up elsewhere" if counts["failing"] and counts["up"] else ""


def _is_faulty(checks: Mapping[str, int]) -> bool:
    return checks["down"] >= _MIN_FAILING_CHECKS and not checks["up"] and checks["up elsewhere"] > 0


def without_faults(votes: Timeline[Outcome], faults: Timeline[bool]) -> Timeline[Outcome]:
    if faults == NEVER_FAULTY:
        return votes
    faulty = ((start, end, "faulty") for start, end, is_faulty in periods(faults) if is_faulty)
    return combine(
        chain(periods(votes), faulty), lambda counts: "unknown" if counts["faulty"] else _decide_vote(counts)
    )


def agree(check: Check, votes: Iterable[Timeline[Outcome]], assigned_ends: Iterable[int]) -> Timeline[State]:
    """Return the states of a check. assigned_ends: until when each location is assigned to it."""
    known = (period for timeline in votes for period in periods(timeline) if period[2] != "unknown")
    assigned = ((0, end, "assigned") for end in assigned_ends)
    return combine(chain(known, assigned), lambda counts: _decide_state(check, counts))


def _decide_state(check: Check, locations: Mapping[str, int]) -> State:
    down = locations["down"]
    known = down + locations["up"]
    if not down:
        return "up" if known else "unknown"
    # The results of a new location may arrive before the registry lists it.
    assigned = max(locations["assigned"], known)
    match check.down_when:
        case "any":
            required = 1
        case "all":
            required = assigned
        case int(number):
            required = number
        case _:
            required = max(known // 2 + 1, min(assigned, 2))
    return "down" if down >= required else "partial"
