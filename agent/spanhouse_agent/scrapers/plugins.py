"""Scrapers of other packages, which are functions that receive an OpenTelemetry meter."""

from __future__ import annotations

from collections.abc import Iterator
from importlib.metadata import EntryPoint

from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import (
    AggregationTemporality,
    HistogramDataPoint,
    InMemoryMetricReader,
    NumberDataPoint,
    Sum,
)
from opentelemetry.sdk.metrics.export import Metric as SdkMetric
from opentelemetry.sdk.resources import Resource

from spanhouse_agent.scrapers.deltas import Deltas
from spanhouse_agent.telemetry import Attributes, Metric, Point

# In PromQL, these labels describe the agent. Series that differed only in them would be merged.
_RESERVED = ("job", "instance", "host")

_Series = tuple[Metric, frozenset[tuple[str, str | int]]]


class PluginScraper:
    """Collects the instruments that a plug-in creates. It is loaded with the first report, where it may safely fail."""

    def __init__(self, entry_point: EntryPoint) -> None:
        self._entry_point = entry_point
        self._source: tuple[MeterProvider, InMemoryMetricReader] | None = None
        self._deltas = Deltas[_Series]()

    def __call__(self, now: int) -> Iterator[Point]:
        readings = list(self._collect())
        # The SDK would report the first total of an observed counter as a delta, and a reset as a negative one.
        totals = {
            _identify(metric, attributes): [value] for metric, attributes, value, is_total in readings if is_total
        }
        start, deltas = self._deltas.update(totals, now)
        for metric, attributes, value, is_total in readings:
            if not is_total:
                yield Point(metric, now, value, attributes, (start or now) if metric.kind == "counter" else 0)
            elif growth := deltas.get(_identify(metric, attributes)):
                yield Point(metric, now, growth[0], attributes, start)

    def _collect(self) -> Iterator[tuple[Metric, Attributes, float, bool]]:
        """Yield each value, and whether it is the total of a counter."""
        if self._source is None:
            reader = InMemoryMetricReader(dict.fromkeys((Counter, Histogram), AggregationTemporality.DELTA))
            provider = MeterProvider([reader], Resource.get_empty(), shutdown_on_exit=False)
            self._entry_point.load()(provider.get_meter(self._entry_point.name))
            self._source = provider, reader
        data = self._source[1].get_metrics_data()
        for resource in data.resource_metrics if data else ():
            for scope in resource.scope_metrics:
                for metric in scope.metrics:
                    yield from _convert(metric)


def _convert(metric: SdkMetric) -> Iterator[tuple[Metric, Attributes, float, bool]]:
    name, unit, description, data = metric.name, metric.unit or "", metric.description or "", metric.data
    for point in data.data_points:
        attributes = {
            f"exported_{key}" if key in _RESERVED else key: value if type(value) is int else str(value)
            for key, value in (point.attributes or {}).items()
        }
        if isinstance(point, HistogramDataPoint):
            yield Metric(f"{name}.count", "", description, "counter"), attributes, point.count, False
            yield Metric(f"{name}.sum", unit, description, "counter"), attributes, point.sum, False
        elif isinstance(point, NumberDataPoint):
            if isinstance(data, Sum):
                is_total = data.is_monotonic and data.aggregation_temporality is AggregationTemporality.CUMULATIVE
                converted = Metric(name, unit, description, "counter" if data.is_monotonic else "up_down_counter")
                yield converted, attributes, point.value, is_total
            else:
                yield Metric(name, unit, description), attributes, point.value, False


def _identify(metric: Metric, attributes: Attributes) -> _Series:
    return metric, frozenset(attributes.items())
