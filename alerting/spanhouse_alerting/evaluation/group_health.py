"""The alert about a group with rules that keep failing."""

from dataclasses import replace

from spanhouse_alerting.evaluation import transitions
from spanhouse_alerting.evaluation.alert_tracker import AlertTracker
from spanhouse_alerting.evaluation.rule_set import PreparedGroup
from spanhouse_alerting.evaluation.status import GroupStatus
from spanhouse_alerting.records.alert import Alert, fingerprint

ALERT_NAME = "RuleGroupFailing"
MAX_FAILURES = 3
_MAX_LISTED_RULES = 10


def report_failures(group: PreparedGroup, status: GroupStatus, alerts: AlertTracker, *, refreshes: bool) -> None:
    """Fire, update or resolve the alert of a group. refreshes: whether a firing alert gets new annotations."""
    labels = {"alertname": ALERT_NAME, "rule_group": group.key, "severity": "error"}
    failing = [rule for rule in status.rules if rule.failures >= MAX_FAILURES]
    key, at = fingerprint(labels), status.attempted_at
    alert = version = alerts.get(key)
    annotations = {
        "summary": f"Rules of the group {group.definition.name} cannot be evaluated, so their alerts may be missed",
        "description": "\n".join(f"{rule.name}: {rule.error}" for rule in failing[:_MAX_LISTED_RULES]),
    }
    if alert and alert.state == "firing":
        if not failing:
            version = transitions.resolve(alert, at, "recovered")
        elif refreshes:
            version = replace(alert, annotations=annotations, value=float(len(failing)))
    elif failing:
        pending = Alert(
            labels=labels,
            state="pending",
            active_at=at,
            severity="error",
            value=float(len(failing)),
            annotations=annotations,
            group=group.key,
            rule=group.id,
        )
        version = transitions.fire(transitions.begin(alert, pending), at)
    if version and version.is_flapping:
        version = transitions.calm_down(version, at)
    if version and version != alert:
        alerts.add(key, version)
