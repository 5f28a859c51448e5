"""Histograms of the values of gauges and sums, by zone."""

import logging
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence, Set

import orjson
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.upstream.grouping import DEFAULT_ATTRIBUTES
from spanhouse_monitors.upstream.histogram import BUCKETS_PER_OCTAVE, KEY_OFFSET, Histogram
from spanhouse_monitors.upstream.places import REGION, ZONE, Place
from spanhouse_monitors.upstream.rollups import PREFIX, build_key
from spanhouse_monitors.upstream.source import IN_CHANGED_HOURS, MINUTE_OF_POINT, TIME_RANGE, Reading

logger = logging.getLogger("spanhouse")

# The points of these series are values of their own. samples.py reads the other kinds.
IS_SUPPORTED = "(type = 'gauge' OR type = 'sum' AND (temporality = 'delta' OR NOT monotonic))"
NODE = "cityHash64(coalesce(nullIf(attributes['host.name'], ''), attributes['service.instance.id']))"
# Only added attributes are also read from resources, where each SDK has the default `process.executable.name`.
RESOURCE_LABELS = "mapFilter((k, v) -> has({added:Array(String)}, k), attributes)"
_METRICS = f"""
SELECT metric, max({IS_SUPPORTED}) AS is_supported, max(type = 'summary') AS is_summary
FROM metric_series
WHERE tenant = {{tenant:String}} AND match(metric, {{pattern:String}}) AND NOT startsWith(metric, '{PREFIX}')
    AND last_seen >= fromUnixTimestamp64Milli({{since:Int64}} - 3600000, 'UTC')
GROUP BY metric
"""
_SELECTED = "tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
_COUNTS = f"""
SELECT {MINUTE_OF_POINT} AS minute, count() AS inputs
FROM metric_numbers
WHERE {_SELECTED} AND {TIME_RANGE} AND {IN_CHANGED_HOURS}
GROUP BY minute
"""
_SERIES = f"""
FROM metric_series WHERE {_SELECTED} AND last_seen >= fromUnixTimestamp64Milli({{since:Int64}} - 3600000, 'UTC')
"""
_RESOURCES = f"SELECT DISTINCT resource_id {_SERIES}"
_DELTAS = f"SELECT series {_SERIES} AND type = 'sum' AND temporality = 'delta'"
_KEY = f"sign(amount) * (ceil(log2(abs(amount)) * {BUCKETS_PER_OCTAVE}) - 1 + {KEY_OFFSET})"


def _histograms_sql(of_points: str = "", of_series: str = "") -> str:
    # A point that is stored before its series is not among the inputs, so its minute is read again.
    return f"""
SELECT
    minute, metric, unit, region, zone, labels, resource_labels,
    sum(copies) AS inputs, groupUniqArray(resource_id) AS resource_ids,
    uniqExactIf(node, is_supported AND isFinite(amount) AS is_sent) AS nodes,
    arraySlice(groupUniqArrayIf(node, is_sent), 1, {{contributors:UInt64}}) AS node_ids,
    sumIf(amount, is_sent) AS total, minIf(amount, is_sent) AS smallest, maxIf(amount, is_sent) AS largest,
    sumMapIf([toInt32(if(amount = 0 OR NOT is_sent, 0, {_KEY}))], [1::UInt64], is_sent) AS buckets
FROM
(
    SELECT
        series, {MINUTE_OF_POINT} AS minute, count() AS copies, max(if(isFinite(value), value, -inf)) AS amount
    FROM metric_numbers
    WHERE {_SELECTED} AND {TIME_RANGE} AND minute IN {{minutes:Array(Int64)}} {of_points}
    GROUP BY series, ts, if(series IN ({_DELTAS}), cityHash64(started, value), 0)
) AS p
INNER JOIN
(
    SELECT
        series, metric, toLowCardinality(unit::String) AS unit, resource_id, {IS_SUPPORTED} AS is_supported,
        toLowCardinality(toJSONString(mapFilter((k, v) -> has({{sent:Array(String)}}, k), attributes))) AS labels
    {_SERIES} {of_series}
    LIMIT 1 BY series
) AS s USING series
INNER JOIN
(
    SELECT
        id AS resource_id,
        toLowCardinality(attributes['{REGION}']) AS region, toLowCardinality(attributes['{ZONE}']) AS zone,
        {NODE} AS node, toLowCardinality(toJSONString({RESOURCE_LABELS})) AS resource_labels
    FROM resources
    WHERE tenant = {{tenant:String}}
    LIMIT 1 BY id
) AS r USING resource_id
GROUP BY minute, metric, unit, region, zone, labels, resource_labels
"""


_HISTOGRAMS = _histograms_sql()
_IN_RESOURCES = "AND resource_id IN {resources:Array(UInt64)}"
_HISTOGRAMS_OF_RESOURCES = _histograms_sql(f"AND series IN (SELECT series {_SERIES} {_IN_RESOURCES})", _IN_RESOURCES)


def compile_patterns(patterns: Iterable[str]) -> str:
    """Return a regular expression for names of metrics. In the patterns, `*` stands for any text."""
    return "^(" + "|".join(".*".join(map(re.escape, pattern.split("*"))) for pattern in patterns) + ")$"


class PointSource:
    """Each point is a value of its group's histogram.

    Of points with the same series and time, the greatest counts. But different deltas come from different writers, so
    each of them counts.
    """

    name = "points"
    max_inputs = 1_000_000

    def __init__(
        self,
        patterns: Iterable[str],
        excluded_metrics: Collection[str] = (),
        max_contributors: int = 1,
        attributes: Set[str] = DEFAULT_ATTRIBUTES,
    ) -> None:
        self._attributes = attributes
        self._max_contributors = max_contributors
        self._excluded_metrics = excluded_metrics
        self._pattern = compile_patterns(patterns)
        self._metrics: list[str] = []
        self._reported: set[str] = set()

    async def count(self, reader: Reader, since: int, until: int, checked: int) -> Mapping[int, int]:
        rows = await reader.rows(_METRICS, pattern=self._pattern, since=since)
        rows = [row for row in rows if row["metric"] not in self._excluded_metrics]
        self._metrics = [row["metric"] for row in rows if row["is_supported"]]
        if unsupported := {row["metric"] for row in rows if row["is_summary"]} - self._reported:
            self._reported |= unsupported
            logger.warning(
                "upstream_metrics selects summaries, whose quantiles cannot be added up and are not sent: %s",
                ", ".join(map(repr, sorted(unsupported))),
            )
        if not self._metrics:
            return {}
        rows = await reader.rows(_COUNTS, metrics=self._metrics, since=since, until=until, checked=checked)
        return {row["minute"]: row["inputs"] for row in rows}

    async def list_resources(self, reader: Reader, minute: int) -> set[int]:
        """Return the resources that may have points in a minute or later."""
        rows = await reader.rows(_RESOURCES, metrics=self._metrics, since=minute - MINUTE_MS)
        return {int(row["resource_id"]) for row in rows}

    async def read(
        self, reader: Reader, minutes: Sequence[int], resources: Collection[int] = ()
    ) -> Mapping[int, Reading]:
        """Read all points, or as additions only those of some resources."""
        sql = _HISTOGRAMS_OF_RESOURCES if resources else _HISTOGRAMS
        times = {"minutes": list(minutes), "since": min(minutes) - MINUTE_MS, "until": max(minutes)}
        readings: defaultdict[int, Reading] = defaultdict(lambda: Reading(is_addition=bool(resources)))
        for row in await reader.rows(
            sql,
            times,
            metrics=self._metrics,
            sent=list(self._attributes),
            added=list(self._attributes - DEFAULT_ATTRIBUTES),
            resources=list(resources),
            contributors=self._max_contributors,
        ):
            reading, place = readings[row["minute"]], Place(row["region"], row["zone"])
            reading.inputs += row["inputs"]
            reading.resources.update(map(int, row["resource_ids"]))
            if row["nodes"]:
                reading.nodes[place] = max(reading.nodes[place], row["nodes"])
                buckets = Counter(dict(zip(*row["buckets"], strict=True)))
                labels = orjson.loads(row["resource_labels"]) | orjson.loads(row["labels"])
                key = build_key(row["metric"], row["unit"], labels)
                reading.contributors[place, key].update(map(int, row["node_ids"]))
                reading.histograms[place][key].add(Histogram(buckets, row["total"], row["smallest"], row["largest"]))
        return readings
