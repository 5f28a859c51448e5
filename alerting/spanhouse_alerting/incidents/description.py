"""The title and the severity of an incident."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from spanhouse_alerting.alert import SEVERITIES, Alert, Severity
from spanhouse_alerting.incidents.grouping import nodes_of_alerts
from spanhouse_alerting.incidents.incident import Cause, nodes_of

_MANY_ALERTS = 3
_MAX_TITLE_LENGTH = 200


def rate_severity(alerts: Sequence[Alert], at_least: Severity) -> Severity:
    """Return the highest severity of the alerts, and at least `error` if one node has three of them."""
    severities = {at_least, *(alert.severity for alert in alerts)}
    if max(Counter(node for alert in alerts for node in nodes_of(alert.labels)).values(), default=0) >= _MANY_ALERTS:
        severities.add("error")
    return max(severities, key=SEVERITIES.index)


def write_title(alerts: Sequence[Alert], cause: Cause | None) -> str:
    """Return one line that names the cause if traces show it, and otherwise the alerts."""
    nodes = nodes_of_alerts(alerts)
    if cause and cause.verdict == "likely" and cause.basis != "alerts":
        others = [node for node in nodes if node != cause.node]
        title = f"{cause.node} {'fails' if cause.basis == 'failures' else 'is slow'}"
        title += f", and with it {_enumerate(others)}" if others else ""
    elif len(alerts) == 1 and alerts[0].annotations.get("summary", "").strip():
        title = alerts[0].annotations["summary"]
    else:
        by_severity = sorted(alerts, key=lambda alert: -SEVERITIES.index(alert.severity))
        title = _enumerate(list(dict.fromkeys(alert.name or "Alert" for alert in by_severity)))
        title += f" on {_enumerate(nodes)}" if nodes else ""
    line = " ".join(title.split())
    return line if len(line) <= _MAX_TITLE_LENGTH else f"{line[: _MAX_TITLE_LENGTH - 1]}…"


def _enumerate(names: Sequence[str]) -> str:
    *first, last = names if len(names) <= 3 else [*names[:2], f"{len(names) - 2} others"]
    return f"{', '.join(first)} and {last}" if first else last
