"""Endpoints that acknowledge alerts and incidents."""

from pydantic import Field
from spanhouse_query.interface.endpoints import Instant, Parameters, conflict, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.http_api.answers import AcknowledgementAnswer
from spanhouse_alerting.http_api.incidents import find_open_incident
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.shared_changes import next_version

_DEFAULT_ACKNOWLEDGEMENT = 86_400_000


class AcknowledgeBody(Parameters):
    """An acknowledgement, which replaces an earlier one."""

    by: str = Field("", max_length=200, description="Name of the person. It counts only for local requests.")
    comment: str = Field("", max_length=10_000)
    until: Instant | None = Field(None, description="The default is in 24 hours. `now` withdraws an acknowledgement.")


class AcknowledgeAlertParameters(Parameters):
    fingerprint: str
    body: AcknowledgeBody


class AcknowledgeIncidentParameters(Parameters):
    id: str
    body: AcknowledgeBody


async def acknowledge_alert(
    alerting: Alerting, context: RequestContext, parameters: AcknowledgeAlertParameters
) -> AcknowledgementAnswer:
    alert = find_active_alert(alerting, context.reader.tenant, parameters.fingerprint)
    return await _acknowledge(alerting, context, alert.key, parameters.body)


async def acknowledge_incident(
    alerting: Alerting, context: RequestContext, parameters: AcknowledgeIncidentParameters
) -> AcknowledgementAnswer:
    incident = find_open_incident(alerting, context.reader.tenant, parameters.id, "acknowledge")
    return await _acknowledge(alerting, context, incident.id, parameters.body)


def find_active_alert(alerting: Alerting, tenant: str, fingerprint: str) -> Alert:
    """Return a pending or firing alert. Raises Problem."""
    alert = alerting.state(tenant)[Alert].get(fingerprint)
    if alert is None:
        raise not_found(f"there is no current alert with the fingerprint {fingerprint!r}")
    if alert.state == "resolved":
        raise conflict("the alert has resolved")
    return alert


async def _acknowledge(
    alerting: Alerting, context: RequestContext, target: str, body: AcknowledgeBody
) -> AcknowledgementAnswer:
    now = alerting.clock()
    until = now + _DEFAULT_ACKNOWLEDGEMENT if body.until is None else max(now, body.until // MILLISECOND_NS)
    by = context.identity.name or body.by
    at = next_version(alerting.state(context.reader.tenant)[Acknowledgement].get(target), now)
    acknowledgement = Acknowledgement(target=target, by=by, comment=body.comment, at=at, until=until)
    await alerting.write(context.reader.tenant, [acknowledgement])
    return AcknowledgementAnswer.model_validate(acknowledgement)
