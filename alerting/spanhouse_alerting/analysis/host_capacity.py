"""The built-in capacities: when the file systems and the memory of the hosts of agents are full."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple, TypeAlias

import numpy as np
import orjson
from anyio import to_thread
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS

from spanhouse_alerting.alert import Labels
from spanhouse_alerting.analysis import growth
from spanhouse_alerting.analysis.growth import Growth, find_growth, hours_until_full

Resource: TypeAlias = Literal["disk", "memory"]
_RESOURCES: Mapping[str, Resource] = {"system.filesystem.utilization": "disk", "system.memory.utilization": "memory"}
_SERIES_PER_QUERY = 2000
_MAX_REPORT_AGE = 10 * MINUTE_MS

# An agent has new series after each upgrade, so all queries group by its id.
_SERIES = """
SELECT series, agent, host, metric, attributes['mountpoint'] AS mountpoint
FROM (SELECT * FROM metric_series WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)}) AS s
INNER JOIN
(
    SELECT id, attributes['service.instance.id'] AS agent, attributes['host.name'] AS host
    FROM resources
    WHERE tenant = {tenant:String} AND service = 'spanhouse-agent' AND agent != ''
        AND cityHash64(agent) % {batches:UInt32} = {batch:UInt32}
) AS r ON r.id = s.resource_id
LIMIT 1 BY series
"""
_COUNT = (
    "SELECT uniq(series) AS n FROM metric_series WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
)
# HAVING leaves out the series that change too little to be full within the reach of a forecast.
_HISTORIES = f"""
SELECT agent, metric, mountpoint, groupArray(hour), groupArray(high), groupArray(low)
FROM
(
    SELECT series, intDiv(toUnixTimestamp(until) - {{since:Int64}}, 3600) - 1 AS hour, max AS high, min AS low
    FROM metric_numbers_1h
    WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
        AND until > toDateTime({{since:Int64}}, 'UTC') AND until <= toDateTime({{until:Int64}}, 'UTC')
        AND series IN (SELECT series FROM ({_SERIES})) AND count > 0 AND low >= 0 AND high <= 1
) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY agent, metric, mountpoint
HAVING 1 - max(high) <= {growth.REACH} * (max(high) - min(low))
"""
_SHARES = f"""
SELECT agent, metric, mountpoint, argMax(host, last), max(last).2
FROM
(
    SELECT series, max((ts, value)) AS last
    FROM metric_numbers
    WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND isFinite(value)
        AND ts BETWEEN fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
            AND fromUnixTimestamp64Milli({{until:Int64}}, 'UTC')
    GROUP BY series
) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY agent, metric, mountpoint
"""


class Space(NamedTuple):
    """A file system or the memory of a host. agent: its id."""

    agent: str
    resource: Resource
    mountpoint: str


@dataclass(frozen=True, slots=True)
class HostForecast:
    """When a file system or the memory of a host is full."""

    space: Space
    host: str
    seconds: int

    @property
    def labels(self) -> Labels:
        """The labels that the other built-in alerts of the host have too."""
        names = {"host": self.host or self.space.agent, "host_name": self.host, "mountpoint": self.space.mountpoint}
        return {"job": AGENT_JOB, "instance": self.space.agent} | {key: name for key, name in names.items() if name}


async def read_growths(reader: Reader, now: int) -> dict[Space, list[Growth]]:
    """Return what grows, according to the hourly rollups. Hosts are read in batches, which limits the memory."""
    until, metrics = now // HOUR_MS * 3600, list(_RESOURCES)
    since = until - growth.HISTORY_HOURS * 3600
    (count,) = await reader.rows(_COUNT, metrics=metrics)
    batches, growths = math.ceil(count["n"] / _SERIES_PER_QUERY), {}
    for batch in range(batches):
        lines = await reader.json_lines(
            _HISTORIES, metrics=metrics, since=since, until=until, batches=batches, batch=batch
        )
        growths.update(await to_thread.run_sync(_find_growths, lines))
    return growths


def _find_growths(lines: list[bytes]) -> dict[Space, list[Growth]]:
    by_space = {}
    for agent, metric, mountpoint, hours, maxima, minima in map(orjson.loads, lines):
        highs, lows = np.full((2, growth.HISTORY_HOURS), np.nan)
        # An hour can have several series, and revisions that are not merged yet.
        np.fmax.at(highs, hours, maxima)
        np.fmin.at(lows, hours, minima)
        if growths := find_growth(highs, lows):
            by_space[Space(agent, _RESOURCES[metric], mountpoint)] = growths
    return by_space


async def read_host_forecasts(reader: Reader, growths: Mapping[Space, list[Growth]], now: int) -> list[HostForecast]:
    """Continue growths from the last reports, and return the forecasts, earliest first."""
    if not growths:
        return []
    window: dict[str, int] = {"since": now - _MAX_REPORT_AGE, "until": now}
    lines = await reader.json_lines(_SHARES, settings=None, metrics=list(_RESOURCES), batches=1, batch=0, **window)

    def forecast() -> list[HostForecast]:
        forecasts = []
        for agent, metric, mountpoint, host, share in map(orjson.loads, lines):
            space = Space(agent, _RESOURCES[metric], mountpoint)
            if math.isfinite(hours := hours_until_full(growths.get(space, ()), share)):
                forecasts.append(HostForecast(space, host, round(hours * 3600)))
        return sorted(forecasts, key=lambda forecast: (forecast.seconds, forecast.space))

    return await to_thread.run_sync(forecast)
