"""The minutes whose edges have to be computed. Their starts are unix seconds, and `now` is in unix milliseconds."""

# ruff: noqa: S608 - only constants are inserted into statements

import logging
from collections.abc import Collection, Iterable, Mapping

from spanhouse_calls.rollup_tables import MINUTES
from spanhouse_runtime.units import MINUTE_MS, MINUTE_S
from spanhouse_storage import QueryLimits, Store
from spanhouse_storage.retention.expiry import expiry_time

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.announced_spans import AnnouncedSpans
from spanhouse_collector.edges.changed_minutes import ChangedMinutes
from spanhouse_collector.edges.distant_minutes import DistantMinutes
from spanhouse_collector.edges.units import IncompleteMinutes, Unit
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics

logger = logging.getLogger(__name__)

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


class Backlog(DatabaseTask):
    """pending: the minutes that new spans have changed, with the watermark from which on these arrived."""

    def __init__(self, store: Store, limits: QueryLimits, config: RollupConfig, metrics: CollectorMetrics) -> None:
        super().__init__(store, limits)
        self._config = config
        self._metrics = metrics
        self._incomplete = IncompleteMinutes(int(config.recheck * 1000), config.lookback * MINUTE_MS)
        self._distant = DistantMinutes(store, limits, config.lookback * MINUTE_S)
        self.announced = AnnouncedSpans(store, limits, metrics.edge_minutes_incomplete)
        self.pending: dict[Unit, int] = {}

    @property
    def waiting_for_spans(self) -> set[Unit]:
        return self.pending.keys() & self.announced.waiting

    async def resume(self, watermark: int, now: int) -> None:
        """Schedule another check of the minutes in which an earlier process has missed parent spans."""
        since = (watermark // MINUTE_MS - self._config.lookback - 2) * MINUTE_S
        for row in await self._rows(_INCOMPLETE, since=since):
            self._incomplete.record((row["tenant"], row["start"]), now, is_incomplete=True, has_new_spans=True)

    async def add_changes(self, new_spans: Mapping[Unit, int], watermark: int, finder: ChangedMinutes) -> None:
        """Schedule the minutes of new spans, and those of the other spans of their calls."""
        distant, starts = await self._distant.find(watermark, new_spans, self.pending)
        self.schedule({*new_spans, *distant}, watermark)
        self.schedule(await finder.find_others(watermark, new_spans, self.pending, starts), watermark)

    def schedule(self, minutes: Iterable[Unit], watermark: int) -> None:
        for minute in minutes:
            self.pending[minute] = min(watermark, self.pending.get(minute, watermark))

    def list_due(self, now: int, settled_until: int) -> list[Unit]:
        return sorted(minute for minute in {*self.pending, *self._incomplete.due(now)} if minute[1] < settled_until)

    def finish(self, minutes: Iterable[Unit], incomplete: Collection[int], now: int) -> None:
        """Record that minutes were published. incomplete: the starts of those in which parent spans were missing."""
        complete_since = self._complete_since(now)
        for minute in minutes:
            has_new_spans = self.pending.pop(minute, None) is not None
            is_incomplete = minute[1] in incomplete and minute[1] >= complete_since
            self._incomplete.record(minute, now, is_incomplete=is_incomplete, has_new_spans=has_new_spans)

    async def drop_late_minutes(self, now: int) -> None:
        """Skip minutes whose edges would lose calls, because some of their spans may already be deleted."""
        complete_since = self._complete_since(now)
        for minute in self._incomplete.due(now):
            if minute[1] < complete_since:
                self._incomplete.record(minute, now, is_incomplete=False, has_new_spans=False)
        late = [minute for minute in self.pending if minute[1] < complete_since]
        if not late:
            return
        rows = await self._rows(_PUBLISHED_MINUTES, minutes=[start for _, start in late])
        published_minutes = {(row["tenant"], row["start"]) for row in rows}.intersection(late)
        for minute in published_minutes:
            del self.pending[minute]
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
