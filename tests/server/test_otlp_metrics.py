from itertools import accumulate

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import AGGREGATION_TEMPORALITY_CUMULATIVE
from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, Info
from prometheus_client.utils import floatToGoString
from spanhouse_server.internal_telemetry.otlp_metrics import metrics_request

START, NOW = 1_700_000_000_000_000_000, 1_700_000_060_000_000_000

numbers = st.floats(-1e300, 1e300, allow_nan=False)
labels = st.text(max_size=5)
counters = st.dictionaries(labels, st.floats(0, 1e300), max_size=4)
gauges = st.dictionaries(labels, numbers | st.just(float("inf")), max_size=4)
observations = st.dictionaries(labels, st.lists(st.floats(-1e9, 1e9), max_size=8), max_size=3)
bounds = st.lists(st.floats(-1e9, 1e9), min_size=1, max_size=6, unique=True).map(sorted)


def export(registry):
    request = metrics_request(registry.collect(), {"service.name": "spanhouse"}, start_time=START, now=NOW)
    return ExportMetricsServiceRequest.FromString(request.SerializeToString())


def metrics_of(request):
    (resource,) = request.resource_metrics
    return [metric for scope in resource.scope_metrics for metric in scope.metrics]


def registry_samples(registry):
    """Return the samples of a scrape by name and labels, without creation times."""
    return {
        (sample.name, tuple(sorted(sample.labels.items()))): sample.value
        for family in registry.collect()
        for sample in family.samples
        if not sample.name.endswith("_created")
    }


def otlp_samples(request):
    """Return the Prometheus samples that correspond to OTLP metrics."""
    samples = {}
    for metric in metrics_of(request):
        for point in (*metric.sum.data_points, *metric.gauge.data_points):
            samples[metric.name, tuple(sorted(attributes_of(point)))] = point.as_double
        for point in metric.histogram.data_points:
            attributes = attributes_of(point)
            buckets = [*map(floatToGoString, point.explicit_bounds), "+Inf"]
            for bound, count in zip(buckets, accumulate(point.bucket_counts), strict=True):
                samples[f"{metric.name}_bucket", tuple(sorted([*attributes, ("le", bound)]))] = count
            samples[f"{metric.name}_count", tuple(sorted(attributes))] = point.count
            if point.HasField("sum"):
                samples[f"{metric.name}_sum", tuple(sorted(attributes))] = point.sum
    return samples


def attributes_of(point):
    return [(attribute.key, attribute.value.string_value) for attribute in point.attributes]


@pytest.mark.slow
@given(counters, gauges, observations, bounds)
def test_all_series_are_exported(counter_values, gauge_values, histogram_values, buckets):
    registry = CollectorRegistry()
    counter = Counter("requests", "Requests.", ["client"], registry=registry)
    gauge = Gauge("size_bytes", "Size.", ["file"], registry=registry)
    histogram = Histogram("duration_seconds", "Duration.", ["operation"], registry=registry, buckets=buckets)
    for label, value in counter_values.items():
        counter.labels(label).inc(value)
    for label, value in gauge_values.items():
        gauge.labels(label).set(value)
    for label, values in histogram_values.items():
        for value in values:
            histogram.labels(label).observe(value)

    assert otlp_samples(export(registry)) == registry_samples(registry)


def test_counter_is_a_cumulative_monotonic_sum_since_its_creation():
    registry = CollectorRegistry()
    Counter("sent_bytes", "Sent.", registry=registry).inc(3)
    created = next(
        sample.value for family in registry.collect() for sample in family.samples if sample.name.endswith("_created")
    )

    (metric,) = metrics_of(export(registry))

    (point,) = metric.sum.data_points
    assert (metric.name, metric.unit, metric.description) == ("sent_bytes_total", "By", "Sent.")
    assert (metric.sum.aggregation_temporality, metric.sum.is_monotonic) == (AGGREGATION_TEMPORALITY_CUMULATIVE, True)
    assert (point.start_time_unix_nano, point.time_unix_nano) == (round(created * 1e9), NOW)


def test_histogram_has_counts_per_bucket():
    registry = CollectorRegistry()
    histogram = Histogram("duration_seconds", "Duration.", registry=registry, buckets=(0.1, 1))
    for value in (0.05, 0.1, 0.5, 7):
        histogram.observe(value)

    (metric,) = metrics_of(export(registry))

    (point,) = metric.histogram.data_points
    assert (metric.unit, list(point.explicit_bounds), list(point.bucket_counts)) == ("s", [0.1, 1], [2, 1, 1])
    assert metric.histogram.aggregation_temporality == AGGREGATION_TEMPORALITY_CUMULATIVE


def test_other_metric_types_are_omitted():
    registry = CollectorRegistry()
    Info("build", "Build.", registry=registry).info({"version": "1"})

    request = export(registry)

    (resource,) = request.resource_metrics
    assert attributes_of(resource.resource) == [("service.name", "spanhouse")]
    assert metrics_of(request) == []
