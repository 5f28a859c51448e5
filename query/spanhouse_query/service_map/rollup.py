"""Queries for stored edges of the service map: by day and hour where these are up to date, otherwise by minute.

The valid versions of all minutes, hours and days are read first, and then exactly the rows of these versions. Replaced
versions are stored for another hour, so a new version does not change a result halfway (docs/adr/0008).
"""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from anyio import sleep, to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE, NO_EDGES
from spanhouse_calls.resource_rollups import RESOURCE_EDGES
from spanhouse_calls.rollup_tables import DAYS, DURATION_SUMS, HOURS, MINUTES, STORED_KEY, EdgeTier
from spanhouse_runtime.concurrently import run_all
from spanhouse_runtime.units import DAY_S, HOUR_NS, HOUR_S, SECOND_NS, ceil_div
from spanhouse_storage import StoreUnavailable

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.tiers import (
    DAY_TIER,
    HOUR_TIER,
    MINUTE_TIER,
    TIERS,
    Tier,
    TierPredicate,
    TierRange,
    conditions_by_tier,
    split_by_tier,
)
from spanhouse_query.store_access.time_range import TimeRange

_TABLES = {MINUTE_TIER: MINUTES, HOUR_TIER: HOURS, DAY_TIER: DAYS}
_VERSION_TABLES = [table.edges for table in _TABLES.values()]
# Versions of the edges in minutes, hours or days, with the start of these in unix seconds. `rows` counts the
# announced edges and the row that activates them.
type Units = NDArray[np.void]
_VERSION = np.dtype([("start", "<u4"), ("stamp", "<u8"), ("version", "<u8"), ("rows", "<u8")])
_NO_UNITS = np.empty(0, _VERSION)
# A page reads several ranges, most of them within this time from now. They share one statement for their versions.
_RECENT = 2 * HOUR_NS
# Seconds before each attempt to read edges. Versions may come from a replica that is ahead of the one with the edges.
_DELAYS = (0, 0.1, 0.5, 1.5)
_ALL_EDGES = "true"

_CURRENT = "(unit_start::UInt64, version) IN arrayZip({starts:Array(UInt64)}, {versions:Array(UInt64)})"
# The start of the first minute whose edges are not stored yet, and the time before which arrived spans are included.
PROGRESS_SQL = """
SELECT toUnixTimestamp(argMax(settled, version)) AS settled, max(version) AS last_step FROM edge_progress
"""


@dataclass(frozen=True, slots=True)
class EdgeQuery:
    """A query for stored edges of the service map.

    measures: names of the counts, latencies and example traces to read.
    start: SQL expression of `unit_start`, the start of the minute, hour or day. Rows with equal values are added up.
    step: length of a step in nanoseconds. Hours and days that belong to several steps are not used.
    where: SQL condition on the columns that identify an edge. parameters: parameter values for `where` and `start`.
    by_environment: whether each environment has its own rows.
    as_databases: whether a database that answers with spans of its own has its calls, besides that service.
    """

    measures: tuple[str, ...]
    start: str = "0"
    step: int | None = None
    where: str = _ALL_EDGES
    parameters: tuple[tuple[str, Any], ...] = ()
    by_environment: bool = False
    as_databases: bool = False

    def key(self, table: EdgeTier) -> str:
        """Return the columns in which the rows of the result differ, apart from their time."""
        if table is RESOURCE_EDGES:
            return ", ".join(EDGE)
        return ", ".join(name for name in STORED_KEY if self.by_environment or name != "environment")

    def sql(self, table: EdgeTier, within: str) -> str:
        """Return the SQL query for the edges that are stored by minute, by hour or by day.

        table: the table to read. within: SQL condition for the rows that are valid.
        """
        expressions = table.measures | DURATION_SUMS
        measures = "".join(f",\n    {expressions[name]} AS {name}" for name in self.measures)
        edge = self.key(table)
        return f"""
WITH toUnixTimestamp(e.{table.column}) AS unit_start
SELECT {self.start} AS start, {edge}, count() AS rows{measures}
FROM {table.edges} AS e
WHERE {within} AND {self.where}
GROUP BY start, {edge}
"""


def versions_sql(tier: Tier) -> str:
    """Return an SQL query for the versions of stored edges by minute, hour or day, with the columns of `Units`."""
    table = _TABLES[tier]
    return f"""
SELECT toUnixTimestamp({tier.name}), stamp, version, announced + 1 FROM {table.edges}
WHERE tenant = {{tenant:String}} AND {table.in_range} AND client = '' AND server = '' AND stamp > 0
"""


def _select_current(versions: Units) -> Units:
    """Select the valid version of each minute, hour or day, in order of time.

    This is the version with the greatest stamp and, among equal stamps, the greatest number.
    """
    rows = versions[np.lexsort((versions["version"], versions["stamp"], versions["start"]))]
    is_last = np.append(rows["start"][1:] != rows["start"][:-1], True)[: len(rows)]
    current: Units = rows[is_last]
    return current


def _select_ranges(units: Units, ranges: Iterable[TimeRange]) -> Units:
    is_selected = np.zeros(len(units), bool)
    for time_range in ranges:
        first, end = np.searchsorted(units["start"], (time_range.start // SECOND_NS, time_range.end // SECOND_NS))
        is_selected[first:end] = True
    return units[is_selected]


def _sum_stamps(units: Units, seconds: int) -> dict[int, int]:
    """Add up the stamps in each longer period. A sum tells whether the edges of the whole period are up to date."""
    starts, first = np.unique(units["start"] // seconds * seconds, return_index=True)
    sums = np.add.reduceat(units["stamp"], first) if len(first) else first
    return dict(zip(starts.tolist(), sums.tolist(), strict=True))


async def _read_versions(context: RequestContext, last_step: int | None, sql: str, **parameters: int) -> Units:
    async def read() -> Units:
        answer = await context.reader.raw(sql, output="RowBinary", settings=None, **parameters)
        return _select_current(np.frombuffer(answer, _VERSION))

    store = context.reader.store
    # The rollup stores the versions of minutes before its progress. A replica may receive them in the opposite order.
    version = last_step if store.write_count() is None and not store.layout.is_cluster else None
    return await context.cache.read((sql, *parameters.items()), read, tables=_VERSION_TABLES, version=version)


async def _read_units(context: RequestContext, window: TimeRange, last_step: int | None) -> dict[Tier, Units]:
    """Read which versions of the stored service map edges are valid in a time range."""
    recent = TimeRange(max(0, context.reader.now - _RECENT), context.reader.now + _RECENT).align(HOUR_NS)
    is_recent = recent.start <= window.start and window.end <= recent.end
    # A cluster does not cache versions.
    shared_range = recent if is_recent and not context.reader.store.layout.is_cluster else window

    async def fetch(tier: Tier) -> Units:
        since, until = shared_range.start // SECOND_NS, shared_range.end // SECOND_NS
        units = await _read_versions(context, last_step, versions_sql(tier), since=since, until=until)
        return _select_ranges(units, [window])

    tiers = [tier for tier in TIERS if ceil_div(window.start, tier.unit) < window.end // tier.unit]
    return dict(zip(tiers, await run_all([fetch(tier) for tier in tiers]), strict=True))


def _current_predicate(units: Mapping[Tier, Units]) -> TierPredicate:
    """Return a function that tells whether the edges of an hour or day include the latest version of its minutes."""
    minutes = _sum_stamps(units.get(MINUTE_TIER, _NO_UNITS), HOUR_S)
    hours = _sum_stamps(units.get(HOUR_TIER, _NO_UNITS), HOUR_S)
    days = _sum_stamps(units.get(DAY_TIER, _NO_UNITS), DAY_S)

    def is_current(tier: Tier, start: int) -> bool:
        second = start // SECOND_NS
        if tier is HOUR_TIER:
            return hours.get(second, 0) >= minutes.get(second, 0)
        # The minutes of an hour may be deleted already, and only the hour left.
        hours_of_day = range(second, second + DAY_S, HOUR_S)
        return days.get(second, 0) >= sum(max(minutes.get(hour, 0), hours.get(hour, 0)) for hour in hours_of_day)

    return is_current


async def read_table(reader: Reader, sql: str, **parameters: Any) -> EdgeTable:
    table = await to_thread.run_sync(EdgeTable.parse, await reader.raw(sql, output="Native", **parameters))
    reader.rows_read += int(table.counts["rows"].sum())
    return table


async def _read_announced(read: Callable[[], Awaitable[EdgeTable]], announced: int) -> EdgeTable:
    """Read edges until they were added up from the announced number of rows. Raises StoreUnavailable."""
    for delay in _DELAYS:
        await sleep(delay)
        table = await read()
        if table.counts["rows"].sum() >= announced:
            return table
    raise StoreUnavailable("stored edges of the service map are missing: a replica lags, or they were deleted")


async def read_rollup(
    context: RequestContext,
    window: TimeRange,
    query: EdgeQuery,
    can_use: TierPredicate,
    *,
    use_cache: bool,
    last_step: int | None = None,
) -> tuple[list[EdgeTable], list[TierRange]]:
    """Read the stored edges of the service map in a time range.

    Returns a table of edges for each resolution (minutes, hours, days), and the time ranges that were read from each.
    Their rows must pass `select_rows`. can_use: returns whether an hour or day may be read instead of its minutes.
    last_step: time of the last step of the rollup, if it was read. A server reuses the versions until the next one.
    """
    if context.reader.environment:
        query = replace(query, by_environment=True)
    current_units = await _read_units(context, window, last_step)
    is_current = _current_predicate(current_units)

    def is_usable(tier: Tier, start: int) -> bool:
        return can_use(tier, start) and is_current(tier, start)

    now, retention = context.reader.now, context.settings.retention
    ranges = split_by_tier(window, retention, now, step=query.step, usable=is_usable)

    async def read(tier: Tier, within: str, parameters: Mapping[str, int]) -> EdgeTable:
        tier_ranges = tuple(part.range for part in ranges if part.tier is tier)
        units = _select_ranges(current_units.get(tier, _NO_UNITS), tier_ranges)
        if not len(units):
            return NO_EDGES

        async def read_once() -> EdgeTable:
            return await read_table(
                context.reader,
                query.sql(_TABLES[tier], f"tenant = {{tenant:String}} AND {within} AND {_CURRENT}"),
                **parameters,
                **{name: list(value) if isinstance(value, tuple) else value for name, value in query.parameters},
                starts=units["start"].tolist(),
                versions=units["version"].tolist(),
            )

        async def load() -> EdgeTable:
            return await _read_announced(read_once, int(units["rows"].sum()) if query.where == _ALL_EDGES else 0)

        # Versions only grow, so their sum changes with each of them.
        version = int(units["version"].sum()) if use_cache else None
        # Ranges that differ only in times without edges have the same result.
        key = "edges", tier.name, tuple(units["start"].tolist()), query
        return await context.cache.read(key, load, version=version)

    conditions = conditions_by_tier(ranges)
    tables = await run_all([read(tier, condition.sql, condition.parameters) for tier, condition in conditions.items()])
    return tables, ranges
