"""Endpoints that ask the leader to analyze, split or merge incidents."""

import secrets
from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Parameters, Time, conflict, invalid_body
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_alerting.http_api.incidents import IncidentParameters, find_open_incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.service import Alerting


class SplitBody(Parameters):
    """The alerts that leave an incident."""

    alerts: list[str] = Field(min_length=1, max_length=1000, description="Their fingerprints.")


class MergeBody(Parameters):
    """The second incident of a merge."""

    incident: str = Field(max_length=200, description="Its id.")


class SplitParameters(IncidentParameters):
    body: SplitBody


class MergeParameters(IncidentParameters):
    body: MergeBody


class IncidentRequestAnswer(Answer):
    """A stored request, which the leader carries out within seconds."""

    action: Literal["analyze", "split", "merge"] = Field(description="What was requested.")
    at: Time = Field(description="When it was requested.")
    new_incident: str | None = Field(description="For a split, the id that the new incident gets.")


async def analyze_incident(
    alerting: Alerting, context: RequestContext, parameters: IncidentParameters
) -> IncidentRequestAnswer:
    incident = find_open_incident(alerting, context.reader.tenant, parameters.id, "analyze")
    if not incident.services:
        raise conflict("the alerts of the incident name no service, so there are no traces to analyze")
    return await _submit(alerting, context, "analyze", incident.id)


async def split_incident(
    alerting: Alerting, context: RequestContext, parameters: SplitParameters
) -> IncidentRequestAnswer:
    tenant, keys = context.reader.tenant, set(parameters.body.alerts)
    incident = find_open_incident(alerting, tenant, parameters.id, "split")
    alerts = alerting.state(tenant)[Alert].items()
    own = {key for key, alert in alerts if alert.incident == incident.id and alert.fired_at is not None}
    if unknown := sorted(keys - own):
        raise invalid_body(f"the incident has no current alert with the fingerprint {unknown[0]!r:.80}", "alerts")
    if keys == own:
        raise invalid_body("at least one alert must remain in the incident", "alerts")
    return await _submit(alerting, context, "split", incident.id, alerts=tuple(sorted(keys)))


async def merge_incidents(
    alerting: Alerting, context: RequestContext, parameters: MergeParameters
) -> IncidentRequestAnswer:
    incident, other = (
        find_open_incident(alerting, context.reader.tenant, incident_id, "merge")
        for incident_id in (parameters.id, parameters.body.incident)
    )
    if incident is other:
        raise invalid_body("an incident cannot be merged with itself", "incident")
    return await _submit(alerting, context, "merge", incident.id, other=other.id)


async def _submit(
    alerting: Alerting,
    context: RequestContext,
    action: Literal["analyze", "split", "merge"],
    incident: str,
    *,
    alerts: tuple[str, ...] = (),
    other: str = "",
) -> IncidentRequestAnswer:
    now, by = alerting.clock(), context.identity.name
    request = IncidentRequest(
        id=secrets.token_hex(6), action=action, incident=incident, at=now, by=by, alerts=alerts, other=other
    )
    await alerting.write(context.reader.tenant, [request])
    return IncidentRequestAnswer(action=action, at=now, new_incident=request.id if action == "split" else None)
