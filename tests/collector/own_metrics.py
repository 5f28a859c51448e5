import asyncio

import httpx2
from prometheus_client import CollectorRegistry
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.internal_telemetry.polled_gauges import PolledGauges
from spanhouse_collector.quarantine.entries import QuarantineDirectory

from tests.support.clock import Clock


async def scrape(running):
    """Return the samples by name and labels, as /metrics has them."""
    transport = httpx2.ASGITransport(running.collector.operations_app)
    async with httpx2.AsyncClient(transport=transport, base_url="http://collector") as client:
        text = (await client.get("/metrics")).text
    return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in text.splitlines() if line[0] != "#"}


async def scrape_until(running, condition):
    """Return samples that were all read after a condition became true. One scrape can overlap with the change."""
    while not (condition(await scrape(running)) and condition(samples := await scrape(running))):
        await asyncio.sleep(0.05)
    return samples


class GaugeReader:
    """Gauges with a registry and a clock of their own."""

    def __init__(self, store, quarantine):
        self.registry = CollectorRegistry()
        self.metrics = CollectorMetrics(self.registry)
        self.clock = Clock()
        self.gauges = PolledGauges(store, QuarantineDirectory(quarantine), self.metrics, self.clock)

    async def update(self, after=10.0):
        self.clock.now += after
        await self.gauges.step()

    def value(self, name, **labels):
        return self.registry.get_sample_value(f"spanhouse_{name}", labels)

    def failures(self, group):
        return self.value("level_poll_failures_total", levels=group)
