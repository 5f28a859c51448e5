"""The data that notification templates see: the fields of Alertmanager, and some more.

Spanhouse adds `.Title` and `.Cause` of the incident, `.Reason` of the notification, `.TruncatedAlerts`, `.GroupKey`
and `.Tenant`. To each alert it adds `.Severity`, `.Resolution` and `.IsFlapping`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import ClassVar

from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.alert import Alert, Labels
from spanhouse_alerting.notification import Notification
from spanhouse_alerting.templates.errors import spend
from spanhouse_alerting.templates.times import Time
from spanhouse_alerting.templates.values import Functions, HasMethods, StringMap, Struct


class _Pairs(HasMethods, list[Struct]):
    methods: ClassVar[Functions] = {
        "Names": lambda pairs: [pair.fields["Name"] for pair in pairs],
        "Values": lambda pairs: [pair.fields["Value"] for pair in pairs],
    }


class _KeyValues(HasMethods, StringMap):
    def names(self) -> list[str]:
        spend(len(self))
        return sorted(self, key=lambda name: (name != "alertname", name))

    def remove(self, names: list[object]) -> _KeyValues:
        spend(len(self), characters=len(self) * len(names))
        return _KeyValues({name: value for name, value in self.items() if name not in names})

    methods: ClassVar[Functions] = {
        "Names": names,
        "Values": lambda labels: [labels[name] for name in labels.names()],
        "SortedPairs": lambda labels: _Pairs(Struct(Name=name, Value=labels[name]) for name in labels.names()),
        "Remove": remove,
    }


class _Alerts(HasMethods, list[Struct]):
    methods: ClassVar[Functions] = {
        "Firing": lambda alerts: _Alerts(alert for alert in alerts if alert.fields["Status"] == "firing"),
        "Resolved": lambda alerts: _Alerts(alert for alert in alerts if alert.fields["Status"] == "resolved"),
    }


def notification_data(notification: Notification, external_url: str, tenant: str = DEFAULT_TENANT) -> Struct:
    """Return the data for `NotificationTemplates.render`."""
    alerts = notification.alerts
    return Struct(
        Tenant=tenant,
        Receiver=notification.receiver,
        Status=notification.status,
        Alerts=_Alerts(map(_alert_data, alerts)),
        GroupLabels=_KeyValues(notification.group_labels),
        CommonLabels=_common([alert.routed_labels for alert in alerts]),
        CommonAnnotations=_common([alert.annotations for alert in alerts]),
        ExternalURL=external_url.rstrip("/"),
        GroupKey=notification.group_key,
        TruncatedAlerts=notification.omitted_alerts,
        Title=notification.title,
        Cause=notification.cause,
        Reason=notification.reason,
    )


def _alert_data(alert: Alert) -> Struct:
    is_firing = alert.state == "firing"
    return Struct(
        Status="firing" if is_firing else "resolved",
        Labels=_KeyValues(alert.routed_labels),
        Annotations=_KeyValues(alert.annotations),
        StartsAt=Time((alert.active_at if alert.fired_at is None else alert.fired_at) * 10**6),
        EndsAt=Time() if is_firing or alert.resolved_at is None else Time(alert.resolved_at * 10**6),
        GeneratorURL=alert.generator_url,
        Fingerprint=alert.key,
        Severity=alert.severity,
        Resolution=alert.resolution or "",
        IsFlapping=alert.is_flapping,
    )


def _common(label_sets: Sequence[Labels]) -> _KeyValues:
    pairs = label_sets[0].items() if label_sets else ()
    return _KeyValues({name: value for name, value in pairs if all(other.get(name) == value for other in label_sets)})
