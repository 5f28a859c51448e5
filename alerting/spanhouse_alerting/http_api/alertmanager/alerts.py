"""Endpoints that receive the alerts of other programs, and list all firing alerts."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Literal

from anyio import to_thread
from pydantic import Field, RootModel
from spanhouse_query.interface.endpoints import Parameters, invalid_body
from spanhouse_query.interface.tenant_data import Reader, RequestContext
from spanhouse_runtime.regex import Regex, matches_whole
from starlette.responses import Response

from spanhouse_alerting.external_alerts import ExternalAlert, merge_external_alerts
from spanhouse_alerting.http_api.alertmanager.adapter import LabelSet, Message, PostedTime, Time
from spanhouse_alerting.http_api.alerts import MatchersText
from spanhouse_alerting.incidents.grouping import select_alerts
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import matches, parse_matchers
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.backlog import by_importance
from spanhouse_alerting.routing.router import AlertGroup, Router
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.snapshots import Snapshot
from spanhouse_alerting.templates import TemplateError, notification_data

MAX_EXTERNAL_ALERTS = 20_000
"""The most alerts of other programs in a tenant, including those that resolved in the last hour."""
MAX_ALERT_SIZE = 65_536
"""The most characters in the labels, annotations and URL of an alert."""
_VALIDITY = 240_000
"""How far in the future the alert of a rule is said to end, as in Prometheus."""


class PostableAlert(Message):
    """An alert of another program. Without an end, it resolves unless it is sent again within resolve_timeout."""

    labels: LabelSet
    annotations: LabelSet = Field(default_factory=dict)
    starts_at: PostedTime = Field(default_factory=int)
    ends_at: PostedTime = Field(default_factory=int)
    generator_url: str | None = Field(None, alias="generatorURL")


class PostableAlerts(RootModel[list[PostableAlert]]):
    """Alerts of another program. If some are rejected, the others are still accepted."""


class ReceiverName(Message):
    """A receiver."""

    name: str


class AlertStatus(Message):
    """Whether the notifications of an alert are suppressed, and by which silences, alerts and time intervals."""

    state: Literal["active", "suppressed"]
    silenced_by: list[str]
    inhibited_by: list[str]
    muted_by: list[str]


class GettableAlert(Message):
    """A firing alert."""

    fingerprint: str
    labels: dict[str, str]
    annotations: dict[str, str]
    starts_at: Time
    ends_at: Time
    updated_at: Time
    generator_url: str = Field(serialization_alias="generatorURL")
    receivers: list[ReceiverName]
    status: AlertStatus


class GettableAlerts(RootModel[list[GettableAlert]]):
    """Firing alerts, sorted by fingerprint."""


class GettableGroup(Message):
    """Alerts that share a notification."""

    labels: dict[str, str]
    route_labels: dict[str, str]
    receiver: ReceiverName
    alerts: list[GettableAlert]


class GettableGroups(RootModel[list[GettableGroup]]):
    """Groups of firing alerts, sorted by their labels."""


class PostAlertsParameters(Parameters):
    body: PostableAlerts


class ReceiversParameters(Parameters):
    receiver_matchers: list[MatchersText] = Field([], description="Matchers of the labels of receivers, with `name`.")

    def select_receivers(self, router: Router) -> dict[str, dict[str, str]]:
        """Return the labels of the matching receivers by name."""
        matchers = [matcher for text in self.receiver_matchers for matcher in parse_matchers(text)]
        label_sets = ({**receiver.labels, "name": receiver.name} for receiver in router.file.receivers)
        return {labels["name"]: labels for labels in label_sets if matches(matchers, labels)}


class FiringAlertsParameters(ReceiversParameters):
    filter: list[MatchersText] = Field([], description="Matchers of labels.")
    receiver: Regex = Field("", description="Regular expression for receivers.")
    active: bool = Field(True, description="Whether to include alerts that nothing suppresses.")
    silenced: bool = True
    inhibited: bool = True
    muted: bool = True

    def includes_receiver(self, name: str) -> bool:
        return not self.receiver or matches_whole(self.receiver, name)

    def includes_status(self, status: AlertStatus) -> bool:
        return not (
            (status.state == "active" and not self.active)
            or (status.silenced_by and not self.silenced)
            or (status.inhibited_by and not self.inhibited)
            or (status.muted_by and not self.muted)
        )


async def post_alerts(alerting: Alerting, context: RequestContext, parameters: PostAlertsParameters) -> Response:
    tenant, now = context.reader.tenant, alerting.clock()
    timeout = alerting.config(tenant).alertmanager_file.global_.resolve_timeout
    known = dict(alerting.state(tenant)[ExternalAlert])

    def convert(posted: PostableAlert) -> ExternalAlert:
        alert = _external_alert(posted, now, timeout)
        if alerting.censor is None:
            return alert
        labels, annotations, url = alerting.censor(tenant, alert.labels, alert.annotations, alert.generator_url)
        return replace(alert, labels=labels, annotations=annotations, generator_url=url)

    accepted, problems = await to_thread.run_sync(_accept, parameters.body, known, now, convert)
    if accepted:
        await alerting.write(tenant, accepted)
    if problems:
        raise invalid_body(f"rejected {len(problems)} of {len(parameters.body.root)} alerts; {'; '.join(problems[:5])}")
    return Response()


def _accept(
    body: PostableAlerts,
    known: Mapping[str, ExternalAlert],
    now: int,
    convert: Callable[[PostableAlert], ExternalAlert],
) -> tuple[list[ExternalAlert], list[str]]:
    """Return the valid alerts, and why each of the others is rejected."""
    accepted: dict[str, ExternalAlert] = {}
    problems: list[str] = []
    room = MAX_EXTERNAL_ALERTS - len(known)
    for index, posted in enumerate(body.root):
        try:
            alert = convert(posted)
        except ValueError as error:
            problems.append(f"alert {index}: {error}")
            continue
        previous = accepted.get(alert.key) or known.get(alert.key)
        if previous is None and (room := room - 1) < 0:
            problems.append(
                f"alert {index}: a tenant can have at most {MAX_EXTERNAL_ALERTS:,} alerts of other programs"
            )
            continue
        if previous and previous.starts_at < alert.starts_at <= previous.ends_at and now < previous.ends_at:
            alert = replace(alert, starts_at=previous.starts_at)
        accepted[alert.key] = alert
    return list(accepted.values()), problems


async def list_firing_alerts(
    alerting: Alerting, context: RequestContext, parameters: FiringAlertsParameters
) -> GettableAlerts:
    return await _compute_current(alerting, context.reader.tenant, partial(_list_firing, context.reader, parameters))


def _list_firing(
    reader: Reader, parameters: FiringAlertsParameters, router: Router, state: TenantState, now: int
) -> GettableAlerts:
    receivers = parameters.select_receivers(router).keys()
    alerts = (
        alert
        for alert in select_alerts(reader, state[Alert].values())
        if alert.state == "firing"
        and any(map(parameters.includes_receiver, names := router.receivers_of(alert)))
        and not receivers.isdisjoint(names)
    )
    return GettableAlerts(_select(alerts, parameters, router, state, now))


async def list_alert_groups(
    alerting: Alerting, context: RequestContext, parameters: FiringAlertsParameters
) -> GettableGroups:
    tenant = context.reader.tenant
    destinations = alerting.config(tenant).destinations
    groups = await _compute_current(alerting, tenant, partial(_select_groups, context.reader, parameters))
    now = alerting.clock()

    def describe(group: AlertGroup, alerts: list[GettableAlert]) -> GettableGroup:
        return GettableGroup(
            labels=dict(group.labels),
            route_labels=_expand_route_labels(group, destinations, now) if group.route.labels else {},
            receiver=ReceiverName(name=group.receiver),
            alerts=alerts,
        )

    return await to_thread.run_sync(lambda: GettableGroups([describe(group, alerts) for group, alerts in groups]))


def _select_groups(
    reader: Reader, parameters: FiringAlertsParameters, router: Router, state: TenantState, now: int
) -> list[tuple[AlertGroup, list[GettableAlert]]]:
    receivers = parameters.select_receivers(router)
    return [
        (group, alerts)
        for group in router.groups(state)
        if group.receiver in receivers
        and parameters.includes_receiver(group.receiver)
        and (parameters.muted or not group.route.muted_by(now))
        and (alerts := _select(select_alerts(reader, group.alerts), parameters, router, state, now))
    ]


def _expand_route_labels(group: AlertGroup, destinations: Destinations, now: int) -> dict[str, str]:
    """Return the labels of a group's route. As in the annotations of rules, an error becomes their text."""
    notification = Notification(
        id="",
        receiver=group.receiver,
        group_key=group.key,
        group_labels=group.labels,
        reason="changed",
        created_at=now,
        alerts=by_importance(group.alerts),
    )
    data = notification_data(notification, destinations.external_url, destinations.tenant)
    try:
        return dict(destinations.templates.with_route_labels(data, group.route.labels).fields["RouteLabels"])
    except TemplateError as error:
        failure = f"<error expanding template: {error}>"
        return {name: failure if "{{" in text else text for name, text in group.route.labels.items()}


def _external_alert(posted: PostableAlert, now: int, timeout: int) -> ExternalAlert:
    """Apply the defaults of Alertmanager. Raises ValueError."""
    labels = {name: value for name, value in posted.labels.items() if value}
    starts_at = posted.starts_at or min(now, posted.ends_at or now)
    ends_at = posted.ends_at or now + timeout
    texts = (*labels, *labels.values(), *posted.annotations, *posted.annotations.values(), posted.generator_url or "")
    if not labels or "" in labels:
        raise ValueError("it needs at least one label, and each label needs a name")
    if ends_at < starts_at:
        raise ValueError("startsAt must be before endsAt")
    if sum(map(len, texts)) > MAX_ALERT_SIZE:
        raise ValueError(f"it has more than {MAX_ALERT_SIZE:,} characters")
    return ExternalAlert(
        labels=labels,
        annotations=posted.annotations,
        starts_at=starts_at,
        ends_at=ends_at,
        received_at=now,
        generator_url=posted.generator_url or "",
    )


async def _compute_current[T](alerting: Alerting, tenant: str, function: Callable[[Router, TenantState, int], T]) -> T:
    """Use a state that already has the posted alerts, so that clients need not wait for the leader's next round."""
    severities = alerting.config(tenant).evaluation.severities

    def compute(snapshot: Snapshot) -> T:
        changes = merge_external_alerts(snapshot.state, snapshot.now, severities)
        return function(snapshot.router, snapshot.state.updated(changes) if changes else snapshot.state, snapshot.now)

    return await alerting.compute(tenant, compute)


def _select(
    alerts: Iterable[Alert], parameters: FiringAlertsParameters, router: Router, state: TenantState, now: int
) -> list[GettableAlert]:
    matchers = [matcher for text in parameters.filter for matcher in parse_matchers(text)]
    matching = (_gettable(alert, router, state, now) for alert in alerts if matches(matchers, alert.routed_labels))
    selected = (alert for alert in matching if parameters.includes_status(alert.status))
    return sorted(selected, key=lambda alert: alert.fingerprint)


def _gettable(alert: Alert, router: Router, state: TenantState, now: int) -> GettableAlert:
    suppression, external = router.suppression(alert, state, now), state[ExternalAlert].get(alert.key)
    return GettableAlert(
        fingerprint=alert.key,
        labels=dict(alert.routed_labels),
        annotations=dict(alert.annotations),
        starts_at=alert.fired_at or alert.active_at,
        ends_at=alert.ends_at or now + _VALIDITY,
        updated_at=external.received_at if external else now,
        generator_url=alert.generator_url,
        receivers=[ReceiverName(name=name) for name in router.receivers_of(alert)],
        status=AlertStatus(
            state="suppressed" if suppression else "active",
            silenced_by=list(suppression.silenced_by),
            inhibited_by=list(suppression.inhibited_by),
            muted_by=list(suppression.muted_by),
        ),
    )
