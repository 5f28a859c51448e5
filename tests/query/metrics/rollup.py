"""Rolls up the metrics that a test has stored, as if they had arrived earlier."""

import anyio
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup

from tests.support.clock import NOW

HOUR, DAY = 3600, 86_400
BEGIN = NOW // 10**9 // DAY * DAY - 2 * DAY
"""The second day before that of NOW, in unix seconds. This day and the next one have ended."""

DELETE_POINTS = "ALTER TABLE metric_numbers DELETE WHERE tenant = {tenant:String} SETTINGS mutations_sync = 1"
# The rollup and the hour cache wait until data points are some minutes old.
_AGE_ARRIVALS = """
ALTER TABLE metric_arrivals UPDATE arrived = arrived - INTERVAL 1 HOUR WHERE tenant = {tenant:String}
SETTINGS mutations_sync = 1
"""


def age_arrivals(service, tenant):
    """Let all data points have arrived an hour earlier."""
    service.store.command(_AGE_ARRIVALS, {"tenant": tenant})


def roll_up(service, tenant):
    """Roll up all hours and days that have ended."""
    age_arrivals(service, tenant)
    anyio.run(_step, service.store)


def roll_up_again(service, tenant, steps=1):
    """Roll up hours with new data points, and let these be old afterwards."""
    for _ in range(steps):
        anyio.run(_step, service.store)
    age_arrivals(service, tenant)


async def _step(store):
    await MetricRollup(store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry())).step()
