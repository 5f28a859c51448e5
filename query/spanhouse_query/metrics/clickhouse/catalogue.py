"""The catalogue of a tenant's stored metrics, with the names that PromQL uses for them."""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS

from spanhouse_query.metrics.clickhouse.recent_series import ALL_METRICS, HAS_POINTS
from spanhouse_query.metrics.series.metric import CatalogueEntry, Metric
from spanhouse_query.metrics.series.prometheus_names import prometheus_name
from spanhouse_query.metrics.series.source import PointPart
from spanhouse_query.store_access.reader import Reader

_CATALOGUE = f"""
SELECT
    metric,
    type::String AS metric_type,
    unit,
    temporality::String AS metric_temporality,
    monotonic,
    latest_description,
    series_count,
    toUnixTimestamp64Milli(since) AS first,
    toUnixTimestamp64Milli(until) AS last
FROM {ALL_METRICS} AS known
LEFT JOIN
(
    SELECT metric, type, unit, temporality, monotonic, uniqExact(series) AS series_count
    FROM metric_series WHERE tenant = {{tenant:String}} AND {HAS_POINTS} AND %(has_name)s
    GROUP BY metric, type, unit, temporality, monotonic
) AS recent USING (metric, type, unit, temporality, monotonic)
WHERE %(has_name)s
ORDER BY metric, metric_type, unit
"""
_VERSIONS = f"""
SELECT metric, type AS metric_type, unit, temporality AS metric_temporality, monotonic, sumDistinct(series) AS version,
    sumDistinctIf(cityHash64(series, first_start, last_start), last_start > 0) AS starts
FROM metric_series
WHERE tenant = {{tenant:String}} AND {HAS_POINTS} AND %(has_name)s
GROUP BY ALL
"""
# Translation replaces separators, moves these words and adds suffixes. So without the separators and the words, the
# stored name of a metric is the beginning of each of its names in PromQL.
_CHANGED_BY_TRANSLATION = "[^a-zA-Z0-9]|total|ratio"
_MAY_HAVE_NAME = f"position({{stems:String}}, ' ' || replaceRegexpAll(metric, '{_CHANGED_BY_TRANSLATION}', '')) > 0"
_MAX_STEMS_LENGTH = 10_000

# The suffix that PromQL adds to the metric name for each part of a data point.
_PARTS: Mapping[str, tuple[tuple[str, PointPart], ...]] = {
    "gauge": (("", "value"),),
    "sum": (("", "value"),),
    "histogram": (("_bucket", "bucket"), ("_sum", "sum"), ("_count", "count")),
    "exponential_histogram": (("", "histogram"), ("_sum", "sum"), ("_count", "count")),
    "summary": (("", "quantile"), ("_sum", "sum"), ("_count", "count")),
}

TARGET_INFO = Metric("target_info", "gauge")


class Version(NamedTuple):
    """Sums of hashes, which change when a series or a start time appears or disappears, but not with each point."""

    series: int
    starts: int


@dataclass(frozen=True, slots=True)
class NamedPart:
    """A part of a metric that PromQL queries by its own name, such as the `_bucket` series of a histogram.

    prometheus, opentelemetry: the name of the part in each naming scheme.
    """

    prometheus: str
    opentelemetry: str
    metric: Metric
    part: PointPart


async def read_catalogue(reader: Reader, names: Collection[str] | None = None) -> list[CatalogueEntry]:
    """Return the metrics, sorted by name. names: if given, metrics with other names in PromQL may be left out."""
    yesterday = max(0, reader.now // MILLISECOND_NS - DAY_MS)
    return [_entry(row) for row in await _read_rows(reader, _CATALOGUE, names, points_from=yesterday)]


async def read_versions(reader: Reader, names: Collection[str] | None, points_from: int) -> dict[Metric, Version]:
    """Return the metrics, each with the version of its series. names: see `read_catalogue`.

    points_from: only series with data points since then count, in unix milliseconds.
    """
    rows = await _read_rows(reader, _VERSIONS, names, points_from=points_from)
    return {
        metric_of(row): Version(row["version"], row["starts"])
        for row in sorted(rows, key=lambda row: tuple(row.values()))
    }


def named_parts(metrics: Collection[Metric]) -> Iterator[NamedPart]:
    """Yield each metric name that PromQL queries can use, with the metric behind it; `target_info` comes last."""
    for metric in metrics:
        name = prometheus_name(metric)
        for suffix, part in _PARTS[metric.type]:
            yield NamedPart(name + suffix, metric.name + suffix, metric, part)
    if metrics:
        yield NamedPart(TARGET_INFO.name, TARGET_INFO.name, TARGET_INFO, "info")


def metric_of(row: Mapping[str, Any]) -> Metric:
    return Metric(
        name=row["metric"],
        type=row["metric_type"],
        unit=row["unit"],
        temporality=row["metric_temporality"],
        monotonic=bool(row["monotonic"]),
    )


async def _read_rows(
    reader: Reader, sql: str, names: Collection[str] | None, **parameters: int
) -> list[dict[str, Any]]:
    """Run a query with a condition that selects the metrics with these names in PromQL, and possibly others."""
    stems = "".join(f" {re.sub(_CHANGED_BY_TRANSLATION, '', name)}" for name in names or ())
    if names is None or TARGET_INFO.name in names or len(stems) > _MAX_STEMS_LENGTH:
        return await reader.rows(sql % {"has_name": "true"}, parameters)
    return await reader.rows(sql % {"has_name": _MAY_HAVE_NAME}, parameters, stems=stems)


def _entry(row: Mapping[str, Any]) -> CatalogueEntry:
    metric = metric_of(row)
    return CatalogueEntry(
        metric=metric,
        prometheus=prometheus_name(metric),
        description=row["latest_description"],
        series=row["series_count"],
        first_seen=row["first"],
        last_seen=row["last"],
    )
