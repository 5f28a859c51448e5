"""The levels that the alerts of built-in rules report, for users who accept them."""

from functools import cache

from spanhouse_detection.compare.question import UNUSUAL_GAUGE, Question
from spanhouse_query.interface.promql import parse, selectors_in
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel
from spanhouse_alerting.records.alert import BUILTIN, Alert
from spanhouse_alerting.rules.builtin import builtin_groups

_MAX_HISTORY = 10 * MINUTE_MS
"""How much of an outage becomes the new history. Its earlier part may have had another level."""


def find_level(alert: Alert, now: int) -> AcceptedLevel | None:
    """Return the present level of an alert, if it is active and compares with a usual one."""
    family = _find_families().get(alert.name) if alert.group.startswith(f"{BUILTIN};") else None
    if family is None or alert.state == "resolved":
        return None
    since = max(alert.active_at, now - _MAX_HISTORY)
    return AcceptedLevel(name=alert.key, updated_at=now, family=family, series=alert.series, since=since)


@cache
def _find_families() -> dict[str, str | None]:
    rules = (rule for group in builtin_groups().values() for rule in group.rules)
    selectors = ((rule.name, selector) for rule in rules for selector in selectors_in(parse(rule.expr)))
    return {name: Question.parse(own).family for name, own in selectors if own.metric_name == UNUSUAL_GAUGE}
