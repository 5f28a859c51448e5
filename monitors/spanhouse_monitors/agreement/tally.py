"""The results of a tenant's checks in a time window, and the timelines that follow from them."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from itertools import groupby

from spanhouse_monitors.agreement import rules
from spanhouse_monitors.assignment.capabilities import explain_unsupported
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import (
    OUTDATED,
    Checkpoint,
    CheckState,
    Details,
    Outcome,
    Result,
    Run,
    State,
    Vote,
)
from spanhouse_monitors.heartbeats.reports import LOCATION
from spanhouse_monitors.nodes.agent import Capabilities
from spanhouse_monitors.timeline import FOREVER, Timeline, change_at

# Decides between points of one run that contradict each other, so that their order does not matter.
_PRECEDENCE: dict[Outcome, int] = {"unknown": 0, "down": 1, "up": 2}
_NO_VOTE: Timeline[Outcome] = [(0, "unknown")]


class Tally:
    """Applies the rules of agreement, and repeats only the work that new results affect.

    Timelines are right from `start` to the time of the last evaluation. probes: the checks that agents run.
    """

    def __init__(self, checks: Mapping[str, Check]) -> None:
        self.checks = {name: check for name, check in checks.items() if not check.paused}
        self.probes = {name: check for name, check in self.checks.items() if not check.schedule}
        self.heartbeats: Mapping[str, Timeline[Vote]] = {}
        self.capabilities: Mapping[str, Collection[Capabilities]] = {}  # of the live agents, by location
        self.start = 0
        self.timelines: dict[str, Timeline[State]] = {}
        self._results: dict[str, dict[str, rules.Results]] = {name: {} for name in self.checks}
        self._votes: dict[str, dict[str, Timeline[Outcome]]] = {name: {} for name in self.checks}
        self._votes_by_location: defaultdict[str, list[rules.Votes]] = defaultdict(list)
        self._faults: dict[str, Timeline[bool]] = {}
        self._assigned: Mapping[str, int] | None = None
        self._changed: set[tuple[str, str]] = set()

    def add(self, results: Iterable[tuple[Run, Outcome]], fingerprint: int = 0) -> None:
        """Add results that have the same fingerprint, or none. They may be late or repeated."""
        for (name, location, agent, at), outcome in results:
            check = self.probes.get(name)
            if check is None or (check.locations and location not in check.locations):
                continue
            outcomes = self._results[name].setdefault(location, {}).setdefault(agent, {})
            if at not in outcomes or _PRECEDENCE[outcome] > _PRECEDENCE[outcomes[at].outcome]:
                outcomes[at] = Result(outcome, is_outdated=not check.revision.includes(at, fingerprint))
                self._changed.add((name, location))

    def set_heartbeats(self, heartbeats: Mapping[str, Timeline[Vote]]) -> None:
        """Set the votes on all heartbeats, which need no agreement."""
        for name, votes in heartbeats.items():
            if votes is not self.heartbeats.get(name):
                groups = groupby(votes, lambda change: change[1].state)
                outcomes = [(next(changes)[0], outcome) for outcome, changes in groups]
                self.timelines[name] = self._votes[name][LOCATION] = outcomes
        self.heartbeats = heartbeats

    def evaluate(self, start: int, now: int, assigned: Mapping[str, int]) -> None:
        """Update the timelines. start: never earlier than before. assigned: see `rules.assigned_until`."""
        self.start = start
        for name, location in self._changed:
            self._update_vote(name, location, now)
        faults = {
            location: timeline
            for location, checks in self._votes_by_location.items()
            if (timeline := rules.find_faults(location, checks, start, now)) != rules.NEVER_FAULTY
        }
        is_same = (faults, assigned) == (self._faults, self._assigned)
        self._faults, self._assigned = faults, assigned
        for name in {name for name, _ in self._changed} if is_same else self.probes:
            votes = [self.votes(name, location) for location in self._votes[name]]
            self.timelines[name] = rules.agree(self.checks[name], votes, self._assigned_ends(name).values())
        self._changed.clear()

    def votes(self, name: str, location: str) -> Timeline[Outcome]:
        """Return the votes of a location that count."""
        votes = self._votes[name].get(location, _NO_VOTE)
        if name in self.heartbeats:
            return votes
        return rules.without_faults(votes, self._faults.get(location, rules.NEVER_FAULTY))

    def locations(self, name: str, time: int) -> list[str]:
        """Return the locations that are assigned to a check or vote on it."""
        assigned = {location for location, end in self._assigned_ends(name).items() if time < end}
        others = (item for item in self._votes[name].items() if item[0] not in assigned)
        return sorted(assigned | {location for location, votes in others if change_at(votes, time)[1] != "unknown"})

    def state(self, name: str, time: int, checkpoint: Checkpoint | None) -> tuple[State, int | None]:
        """Return the state of a check and its start. The checkpoint knows starts that lie before the window."""
        since, state = change_at(self.timelines[name], time)
        recorded = checkpoint.states.get(name) if checkpoint and since <= max(checkpoint.at, self.start) else None
        return recorded if recorded and recorded[0] == state else (state, since or None)

    def describe(self, name: str, time: int, checkpoint: Checkpoint | None) -> CheckState:
        votes = {location: self._vote(name, location, time) for location in self.locations(name, time)}
        return CheckState(*self.state(name, time, checkpoint), votes)

    def _assigned_ends(self, name: str) -> Mapping[str, int]:
        if name in self.heartbeats:
            return {LOCATION: FOREVER}
        return dict.fromkeys(self.checks[name].locations, FOREVER) or self._assigned or {}

    def _update_vote(self, name: str, location: str, now: int) -> None:
        results, fresh_for = self._results[name][location], rules.freshness(self.checks[name])
        expired = self.start - fresh_for
        for agent, outcomes in list(results.items()):
            if min(outcomes) < expired:
                results[agent] = {at: outcome for at, outcome in outcomes.items() if at >= expired}
                if not results[agent]:
                    del results[agent]
        if location not in self._votes[name]:
            self._votes_by_location[location].append(self._votes[name])
        changed_at = min(self.checks[name].revision.since, now)  # the clock may have been set back
        self._votes[name][location] = rules.vote(results, fresh_for, changed_at)

    def _vote(self, name: str, location: str, time: int) -> Vote:
        if name in self.heartbeats:
            return change_at(self.heartbeats[name], time)[1]
        oldest = time - rules.freshness(self.checks[name])
        latest = [
            (not outcomes[at].is_outdated, _PRECEDENCE[outcomes[at].outcome], at, agent, outcomes[at].outcome)
            for agent, outcomes in self._results[name].get(location, {}).items()
            if (at := max((at for at in outcomes if at <= time), default=oldest)) > oldest
        ]
        if not latest:
            return Vote("unknown", details=self._unsupported(name, location))
        is_current, _, at, agent, outcome = max(latest)
        if not is_current:
            return Vote("unknown", details=self._unsupported(name, location) or OUTDATED)
        is_faulty = change_at(self._faults.get(location, rules.NEVER_FAULTY), time)[1]
        return Vote("unknown" if is_faulty else outcome, Run(name, location, agent, at), is_faulty)

    def _unsupported(self, name: str, location: str) -> Details | None:
        if reason := explain_unsupported(self.capabilities.get(location, ()), self.checks[name].needs):
            return Details(error="unsupported", message=reason)
        return None
