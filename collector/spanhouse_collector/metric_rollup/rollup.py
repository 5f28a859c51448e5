"""Background job that summarizes metrics once an hour is over, and again if points arrive late (docs/adr/0012).

Each run finds in the database what has to be done, and repeating a run gives the same rows. So it does not matter if a
process dies in the middle, or if two collectors do the same work.
"""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, ClassVar

from anyio import CapacityLimiter
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryLimits, Store, StoreError, StoreUnavailable
from spanhouse_storage.retention.expiry import expiry_time
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup import counter_minutes, numbers, writers
from spanhouse_collector.metric_rollup.fragments import DAYS, FIVE_MINUTES, HOURS, Tier
from spanhouse_collector.metric_rollup.future_versions import FutureVersions
from spanhouse_collector.metric_rollup.histograms import (
    HISTOGRAM_KINDS,
    HistogramKind,
    roll_up_histograms,
    select_superseded,
)

type _Period = dict[str, Any]  # an hour or a day: tenant, and its end `until` in unix seconds

_INTERVAL = 60.0
_SETTLE_SECONDS = 300  # for points that arrive after the end of their hour
# Inserts of other collectors may still be running, with arrival times up to this much earlier.
_INSERT_MARGIN_MS = 120_000
_REPLICA_WAIT_SECONDS = 60.0

_NOW = "SELECT toUnixTimestamp64Milli(now64(3)) AS now"

_LATE_ARRIVALS = """
SELECT 1 AS one FROM metric_arrivals
WHERE until <= toDateTime({settled:Int64}, 'UTC') AND arrived >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')
LIMIT 1
"""

# An hour without a rollup gets one from whatever points remain, as after a downtime. Others need all their points.
_DUE_HOURS = """
SELECT tenant, toUnixTimestamp(a.until) AS until
FROM (SELECT tenant, until, max(arrived) AS newest FROM metric_arrivals GROUP BY tenant, until) AS a
LEFT JOIN (SELECT * FROM metric_rolled FINAL WHERE seconds = 3600) AS r ON r.tenant = a.tenant AND r.until = a.until
WHERE a.newest >= r.seen AND a.until <= toDateTime({settled:Int64}, 'UTC')
    AND a.until > toDateTime(if(r.seconds = 0, {earliest_new:Int64}, {earliest:Int64}), 'UTC')
ORDER BY tenant, until
"""

_DUE_DAYS = """
SELECT tenant, toUnixTimestamp(h.day) AS until
FROM
(
    SELECT
        tenant,
        toDateTime(intDiv(toUnixTimestamp(until) + 86399, 86400) * 86400, 'UTC') AS day,
        max(published) AS newest
    FROM metric_rolled WHERE seconds = 3600 GROUP BY tenant, day
) AS h
LEFT JOIN (SELECT * FROM metric_rolled FINAL WHERE seconds = 86400) AS r ON r.tenant = h.tenant AND r.until = h.day
WHERE h.newest >= r.seen
    AND h.day <= toDateTime({settled:Int64}, 'UTC') AND h.day > toDateTime({earliest:Int64}, 'UTC')
ORDER BY tenant, until
"""

_TYPES = "SELECT DISTINCT type::String AS type FROM metric_series WHERE tenant = {tenant:String}"

_PUBLISH = """
INSERT INTO metric_rolled (tenant, seconds, until, seen)
SELECT
    {tenant:String}, {seconds:UInt32}, toDateTime({until:Int64}, 'UTC'), fromUnixTimestamp64Milli({seen:Int64}, 'UTC')
"""


class MetricRollup(BackgroundJob):
    """Summarizes the points of past hours and days. insert_limiter: lock for everything that inserts."""

    # Nothing announces the number of points. So statements fail if the replicas lag, long before `_INSERT_MARGIN_MS`.
    _CLUSTER_SETTINGS: ClassVar[Mapping[str, str | int]] = {"fallback_to_stale_replicas_for_distributed_queries": 0}

    def __init__(
        self, store: Store, config: RollupConfig, insert_limiter: CapacityLimiter, metrics: CollectorMetrics
    ) -> None:
        limits = QueryLimits(seconds=300, memory=config.memory, threads=1)
        failures, lag = metrics.metric_rollup_failures, metrics.metric_rollup_lag
        super().__init__("roll up metrics", _INTERVAL, store, limits, failures=failures, lag=lag)
        self._retention = config.retention
        self._insert_limiter = insert_limiter
        self._future_versions = FutureVersions(store, limits)
        self._done_at = 0  # when the last step found no work, in unix milliseconds
        self._watch = TableWatch(store, "metric_arrivals")

    def is_due(self) -> bool:
        return not self._is_hour_done() or self._watch.has_changed()

    async def _measured_step(self) -> None:
        """Do a step, unless all points since the last one without work belong to hours that are not over."""
        self._watch.begin()
        start = unix_milliseconds()
        late = {"settled": start // 1000 - _SETTLE_SECONDS, "since": self._done_at - _INSERT_MARGIN_MS}
        if not self._is_hour_done() or await self._rows(_LATE_ARRIVALS, **late):
            self._done_at = 0
            if not await self.step():
                self._done_at = start
        self._watch.confirm()

    def _is_hour_done(self) -> bool:
        """Return whether a step found no work since the last hour settled. On a shared store, each step looks again."""
        now = unix_milliseconds()
        hours = {(at // 1000 - _SETTLE_SECONDS) // HOURS.seconds for at in (self._done_at, now)}
        was_clock_ahead = self._done_at > now + _INSERT_MARGIN_MS // 2
        return self._store.is_embedded and len(hours) == 1 and not was_clock_ahead

    async def step(self) -> int:
        """Summarize the metrics of all hours and days that are due, and return the number of these periods.

        If a period needs too much memory or time, the others are still processed, and its error is raised at the end.
        """
        if self._store.history_since:  # `promote` has not copied all points yet
            return 0
        async with self._insert_limiter:
            now = await self._now()
        await self._future_versions.remove(now, {HOURS: self._earliest_hour, DAYS: self._earliest_day})
        settled_until = now // 1000 - _SETTLE_SECONDS
        hours = await self._find_due_hours(settled_until, now)
        errors = await self._roll_up_all(hours, self._roll_up_hour, now - _INSERT_MARGIN_MS)
        hours_done = await self._now()
        days = await self._rows(_DUE_DAYS, settled=settled_until, earliest=self._earliest_day(self._expiry_time(now)))
        errors += await self._roll_up_all(days, self._roll_up_day, hours_done)
        if hours or days:
            self.relax_slices()
        if errors:
            raise errors[0]
        return len(hours) + len(days)

    async def has_rolled_up(self, until: int) -> bool:
        """Return whether the rollups have the points of all tenants before the end of an hour, in unix seconds."""
        return not await self._find_due_hours(until, await self._now())

    def earliest_point(self, now: int) -> int:
        """Return the unix seconds before which a new point would be missing in rollups that outlive it, or 0."""
        earliest = self._earliest_hour(now)
        return earliest if earliest > self._earliest_new_hour(now) else 0

    async def _find_due_hours(self, settled: int, now: int) -> list[_Period]:
        expired_at = self._expiry_time(now)
        earliest = max(self._earliest_hour(expired_at), self._store.points_deleted_before(now // 1000))
        earliest_new = self._earliest_new_hour(expired_at)
        return await self._rows(_DUE_HOURS, settled=settled, earliest=earliest, earliest_new=earliest_new)

    async def _roll_up_all(
        self, periods: list[_Period], roll_up: Callable[[_Period, int], Awaitable[None]], seen_until: int
    ) -> list[StoreError]:
        """Summarize hours or days, and return the errors of those that failed. Raises StoreUnavailable."""
        errors: list[StoreError] = []
        for period in periods:
            try:
                await roll_up(period, seen_until)
            except StoreUnavailable:
                raise
            except StoreError as error:
                errors.append(error)
        return errors

    async def _roll_up_hour(self, hour: _Period, seen_until: int) -> None:
        parameters = {**hour, "since": hour["until"] - HOURS.seconds, "seen": seen_until}
        types, until = await self._read_types(hour), hour["until"] * 1000
        kinds = _histogram_kinds(types)
        tables = ["metric_numbers", *(f"metric_{kind.type}s" for kind in kinds)]
        # Summaries have no rollups, but queries need to know their writers too.
        await self._record_writers([*tables, "metric_summaries"] if "summary" in types else tables, **parameters)
        shared = await self._read_writers(**parameters)
        points = shared.points("metric_numbers", until)
        await self._write("metric_numbers_5m", numbers.roll_up_points(points), **parameters)
        await self._write("metric_numbers_1m", counter_minutes.roll_up_points(points), **parameters)
        await self._write("metric_numbers_1h", numbers.roll_up_tier(HOURS, FIVE_MINUTES), **parameters)
        for kind in kinds:
            points = shared.points(f"metric_{kind.type}s", until)
            await self._roll_up_histograms(kind, FIVE_MINUTES, points, shared, **parameters)
            await self._roll_up_histograms(kind, HOURS, FIVE_MINUTES, shared, **parameters)
        await self._execute(_PUBLISH, **parameters, seconds=HOURS.seconds)

    async def _roll_up_day(self, day: _Period, seen_until: int) -> None:
        parameters = {**day, "since": day["until"] - DAYS.seconds, "seen": seen_until}
        await self._write("metric_numbers_1d", numbers.roll_up_tier(DAYS, HOURS), **parameters)
        shared = await self._read_writers(**parameters)
        if shared.since:
            await self._execute(writers.RENEW, **parameters)
        for kind in _histogram_kinds(await self._read_types(day)):
            await self._roll_up_histograms(kind, DAYS, HOURS, shared, **parameters)
        await self._execute(_PUBLISH, **parameters, seconds=DAYS.seconds)

    async def _roll_up_histograms(
        self, kind: HistogramKind, tier: Tier, finer: Tier | str, shared: writers.Writers, **parameters: Any
    ) -> None:
        table = f"metric_{kind.type}s{tier.suffix}"
        await self._write(table, *roll_up_histograms(kind, tier, finer, shared.has_increments), **parameters)
        if await self._rows(f"SELECT 1 AS one {select_superseded(table)} LIMIT 1", **parameters):
            await self._execute(f"DELETE {select_superseded(self._store.layout.local_table(table))}", **parameters)
            await self._wait_for_replicas(table)

    async def _record_writers(self, tables: list[str], **parameters: Any) -> None:
        """Record the series that are shared in an hour."""
        for table in tables:
            new_series = writers.find_new_shared_series(table, parameters["until"] * 1000)
            if any(await self._run_in_slices(self._rows, f"{new_series} LIMIT 1", **parameters)):
                # Late points may have shown them. This comes first, because a second attempt would find nothing new.
                await self._execute(writers.REPEAT_LATER_HOURS, **parameters)
                await self._run_in_slices(self._execute, f"INSERT INTO metric_writers {new_series}", **parameters)
        await self._wait_for_replicas("metric_writers")

    async def _read_writers(self, **parameters: Any) -> writers.Writers:
        return writers.Writers({row["series"]: row["time"] for row in await self._rows(writers.KNOWN, **parameters)})

    async def _read_types(self, period: _Period) -> set[str]:
        """Return the types of metrics that a tenant has sent. Statements for others would take as long."""
        return {row["type"] for row in await self._rows(_TYPES, tenant=period["tenant"])}

    def _expiry_time(self, now: int) -> int:
        return expiry_time(self._store, now // 1000) * 1000

    def _earliest_hour(self, now: int) -> int:
        """Return the first end of an hour whose points do not expire during the work, in unix seconds."""
        by_age = now // 1000 - self._retention.points + 2 * HOURS.seconds
        return max(by_age, self._store.points_deleted_before(now // 1000))

    def _earliest_new_hour(self, now: int) -> int:
        return now // 1000 - self._retention.minutes + 2 * HOURS.seconds

    def _earliest_day(self, now: int) -> int:
        """Return the first end of a day whose hourly summaries do not expire during the work, in unix seconds."""
        return now // 1000 - self._retention.hours + DAYS.seconds - HOURS.seconds

    async def _write(self, table: str, *statements: str, **parameters: Any) -> None:
        for sql in statements:
            await self._run_in_slices(self._execute, sql, **parameters)  # replaces the rows of a failed attempt
        await self._wait_for_replicas(table)

    async def _wait_for_replicas(self, table: str) -> None:
        """Wait until the next rollup tier and the queries of users can read the new rows from any replica."""
        if not await self._store.queries.wait_for_replicas(table, _REPLICA_WAIT_SECONDS):
            raise StoreUnavailable(f"a replica of the table {table} lags")

    async def _now(self) -> int:
        now: int = (await self._rows(_NOW))[0]["now"]
        return now


def _histogram_kinds(types: set[str]) -> list[HistogramKind]:
    return [kind for kind in HISTOGRAM_KINDS if kind.type in types]
