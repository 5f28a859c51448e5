"""Conversion of Prometheus metrics to OTLP, as in OpenTelemetry's "Prometheus and OpenMetrics Compatibility".

Names, labels and values remain the same. Counters become cumulative monotonic sums, and a `_created` sample becomes the
start time of its series.
"""

import math
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, InstrumentationScope, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    AGGREGATION_TEMPORALITY_CUMULATIVE,
    Gauge,
    Histogram,
    HistogramDataPoint,
    Metric,
    NumberDataPoint,
    ResourceMetrics,
    ScopeMetrics,
    Sum,
)
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from prometheus_client.metrics_core import Metric as Family

SCOPE = "spanhouse"

type Labels = tuple[tuple[str, str], ...]
# The samples of a series, by the suffix of their name (such as `_bucket`) and by upper bound ("" for other samples).
type Series = dict[str, dict[str, float]]

_UCUM_UNITS = {"seconds": "s", "bytes": "By", "ratio": "1"}


def metrics_request(
    families: Iterable[Family], resource: Mapping[str, str], *, start_time: int, now: int
) -> ExportMetricsServiceRequest:
    """Convert all Prometheus counters, gauges and histograms to an OTLP request.

    resource: attributes of the process. start_time: start of series that have no `_created` sample, in unix
    nanoseconds.
    """
    metrics = [metric for family in families if (metric := _convert(family, start_time, now))]
    scope = ScopeMetrics(scope=InstrumentationScope(name=SCOPE), metrics=metrics)
    attributes = _attributes(tuple(resource.items()))
    return ExportMetricsServiceRequest(
        resource_metrics=[
            ResourceMetrics(resource=Resource(attributes=attributes), scope_metrics=[scope] if metrics else [])
        ]
    )


def _convert(family: Family, start_time: int, now: int) -> Metric | None:
    metric = Metric(name=family.name, description=family.documentation, unit=_unit(family))
    match family.type:
        case "counter":
            metric.name += "_total"
            points = _number_points(family, "_total", start_time, now)
            metric.sum.CopyFrom(
                Sum(data_points=points, aggregation_temporality=AGGREGATION_TEMPORALITY_CUMULATIVE, is_monotonic=True)
            )
        case "gauge":
            metric.gauge.CopyFrom(Gauge(data_points=_number_points(family, "", 0, now)))
        case "histogram":
            histogram_points = [_histogram_point(*series, start_time, now) for series in _group_by_series(family)]
            metric.histogram.CopyFrom(
                Histogram(data_points=histogram_points, aggregation_temporality=AGGREGATION_TEMPORALITY_CUMULATIVE)
            )
        case _:
            return None
    return metric


def _number_points(family: Family, suffix: str, start_time: int, now: int) -> Iterator[NumberDataPoint]:
    for labels, series in _group_by_series(family):
        yield NumberDataPoint(
            attributes=_attributes(labels),
            start_time_unix_nano=_created_at(series, start_time),
            time_unix_nano=now,
            as_double=series[suffix][""],
        )


def _histogram_point(labels: Labels, series: Series, start_time: int, now: int) -> HistogramDataPoint:
    buckets = sorted((float(bound), int(count)) for bound, count in series["_bucket"].items())
    cumulative_counts = [0, *(count for _, count in buckets)]
    return HistogramDataPoint(
        attributes=_attributes(labels),
        start_time_unix_nano=_created_at(series, start_time),
        time_unix_nano=now,
        count=cumulative_counts[-1],
        sum=series["_sum"][""] if "_sum" in series else None,  # missing in histograms of negative values
        explicit_bounds=[bound for bound, _ in buckets if not math.isinf(bound)],
        bucket_counts=[upper - lower for lower, upper in pairwise(cumulative_counts)],
    )


def _group_by_series(family: Family) -> Iterator[tuple[Labels, Series]]:
    groups: dict[Labels, Series] = {}
    for sample in family.samples:
        labels = tuple((name, value) for name, value in sample.labels.items() if name != "le")
        suffix = sample.name.removeprefix(family.name)
        groups.setdefault(labels, {}).setdefault(suffix, {})[sample.labels.get("le", "")] = sample.value
    yield from groups.items()


def _created_at(series: Series, default: int) -> int:
    return round(series["_created"][""] * 1e9) if "_created" in series else default


def _unit(family: Family) -> str:
    return _UCUM_UNITS.get(family.unit or family.name.rpartition("_")[2], "")


def _attributes(labels: Labels) -> list[KeyValue]:
    return [KeyValue(key=name, value=AnyValue(string_value=value)) for name, value in labels]
