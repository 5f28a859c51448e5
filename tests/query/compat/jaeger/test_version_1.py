"""Version 1 of Jaeger's API, for its web page and Grafana's data source."""

from __future__ import annotations

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

from tests.query.compat.traces import NOW, START, TRACE_ID, shop_trace
from tests.support.spans import INTERNAL, MILLISECOND, SECOND, SERVER, key_values, request, span

MICROSECOND = 1000


@pytest.fixture(scope="module")
def shop(service):
    service.feed([request(shop_trace())], tenant="shop")
    return service


def data(service, path, tenant="shop", /, **parameters):
    """Return the data of an answer without errors."""
    answer = service.get(f"/api/{path}", parameters, tenant=tenant)
    assert answer["errors"] is None
    return answer["data"]


def test_lists_services_and_operations(shop):
    server = {"name": "GET /", "spanKind": "server"}

    assert data(shop, "services") == ["cart", "web"]
    assert data(shop, "services/web/operations") == ["GET", "GET /"]
    assert data(shop, "operations", service="web") == [{"name": "GET", "spanKind": "client"}, server]
    assert data(shop, "operations", service="web", spanKind="server") == [server]


@pytest.mark.slow
def test_lists_calls_between_services(shop):
    until = (NOW + SECOND) // MILLISECOND

    recent = data(shop, "dependencies", endTs=until, lookback=3_600_000)
    earlier = data(shop, "dependencies", endTs=until - 7_200_000, lookback=3_600_000)

    assert {"parent": "web", "child": "cart", "callCount": 1} in recent
    assert earlier == []


def test_trace_has_jaegers_format(service, tenant):
    root, child = (
        span("root", trace_id=TRACE_ID, kind=SERVER, start=START, duration=1_234_567),
        span("child", trace_id=TRACE_ID, span_id=b"\x00" * 7 + b"\x07", kind=INTERNAL, start=START + SECOND),
    )
    child.parent_span_id = root.span_id
    child.trace_state = "a=b"
    child.status.CopyFrom(Status(code=Status.STATUS_CODE_ERROR, message='no "stock"'))
    child.attributes.extend(key_values({"text": "ü/", "yes": True, "large": 2**60, "small": -7, "ratio": 0.5}))
    items = ArrayValue(values=[AnyValue(string_value="a"), AnyValue(int_value=1)])
    child.attributes.append(KeyValue(key="items", value=AnyValue(array_value=items)))
    child.events.append(Span.Event(time_unix_nano=START + 5000, name="retry", attributes=key_values({"n": 2})))
    child.links.append(Span.Link(trace_id=b"\x01" * 16, span_id=b"\x02" * 8))
    batch = request({"web": [root, child]})
    batch.resource_spans[0].resource.attributes.extend(key_values({"host.name": "a"}))
    batch.resource_spans[0].scope_spans[0].scope.name = "lib"
    service.feed([batch], tenant=tenant)

    (trace,) = data(service, f"traces/{TRACE_ID.hex()}", tenant)

    ((process_id, process),) = trace["processes"].items()
    assert process == {"serviceName": "web", "tags": [{"key": "host.name", "type": "string", "value": "a"}]}
    first, second = trace["spans"]
    assert first == {
        "traceID": TRACE_ID.hex(),
        "spanID": root.span_id.hex(),
        "operationName": "root",
        "references": [],
        "startTime": START // MICROSECOND,
        "duration": 1234,
        "tags": [
            {"key": "span.kind", "type": "string", "value": "server"},
            {"key": "otel.scope.name", "type": "string", "value": "lib"},
        ],
        "logs": [],
        "processID": process_id,
        "warnings": [],
    }
    assert second["references"] == [
        {"refType": "CHILD_OF", "traceID": TRACE_ID.hex(), "spanID": root.span_id.hex()},
        {"refType": "FOLLOWS_FROM", "traceID": "01" * 16, "spanID": "02" * 8},
    ]
    assert second["logs"] == [
        {
            "timestamp": (START + 5000) // MICROSECOND,
            "fields": [
                {"key": "event", "type": "string", "value": "retry"},
                {"key": "n", "type": "int64", "value": 2},
            ],
        }
    ]
    assert [(tag["key"], tag["type"], tag["value"]) for tag in second["tags"]] == [
        ("text", "string", "ü/"),
        ("yes", "bool", True),
        ("large", "int64", str(2**60)),
        ("small", "int64", -7),
        ("ratio", "float64", 0.5),
        ("items", "string", '["a",1]'),
        ("span.kind", "string", "internal"),
        ("otel.status_code", "string", "ERROR"),
        ("error", "bool", True),
        ("otel.status_description", "string", 'no "stock"'),
        ("w3c.tracestate", "string", "a=b"),
        ("otel.scope.name", "string", "lib"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("key", ["of.span", "of.resource", "of.scope", "of.event", "of.link", "with blank"])
def test_tag_can_be_an_attribute_of_any_scope(service, tenant, key):
    match, other = span("tagged", start=START), span("other", start=START)
    match.attributes.extend(key_values({"of.span": "v"}))
    match.events.add(name="e").attributes.extend(key_values({"of.event": "v", "with blank": "v"}))
    match.links.add(trace_id=b"\x01" * 16, span_id=b"\x02" * 8).attributes.extend(key_values({"of.link": "v"}))
    batch = request({"web": [match], "cart": [other]})
    batch.resource_spans[0].resource.attributes.extend(key_values({"of.resource": "v"}))
    batch.resource_spans[0].scope_spans[0].scope.attributes.extend(key_values({"of.scope": "v"}))
    service.feed([batch], tenant=tenant)

    (trace,) = data(service, "traces", tenant, service="web", tag=f"{key}:v")
    assert trace["traceID"] == match.trace_id.hex()
    assert data(service, "traces", tenant, service="web", tag=f"{key}:w") == []


@pytest.mark.slow
def test_missing_trace_is_404(service):
    response = service.response(f"/api/traces/{'ab' * 16}")

    assert response.status_code == 404
    assert response.json() == {
        "data": None,
        "total": 0,
        "limit": 0,
        "offset": 0,
        "errors": [{"code": 404, "msg": "trace not found"}],
    }


def test_answers_several_ids_and_ids_without_leading_zeros(service, tenant):
    short, long = b"\x00" * 8 + b"\x0a" * 8, b"\x0b" * 16
    service.feed([request(shop_trace(trace_id)) for trace_id in (short, long)], tenant=tenant)

    (trace,) = data(service, f"traces/{'0a' * 8}", tenant)
    answer = service.get("/api/traces", {"traceID": [long.hex(), "0a" * 8, "ff"]}, tenant=tenant)

    assert trace["traceID"] == short.hex()
    assert [trace["traceID"] for trace in answer["data"]] == [long.hex(), short.hex()]
    assert answer["errors"] == [{"msg": "trace not found", "traceID": "ff".zfill(32)}]


@pytest.mark.slow
@pytest.mark.parametrize(
    "parameters",
    [
        {"service": "web"},
        {"service": "cart", "operation": "GET /cart"},
        {"service": "cart", "tags": '{"error":"true","http.response.status_code":"500"}'},
        {"service": "cart", "tag": "http.route:/cart"},
        {"service": "cart", "tags": '{"service.name":"cart"}'},
        {"service": "cart", "minDuration": "40ms", "maxDuration": "40ms"},
        {"service": "web", "lookback": "1h", "minDuration": "", "prettyPrint": "true"},
    ],
)
def test_finds_traces_in_which_one_span_satisfies_all_conditions(shop, parameters):
    (trace,) = data(shop, "traces", end=NOW // MICROSECOND, **parameters)

    assert trace["traceID"] == TRACE_ID.hex()
    assert (len(trace["spans"]), len(trace["processes"])) == (3, 2)


@pytest.mark.slow
@pytest.mark.parametrize(
    "parameters",
    [
        {"service": "web", "operation": "GET /cart"},
        {"service": "web", "tags": '{"error":"true"}'},
        {"service": "cart", "tag": "span.kind:client"},
        {"service": "cart", "tags": '{"no such thing":"x"}'},
        {"service": "cart", "minDuration": "41ms"},
        {"service": "web", "start": (START + SECOND) // MICROSECOND},
    ],
)
def test_leaves_out_traces_without_such_a_span(shop, parameters):
    assert data(shop, "traces", end=NOW // MICROSECOND, **parameters) == []


def test_search_answers_the_most_recent_traces(service, tenant):
    traces = [shop_trace(bytes([number]) * 16, start=START + number * SECOND) for number in range(1, 6)]
    service.feed(map(request, traces), tenant=tenant)

    answer = data(service, "traces", tenant, service="cart", limit=3)

    assert [trace["traceID"][:2] for trace in answer] == ["05", "04", "03"]
    assert all(len(trace["spans"]) == 3 for trace in answer)


@pytest.mark.slow
def test_large_trace_is_complete_and_in_order(service, tenant):
    spans = [span(trace_id=TRACE_ID, start=START + at, attributes={"text": "x" * 4096}) for at in range(2200)]
    small_trace = shop_trace(b"\x01" * 16)
    service.feed([request({"web": spans[::2], "cart": spans[1::2]}), request(small_trace)], tenant=tenant)

    large, small = data(service, "traces", tenant, traceID=[TRACE_ID.hex(), "01" * 16])

    assert [one["spanID"] for one in large["spans"]] == [one.span_id.hex() for one in spans]
    assert {one["processID"] for one in large["spans"]} == set(large["processes"])
    assert len(small["spans"]) == 3


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ({}, "'service' is required"),
        ({"service": "web", "limit": "-1"}, "limit"),
        ({"service": "web", "minDuration": "5 parsecs"}, "minDuration"),
        ({"service": "web", "tags": "error"}, "JSON object"),
        ({"service": "web", "start": "2", "end": "1"}, "earlier"),
        ({"traceID": "xyz"}, "hexadecimal"),
    ],
)
def test_error_explains_the_faulty_parameter(service, parameters, words):
    response = service.response("/api/traces", parameters)

    assert response.status_code == 400
    (error,) = response.json()["errors"]
    assert error["code"] == 400
    assert words in error["msg"]
