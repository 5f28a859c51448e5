"""The points of cumulative counters and of histograms, which are converted one by one."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from typing import Any, NamedTuple

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage.writers.overlaps import overlapping_lives_sql

from spanhouse_monitors.upstream.grouping import DEFAULT_ATTRIBUTES
from spanhouse_monitors.upstream.increases import Increase, Row, compute_increase
from spanhouse_monitors.upstream.places import REGION, ZONE, Place
from spanhouse_monitors.upstream.points import NODE, RESOURCE_LABELS, compile_patterns
from spanhouse_monitors.upstream.rollups import PREFIX, Key, build_key
from spanhouse_monitors.upstream.source import IN_CHANGED_HOURS, MINUTE_OF_POINT, TIME_RANGE, Reading

_TOTAL = "count, ifNotFinite(ifNull(sum, 0), 0) AS total"
# By type: the table, the columns, and the condition for a point with a value.
_TABLES = {
    "sum": ("metric_numbers", "value AS amount", "isFinite(value) AND value >= 0"),
    "histogram": (
        "metric_histograms",
        f"{_TOTAL}, arrayMap(bound -> if(isFinite(bound), bound, NULL), bounds) AS edges, counts",
        "NOT bitTest(flags, 0)",
    ),
    "exponential_histogram": (
        "metric_exponential_histograms",
        f"{_TOTAL}, scale, zero_count, positive_offset, positive_counts, negative_offset, negative_counts",
        "NOT bitTest(flags, 0)",
    ),
}
_RECENT_SERIES = """FROM metric_series
WHERE tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Milli({since:Int64} - 3600000, 'UTC')"""
_SELECTED = "metric IN {metrics:Array(String)}"
_OF_IDS = "series IN {ids:Array(UInt64)}"


class Series(NamedTuple):
    """The group in which a series is sent, and the host or process that has reported it."""

    key: Key
    place: Place
    node: int


class Sample(NamedTuple):
    series: Series
    point: Row


class SampleReader:
    """Reads the selected metrics. kinds: an SQL condition on the type and temporality of series."""

    max_inputs = 50_000

    def __init__(
        self, kinds: str, patterns: Iterable[str], excluded_metrics: Collection[str], attributes: Set[str]
    ) -> None:
        self._attributes = attributes
        self._series = f"{_RECENT_SERIES} AND {kinds}"
        self._pattern = compile_patterns(patterns)
        self._excluded_metrics = excluded_metrics
        self._metrics: dict[str, list[str]] = {}  # by type

    async def count(self, reader: Reader, since: int, until: int, checked: int) -> Mapping[int, int]:
        """Return the number of points in each minute, like `Source.count`."""
        sql = f"""SELECT DISTINCT type, metric {self._series}
            AND match(metric, {{pattern:String}}) AND NOT startsWith(metric, '{PREFIX}')"""
        self._metrics = {}
        for row in await reader.rows(sql, pattern=self._pattern, since=since):
            if row["metric"] not in self._excluded_metrics:
                self._metrics.setdefault(row["type"], []).append(row["metric"])
        counts: Counter[int] = Counter()
        for kind, metrics in self._metrics.items():
            points = f"{self._points(kind)} AND {IN_CHANGED_HOURS}"
            sql = f"SELECT {MINUTE_OF_POINT} AS minute, count() AS inputs {points} GROUP BY minute"
            for row in await reader.rows(sql, metrics=metrics, since=since, until=until, checked=checked):
                counts[row["minute"]] += row["inputs"]
        return counts

    async def read_samples(self, reader: Reader, minutes: Collection[int], ids: Collection[int] = ()) -> list[Sample]:
        """Return the points of all series or of some, oldest first. `copies` says how often a point is stored."""
        selection = {"minutes": list(minutes), "since": min(minutes) - MINUTE_MS, "until": max(minutes)}
        condition = "minute IN {minutes:Array(Int64)}" + (f" AND {_OF_IDS}" if ids else "")
        return await self._read(reader, condition, selection | {"ids": list(ids)})

    async def read_last_samples(self, reader: Reader, since: int, times: Mapping[int, int]) -> list[Sample]:
        """Return the last point with each start time. times: up to when, by series."""
        selection = {"ids": list(times), "times": list(times.values()), "since": since, "until": max(times.values())}
        condition = f"{_OF_IDS} AND at <= {{times:Array(Int64)}}[indexOf({{ids:Array(UInt64)}}, series)]"
        return await self._read(reader, condition, selection, "ORDER BY at DESC LIMIT 1 BY series, started_at")

    async def find_overlaps(self, reader: Reader, minutes: Collection[int], ids: Collection[int]) -> set[int]:
        """Return those of some cumulative series that several processes write within an hour of the minutes."""
        selection = {"ids": list(ids), "since": min(minutes) - HOUR_MS, "until": max(minutes) + HOUR_MS}
        shared: set[int] = set()
        for kind, metrics in self._metrics.items():
            table, _, has_value = _TABLES[kind]
            condition = f"tenant = {{tenant:String}} AND {_SELECTED} AND {_OF_IDS} AND {TIME_RANGE} AND {has_value}"
            rows = await reader.rows(overlapping_lives_sql(table, condition, "true"), selection, metrics=metrics)
            shared.update(int(row["series"]) for row in rows)
        return shared

    async def _read(
        self, reader: Reader, condition: str, selection: Mapping[str, Any], limit: str = ""
    ) -> list[Sample]:
        samples = []
        for kind, metrics in self._metrics.items():
            sql = f"""
            SELECT * FROM
            (
                SELECT series, {MINUTE_OF_POINT} AS minute, toUnixTimestamp64Milli(ts) AS at,
                    toUnixTimestamp64Milli(started) AS started_at, {_TABLES[kind][1]}, count() AS copies
                {self._points(kind)} AND {condition}
                GROUP BY ALL {limit}
            )
            ORDER BY at, {"amount" if kind == "sum" else "count"}, started_at"""
            points = await reader.rows(sql, selection, metrics=metrics)
            series = await self._read_series(reader, metrics, selection["since"] + MINUTE_MS) if points else {}
            # A point that is stored before its resource is not among the inputs, so its minute is read again.
            samples += [Sample(series[point["series"]], point) for point in points if point["series"] in series]
        return samples

    def _points(self, kind: str) -> str:
        table, _, has_value = _TABLES[kind]
        return f"""FROM {table} WHERE tenant = {{tenant:String}} AND {_SELECTED} AND {TIME_RANGE} AND {has_value}
            AND series IN (SELECT series {self._series} AND {_SELECTED})"""

    async def _read_series(self, reader: Reader, metrics: Sequence[str], since: int) -> dict[int, Series]:
        sql = f"""
        SELECT series, metric, unit, service, labels, resource_labels, region, zone, node
        FROM
        (
            SELECT series, metric, unit, service, resource_id,
                mapFilter((k, v) -> has({{sent:Array(String)}}, k), attributes) AS labels
            {self._series} AND {_SELECTED} LIMIT 1 BY series
        ) AS s
        INNER JOIN
        (
            SELECT id AS resource_id, attributes['{REGION}'] AS region, attributes['{ZONE}'] AS zone, {NODE} AS node,
                {RESOURCE_LABELS} AS resource_labels
            FROM resources WHERE tenant = {{tenant:String}} LIMIT 1 BY id
        ) AS r USING resource_id"""
        names = {"sent": list(self._attributes), "added": list(self._attributes - DEFAULT_ATTRIBUTES)}
        return {
            row["series"]: Series(
                build_key(
                    row["metric"], row["unit"], row["resource_labels"] | row["labels"] | {"service": row["service"]}
                ),
                Place(row["region"], row["zone"]),
                int(row["node"]),
            )
            for row in await reader.rows(sql, names, metrics=metrics, since=since)
        }


class DeltaHistogramSource(SampleReader):
    """Histograms whose points have only their own observations, so that a late point changes only its minute."""

    name = "histograms"

    def __init__(self, patterns: Iterable[str], excluded_metrics: Collection[str], attributes: Set[str]) -> None:
        kinds = "type IN ('histogram', 'exponential_histogram') AND temporality = 'delta'"
        super().__init__(kinds, patterns, excluded_metrics, attributes)

    async def read(self, reader: Reader, minutes: Sequence[int]) -> Mapping[int, Reading]:
        samples = await self.read_samples(reader, minutes)
        increases = ((sample, compute_increase(sample.point)) for sample in samples)
        return await to_thread.run_sync(build_readings, increases)


def build_readings(increases: Iterable[tuple[Sample, Increase | None]]) -> dict[int, Reading]:
    """Add up increases by minute and group. A sample without an increase counts only as an input."""
    readings: defaultdict[int, Reading] = defaultdict(Reading)
    totals: defaultdict[tuple[int, Place, Key], Increase] = defaultdict(Increase)
    nodes: defaultdict[tuple[int, Place], set[int]] = defaultdict(set)
    for ((key, place, node), point), increase in increases:
        minute = point["minute"]
        readings[minute].inputs += point["copies"]
        nodes[minute, place].add(node)
        if increase and increase.buckets:
            totals[minute, place, key].add(increase)
            readings[minute].contributors[place, key].add(node)
    for (minute, place), place_nodes in nodes.items():
        readings[minute].nodes[place] = len(place_nodes)
    for (minute, place, key), total in totals.items():
        readings[minute].histograms[place][key] = total.to_histogram()
    return readings
