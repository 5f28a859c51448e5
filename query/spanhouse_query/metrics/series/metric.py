"""The identity of OpenTelemetry metrics, and the entries of metrics in a catalogue."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

type MetricType = Literal["gauge", "sum", "histogram", "exponential_histogram", "summary"]
type Temporality = Literal["unspecified", "delta", "cumulative"]
COUNTER_SUFFIXES = ("_total", "_sum", "_count", "_bucket")
POINT_TABLES: Mapping[MetricType, str] = {
    "gauge": "metric_numbers",
    "sum": "metric_numbers",
    "histogram": "metric_histograms",
    "exponential_histogram": "metric_exponential_histograms",
    "summary": "metric_summaries",
}


@dataclass(frozen=True, slots=True)
class Metric:
    """A metric of OpenTelemetry. One name can belong to several metrics that differ in another field."""

    name: str
    type: MetricType
    unit: str = ""
    temporality: Temporality = "unspecified"
    monotonic: bool = False

    @property
    def is_delta(self) -> bool:
        """Whether each data point of the metric reports the change since the previous data point."""
        return self.temporality == "delta"

    @property
    def is_level(self) -> bool:
        """Whether each data point has a value that can rise and fall, and that is not added up over time."""
        return self.type == "gauge" or (self.type == "sum" and not (self.monotonic or self.is_delta))


@dataclass(frozen=True, slots=True)
class CatalogueEntry:
    """A metric in the catalogue of a tenant.

    prometheus: name of the metric in PromQL. series: number of series with points in the last day.
    first_seen, last_seen: when the first and the last data point arrived, in unix milliseconds.
    """

    metric: Metric
    prometheus: str
    description: str
    series: int
    first_seen: int
    last_seen: int
