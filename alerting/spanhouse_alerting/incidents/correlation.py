"""The stage that assigns alerts to incidents, stores their causes, and ends them.

A round works on cases, which are incidents together with their current alerts:

1. It applies finished examinations, the searches for causes, and users' requests, such as to split an incident.
2. It opens a case for each alert that has no open incident.
3. It gives the cases their origins, where the cached call graph shows them (`attachment.py`).
4. It merges the cases with equal origins, and joins those without any to the cases that their labels or calls connect
   them with. If `checkout` alerts because of `payments`, its case thus joins that of `payments`, and is never stored.
5. It moves the alerts that another origin now explains.
6. It writes the title, severity and cause of each changed case, records when its harm began and ended, and ends it
   once nothing has fired for END_DELAY.

A round runs no query, so the graph may be older than an alert. A new incident is therefore provisional until the next
graph has been read: it is not examined yet, and it joins others as a new alert would.

The caller commits the resulting records. Times are in milliseconds.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.incidents.attachment import Attachment
from spanhouse_alerting.incidents.call_graph import CallGraph, Harm, Reason, Symptom, harm_of, symptom_of
from spanhouse_alerting.incidents.case import Case, HarmTime, choose_id, collect_cases, is_budget_alert, is_handled
from spanhouse_alerting.incidents.error_budgets import find_outage
from spanhouse_alerting.incidents.examination import Examination, apply_outcome
from spanhouse_alerting.incidents.grouping import Extent, connect, has_calls, nodes_of_alerts
from spanhouse_alerting.incidents.incident import CAUSE_WAIT, END_DELAY, Incident, nodes_of
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.incidents.revision import describe_case
from spanhouse_alerting.incidents.user_changes import apply_request
from spanhouse_alerting.records.alert import Alert, fingerprint, last_resolution
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

_ALERT_DELAY = 2 * MINUTE_MS
"""How long after the end of some harm a rule can begin to report it."""
_KINDS: tuple[Symptom, ...] = ("failing", "slower", "quieter")
_FINAL_RESOLUTIONS = ("accepted", "retired", "host removed")
"""After these, an incident does not wait for a relapse."""
_NAME_WINDOW = 5 * MINUTE_MS
"""How long after its latest alert an incident without calls accepts others because of their name."""
_HARM_WINDOW = 15 * MINUTE_MS
"""How long after its latest alert an incident without failures or added time accepts alerts about these."""


@dataclass(frozen=True, slots=True)
class GraphUpdate:
    """An attempt to read the call graph. at: when it began. graph: None if it has failed, or is too late."""

    at: int
    graph: CallGraph | None


def correlate(
    state: TenantState,
    now: int,
    graph: CallGraph,
    examinations: Sequence[Examination] = (),
    update: GraphUpdate | None = None,
    harm_times: Mapping[str, HarmTime] | None = None,
) -> list[Record]:
    """Return the incidents that have changed, the alerts that now belong to another one, and the finished requests.

    update: the attempt to read the graph that has ended since the last call.
    harm_times: the last measurements, by the id of the incident.
    """
    cases, records = _update_cases(state, now, examinations)
    for key, case in cases.items():
        case.harm = harm_times.get(key) if harm_times else None
    for case in cases.values() if update else ():
        _compare_errors(case, graph, now)
    new_cases = _open_cases(cases, graph, state, now)
    cases |= {case.incident.id: case for case in new_cases}
    if new_cases or update:
        is_overdue = update is not None and update.graph is None
        attachment = Attachment(cases.values(), graph, now)
        attachment.find_origins()
        candidates = _omit_recovered(
            [case for case in cases.values() if not case.is_closed(now)], has_update=update is not None
        )
        _merge(candidates, graph.as_overdue() if is_overdue else graph, state, now)
        attachment.move_alerts(
            partial(_open_empty_case, cases, state, now), has_new_graph=bool(update and update.graph)
        )
        _confirm(list(cases.values()), graph, update, now)
        for case in cases.values():
            _forget_past_origins(case, now)
    return records + _collect_changes(cases, graph, state, now)


def _update_cases(
    state: TenantState, now: int, examinations: Sequence[Examination]
) -> tuple[dict[str, Case], list[Record]]:
    """Apply examinations and requests. Return the cases, and the other records that change."""
    cases, records = collect_cases(state), list[Record]()
    for examination in examinations:
        for outcome in examination.outcomes:
            if case := cases.get(outcome.incident.id):
                apply_outcome(case, outcome, examination, now)
    requests = [request for request in state[IncidentRequest].values() if request.done_at is None]
    for request in sorted(requests, key=lambda request: (request.at, request.id)):
        records += apply_request(request, cases, state, now)
    return cases, records


def _collect_changes(cases: dict[str, Case], graph: CallGraph, state: TenantState, now: int) -> list[Record]:
    """Bring the description and the end of each case up to date, and return the alerts and incidents to store."""
    records: list[Record] = []
    for key, case in cases.items():
        if case.has_changed and case.alerts:
            describe_case(case, cases.values(), graph, now)
            records += [_assign(alert, key, cases, now) for alert in case.alerts if alert.incident != key]
        if case.is_new and not case.alerts:
            continue
        if case.incident.ended_at is None:
            case.incident = _track_recovery(case, now)
            case.incident = _time_harm(case, now)
        incident, stored = case.incident, state[Incident].get(key)
        if incident is not stored and incident != stored:
            records.append(incident)
    return records


def next_correlation(state: TenantState, now: int) -> int | None:
    """Return when an incident ends, if no alert changes until then."""
    firing = {alert.incident for alert in state[Alert].values() if alert.state == "firing"}
    quiet = (incident for key, incident in state[Incident].items() if incident.ended_at is None and key not in firing)
    ends = [incident.closes_at for incident in quiet if incident.closes_at is not None]
    return max(min(ends), now) if ends else None


def _compare_errors(case: Case, graph: CallGraph, now: int) -> None:
    """Remember the first errors of the origins. Another one after a recovery is no relapse, so the incident ends."""
    incident = case.incident
    if incident.ended_at is not None or not incident.origins:
        return
    graph = graph.of(incident.environments)
    failing = {*graph.harm.get("failing", Harm()).affected, *graph.reasons}.intersection(incident.origins)
    texts = (graph.reasons.get(node, Reason("")).error for node in failing)
    errors = {text and fingerprint({"error": text}) for text in texts}
    if any(alert.state == "firing" for alert in case.alerts):
        if now < incident.origin_found_at + END_DELAY:
            case.incident = replace(incident, origin_errors=tuple(sorted({*incident.origin_errors, *errors})))
    elif incident.origin_errors and any(errors) and errors.isdisjoint(incident.origin_errors):
        case.incident = replace(incident, recovered_at=incident.recovered_at or now, ended_at=now)


def _open_cases(cases: dict[str, Case], graph: CallGraph, state: TenantState, now: int) -> list[Case]:
    """Return a new case for each alert without an open incident. Add alerts that fire again to their open cases."""
    open_cases = [case for case in cases.values() if case.incident.ended_at is None]
    assigned = {id(alert) for case in open_cases for alert in case.alerts}  # `alert.key` would hash the labels
    unassigned = {
        key: alert for key, alert in state[Alert].items() if id(alert) not in assigned and _needs_incident(alert)
    }
    if not unassigned:
        return []
    for case in (case for case in open_cases if not case.is_closed(now)):
        keys = [key for key in case.incident.alerts if key in unassigned]
        # The same alert of a caller can have another origin this time.
        case.add([unassigned.pop(key) for key in keys if not _needs_origin(unassigned[key], case.incident)])
    new_cases = [Case.open(choose_id(alert, state), [alert]) for alert in unassigned.values()]
    for case in new_cases:
        (alert,) = case.alerts
        if alert.state == "firing" and case.incident.services and (not graph.nodes or has_calls(alert, graph)):
            case.incident = replace(case.incident, provisional_since=now)
    return new_cases


def _needs_origin(alert: Alert, incident: Incident) -> bool:
    has_had_origins = bool(incident.origins) or incident.has_outlasted_origins
    is_of_caller = symptom_of(alert) is not None and not _is_at_origin(alert, incident)
    return has_had_origins and is_of_caller and not incident.is_arranged


def _is_at_origin(alert: Alert, incident: Incident) -> bool:
    return not set(nodes_of(alert.labels)).isdisjoint(incident.origins)


def _forget_past_origins(case: Case, now: int) -> None:
    """Remove the origins and the cause of an incident that stays open only for other alerts, such as of a host."""
    incident = case.incident
    if not incident.origins or incident.quiet_since is None or now < incident.quiet_since + END_DELAY:
        return
    is_firing = any(alert.state == "firing" for alert in case.harm_alerts)
    if is_firing and not any(map(symptom_of, _list_current_alerts(case, now))):
        case.incident, case.has_changed = replace(incident, origins=(), cause=None), True


def _open_empty_case(cases: dict[str, Case], state: TenantState, now: int, alert: Alert) -> Case:
    """Return a case for an origin that takes an alert from another case."""
    incident_id = choose_id(replace(alert, fired_at=now), state, cases)
    incident = Incident(id=incident_id, title="", severity="info", started_at=now, noticed_at=now)
    case = cases[incident_id] = Case(incident, is_new=True)
    return case


def _needs_incident(alert: Alert) -> bool:
    """Return whether an alert fires, or has fired and resolved before it got an incident."""
    if alert.fired_at is None or alert.state == "pending":
        return False
    return alert.state == "firing" or not alert.incident


def _omit_recovered(cases: Collection[Case], *, has_update: bool) -> list[Case]:
    """Leave out the incidents whose origins have recovered, unless a new graph shows a relapse.

    Otherwise they would take the next fault that affects the same callers.
    """
    harmed = {node for case in cases if not case.incident.recovered_at for node in _list_places(case)}
    return [
        case
        for case in cases
        if not (case.incident.origins and case.incident.recovered_at)
        or (has_update and not harmed.isdisjoint(case.incident.origins))
    ]


def _list_places(case: Case) -> Sequence[str]:
    return case.incident.origins or case.incident.services


def _merge(cases: Sequence[Case], graph: CallGraph, state: TenantState, now: int) -> None:
    """Move the alerts of connected incidents to the one that was opened first."""
    open_cases = [case for case in cases if case.incident.ended_at is None]
    # A pinned incident accepts new alerts, but no other incident. That would undo what a user has arranged, or extend
    # an acknowledgement or a silence to the other incident.
    stored = (case.incident for case in open_cases if not case.is_new)
    pinned = {incident.id for incident in stored if incident.is_arranged or is_handled(incident, state, now)}

    def is_established(case: Case) -> bool:
        return not case.is_new and (case.incident.provisional_since is None or case.incident.id in pinned)

    open_cases.sort(key=lambda case: (not is_established(case), case.is_new, *case.precedence))
    groups = connect(
        [_list_current_alerts(case, now) for case in open_cases],
        graph,
        incidents=sum(map(is_established, open_cases)),
        pinned={index for index, case in enumerate(open_cases) if case.incident.id in pinned},
        names_since=now - _NAME_WINDOW,
        extents=[_find_extent(case, now) for case in open_cases],
    )
    for first, *others in groups:
        open_cases[first].absorb(*(open_cases[index] for index in others), now=now)


def _find_extent(case: Case, now: int) -> Extent:
    """Alerts that have ended count too: an origin that cannot explain them is another fault."""
    incident = case.incident
    alerts = _list_current_alerts(case, now) if incident.has_outlasted_origins else case.alerts
    is_old = not case.is_tentative and now - incident.last_alert_at > _HARM_WINDOW
    kinds, end = set(map(harm_of, alerts)), case.harm.end if case.harm else incident.repaired_at
    return Extent(
        incident.origins,
        nodes_of_alerts(filter(symptom_of, alerts)),
        is_old,
        kind=next((kind for kind in _KINDS if kind in kinds), None),
        noticed_at=max((alert.active_at for alert in alerts if harm_of(alert)), default=0),
        noticeable_until=end and end + _ALERT_DELAY,
    )


def _list_current_alerts(case: Case, now: int) -> list[Alert]:
    """Return the alerts that connect a case to others. A node that has recovered long ago is no part of it any more."""
    return [alert for alert in case.alerts if now - (alert.resolved_at or now) <= END_DELAY] or case.alerts


def _confirm(cases: Collection[Case], graph: CallGraph, update: GraphUpdate | None, now: int) -> None:
    """End the provisional state of the incidents that a new graph covers, and let it revise the causes."""
    for case in cases:
        since = case.incident.provisional_since
        if case.incident.ended_at is not None:
            continue
        is_covered = since is not None and update is not None and min(since, now) <= update.at
        is_final = is_covered or (case.is_new and since is None)
        # Alerts about error budgets can fire long after the other alerts of their outage, and even after its end.
        is_only_budget = not case.incident.origins and case.alerts and all(map(is_budget_alert, case.alerts))
        if is_final and is_only_budget and (outage := find_outage(case, cases, graph, now)):
            outage.absorb(case, now=now)
        elif is_covered:
            case.incident = replace(case.incident, provisional_since=None)
        if update and not graph.nodes.isdisjoint(case.incident.services):
            case.has_changed = True


def _assign(alert: Alert, incident_id: str, cases: dict[str, Case], now: int) -> Alert:
    if not alert.incident:
        return replace(alert, incident=incident_id)
    first_incident = alert.first_incident or alert.incident
    former = cases[alert.incident].incident if alert.incident in cases else None
    since = former.provisional_since if former else None
    if since is None:
        moved = replace(alert, incident=incident_id, first_incident=first_incident)
        if former and not former.merged_into:
            # An alert that follows its origin falls under the acknowledgement and silences there, as a new one would.
            return replace(moved, moved_at=0, merged_from=())
        return replace(moved, moved_at=now, merged_from=(*alert.merged_from, alert.incident))
    may_be_announced = now - since >= CAUSE_WAIT
    return replace(alert, incident=incident_id, first_incident=first_incident if may_be_announced else "")


def _track_recovery(case: Case, now: int) -> Incident:
    """Return the incident with the time since which no alert of its harm fires, and ended if that is long enough."""
    incident, alerts = case.incident, case.harm_alerts
    if any(alert.state == "firing" for alert in alerts):
        return replace(incident, recovered_at=None, resolution=None) if incident.recovered_at else incident
    ends = [alert.resolved_at or now for alert in alerts]
    if incident.recovered_at:  # The time must not move back when a resolved alert leaves the case.
        ends.append(incident.recovered_at)
    elif incident.quiet_since:  # An alert at the origin knows more than the graph.
        own_ends = (alert.resolved_at or now for alert in alerts if _is_at_origin(alert, incident))
        incident = replace(incident, quiet_since=max([incident.quiet_since, *own_ends]))
    resolution = last_resolution(alerts) or incident.resolution
    incident = replace(incident, recovered_at=max(ends, default=now), resolution=resolution)
    if case.alerts and all(alert.resolution in _FINAL_RESOLUTIONS for alert in case.alerts):
        return replace(incident, ended_at=incident.recovered_at)
    end = max([incident.closes_at or now, *(alert.resolved_at or now for alert in case.alerts)])
    is_over = now >= end and all(alert.state != "firing" for alert in case.alerts)
    return replace(incident, ended_at=end) if is_over else incident


def _time_harm(case: Case, now: int) -> Incident:
    """Return the incident with the beginning and the end of its harm. Alerts that say more than requests prevail."""
    incident, harm, alerts = case.incident, case.harm, case.harm_alerts
    if any(map(is_budget_alert, alerts)):
        return incident
    began_at, repaired_at = incident.began_at, incident.recovered_at
    if harm is None:
        repaired_at = repaired_at and (incident.repaired_at or repaired_at)
    else:
        if began_at is None or harm.start < began_at + MINUTE_MS:  # a later start is that of a relapse
            began_at = harm.start
        # The measurement knows nothing of other problems, nor of the last minute.
        firing = (alert for alert in alerts if alert.state == "firing")
        is_covered = all(harm_of(alert) and alert.active_at < now - _ALERT_DELAY for alert in firing)
        is_over = repaired_at is not None or (harm.is_over and is_covered)
        has_relapsed = harm.end and any(alert.active_at > harm.end + _ALERT_DELAY for alert in filter(harm_of, alerts))
        if harm.end and is_over and not has_relapsed:
            repaired_at = min(harm.end, repaired_at or harm.end)
            if incident.repaired_at is None and incident.cause:  # the last analysis had good requests too
                incident = replace(incident, attempted_revision=None)
    is_same = (began_at, repaired_at) == (incident.began_at, incident.repaired_at)
    return incident if is_same else replace(incident, began_at=began_at, repaired_at=repaired_at)
