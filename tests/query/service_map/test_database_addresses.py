import pytest
from spanhouse_query.service_map.node_names import display_names

from tests.query.edge_rollup import roll_up
from tests.support.clock import NOW
from tests.support.spans import CLIENT, SECOND, key_values, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 20) * MINUTE
MAP = "/api/v1/service-map"


def query(address, minute):
    attributes = {"db.system.name": "redis", "server.address": address}
    return span("GET", kind=CLIENT, parent=b"\1" * 8, start=START + minute * MINUTE, attributes=attributes)


@pytest.mark.slow
@pytest.mark.parametrize("rolled_up", [False, True], ids=["live", "rolled-up"])
def test_database_names_include_the_address_if_ambiguous(service, tenant, rolled_up):
    def servers(path=MAP, **more):
        answer = service.get(path, {"from": START, "to": START + 10 * MINUTE, **more}, tenant=tenant)
        return [edge["server"] for edge in answer["edges"]]

    def feed(*queries):
        service.feed([request({"web": list(queries)})], tenant=tenant)
        if rolled_up:
            roll_up(service)

    feed(query("cache", 1))
    alone = servers()
    feed(query("sessions", 6), query("cache", 6))

    assert alone == ["redis"]
    assert servers() == ["redis@cache", "redis@sessions"]
    assert servers("/api/v1/topology") == ["redis@cache", "redis@sessions"]
    series = service.get("/api/v1/edges/web/redis@cache", {"from": START, "to": START + 10 * MINUTE}, tenant=tenant)
    assert [connection["calls"] for connection in series["series"]] == [2]
    if not rolled_up:
        return  # each window only knows its own addresses
    windows = {"from": START + 5 * MINUTE, "to": START + 10 * MINUTE}
    diff = service.get(f"{MAP}/diff", windows, tenant=tenant)
    assert [change["edge"]["server"] for change in diff["new"]] == ["redis@sessions"]
    assert diff["gone"] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ([{"host.name": "a"}, {"host.name": "b"}], {"redis@a": 1, "redis@b": 1}),
        ([{"host.name": "a"}, {"host.name": "a"}, {}], {"redis": 3}),
        ([{"host.name": name, "k8s.pod.name": name} for name in ("web-0", "web-1")], {"redis": 2}),
        ([{"host.name": name} for name in ("web-7c5ddbdf54-x7k2p", "web-7c5ddbdf54-9qzvw")], {"redis": 2}),
    ],
    ids=["hosts", "one host", "pods", "pods without a detector"],
)
def test_database_on_localhost_belongs_to_its_host(service, tenant, resources, expected):
    for attributes in resources:
        export = request({"web": [query("localhost", 1)]})
        export.resource_spans[0].resource.attributes.extend(key_values(attributes))
        service.feed([export], tenant=tenant)
    roll_up(service)
    window = {"from": START, "to": START + 10 * MINUTE}

    assert {edge["server"]: edge["calls"] for edge in service.get(MAP, window, tenant=tenant)["edges"]} == expected
    for name, calls in expected.items():
        search = service.get("/api/v1/statements", window | {"database": name}, tenant=tenant)["q"]
        assert service.get("/api/v1/traces", window | {"q": search}, tenant=tenant)["total"] == calls


@pytest.mark.parametrize(
    "servers",
    [
        {"a": ["a", "a,b", "b", "c:6432,b:6432"], "d": ["d:5432,e:5432"]},
        {"2001:db8::1": ["2001:db8::1", "[2001:db8::1]:6432,[2001:db8::2]:6432"], "2001:db8::3": ["2001:db8::3"]},
        {"orders.example": ["orders.example", "mongodb+srv://orders.example"], "a": ["a", "a,b/replicas"]},
        {"a/carts": ["a:26379,b:26379/carts", "b:26379/carts"], "a/sessions": ["a:26379,b:26379/sessions"]},
        {"zk/carts": ["zookeeper://zk:2181/carts"], "zk/orders": ["zookeeper://zk:2181/orders"]},
    ],
)
def test_addresses_with_a_common_member_are_one_database(servers):
    expected = {f"redis@{address}": f"redis@{name}" for name, addresses in servers.items() for address in addresses}

    assert display_names(expected) == expected
