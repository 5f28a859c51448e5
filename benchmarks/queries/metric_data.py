"""Generate a day of a counter with many series and a point every 15 seconds, in a store and as OpenMetrics text.

Rolling up takes most of the time. So only the first thousand series are rolled up, and each further thousand has the
same points and a copy of these rollups. Equal series are too far apart in the tables to improve their compression.
"""

from __future__ import annotations

import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_runtime.concurrently import run_all
from spanhouse_storage import QueryLimits, Store

TENANT = "default"
METRIC = "shop.requests"
PROMETHEUS_NAME = "shop_requests_total"
_INTERVAL = 15
_POINTS_PER_SERIES = 86_400 // _INTERVAL
_SERVICES = 50
_ORIGINALS = 1000
_ROLLUPS = ("metric_numbers_1m", "metric_numbers_5m", "metric_numbers_1h", "metric_numbers_1d")
_LIMITS = QueryLimits(seconds=1200, threads=1)

# Each thousand of series has its own range of ids.
_ID = f"intDiv(number, {_ORIGINALS}) * {{id_range:UInt64}} + cityHash64(number % {_ORIGINALS}) % {{id_range:UInt64}}"
# The value of point `k` of series `s` rises by 2 or 4, and is reset twice a day.
_HASH_BIT = f"cityHash64(s % {_ORIGINALS}, k) % 2"
_OFFSET_MS = 10  # between the points of consecutive series

_INSERT_SERIES = f"""
INSERT INTO metric_series
SELECT {{tenant:String}}, {{metric:String}}, {_ID}, 'sum', '', 'Requests.', 'cumulative', true,
    'service-' || toString(number % {_SERVICES}), cityHash64('resource', number % {_SERVICES}), 'bench',
    map('instance', toString(number), 'http.route', '/route/' || toString(number % 20)), 'ss',
    toDateTime64({{begin:Int64}}, 3, 'UTC'), toDateTime64({{begin:Int64}} + 86400, 3, 'UTC') AS last_seen, last_seen,
    0, 0
FROM numbers({{series:UInt64}})
"""
_INSERT_RESOURCES = """
INSERT INTO resources (tenant, id, service, attributes, attribute_types, first_seen, last_seen)
SELECT {tenant:String}, cityHash64('resource', number), 'service-' || toString(number),
    map('service.name', 'service-' || toString(number)), 's',
    toDateTime64({begin:Int64}, 3, 'UTC'), toDateTime64({begin:Int64} + 86400, 3, 'UTC')
FROM numbers({services:UInt32})
"""
# The points of an hour, in the order of the table.
_INSERT_POINTS = f"""
INSERT INTO metric_numbers (tenant, metric, series, ts, started, value, integer, flags)
WITH
    ({{begin:Int64}} + k * {_INTERVAL}) * 1000 + s % {_ORIGINALS} * {_OFFSET_MS} AS at,
    3 * (k % 2880) + {_HASH_BIT} AS v
SELECT toLowCardinality({{tenant:String}}), toLowCardinality({{metric:String}}), id,
    fromUnixTimestamp64Milli(at, 'UTC'), toDateTime64({{begin:Int64}} - 3600, 3, 'UTC'), v, v, 0
FROM (SELECT number AS s, {_ID} AS id FROM numbers({{series:UInt64}}) ORDER BY id)
ARRAY JOIN range({{hour:UInt32}} * {3600 // _INTERVAL}, ({{hour:UInt32}} + 1) * {3600 // _INTERVAL}) AS k
"""
# The parts do not overlap, so a merge would only concatenate them.
_PREVENT_MERGES = "ALTER TABLE metric_numbers MODIFY SETTING max_bytes_to_merge_at_max_space_in_pool = 0"
_COPY_ROLLUPS = """
INSERT INTO {table}
SELECT * REPLACE (series + {{copy:UInt64}} * {{id_range:UInt64}} AS series)
FROM (SELECT * FROM {table} WHERE series < {{id_range:UInt64}})
"""
# The part of each value that depends on a hash.
_SELECT_HASH_BITS = f"""
SELECT {_HASH_BIT} AS bit FROM (
    SELECT intDiv(number, {_POINTS_PER_SERIES}) AS s, number % {_POINTS_PER_SERIES} AS k
    FROM numbers({{series:UInt64}} * {_POINTS_PER_SERIES}))
"""
# As if all points had arrived at the end of the day. The rollup would repeat hours with later arrivals.
_INSERT_ARRIVALS = """
INSERT INTO metric_arrivals
SELECT {tenant:String}, toDateTime({begin:Int64} + number * 3600, 'UTC'), toDateTime64({begin:Int64} + 86400, 3, 'UTC')
FROM numbers(25)
"""


@dataclass(frozen=True, slots=True)
class MetricDay:
    """A past day with generated points. start: unix seconds."""

    series: int
    start: int

    @property
    def end(self) -> int:
        return self.start + 86_400


async def prepare_day(store: Store, series: int) -> MetricDay:
    """Return the day that the store contains, or generate one with rollups. `series` is rounded up to a thousand."""
    copies = -(-series // _ORIGINALS)
    series = copies * _ORIGINALS
    (row,) = store.rows("SELECT count() AS points, toUnixTimestamp(min(ts)) AS first FROM metric_numbers")
    if row["points"]:
        if row["points"] != series * _POINTS_PER_SERIES:
            raise SystemExit(f"the store contains {row['points']} points of another data set; use another directory")
        return MetricDay(series, row["first"] // 86_400 * 86_400)
    day = MetricDay(series, int(time.time()) // 86_400 * 86_400 - 86_400)
    parameters = {"tenant": TENANT, "metric": METRIC, "begin": day.start, "id_range": (2**64 - 1) // copies}
    store.command(_PREVENT_MERGES)
    store.command(_INSERT_SERIES, {**parameters, "series": series})
    store.command(_INSERT_RESOURCES, {**parameters, "services": _SERVICES})
    store.command(_INSERT_ARRIVALS, parameters)
    await _insert_points(store, {**parameters, "series": _ORIGINALS})
    await MetricRollup(store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry())).step()
    for table in _ROLLUPS:
        for copy in range(1, copies):
            store.command(_COPY_ROLLUPS.format(table=table), {**parameters, "copy": copy})
        store.command(f"OPTIMIZE TABLE {table} FINAL")
    if copies > 1:
        store.command("TRUNCATE TABLE metric_numbers")
        await _insert_points(store, {**parameters, "series": series})
    return day


async def _insert_points(store: Store, parameters: dict[str, Any]) -> None:
    async def insert(hours: range) -> None:
        for hour in hours:
            await store.queries.execute(_INSERT_POINTS, {**parameters, "hour": hour}, limits=_LIMITS)

    await run_all([insert(range(12)), insert(range(12, 24))])


def write_openmetrics(store: Store, day: MetricDay, series: int, path: Path) -> int:
    """Write the first series of a day as OpenMetrics text, and return the number of samples."""
    rows: list[dict[str, Any]] = store.rows(_SELECT_HASH_BITS, {"series": series})
    with path.open("w", encoding="utf-8") as file:
        file.write(f"# TYPE {PROMETHEUS_NAME.removesuffix('_total')} counter\n")
        for s in range(series):
            labels = f'{{instance="{s}",http_route="/route/{s % 20}",job="service-{s % _SERVICES}"}}'
            for k in range(_POINTS_PER_SERIES):
                value = 3 * (k % 2880) + rows[s * _POINTS_PER_SERIES + k]["bit"]
                timestamp = day.start + k * _INTERVAL + s % _ORIGINALS * _OFFSET_MS / 1000
                file.write(f"{PROMETHEUS_NAME}{labels} {value} {timestamp:.3f}\n")
        file.write("# EOF\n")
    return len(rows)
