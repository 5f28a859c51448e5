"""The background job that makes requests depend only on the set of stored spans (docs/adr/0029)."""

import logging
import time
from collections.abc import Collection, Mapping
from itertools import groupby
from operator import attrgetter

from anyio import CapacityLimiter
from spanhouse_storage import QueryTooLarge, Store
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.corrections.extents import Extent, ExtentReader
from spanhouse_collector.corrections.journal import Journal
from spanhouse_collector.corrections.pairs import PairSearch
from spanhouse_collector.corrections.reading import Judge, divide
from spanhouse_collector.corrections.relatives import RelativeSearch
from spanhouse_collector.corrections.segments import Segments
from spanhouse_collector.corrections.terms import Trace
from spanhouse_collector.edges.task_matcher import rollup_limits
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

logger = logging.getLogger(__name__)


class Corrections(BackgroundJob):
    """Repeatedly corrects the traces whose new spans have relatives or copies in other segments.

    `Segments` lists the new spans, and `RelativeSearch` and `PairSearch` find these traces. `Judge` makes a plan from
    their stored spans, which `Journal` carries out. inserting: see `EdgeRollup`.
    """

    def __init__(
        self, store: Store, config: RollupConfig, inserting: CapacityLimiter, metrics: CollectorMetrics
    ) -> None:
        limits, failures, lag = rollup_limits(config), metrics.correction_failures, metrics.correction_lag
        super().__init__("correct spans", config.every, store, limits, failures=failures, lag=lag)
        self._settle = config.settle
        self._metrics = metrics
        self._journal = Journal(store, limits, inserting)
        self._relatives, self._pairs = RelativeSearch(store, limits), PairSearch(store, limits)
        self._extents, self._judge = ExtentReader(store, limits), Judge(store, limits)
        self.forget_progress()

    def forget_progress(self) -> None:
        self._watch = TableWatch(self._store, "arrivals")
        self._segments: Segments | None = None
        self._next_search = 0.0

    def is_due(self) -> bool:
        return time.monotonic() >= self._next_search and self._watch.has_changed()

    async def step(self) -> None:
        if self._store.history_since or not self._store.telemetry_gate.is_open:  # `promote` copies the history
            self.forget_progress()
            return
        self._watch.begin()
        if self._segments is None or self._job.is_failing:
            await self._journal.resume()
        if self._segments is None:
            self._segments = Segments(self._store, self._limits, self._journal.watermark, self._settle)
        if (new := await self._segments.read_new()).minutes:
            # A search costs as much as several inserts. With this pause, a span is final `3 * settle` after its insert.
            self._next_search = time.monotonic() + 2 * self._settle - self._interval
            await self._journal.wait_for_spans()
            await self._extents.look_around(new.minutes)
            candidates = await self._relatives.find(new, self._extents) | await self._pairs.find(new)
            for tenant, traces in groupby(sorted(candidates), attrgetter("tenant")):
                for part in divide(await self._extents.read(set(traces))):
                    await self._correct(tenant, part)
            for search in (self._relatives, self._pairs, self._extents):
                search.relax_slices()
        have_settled = self._segments.confirm()
        await self._journal.save(self._segments.watermark)
        if have_settled:
            self._watch.confirm()

    async def _correct(self, tenant: str, traces: Mapping[Trace, Extent]) -> None:
        """Correct some traces and their partners. The verdict of a partner needs the batches of its other messages."""
        partners = await self._read_partners(traces, traces)
        judged = {**traces, **partners}
        batches = await self._read_partners(partners, judged)
        context = batches | await self._read_partners(batches, judged | batches)
        try:
            plan = await self._judge.plan(tenant, judged | context, context)
        except QueryTooLarge:
            if len(traces) == 1:
                logger.warning("The trace %s is too large to be corrected", next(iter(traces)).id.hex())
                return
            for half in divide(traces, sum(extent.spans for extent in traces.values()) // 2):
                await self._correct(tenant, half)
            return
        if plan.mutations:
            await self._journal.carry_out(tenant, plan)
            self._metrics.corrected_spans.inc(plan.changed)
            self._metrics.deleted_copies.inc(plan.deleted)

    async def _read_partners(self, traces: Mapping[Trace, Extent], known: Collection[Trace]) -> dict[Trace, Extent]:
        """Return the partners of some traces that are not known yet."""
        return await self._extents.read((await self._pairs.find_partners(traces)).difference(known)) if traces else {}
