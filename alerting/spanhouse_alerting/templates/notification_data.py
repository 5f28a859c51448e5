"""The data that notification templates see: the fields of Alertmanager, and some more.

Spanhouse adds `.Title` and `.Cause` of the incident, `.Reason` of the notification, `.Ending`, `.TruncatedAlerts`,
`.GroupKey` and `.Tenant`. To each alert it adds `.Severity`, `.Resolution`, `.Ending` and `.IsFlapping`.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import ClassVar

from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.formatting import join
from spanhouse_runtime.templates.markup import concatenate
from spanhouse_runtime.templates.times import Time
from spanhouse_runtime.templates.values import Functions, HasMethods, StringMap, Struct
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.records.alert import Alert, Labels
from spanhouse_alerting.records.notification import Notification


class _Strings(HasMethods, list[object]):
    def join(self, separator: str) -> str:
        return join(separator, self)

    methods: ClassVar[Functions] = {"Join": join}


class _Pairs(HasMethods, list[Struct]):
    def column(self, name: str) -> _Strings:
        spend(len(self))
        return _Strings(pair.fields[name] for pair in self)

    def text(self) -> str:
        return join(", ", [concatenate([pair.fields["Name"], "=", pair.fields["Value"]]) for pair in self])

    methods: ClassVar[Functions] = {
        "Names": lambda pairs: pairs.column("Name"),
        "Values": lambda pairs: pairs.column("Value"),
        "String": text,
    }


class _KeyValues(HasMethods, StringMap):
    def names(self) -> list[str]:
        spend(len(self))
        return sorted(self, key=lambda name: (name != "alertname", name))

    def pairs(self) -> _Pairs:
        return _Pairs(Struct(Name=name, Value=self[name]) for name in self.names())

    def remove(self, names: list[object]) -> _KeyValues:
        spend(len(self), characters=len(self) * len(names))
        return _KeyValues({name: value for name, value in self.items() if name not in names})

    methods: ClassVar[Functions] = {
        "Names": lambda labels: _Strings(labels.names()),
        "Values": lambda labels: _Strings(labels[name] for name in labels.names()),
        "SortedPairs": pairs,
        "Remove": remove,
        "String": lambda labels: labels.pairs().text(),
    }


class _Alerts(HasMethods, list[Struct]):
    """The subsets are cached, because templates ask for them once for each alert."""

    @cached_property
    def firing(self) -> _Alerts:
        return _Alerts(alert for alert in self if alert.fields["Status"] == "firing")

    @cached_property
    def resolved(self) -> _Alerts:
        return _Alerts(alert for alert in self if alert.fields["Status"] == "resolved")

    @cached_property
    def size(self) -> int:
        pairs = (pair for alert in self for key in ("Labels", "Annotations") for pair in alert.fields[key].items())
        pair_sizes = sum(64 + len(name) + len(value) for name, value in pairs)
        return pair_sizes + sum(1000 + len(alert.fields["GeneratorURL"]) for alert in self)

    methods: ClassVar[Functions] = {"Firing": lambda alerts: alerts.firing, "Resolved": lambda alerts: alerts.resolved}


def size_of(data: Struct) -> int:
    """Return the characters of all alerts, with an allowance for the text around each alert and each label."""
    alerts = data.fields.get("Alerts")
    return alerts.size if isinstance(alerts, _Alerts) else 0


def replace_route_labels(data: Struct, labels: Labels) -> Struct:
    return Struct(**{**data.fields, "RouteLabels": _KeyValues(labels)})


def notification_data(notification: Notification, external_url: str, tenant: str = DEFAULT_TENANT) -> Struct:
    """Return the data for `NotificationTemplates.render`. `with_route_labels` fills its `RouteLabels`."""
    alerts = notification.alerts
    return Struct(
        Receiver=notification.receiver,
        Status=notification.status,
        Alerts=_Alerts(map(_alert_data, alerts)),
        NotificationReason=notification.alertmanager_reason,
        GroupLabels=_KeyValues(notification.group_labels),
        CommonLabels=_common([alert.routed_labels for alert in alerts]),
        CommonAnnotations=_common([alert.annotations for alert in alerts]),
        RouteLabels=_KeyValues(),
        ExternalURL=external_url.rstrip("/"),
        Tenant=tenant,
        GroupKey=notification.group_key,
        TruncatedAlerts=notification.omitted_alerts,
        Title=notification.title,
        Cause=notification.cause,
        Reason=notification.reason,
        Ending=notification.ending,
    )


def example_data() -> Struct:
    """Return data in which no slice or map is empty."""
    labels = {"example": "1"}
    alert = Alert(labels=labels, annotations=labels, state="firing", severity="warning", active_at=0)
    alerts = alert, replace(alert, state="resolved")
    notification = Notification(id="", receiver="", group_key="", reason="test", created_at=0, alerts=alerts)
    data = notification_data(notification, "")
    # Templates often remove the names of one set of labels from another.
    data.fields |= {name: _KeyValues({name: "1"}) for name in ("GroupLabels", "CommonLabels", "RouteLabels")}
    return data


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
        Ending=alert.ending,
        IsFlapping=alert.is_flapping,
    )


def _common(label_sets: Sequence[Labels]) -> _KeyValues:
    pairs = label_sets[0].items() if label_sets else ()
    return _KeyValues({name: value for name, value in pairs if all(other.get(name) == value for other in label_sets)})
