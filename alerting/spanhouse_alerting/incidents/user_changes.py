"""How the leader carries out the requests of users.

Two merged incidents get the id of the older one. An acknowledged or silenced incident never passes on its id, because
its acknowledgement or silence would then cover more alerts. Both go on for the alerts that they covered.
"""

from dataclasses import replace

from spanhouse_alerting.incidents.case import Case, is_handled
from spanhouse_alerting.incidents.description import enumerate_names, name_alert
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState


def apply_request(request: IncidentRequest, cases: dict[str, Case], state: TenantState, now: int) -> list[Record]:
    """Change the cases, and return the other records that change. A request for an incident that has ended lapses."""
    records: list[Record] = [replace(request, done_at=now)]
    case, other = _find_open(request.incident, cases, state), _find_open(request.other, cases, state)
    by = f" by {request.by}" if request.by else ""
    if case is None:
        return records
    if request.action == "analyze":
        case.incident = replace(case.incident, attempted_revision=None)
        case.note("analysis", f"New analysis requested{by}", now)
    elif request.action == "split":
        _split(case, request, cases, by, now)
    elif other and other is not case:
        parts = sorted([case, other], key=lambda part: (part.incident.started_at, part.incident.id))
        records += _keep_acknowledgements(parts, state, now)
        # An acknowledgement or a silence names the id of its incident, so that id must not get more alerts.
        survivor = next((part for part in parts if not is_handled(part.incident, state, now)), None)
        if survivor is None:
            noticed_at = min(part.incident.noticed_at for part in parts)
            merged = Incident(id=request.id, title="", severity="info", started_at=now, noticed_at=noticed_at)
            survivor = cases[request.id] = Case(merged)
        survivor.incident = replace(survivor.incident, started_at=parts[0].incident.started_at, is_arranged=True)
        for part in parts:
            part.incident = replace(part.incident, provisional_since=None)
            if part is not survivor:
                survivor.absorb(part, now=now, by=by)
        survivor.set_origins((), now)  # it gets those of all its alerts
    return records


def _find_open(incident_id: str, cases: dict[str, Case], state: TenantState) -> Case | None:
    """Return an open incident, or the one that has taken over its alerts since the user saw it."""
    incident = cases[incident_id].incident if incident_id in cases else state[Incident].get(incident_id)
    if incident and incident.merged_into:
        return _find_open(incident.merged_into, cases, state)
    return cases[incident_id] if incident and incident.ended_at is None else None


def _split(case: Case, request: IncidentRequest, cases: dict[str, Case], by: str, now: int) -> None:
    keys = set(request.alerts)
    moved = [alert for alert in case.alerts if alert.key in keys]
    if not 0 < len(moved) < len(case.alerts):
        return
    part = cases[request.id] = Case.open(request.id, moved)
    part.incident, part.is_new = replace(part.incident, is_arranged=True), False
    part.note("split", f"Split from {case.incident.id}{by}", now)
    case.alerts = [alert for alert in case.alerts if alert.key not in keys]
    remaining = tuple(key for key in case.incident.alerts if key not in keys)
    # The evidence and the severity may be those of the alerts that leave.
    case.incident = replace(
        case.incident,
        alerts=remaining,
        severity="info",
        cause=None,
        origins=(),
        is_arranged=True,
        provisional_since=None,
    )
    case.revise(now)
    case.note("split", f"{enumerate_names([*map(name_alert, moved)])} moved to {request.id}{by}", now)


def _keep_acknowledgements(parts: list[Case], state: TenantState, now: int) -> list[Acknowledgement]:
    """Return an acknowledgement for each firing alert that has one through its incident."""
    return [
        replace(acknowledgement, target=alert.key, at=now)
        for part in parts
        for alert in part.alerts
        if alert.state == "firing" and (acknowledgement := find_acknowledgement(alert, state[Acknowledgement], now))
        if acknowledgement.target != alert.key
    ]
