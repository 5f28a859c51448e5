"""Calls without a server span belong to the service behind their address."""

import pytest

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
DAY = 1440 * MINUTE
START = (NOW // MINUTE - 20) * MINUTE
OUTAGE = START + 5 * MINUTE
WHOLE = {"from": START, "to": START + 10 * MINUTE}
DURING_OUTAGE = {"from": OUTAGE, "to": START + 10 * MINUTE}
MAP = "/api/v1/service-map"
ALIAS = "books.corp.example"


def call(address, *, start=START, kind=CLIENT, parent=b"\1" * 8, error=False):
    return span(kind=kind, parent=parent, start=start, error=error, attributes={"server.address": address})


def answered(client, address, server, *, start=START, delay=0, kinds=(CLIENT, SERVER)):
    caller = call(address, start=start, kind=kinds[0])
    return request({client: [caller], server: [span(kind=kinds[1], parent=caller, start=start + delay)]})


def refused(client, address, times=1):
    return request({client: [call(address, start=OUTAGE, error=True) for _ in range(times)]})


def with_resource(export, attributes):
    """Add attributes to the last resource of a request."""
    export.resource_spans[-1].resource.attributes.extend(key_values(attributes))
    return export


def edges(answer):
    fields = ("client", "server", "server_type", "connection", "calls", "errors")
    return [tuple(edge[name] for name in fields) for edge in answer["edges"]]


def destinations_of_errors(answer):
    return {(edge["client"], edge["server"]) for edge in answer["edges"] if edge["errors"]}


@pytest.fixture(scope="module")
def outage(service):
    """Return a tenant in which `ledger` answered two calls and then refused three."""
    tenant = fresh_tenant()
    answers = [with_resource(answered("till", ALIAS, "ledger"), {"service.instance.id": "l-1"}) for _ in range(2)]
    service.feed([*answers, refused("till", ALIAS, 3)], tenant=tenant)
    return tenant


# These tests come first, because the rollup of a store includes all tenants.
def test_answered_and_refused_calls_are_one_edge(service, tenant):
    service.feed([answered("till", "10.8.0.3", "ledger"), refused("till", "10.8.0.3")], tenant=tenant)

    service_map = service.get(MAP, WHOLE, tenant=tenant)

    assert edges(service_map) == [("till", "ledger", "service", "rpc", 2, 1)]
    assert [node["name"] for node in service_map["nodes"]] == ["ledger", "till"]
    failed = service.get(MAP, {**WHOLE, "q": "status = error"}, tenant=tenant)
    assert edges(failed) == [("till", "ledger", "service", "rpc", 1, 1)]


def test_shared_and_foreign_addresses_stay_external(service, tenant):
    exports = [
        answered("till", "gateway.example", "ledger"),
        answered("app", "gateway.example", "mail"),
        answered("till", "localhost", "ledger"),
        answered("till", "pay.vendor.example", "webhooks", delay=5 * SECOND),
        answered("till", "functions.cloud.example", "resize"),
        request({"till": [call("functions.cloud.example") for _ in range(10)]}),
    ]
    addresses = ("gateway.example", "localhost", "pay.vendor.example", "functions.cloud.example", "ledger.example")
    service.feed([*exports, *(refused("till", address) for address in addresses)], tenant=tenant)

    assert destinations_of_errors(service.get(MAP, WHOLE, tenant=tenant)) == {("till", host) for host in addresses}


def test_short_name_can_be_another_service_for_each_client(service, tenant):
    exports = [answered("till", "mail", "mail"), answered("teller", "mail", "bank/mail")]
    service.feed([*exports, refused("till", "mail"), refused("teller", "mail")], tenant=tenant)

    for grouping in ({}, {"group_by": "service.name"}):
        service_map = service.get(MAP, WHOLE | grouping, tenant=tenant)
        assert destinations_of_errors(service_map) == {("till", "mail"), ("teller", "bank/mail")}


def test_kubernetes_name_needs_no_answered_call(service, tenant):
    ledger = with_resource(request({"ledger": [span(start=START)]}), {"k8s.namespace.name": "money"})
    hosts = ("ledger.money", "ledger.money.svc.cluster.local", "ledger.test.svc")
    service.feed([ledger, *(refused("till", host) for host in hosts)], tenant=tenant)

    assert edges(service.get(MAP, WHOLE, tenant=tenant)) == [
        ("till", "ledger", "service", "rpc", 2, 2),
        ("till", "ledger.test.svc", "external", "external", 1, 1),
    ]


def test_outer_client_span_gets_the_service_that_answered_the_inner_one(service, tenant):
    outer, failed = call("books.v1.Ledger"), call("books.v1.Ledger", error=True)
    inner = call(ALIAS, parent=outer)
    till = [outer, inner, failed, call(ALIAS, parent=failed, error=True)]
    service.feed([request({"till": till, "ledger": [span(kind=SERVER, parent=inner, start=START)]})], tenant=tenant)

    assert edges(service.get(MAP, WHOLE, tenant=tenant)) == [("till", "ledger", "service", "rpc", 2, 1)]


def test_message_without_receiver_joins_the_received_ones(service, tenant):
    lost = request({"till": [call("outbox", kind=PRODUCER, error=True)]})
    service.feed([answered("till", "outbox", "mail", kinds=(PRODUCER, CONSUMER)), lost], tenant=tenant)

    assert edges(service.get(MAP, WHOLE, tenant=tenant)) == [("till", "mail", "service", "messaging", 2, 1)]


def test_topology_has_the_only_instance_or_else_the_service(service, tenant, outage):
    answers = [with_resource(answered("till", ALIAS, "ledger"), {"service.instance.id": name}) for name in "ab"]
    service.feed([*answers, refused("till", ALIAS, 10)], tenant=tenant)

    single, several = (service.get("/api/v1/topology", WHOLE, tenant=name) for name in (outage, tenant))

    assert edges(single) == [("till", "l-1", "service", "rpc", 5, 3)]
    assert destinations_of_errors(several) == {("till", "ledger")}
    assert [node["status"] for node in several["nodes"] if node["name"] == "ledger"] == ["unhealthy"]


@pytest.mark.parametrize("is_rolled_up", [False, True], ids=["live", "rolled-up"])
def test_other_views_have_one_edge(service, outage, is_rolled_up):
    if is_rolled_up:
        roll_up(service)

    series = service.get("/api/v1/edges/till/ledger", WHOLE, tenant=outage)["series"]
    query = 'increase(traces_service_graph_request_failed_total{server="ledger"}[10m])'
    metrics = service.get("/prometheus/api/v1/query", {"query": query, "time": WHOLE["to"] // SECOND}, tenant=outage)
    times = {"endTs": WHOLE["to"] // MILLISECOND, "lookback": 600_000}

    assert [(own["connection"], own["calls"], own["errors"]) for own in series] == [("rpc", 5, 3)]
    assert [(own["metric"], own["value"][1]) for own in metrics["data"]["result"]] == [
        ({"client": "till", "server": "ledger"}, "3")
    ]
    assert service.get("/api/dependencies", times, tenant=outage)["data"] == [
        {"parent": "till", "child": "ledger", "callCount": 5}
    ]


def test_address_is_remembered_when_the_outage_covers_the_range(service, outage):
    roll_up(service)

    diff = service.get(f"{MAP}/diff", DURING_OUTAGE, tenant=outage)

    assert edges(service.get(MAP, DURING_OUTAGE, tenant=outage)) == [("till", "ledger", "service", "rpc", 3, 3)]
    assert (diff["new"], diff["gone"]) == ([], [])


def test_reused_address_belongs_to_its_latest_service(service, tenant):
    exports = [
        answered("till", "10.8.0.3", "mail", start=START - 5 * DAY),
        answered("app", "10.8.0.3", "ledger", start=START - 2 * DAY),
        answered("till", "10.8.0.4", "mail", start=START - 9 * DAY),
    ]
    service.feed([*exports, refused("till", "10.8.0.3"), refused("till", "10.8.0.4")], tenant=tenant)
    roll_up(service)

    assert destinations_of_errors(service.get(MAP, WHOLE, tenant=tenant)) == {("till", "ledger"), ("till", "10.8.0.4")}


def test_many_hosts_do_not_exceed_the_size_of_a_parameter(service, tenant):
    hosts = [call(f"site-{number}.{'x' * 200}.example", start=OUTAGE) for number in range(800)]
    service.feed([answered("till", ALIAS, "ledger"), refused("till", ALIAS), request({"till": hosts})], tenant=tenant)
    roll_up(service)

    assert destinations_of_errors(service.get(MAP, DURING_OUTAGE, tenant=tenant)) == {("till", "ledger")}
