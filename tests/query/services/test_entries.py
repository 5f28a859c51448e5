"""A request begins where work enters a service, in whichever batches its spans arrive."""

import pytest

from tests.query.edge_rollup import correct
from tests.query.metrics.from_spans.asking import START, query_number
from tests.query.service_map.deployments import count_calls, get
from tests.support import field_traces as shapes
from tests.support.field_traces import GET, Trace
from tests.support.request_kinds import proxy_span
from tests.support.spans import CLIENT, INTERNAL, SECOND, SERVER, group_by_service, request

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_tables")]


def send(service, tenant, *segments):
    for spans in segments:
        service.feed([request(group_by_service(spans))], tenant=tenant)
    if len(segments) > 1:
        correct(service)


def count(service, tenant):
    return {row["service"]: (row["requests"], row["errors"]) for row in get(service, tenant, "services")["services"]}


def describe(service, tenant):
    """Return requests and percentiles from the rollups and from the spans, and the edges."""
    services = get(service, tenant, "services")["services"]
    service_map, filtered = get(service, tenant), get(service, tenant, q="duration > 0ns")
    return {
        "services": {row["service"]: (row["requests"], row["errors"], row["latency_ns"]) for row in services},
        "nodes": {node["name"]: (node["requests"], node["errors"], node["latency_ns"]) for node in filtered["nodes"]},
        "edges": {
            (edge["client"], edge["server"]): (edge["calls"], edge["errors"], edge["client_ns"], edge["server_ns"])
            for edge in service_map["edges"]
        },
    }


def test_traces_give_equal_answers_in_the_batches_of_an_sdk(service, tenant):
    spans = []
    for shape in shapes.SHAPES:
        for number in range(12):
            shape(trace := Trace(START + number * SECOND // 10))
            spans += trace
    send(service, tenant, spans)

    spans.sort(key=lambda pair: pair[1].end_time_unix_nano)
    send(service, f"{tenant}-cut", *(spans[first : first + 25] for first in range(0, len(spans), 25)))

    expected = describe(service, tenant)
    assert describe(service, f"{tenant}-cut") == expected
    assert expected["edges"]["search", "model:small"][0] == expected["edges"]["planner", "chroma"][0] == 12
    assert expected["services"]["flags"][2]["p99"] < SECOND / 100


def test_steps_stop_counting_when_their_request_arrives(service, tenant):
    shapes.agent(trace := Trace(START))
    steps = [pair for pair in trace if pair[1].name in ("queue.put", "handler.on_message")]
    for pair in steps:
        send(service, tenant, [pair])
    assert count(service, tenant) == {"agent": (4, 0)}

    send(service, tenant, [pair for pair in trace if pair not in steps])
    correct(service)

    assert count(service, tenant)["agent"] == (1, 0)
    assert (
        get(service, tenant, "traces", q="service = agent and kind = request and operation = queue.put")["total"] == 0
    )


@pytest.mark.parametrize("name", ["GET /items", "handle"])
@pytest.mark.parametrize("is_apart", [False, True])
def test_server_that_leaks_the_context_of_its_start_keeps_its_requests(service, tenant, name, is_apart):
    trace = Trace(START)
    startup = trace.add("leaky", "listen", INTERNAL, ms=5)
    for at in range(10, 60, 10):
        trace.add("leaky", name, SERVER, startup, at=at, ms=3)
    send(service, tenant, *([trace[:1], trace[1:]] if is_apart else [trace]))

    assert count(service, tenant) == {"leaky": (6, 0)}


@pytest.mark.parametrize("has_flags", [False, True])
@pytest.mark.parametrize(("name", "life"), [("GET /items", 5000), ("handle", 60_000)])
def test_main_function_does_not_contain_the_requests_of_its_server(service, tenant, has_flags, name, life):
    trace = Trace(START, has_flags=has_flags)
    main = trace.add("leaky", "main", INTERNAL, ms=life)
    for at in range(0, 5000, 1000):
        trace.add("leaky", name, SERVER, main, at=at)
    send(service, tenant, trace[1:-1], [trace[-1], trace[0]])

    assert count(service, tenant) == {"leaky": (6, 0)}


@pytest.mark.parametrize("name", ["GET /items", "handle"])
def test_other_operations_do_not_decide_for_one_that_leaks(service, tenant, name):
    trace = Trace(START)
    main = trace.add("shop", "main", INTERNAL)
    for at in range(50):
        trace.add("shop", name, SERVER, main, at=at, error=True)
    shapes.two_instrumentations(trace)
    send(service, tenant, trace[1:])

    answers = describe(service, tenant)
    peers = {node["name"]: node["requests"] for node in get(service, tenant, "topology")["nodes"]}
    assert answers["services"]["shop"][:2] == answers["nodes"]["shop"][:2] == (51, 50)
    assert peers["shop"] == 51


def test_requests_below_a_span_that_is_declared_as_none_count(service, tenant):
    trace = Trace(START)
    connection = trace.add("chat", "connection", SERVER, attributes={"spanhouse.role": "none"})
    for name in ("GET /items", "handle"):
        trace.add("chat", name, SERVER, connection)
    send(service, tenant, trace)

    assert count(service, tenant) == {"chat": (2, 0)}


def test_server_span_is_within_a_short_request_of_another_kind(service, tenant):
    trace = Trace(START)
    wrapper = trace.add("function", "invoke", INTERNAL, trace.call("web"), ms=900)
    trace.add("function", "GET /items", SERVER, wrapper, at=800, ms=50, attributes=GET)
    send(service, tenant, trace)

    assert count(service, tenant)["function"] == (1, 0)


def test_inner_span_may_outlast_its_request(service, tenant):
    trace = Trace(START)
    aborted = trace.add("shop", "GET", SERVER, ms=15_000, attributes=GET)
    trace.add("shop", "GET /ads", SERVER, aborted, at=1, ms=100_000, attributes=GET)
    send(service, tenant, trace)

    assert count(service, tenant) == {"shop": (1, 0)}


def test_leaking_server_with_two_instrumentations_and_steps_counts_each_request_once(service, tenant):
    trace = Trace(START)
    main = trace.add("leaky", "main", INTERNAL)
    for at in range(0, 5000, 1000):
        outer = trace.add("leaky", "GET", SERVER, main, at=at, attributes=GET)
        inner = trace.add("leaky", "GET /items", SERVER, outer, at=at, attributes=GET)
        trace.add("leaky", "queue.put", SERVER, inner, at=at, ms=1)
    send(service, tenant, trace[1:-1], trace[-1:])

    assert count(service, tenant) == {"leaky": (5, 0)}


@pytest.mark.parametrize(("has_flags", "is_apart"), [(True, True), (False, False), (False, True)], ids=str)
def test_internal_span_with_a_parent_in_another_service_is_a_request(service, tenant, has_flags, is_apart):
    shapes.without_kinds(trace := Trace(START, has_flags=has_flags), fails=True)
    send(service, tenant, *([trace[:2], trace[2:]] if is_apart else [trace]))

    assert count(service, tenant)["planner"] == (1, 1)
    assert get(service, tenant, "traces", q="service = planner and kind = request")["total"] == 1


def test_request_counts_although_its_parent_never_arrives(service, tenant):
    shapes.without_kinds(trace := Trace(START), fails=True)
    send(service, tenant, trace[2:])

    failed = 'spanhouse_service_requests_total{status_code="STATUS_CODE_ERROR"}'
    assert query_number(service, tenant, f"sum(increase({failed}[5m]))", 5) == 1


def test_calls_with_a_remote_parent_count_only_in_a_service_without_other_requests(service, tenant):
    trace = Trace(START)
    for name in ("script", "server"):
        trace.add(name, "GET", CLIENT, trace.call("web"))
    trace.add("server", "GET /", SERVER)
    send(service, tenant, trace)

    assert count(service, tenant) == {"web": (2, 0), "script": (1, 0), "server": (1, 0)}


@pytest.mark.parametrize("has_flags", [False, True])
def test_span_beside_a_server_span_is_no_request(service, tenant, has_flags):
    trace = Trace(START, has_flags=has_flags)
    call = trace.call("web")
    trace.add("stock", "get", SERVER, call)
    trace.add("stock", "count", INTERNAL, call)
    send(service, tenant, trace)

    assert count(service, tenant)["stock"] == (1, 0)
    assert count_calls(get(service, tenant)) == {("user", "web"): 1, ("web", "stock"): 1}


def test_application_without_kinds_replaces_its_sidecar(service, tenant):
    trace = Trace(START)
    trace.append(("cart.shop", inbound := proxy_span("cart", SERVER, START)))
    trace.add("cart", "handle", INTERNAL, inbound)
    send(service, tenant, trace)

    assert count(service, tenant) == {"cart": (1, 0)}


def test_unmarked_stream_is_no_latency_of_its_service(service, tenant):
    trace = Trace(START)
    for at in range(20):
        trace.add("flags", "flags.Flags/Resolve", SERVER, at=at, ms=1)
        trace.add("flags", "flags.Flags/Events", SERVER, at=at - 500_000, ms=600_000)
        trace.add("ads", "ads.Ads/Get", SERVER, at=at, ms=1 if at < 10 else 120_000)
    send(service, tenant, trace)

    answers = describe(service, tenant)
    (version,) = get(service, tenant, "services/flags/versions")["versions"]
    peers = {node["name"]: node for node in get(service, tenant, "topology")["nodes"]}

    for rows in (answers["services"], answers["nodes"]):
        assert (rows["flags"][0], rows["flags"][2]["n"]) == (40, 20)
        assert rows["ads"][2]["p95"] > 100 * SECOND
    assert version["latency_ns"]["n"] == 20
    assert peers["flags"]["latency_ns"]["p95"] < SECOND


@pytest.mark.parametrize(
    ("attributes", "responses", "ms", "is_stream"),
    [
        ({"grpc.method.kind": "bidi_streaming"}, 0, 40, True),
        ({"http.request.header.accept": "text/event-stream"}, 0, 40, True),
        ({"http.request.header.accept": "application/json, text/event-stream"}, 0, 40, False),
        ({}, 2, 45_000, True),
        ({}, 1, 45_000, False),
        ({}, 2, 40, False),
    ],
)
def test_stream_is_recognized_by_its_attributes_or_messages(service, tenant, attributes, responses, ms, is_stream):
    trace = Trace(START)
    item = trace.add("flags", "Changes", SERVER, ms=ms, attributes=attributes)
    for direction in ["RECEIVED", "RECEIVED", *["SENT"] * responses]:
        item.events.add(name="message").attributes.add(key="message.type").value.string_value = direction
    trace.add("flags", "Resolve", SERVER)
    send(service, tenant, trace)

    requests, _, latency = describe(service, tenant)["services"]["flags"]
    assert (requests, latency["n"]) == (2, 1 if is_stream else 2)
