"""Run the collector's rollup of service map edges, and its corrections of spans, on the store of a test."""

from __future__ import annotations

from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.corrections.job import Corrections
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_storage import Retention

MONTH = Retention(spans=30 * 86_400)


def create_rollup(service, **options):
    """Create a rollup that accepts spans of the last month. options: of RollupConfig."""

    async def create():
        config = RollupConfig(retention=MONTH, **options)
        return EdgeRollup(service.store, config, CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))

    return service.client.portal.call(create)


def run_step(service, rollup):
    """Run one step of a rollup on the event loop of the service."""
    service.client.portal.call(rollup.step)


def roll_up(service, **options):
    """Run one step of a new rollup."""
    run_step(service, create_rollup(service, **options))


def create_corrections(service):
    async def create():
        metrics = CollectorMetrics(CollectorRegistry())
        return Corrections(service.store, RollupConfig(settle=0), CapacityLimiter(1), metrics)

    return service.client.portal.call(create)


def correct(service, job=None):
    """Make all stored spans count as in one segment."""
    run_step(service, job or create_corrections(service))
