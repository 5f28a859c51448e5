"""When the cause of an incident is searched, and what the result changes."""

import logging
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

import anyio
from spanhouse_query.interface.tenant_data import RequestContext, TenantQueries, TimeRange
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS
from spanhouse_storage import QueryTimeout

from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.case import Case, collect_cases
from spanhouse_alerting.incidents.cause import find_cause
from spanhouse_alerting.incidents.graph_reading import Period
from spanhouse_alerting.incidents.grouping import are_apart, environments_of, has_calls
from spanhouse_alerting.incidents.incident import Cause, FailureType, Incident
from spanhouse_alerting.records.alert import SEVERITIES
from spanhouse_alerting.records.state import TenantState

logger = logging.getLogger(__name__)

EXAMINATION_INTERVAL = MINUTE_MS
QUERY_SECONDS = 8.0
"""Limit of an examination. Each of the first failures in a row doubles it."""
_MAX_DOUBLINGS = 3
_FIRST_RETRY = 15_000
_MAX_RETRY = 5 * MINUTE_MS
_SETTLING_TIME = 5 * MINUTE_MS
"""How long after its latest revision the cause of an incident is searched again."""
_END_MARGIN = 10_000  # the end of the harm is an estimate
_FREE_COST = 2000
_PAUSE_PER_COST = 20


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result for one incident. incident: the version that was examined."""

    incident: Incident
    cause: Cause | None = None
    failure: FailureType | None = None


@dataclass(slots=True)
class Examination:
    """The results of one pass. cost: its duration."""

    at: int
    cost: int = 0
    outcomes: list[Outcome] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Agenda:
    """The incidents that are due, the most urgent first, and all that are open."""

    due: Sequence[Case]
    cases: Sequence[Case]


def pause_after(cost: int) -> int:
    """Return how long work of some duration is not repeated, so that it takes a small share of the time."""
    return _PAUSE_PER_COST * max(0, cost - _FREE_COST)


def next_examination(incident: Incident) -> int | None:
    """Return when the cause is searched again, if no alert joins until then. Only a success ends the attempts."""
    if incident.ended_at is not None or not incident.services or incident.provisional_since is not None:
        return None
    pause = pause_after(incident.attempt_cost)
    if incident.awaits_examination:
        is_requested = incident.attempted_revision is None
        return incident.attempted_at + pause if pause and not is_requested else 0
    if incident.failures:
        return incident.attempted_at + max(pause, min(_FIRST_RETRY << min(incident.failures - 1, 10), _MAX_RETRY))
    if incident.examined_at >= incident.revised_at + _SETTLING_TIME or incident.recovered_at is not None:
        return None
    return max(incident.examined_at, incident.attempted_at) + max(pause, EXAMINATION_INTERVAL)


def plan_examination(state: TenantState, now: int, *, is_retry: bool) -> Agenda | None:
    """Return what is due among the incidents whose last examination has failed, or among the others."""
    due_at = {
        key: at
        for key, incident in state[Incident].items()
        if bool(incident.failures) == is_retry and (at := next_examination(incident)) is not None and at <= now
    }
    if not due_at:
        return None
    cases = [case for case in collect_cases(state).values() if case.incident.ended_at is None]
    due = [case for case in cases if case.incident.id in due_at]
    due.sort(key=lambda case: (due_at[case.incident.id], -SEVERITIES.index(case.incident.severity)))
    return Agenda(due, cases)


async def examine(queries: TenantQueries, agenda: Agenda, graph: CallGraph, now: int) -> Examination:
    """Search traces for the cause of the first incident on the service map. The others on the map remain due."""
    on_map, outcomes = [], []
    for case in agenda.due:
        if graph.nodes.isdisjoint(case.incident.services) and not any(has_calls(own, graph) for own in case.alerts):
            outcomes.append(Outcome(case.incident))
        else:
            on_map.append(case)
    if on_map:
        outcomes.append(await _examine_case(queries, on_map[0], agenda.cases, graph, now))
    return Examination(now, outcomes=outcomes)


async def _examine_case(
    queries: TenantQueries, case: Case, cases: Sequence[Case], graph: CallGraph, now: int
) -> Outcome:
    incident = case.incident
    seconds = QUERY_SECONDS * 2 ** min(incident.failures, _MAX_DOUBLINGS)
    period = Period.since(incident.noticed_at, incident.harm_end or now)
    if incident.repaired_at:  # good requests would dilute the evidence
        start, end = min(period.recent.start, incident.repaired_at * MILLISECOND_NS), incident.repaired_at + _END_MARGIN
        period = replace(period, recent=TimeRange(start, end * MILLISECOND_NS))
    try:
        with limited_queries(queries, now, seconds) as context:
            cause = await find_cause(context, case, graph.of(incident.environments), period, other_nodes(case, cases))
    except Exception as error:
        reason = str(error) or type(error).__name__
        logger.warning("cannot examine the incidents of tenant %s: %s; trying again", queries.tenant, reason)
        return Outcome(incident, failure="timed out" if isinstance(error, TimeoutError | QueryTimeout) else "failed")
    return Outcome(incident, cause)


def other_nodes(case: Case, cases: Iterable[Case]) -> set[str]:
    """Return the origins, or else the nodes, of the other open incidents that can affect the same requests."""
    environments = environments_of(case.alerts)
    others = (other.incident for other in cases if other is not case and other.incident.ended_at is None)
    # A provisional incident may turn out to be a part of this one.
    others = (other for other in others if other.provisional_since is None)
    others = (other for other in others if not are_apart(environments, set(other.environments)))
    return {node for other in others for node in other.origins or other.services} - {*case.incident.origins}


def apply_outcome(case: Case, outcome: Outcome, examination: Examination, now: int) -> None:
    """Store a result. Alerts may have joined or left, and a user may have asked again, while the examination ran."""
    incident, cause = case.incident, case.incident.cause
    if outcome.failure:
        incident = replace(incident, failures=incident.failures + 1)
    else:
        incident = replace(incident, failures=0, examined_at=examination.at)
    has_moved = outcome.incident.origins and set(outcome.incident.origins).isdisjoint(incident.origins)
    found = None if has_moved or outcome.incident.noticed_at != incident.noticed_at else outcome.cause
    # Traces may name another place than the origin, but only with clear evidence, and not against earlier traces.
    if found and cause and cause.node in incident.origins and found.node not in incident.origins:
        found = found if found.is_likely and not cause.is_from_traces else None
    if found and (cause is None or replaces(found, cause)):
        cause = replace(found, determined_at=examination.at)
    elif found and cause and found.node == cause.node:
        cause = replace(cause, changes=found.changes or cause.changes, new_edges=found.new_edges or cause.new_edges)
    is_requested = incident.attempted_revision is None and outcome.incident.attempted_revision is not None
    revision = None if is_requested else outcome.incident.revision
    case.incident = replace(
        incident,
        cause=cause,
        failure=outcome.failure,
        attempted_at=now,
        attempted_revision=revision,
        attempt_cost=examination.cost,
    )
    case.has_changed = True


def replaces(new: Cause, old: Cause) -> bool:
    """Return whether a cause is better than an earlier one. The evidence of a short fault leaves the compared range."""
    if new.is_from_traces and old.is_from_traces:
        has_fewer_traces = new.node == old.node and new.began_here < old.began_here
        return new.is_likely > old.is_likely or (new.is_likely == old.is_likely and not has_fewer_traces)
    if new.is_from_traces or not old.has_evidence:
        return True
    if old.is_from_traces:
        is_in_doubt = not old.is_likely and (old.node, old.basis) != (new.node, new.basis)
        return new.is_estimate and new.is_likely and is_in_doubt
    return new.is_estimate and (new.is_likely or not old.is_likely)


@contextmanager
def limited_queries(queries: TenantQueries, now: int, seconds: float) -> Iterator[RequestContext]:
    """Provide a context whose queries and computations raise TimeoutError after some seconds."""
    with anyio.fail_after(seconds), queries.context(now, seconds=seconds) as context:
        yield context
