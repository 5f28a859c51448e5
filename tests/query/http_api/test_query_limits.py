import socket
import sys
from dataclasses import replace

import httpx2
import pytest
import uvicorn
from clickhouse_connect.driver.exceptions import DatabaseError
from prometheus_client import CollectorRegistry
from pydantic import BaseModel
from spanhouse_access.roles import Action
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.http_api.problems import store_problem
from spanhouse_query.store_access import compute_budget, free_memory
from spanhouse_runtime.resources import Resources
from spanhouse_storage import QueryLimits
from spanhouse_storage.errors import query_error

from tests.query.http_api.live_server import serving
from tests.support.polling import eventually
from tests.support.stores import LIMITS

SLOW = "SELECT sum(sipHash64(number)) AS n FROM numbers(100000000000)"
LARGE = "SELECT length(groupArray(number)) AS n FROM numbers(100000000)"
RUNNING_SQL = (
    "SELECT count() AS n FROM system.processes WHERE query LIKE '%numbers(1000%' AND query NOT LIKE '%processes%'"
)


class Number(BaseModel):
    """Response of the test endpoints."""

    n: int


def query_endpoint(name, sql):
    """Declare an endpoint that runs a query."""

    async def run(context, parameters: NoParameters) -> Number:
        return Number(**(await context.reader.rows(sql))[0])

    run.__name__ = name
    return Endpoint(f"GET /{name}", run, name, Action.READ, prefix="")


@pytest.fixture
def limits():
    return replace(LIMITS, memory=50_000_000)


@pytest.fixture
def store(open_shared_store, limits):
    with open_shared_store(limits=limits) as store:
        yield store


@pytest.fixture
def registry():
    return CollectorRegistry()


@pytest.fixture
def url(store, registry):
    """Serve the application with an additional slow and a large query, and return the URL."""
    endpoints = [query_endpoint("slow", SLOW), query_endpoint("large", LARGE)]
    app = create_app(store, registry=registry, more_endpoints=endpoints)
    with serving(uvicorn.Config(app, port=0, log_level="error")) as url:
        yield url


def count_running(store):
    return int(store.rows(RUNNING_SQL)[0]["n"])


@pytest.mark.parametrize("limits", [QueryLimits(seconds=60)], ids=["long before its limit"])
def test_disconnect_cancels_query(store, registry, url):
    with socket.create_connection((httpx2.URL(url).host, httpx2.URL(url).port or 0)) as client:
        client.sendall(b"GET /slow HTTP/1.1\r\nHost: spanhouse\r\n\r\n")
        eventually(lambda: count_running(store) == 1)
        assert registry.get_sample_value("spanhouse_query_clients_busy") == 1

    eventually(lambda: count_running(store) == 0)
    eventually(lambda: registry.get_sample_value("spanhouse_query_requests_abandoned_total", {"route": "/slow"}) == 1)
    assert registry.get_sample_value("spanhouse_query_requests_running") == 0
    assert registry.get_sample_value("spanhouse_query_clients_busy") == 0
    assert httpx2.get(f"{url}/readyz", timeout=None).status_code == 200


@pytest.mark.slow
@pytest.mark.parametrize("limits", [QueryLimits(seconds=2)], ids=["two seconds"])
def test_slow_query_times_out(registry, url):
    response = httpx2.get(f"{url}/slow", timeout=None)

    assert (response.status_code, response.json()["type"]) == (504, "query-timeout")
    assert response.json()["detail"] == "the query exceeded its time limit (query_timeout); try again later"
    assert registry.get_sample_value("spanhouse_query_requests_failed_total", {"problem": "query-timeout"}) == 1
    assert registry.get_sample_value("spanhouse_query_requests_failed_total", {"problem": "query-too-large"}) == 0


@pytest.mark.slow
def test_query_above_memory_limit_is_rejected(url):
    response = httpx2.get(f"{url}/large", timeout=None)

    assert (response.status_code, response.json()["type"]) == (422, "query-too-large")
    assert response.json()["detail"].endswith("memory (query_memory) or rows (query_rows); try again later")


def limit_process(monkeypatch, memory):
    if sys.platform != "linux":
        pytest.skip("needs /proc")
    monkeypatch.setattr(free_memory, "_IS_CHECKED", True)
    monkeypatch.setattr(free_memory, "own_resources", lambda: Resources(memory, 1))


@pytest.mark.slow
def test_queries_are_refused_while_the_process_is_near_its_memory_limit(monkeypatch, url):
    limit_process(monkeypatch, 32 << 20)
    response = httpx2.get(f"{url}/api/v1/services", timeout=None)

    assert response.status_code == 503
    assert response.json()["detail"].startswith("not enough memory for the query: the process would use ")
    assert "its limit is 32 MiB" in response.json()["detail"]

    limit_process(monkeypatch, 1 << 40)
    assert httpx2.get(f"{url}/api/v1/services", timeout=None).status_code == 200


def test_matrix_that_does_not_fit_into_the_process_is_refused_before_it_is_allocated(monkeypatch):
    limit_process(monkeypatch, 64 << 30)

    compute_budget.charge_cells(1000, 1000)
    with pytest.raises(free_memory.NotEnoughMemory):
        compute_budget.charge_cells(1_000_000, 10_000)


def test_query_above_the_memory_limit_of_the_engine_names_the_option():
    cause = DatabaseError("Code: 241. DB::Exception: (total) memory limit exceeded: would use 301.00 MiB")
    cause.code = 241

    problem = store_problem(query_error(cause), "narrow the time range")

    assert problem.status == 503
    assert "(engine_memory); narrow the time range" in problem.detail


@pytest.mark.slow
@pytest.mark.not_on_cluster(reason="closing a store stops only the embedded engine, not a server")
def test_closed_store_is_unavailable(store, url):
    store.close()

    for path in ("/api/v1/services", "/readyz"):
        response = httpx2.get(f"{url}{path}", timeout=None)
        assert (response.status_code, response.json()["type"]) == (503, "store-unavailable")
        assert response.headers["retry-after"] == "1"
    assert httpx2.get(f"{url}/healthz", timeout=None).status_code == 200
