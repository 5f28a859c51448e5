"""Metrics from OpenTelemetry's SDK have the values that were recorded, with both temporalities."""

import math
import time

import pytest
from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider, UpDownCounter
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation, View
from opentelemetry.sdk.resources import Resource

from tests.query.metrics.ingest import feed_requests, numbers
from tests.support.spans import MILLISECOND, SECOND

pytestmark = pytest.mark.usefixtures("real_clock")

BATCHES = [[0.003, 0.2, 7.0], [0.02, 0.02, 30.0, 12_000.0], [1.0]]
"""What was recorded before each of three collections."""
ALL_VALUES = sorted(value for batch in BATCHES for value in batch)


def wait_two_milliseconds():
    """Timestamps are stored in milliseconds, and consecutive points have to differ."""
    now = time.time_ns()
    while time.time_ns() < now + 2 * MILLISECOND:
        pass


def record_and_send(service, tenant, temporality):
    """Record with each instrument, and send after each batch."""
    reader = InMemoryMetricReader(dict.fromkeys((Counter, Histogram, UpDownCounter), temporality))
    provider = MeterProvider(
        metric_readers=[reader],
        resource=Resource({"service.name": "web"}),
        views=[View(instrument_name="exponential", aggregation=ExponentialBucketHistogramAggregation())],
    )
    meter = provider.get_meter("meter")
    counter, level = meter.create_counter("counter"), meter.create_up_down_counter("level")
    gauge = meter.create_gauge("gauge")
    histograms = [meter.create_histogram(name, unit="ms") for name in ("explicit", "exponential")]
    for batch in BATCHES:
        for value in batch:
            counter.add(2, {"path": "/"})
            level.add(1 if value < 1 else -1)
            gauge.set(value)
            for histogram in histograms:
                histogram.record(value)
        wait_two_milliseconds()
        data = reader.get_metrics_data()
        assert data is not None
        feed_requests(service, tenant, [encode_metrics(data)])
    provider.shutdown()


@pytest.mark.slow
@pytest.mark.parametrize("temporality", [AggregationTemporality.CUMULATIVE, AggregationTemporality.DELTA])
def test_queries_return_recorded_values(service, tenant, temporality):
    start = time.time_ns() - SECOND
    record_and_send(service, tenant, temporality)
    window = {"from": start, "to": time.time_ns() + SECOND}

    def query(metric, aggregation):
        parameters = {**window, "metric": metric, "aggregation": aggregation}
        return numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant))[()]

    assert query("counter", "increase") == 2 * len(ALL_VALUES)
    assert query("level", "increase") == sum(1 if value < 1 else -1 for value in ALL_VALUES)
    assert query("gauge", "last") == BATCHES[-1][-1]
    for name in ("explicit", "exponential"):
        assert query(name, "count") == len(ALL_VALUES)
        assert query(name, "sum") == pytest.approx(sum(ALL_VALUES))
        assert query(name, "avg") == pytest.approx(sum(ALL_VALUES) / len(ALL_VALUES))
    for percentile in (10, 50, 90):
        exact = ALL_VALUES[math.ceil(percentile / 100 * len(ALL_VALUES)) - 1]
        assert query("exponential", f"p{percentile}") == pytest.approx(exact, rel=0.1)
        parameters = {**window, "metric": "explicit", "aggregation": f"p{percentile}"}
        (group,) = service.get("/api/v1/metrics/query", parameters, tenant=tenant)["groups"]
        assert (group["low"] or -math.inf) <= exact <= (group["high"] or math.inf)
