"""The health of an agent: five percentages, each None if it is not measured."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from spanhouse_agent.telemetry import Point

# The percentages above which a check is degraded, and unhealthy. `p2p` is the share of unreachable peers.
LIMITS = {"cpu": (80, 90), "memory": (80, 90), "network": (1, 5), "storage": (80, 90), "p2p": (99, 99)}
_STATUSES = ("healthy", "degraded", "unhealthy")


def measure_host(points: Iterable[Point]) -> tuple[int | None, ...]:
    """Return all percentages but `p2p` from the points of a report."""
    values = defaultdict(list)
    for point in points:
        if point.value is not None:
            values[point.metric.name].append(point.value)
    packets = sum(values["system.network.packets"])
    shares = (
        max(values["system.cpu.utilization"], default=None),
        max(values["system.memory.utilization"], default=None),
        sum(values["system.network.errors"]) / packets if packets else None,
        max(values["system.filesystem.utilization"], default=None),
    )
    return tuple(None if share is None else round(100 * share) for share in shares)


def rate_health(health: Sequence[int | None]) -> str:
    """Return the status of the worst check."""
    levels = [
        sum(percentage > limit for limit in limits)
        for percentage, limits in zip(health, LIMITS.values(), strict=False)
        if percentage is not None
    ]
    return _STATUSES[max(levels, default=0)]
