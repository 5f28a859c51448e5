"""Computation of the service map's edges by minute when new spans arrive, and then by hour and day (docs/adr/0007).

Progress is stored in the database. After a crash, each minute has either its old or its new edges, and the next process
continues where the last one stopped.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from __future__ import annotations

import logging
import secrets
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import aclosing

from anyio import CapacityLimiter
from spanhouse_calls.rollup_tables import DAYS, HOURS, MINUTES
from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, warn_of_setback
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_MS, MINUTE_S, unix_milliseconds
from spanhouse_storage import Store
from spanhouse_storage.expiry import expiry_time
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.announced_spans import AnnouncedSpans
from spanhouse_collector.edges.changed_minutes import ChangedMinutes
from spanhouse_collector.edges.distant_minutes import DistantMinutes
from spanhouse_collector.edges.late_arrivals import LateArrivals
from spanhouse_collector.edges.publishing import Publisher
from spanhouse_collector.edges.sharing import Dispatcher
from spanhouse_collector.edges.sweep import EdgeSweep
from spanhouse_collector.edges.task_matcher import rollup_limits
from spanhouse_collector.edges.task_results import TaskResult
from spanhouse_collector.edges.tasks import Planner
from spanhouse_collector.edges.tiers import EdgeTiers
from spanhouse_collector.edges.units import IncompleteMinutes, Unit
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.internal_telemetry.slow_spans import trace_if_slow

logger = logging.getLogger(__name__)

_SWEEP_INTERVAL_MS = 3_600_000
_TIER_INTERVAL_MS = 60_000
_VERSIONS_PER_MS = 1000
# Collectors of schema 5 do not read `spans_v2`. So their versions of a minute must lose, even if they are later.
_MINUTE_VERSION_OFFSET = 1 << 48
# A search for changed minutes reads all spans of `lookback`, however few are new, and costs as much as several inserts.
# While more spans than this arrive between two steps, it waits until a minute is due.
_MANY_SPANS = 50
_ARRIVAL_TABLES = ("arrivals", "call_halves", "long_spans", "displaced_spans")
# Without new spans, a step only declares empty minutes as settled, which shortens the part that queries have to match.
_QUIET_SECONDS = 10 * MINUTE_S
# Longer than a minute waits for its spans.
_MAX_LIVE_SECONDS = 15 * MINUTE_S

# Times are numbers, because the driver converts dates by the time zone of the machine: minutes in unix seconds,
# arrivals in unix milliseconds. Versions are microseconds whose last three digits belong to this process, so that two
# collectors never write the same version. All times are from the clock of the database. Versions grow even if that
# goes back, or differs between servers.
_NOW = "SELECT toUnixTimestamp64Milli(now64(3)) AS now"
# Collectors of schema 5 save their progress with the id 1. It does not cover `arrivals`.
_WATERMARK = """
SELECT id, toUnixTimestamp64Milli(watermark) AS watermark, version, counted_since, counted_spans,
    toUnixTimestamp(settled) AS settled
FROM edge_progress FINAL ORDER BY id DESC LIMIT 1
"""
_FIRST_ARRIVAL = "SELECT toUnixTimestamp64Milli(stored) AS watermark FROM arrivals ORDER BY stored LIMIT 1"
_INCOMPLETE = f"""
SELECT DISTINCT tenant, toUnixTimestamp(minute) AS start FROM service_edges_1m
WHERE missing > 0 AND {MINUTES.since}
    AND (tenant, minute, version) IN (
        SELECT tenant, minute, max(version) FROM edge_versions_1m
        WHERE {MINUTES.since} GROUP BY tenant, minute)
"""
_PUBLISHED_MINUTES = """
SELECT DISTINCT tenant, toUnixTimestamp(minute) AS start FROM edge_versions_1m
WHERE toUnixTimestamp(minute) IN {minutes:Array(UInt32)}
"""
_SAVE_PROGRESS = """
INSERT INTO edge_progress (id, watermark, settled, version, counted_since, counted_spans)
SELECT 2, fromUnixTimestamp64Milli({watermark:Int64}, 'UTC'), toDateTime({settled:Int64}, 'UTC'), {version:UInt64},
    {counted_since:Int64}, {counted_spans:Int64}
"""


class EdgeRollup(BackgroundJob):
    """Repeatedly computes the edges of the service map from newly stored spans.

    A step finds the minutes that new spans have changed. `Planner` divides the due ones into tasks, `Dispatcher` has
    them matched, and `Publisher` stores the sum of their results.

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
        self._tiers = EdgeTiers(store, self._limits)
        self._sweeper = EdgeSweep(store, self._limits)
        self._process_digits = secrets.randbelow(_VERSIONS_PER_MS)
        self._version_time = 0
        self._last_sweep = 0
        self.forget_progress()
        metrics.edge_waiting.set_function(lambda: len(self._pending))

    def forget_progress(self) -> None:
        self._watermark: int | None = None
        self._watermark_read_at = time.monotonic()
        self._held_watermark: int | None = None
        self._pending: dict[Unit, int] = {}  # with the watermark from which on their spans arrived
        self._incomplete = IncompleteMinutes(int(self._config.recheck * 1000), self._config.lookback * MINUTE_S * 1000)
        self._distant = DistantMinutes(self._store, self._limits, self._config.lookback * MINUTE_S)
        self._announced = AnnouncedSpans(self._store, self._limits, self._metrics.edge_minutes_incomplete)
        self._late = LateArrivals(self._store, self._limits)
        self._publisher = Publisher(self._store, self._limits)
        self._settled_until = 0
        self._published_until = 0  # queries read the rollup before this time, and match the spans after it
        self._postponed_spans = 0
        self._last_tier_step = 0
        self._tiers_until = 0
        self._earliest_change: int | None = None  # since the last step of the rollup tiers
        self._watch = TableWatch(self._store, *_ARRIVAL_TABLES)
        self._active_until = 0

    @property
    def needs_spans_since(self) -> int:
        """The unix seconds before which the last step has left no work. A call can begin in the previous minute."""
        waiting = (start for _, start in self._pending if start >= self._store.size_cutoff)
        return min((self._settled_until, *waiting)) - MINUTE_S

    def has_rolled_up(self, until: int) -> bool:
        """Return whether the last step has left no minute or hour before a time, in unix seconds."""
        times = (self.needs_spans_since, self._tiers_until, self._earliest_change or until)
        return min(times) >= until

    def is_due(self) -> bool:
        if self._watch.has_changed():
            return True
        now = unix_milliseconds()
        settled_until = self._settled_at(now)
        has_due_minutes = any(start < settled_until for _, start in (*self._pending, *self._incomplete.due(now)))
        is_active = self._postponed_spans > 0 or settled_until <= self._active_until
        interval = MINUTE_S if is_active else _QUIET_SECONDS
        has_due_tiers = self._has_due_tiers(now, settled_until)
        return has_due_minutes or has_due_tiers or abs(settled_until - self._settled_until) >= interval

    async def step(self) -> list[Unit]:
        """Update the service map's edges for all minutes in which they may have changed, and return these minutes."""
        if not self._store.telemetry_gate.is_open:  # waiting there with the lock would stop the export
            return []
        async with self._inserting:
            self._watch.begin()
            elapsed = round((time.monotonic() - self._watermark_read_at) * 1000)
            now: int = (await self._rows(_NOW))[0]["now"]
            read_at = time.monotonic()
        history_since, lookback = self._store.history_since, self._config.lookback * MINUTE_S
        if bool(history_since) != (self._held_watermark is not None):
            self.forget_progress()
        watermark = await self._resume(now) if self._watermark is None else self._watermark
        watermark = self._follow_setback(watermark, now, elapsed)
        if history_since and self._held_watermark is None:
            if history_since > watermark // 1000 - 2 * lookback:
                return []
            self._held_watermark = watermark
        self._version_time = max(now, self._version_time + 1)
        if is_shared := not self._store.is_embedded:
            now = max(now, watermark + 1)
            watermark = await self._late.rewind(watermark, now)
        settled_until = self._settled_at(now)
        # Spans that arrived while the clock was ahead count only in the first step. Otherwise they would stay new.
        new_spans = await self._finder.count_new_spans(watermark, self._watermark and now + MINUTE_MS)
        if self._postpone(new_spans, settled_until):
            self._watch.confirm()  # a step before the next insert would take the pause for the end of the traffic
            return []
        distant, starts = await self._distant.find(watermark, new_spans, self._pending)
        self._schedule({*new_spans, *distant}, watermark)
        self._schedule(await self._finder.find_others(watermark, new_spans, self._pending, starts), watermark)
        await self._drop_late_minutes(now)
        due = sorted(minute for minute in {*self._pending, *self._incomplete.due(now)} if minute[1] < settled_until)
        if history_since:
            due = [minute for minute in due if minute[1] >= history_since + lookback]
        changes = [start for _, start in due if start < settled_until // HOUR_S * HOUR_S]
        if self._earliest_change is not None:
            changes.append(self._earliest_change)
        self._earliest_change = min(changes, default=None)
        published = await self._roll_up(due, now)
        if is_shared:
            self._late.confirm()
        self._watermark_read_at = read_at
        await self._save_progress(now, settled_until)
        if not history_since:
            await self._sweep(now)
            await self._roll_up_tiers(now, settled_until)
        self._watch.confirm()
        if published:
            self._active_until = settled_until + _QUIET_SECONDS
        self._metrics.edge_minutes.inc(len(published))
        return published

    async def _measured_step(self) -> None:
        start = time.monotonic()
        attributes = {"spanhouse.minutes.waiting": len(self._pending)}
        with trace_if_slow("roll up edges", attributes, is_failing=self._job.is_failing):
            await self.step()
        self._metrics.edge_step_seconds.observe(time.monotonic() - start)

    def _follow_setback(self, watermark: int, now: int, elapsed: int) -> int:
        """Return the watermark, or one before all spans that have arrived since the clock was set back.

        elapsed: milliseconds since the last step or the start, by the monotonic clock.
        """
        setback = watermark - now + (0 if self._watermark is None else elapsed)
        # On a shared store, the clocks of servers differ, and `LateArrivals` finds the spans.
        if setback <= (1000 if self._store.is_embedded else CLOCK_TOLERANCE_MS):
            return watermark
        warn_of_setback("the rollup of the service map", setback)
        watermark = now - elapsed - MINUTE_MS
        pending, read_at = dict.fromkeys(self._pending, watermark), self._watermark_read_at
        self.forget_progress()
        self._pending, self._watermark_read_at, self._last_sweep = pending, read_at, 0
        return watermark

    def _settled_at(self, now: int) -> int:
        return _start_of_minute(now // 1000 - int(self._config.settle))

    def _schedule(self, minutes: Iterable[Unit], watermark: int) -> None:
        for minute in minutes:
            self._pending[minute] = min(watermark, self._pending.get(minute, watermark))

    def _postpone(self, new_spans: Mapping[Unit, int], settled_until: int) -> bool:
        """Return whether the new spans are left to a later step, because many arrive and no minute is due."""
        total = sum(new_spans.values())
        is_due = settled_until != self._settled_until or any(start < settled_until for _, start in new_spans)
        can_wait = total - self._postponed_spans > _MANY_SPANS and not is_due and not self._job.is_failing
        self._postponed_spans = total if can_wait else 0
        return can_wait

    async def _resume(self, now: int) -> int:
        """Return the time up to which an earlier process has handled new spans, in unix milliseconds.

        Earlier minutes in which parent spans were missing are scheduled for another check.
        """
        rows = await self._rows(_WATERMARK)
        if not rows:
            return 0
        progress = rows[0]
        self._published_until = progress["settled"]
        self._version_time = max(self._version_time, progress["version"])
        if progress["id"] == 1:
            rows += await self._rows(_FIRST_ARRIVAL)
        watermark: int = min(row["watermark"] for row in rows)
        if not self._store.is_embedded:
            await self._late.resume(watermark, progress["counted_since"], progress["counted_spans"])
        since = _start_of_minute(watermark // 1000) - (self._config.lookback + 2) * MINUTE_S
        for row in await self._rows(_INCOMPLETE, since=since):
            self._incomplete.record((row["tenant"], row["start"]), now, is_incomplete=True, has_new_spans=True)
        return watermark

    async def _drop_late_minutes(self, now: int) -> None:
        """Skip minutes whose edges would lose calls, because some of their spans may already be deleted."""
        complete_since = self._complete_since(now)
        for minute in self._incomplete.due(now):
            if minute[1] < complete_since:
                self._incomplete.record(minute, now, is_incomplete=False, has_new_spans=False)
        late = [minute for minute in self._pending if minute[1] < complete_since]
        if not late:
            return
        rows = await self._rows(_PUBLISHED_MINUTES, minutes=[start for _, start in late])
        published_minutes = {(row["tenant"], row["start"]) for row in rows}.intersection(late)
        for minute in published_minutes:
            del self._pending[minute]
        if published_minutes:
            self._metrics.edge_minutes_too_late.inc(len(published_minutes))
            logger.warning(
                "spans of %d minutes arrived after other spans of these minutes were deleted: their calls are missing "
                "on the service map, but not in traces; a higher retention_spans or max_data_size avoids this",
                len(published_minutes),
            )

    def _complete_since(self, now: int) -> int:
        """Return the first minute whose spans are all still stored, in unix seconds."""
        seconds, lookback, cutoff = now // 1000, self._config.lookback * MINUTE_S, self._store.size_cutoff
        # If `max_data_size` leaves only minutes, far more calls arrive late than last longer than a minute.
        after_cutoff = max(cutoff + MINUTE_S, min(cutoff + lookback, seconds - lookback))
        return max(expiry_time(self._store, seconds) - self._config.retention.spans + lookback, after_cutoff)

    async def _roll_up(self, due: Sequence[Unit], now: int) -> list[Unit]:
        """Compute the edges of some minutes, and return those that were published. The others stay due."""
        plans = await self._planner.plan(due, self._config.lookback, self._announced)
        published = []
        async with aclosing(self._dispatcher.results(plans)) as results:
            async for plan, result in results:
                if starts := self._announced.select_ready(plan.window, plan.announced, result.native_spans, now):
                    published += await self._publish(plan.window.tenant, starts, result, now)
        return published

    async def _publish(self, tenant: str, starts: Sequence[int], result: TaskResult, now: int) -> list[Unit]:
        version = self._version() + _MINUTE_VERSION_OFFSET
        edges = await self._publisher.publish(tenant, starts, result, version=version, now=now)
        incomplete = {start for start in edges.incomplete if start >= self._complete_since(now)}
        for start in starts:
            has_new_spans = self._pending.pop((tenant, start), None) is not None
            self._incomplete.record(
                (tenant, start), now, is_incomplete=start in incomplete, has_new_spans=has_new_spans
            )
        return [(tenant, start) for start in starts]

    async def _save_progress(self, now: int, settled_until: int) -> None:
        """Save the time from which the next process has to look for new spans."""
        self._watermark, self._settled_until = now, settled_until
        watermark = min((self._held_watermark or now, *self._pending.values()))
        # A new minute that waits for spans has no version, so queries would take it for one without calls.
        earliest = max(self._published_until, settled_until - _MAX_LIVE_SECONDS)
        unpublished = (start for _, start in self._pending.keys() & self._announced.waiting if start >= earliest)
        self._published_until = min((settled_until, *unpublished))
        progress = {"watermark": watermark, "settled": self._published_until, "version": self._version_time}
        await self._execute(_SAVE_PROGRESS, **progress, **self._late.summarize(watermark))

    def _has_due_tiers(self, now: int, settled_until: int) -> bool:
        has_changed = self._earliest_change is not None or settled_until // HOUR_S * HOUR_S > self._tiers_until
        return has_changed and now - self._last_tier_step >= _TIER_INTERVAL_MS

    async def _roll_up_tiers(self, now: int, settled_until: int) -> None:
        """Compute edges by hour and day when an hour ends or an earlier one has changed, at most once a minute."""
        if self._has_due_tiers(now, settled_until):
            until = settled_until // HOUR_S * HOUR_S
            expired_before = expiry_time(self._store, now // 1000) - self._config.retention.minutes
            minutes_since = expired_before // DAY_S * DAY_S + DAY_S
            since = max(self._tiers_changed_since(now), minutes_since)
            await self._tiers.step(self._version(), settled_until=settled_until, since=since)
            self._last_tier_step, self._tiers_until, self._earliest_change = now, until, None

    def _tiers_changed_since(self, now: int) -> int:
        """Return the first day whose edges may have changed, in unix seconds; at first 0, to check all days."""
        if not self._last_tier_step:
            return 0
        since = now // 1000 - self._config.retention.spans
        return (since if self._earliest_change is None else min(since, self._earliest_change)) // DAY_S * DAY_S

    async def _sweep(self, now: int) -> None:
        """Delete versions an hour after a newer one replaced them, when no query can read them any more."""
        if now - self._last_sweep > _SWEEP_INTERVAL_MS:
            version = (now - _SWEEP_INTERVAL_MS) * _VERSIONS_PER_MS
            await self._sweeper.delete_edges(MINUTES, version + _MINUTE_VERSION_OFFSET)
            for tier in (HOURS, DAYS):
                await self._sweeper.delete_edges(tier, version)
                await self._sweeper.delete_copies(tier, version)
            self._last_sweep = now
            self._finder.relax_slices()

    def _version(self) -> int:
        return self._version_time * _VERSIONS_PER_MS + self._process_digits


def _start_of_minute(seconds: int) -> int:
    return seconds // MINUTE_S * MINUTE_S
