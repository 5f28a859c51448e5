"""Clients of the earlier and of the stable conventions call the same databases."""

from __future__ import annotations

import pytest

from tests.query.databases.test_databases import END, RANGE, START, call, count_traces
from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.support.spans import SECOND, request

DATABASES = {
    "hanadb:erp": ({"db.name": "erp"}, {"db.system.name": "sap.hana", "db.namespace": "erp"}),
    "cosmosdb": ({}, {"db.system.name": "azure.cosmosdb"}),
    "redis": (
        {"db.redis.database_index": 3, "net.peer.name": "cache"},
        {"db.system.name": "redis", "db.namespace": "3", "server.address": "cache"},
    ),
    "postgresql:crm": (
        {"db.name": "crm"},
        {"db.system.name": "postgresql", "db.namespace": "crm|sales", "server.address": "db"},
    ),
}


def count_calls(service, tenant):
    databases = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    return {database["name"]: database["calls"] for database in databases}


@pytest.fixture(scope="module")
def stored(service):
    """Return a tenant, and its calls before the rollup."""
    tenant, spans = fresh_tenant(), []
    for name, (earlier, stable) in DATABASES.items():
        spans.append(call({"db.system": name.partition(":")[0], "db.statement": "PING", **earlier}))
        spans.append(call({"db.query.text": "PING", **stable}, start=START + 90 * SECOND))
    service.feed([request({"web": spans})], tenant=tenant)
    live = count_calls(service, tenant)
    roll_up(service)
    return tenant, live


def test_database_is_one_node(service, stored):
    tenant, live = stored

    edges = service.get("/api/v1/service-map", RANGE, tenant=tenant)["edges"]

    assert live == count_calls(service, tenant) == dict.fromkeys(DATABASES, 2)
    assert {edge["server"]: edge["calls"] for edge in edges} == live


@pytest.mark.slow
@pytest.mark.parametrize("name", DATABASES)
def test_pages_and_filters_of_a_database_have_both_conventions(service, stored, name):
    tenant, _ = stored
    metric = f'sum(increase(traces_service_graph_request_total{{server="{name}"}}[20m]))'

    database = service.get(f"/api/v1/databases/{name}", RANGE, tenant=tenant)["database"]
    edge = service.get(f"/api/v1/edges/web/{name}", RANGE, tenant=tenant)
    statements = service.get("/api/v1/statements", RANGE | {"database": name}, tenant=tenant)
    counter = service.get("/prometheus/api/v1/query", {"query": metric, "time": END // SECOND}, tenant=tenant)

    (statement,), (series,), (sample,) = statements["statements"], edge["series"], counter["data"]["result"]
    assert database["calls"] == series["calls"] == statement["calls"] == round(float(sample["value"][1])) == 2
    assert count_traces(service, tenant, statements["q"]) == count_traces(service, tenant, statement["q"]) == 2


@pytest.mark.slow
def test_link_with_the_stable_name_leads_to_the_joined_database(service, stored):
    tenant, _ = stored

    database = service.get("/api/v1/databases/sap.hana:erp", RANGE, tenant=tenant)["database"]
    (series,) = service.get("/api/v1/edges/web/redis:3", RANGE, tenant=tenant)["series"]

    assert (database["name"], database["calls"], series["calls"]) == ("hanadb:erp", 2, 2)
