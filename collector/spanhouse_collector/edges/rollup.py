"""Computation of the service map's edges by minute when new spans arrive, and then by hour and day (docs/adr/0007).

Progress is stored in the database. After a crash, each minute has either its old or its new edges, and the next process
continues where the last one stopped.
"""

import time
from collections.abc import Mapping, Sequence
from contextlib import aclosing

from anyio import CapacityLimiter
from spanhouse_runtime.units import MINUTE_MS, MINUTE_S, unix_milliseconds
from spanhouse_storage import Store
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.backlog import Backlog
from spanhouse_collector.edges.changed_minutes import ChangedMinutes
from spanhouse_collector.edges.clock import MINUTE_VERSION_OFFSET, Reading, RollupClock
from spanhouse_collector.edges.progress import Progress
from spanhouse_collector.edges.publishing import Publisher
from spanhouse_collector.edges.sharing import Dispatcher
from spanhouse_collector.edges.task_matcher import rollup_limits
from spanhouse_collector.edges.tasks import Planner
from spanhouse_collector.edges.units import Unit
from spanhouse_collector.edges.upkeep import Upkeep
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.internal_telemetry.slow_spans import trace_if_slow

# A search for changed minutes reads all spans of `lookback`, however few are new, and costs as much as several inserts.
# While more spans than this arrive between two steps, it waits until a minute is due.
_MANY_SPANS = 50
# Without new spans, a step only declares empty minutes as settled, which shortens the part that queries have to match.
_QUIET_SECONDS = 10 * MINUTE_S


class EdgeRollup(BackgroundJob):
    """Repeatedly computes the edges of the service map from newly stored spans.

    A step adds the minutes that new spans have changed to the `Backlog`. `Planner` divides the due ones into tasks,
    `Dispatcher` has them matched, and `Publisher` stores the sum of their results. `Progress` and `Upkeep` end it.

    name: that of this collector's Presence.
    inserting: lock that the exporter holds while it inserts spans. The database stamps spans with the time at which
    their insert begins. Each step reads the database clock while no insert runs, so the next step finds all spans that
    this step does not see. `LateArrivals` finds those of other collectors.

    While `promote` copies the history, only minutes whose spans are all there are computed, and the stored watermark
    stays. So afterwards the rollup starts again from the switch.
    """

    def __init__(
        self, store: Store, config: RollupConfig, inserting: CapacityLimiter, metrics: CollectorMetrics, name: str = ""
    ) -> None:
        task, failures, lag = "roll up edges of the service map", metrics.edge_failures, metrics.edge_lag
        super().__init__(task, config.every, store, rollup_limits(config), failures=failures, lag=lag)
        self._config = config
        self._inserting = inserting
        self._metrics = metrics
        self._finder = ChangedMinutes(store, self._limits, config.lookback * MINUTE_S)
        self._planner = Planner(store, self._limits)
        self._dispatcher = Dispatcher(store, config, metrics, name)
        self._clock = RollupClock(store, self._limits)
        self._upkeep = Upkeep(store, self._limits, config.retention)
        self.forget_progress()
        metrics.edge_waiting.set_function(lambda: len(self._backlog.pending))

    def forget_progress(self) -> None:
        self._clock.last_step = time.monotonic()
        self._upkeep.forget_tiers()
        self._progress = Progress(self._store, self._limits, self._clock)
        self._backlog = Backlog(self._store, self._limits, self._config, self._metrics)
        self._publisher = Publisher(self._store, self._limits)
        self._watch = TableWatch(self._store, "arrivals", "long_spans")
        self._postponed_spans = 0
        self._active_until = 0

    @property
    def needs_spans_since(self) -> int:
        """The unix seconds before which the last step has left no work. A call can begin in the previous minute."""
        waiting = (start for _, start in self._backlog.pending if start >= self._store.size_cutoff)
        return min((self._progress.settled_until, *waiting)) - MINUTE_S

    def has_rolled_up(self, until: int) -> bool:
        """Return whether the last step has left no minute or hour before a time, in unix seconds."""
        return self.needs_spans_since >= until and self._upkeep.has_tiers(until)

    def is_due(self) -> bool:
        if self._watch.has_changed():
            return True
        now = unix_milliseconds()
        settled_until = self._settled_at(now)
        if self._backlog.list_due(now, settled_until) or self._upkeep.has_due_tiers(now, settled_until):
            return True
        is_active = self._postponed_spans > 0 or settled_until <= self._active_until
        return abs(settled_until - self._progress.settled_until) >= (MINUTE_S if is_active else _QUIET_SECONDS)

    async def step(self) -> list[Unit]:
        """Update the service map's edges for all minutes in which they may have changed, and return these minutes."""
        if not self._store.telemetry_gate.is_open:  # waiting there with the lock would stop the export
            return []
        async with self._inserting:
            self._watch.begin()
            reading = await self._clock.read()
        history_since = self._store.history_since
        if bool(history_since) != (self._progress.held_watermark is not None):
            self.forget_progress()
        watermark = await self._find_watermark(reading)
        if history_since and not self._hold_watermark(watermark, history_since):
            return []
        self._clock.begin_version(reading.now)
        watermark, now = await self._progress.include_late_arrivals(watermark, reading.now)
        settled_until = self._settled_at(now)
        # Spans that arrived while the clock was ahead count only in the first step. Otherwise they would stay new.
        new_spans = await self._finder.count_new_spans(watermark, self._progress.watermark and now + MINUTE_MS)
        if self._postpone(new_spans, settled_until):
            self._watch.confirm()  # a step before the next insert would take the pause for the end of the traffic
            return []
        await self._backlog.add_changes(new_spans, watermark, self._finder)
        published = await self._roll_up(await self._select_due(now, settled_until, history_since), now)
        self._clock.last_step = reading.monotonic
        await self._progress.save(self._backlog, now, settled_until)
        if not history_since:
            await self._keep_up(now, settled_until)
        self._watch.confirm()
        if published:
            self._active_until = settled_until + _QUIET_SECONDS
        self._metrics.edge_minutes.inc(len(published))
        return published

    async def _measured_step(self) -> None:
        start = time.monotonic()
        attributes = {"spanhouse.minutes.waiting": len(self._backlog.pending)}
        with trace_if_slow("roll up edges", attributes, is_failing=self._job.is_failing):
            await self.step()
        self._metrics.edge_step_seconds.observe(time.monotonic() - start)

    async def _find_watermark(self, reading: Reading) -> int:
        """Return the time from which spans are new. If the clock was set back, the rollup begins anew before that."""
        known = self._progress.watermark
        watermark = await self._progress.resume(self._backlog, reading.now) if known is None else known
        earlier = self._clock.find_setback(watermark, reading, is_first_step=known is None)
        if earlier is None:
            return watermark
        pending, last_step = self._backlog.pending, self._clock.last_step
        self.forget_progress()
        self._backlog.schedule(pending, earlier)
        self._clock.last_step, self._upkeep.last_sweep = last_step, 0
        return earlier

    def _hold_watermark(self, watermark: int, history_since: int) -> bool:
        """Return whether `promote` has copied enough of the history for a step. From then on, the watermark stays."""
        has_history = history_since <= watermark // 1000 - 2 * self._config.lookback * MINUTE_S
        if has_history and self._progress.held_watermark is None:
            self._progress.held_watermark = watermark
        return self._progress.held_watermark is not None

    def _settled_at(self, now: int) -> int:
        return (now // 1000 - int(self._config.settle)) // MINUTE_S * MINUTE_S

    def _postpone(self, new_spans: Mapping[Unit, int], settled_until: int) -> bool:
        """Return whether the new spans are left to a later step, because many arrive and no minute is due."""
        total = sum(new_spans.values())
        has_new_minute = settled_until != self._progress.settled_until
        is_due = has_new_minute or any(start < settled_until for _, start in new_spans)
        can_wait = total - self._postponed_spans > _MANY_SPANS and not is_due and not self._job.is_failing
        self._postponed_spans = total if can_wait else 0
        return can_wait

    async def _select_due(self, now: int, settled_until: int, history_since: int) -> list[Unit]:
        await self._backlog.drop_late_minutes(now)
        due = self._backlog.list_due(now, settled_until)
        if history_since:
            due = [minute for minute in due if minute[1] >= history_since + self._config.lookback * MINUTE_S]
        self._upkeep.record_changes(due, settled_until)
        return due

    async def _roll_up(self, due: Sequence[Unit], now: int) -> list[Unit]:
        """Compute the edges of some minutes, and return those that were published. The others stay due."""
        announced, version = self._backlog.announced, self._clock.version + MINUTE_VERSION_OFFSET
        plans = await self._planner.plan(due, self._config.lookback, announced)
        published = []
        async with aclosing(self._dispatcher.results(plans)) as results:
            async for plan, result in results:
                if starts := announced.select_ready(plan.window, plan.announced, result.spans_read, now):
                    edges = await self._publisher.publish(plan.window.tenant, starts, result, version=version, now=now)
                    minutes = [(plan.window.tenant, start) for start in starts]
                    self._backlog.finish(minutes, edges.incomplete, now)
                    published += minutes
        return published

    async def _keep_up(self, now: int, settled_until: int) -> None:
        if await self._upkeep.sweep(now):
            self._finder.relax_slices()
        await self._upkeep.roll_up_tiers(now, settled_until, self._clock.version)
