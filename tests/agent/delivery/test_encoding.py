from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.metrics.v1 import metrics_pb2
from opentelemetry.proto.trace.v1 import trace_pb2
from spanhouse_agent.delivery.encoding import encode_points, encode_spans, split_points
from spanhouse_agent.telemetry import Exemplar, Metric, Point, Span

from tests.agent.collector import attributes_of, decode_points

RESOURCE = {"service.name": "spanhouse-agent", "spanhouse.agent.interval": 30_000}
GAUGE = Metric("probe.duration", "s", "Duration.")
COUNTER = Metric("system.disk.io", "By", "Bytes.", "counter")
LEVEL = Metric("system.memory.usage", "By", "Memory.", "up_down_counter")
TRACE_ID, SPAN_ID = bytes(range(16)), bytes(range(8))


def test_kinds_of_metrics_have_their_types():
    points = [Point(GAUGE, 9, 0.5), Point(COUNTER, 9, 3, start=4), Point(LEVEL, 9, 7), Point(GAUGE, 10, 0)]
    (resource,) = ExportMetricsServiceRequest.FromString(encode_points(RESOURCE, points).body).resource_metrics
    gauge, counter, level = resource.scope_metrics[0].metrics
    assert attributes_of(resource.resource) == RESOURCE
    assert (gauge.name, gauge.unit, gauge.description) == ("probe.duration", "s", "Duration.")
    assert [(point.time_unix_nano, point.as_double) for point in gauge.gauge.data_points] == [(9, 0.5), (10, 0)]
    assert gauge.gauge.data_points[1].HasField("as_double")
    assert counter.sum.aggregation_temporality == metrics_pb2.AGGREGATION_TEMPORALITY_DELTA
    assert (counter.sum.is_monotonic, counter.sum.data_points[0].start_time_unix_nano) == (True, 4)
    assert level.sum.aggregation_temporality == metrics_pb2.AGGREGATION_TEMPORALITY_CUMULATIVE
    assert not level.sum.is_monotonic


def test_point_without_value_keeps_its_attributes_and_exemplar():
    exemplar = Exemplar({"error.type": "late"}, TRACE_ID, SPAN_ID)
    attributes = {"text": "Zürich \udcff", "negative": -5, "one": 1, "flag": True}
    ((_, point, _),) = decode_points(encode_points(RESOURCE, [Point(GAUGE, 9, None, attributes, 0, exemplar)]).body)
    assert (point.flags, point.WhichOneof("value")) == (metrics_pb2.DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK, None)
    assert attributes_of(point) == attributes | {"text": "Zürich ?"}
    assert attributes_of(point)["flag"] is True
    (decoded,) = point.exemplars
    assert (decoded.trace_id, decoded.span_id, decoded.time_unix_nano) == (TRACE_ID, SPAN_ID, 9)
    assert attributes_of(decoded, "filtered_attributes") == {"error.type": "late"}


def test_span_is_a_client_span_with_status_and_events():
    common = {"name": "GET", "trace_id": TRACE_ID, "span_id": SPAN_ID, "start": 5, "end": 8, "attributes": {"a": 1}}
    batch = encode_spans(RESOURCE, [Span(**common, error="timeout", events=[(6, "connected")]), Span(**common)])
    failed, passed = ExportTraceServiceRequest.FromString(batch.body).resource_spans[0].scope_spans[0].spans
    assert (failed.name, failed.trace_id, failed.span_id) == ("GET", TRACE_ID, SPAN_ID)
    assert (failed.start_time_unix_nano, failed.end_time_unix_nano, attributes_of(failed)) == (5, 8, {"a": 1})
    assert (failed.kind, failed.flags) == (trace_pb2.Span.SPAN_KIND_CLIENT, 1)
    assert (failed.status.code, failed.status.message) == (trace_pb2.Status.STATUS_CODE_ERROR, "timeout")
    assert [(event.time_unix_nano, event.name) for event in failed.events] == [(6, "connected")]
    assert not passed.HasField("status")


def test_joined_requests_are_split_down_to_single_points():
    points = [Point(metric, 9, value) for metric in (GAUGE, COUNTER) for value in range(3)]
    body = encode_points(RESOURCE, points).body + encode_points({"service.name": "other"}, points[:1]).body

    def leaves(body):
        halves = split_points(body)
        assert [half.spans for half in halves] == [len(decode_points(half.body)) for half in halves]
        return [leaf for half in halves for leaf in leaves(half.body)] or [decode_points(body)]

    assert leaves(body) == [[point] for point in decode_points(body)]
