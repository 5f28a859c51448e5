"""The title and the severity of an incident, and the words for its alerts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence

from spanhouse_alerting.alert import SEVERITIES, Alert, Severity
from spanhouse_alerting.incidents.grouping import nodes_of_alerts
from spanhouse_alerting.incidents.incident import Cause, nodes_of

_MANY_ALERTS = 3
_MAX_SUMMARIZED_NODES = 4
_MAX_TITLE_LENGTH = 200
_CONDITIONS = {"failures": "fails", "latency": "is slow", "usage": "nears its limits"}
_MECHANISMS = {
    "status": "rejects requests",
    "timeout": "gives up on its calls too early",
    "pool": "waits for connections",
    "loop": "has a blocked event loop",
}
_ONSETS = {"errors": "began to fail", "high-latency": "became slow"}


def rate_severity(alerts: Sequence[Alert], at_least: Severity) -> Severity:
    """Return the highest severity of the alerts, and at least `error` if one node has three of them."""
    severities = {at_least, *(alert.severity for alert in alerts)}
    if max(Counter(node for alert in alerts for node in nodes_of(alert.labels)).values(), default=0) >= _MANY_ALERTS:
        severities.add("error")
    return max(severities, key=SEVERITIES.index)


def write_title(alerts: Sequence[Alert], cause: Cause | None) -> str:
    """Return one line that names the cause if it is likely and has evidence, and otherwise the alerts.

    A new exception is the most specific fact, so it stays in the title when other alerts join. A changed path says
    less than the alerts do.
    """
    nodes = nodes_of_alerts(alerts)
    if cause and cause.is_likely and cause.basis in _CONDITIONS:
        callers = [node for node in nodes if node in cause.callers]
        others = [node for node in nodes if node != cause.node and node not in cause.callers]
        title = _describe_cause(cause, alerts)
        link = "which affects" if _name_mechanism(cause) else "and with it"
        title += f", {link} {enumerate_names(callers)}" if callers else ""
        title += _name_others(others)
    else:
        title = _describe_alerts(alerts, nodes)
    suffix = " (cause outdated)" if cause and cause.is_outdated else ""
    return shorten(" ".join(title.split()), _MAX_TITLE_LENGTH - len(suffix)) + suffix


def _describe_alerts(alerts: Sequence[Alert], nodes: Sequence[str]) -> str:
    """Return the summary of the most severe alert. Use names if there is none, or if many nodes have alerts."""
    by_severity = sorted(alerts, key=lambda alert: -SEVERITIES.index(alert.severity))
    names = list(dict.fromkeys(alert.name or "Alert" for alert in by_severity))
    raising = next(filter(_names_exception, alerts), None)
    first = raising or by_severity[0]
    others = [node for node in nodes if node not in nodes_of(first.labels)]
    summary = first.annotations.get("summary", "").strip()
    if raising and not (summary and len(alerts) == 1):
        return _describe_exception(raising) + _name_others(others)
    if summary and (len(alerts) == 1 or 0 < len(nodes) <= _MAX_SUMMARIZED_NODES):
        return summary + _name_others(others)
    checks = dict.fromkeys(alert.labels["check_name"] for alert in by_severity if "check_name" in alert.labels)
    subjects = nodes or list(checks)
    return enumerate_names(names) + (f" on {enumerate_names(subjects)}" if subjects else "")


def _name_others(nodes: Sequence[str]) -> str:
    return f"; alerts also on {enumerate_names(nodes)}" if nodes else ""


def _describe_cause(cause: Cause, alerts: Sequence[Alert]) -> str:
    for alert in filter(_names_exception, alerts):
        if cause.basis == "failures" and alert.labels["service"] == cause.node:
            return _describe_exception(alert)
    versions = [new.version for new in cause.changes if new.service == cause.node]
    return " ".join([cause.node, *versions[:1], _name_mechanism(cause) or _CONDITIONS[cause.basis]])


def _name_mechanism(cause: Cause) -> str:
    if not cause.evidence:
        return ""
    first = cause.evidence[0]
    is_rejected = first.type == "status" and first.caller == cause.node
    return "sends requests that are rejected" if is_rejected else _MECHANISMS.get(first.type, "")


def _names_exception(alert: Alert) -> bool:
    return bool(alert.labels.get("service") and alert.labels.get("exception_type"))


def _describe_exception(alert: Alert) -> str:
    labels = alert.labels
    return f"{labels['service']} {labels.get('version', '')} raises {labels['exception_type']}"


def name_alert(alert: Alert) -> str:
    nodes = [node for node in nodes_of(alert.labels) if f" of {node} " not in f"{alert.name} "]
    return f"{alert.name} of {', '.join(nodes)}" if nodes else alert.name


def describe_onset(alert: Alert, known_nodes: Collection[str]) -> str:
    """Return a clause such as "payments began to fail". known_nodes: those that had alerts before."""
    nodes, onset = nodes_of(alert.labels), _ONSETS.get(alert.labels.get("type", ""))
    clause = (
        f"{nodes[-1]} {onset}" if onset and nodes and nodes[-1] not in known_nodes else f"{name_alert(alert)} fired"
    )
    return shorten(" ".join(clause.split()), _MAX_TITLE_LENGTH)


def enumerate_names(names: Sequence[str]) -> str:
    *first, last = names if len(names) <= 3 else [*names[:2], f"{len(names) - 2} others"]
    return f"{', '.join(first)} and {last}" if first else last


def shorten(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[: length - 1]}…"
