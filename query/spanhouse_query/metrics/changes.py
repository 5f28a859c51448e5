"""The comparison of all metrics of a service in two periods, which also shows how often its processes started."""

import json
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.filters.values import Bindings, is_among_numbers
from spanhouse_query.metrics.identity.services import series_table, service_label
from spanhouse_query.metrics.series.metric import Metric
from spanhouse_query.metrics.series.prometheus_names import label_name, prometheus_name
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

type Row = dict[str, Any]

SECONDS_BY_UNIT = {"s": 1.0, "seconds": 1.0, "ms": 1e-3, "milliseconds": 1e-3, "us": 1e-6, "ns": 1e-9}
BYTES = ("By", "bytes")

_MIN_FACTOR = 2
_MIN_FACTOR_OF_COUNT = 4
_MAX_SERIES_OF_METRIC = 2000
_MAX_SERIES = 10_000
_EXPORT_INTERVAL_MS = 60_000  # the default of SDKs
_LOOKBACK_MS = _EXPORT_INTERVAL_MS + 5000  # the point before a period can be this old
# Some SDKs date an observed counter, such as the CPU time, from their first export. It began up to an interval earlier.
_MAX_COLLECTION_MS = 1000
_POINTS = {
    "gauge": ("metric_numbers", "value"),
    "sum": ("metric_numbers", "value"),
    "histogram": ("metric_histograms", "sum"),
    "exponential_histogram": ("metric_exponential_histograms", "sum"),
    "summary": ("metric_summaries", "sum"),
}
_SERIES_SQL = f"""
SELECT series, metric, type, unit, temporality, monotonic, resource_id, attributes
FROM (
    SELECT * FROM %s
    WHERE tenant = {{tenant:String}} AND service = {{service:String}} AND NOT match(metric, {{excluded:String}})
        AND last_seen >= fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
    LIMIT 1 BY series)
ORDER BY series LIMIT {_MAX_SERIES_OF_METRIC} BY metric LIMIT {_MAX_SERIES}
"""
# A run is the points of a counter with one start time: the life of a process, or one point with delta temporality.
# Its increase counts from zero if it began in the period, and otherwise from its last point before the period.
_TOTALS_SQL = f"""
SELECT series, period, sum(total) / sum(points) AS mean, min(lowest) AS low, max(highest) AS high,
    sum(increase) AS increased, sum(milliseconds) / 1000 AS seconds, min(began) AS oldest, countIf(is_new) AS starts,
    2 * sum(steps) >= sum(points) AS is_steady
FROM
(
    SELECT series, period, began, min(at) - began >= {_MAX_COLLECTION_MS} AS has_start,
        if(max(at) > min(at), (max(at) - min(at)) / (count() - 1), {_EXPORT_INTERVAL_MS}) AS export_interval,
        began < min(at) AND began - if(has_start, 0, export_interval) >= first AS is_new,
        countIf(at >= first) AS points, sumIf(number, at >= first) AS total,
        minIf(number, at >= first) AS lowest, maxIf(number, at >= first) AS highest,
        has_start AND began >= first - {_LOOKBACK_MS} AND min(at) >= first AS counts_from_zero,
        argMax(number, at) - if(counts_from_zero, 0, greatest(min(number), maxIf(number, at < first))) AS increase,
        if(increase > 0, greatest(1, uniqExactIf(number, at >= first) - 1), 0) AS steps,
        max(at) - if(counts_from_zero, began, greatest(min(at), maxIf(at, at < first))) AS milliseconds
    FROM (%s) ARRAY JOIN [0, 1] AS period, {{firsts:Array(Int64)}} AS first, {{ends:Array(Int64)}} AS last
    WHERE at >= first - {_LOOKBACK_MS} AND at < last
    GROUP BY series, period, began, first HAVING points > 0
)
GROUP BY series, period
"""


class Measure(NamedTuple):
    """The series of a metric with some attributes, from all instances of a service."""

    service: str
    service_label: str
    metric: Metric
    attributes: tuple[tuple[str, str], ...]

    @property
    def is_rate(self) -> bool:
        """Whether its increase per second is compared, and not its value. A histogram counts with its sum."""
        return self.metric.monotonic or self.metric.type not in ("gauge", "sum")

    @property
    def is_ratio(self) -> bool:
        return self.metric.name.endswith(("utilization", "ratio"))

    @property
    def resolution(self) -> float:
        """The amount that is too small to matter. Without it, any rise from zero would be the greatest change."""
        unit = self.metric.unit
        if unit in SECONDS_BY_UNIT:
            return 0.03 / SECONDS_BY_UNIT[unit]
        if unit in BYTES:
            return 100_000 if self.is_rate else 5_000_000
        return 0.1 if self.is_ratio else 1

    @property
    def selector(self) -> str:
        labels = [(self.service_label, self.service), *((label_name(key), value) for key, value in self.attributes)]
        matchers = ", ".join(f"{name}={json.dumps(value, ensure_ascii=False)}" for name, value in labels)
        suffix = "_sum" if self.metric.type in ("histogram", "summary") else ""
        return f"{prometheus_name(self.metric)}{suffix}{{{matchers}}}"

    @property
    def promql(self) -> str:
        """The query for a chart with a line for each instance."""
        query = f"rate({self.selector}[3m])" if self.is_rate else self.selector
        return f"histogram_sum({query})" if self.metric.type == "exponential_histogram" else query


class MetricChange(NamedTuple):
    """The values of the most extreme instance in each period. The factor is above 1 also for a fall."""

    measure: Measure
    before: float
    after: float
    factor: float


type Totals = dict[Measure, tuple[list[Row], list[Row]]]
"""A row for each series of a measure, in the first and in the second period."""


async def read_metric_totals(reader: Reader, service: str, periods: Sequence[TimeRange], excluded: str) -> Totals:
    """Summarize each series of a service, except the metrics whose names match a regular expression."""
    firsts = [period.start // MILLISECOND_NS for period in periods]
    ends = [period.end // MILLISECOND_NS for period in periods]
    series_sql = _SERIES_SQL % await series_table(reader)
    rows = await reader.few_rows(series_sql, {"service": service, "excluded": excluded, "since": min(firsts)})
    if not rows:
        return {}
    bind = Bindings()
    sql = _TOTALS_SQL % " UNION ALL ".join(_select_points(rows, firsts, ends, bind))
    points = await reader.few_rows(sql, {**bind.parameters, "firsts": firsts, "ends": ends})
    return await to_thread.run_sync(_group_by_measure, service, await service_label(reader), rows, points)


def _group_by_measure(service: str, label: str, series: Sequence[Row], rows: Sequence[Row]) -> Totals:
    totals: Totals = {}
    of_series = {}
    for own in series:
        metric = Metric(own["metric"], own["type"], own["unit"], own["temporality"], own["monotonic"])
        measure = Measure(service, label, metric, tuple(sorted(own["attributes"].items())))
        of_series[own["series"]] = totals.setdefault(measure, ([], [])), own["resource_id"]
    for row in rows:
        periods, row["resource_id"] = of_series[row["series"]]
        periods[row["period"]].append(row)
    return totals


def _select_points(series: Sequence[Row], firsts: Sequence[int], ends: Sequence[int], bind: Bindings) -> Iterator[str]:
    """Yield a query for each table that has points of the series."""
    instant = "fromUnixTimestamp64Milli(toInt64({}), 'UTC')".format
    periods = zip(firsts, ends, strict=True)
    times = " OR ".join(f"ts BETWEEN {instant(first - _LOOKBACK_MS)} AND {instant(end)}" for first, end in periods)
    for table, column in sorted({_POINTS[row["type"]] for row in series}):
        rows = [row for row in series if _POINTS[row["type"]][0] == table]
        metrics = bind(sorted({row["metric"] for row in rows}), "Array(String)")
        yield f"""
SELECT series, toUnixTimestamp64Milli(ts) AS at, toUnixTimestamp64Milli(started) AS began,
    ifNull({column}, nan) AS number
FROM {table}
WHERE tenant = {{tenant:String}} AND metric IN {metrics} AND ({times}) AND abs(number) < 1e100
    AND {is_among_numbers("series", [row["series"] for row in rows], bind)} AND NOT bitTest(flags, 0)"""


def find_metric_changes(totals: Totals) -> list[MetricChange]:
    """Return the greatest change of each metric that has doubled, or whose level has halved; the greatest first."""
    known = {measure.metric for measure, (before, _) in totals.items() if before}
    changes: list[MetricChange] = []
    for measure, (before, after) in totals.items():
        if measure.metric in known:
            changes += (_compare_rates if measure.is_rate else _compare_levels)(measure, before, after)
    greatest: dict[str, MetricChange] = {}
    for change in sorted(changes, key=lambda change: (-change.factor, change.measure.metric.name)):
        if change.factor >= _MIN_FACTOR:
            greatest.setdefault(change.measure.metric.name, change)
    return list(greatest.values())


def _compare_rates(measure: Measure, before: Sequence[Row], after: Sequence[Row]) -> Iterator[MetricChange]:
    """Yield the rise of a rate. Falls are left out, because all rates fall when a service gets less done."""
    usual, now = _list_rates(measure, before), _list_rates(measure, after)
    # A counter has no series until it first counts something. A single point, though, says nothing about its rate.
    if not now or (before and not usual):
        return
    highest = max(usual, default=0)
    factor = _factor(measure, highest, max(now))
    # Counts follow the traffic and come in bursts, so they need a greater and lasting rise than times do.
    is_clear = factor >= _MIN_FACTOR_OF_COUNT and any(row["is_steady"] for row in after)
    if is_clear or measure.metric.unit in SECONDS_BY_UNIT:
        yield MetricChange(measure, highest, max(now), factor)


def _list_rates(measure: Measure, rows: Sequence[Row]) -> list[float]:
    """Return the known rates. Without start times, that of deltas or of a counter with a reset is unknown."""
    timed = (row for row in rows if row["seconds"] > 0 and (row["oldest"] or not measure.metric.is_delta))
    return [row["increased"] / row["seconds"] for row in timed if row["increased"] >= 0]


def _compare_levels(measure: Measure, before: Sequence[Row], after: Sequence[Row]) -> Iterator[MetricChange]:
    """Yield the changes of a level whose mean is now beyond all earlier points, unlike one that always swings."""
    if not before or not after:
        return
    usual, now = ([row["mean"] for row in rows] for rows in (before, after))
    if max(now) > max(row["high"] for row in before):
        yield MetricChange(measure, max(usual), max(now), _factor(measure, max(usual), max(now)))
    # A new instance has not filled its memory and pools yet, so it counts only if all are new.
    earlier = {row["series"] for row in before}
    lowest = min((row["mean"] for row in after if row["series"] in earlier), default=max(now))
    if lowest < min(row["low"] for row in before):
        yield MetricChange(measure, min(usual), lowest, _factor(measure, lowest, min(usual)))


def _factor(measure: Measure, low: float, high: float) -> float:
    return 1 + (high - low) / (abs(low) + measure.resolution)


def count_starts(totals: Totals, period: int) -> tuple[int, Measure | None]:
    """Return how often processes started in a period, and a counter that shows it.

    Other counters can begin with their first use, so only the oldest one of each process counts.
    """
    rows = [
        (row, measure)
        for measure, periods in totals.items()
        if measure.metric.monotonic and measure.metric.temporality == "cumulative"
        for row in periods[period]
    ]
    rows.sort(key=lambda pair: (pair[0]["oldest"], -pair[0]["starts"]), reverse=True)
    oldest = {row["resource_id"]: (row["starts"], measure) for row, measure in rows}
    started = [(starts, measure) for starts, measure in oldest.values() if starts]
    return sum(starts for starts, _ in started), started[0][1] if started else None
