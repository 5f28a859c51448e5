import time

from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics


def create_rollup(store, registry=None, **config):
    """Create a rollup whose first step computes hours and days. Later steps do so at most once a minute."""
    metrics = CollectorMetrics(registry or CollectorRegistry())
    return EdgeRollup(store, RollupConfig(**config), CapacityLimiter(1), metrics)


def start_of(tier, units_ago):
    """Return the start of an earlier hour or day (Unix seconds)."""
    return (int(time.time()) // tier.seconds - units_ago) * tier.seconds
