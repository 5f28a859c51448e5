"""Reading of the past of checks, from the rollup tiers of metrics where they exist."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
import orjson
from numpy.typing import NDArray
from spanhouse_query.interface.metric_sources import TierSlice, split_by_tier
from spanhouse_query.interface.series import Steps
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import DAY_MS, MINUTE_MS

from spanhouse_monitors.agreement.minutes import RECORDED_STATES
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import State

type Values = NDArray[np.float64]
type Starts = Mapping[str, int]
"""The times from which results count, for those checks that have the name of a deleted one."""

TIMELINE_STEP = 30 * MINUTE_MS
_MAX_AGE = 30_000

_SERIES = """
SELECT series, metric, attributes,
    {starts:Array(Int64)}[indexOf({restarted:Array(String)}, attributes['check.name'])] AS history_from
FROM metric_series
WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)}
    AND ({name:String} = '' OR attributes['check.name'] = {name:String})
LIMIT 1 BY series
"""
_SLICE = """
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND series IN (SELECT series FROM ({series}))
    AND {time} > fromUnixTimestamp64Milli({after}, 'UTC') AND {time} <= fromUnixTimestamp64Milli({until}, 'UTC')
"""
_POINTS = """
SELECT series, toUnixTimestamp64Milli(ts) AS at, at AS start, max(value) AS total, 1::UInt64 AS points
FROM metric_numbers {where} AND isFinite(value)
GROUP BY series, ts
"""
_WINDOWS = """
SELECT series, toUnixTimestamp(until)::Int64 * 1000 AS at, at - {length} AS start, sum AS total, count AS points
FROM metric_numbers{suffix} FINAL {where}
"""
_TOTALS = """
SELECT
    metric,
    arrayMap(key -> attributes[key], {{keys:Array(String)}}) AS labels,
    sumMap(totals),
    sumMap(counts)
FROM
(
    WITH intDiv(at - {{after:Int64}} - 1, {{step:Int64}}) AS index
    SELECT series, sumMap([index], [total]) AS totals, sumMap([index], [points]) AS counts
    FROM ({slices}) AS w
    INNER JOIN ({series}) AS h USING series
    -- The first point of a state is about a minute in which the deleted check may still have run.
    WHERE start >= history_from + if(metric = 'check.state' AND history_from > 0, 60000, 0)
    GROUP BY series
) AS p
INNER JOIN ({series}) AS s USING series
GROUP BY metric, labels
"""


def list_starts(checks: Iterable[Check]) -> Starts:
    return {check.name: check.history_from for check in checks if check.history_from}


async def read_totals(
    reader: Reader, metrics: list[str], keys: list[str], steps: Steps, starts: Starts, *, name: str = ""
) -> dict[tuple[str, ...], tuple[Values, Values]]:
    """Return the sum and the number of values in the step before each time, by metric and values of some attributes.

    name: of the only check to read.
    """
    after, step = steps.start - steps.step, steps.step
    slices = await split_by_tier(reader, steps, step) or [TierSlice(None, after, steps.end)]
    sql = _TOTALS.format(slices="UNION ALL".join(map(_slice_sql, slices)), series=_SERIES)
    selection: dict[str, Any] = {"name": name, "restarted": list(starts), "starts": list(starts.values())}
    lines = await reader.json_lines(sql, metrics=metrics, keys=keys, after=after, step=step, **selection)
    return {
        (metric, *labels): (_dense(sums, steps.count), _dense(counts, steps.count))
        for metric, labels, sums, counts in map(orjson.loads, lines)
    }


def _slice_sql(part: TierSlice) -> str:
    where = _SLICE.format(series=_SERIES, time="until" if part.tier else "ts", after=part.after, until=part.until)
    if not part.tier:
        return _POINTS.format(where=where)
    return _WINDOWS.format(suffix=part.tier.table_suffix, length=part.tier.window, where=where)


def _dense(sparse: list[Any], length: int) -> Values:
    values = np.zeros(length)
    values[sparse[0]] = sparse[1]
    return values


async def read_minutes(
    reader: Reader, after: int, until: int, step: int, starts: Starts, *, name: str = ""
) -> dict[str, Values]:
    """Return for each check its minutes in each state: a row for each of RECORDED_STATES, a column for each step."""
    steps = Steps(after + step, until, step)
    totals = await read_totals(reader, ["check.state"], ["check.name", "state"], steps, starts, name=name)
    minutes: defaultdict[str, Values] = defaultdict(lambda: np.zeros((len(RECORDED_STATES), (until - after) // step)))
    for (_, check, state), (sums, _) in totals.items():
        if state in RECORDED_STATES:
            minutes[check][RECORDED_STATES.index(state)] = sums
    return dict(minutes)


def uptime(*minutes: Values | None) -> float | None:
    """Return the time up or partial, divided by the time with a known state, in some results of `read_minutes`."""
    up, partial, down, _ = sum((part.sum(axis=1) for part in minutes if part is not None), np.zeros(4)).tolist()
    return (up + partial) / (up + partial + down) if up + partial + down else None


@dataclass(frozen=True, slots=True)
class Overview:
    """The minutes of all checks of a tenant. day: in the steps of the timeline. earlier: in the 29 days before."""

    read_at: int
    starts: Starts
    day_start: int
    day: Mapping[str, Values]
    earlier: Mapping[str, Values]

    def timeline(self, name: str) -> list[State | None]:
        """Return the worst known state in each step of the day."""
        if name not in self.day:
            return [None] * (DAY_MS // TIMELINE_STEP)
        return [
            "down" if down else "partial" if partial else "up" if up else "unknown" if unknown else None
            for up, partial, down, unknown in self.day[name].T.tolist()
        ]


async def read_overview(reader: Reader, now: int, previous: Overview | None, checks: Collection[Check]) -> Overview:
    """Return the overview, and reuse what is still valid of the previous one."""
    end = (now // TIMELINE_STEP + 1) * TIMELINE_STEP
    start, starts = end - DAY_MS, list_starts(checks)
    if not checks:
        return Overview(now, starts, start, {}, {})
    if previous is None or (previous.day_start, previous.starts) != (start, starts):
        earlier: Mapping[str, Values] = await read_minutes(reader, start - 29 * DAY_MS, start, 29 * DAY_MS, starts)
    elif abs(now - previous.read_at) < _MAX_AGE:
        return previous
    else:
        earlier = previous.earlier
    return Overview(now, starts, start, await read_minutes(reader, start, end, TIMELINE_STEP, starts), earlier)
