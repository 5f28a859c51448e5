"""The scrapes of each target, with the series that describe them."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Sequence

from spanhouse_instrumentation.spans.batch_encoder import Batch

from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets
from spanhouse_agent.delivery.delivery import Delivery
from spanhouse_agent.delivery.sample_encoding import RequestTemplate, Series
from spanhouse_agent.prometheus.samples import SampleReader
from spanhouse_agent.prometheus.target import Target

_REPORT = {
    "up": "1 if the scrape succeeded, and 0 otherwise.",
    "scrape_duration_seconds": "Time until the target's response was complete.",
    "scrape_samples_scraped": "Samples in the target's response.",
    "scrape_samples_post_metric_relabeling": "Samples in the target's response.",
    "scrape_series_added": "Series that the previous response did not have.",
}

logger = logging.getLogger(__name__)


async def scrape_targets(
    targets: Sequence[Target], allowed_hosts: Sequence[str], delivery: Delivery, clock: Callable[[], int]
) -> None:
    """Scrape until the task is cancelled, with the targets spread over their intervals."""
    resolver = Resolver(Targets(allowed_hosts))
    parsing = asyncio.Lock()

    async def repeat(target: Target, phase: float) -> None:
        scraper = TargetScraper(target, resolver, parsing)
        interval = target.request.interval_ms / 1000
        due = time.monotonic() + phase * interval
        while True:
            await asyncio.sleep(due - time.monotonic())
            delivery.emit_samples(await scraper.scrape(clock()))
            due = max(due + interval, time.monotonic())

    await asyncio.gather(*(repeat(target, index / len(targets)) for index, target in enumerate(targets)))


class TargetScraper:
    """The state of a target between its scrapes.

    parsing: shared by all targets, so that a check waits for one chunk of lines, and not for one of each target.
    """

    def __init__(self, target: Target, resolver: Resolver, parsing: asyncio.Lock) -> None:
        self._target = target
        self._resolver = resolver
        self._parsing = parsing
        self._reader = SampleReader(target)
        self._report = RequestTemplate([Series.create(name, target.merge_labels({})) for name in _REPORT], _REPORT)
        self._failure_type = ""

    async def scrape(self, at: int) -> list[Batch]:
        """Return the current samples, stale markers, and `up` with its related series. at: unix nanoseconds."""
        request = self._target.request
        started_at = time.monotonic()
        try:
            body, content_type = await self._target.download(self._resolver)
            duration = time.monotonic() - started_at
            async with self._parsing:
                scrape = await self._reader.read(body, content_type, at)
        except Failure as failure:
            duration = time.monotonic() - started_at
            scrape = await self._reader.read(b"", "", at)  # ends all series
            if failure.type != self._failure_type:
                logger.warning("cannot scrape %s of job %r: %s", request.public_target, request.name, failure.message)
            self._failure_type = failure.type
        else:
            if self._failure_type:
                logger.info("scraping %s of job %r works again", request.public_target, request.name)
            self._failure_type = ""
        values = [not self._failure_type, duration, scrape.samples, scrape.samples, scrape.new_series]
        return [*scrape.batches, self._report.fill([at] * len(values), values)]
