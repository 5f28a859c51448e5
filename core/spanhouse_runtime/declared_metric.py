"""Declaration of Prometheus metrics and their documentation."""

from dataclasses import dataclass
from typing import Literal, cast

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

_OPENMETRICS_UNITS = ("seconds", "bytes", "ratio")


@dataclass(frozen=True, slots=True)
class DeclaredMetric:
    """Definition of a Prometheus metric.

    name: for histograms without `_bucket`, `_count` and `_sum`. unit: plural, such as "seconds" or "requests"; empty if
    there is none. meaning: help text. labels: must have few values. buckets: upper bounds of a histogram, without
    infinity.
    """

    name: str
    kind: Literal["counter", "gauge", "histogram"]
    unit: str
    meaning: str
    labels: tuple[str, ...] = ()
    buckets: tuple[float, ...] = ()

    def create(self, registry: CollectorRegistry) -> Counter | Gauge | Histogram:
        # OpenMetrics requires that the name of a metric with a unit ends with the unit.
        has_unit = self.unit in _OPENMETRICS_UNITS and self.name.removesuffix("_total").endswith(self.unit)
        unit = self.unit if has_unit else ""
        if self.kind == "histogram":
            return Histogram(self.name, self.meaning, self.labels, registry=registry, unit=unit, buckets=self.buckets)
        metric_type = Counter if self.kind == "counter" else Gauge
        return metric_type(self.name, self.meaning, self.labels, registry=registry, unit=unit)


class DeclaredMetrics:
    """Base class for the metrics of a service. A subclass declares each as an attribute: `requests = counter(...)`."""

    def __init__(self, registry: CollectorRegistry) -> None:
        for attribute, metric in vars(type(self)).items():
            if isinstance(metric, DeclaredMetric):
                setattr(self, attribute, metric.create(registry))


# The return types are those of the attributes in an instance of `DeclaredMetrics`.
def counter(name: str, unit: str, meaning: str, labels: tuple[str, ...] = ()) -> Counter:
    return cast(Counter, DeclaredMetric(name, "counter", unit, meaning, labels))


def gauge(name: str, unit: str, meaning: str, labels: tuple[str, ...] = ()) -> Gauge:
    return cast(Gauge, DeclaredMetric(name, "gauge", unit, meaning, labels))


def histogram(
    name: str, unit: str, meaning: str, buckets: tuple[float, ...], labels: tuple[str, ...] = ()
) -> Histogram:
    return cast(Histogram, DeclaredMetric(name, "histogram", unit, meaning, labels, buckets))
