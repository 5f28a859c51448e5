"""A sidecar belongs to its workload."""

import random

import pytest

from tests.query.edge_rollup import create_rollup, roll_up, run_step
from tests.query.metrics.from_spans.asking import MINUTE, START
from tests.query.service_map.deployments import (
    count_calls,
    count_requests,
    count_series,
    export,
    forget_new_columns,
    get,
)
from tests.support.spans import CLIENT, MILLISECOND, SERVER, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_tables")]

GATEWAY = "istio-ingressgateway"
WORKLOADS = {(GATEWAY, "front"): 4, ("front", "cart"): 4, ("cart", "bank.example"): 4}
SIDECARS = dict.fromkeys(
    [
        *((GATEWAY, "front.shop"), ("front.shop", "front"), ("front", "front.shop"), ("front.shop", "cart.shop")),
        *(("cart.shop", "cart"), ("cart", "cart.shop"), ("cart.shop", "bank.example")),
    ],
    4,
)


def mesh(suffix=".shop", *, has_applications=True, start=START + MINUTE, count=4):
    """Return one export for each span of gateway → front → cart → bank. Each takes 10 ms less than its parent.

    Only the client span of front fails. Only applications name their environment.
    """
    hops = [(GATEWAY, CLIENT, True)]
    for name in ("front", "cart"):
        hops += [(name, SERVER, True), (name, SERVER, False), (name, CLIENT, False), (name, CLIENT, True)]
    exports = []
    for _ in range(count):
        parent = b""
        for level, (name, kind, is_proxy) in enumerate(hop for hop in hops if hop[2] or has_applications):
            attributes = {"component": "proxy", "istio.canonical_service": name} if is_proxy else {}
            attributes |= {"server.address": "bank.example"} if (name, kind) == ("cart", CLIENT) else {}
            parent = span(
                "proxied" if is_proxy else f"GET /{name}",
                kind=kind,
                parent=parent,
                start=start + level * MILLISECOND,
                duration=(100 - 10 * level) * MILLISECOND,
                error=(name, kind, is_proxy) == ("front", CLIENT, False),
                attributes=attributes,
            )
            if is_proxy:
                exports.append(export(name if name == GATEWAY else name + suffix, [parent], proxy="envoy"))
            else:
                exports.append(export(name, [parent], "production"))
    return exports


def describe(answer, client, server):
    edge = next(edge for edge in answer["edges"] if (edge["client"], edge["server"]) == (client, server))
    return edge["errors"], *(edge[side]["max"] // MILLISECOND for side in ("client_ns", "server_ns", "gap_ns"))


@pytest.mark.parametrize("suffix", [".shop", ""])
@pytest.mark.parametrize("segments", [1, 5])
@pytest.mark.parametrize("is_rolled_up", [False, True])
def test_call_through_two_sidecars_is_one_call(service, tenant, suffix, segments, is_rolled_up):
    exports, rollup = mesh(suffix), create_rollup(service)
    random.Random(segments).shuffle(exports)
    for number in range(segments):
        service.feed(exports[number::segments], tenant=tenant)
        run_step(service, rollup) if is_rolled_up else get(service, tenant)

    for parameters in ({}, {"q": 'service = "cart"'}):
        answer = get(service, tenant, **parameters)
        assert count_calls(answer) == WORKLOADS
        assert count_requests(answer) == {GATEWAY: 4, "front": 4, "cart": 4}
        assert describe(answer, "front", "cart") == (4, 70, 40, 30)
        assert describe(answer, GATEWAY, "front") == (0, 100, 80, 20)
        assert answer["meta"]["completeness"] == 1
    assert count_calls(get(service, tenant, environment="production")) == WORKLOADS
    assert get(service, tenant, "service-map/incoming")["total"]["requests"] == 4
    assert get(service, tenant, "edges/front/cart")["series"][0]["errors"] == 4
    (operation,) = get(service, tenant, "service-map/operations", client="front", server="cart")["operations"]
    assert (operation["operation"], operation["requests"]) == ("GET /cart", 4)
    selector = 'spanhouse_service_calls_failed_total{client="front", server="cart"}'
    assert count_series(service, tenant, selector) == {("front", "cart", "production"): 4}


def test_span_of_the_application_can_be_in_the_next_minute(service, tenant):
    exports, rollup = mesh(start=START + MINUTE - 6 * MILLISECOND, count=1), create_rollup(service)
    for part in (exports[:6], exports[6:]):
        service.feed(part, tenant=tenant)
        run_step(service, rollup)

    assert describe(get(service, tenant), "front", "cart") == (1, 70, 40, 30)


def test_sidecars_without_applications_stand_for_their_workloads(service, tenant):
    service.feed(mesh(has_applications=False), tenant=tenant)

    answer = get(service, tenant)

    assert count_calls(answer) == WORKLOADS
    assert count_requests(answer) == {GATEWAY: 4, "front": 4, "cart": 4}
    assert count_calls(get(service, tenant, service="cart")).keys() == {("front", "cart"), ("cart", "bank.example")}
    assert get(service, tenant, "service-map/incoming")["total"]["requests"] == 4
    (operation,) = get(service, tenant, "service-map/operations", client="front", server="cart")["operations"]
    assert (operation["operation"], operation["requests"]) == ("proxied", 4)


@pytest.mark.parametrize("is_rolled_up", [False, True])
def test_sidecars_are_shown_on_request(service, tenant, is_rolled_up):
    service.feed(mesh(), tenant=tenant)
    if is_rolled_up:
        roll_up(service)

    answer = get(service, tenant, sidecars="true")
    tempo = count_series(service, tenant, "traces_service_graph_request_total")

    assert count_calls(answer) == count_calls(get(service, tenant, "topology")) == SIDECARS
    assert count_requests(answer) == dict.fromkeys((GATEWAY, "front", "front.shop", "cart", "cart.shop"), 4)
    assert describe(answer, "front.shop", "cart.shop") == (0, 60, 50, 10)
    assert tempo == {(*edge, ""): calls for edge, calls in SIDECARS.items()}
    assert ("front.shop", "cart.shop") in count_calls(get(service, tenant, service="front.shop"))
    assert get(service, tenant, "edges/front/front.shop")["series"][0]["calls"] == 4


@pytest.mark.not_on_cluster
def test_old_rows_continue_the_series_of_workloads(service, tenant):
    service.feed(mesh(), tenant=tenant)
    roll_up(service)
    forget_new_columns(service, tenant)

    series = count_series(service, tenant, "spanhouse_service_calls_total")

    assert series == {(*edge, "production"): calls for edge, calls in WORKLOADS.items()}
