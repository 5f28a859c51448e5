"""Conversion of conditions to the alerts that alerting groups, routes and sends."""

from collections.abc import Mapping
from dataclasses import replace

from spanhouse_alerting.external_alerts import ExternalAlert

from spanhouse_monitors.condition import Verdict

_VALIDITY = 15 * 60_000
_RENEWAL_INTERVAL = 5 * 60_000
_UPDATE_INTERVAL = 60_000


def changed_alerts(
    stored: Mapping[str, ExternalAlert], source: str, verdict: Verdict, now: int, *, external_url: str
) -> list[ExternalAlert]:
    """Return the alerts of a source that begin, change, end or need a renewal. An undecided one is left as it is."""
    active = {key: alert for key, alert in stored.items() if alert.source == source and not alert.is_resolved}
    changes, url = [], external_url.rstrip("/")
    for condition in verdict.conditions:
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
    ends = (alert.resolved(now, reason) for alert in active.values() if (reason := verdict.explain_end(alert.labels)))
    return [*changes, *ends]


def _is_outdated(previous: ExternalAlert, current: ExternalAlert) -> bool:
    interval = _RENEWAL_INTERVAL if previous.annotations == current.annotations else _UPDATE_INTERVAL
    return current.received_at - previous.received_at >= interval
