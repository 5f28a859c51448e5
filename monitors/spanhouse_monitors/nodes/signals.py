"""Queries for the points from which the health of hosts is derived."""

from collections import defaultdict
from dataclasses import dataclass

import orjson
from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS

WINDOW = 5 * 60_000
_CPU, _MEMORY, _DISK = "system.cpu.utilization", "system.memory.utilization", "system.filesystem.utilization"
_PACKETS, _ERRORS = "system.network.packets", "system.network.errors"

_SERIES = """
SELECT series, metric, attributes, agent
FROM (SELECT * FROM metric_series WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)}) AS s
INNER JOIN
(
    SELECT id, attributes['service.instance.id'] AS agent
    FROM resources
    WHERE tenant = {tenant:String} AND service = 'spanhouse-agent' AND {agent:String} IN ('', agent)
) AS r ON r.id = s.resource_id
LIMIT 1 BY series
"""
_POINTS = """
FROM metric_numbers
WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)}
    AND ts > fromUnixTimestamp64Milli({since:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')
"""
# DISTINCT, because a point that was delivered twice is stored twice.
_TOTALS = f"""
SELECT agent, metric, attributes['mountpoint'] AS mountpoint, sum(total), sum(points)
FROM
(
    SELECT series, sum(value) AS total, count() AS points
    FROM (SELECT DISTINCT series, ts, value {_POINTS} AND isFinite(value))
    GROUP BY series
) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY agent, metric, mountpoint
"""
_PEER_RESULTS = f"""
SELECT agent, attributes['peer.id'] AS peer, max(result).1, max(result).2
FROM
(
    SELECT series, max((toUnixTimestamp64Milli(ts), if(isNaN(value), -1, value > 0))) AS result {_POINTS}
    GROUP BY series
) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY agent, peer
ORDER BY agent, peer
"""
_PEER_DURATIONS = f"""
SELECT agent, attributes['peer.id'] AS peer, max(result).2
FROM (SELECT series, max((ts, value)) AS result {_POINTS} AND isFinite(value) GROUP BY series) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY agent, peer
"""
_HISTORY = f"""
SELECT minute, metric, max(mean)
FROM
(
    SELECT toUnixTimestamp(toStartOfMinute(ts)) * 1000 AS minute, metric, avg(value) AS mean
    FROM
    (
        SELECT DISTINCT metric, series, ts, value {_POINTS}
            AND isFinite(value) AND series IN (SELECT series FROM ({_SERIES}))
    )
    GROUP BY minute, metric, series
)
GROUP BY minute, metric
ORDER BY minute
"""

type PeerResults = dict[tuple[str, str], tuple[int, bool | None]]
"""Time and outcome of the last check, by the ids of the watcher and of the watched agent. None is unknown."""


@dataclass(slots=True)
class Usage:
    """Mean used shares of a node, and its packets in the same time. disk, mountpoint: the fullest file system."""

    cpu: float | None = None
    memory: float | None = None
    disk: float | None = None
    mountpoint: str = ""
    packets: float = 0
    packet_errors: float = 0


async def read_usage(reader: Reader, now: int) -> dict[str, Usage]:
    """Return the usage in the last five minutes, by the id of the agent."""
    metrics = [_CPU, _MEMORY, _DISK, _PACKETS, _ERRORS]
    lines = await reader.json_lines(_TOTALS, metrics=metrics, agent="", since=now - WINDOW, until=now)
    return await to_thread.run_sync(_parse_usages, lines)


def _parse_usages(lines: list[bytes]) -> dict[str, Usage]:
    usages: defaultdict[str, Usage] = defaultdict(Usage)
    for agent_id, metric, mountpoint, total, points in map(orjson.loads, lines):
        if total is not None:  # JSON has no number for a sum that overflows
            _record(usages[agent_id], metric, total if metric in (_PACKETS, _ERRORS) else total / points, mountpoint)
    return dict(usages)


async def read_history(reader: Reader, agent_id: str, now: int) -> dict[int, Usage]:
    """Return the usage of a node in each minute of the last hour that has points, oldest first."""
    since = now // MINUTE_MS * MINUTE_MS - HOUR_MS - 1
    lines = await reader.json_lines(_HISTORY, metrics=[_CPU, _MEMORY, _DISK], agent=agent_id, since=since, until=now)
    usages: defaultdict[int, Usage] = defaultdict(Usage)
    for minute, metric, mean in map(orjson.loads, lines):
        _record(usages[minute], metric, mean)
    return dict(usages)


async def read_peer_results(reader: Reader, now: int, window: int) -> PeerResults:
    """Return the last result of each watcher for each node that it has checked in a window before now."""
    metrics = ["probe.peer.success"]
    lines = await reader.json_lines(_PEER_RESULTS, metrics=metrics, agent="", since=now - window, until=now)
    rows = map(orjson.loads, lines)
    return {(watcher, peer): (at, None if outcome < 0 else bool(outcome)) for watcher, peer, at, outcome in rows}


async def read_peer_durations(reader: Reader, now: int, window: int) -> dict[tuple[str, str], float]:
    """Return how many seconds the checks of `read_peer_results` took."""
    metrics = ["probe.peer.duration"]
    lines = await reader.json_lines(_PEER_DURATIONS, metrics=metrics, agent="", since=now - window, until=now)
    return {(watcher, peer): seconds for watcher, peer, seconds in map(orjson.loads, lines)}


def _record(usage: Usage, metric: str, value: float, mountpoint: str = "") -> None:
    if metric == _CPU:
        usage.cpu = value
    elif metric == _MEMORY:
        usage.memory = value
    elif metric == _PACKETS:
        usage.packets = value
    elif metric == _ERRORS:
        usage.packet_errors = value
    elif usage.disk is None or (value, mountpoint) > (usage.disk, usage.mountpoint):
        usage.disk, usage.mountpoint = value, mountpoint
