"""The name that a queue or database had before still selects it."""

import pytest
from spanhouse_calls.qualified_names import BROKER_MARK
from spanhouse_query.service_map.former_names import list_renamings
from spanhouse_query.store_access.reader import NodeNames

from tests.query.edge_rollup import roll_up
from tests.query.queues.messages import END, RANGE
from tests.query.service_map.test_peer_identity import POSTGRES, client, message
from tests.support.spans import CONSUMER, SECOND, request


@pytest.mark.parametrize(
    ("databases", "brokers", "expected"),
    [
        (["redis@a", "mysql:shop@b"], ["kafka/eu", "jms/"], {}),
        ([], ["kafka/", "rabbitmq/"], {("q", "q@kafka"): True, ("q", "q@rabbitmq"): True}),
        (
            [],
            ["kafka/eu", "kafka/us"],
            {(former, f"q@kafka:{cluster}"): True for former in ("q", "q@kafka") for cluster in ("eu", "us")},
        ),
        (["mysql@a", "mysql:shop@a"], [], {("mysql", "mysql:shop"): False}),
        (["mysql@a", "mysql@b", "mysql:shop@a"], [], {("mysql@a", "mysql:shop"): False, ("mysql@b", "mysql"): False}),
        (["redis@a", "redis@b"], [], {("redis", "redis@a"): True, ("redis", "redis@b"): True}),
        (["redis", "redis@a", "redis@b"], [], {}),
        (["mysql@a", "mysql:shop@a", "mysql:books@a"], [], {}),
    ],
)
def test_only_renamed_nodes_have_former_names(databases, brokers, expected):
    names = NodeNames(frozenset(), frozenset(databases), frozenset(f"q{BROKER_MARK}{broker}" for broker in brokers))

    assert {(renaming.former, renaming.current): renaming.is_split for renaming in list_renamings(names)} == expected


@pytest.fixture(scope="module")
def get(service, shared_tenant):
    sent = [message("kafka"), message("rabbitmq")]
    named = [{"peer.service": "main", "service.peer.namespace": namespace} for namespace in ("eu", "us")]
    calls = [client("query", POSTGRES | more) for more in ({}, {"db.name": "shop"}, *named)]
    spans = {"web": sent + calls, "worker": [message("kafka", CONSUMER, parent=sent[0])]}
    service.feed([request(spans)], tenant=shared_tenant)
    roll_up(service)
    return lambda path, parameters=RANGE: service.get(path, parameters, tenant=shared_tenant)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("matchers", "servers"),
    [
        ('server="orders"', "orders@kafka orders@rabbitmq"),
        ('server="orders", server!="orders@kafka"', "orders@rabbitmq"),
        ('server=~"(?i)ORDERS|worker"', "orders@kafka orders@rabbitmq worker"),
        ('client="orders"', "worker"),
        ('server="postgresql"', "postgresql:shop"),
        ('server="main"', "main@eu main@us"),
        ('server!="orders", server!~"main|postgresql"', "postgresql:shop worker"),
    ],
)
def test_promql_selects_by_former_names(get, matchers, servers):
    query = f"increase(traces_service_graph_request_total{{{matchers}}}[25m])"

    result = get("/prometheus/api/v1/query", {"query": query, "time": END // SECOND})["data"]["result"]

    assert sorted(series["metric"]["server"] for series in result) == servers.split()


@pytest.mark.slow
def test_endpoints_add_up_the_nodes_with_a_former_name(get):
    assert get("/api/v1/queues/orders")["queue"]["producers"][0]["calls"] == 2
    assert get("/api/v1/databases/main")["database"]["calls"] == 2
    for edge, calls in {"web/orders": 2, "orders/worker": 1, "web/main": 2}.items():
        assert [series["calls"] for series in get(f"/api/v1/edges/{edge}")["series"]] == [calls]
    assert get("/api/v1/edges/worker/orders")["series"] == []
    edges = get("/api/v1/service-map", RANGE | {"service": "orders", "depth": 1})["edges"]
    assert {(edge["client"], edge["server"]): edge["calls"] for edge in edges} == {
        ("web", "orders"): 2,
        ("orders", "worker"): 1,
    }
