"""Finds the resources that several processes have. Their gauges and equal deltas cannot be told apart.

A few series of each resource are examined. If one of them has several writers, the others have too. Without start
times, the rhythm shows them: points at 0, 4, 10, 14, 20 and 24 seconds are those of two writers, each at 10 seconds.
"""

from dataclasses import dataclass

from spanhouse_runtime.units import HOUR_MS, MILLISECOND_NS, MINUTE_MS, SECOND_NS, round_up
from spanhouse_storage.semantics.metric_units import UNTRANSLATED
from spanhouse_storage.writers.merged_points import in_range_sql
from spanhouse_storage.writers.overlaps import overlapping_lives_sql

from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS
from spanhouse_query.store_access.reader import Reader

_MAX_AGE = 30 * SECOND_NS
_ROUNDING = 10 * MINUTE_MS
_RECENT = f"FROM metric_series WHERE tenant = {{tenant:String}} AND {HAS_POINTS}"
_SAMPLE = f"""
SELECT any(metric) AS name, series, any(resource_id) AS resource, any(monotonic) AS is_counter,
    min(first_start) != max(last_start) AS has_lives
{_RECENT} AND unit NOT IN {UNTRANSLATED} AND type IN ('gauge', 'sum') AND resource_id IN (
    SELECT id FROM resources
    WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Milli({{points_from:Int64}} - {HOUR_MS}, 'UTC')
        AND attributes['service.instance.id'] = '')
GROUP BY series
LIMIT 5 BY resource, has_lives, is_counter LIMIT 5000
"""
_POINTS = "tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {%s:Array(UInt64)} AND %s"
_TIMES = "arraySlice(arraySort(groupArray(at)), -40)"
# How much the time from one point to its n-th successor varies. Jitter does not shrink with n, but a rhythm does.
_SPREADS = f"""arrayMap(n -> arrayReduce('stddevPop', arrayMap((later, earlier) -> later - earlier,
    arraySlice({_TIMES}, n + 1), arraySlice({_TIMES}, 1, -n))), range(1, least(9, intDiv(count(), 4) + 1)))"""
# Times that are cut to whole seconds have a rhythm of their own.
_IS_INTERLEAVED = f"""({_SPREADS} AS spreads)[1] > if(max(modulo(at, 1000)) = 0, 1000, 20)
    AND arrayMin(spreads) < spreads[1] / 10"""
# A sender repeats a request now and then, but not most of them.
_REPEATED = f"""
SELECT series FROM (
    SELECT series, toUnixTimestamp64Milli(ts) AS at, count() > 1 AS is_repeated, min(value) != max(value) AS differs
    FROM metric_numbers WHERE %s AND isFinite(value) GROUP BY series, ts)
GROUP BY series HAVING max(differs) OR sum(is_repeated) > greatest(2, count() / 2) OR {_IS_INTERLEAVED}
"""
_SERIES = f"""
SELECT resource_id, any(service) AS name, groupUniqArrayIf(series, type = 'gauge' OR temporality = 'delta') AS ids
{_RECENT} AND resource_id IN (
    SELECT resource_id {_RECENT} AND series IN (
        SELECT series FROM metric_writers WHERE tenant = {{tenant:String}}
        UNION ALL %s UNION ALL SELECT series FROM (%s)))
GROUP BY resource_id
"""


@dataclass(frozen=True, slots=True)
class SharedResources:
    """services: those with a shared resource. series: the IDs of the gauges and deltas of such resources."""

    services: frozenset[str]
    series: frozenset[int]


async def find_shared_resources(reader: Reader, end: int) -> SharedResources:
    """Return what the hour before a time in unix milliseconds shows. The result may be half a minute old."""
    until = round_up(min(end, reader.now // MILLISECOND_NS), _ROUNDING)
    version = reader.now // _MAX_AGE
    return await reader.cache.read(("shared resources", until), lambda: _load(reader, until), version=version)


async def _load(reader: Reader, until: int) -> SharedResources:
    after = max(0, until - HOUR_MS - _ROUNDING)
    if not (sample := await reader.rows(_SAMPLE, points_from=after)):
        return SharedResources(frozenset(), frozenset())
    lives, others = (_POINTS % (name, in_range_sql(after, until)) for name in ("restarted", "others"))
    overlaps = overlapping_lives_sql("metric_numbers", lives, "series IN {counters:Array(UInt64)}")
    rows = await reader.rows(
        _SERIES % (_REPEATED % others, overlaps),
        points_from=after,
        metrics=sorted({row["name"] for row in sample}),
        restarted=[row["series"] for row in sample if row["has_lives"]],
        others=[row["series"] for row in sample if not row["has_lives"]],
        counters=[row["series"] for row in sample if row["is_counter"]],
    )
    return SharedResources(
        frozenset(row["name"] for row in rows), frozenset(each for row in rows for each in row["ids"])
    )
