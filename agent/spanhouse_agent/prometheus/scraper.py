"""The scrapes of each target, with the series that describe them and the end of vanished series."""

from __future__ import annotations

import asyncio
import logging
import math
import time
from collections.abc import Callable, Sequence

from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets
from spanhouse_agent.delivery.delivery import Delivery
from spanhouse_agent.delivery.encoding import Series, encode_header, encode_sample, encode_series
from spanhouse_agent.prometheus.samples import SampleReader, Scrape
from spanhouse_agent.prometheus.target import Target

_UP = encode_header("up", "1 if the scrape succeeded, and 0 otherwise.")
_DURATION = encode_header("scrape_duration_seconds", "Time until the target's response was complete.")
_SCRAPED = encode_header("scrape_samples_scraped", "Samples in the target's response.")
_REMAINING = encode_header("scrape_samples_post_metric_relabeling", "Samples in the target's response.")
_ADDED = encode_header("scrape_series_added", "Approximate number of new series in the scrape.")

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
            delivery.emit_samples(await scraper.scrape(clock() // 1_000_000))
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
        self._previous = Scrape(0)
        self._failure_type = ""

    async def scrape(self, at: int) -> list[tuple[Series, bytes]]:
        """Return the current samples, stale markers, and `up` with its related series. at: unix milliseconds."""
        request = self._target.request
        started_at = time.monotonic()
        try:
            body, content_type = await self._target.download(self._resolver)
            duration = time.monotonic() - started_at
            async with self._parsing:
                scrape = await self._reader.read(body, content_type, at)
        except Failure as failure:
            duration = time.monotonic() - started_at
            scrape = Scrape(at)
            if failure.type != self._failure_type:
                logger.warning("cannot scrape %s of job %r: %s", request.public_target, request.name, failure.message)
            self._failure_type = failure.type
        else:
            if self._failure_type:
                logger.info("scraping %s of job %r works again", request.public_target, request.name)
            self._failure_type = ""
        stale_markers = self._end_vanished_series(scrape)
        return [*scrape.samples.items(), *scrape.dated_samples, *stale_markers, *self._report(scrape, duration)]

    def _end_vanished_series(self, scrape: Scrape) -> list[tuple[Series, bytes]]:
        vanished = self._previous.samples.keys() - scrape.samples.keys()
        self._previous = scrape
        marker = encode_sample(scrape.at, math.nan, is_stale=True)
        return [(series, marker) for series in vanished]

    def _report(self, scrape: Scrape, duration: float) -> list[tuple[Series, bytes]]:
        labels = self._target.merge_labels({})
        values = {
            _UP: not self._failure_type,
            _DURATION: duration,
            _SCRAPED: scrape.count,
            _REMAINING: scrape.count,
            _ADDED: scrape.new_series,
        }
        return [(encode_series(header, labels), encode_sample(scrape.at, value)) for header, value in values.items()]
