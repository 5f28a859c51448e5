import random

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.query.service_map.reference_map import took, whole_range
from tests.query.service_map.reference_sampled_map import check_calls, check_map, sampled_graph
from tests.query.service_map.reference_sampling import adjusted_count
from tests.query.traces.reference_traces import FILTERS, matching_trace_ids
from tests.support.call_graphs import segments
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    key_values,
    request,
    span,
)

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 30) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}
MAP = "/api/v1/service-map"
QUARTER, HALF = "ot=th:c", "ot=th:8"


@settings(max_examples=examples(6), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_sampled_map_equals_the_reference_of_all_traffic(service, seed):
    tenant = fresh_tenant()
    rnd = random.Random(seed)
    spans = sampled_graph(rnd)
    for bodies in segments(rnd, spans):
        service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)
    q = rnd.choice(FILTERS)
    trace_ids = matching_trace_ids(spans, q)

    def ask(**parameters):
        return service.get(MAP, {**whole_range(), **parameters}, tenant=tenant)

    check_map(spans, ask())
    check_map(spans, ask(q=q), traces=trace_ids)
    check_calls(spans, ask(group_by="service.name"))
    check_calls(spans, ask(group_by="service.name", q=q), traces=trace_ids)


def with_state(item, trace_state):
    item.trace_state = trace_state
    return item


def edges(answer):
    return {(edge["client"], edge["server"]): edge["calls"] for edge in answer["edges"]}


@pytest.mark.parametrize(("caller", "callee"), [("", QUARTER), (QUARTER, ""), (QUARTER, HALF), (HALF, QUARTER)])
@pytest.mark.parametrize("kind", [CLIENT, INTERNAL])
def test_call_recognized_by_two_spans_has_the_larger_adjusted_count(service, tenant, kind, caller, callee):
    client = with_state(span(kind=kind, start=START, parent=b"\1" * 8), caller)
    server = with_state(span(kind=SERVER, start=START, parent=client), callee)
    service.feed([request({"web": [client], "cart": [server]})], tenant=tenant)

    answer = service.get(MAP, RANGE, tenant=tenant)

    assert edges(answer) == {("web", "cart"): 4}
    (cart,) = (node for node in answer["nodes"] if node["name"] == "cart")
    assert cart["requests"] == adjusted_count(callee)
    assert answer["meta"]["sampling"] == {"stored": 1, "adjusted": 4}


def test_other_calls_have_the_adjusted_count_of_their_span(service, tenant):
    destination = key_values({"messaging.destination.name": "mail"})
    send = with_state(span(kind=PRODUCER, start=START), QUARTER)
    receive = with_state(span(kind=CONSUMER, start=START + SECOND, parent=send), HALF)
    for message in (send, receive):
        message.attributes.extend(destination)
    linked_receive = with_state(span(kind=CONSUMER, start=START + SECOND), HALF)
    linked_receive.links.add(trace_id=send.trace_id, span_id=send.span_id)
    query = with_state(span(kind=CLIENT, start=START, attributes={"db.system.name": "redis"}), QUARTER)
    entry = with_state(span(kind=SERVER, start=START), HALF)
    service.feed(
        [request({"shop": [send, query, entry], "mailer": [receive], "audit": [linked_receive]})], tenant=tenant
    )

    answer = service.get(MAP, RANGE, tenant=tenant)

    assert edges(answer) == {
        ("shop", "mail"): 4,
        ("mail", "mailer"): 2,
        ("mail", "audit"): 2,
        ("shop", "redis"): 4,
        ("user", "shop"): 2,
    }


def test_rates_retries_and_unmatched_calls_are_weighted(service, tenant):
    client = [
        with_state(
            span(kind=CLIENT, start=START, parent=b"\1" * 8, attributes={"http.request.resend_count": count}), QUARTER
        )
        for count in (0, 1)
    ]
    server = [with_state(span(kind=SERVER, start=START, parent=caller), QUARTER) for caller in client]
    lost = [with_state(span(kind=SERVER, start=START, parent=b"\1" * 8), HALF) for _ in range(2)]
    query = with_state(span(kind=CLIENT, start=START, attributes={"db.system.name": "redis"}), HALF)
    service.feed([request({"web": [*client, query], "cart": [*server, *lost]})], tenant=tenant)

    answer = service.get(MAP, RANGE, tenant=tenant)
    frequent = service.get(MAP, {**RANGE, "min_calls": 3}, tenant=tenant)

    call, query = answer["edges"]
    assert (call["calls"], call["retries"], call["unmatched"], call["rate"]) == (8, 4, 0, 8 / 60)
    assert (query["calls"], query["unmatched"], query["rate"]) == (2, 2, 2 / 60)
    (cart,) = (node for node in answer["nodes"] if node["name"] == "cart")
    assert (cart["requests"], cart["unmatched"]) == (12, 4)
    assert answer["meta"]["completeness"] == 8 / 12
    assert edges(frequent) == {("web", "cart"): 8}


def test_points_of_edge_series_are_weighted(service, tenant):
    plan = [(0, "", 10), (0, QUARTER, 30), (1, HALF, 20)]
    spans = [
        with_state(
            span(kind=SERVER, start=START + minute * MINUTE, duration=duration, error=duration == 30), trace_state
        )
        for minute, trace_state, duration in plan
    ]
    service.feed([request({"web": spans})], tenant=tenant)

    answer = service.get(
        "/api/v1/edges/user/web", {"from": START, "to": START + 2 * MINUTE, "step": "1m"}, tenant=tenant
    )

    (series,) = answer["series"]
    assert (series["calls"], series["errors"], series["server_ns"]["n"]) == (7, 4, 3)
    assert [(point["calls"], point["errors"], point["server_ns"]["n"]) for point in series["points"]] == [
        (5, 4, 2),
        (2, 0, 1),
    ]
    assert series["points"][0]["server_ns"]["p50"] == 30
    assert answer["meta"]["sampling"] == {"stored": 3, "adjusted": 7}


def test_diff_judges_chance_by_stored_calls(service, tenant):
    later = START + 10 * MINUTE

    def requests(service_name, at, count, trace_state=""):
        spans = [with_state(span(kind=SERVER, start=at, duration=MILLISECOND), trace_state) for _ in range(count)]
        return request({service_name: spans})

    plans = [("sampled", 15, 30, "ot=th:f"), ("all", 240, 480, ""), ("few", 9, 40, "ot=th:f")]
    for name, before, after, trace_state in plans:
        service.feed(
            [requests(name, START, before, trace_state), requests(name, later, after, trace_state)], tenant=tenant
        )
    windows = {"from": later, "to": later + 10 * MINUTE, "min_calls": 10}

    answer = service.get(f"{MAP}/diff", windows, tenant=tenant)

    assert [change["after"]["server"] for change in answer["changed"]] == ["all"]
    assert (answer["unchanged"], answer["not_compared"]) == (1, 1)
    assert answer["meta"]["sampling"] == {"stored": 550, "adjusted": 480 + 16 * 70}
    assert answer["base_sampling"] == {"stored": 264, "adjusted": 240 + 16 * 24}


def test_diff_compares_sampled_with_unsampled_windows(service, tenant):
    before = [with_state(span(kind=SERVER, start=START - MINUTE), QUARTER) for _ in range(5)]
    after = [span(kind=SERVER, start=START) for _ in range(20)]
    service.feed([request({"web": [*before, *after]})], tenant=tenant)

    answer = service.get(f"{MAP}/diff", {**RANGE, "min_calls": 5}, tenant=tenant)

    assert (answer["unchanged"], answer["changed"]) == (1, [])
    assert (answer["meta"]["sampling"], answer["base_sampling"]) == (None, {"stored": 5, "adjusted": 20})


def test_percentiles_of_instances_are_weighted(service, tenant):
    cart, web = Instance("cart", "c"), Instance("web", "w")
    traffic = Traffic()
    traffic.requests(cart, START, 3, took=10)
    traffic.requests(cart, START, 1, took=30)
    traffic.calls(web, cart, START - MINUTE, 2)
    for spans in traffic.spans.values():
        for item in spans:
            item.trace_state = QUARTER if took(item) == 30 else HALF if item.start_time_unix_nano < START else ""
    service.feed(traffic.exports(), tenant=tenant)

    answer = service.get("/api/v1/topology", RANGE, tenant=tenant)

    (node,) = (node for node in answer["nodes"] if node["name"] == "c")
    assert (node["requests"], node["latency_ns"]["n"], node["latency_ns"]["p50"]) == (7, 4, 30)
    assert answer["meta"]["sampling"] == {"stored": 4, "adjusted": 7}
    assert answer["previous_sampling"] == {"stored": 2, "adjusted": 4}


def test_sampling_describes_only_shown_edges(service, tenant):
    whole, half = span(kind=CLIENT, start=START), span(kind=CLIENT, start=START)
    callees = [span(kind=SERVER, parent=caller, start=START) for caller in (whole, half)]
    for item in (half, callees[1]):
        item.trace_state = HALF
    service.feed([request({"web": [whole], "cart": [callees[0]], "app": [half], "stock": [callees[1]]})], tenant=tenant)

    def sampling(**parameters):
        return service.get(MAP, {**RANGE, **parameters}, tenant=tenant)["meta"]["sampling"]

    assert sampling() == {"stored": 2, "adjusted": 3}
    assert sampling(service="cart") is None
    assert sampling(service="stock") == {"stored": 1, "adjusted": 2}
