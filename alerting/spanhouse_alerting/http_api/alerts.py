"""Endpoints that list and acknowledge alerts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from pydantic import AfterValidator, Field
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Instant, Parameters
from spanhouse_query.http_api.problems import Problem, not_found

from spanhouse_alerting.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.alert import SEVERITIES, Alert
from spanhouse_alerting.http_api.answers import MILLISECOND, AcknowledgementAnswer, AlertAnswer, AlertsAnswer, Status
from spanhouse_alerting.http_api.listing import MAX_VERSIONS, Limit, list_meta
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.routing.matchers import matches, parse_matchers
from spanhouse_alerting.service import Alerting

_DEFAULT_ACKNOWLEDGEMENT = 86_400_000
_ORDER_OF_STATES = ("firing", "pending", "resolved")


def _check_matchers(text: str) -> str:
    parse_matchers(text)
    return text


MatchersText = Annotated[str, Field(examples=['severity="critical"']), AfterValidator(_check_matchers)]


class AlertsParameters(Parameters):
    at: Instant | None = Field(None, description="An earlier instant. The default is the present.")
    state: Status | None = None
    filter: MatchersText = Field("", description="Matchers of labels, in the syntax of Alertmanager.")
    limit: Limit = 1000


class AcknowledgeBody(Parameters):
    """An acknowledgement, which replaces an earlier one."""

    by: str = Field("", max_length=200, description="Name of the person.")
    comment: str = Field("", max_length=10_000)
    until: Instant | None = Field(None, description="The default is in 24 hours. `now` withdraws an acknowledgement.")


class AcknowledgeAlertParameters(Parameters):
    fingerprint: str
    body: AcknowledgeBody


async def list_alerts(alerting: Alerting, context: RequestContext, parameters: AlertsParameters) -> AlertsAnswer:
    tenant, now = context.reader.tenant, alerting.clock()
    state = alerting.state(tenant)
    alerts, acknowledgements, is_incomplete = state[Alert], state[Acknowledgement], False
    at = now if parameters.at is None else min(now, parameters.at // MILLISECOND)
    if at < now:
        versions = await alerting.journal.history(tenant, Alert, at, at, limit=MAX_VERSIONS)
        acts = await alerting.journal.history(tenant, Acknowledgement, at, at, limit=MAX_VERSIONS)
        alerts, acknowledgements = {alert.key: alert for _, alert in versions}, {act.key: act for _, act in acts}
        is_incomplete = len(versions) >= MAX_VERSIONS
    matchers = parse_matchers(parameters.filter)
    selected = [
        alert
        for alert in alerts.values()
        if (alert.expires_at is None or at < alert.expires_at)
        and matches(matchers, alert.routed_labels)
        and parameters.state in (None, _status(alert, acknowledgements, at))
    ]
    answers = [
        alert_answer(alert, acknowledgements, at) if at < now else current_alert_answer(alerting, tenant, alert)
        for alert in sorted(selected, key=alert_order)[: parameters.limit]
    ]
    return AlertsAnswer(alerts=answers, meta=list_meta(selected, parameters.limit, is_incomplete=is_incomplete))


async def acknowledge_alert(
    alerting: Alerting, context: RequestContext, parameters: AcknowledgeAlertParameters
) -> AcknowledgementAnswer:
    alert = alerting.state(context.reader.tenant)[Alert].get(parameters.fingerprint)
    if alert is None:
        raise not_found(f"there is no current alert with the fingerprint {parameters.fingerprint!r}")
    if alert.state == "resolved":
        raise conflict("the alert has resolved")
    return await acknowledge(alerting, context, alert.key, parameters.body)


async def acknowledge(
    alerting: Alerting, context: RequestContext, target: str, body: AcknowledgeBody
) -> AcknowledgementAnswer:
    now = alerting.clock()
    until = now + _DEFAULT_ACKNOWLEDGEMENT if body.until is None else max(now, body.until // MILLISECOND)
    acknowledgement = Acknowledgement(target=target, by=body.by, comment=body.comment, at=now, until=until)
    await alerting.write(context.reader.tenant, [acknowledgement])
    return AcknowledgementAnswer.model_validate(acknowledgement)


def conflict(detail: str) -> Problem:
    return Problem(409, "conflict", "Not possible in the current state", detail)


def alert_order(alert: Alert) -> tuple[int, int, int, str]:
    return _ORDER_OF_STATES.index(alert.state), -SEVERITIES.index(alert.severity), -alert.active_at, alert.name


def current_alert_answer(alerting: Alerting, tenant: str, alert: Alert) -> AlertAnswer:
    """Describe an alert, with what suppresses its notifications now."""
    state, now = alerting.state(tenant), alerting.clock()
    answer = alert_answer(alert, state[Acknowledgement], now)
    if alert.state != "resolved":
        suppression = alerting.config(tenant).router.suppression(alert, state, now)
        answer.silenced_by = list(suppression.silenced_by)
        answer.inhibited_by = list(suppression.inhibited_by)
        answer.muted_by = list(suppression.muted_by)
    return answer


def alert_answer(alert: Alert, acknowledgements: Mapping[str, Acknowledgement], at: int) -> AlertAnswer:
    acknowledgement = None if alert.state == "resolved" else find_acknowledgement(alert, acknowledgements, at)
    return AlertAnswer(
        fingerprint=alert.key,
        name=alert.name,
        state=_status(alert, acknowledgements, at),
        severity=alert.severity,
        started=alert.active_at,
        fired=alert.fired_at,
        ended=alert.resolved_at,
        resolution=alert.resolution,
        value=alert.value,
        labels=dict(alert.labels),
        annotations=dict(alert.annotations),
        nodes=list(nodes_of(alert.labels)),
        incident=alert.incident or None,
        group=alert.group or None,
        generator_url=alert.generator_url,
        flapping=alert.is_flapping,
        acknowledged=AcknowledgementAnswer.model_validate(acknowledgement) if acknowledgement else None,
    )


def _status(alert: Alert, acknowledgements: Mapping[str, Acknowledgement], at: int) -> Status:
    is_acknowledged = alert.state == "firing" and find_acknowledgement(alert, acknowledgements, at)
    return "acknowledged" if is_acknowledged else alert.state
