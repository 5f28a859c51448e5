"""Compare censored metrics with those that the SDK aggregates from censored attributes."""

import math
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.sdk.metrics import Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import (
    ExplicitBucketHistogramAggregation,
    ExponentialBucketHistogramAggregation,
)
from spanhouse_instrumentation.privacy.actions import mask
from spanhouse_instrumentation.privacy.metrics import censor_metrics
from spanhouse_instrumentation.privacy.rules import Rule, Rules

CENSOR = Rules([Rule("drop", ("user.id",)), Rule("mask", ("city",), mask)])
MEASUREMENTS = st.lists(
    st.tuples(st.sampled_from("abc"), st.sampled_from(["eu", "us"]), st.floats(1e-3, 1e6)), min_size=1, max_size=50
)


def collect(measurements, histogram, *, is_censored):
    """Return two counters and a histogram of the same measurements.

    is_censored: whether the attributes are censored before the SDK aggregates them, instead of afterwards.
    """
    reader = InMemoryMetricReader({Histogram: AggregationTemporality.DELTA}, {Histogram: histogram})
    provider = MeterProvider([reader], shutdown_on_exit=False)
    meter = provider.get_meter("test")
    counters = [meter.create_counter("bought"), meter.create_up_down_counter("open")]
    histogram_instrument = meter.create_histogram("prices")
    for user, region, value in measurements:
        labels = {"city": "***", "region": region}
        if not is_censored:
            labels |= {"city": user * 2, "user.id": user}
        for instrument in counters:
            instrument.add(value, labels)
        histogram_instrument.record(value, labels)
    data = reader.get_metrics_data()
    provider.shutdown()
    assert data is not None
    for resource in (data if is_censored else censor_metrics(CENSOR, data)).resource_metrics:
        for scope in resource.scope_metrics:
            yield from scope.metrics


def by_attributes(metric):
    points = {tuple(sorted((point.attributes or {}).items())): point for point in metric.data.data_points}
    assert len(points) == len(metric.data.data_points)
    return points


@pytest.mark.slow
@given(MEASUREMENTS)
def test_points_with_equal_censored_attributes_are_merged(measurements):
    histogram = ExplicitBucketHistogramAggregation()
    censored, expected_metrics = (
        collect(measurements, histogram, is_censored=is_censored) for is_censored in (False, True)
    )
    for metric, expected in zip(censored, expected_metrics, strict=True):
        actual = by_attributes(metric)
        assert actual.keys() == by_attributes(expected).keys()
        for labels, point in by_attributes(expected).items():
            for field in ("value", "sum", "count", "min", "max", "bucket_counts"):
                if hasattr(point, field):
                    assert getattr(actual[labels], field) == pytest.approx(getattr(point, field))


@pytest.mark.slow
@given(MEASUREMENTS)
def test_merged_exponential_histogram_has_correct_buckets(measurements):
    *_, metric = collect(measurements, ExponentialBucketHistogramAggregation(), is_censored=False)
    for labels, point in by_attributes(metric).items():
        values = [value for _, region, value in measurements if region == dict(labels)["region"]]
        counts = Counter(dict(enumerate(point.positive.bucket_counts, point.positive.offset)))
        assert (point.count, sum(counts.values())) == (len(values), len(values))
        assert len(point.positive.bucket_counts) <= 160
        for value in values:
            exact = math.log2(value) * 2.0**point.scale
            assert counts[math.ceil(exact) - 1] or counts[round(exact)] or counts[round(exact) - 1]


def test_merged_gauge_keeps_latest_value_and_other_points():
    reader = InMemoryMetricReader()
    provider = MeterProvider([reader], shutdown_on_exit=False)
    gauge = provider.get_meter("test").create_gauge("temperature")
    for user, value in (("a", 1), ("b", 2)):
        gauge.set(value, {"user.id": user})
    gauge.set(7, {"region": "eu"})
    data = reader.get_metrics_data()
    provider.shutdown()
    assert data is not None

    ((metric,),) = [scope.metrics for scope in censor_metrics(CENSOR, data).resource_metrics[0].scope_metrics]

    values = {labels: point.value for labels, point in by_attributes(metric).items()}
    assert values[("region", "eu"),] == 7
    assert values[()] in (1, 2)
