"""Queries from the documentation of the OpenTelemetry Collector's ClickHouse exporter, and those of Grafana."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)
from spanhouse_storage import METRICS

from tests.support import clock
from tests.support.metrics import (
    counter,
    exponential_histogram,
    gauge,
    histogram,
    metrics_request,
    metrics_segment,
    number,
    summary,
)
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, request, segment, span

pytestmark = pytest.mark.slow

NOW = clock.NOW // SECOND * SECOND
TRACE = "0102030405060708090a0b0c0d0e0f10"
TRACE_QUERY = """
WITH
    {id:String} AS trace_id,
    (SELECT min(Start) FROM otel_traces_trace_id_ts WHERE TraceId = trace_id) AS first,
    (SELECT max(End) + 1 FROM otel_traces_trace_id_ts WHERE TraceId = trace_id) AS last
SELECT
    TraceId AS traceID, SpanId AS spanID, ParentSpanId AS parentSpanID,
    ServiceName AS serviceName, SpanName AS operationName,
    multiply(toUnixTimestamp64Nano(Timestamp), 0.000001) AS startTime,
    multiply(Duration, 0.000001) AS duration,
    arrayMap(k -> map('key', k, 'value', SpanAttributes[k]), mapKeys(SpanAttributes)) AS tags,
    arrayMap(k -> map('key', k, 'value', ResourceAttributes[k]), mapKeys(ResourceAttributes)) AS serviceTags,
    if(StatusCode IN ('Error', 'STATUS_CODE_ERROR'), 2, 0) AS statusCode,
    SpanKind AS kind
FROM otel_traces
WHERE TraceId = trace_id AND Timestamp >= first AND Timestamp <= last
ORDER BY startTime, parentSpanID
LIMIT 1000
"""


@pytest.fixture(scope="module")
def store(tmp_path_factory, embedded_stores):
    directory = tmp_path_factory.mktemp("views")
    with embedded_stores.open(directory / "engine") as store:
        insert_data(store, directory / "segment")
        yield store


def insert_data(store, path):
    """Store a trace of two spans, and two points of each type of metric."""
    path.write_bytes(segment([request(spans()).SerializeToString()]) + segment([b""], tenant="_spanhouse"))
    store.insert_segment(path, "spans")
    path.write_bytes(metrics_segment([metrics_request({"web": metrics()}, resource={"host.name": "a"})]))
    store.insert_segment(path, "metrics", METRICS)


def spans():
    trace_id = bytes.fromhex(TRACE)
    root = span("GET /", trace_id=trace_id, kind=SERVER, start=NOW, duration=2 * SECOND, attributes={"http.route": "/"})
    call = span("GET", parent=root, kind=CLIENT, start=NOW, error=True, attributes={"peer.service": "cart"})
    call.events.add(time_unix_nano=NOW, name="retry", attributes=key_values({"n": 2}))
    call.links.add(trace_id=b"\x01" * 16, span_id=b"\x02" * 8)
    return {"web": [root, call]}


def metrics():
    def two_points(point_type, **members):
        return [point_type(time_unix_nano=NOW + offset * SECOND, **members) for offset in (0, 1)]

    exemplar = Exemplar(time_unix_nano=NOW, as_double=1.5, trace_id=b"\x01" * 16, span_id=b"\x02" * 8)
    buckets = ExponentialHistogramDataPoint.Buckets(offset=-1, bucket_counts=[1, 2])
    quantile = SummaryDataPoint.ValueAtQuantile(quantile=0.5, value=0.1)
    return [
        gauge("queue.size", *(number(size, {"queue": "a"}, at=NOW + size * SECOND) for size in (0, 1))),
        counter("calls", *(number(calls, at=NOW + calls * SECOND, exemplars=[exemplar]) for calls in (0, 1))),
        histogram(
            "duration", *two_points(HistogramDataPoint, count=3, sum=2.5, bucket_counts=[1, 2], explicit_bounds=[0.5])
        ),
        exponential_histogram("size", *two_points(ExponentialHistogramDataPoint, count=3, scale=2, positive=buckets)),
        summary("wait", *two_points(SummaryDataPoint, count=3, sum=0.5, quantile_values=[quantile])),
    ]


def test_trace_is_selected_by_id(store):
    root, call = store.rows(TRACE_QUERY, {"id": TRACE})

    assert root["traceID"] == call["traceID"] == TRACE
    assert (root["parentSpanID"], call["parentSpanID"]) == ("", root["spanID"])
    assert (root["operationName"], root["kind"], root["statusCode"]) == ("GET /", "Server", 0)
    assert (call["operationName"], call["kind"], call["statusCode"]) == ("GET", "Client", 2)
    assert (root["startTime"], root["duration"]) == (pytest.approx(NOW / 1e6), 2000)
    assert root["tags"] == [{"key": "http.route", "value": "/"}]
    assert root["serviceTags"] == [{"key": "service.name", "value": "web"}]


@pytest.mark.parametrize(
    "condition",
    ["SpanAttributes['peer.service'] = 'cart'", "StatusCode = 'Error'", "SpanKind = 'Client'", "ParentSpanId != ''"],
)
def test_spans_are_selected_by_attributes_status_and_kind(store, condition):
    rows = store.rows(
        f"""
        SELECT SpanName, toString(Events.Name) AS events, toString(Links.TraceId) AS links FROM otel_traces
        WHERE ServiceName = 'web' AND Timestamp >= now() - INTERVAL 3 DAY AND {condition} LIMIT 100
        """
    )

    assert rows == [{"SpanName": "GET", "events": "['retry']", "links": f"['{'01' * 16}']"}]


def test_events_can_be_read_as_columns_and_as_tuples(store):
    (row,) = store.rows(
        """
        SELECT
            arrayMap((name, at, attributes) -> (name, toUnixTimestamp64Milli(at), attributes['n']),
                Events.Name, Events.Timestamp, Events.Attributes) AS by_column,
            arrayMap(e -> (e.Name, toUnixTimestamp64Milli(e.Timestamp), e.Attributes['n']), Events) AS by_item
        FROM otel_traces WHERE notEmpty(Events)
        """
    )

    assert row["by_column"] == row["by_item"] == [("retry", NOW // 1_000_000, "2")]


@pytest.mark.parametrize(
    ("table", "name", "values"),
    [
        ("gauge", "queue.size", {"Value": [0, 1], "Attributes": [{"queue": "a"}] * 2}),
        ("sum", "calls", {"Value": [0, 1], "AggregationTemporality": [2, 2], "IsMonotonic": [True, True]}),
        ("histogram", "duration", {"Count": [3, 3], "Sum": [2.5, 2.5], "BucketCounts": [[1, 2]] * 2, "Max": [0, 0]}),
        ("exponential_histogram", "size", {"Scale": [2, 2], "PositiveOffset": [-1, -1], "ZeroCount": [0, 0]}),
        ("summary", "wait", {"Count": [3, 3], "ValueAtQuantiles.Value": [[0.1], [0.1]]}),
    ],
)
def test_metric_points_have_the_columns_of_the_exporter(store, table, name, values):
    rows = store.rows(
        f"""
        SELECT TimeUnix, ServiceName, ResourceAttributes['host.name'] AS host, {", ".join(values)}
        FROM otel_metrics_{table}
        WHERE MetricName = {{name:String}} AND TimeUnix > now() - INTERVAL 3 DAY
        ORDER BY TimeUnix
        """,
        {"name": name},
    )

    assert {column: [row[column] for row in rows] for column in values} == values
    assert [(row["ServiceName"], row["host"]) for row in rows] == [("web", "a")] * 2
    assert [row["TimeUnix"].second for row in rows] == [(NOW // SECOND + offset) % 60 for offset in (0, 1)]


def test_exemplars_have_their_trace_id(store):
    rows = store.rows("SELECT Exemplars.TraceId AS traces, Exemplars.Value AS values FROM otel_metrics_sum")

    assert rows == [{"traces": ["01" * 16], "values": [1.5]}] * 2


def test_views_are_read_only(store):
    with pytest.raises(Exception, match="not supported by storage View"):
        store.command("INSERT INTO otel_traces (TraceId) VALUES ('1')")
