"""Endpoints that accept the level of an alert, or of the alerts of an incident, as usual."""

from collections.abc import Iterable

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Parameters, conflict
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS

from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel
from spanhouse_alerting.http_api.acknowledgements import find_active_alert
from spanhouse_alerting.http_api.editing import edits_configuration
from spanhouse_alerting.http_api.incidents import find_open_incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.rules.levels import find_level
from spanhouse_alerting.service import Alerting

_RETENTION = 23 * DAY_MS
"""After this time, nothing from before a level is compared any more."""


class AcceptAlertParameters(Parameters):
    fingerprint: str


class AcceptIncidentParameters(Parameters):
    id: str


class AcceptedAnswer(Answer):
    """The alerts whose level is now usual. They resolve within minutes."""

    alerts: list[str] = Field(description="Fingerprints.")


@edits_configuration
async def accept_alert(
    alerting: Alerting, context: RequestContext, parameters: AcceptAlertParameters
) -> AcceptedAnswer:
    alert = find_active_alert(alerting, context.reader.tenant, parameters.fingerprint)
    return await _accept(alerting, context.reader.tenant, [alert])


@edits_configuration
async def accept_incident(
    alerting: Alerting, context: RequestContext, parameters: AcceptIncidentParameters
) -> AcceptedAnswer:
    tenant = context.reader.tenant
    incident = find_open_incident(alerting, tenant, parameters.id, "accept")
    alerts = [alert for alert in alerting.state(tenant)[Alert].values() if alert.incident == incident.id]
    return await _accept(alerting, tenant, alerts)


async def _accept(alerting: Alerting, tenant: str, alerts: Iterable[Alert]) -> AcceptedAnswer:
    now = alerting.clock()
    levels = {level.name: level for alert in alerts if (level := find_level(alert, now))}
    if not levels:
        raise conflict("only alerts of built-in rules that compare with a usual level can be accepted; use a silence")
    others = (level for name, level in alerting.state(tenant)[AcceptedLevel].items() if name not in levels)
    outdated = [level.deleted(now) for level in others if not level.is_deleted and level.since < now - _RETENTION]
    await alerting.write(tenant, [*outdated, *levels.values()])
    return AcceptedAnswer(alerts=sorted(levels))
