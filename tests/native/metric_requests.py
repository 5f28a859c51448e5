"""A request with valid points of all kinds, in which every field is set."""

from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)

from tests.support.metrics import counter, exponential_histogram, gauge, histogram, metrics_request, number, summary
from tests.support.spans import SECOND, key_values

Buckets = ExponentialHistogramDataPoint.Buckets
Quantile = SummaryDataPoint.ValueAtQuantile


def complete_request(at):
    attributes = {"path": "/é", "port": 80}
    exemplars = [
        Exemplar(time_unix_nano=at, as_int=-3, trace_id=b"t" * 16, filtered_attributes=key_values({"user": "a"})),
        Exemplar(as_double=0.5, span_id=b"s" * 8),
        Exemplar(),
    ]
    common = {"time_unix_nano": at, "start_time_unix_nano": at - SECOND, "attributes": key_values(attributes)}
    totals = {"count": 306, "sum": 1.5, "min": -0.25, "max": 7.0, "exemplars": exemplars}
    buckets = {
        "positive": Buckets(offset=-5, bucket_counts=[1, 0, 300]),
        "negative": Buckets(offset=7, bucket_counts=[1]),
    }
    metrics = [
        gauge("queue", number(0.5, attributes, at=at), number(None, at=at), description="Waiting jobs"),
        counter("hits", number(2**53 + 1, attributes, at=at, started=at - SECOND, exemplars=exemplars)),
        histogram(
            "bounded",
            HistogramDataPoint(**common, **totals, bucket_counts=[1, 5, 300], explicit_bounds=[0.25, 0.5]),
            HistogramDataPoint(time_unix_nano=at, count=2),
        ),
        exponential_histogram(
            "exponential",
            ExponentialHistogramDataPoint(**common, **totals, **buckets, scale=-3, zero_count=4, zero_threshold=1e-9),
            ExponentialHistogramDataPoint(time_unix_nano=at, count=1, flags=1),
        ),
        summary(
            "quantiles", SummaryDataPoint(**common, count=3, sum=6, quantile_values=[Quantile(quantile=1, value=2)])
        ),
    ]
    metrics[0].metadata.extend(key_values({"origin": "test"}))
    return metrics_request({"web": metrics})
