"""Histograms that downstream tiers have sent to this store."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.upstream.histogram import SCALE, Histogram
from spanhouse_monitors.upstream.rollups import LINK, PREFIX, SENDER, SERVICE, Origin, build_buckets, build_key
from spanhouse_monitors.upstream.source import IN_CHANGED_HOURS, MINUTE_OF_POINT, TIME_RANGE, Reading

_SELECTED = "tenant = {tenant:String} AND startsWith(metric, {prefix:String})"
POINTS = f"FROM metric_exponential_histograms WHERE {_SELECTED} AND {TIME_RANGE} AND scale = {SCALE}"
# is_own: whether the series has come back through a loop of tiers.
SERIES = f"""
SELECT
    series, metric, unit, attributes, sender, link,
    sender IN (SELECT DISTINCT sender FROM rollups_sent WHERE tenant = {{tenant:String}}) AS is_own
FROM (SELECT * FROM metric_series WHERE {_SELECTED}) AS s
INNER JOIN
(
    SELECT id, attributes['{SENDER}'] AS sender, attributes['{LINK}'] AS link
    FROM resources WHERE tenant = {{tenant:String}} AND service = '{SERVICE}'
) AS r ON r.id = s.resource_id
LIMIT 1 BY series
"""
_COUNTS = f"SELECT {MINUTE_OF_POINT} AS minute, count() AS inputs {POINTS} AND {IN_CHANGED_HOURS} GROUP BY minute"
_HISTOGRAMS = f"""
SELECT minute, at, started_at, copies, point, metric, unit, attributes, sender, link, is_own
FROM
(
    SELECT
        series, {MINUTE_OF_POINT} AS minute, toUnixTimestamp64Milli(ts) AS at, count() AS copies,
        toUnixTimestamp64Milli(min(started)) AS started_at,
        argMax((
            zero_count, (positive_offset, positive_counts), (negative_offset, negative_counts),
            ifNull(sum, 0), ifNull(min, -inf), ifNull(max, inf)
        ), count) AS point
    {POINTS} AND minute IN {{minutes:Array(Int64)}}
    GROUP BY series, ts
) AS p
INNER JOIN ({SERIES}) AS s USING series
"""


class ReceivedSource:
    """The received histograms, each with its origin. prefix: of the names of the metrics, after `rollup.`."""

    name = "received"
    max_inputs = 20_000

    def __init__(self, prefix: str = "") -> None:
        self._prefix = PREFIX + prefix

    async def count(self, reader: Reader, since: int, until: int, checked: int) -> Mapping[int, int]:
        rows = await reader.rows(_COUNTS, prefix=self._prefix, since=since, until=until, checked=checked)
        return {row["minute"]: row["inputs"] for row in rows}

    async def read(self, reader: Reader, minutes: Sequence[int]) -> Mapping[int, Reading]:
        times = {"minutes": list(minutes), "since": min(minutes) - MINUTE_MS, "until": max(minutes)}
        readings: defaultdict[int, Reading] = defaultdict(Reading)
        for row in await reader.rows(_HISTOGRAMS, times, prefix=self._prefix):
            reading = readings[row["minute"]]
            reading.inputs += row["copies"]
            zeros, positive, negative, *statistics = row["point"]
            if not row["is_own"] and (buckets := build_buckets(zeros, positive, negative)):
                origin = Origin(row["sender"], row["link"], row["at"], row["minute"] - row["started_at"])
                key = build_key(row["metric"].removeprefix(PREFIX), row["unit"], row["attributes"], origin)
                reading.histograms[None][key] = Histogram(buckets, *statistics)
        return readings
