"""Conversion of conditions to the alerts that alerting groups, routes and sends."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from spanhouse_alerting.alert import Labels
from spanhouse_alerting.external_alerts import ExternalAlert

from spanhouse_monitors.condition import Condition

_VALIDITY = 15 * 60_000
_RENEWAL_INTERVAL = 5 * 60_000
_UPDATE_INTERVAL = 60_000


def changed_alerts(
    stored: Mapping[str, ExternalAlert],
    source: str,
    conditions: Iterable[Condition],
    now: int,
    *,
    external_url: str,
    is_undecided: Callable[[Labels], bool],
) -> list[ExternalAlert]:
    """Return the alerts of a source that begin, change, end or need a renewal.

    is_undecided: function that returns whether data is missing for the alert with some labels. Such an alert does not
    resolve, because nothing has recovered. It expires after 10 to 15 minutes.
    """
    # An alert that has expired during an outage still fires, until it is renewed or ended here.
    active = {key: alert for key, alert in stored.items() if alert.source == source and not alert.is_resolved}
    changes, url = [], external_url.rstrip("/")
    for condition in conditions:
        trace_id = condition.annotations.get("trace_id")
        alert = ExternalAlert(
            labels=condition.labels,
            annotations={**condition.annotations, **({"trace_url": f"{url}/traces/{trace_id}"} if trace_id else {})},
            starts_at=min(condition.since, now),
            ends_at=now + _VALIDITY,
            received_at=now,
            generator_url=url + condition.path if condition.path else "",
            source=source,
        )
        if (previous := active.pop(alert.key, None)) is None:
            changes.append(alert)
        elif _is_outdated(previous, alert):
            changes.append(replace(alert, starts_at=previous.starts_at))
    ended = (alert for alert in active.values() if not is_undecided(alert.labels))
    return [*changes, *(replace(alert, ends_at=now, received_at=now) for alert in ended)]


def _is_outdated(previous: ExternalAlert, current: ExternalAlert) -> bool:
    interval = _RENEWAL_INTERVAL if previous.annotations == current.annotations else _UPDATE_INTERVAL
    return current.received_at - previous.received_at >= interval
