"""The endpoint that lists alerts."""

from collections.abc import Mapping
from typing import Annotated, Self

from anyio import to_thread
from pydantic import AfterValidator, Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_query.interface.endpoints import Instant, Limit, list_meta
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.evaluation.accepted_level import reports_silence
from spanhouse_alerting.http_api.answers import AcknowledgementAnswer, AlertAnswer, AlertsAnswer, LifeCycleState
from spanhouse_alerting.http_api.listing import MAX_VERSIONS, ListParameters, list_records
from spanhouse_alerting.incidents.grouping import environments_of
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.alert import SEVERITIES, Alert
from spanhouse_alerting.records.matchers import matches, parse_matchers
from spanhouse_alerting.rules.levels import find_level
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.snapshots import Snapshot

_ORDER_OF_STATES = ("firing", "pending", "resolved")


def _check_matchers(text: str) -> str:
    parse_matchers(text)
    return text


MatchersText = Annotated[str, Field(examples=['severity="critical"']), AfterValidator(_check_matchers)]


class AlertsParameters(ListParameters):
    at: Instant | None = Field(None, description="An earlier instant, instead of a time range.")
    state: LifeCycleState | None = None
    filter: MatchersText = Field("", description="Matchers of labels, in the syntax of Alertmanager.")
    node: str | None = Field(None, description="A node of the service map that the labels must name.")
    limit: Limit = 1000

    @model_validator(mode="after")
    def _check_alternatives(self) -> Self:
        if self.at is not None and self.from_ is not None:
            raise PydanticCustomError("at", "at cannot be combined with from", {"parameter": "at"})
        return self

    @property
    def earliest(self) -> int | None:
        return self.from_ if self.at is None else self.at


async def list_alerts(alerting: Alerting, context: RequestContext, parameters: AlertsParameters) -> AlertsAnswer:
    tenant, now, matchers = context.reader.tenant, alerting.clock(), parse_matchers(parameters.filter)
    at = now if parameters.at is None else min(now, parameters.at // MILLISECOND_NS)
    acknowledgements = dict(alerting.state(tenant)[Acknowledgement])

    def includes(alert: Alert) -> bool:
        return (
            (parameters.from_ is not None or alert.expires_at is None or at < alert.expires_at)
            and matches(matchers, alert.routed_labels)
            and parameters.node in (None, *nodes_of(alert.labels))
            and context.reader.shows(environments_of([alert]))
            and parameters.state in (None, _status(alert, acknowledgements, at))
        )

    if at < now:
        versions = await alerting.journal.history(tenant, Alert, at, at, limit=MAX_VERSIONS)
        acks = await alerting.journal.history(tenant, Acknowledgement, at, at, limit=MAX_VERSIONS)
        acknowledgements = {ack.key: ack for _, ack in acks}

        def describe_past() -> AlertsAnswer:
            selected = sorted(filter(includes, {alert.key: alert for _, alert in versions}.values()), key=alert_order)
            return AlertsAnswer(
                alerts=[alert_answer(alert, acknowledgements, at) for alert in selected[: parameters.limit]],
                meta=list_meta(selected, parameters.limit, is_incomplete=len(versions) >= MAX_VERSIONS),
            )

        return await to_thread.run_sync(describe_past)
    alerts, meta = await list_records(
        alerting,
        tenant,
        Alert,
        parameters,
        period=lambda alert: (alert.active_at, alert.resolved_at),
        includes=includes,
        order=alert_order,
        identity=lambda alert: (alert.key, alert.active_at),
    )
    answers = await alerting.compute(tenant, lambda snapshot: [current_alert_answer(snapshot, a) for a in alerts])
    return AlertsAnswer(alerts=answers, meta=meta)


def alert_order(alert: Alert) -> tuple[int, int, int, str]:
    return _ORDER_OF_STATES.index(alert.state), -SEVERITIES.index(alert.severity), -alert.active_at, alert.name


def current_alert_answer(snapshot: Snapshot, alert: Alert) -> AlertAnswer:
    """Describe an alert, with what suppresses its notifications now."""
    state, now = snapshot.state, snapshot.now
    answer = alert_answer(alert, state[Acknowledgement], now)
    if alert.state != "resolved":
        suppression = snapshot.router.suppression(alert, state, now)
        answer.silenced_by = list(suppression.silenced_by)
        answer.inhibited_by = list(suppression.inhibited_by)
        answer.muted_by = list(suppression.muted_by)
    return answer


def alert_answer(alert: Alert, acknowledgements: Mapping[str, Acknowledgement], at: int) -> AlertAnswer:
    acknowledgement = None if alert.state == "resolved" else find_acknowledgement(alert, acknowledgements, at)
    is_acceptable = find_level(alert, at) is not None
    return AlertAnswer(
        fingerprint=alert.key,
        name=alert.name,
        state=_status(alert, acknowledgements, at),
        severity=alert.severity,
        started=alert.active_at,
        fired=alert.fired_at,
        ended=alert.resolved_at,
        resolution=alert.resolution,
        ending=alert.ending,
        value=alert.value,
        labels=dict(alert.all_labels),
        annotations=dict(alert.annotations),
        nodes=list(nodes_of(alert.labels)),
        incident=alert.incident or None,
        group=alert.group or None,
        generator_url=alert.generator_url,
        flapping=alert.is_flapping,
        acceptable=is_acceptable,
        retirable=is_acceptable and reports_silence(alert),
        acknowledged=AcknowledgementAnswer.model_validate(acknowledgement) if acknowledgement else None,
    )


def _status(alert: Alert, acknowledgements: Mapping[str, Acknowledgement], at: int) -> LifeCycleState:
    is_acknowledged = alert.state == "firing" and find_acknowledgement(alert, acknowledgements, at)
    return "acknowledged" if is_acknowledged else alert.state
