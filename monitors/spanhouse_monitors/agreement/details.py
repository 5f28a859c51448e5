"""Reading of the duration, error and trace of single runs."""

from base64 import b64decode
from collections.abc import Collection
from typing import Any

import orjson
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.agreement.results import SERIES
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import Details, Run
from spanhouse_monitors.heartbeats.reports import EXIT_CODE, LOCATION
from spanhouse_monitors.heartbeats.rules import MISSED

_DURATION = "probe.duration"
_RUNS = """
SELECT
    name, location, agent, toUnixTimestamp64Milli(ts), value, lower(hex(exemplars[1].trace_id)),
    arrayMap(a -> (a.key, base64Encode(a.value)), exemplars[1].attributes)
FROM
(
    SELECT series, ts, value, exemplars
    FROM metric_numbers
    WHERE tenant = {{tenant:String}} AND metric = {{metric:String}}
        AND ts >= fromUnixTimestamp64Milli({{start:Int64}}, 'UTC')
        AND ts <= fromUnixTimestamp64Milli({{end:Int64}}, 'UTC')
        AND series IN (SELECT series FROM ({series}) WHERE name IN {{names:Array(String)}})
        AND {selection}
) AS p
INNER JOIN ({series}) AS s USING series
"""
_AT_TIMES = _RUNS.format(series=SERIES, selection="toUnixTimestamp64Milli(ts) IN {times:Array(Int64)}")
_FAILURES = _RUNS.format(
    series=SERIES,
    selection="NOT isNaN(value) AND arrayExists(a -> a.key = 'error.type', exemplars[1].attributes)"
    " ORDER BY ts DESC, series LIMIT 1 BY series, ts LIMIT {limit:UInt32}",
)
_OUTAGE_STARTS = """
SELECT DISTINCT toInt64(round(value * 1000)) AS since
FROM metric_numbers
WHERE tenant = {tenant:String} AND metric = 'check.since' AND value > 0
    AND ts >= fromUnixTimestamp64Milli({start:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({end:Int64}, 'UTC')
    AND series IN (
        SELECT series FROM metric_series
        WHERE tenant = {tenant:String} AND metric = 'check.since'
            AND attributes['check.name'] = {name:String} AND attributes['state'] = 'down')
ORDER BY since DESC
LIMIT {limit:UInt32}
"""


async def read_details(reader: Reader, runs: Collection[Run], metric: str = _DURATION) -> dict[Run, Details]:
    """Return the details of some runs, and possibly of others."""
    if not runs:
        return {}
    times, names = sorted({run.at for run in runs}), sorted({run.check for run in runs})
    return await _read(reader, _AT_TIMES, metric, names=names, start=times[0], end=times[-1], times=times)


async def read_failures(reader: Reader, check: Check, start: int, end: int, limit: int) -> dict[Run, Details]:
    """Return the latest failed runs of a check in a time range."""
    metric = EXIT_CODE if check.schedule else _DURATION
    failures = await _read(reader, _FAILURES, metric, names=[check.name], start=start, end=end, limit=limit)
    if not check.schedule:
        return failures
    failures = {run: cause._replace(duration=None) for run, cause in failures.items()}
    failures |= await _read_missed_runs(reader, check, start, end, limit)
    return dict(sorted(failures.items(), key=lambda item: -item[0].at)[:limit])


async def _read_missed_runs(reader: Reader, check: Check, start: int, end: int, limit: int) -> dict[Run, Details]:
    """Return the missed runs of a job. They have no points, but are the outages that began without a report."""
    rows = await reader.rows(_OUTAGE_STARTS, name=check.name, start=start, end=end, limit=limit)
    outages = [Run(check.name, LOCATION, 0, row["since"]) for row in rows if row["since"] >= check.history_from]
    reported = {run.at for run in await read_details(reader, outages, EXIT_CODE)}
    cause = Details(error=MISSED, message="no run had ended by this deadline")
    return {run: cause for run in outages if run.at not in reported}


async def _read(reader: Reader, sql: str, metric: str, **parameters: Any) -> dict[Run, Details]:
    details = {}
    lines = await reader.json_lines(sql, metric=metric, **parameters)
    for name, location, agent, at, duration, trace_id, attributes in map(orjson.loads, lines):
        texts = {key: AnyValue.FromString(b64decode(value)).string_value or None for key, value in attributes}
        cause = map(texts.get, ("error.type", "error.message", "check.phase"))
        details[Run(name, location, agent, at)] = Details(duration, trace_id or None, *cause)
    return details
