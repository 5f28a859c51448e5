"""When edges are added up by hour and day, and when replaced versions are deleted."""

from collections.abc import Iterable

from spanhouse_calls.rollup_tables import DAYS, HOURS, MINUTES
from spanhouse_runtime.units import DAY_S, HOUR_S
from spanhouse_storage import QueryLimits, Retention, Store
from spanhouse_storage.retention.expiry import expiry_time

from spanhouse_collector.edges.clock import MINUTE_VERSION_OFFSET, VERSIONS_PER_MS
from spanhouse_collector.edges.sweep import EdgeSweep
from spanhouse_collector.edges.tiers import EdgeTiers
from spanhouse_collector.edges.units import Unit

_SWEEP_INTERVAL_MS = 3_600_000
_TIER_INTERVAL_MS = 60_000


class Upkeep:
    """The work after the minutes of a step. `now` is in unix milliseconds, and other times are unix seconds."""

    def __init__(self, store: Store, limits: QueryLimits, retention: Retention) -> None:
        self._store = store
        self._retention = retention
        self._tiers = EdgeTiers(store, limits)
        self._sweeper = EdgeSweep(store, limits)
        self.last_sweep = 0
        self.forget_tiers()

    def forget_tiers(self) -> None:
        self._last_tier_step = 0
        self._tiers_until = 0
        self._earliest_change: int | None = None  # since the last step of the tiers

    def has_tiers(self, until: int) -> bool:
        return min(self._tiers_until, self._earliest_change or until) >= until

    def record_changes(self, minutes: Iterable[Unit], settled_until: int) -> None:
        changes = [start for _, start in minutes if start < settled_until // HOUR_S * HOUR_S]
        if self._earliest_change is not None:
            changes.append(self._earliest_change)
        self._earliest_change = min(changes, default=None)

    def has_due_tiers(self, now: int, settled_until: int) -> bool:
        has_changed = self._earliest_change is not None or settled_until // HOUR_S * HOUR_S > self._tiers_until
        return has_changed and now - self._last_tier_step >= _TIER_INTERVAL_MS

    async def roll_up_tiers(self, now: int, settled_until: int, version: int) -> None:
        """Compute edges by hour and day when an hour ends or an earlier one has changed, at most once a minute."""
        if self.has_due_tiers(now, settled_until):
            until = settled_until // HOUR_S * HOUR_S
            expired_before = expiry_time(self._store, now // 1000) - self._retention.minutes
            minutes_since = expired_before // DAY_S * DAY_S + DAY_S
            since = max(self._tiers_changed_since(now), minutes_since)
            await self._tiers.step(version, settled_until=settled_until, since=since)
            self._last_tier_step, self._tiers_until, self._earliest_change = now, until, None

    def _tiers_changed_since(self, now: int) -> int:
        """Return the first day whose edges may have changed, in unix seconds; at first 0, to check all days."""
        if not self._last_tier_step:
            return 0
        since = now // 1000 - self._retention.spans
        return (since if self._earliest_change is None else min(since, self._earliest_change)) // DAY_S * DAY_S

    async def sweep(self, now: int) -> bool:
        """Delete versions an hour after a newer one replaced them, when no query reads them. Return if that was due."""
        if now - self.last_sweep <= _SWEEP_INTERVAL_MS:
            return False
        version = (now - _SWEEP_INTERVAL_MS) * VERSIONS_PER_MS
        await self._sweeper.delete_edges(MINUTES, version + MINUTE_VERSION_OFFSET)
        for tier in (HOURS, DAYS):
            await self._sweeper.delete_edges(tier, version)
        self.last_sweep = now
        return True
