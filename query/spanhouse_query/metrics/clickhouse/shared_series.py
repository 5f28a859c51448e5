"""Finds the selected series that several processes write (`spanhouse_storage.writers`).

The rollup records these. In the hours that it has not reached, the points decide. Few series need that: deltas, and
those that got a new start time in these hours.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace

from anyio import to_thread
from spanhouse_runtime.units import HOUR_MS, MILLISECOND_NS, MINUTE_NS
from spanhouse_storage.writers.merged_points import in_range_sql
from spanhouse_storage.writers.overlaps import overlapping_lives_sql, simultaneous_points_sql

from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS, points_from
from spanhouse_query.metrics.clickhouse.shared_resources import find_shared_resources
from spanhouse_query.metrics.clickhouse.tier_coverage import rolled_up_until
from spanhouse_query.metrics.series.metric import POINT_TABLES, Metric
from spanhouse_query.metrics.series.source import Selection, Series
from spanhouse_query.store_access.reader import Reader

_OF_METRICS = "tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
_KNOWN = f"""
SELECT series, true AS is_shared, min(since) AS time FROM metric_writers WHERE {_OF_METRICS} GROUP BY series
UNION ALL
SELECT series, false, toUnixTimestamp64Milli(greatest(max(last_start), min(first_seen))) FROM metric_series
WHERE {_OF_METRICS} AND {HAS_POINTS} GROUP BY series HAVING min(first_start) != max(last_start)
"""


@dataclass(frozen=True, slots=True)
class _Known:
    """shared_since: as recorded. suspects: the series with a new start time that no rollup has examined."""

    shared_since: Mapping[int, int]
    suspects: frozenset[int]


async def mark_shared(
    reader: Reader, selection: Selection, start: int, end: int, version: Hashable = None
) -> Selection:
    """Do `set_shared_since`, and warn of the series whose writers cannot be told apart."""
    await _warn_of_unknown_writers(reader, selection, end)
    return await set_shared_since(reader, selection, start, end, version)


async def set_shared_since(reader: Reader, selection: Selection, start: int, end: int, version: Hashable) -> Selection:
    """Set `shared_since` in the series that need it between two times in unix milliseconds.

    version: changes whenever one of their metrics gets a series or a start time, if the caller knows that.
    """
    kinds = [kind for kind in await _list_kinds(selection) if kind[0].metric.type != "gauge"]
    if not kinds:
        return selection
    metrics = sorted({series.metric.name for kind in kinds for series in kind})
    known = await _read_known(reader, metrics, points_from(reader, start) // HOUR_MS * HOUR_MS, version)
    suspects = defaultdict[Metric, set[int]](set)
    for kind in kinds:
        if kind[0].metric.is_delta or known.suspects:
            for series in kind:
                ids = series.ids if series.metric.is_delta else known.suspects.intersection(series.ids)
                suspects[series.metric].update(ids)
    since = dict(known.shared_since)
    for metric, own_ids in suspects.items():
        if unrecorded := own_ids - since.keys():
            since |= await _find_in_points(reader, metric, unrecorded, start, end)
    return replace(selection, series=[_mark(series, since) for series in selection.series]) if since else selection


def describe_shared(metric: str, consequence: str) -> str:
    return (
        f"Several processes have the resource of {metric}, {consequence}. Give each the resource attribute "
        "service.instance.id."
    )


async def _find_in_points(reader: Reader, metric: Metric, ids: Collection[int], start: int, end: int) -> dict[int, int]:
    """Return the series that are shared in the part of a time range which is not rolled up."""
    after = await rolled_up_until(reader, HOUR_MS, start // HOUR_MS * HOUR_MS, _latest(reader))
    if after >= end:
        return {}
    table, of_series = POINT_TABLES[metric.type], f"{_OF_METRICS} AND series IN {{ids:Array(UInt64)}}"
    if metric.is_delta:
        sql = simultaneous_points_sql(table, f"{of_series} AND {in_range_sql(max(after, start), end)}")
    else:
        condition = f"{of_series} AND {in_range_sql(after - HOUR_MS, end + HOUR_MS)}"
        sql = overlapping_lives_sql(table, condition, "false" if metric.is_level else "true")
    return {
        row["series"]: max(after, row["since"]) for row in await reader.rows(sql, metrics=[metric.name], ids=list(ids))
    }


async def _warn_of_unknown_writers(reader: Reader, selection: Selection, end: int) -> None:
    kinds = [kind for kind in await _list_kinds(selection) if kind[0].metric.type == "gauge" or kind[0].metric.is_delta]
    if not kinds or not (shared := (await find_shared_resources(reader, end)).series):
        return
    for metric in {series.metric for kind in kinds for series in kind if not shared.isdisjoint(series.ids)}:
        consequence = "so their equal deltas count once" if metric.is_delta else "so their values replace each other"
        reader.warn(describe_shared(metric.name, consequence))


async def _list_kinds(selection: Selection) -> Sequence[Sequence[Series]]:
    return (await to_thread.run_sync(selection.layout, None)).kinds


async def _read_known(reader: Reader, metrics: Sequence[str], since: int, version: Hashable) -> _Known:
    async def load() -> _Known:
        rows = await reader.rows(_KNOWN, metrics=metrics, points_from=since)
        restarts = {row["series"]: row["time"] for row in rows if not row["is_shared"]}
        examined = await rolled_up_until(reader, HOUR_MS, 0, _latest(reader)) - HOUR_MS if restarts else 0
        return _Known(
            {row["series"]: row["time"] for row in rows if row["is_shared"]},
            frozenset(series for series, time in restarts.items() if time >= examined),
        )

    if version is not None:
        version = version, reader.store.write_count("metric_writers"), reader.now // MINUTE_NS
    key = "shared series", tuple(metrics), since
    return await reader.cache.read(key, load, tables=("metric_series", "metric_writers"), version=version)


def _latest(reader: Reader) -> int:
    return reader.now // MILLISECOND_NS + HOUR_MS


def _mark(series: Series, since: Mapping[int, int]) -> Series:
    own = {series_id: since[series_id] for series_id in series.ids if series_id in since}
    return replace(series, shared_since=own) if own else series
