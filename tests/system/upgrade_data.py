"""Spans and metrics that earlier versions store in tests of upgrades."""

import time

from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogramDataPoint, HistogramDataPoint

from tests.support.metrics import counter, exponential_histogram, gauge, histogram, metrics_request, number
from tests.support.spans import CLIENT, SECOND, SERVER, span

CALLS = 5
# Each gives the sum of the values of `create_metrics`.
METRIC_TOTALS = (
    "sum_over_time(orders_total[10m])",
    "sum_over_time(queue[10m])",
    "sum_over_time(wait_seconds_count[10m])",
    'sum_over_time(wait_seconds_bucket{le="+Inf"}[10m])',
    "histogram_count(sum_over_time(size_bytes[10m]))",
)


def create_calls():
    """Create calls from shop to stock, each in its own trace."""
    client_spans = [span("GET stock", kind=CLIENT, attributes={"n": number}) for number in range(CALLS)]
    server_spans = [span("GET /stock", kind=SERVER, parent=parent, error=True) for parent in client_spans]
    return {"shop": client_spans, "stock": server_spans}


def create_metrics(value):
    """Create a request with a current point of each metric type."""
    now = time.time_ns()
    times = {"time_unix_nano": now, "start_time_unix_nano": now - SECOND}
    totals = {"count": value, "sum": value * 2.0}
    buckets = ExponentialHistogramDataPoint.Buckets(bucket_counts=[value])
    metrics = [
        counter("orders", number(value, at=now)),
        gauge("queue", number(value, at=now), unit="{order}"),
        histogram("wait", HistogramDataPoint(**times, **totals, bucket_counts=[0, value], explicit_bounds=[1.0])),
        exponential_histogram("size", ExponentialHistogramDataPoint(**times, **totals, positive=buckets), unit="By"),
    ]
    return metrics_request({"shop": metrics})


def calls_on_map(server, tenant="default"):
    edges = server.get_json("/api/v1/service-map", tenant)["edges"]
    return [(edge["client"], edge["server"], edge["calls"]) for edge in edges]
