"""Hypothesis strategies for metric requests that no exporter sends."""

from hypothesis import strategies as st
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, InstrumentationScope, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    AggregationTemporality,
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    Metric,
    NumberDataPoint,
    ResourceMetrics,
    ScopeMetrics,
    SummaryDataPoint,
)
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from spanhouse_collector.transports.otlp_json import request_to_json

from tests.collector.fuzz.bodies import any_of, encode_field, json_from, mutate, nested_value, random_fields
from tests.support.clock import NOW


def _full_request(depth):
    """Return a request with all types of points, which use all fields of OTLP."""
    attributes = [KeyValue(key="deep", value=nested_value(depth)), KeyValue(key="n", value=AnyValue(int_value=-1))]
    exemplar = Exemplar(
        time_unix_nano=NOW, as_int=-1, trace_id=b"t" * 16, span_id=b"s" * 8, filtered_attributes=attributes
    )
    common = {"attributes": attributes, "time_unix_nano": NOW, "start_time_unix_nano": NOW - 10**9, "flags": 1}
    number = NumberDataPoint(as_double=float("nan"), exemplars=[exemplar], **common)
    metrics = [Metric(name=name, unit="s", description="What it is.") for name in "abcde"]
    metrics[0].gauge.data_points.append(number)
    metrics[1].sum.data_points.append(number)
    metrics[1].sum.aggregation_temporality = AggregationTemporality.AGGREGATION_TEMPORALITY_DELTA
    metrics[2].histogram.data_points.append(
        HistogramDataPoint(count=2, sum=1, min=0, max=1, bucket_counts=[1, 1], explicit_bounds=[1], **common)
    )
    exponential = ExponentialHistogramDataPoint(count=3, scale=-2, zero_count=1, zero_threshold=0.1, **common)
    exponential.positive.bucket_counts.append(1)
    exponential.negative.bucket_counts.append(1)
    exponential.negative.offset = -5
    metrics[3].exponential_histogram.data_points.append(exponential)
    summary = SummaryDataPoint(count=1, sum=0.5, **common)
    summary.quantile_values.add(quantile=0.5, value=0.5)
    metrics[4].summary.data_points.append(summary)
    scope = ScopeMetrics(scope=InstrumentationScope(name="meter", attributes=attributes), metrics=metrics)
    resource = Resource(attributes=[KeyValue(key="service.name", value=AnyValue(string_value="web")), *attributes])
    return ExportMetricsServiceRequest(resource_metrics=[ResourceMetrics(resource=resource, scope_metrics=[scope])])


SEEDS = [_full_request(depth) for depth in (0, 3, 20)]
PROTOBUF_SEEDS = [seed.SerializeToString() for seed in SEEDS]

# A metric with a point of any type, with random fields at each level.
_FIELDS = st.lists(random_fields, max_size=2).map(b"".join)
_TYPE_FIELDS = st.sampled_from([5, 7, 9, 10, 11])


def _encode_request(request_fields, metric_fields, type_fields, point_fields, type_field):
    data = encode_field(type_field, type_fields + encode_field(1, point_fields))
    metric = encode_field(1, b"m") + metric_fields + data
    return encode_field(1, request_fields + encode_field(2, encode_field(2, metric)))


_random_protobuf = st.tuples(_FIELDS, _FIELDS, _FIELDS, _FIELDS, _TYPE_FIELDS).map(
    lambda fields: _encode_request(*fields)
)
protobuf = st.one_of(mutate(any_of(PROTOBUF_SEEDS)), _random_protobuf, mutate(_random_protobuf))
json_bodies = json_from([request_to_json(seed) for seed in SEEDS], "resourceMetrics")
