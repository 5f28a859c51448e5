import random
from collections import defaultdict
from itertools import pairwise

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_query.service_map.answer import ServiceMap

from tests.query.metrics.ingest import feed
from tests.query.service import fresh_tenant
from tests.query.service_map.reference_map import check_map, whole_range
from tests.support.call_graphs import call_graph, segments
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.metrics import gauge, number
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    key_values,
    request,
    span,
)

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}
MAP = "/api/v1/service-map"


@pytest.mark.slow
@settings(max_examples=examples(15), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_live_map_equals_the_reference(service, seed):
    tenant = fresh_tenant()
    rnd = random.Random(seed)
    spans = call_graph(rnd)
    for bodies in segments(rnd, spans):
        service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)

    service_map = service.get(MAP, whole_range(), tenant=tenant)

    check_map(spans, service_map)
    assert service_map["meta"]["tier"] == "minute"
    assert service_map["meta"]["live"] == service_map["meta"]["effective"]


def call_chain(*names, calls=1):
    """Each service calls the next one, `calls` times, in traces of their own."""
    spans = defaultdict(list)
    for _ in range(calls):
        server = span("GET", kind=SERVER, start=START, duration=SECOND)
        spans[names[0]].append(server)
        for caller, callee in pairwise(names):
            client = span("GET", kind=CLIENT, parent=server, start=START, duration=SECOND // 2)
            server = span("GET", kind=SERVER, parent=client, start=START + MILLISECOND, duration=SECOND // 4)
            spans[caller].append(client)
            spans[callee].append(server)
    return spans


def peer_call(attributes, kind=CLIENT, **more):
    return span("call", kind=kind, start=START, parent=b"\1" * 8, attributes=attributes, **more)


def edges_of(service_map):
    return [(edge["client"], edge["server"]) for edge in service_map["edges"]]


def nodes_of(service_map):
    return [(node["name"], node["type"]) for node in service_map["nodes"]]


@pytest.mark.slow
def test_map_covers_whole_minutes(service, tenant):
    service.feed([request(call_chain("a", "b"))], tenant=tenant)

    service_map = service.get(MAP, {"from": START + 20 * SECOND, "to": START + 30 * SECOND}, tenant=tenant)

    assert service_map["meta"]["effective"] == {"from": str(START), "to": str(START + MINUTE)}
    assert [(edge["calls"], edge["rate"]) for edge in service_map["edges"]] == [(1, 1 / 60), (1, 1 / 60)]


def test_service_and_depth_limit_the_map(service, tenant):
    service.feed([request(call_chain("a", "b", "c", "d", "e"))], tenant=tenant)

    near = service.get(MAP, {**RANGE, "service": "c"}, tenant=tenant)
    far = service.get(MAP, {**RANGE, "service": "c", "depth": 2}, tenant=tenant)

    assert edges_of(near) == [("b", "c"), ("c", "d")]
    assert [node["name"] for node in near["nodes"]] == ["b", "c", "d"]
    assert edges_of(far) == [("a", "b"), ("b", "c"), ("c", "d"), ("d", "e")]


@pytest.mark.slow
def test_unknown_service_returns_suggestions(service, tenant):
    service.feed([request(call_chain("checkout", "payment"))], tenant=tenant)

    wrong = service.response(MAP, {**RANGE, "service": "chekout"}, tenant=tenant)
    quiet = service.get(MAP, {"from": START - 2 * MINUTE, "to": START - MINUTE, "service": "checkout"}, tenant=tenant)

    assert (wrong.status_code, wrong.json()["allowed"]) == (404, ["checkout"])
    assert "nothing is called 'chekout'; the closest of 3 names: checkout" in wrong.json()["detail"]
    assert (quiet["nodes"], quiet["edges"]) == ([], [])


def test_depth_is_limited(service, tenant):
    response = service.response(MAP, {"service": "a", "depth": 1000}, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, "depth")
    assert "less than or equal to 20" in response.json()["detail"]


@pytest.mark.slow
def test_min_calls_hides_edges_and_unconnected_peers(service, tenant):
    rare = {"a": [peer_call({"db.system.name": "redis"})]}
    service.feed(
        [request(call_chain("a", "b", calls=3)), request(call_chain("a", "c")), request(rare)],
        tenant=tenant,
    )

    service_map = service.get(MAP, {**RANGE, "min_calls": 2}, tenant=tenant)

    assert edges_of(service_map) == [("a", "b"), ("user", "a")]
    assert nodes_of(service_map) == [("a", "service"), ("b", "service"), ("c", "service"), ("user", "user")]


@pytest.mark.slow
def test_peers_without_spans_are_nodes_of_their_type(service, tenant):
    calls = [
        peer_call({"db.system.name": "postgresql", "db.namespace": "shop"}, duration=5 * MILLISECOND),
        peer_call({"server.address": "api.example.com"}, error=True),
        peer_call({"peer.service": "billing"}),
        peer_call({"messaging.destination.name": "orders"}, kind=PRODUCER),
    ]
    service.feed([request({"web": calls})], tenant=tenant)

    service_map = service.get(MAP, RANGE, tenant=tenant)

    assert {
        (edge["server"], edge["server_type"], edge["connection"], edge["unmatched"]) for edge in service_map["edges"]
    } == {
        ("postgresql:shop", "database", "database", 1),
        ("api.example.com", "external", "external", 1),
        ("billing", "external", "external", 1),
        ("orders", "messaging", "messaging", 1),
    }
    nodes = {node["name"]: node for node in service_map["nodes"]}
    assert (nodes["postgresql:shop"]["requests"], nodes["postgresql:shop"]["latency_ns"]["p50"]) == (1, 5 * MILLISECOND)
    assert nodes["api.example.com"]["errors"] == 1


@pytest.mark.slow
@pytest.mark.parametrize("attribute", ["peer.service", "server.address"])
def test_peer_with_the_name_of_a_service_is_that_service(service, tenant, attribute):
    service.feed(
        [request(call_chain("web", "cart")), request({"web": [peer_call({attribute: "cart"})]})], tenant=tenant
    )

    service_map = service.get(MAP, RANGE, tenant=tenant)

    assert nodes_of(service_map) == [("cart", "service"), ("web", "service"), ("user", "user")]
    assert [(edge["connection"], edge["calls"], edge["unmatched"]) for edge in service_map["edges"]][1:] == [
        ("rpc", 2, 1)
    ]


@pytest.mark.slow
def test_queue_can_have_the_name_of_a_service(service, tenant):
    send = peer_call({"messaging.destination.name": "mail"}, kind=PRODUCER, duration=MILLISECOND)
    receive = span(
        kind=CONSUMER,
        parent=send,
        start=START + 4 * MILLISECOND,
        attributes={"messaging.destination.name": "mail"},
        duration=2 * MILLISECOND,
    )
    service.feed([request({"shop": [send], "mail": [receive]})], tenant=tenant)

    service_map = service.get(MAP, RANGE, tenant=tenant)

    assert nodes_of(service_map) == [("mail", "service"), ("shop", "service"), ("mail", "messaging")]
    sending, receiving = sorted(service_map["edges"], key=lambda edge: edge["server_type"])
    assert (sending["client"], sending["server_type"]) == ("shop", "messaging")
    assert (receiving["client_type"], receiving["server_type"]) == ("messaging", "service")
    assert receiving["gap_ns"]["max"] == 3 * MILLISECOND


@pytest.mark.slow
def test_callers_linked_to_messages_keep_their_edges(service, tenant):
    query = peer_call({"db.system.name": "postgresql"})
    linked = span("work", kind=CONSUMER, start=START + MILLISECOND)
    linked.links.add(trace_id=query.trace_id, span_id=query.span_id)
    send = peer_call({"messaging.destination.name": "orders"})
    receive = span("take", kind=CONSUMER, parent=send, start=START, attributes={"messaging.destination.name": "orders"})
    service.feed([request({"web": [query, send], "worker": [linked, receive]})], tenant=tenant)

    assert edges_of(service.get(MAP, RANGE, tenant=tenant)) == [
        ("orders", "worker"),
        ("web", "orders"),
        ("web", "postgresql"),
    ]


@pytest.mark.slow
def test_service_that_sends_only_metrics_is_external(service, tenant):
    service.feed([request({"web": [peer_call({"server.address": "legacy"})]})], tenant=tenant)
    feed(service, tenant, {"legacy": [gauge("g", number(1))]})

    (node,) = [node for node in service.get(MAP, RANGE, tenant=tenant)["nodes"] if node["name"] == "legacy"]

    assert (node["type"], node["requests"]) == ("external", 1)


@pytest.mark.slow
def test_service_without_edges_is_on_the_map(service, tenant):
    service.feed([request({"alone": [span(start=START)]})], tenant=tenant)

    service_map = service.get(MAP, RANGE, tenant=tenant)

    assert (nodes_of(service_map), service_map["edges"]) == ([("alone", "service")], [])


@pytest.mark.slow
def test_edges_have_exemplars(service, tenant):
    service.feed([request(call_chain("web", "cart", calls=3))], tenant=tenant)
    slow = span("GET", kind=SERVER, start=START, duration=9 * SECOND)
    bad = span("GET", kind=SERVER, start=START, duration=3 * SECOND, error=True)
    service.feed([request({"web": [slow, bad]})], tenant=tenant)

    service_map = service.get(MAP, RANGE, tenant=tenant)

    (entry,) = (edge for edge in service_map["edges"] if edge["client"] == "user")
    slowest, typical, failed = entry["exemplars"]
    assert (slowest, failed) == (slow.trace_id.hex(), bad.trace_id.hex())
    assert typical not in (slowest, failed)


@pytest.mark.slow
def test_retries_are_counted(service, tenant):
    calls = [peer_call({"server.address": "x", "http.request.resend_count": count}) for count in (0, 1, 2)]
    service.feed([request({"web": calls})], tenant=tenant)

    (edge,) = service.get(MAP, RANGE, tenant=tenant)["edges"]

    assert (edge["calls"], edge["retries"]) == (3, 2)


def drop_rates(edges_of):
    """They go down as time goes on."""
    return [{name: value for name, value in edge.items() if name != "rate"} for edge in edges_of]


def regional(region, service, spans):
    export = request({service: spans})
    export.resource_spans[0].resource.attributes.extend(key_values({"cloud.region": region}))
    return export


@pytest.mark.slow
def test_server_can_name_a_caller_without_spans(service, tenant):
    def entry(caller):
        return span("GET", kind=SERVER, start=START, attributes={"peer.service": caller} if caller else {})

    service.feed([request({"web": [entry(""), entry("app"), entry("cart")], "cart": [entry("")]})], tenant=tenant)

    for more in ({}, {"q": "duration > 0ns"}):
        service_map = service.get(MAP, {**RANGE, **more}, tenant=tenant)
        assert [(edge["client"], edge["client_type"], edge["server"]) for edge in service_map["edges"]] == [
            ("app", "user", "web"),
            ("cart", "service", "web"),
            ("user", "user", "cart"),
            ("user", "user", "web"),
        ]
        assert nodes_of(service_map) == [("cart", "service"), ("web", "service"), ("app", "user"), ("user", "user")]


@pytest.mark.slow
def test_group_by_resource_attribute(service, tenant):
    spans = call_chain("web", "cart", calls=2)
    store = peer_call({"db.system.name": "redis"})
    service.feed(
        [
            regional("north", "web", spans["web"]),
            regional("south", "cart", [spans["cart"][0]]),
            regional("north", "cart", [spans["cart"][1], store]),
            request({"batch": [span(start=START)]}),
        ],
        tenant=tenant,
    )

    service_map = service.get(MAP, {**RANGE, "group_by": "cloud.region"}, tenant=tenant)

    assert {(edge["client"], edge["server"], edge["connection"], edge["calls"]) for edge in service_map["edges"]} == {
        ("user", "north", "rpc", 2),
        ("north", "north", "rpc", 1),
        ("north", "south", "rpc", 1),
        ("north", "redis", "database", 1),
    }
    assert [(node["name"], node["type"], node["requests"]) for node in service_map["nodes"]] == [
        ("(none)", "service", 1),
        ("north", "service", 3),
        ("south", "service", 1),
        ("redis", "database", 1),
        ("user", "user", 0),
    ]
    assert service_map["meta"]["tier"] == "raw"


@pytest.mark.slow
def test_group_by_service_name_equals_the_default_map(service, tenant):
    spans = call_graph(random.Random(7), traces=20)
    for bodies in segments(random.Random(8), spans):
        service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)

    plain = service.get(MAP, whole_range(), tenant=tenant)
    grouped = service.get(MAP, {**whole_range(), "group_by": "service.name"}, tenant=tenant)

    assert drop_rates(grouped["edges"]) == drop_rates(plain["edges"])
    assert nodes_of(grouped) == nodes_of(plain)
    assert grouped["meta"]["completeness"] == plain["meta"]["completeness"]


@pytest.mark.slow
def test_unknown_attribute_returns_suggestions(service, tenant):
    service.feed([request(call_chain("a", "b"))], tenant=tenant)

    response = service.response(MAP, {**RANGE, "group_by": "service.nam"}, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, "group_by")
    assert response.json()["allowed"] == ["service.name"]


def test_map_is_drawn_for_graphviz_and_mermaid(service, tenant):
    peers = [
        peer_call({"db.system.name": "redis"}, duration=MILLISECOND),
        peer_call({"messaging.destination.name": "jobs"}, kind=PRODUCER, duration=100 * MILLISECOND),
        peer_call({"server.address": "example.com"}, duration=SECOND),
    ]
    service.feed([request({'bob\'s "cart" \\ <1>': peers})], tenant=tenant)

    dot = service.response(MAP, {**RANGE, "format": "dot"}, tenant=tenant)
    mermaid = service.response(MAP, {**RANGE, "format": "mermaid"}, tenant=tenant)

    assert 'n0 [label="bob\'s \\"cart\\" \\\\ <1>", shape=box' in dot.text
    assert 'label="redis", shape=cylinder' in dot.text
    assert "color=green, penwidth=3" in dot.text
    assert "color=orange, penwidth=2" in dot.text
    assert "color=red, penwidth=1" in dot.text
    assert mermaid.text.splitlines() == [
        "flowchart LR",
        '  n0("bob\'s &quot;cart&quot; \\ &lt;1&gt;")',
        '  n1{{"example.com"}}',
        '  n2[["jobs"]]',
        '  n3[("redis")]',
        '  n0 -->|"1, p95 1 s"| n1',
        '  n0 -->|"1, p95 100 ms"| n2',
        '  n0 -->|"1, p95 1 ms"| n3',
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "ends", [{"from": 0, "to": 1}, {"from": 0, "to": "now"}, {"from": "now", "to": "2261-01-01T00:00:00Z"}]
)
def test_extreme_time_ranges_return_an_empty_map(service, tenant, ends):
    assert service.get(MAP, ends, tenant=tenant)["edges"] == []


@pytest.mark.slow
def test_empty_store_returns_an_empty_map(service, tenant):
    service_map = service.get(MAP, tenant=tenant)

    assert (service_map["nodes"], service_map["edges"]) == ([], [])
    assert (service_map["meta"]["completeness"], service_map["meta"]["freshness"]) == (1, None)


@pytest.mark.slow
def test_response_has_exactly_the_fields_of_its_model(service, tenant):
    spans = call_chain("a", "b")
    spans["b"].append(peer_call({"db.system.name": "redis"}))
    service.feed([request(spans)], tenant=tenant)

    service_map = service.get(MAP, RANGE, tenant=tenant)

    assert ("b", "redis") in edges_of(service_map)
    assert ServiceMap.model_validate(service_map).model_dump(mode="json", by_alias=True) == service_map
