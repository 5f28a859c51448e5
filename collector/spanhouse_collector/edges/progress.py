"""How far the rollup has come. It is stored, so that the next process continues where this one has stopped."""

from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.backlog import Backlog
from spanhouse_collector.edges.clock import RollupClock
from spanhouse_collector.edges.late_arrivals import LateArrivals

# Longer than a minute waits for its spans.
_MAX_LIVE_SECONDS = 15 * MINUTE_S

_WATERMARK = """
SELECT toUnixTimestamp64Milli(watermark) AS watermark, version, counted_since, counted_spans,
    toUnixTimestamp(settled) AS settled
FROM edge_progress ORDER BY version DESC LIMIT 1
"""
_SAVE_PROGRESS = """
INSERT INTO edge_progress (watermark, settled, version, counted_since, counted_spans)
SELECT fromUnixTimestamp64Milli({watermark:Int64}, 'UTC'), toDateTime({settled:Int64}, 'UTC'), {version:UInt64},
    {counted_since:Int64}, {counted_spans:Int64}
"""


class Progress(DatabaseTask):
    """watermark: the unix milliseconds from which stored spans are new; None until the first step has ended.

    held_watermark: the one that stays stored while `promote` copies the history.
    settled_until: the unix seconds before which the minutes were due in the last step.
    """

    def __init__(self, store: Store, limits: QueryLimits, clock: RollupClock) -> None:
        super().__init__(store, limits)
        self._clock = clock
        self._late = LateArrivals(store, limits)
        self._published_until = 0  # queries read the rollup before this time, and match the spans after it
        self.watermark: int | None = None
        self.held_watermark: int | None = None
        self.settled_until = 0

    async def resume(self, backlog: Backlog, now: int) -> int:
        """Return the watermark of an earlier process, and give the backlog its minutes with missing parent spans."""
        rows = await self._rows(_WATERMARK)
        if not rows:
            return 0
        progress = rows[0]
        self._published_until = progress["settled"]
        self._clock.version_time = max(self._clock.version_time, progress["version"])
        watermark: int = progress["watermark"]
        if not self._store.is_embedded:
            await self._late.resume(watermark, progress["counted_since"], progress["counted_spans"])
        await backlog.resume(watermark, now)
        return watermark

    async def include_late_arrivals(self, watermark: int, now: int) -> tuple[int, int]:
        """Return from when until when spans are new. On a shared store, some become visible after their time."""
        if self._store.is_embedded:
            return watermark, now
        now = max(now, watermark + 1)
        return await self._late.rewind(watermark, now), now

    async def save(self, backlog: Backlog, now: int, settled_until: int) -> None:
        """End a step, and save the time from which the next process has to look for new spans."""
        if not self._store.is_embedded:
            self._late.confirm()
        self.watermark, self.settled_until = now, settled_until
        watermark = min((self.held_watermark or now, *backlog.pending.values()))
        # A new minute that waits for spans has no version, so queries would take it for one without calls.
        earliest = max(self._published_until, settled_until - _MAX_LIVE_SECONDS)
        unpublished = (start for _, start in backlog.waiting_for_spans if start >= earliest)
        self._published_until = min((settled_until, *unpublished))
        progress = {"watermark": watermark, "settled": self._published_until, "version": self._clock.version_time}
        await self._execute(_SAVE_PROGRESS, **progress, **self._late.summarize(watermark))
