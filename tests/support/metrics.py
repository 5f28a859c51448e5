"""OTLP metric requests for tests, built by hand from opentelemetry-proto."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import InstrumentationScope
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    AggregationTemporality,
    Exemplar,
    ExponentialHistogram,
    ExponentialHistogramDataPoint,
    Gauge,
    Histogram,
    HistogramDataPoint,
    Metric,
    NumberDataPoint,
    ResourceMetrics,
    ScopeMetrics,
    Sum,
    Summary,
    SummaryDataPoint,
)
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from spanhouse_storage.ingest.frame import encode_frame

from tests.support.clock import current_time
from tests.support.spans import Value, key_values

DELTA = AggregationTemporality.AGGREGATION_TEMPORALITY_DELTA
CUMULATIVE = AggregationTemporality.AGGREGATION_TEMPORALITY_CUMULATIVE
NOT_RECORDED = 1  # DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK


def number(
    value: float | None,
    attributes: Mapping[str, Value] | None = None,
    *,
    at: int | None = None,
    started: int = 0,
    exemplars: Sequence[Exemplar] = (),
) -> NumberDataPoint:
    """Create a point of a gauge or sum; None means that no value was recorded. Times are Unix nanoseconds."""
    point = NumberDataPoint(
        time_unix_nano=current_time() if at is None else at,
        start_time_unix_nano=started,
        attributes=key_values(attributes or {}),
        exemplars=exemplars,
    )
    if value is None:
        point.flags = NOT_RECORDED
    elif isinstance(value, int):
        point.as_int = value
    else:
        point.as_double = value
    return point


def gauge(name: str, *points: NumberDataPoint, unit: str = "1", description: str = "") -> Metric:
    return Metric(name=name, unit=unit, description=description, gauge=Gauge(data_points=points))


def counter(
    name: str,
    *points: NumberDataPoint,
    unit: str = "1",
    monotonic: bool = True,
    temporality: AggregationTemporality.ValueType = CUMULATIVE,
) -> Metric:
    data = Sum(data_points=points, aggregation_temporality=temporality, is_monotonic=monotonic)
    return Metric(name=name, unit=unit, sum=data)


def histogram(name: str, *points: HistogramDataPoint, unit: str = "s") -> Metric:
    return Metric(name=name, unit=unit, histogram=Histogram(data_points=points, aggregation_temporality=CUMULATIVE))


def exponential_histogram(name: str, *points: ExponentialHistogramDataPoint, unit: str = "s") -> Metric:
    data = ExponentialHistogram(data_points=points, aggregation_temporality=DELTA)
    return Metric(name=name, unit=unit, exponential_histogram=data)


def summary(name: str, *points: SummaryDataPoint, unit: str = "s") -> Metric:
    return Metric(name=name, unit=unit, summary=Summary(data_points=points))


def metrics_request(
    metrics: Mapping[str, Sequence[Metric]], *, scope: str = "meter", resource: Mapping[str, Value] | None = None
) -> ExportMetricsServiceRequest:
    """Create a request with the metrics of each service. resource: more resource attributes."""
    return ExportMetricsServiceRequest(
        resource_metrics=[
            ResourceMetrics(
                resource=Resource(attributes=key_values({"service.name": service, **(resource or {})})),
                scope_metrics=[ScopeMetrics(scope=InstrumentationScope(name=scope), metrics=batch)],
            )
            for service, batch in metrics.items()
        ]
    )


def metrics_segment(
    requests: Iterable[ExportMetricsServiceRequest], *, tenant: str = "default", received_at: int | None = None
) -> bytes:
    """Create a log segment with one frame for each request."""
    bodies = [request.SerializeToString() for request in requests]
    return b"".join(encode_frame(tenant, received_at or current_time(), body) for body in bodies)
