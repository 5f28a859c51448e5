"""The built-in capacities: when the file systems and the memory of hosts are full."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple

import numpy as np
import orjson
from anyio import to_thread
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS, ceil_div
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL

from spanhouse_alerting.analysis import growth
from spanhouse_alerting.analysis.growth import Growth, find_growth, hours_until_full
from spanhouse_alerting.analysis.senders import IDENTITY, has_no_agent
from spanhouse_alerting.host_metrics import HOST_METRICS, sources_of
from spanhouse_alerting.records.alert import Labels

type Resource = Literal["disk", "memory"]
_SHARE_METRICS = ["system.filesystem.utilization", "system.memory.utilization"]
_FREE = sources_of("disk_free") + sources_of("memory_free")
_TOTAL = sources_of("disk_total") + sources_of("memory_total")
AMOUNT_METRICS = sorted({source.metric for source in _FREE + _TOTAL})
_MEMORY_PARTS = {name: source for name, source in HOST_METRICS["opentelemetry"].items() if name.startswith("memory_")}
_METRICS = sorted({*_SHARE_METRICS, *AMOUNT_METRICS, *(source.metric for source in _MEMORY_PARTS.values())})
_SERIES_PER_QUERY = 2000
_MAX_REPORT_AGE = 10 * MINUTE_MS


def _used_share(value: str, opposite: str, mean: str) -> str:
    """Return SQL for the used share of a space, from the most exact of its series. opposite: the value of free ones."""
    used = f"sumIf({value}, is_memory_used)"
    return f"""multiIf(
        max(is_memory_share), maxIf({value}, is_memory_share),
        max(is_memory_used) AND max(is_memory_limit), {used} / maxIf({mean}, is_memory_limit),
        max(is_memory_used) AND max(is_memory_available), {used} / ({used} + maxIf({opposite}, is_memory_available)),
        1 - sumIf({opposite}, is_free) / sumIf({mean}, is_total))"""


# Agents report shares, and other senders amounts. Series end with an upgrade, so all queries group by `space`.
_SERIES = f"""
WITH {IDENTITY}, sender = '{AGENT_JOB}' AS is_agent, if(is_agent, origin['service.instance.id'], machine) AS node
SELECT
    series, instance, origin['host.name'] AS host, environment, is_agent,
    {" OR ".join(source.sql for source in _FREE)} AS is_free,
    {" OR ".join(source.sql for source in _TOTAL)} AS is_total,
    {", ".join(f"{source.sql} AS is_{name}" for name, source in _MEMORY_PARTS.items())},
    (
        node,
        if(position(metric, 'memory') > 0, 'memory', 'disk'),
        greatest(labels['mountpoint'], labels['system.filesystem.mountpoint']),
        if(sender = 'unknown_service', '', sender),
        toString(target)
    ) AS space
FROM
(
    SELECT series, metric, resource_id, scope_name, service AS resource_service, attributes AS labels
    FROM metric_series WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
) AS s
LEFT JOIN
(
    SELECT id, attributes AS origin, {ENVIRONMENT_SQL} AS environment FROM resources WHERE tenant = {{tenant:String}}
) AS r ON r.id = s.resource_id
WHERE node != '' AND cityHash64(node) % {{batches:UInt32}} = {{batch:UInt32}}
    AND if(is_agent, metric IN {_SHARE_METRICS}, is_free OR is_total OR is_memory_share OR is_memory_limit
        OR is_memory_available)
    AND (is_agent OR if(position(metric, 'memory') > 0, {has_no_agent("memory")}, {has_no_agent("disk")}))
LIMIT 1 BY series
"""
_COUNT = f"""
SELECT uniq(series) AS n FROM metric_series
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
    AND (service = '{AGENT_JOB}') = (metric IN {_SHARE_METRICS})
"""
# The last HAVING leaves out the series that change too little to be full within the reach of a forecast.
_HISTORIES = f"""
SELECT space, groupArray(hour), groupArray(high), groupArray(low)
FROM
(
    SELECT
        space, hour, if(any(is_agent), max(highest), {_used_share("highest", "lowest", "mean")}) AS high,
        if(any(is_agent), min(lowest), greatest(0, {_used_share("lowest", "highest", "mean")})) AS low
    FROM
    (
        SELECT
            series, intDiv(toUnixTimestamp(until) - {{since:Int64}}, 3600) - 1 AS hour,
            max AS highest, min AS lowest, sum / count AS mean
        FROM metric_numbers_1h FINAL
        WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
            AND until > toDateTime({{since:Int64}}, 'UTC') AND until <= toDateTime({{until:Int64}}, 'UTC')
            AND series IN (SELECT series FROM ({_SERIES})) AND count > 0 AND min >= 0
    ) AS p
    INNER JOIN ({_SERIES}) AS a USING series
    GROUP BY space, instance, hour
    HAVING max(is_agent OR is_free OR is_memory_share) AND high BETWEEN 0 AND 1
)
GROUP BY space
HAVING 1 - max(high) < {growth.REACH} * (max(high) - min(low))
"""
_SHARES = f"""
SELECT space, argMax(name, at), argMax(host_environment, at), argMax(share, at)
FROM
(
    SELECT
        space, any(host) AS name, max(environment) AS host_environment, max(last).1 AS at,
        if(any(is_agent), max(last).2, {_used_share("last.2", "last.2", "last.2")}) AS share
    FROM
    (
        SELECT series, max((ts, value)) AS last
        FROM metric_numbers
        WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND isFinite(value)
            AND ts BETWEEN toDateTime({{since:Int64}}, 'UTC') AND toDateTime({{until:Int64}}, 'UTC')
        GROUP BY series
    ) AS p
    INNER JOIN ({_SERIES}) AS a USING series
    GROUP BY space, instance
    HAVING max(is_agent OR is_free OR is_memory_share) AND isFinite(share)
)
GROUP BY space
"""


class Space(NamedTuple):
    """A file system or the memory of a host."""

    instance: str  # the id of an agent, the address of a target, or a host name
    resource: Resource
    mountpoint: str
    job: str
    target: str  # the labels of a scraped series


@dataclass(frozen=True, slots=True)
class HostForecast:
    """When a file system or the memory of a host is full."""

    space: Space
    host: str
    environment: str
    seconds: int

    @property
    def labels(self) -> Labels:
        """The labels that the other built-in alerts of the host have too."""
        space = self.space
        names = {
            "job": space.job,
            "instance": space.instance,
            "host": self.host or space.instance,
            "host_name": self.host,
            "mountpoint": space.mountpoint,
            "environment": self.environment,
        }
        return {key: name for key, name in names.items() if name}


async def read_growths(reader: Reader, now: int) -> dict[Space, list[Growth]]:
    """Return what grows, according to the hourly rollups. Hosts are read in batches, which limits the memory."""
    until = now // HOUR_MS * 3600
    since = until - growth.HISTORY_HOURS * 3600
    (count,) = await reader.rows(_COUNT, metrics=_METRICS)
    batches, growths = math.ceil(count["n"] / _SERIES_PER_QUERY), {}
    for batch in range(batches):
        lines = await reader.json_lines(
            _HISTORIES, metrics=_METRICS, since=since, until=until, batches=batches, batch=batch
        )
        growths.update(await to_thread.run_sync(_find_growths, lines))
    return growths


def _find_growths(lines: list[bytes]) -> dict[Space, list[Growth]]:
    by_space = {}
    for names, hours, maxima, minima in map(orjson.loads, lines):
        highs, lows = np.full((2, growth.HISTORY_HOURS), np.nan)
        # An hour can have several series.
        np.fmax.at(highs, hours, maxima)
        np.fmin.at(lows, hours, minima)
        if growths := find_growth(highs, lows):
            by_space[Space(*names)] = growths
    return by_space


async def read_host_forecasts(reader: Reader, growths: Mapping[Space, list[Growth]], now: int) -> list[HostForecast]:
    """Continue growths from the last reports, and return the forecasts, earliest first."""
    if not growths:
        return []
    window: dict[str, int] = {"since": (now - _MAX_REPORT_AGE) // 1000, "until": ceil_div(now, 1000)}
    lines = await reader.json_lines(_SHARES, settings=None, metrics=_METRICS, batches=1, batch=0, **window)

    def forecast() -> list[HostForecast]:
        forecasts = []
        for names, host, environment, share in map(orjson.loads, lines):
            space = Space(*names)
            if math.isfinite(hours := hours_until_full(growths.get(space, ()), share)):
                forecasts.append(HostForecast(space, host, environment, round(hours * 3600)))
        # Targets that share an address get one series, with the earliest forecast.
        earliest: dict[Space, HostForecast] = {}
        for item in sorted(forecasts, key=lambda item: (item.seconds, item.space)):
            earliest.setdefault(item.space._replace(target=""), item)
        return list(earliest.values())

    return await to_thread.run_sync(forecast)
