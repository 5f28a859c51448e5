"""The rules of the benchmark."""

from __future__ import annotations

from typing import Any

INTERVAL = 30_000
JOBS = 20
"""Series of each metric."""
_GROUP_SIZE = 100


def rule_groups(count: int, metrics: int) -> list[dict[str, Any]]:
    """Return groups as in a rule file. The first rule of each fires if its counters grow by 1 per second."""
    rules = [_rule(number, metrics) for number in range(count)]
    return [{"name": str(start), "rules": rules[start : start + _GROUP_SIZE]} for start in range(0, count, _GROUP_SIZE)]


def _rule(number: int, metrics: int) -> dict[str, Any]:
    threshold = 0.5 if number % _GROUP_SIZE == 0 else 100 + number
    return {
        "alert": f"Rule{number}",
        "expr": f"sum by (job) (rate(requests_{number % metrics}_total[5m])) > {threshold}",
        "for": "1m",
        "annotations": {"summary": "{{ $labels.job }} has {{ $value | humanize }} requests per second"},
    }
