import time
from asyncio import Event, TaskGroup

import pytest
from httpx import ASGITransport, AsyncClient
from prometheus_client import CollectorRegistry
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_access.roles import Action
from spanhouse_query import QueryConfig
from spanhouse_query.app import assemble_app
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_runtime.unstored_data import Unstored
from starlette.responses import Response
from starlette.testclient import TestClient

from tests.collector.conftest import wait_until
from tests.support.tracked_queries import serve_with_tracking

ENGINES = ["embedded", pytest.param("server", marks=pytest.mark.slow)]
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("store_config", ENGINES, indirect=True)]

EVENTS = {
    "/api/v1/services": ["traces", "traces"],  # the second time for the rest of its last minute
    "/api/v1/traces": ["traces"],
    "/api/services": ["traces"],
    "/api/v1/logs": ["logs"],
    "/api/v1/logs?traces=duration>1s": ["logs traces"],
    "/api/v1/logs/counts?traces=duration>1s": ["logs traces"],
    "/loki/api/v1/labels": ["logs"],
    "/api/v1/errors": ["logs metrics traces"],
    "/api/v1/stream?lasting=1ms": ["page"],
    "/api/v1/dashboards": [],
    "/api/v1/status": [],
    "/metrics": [],
}
COMPLETE_UNTIL = "X-Spanhouse-Complete-Until"
WARNINGS = {
    "/api/v1/traces": lambda response: response.json()["meta"]["warnings"],
    "/api/v1/services": lambda response: response.json()["meta"]["warnings"],
    "/api/v1/logs": lambda response: response.json()["meta"]["warnings"],
    "/prometheus/api/v1/query?query=up": lambda response: response.json()["warnings"],
    '/loki/api/v1/query_range?query={service_name="web"}': lambda response: response.json()["warnings"],
    "/loki/api/v1/labels": lambda response: response.json()["warnings"],
    "/api/traces?service=web": lambda response: response.json()["errors"],
    "/tempo/api/search": lambda response: response.headers["Warning"],
    "/tempo/api/metrics/query_range?q={} | rate()": lambda response: response.json()["message"],
}


def test_requests_name_the_signals_whose_recent_data_they_need(store):
    with serve_with_tracking(store, AccessControl(store, AccessConfig())) as (client, events):
        for path, expected_events in EVENTS.items():
            events.clear()
            assert client.get(path).status_code == 200
            assert events == expected_events, path


@pytest.mark.parametrize("path", ["/api/v1/service-map?from=now-1h&to={}", "/api/dependencies?endTs={}000"])
def test_map_waits_for_later_spans_only_if_it_has_minutes_without_a_rollup(store, path):
    def list_waits(end):
        needs.clear()
        assert client.get(path.format(end)).status_code == 200
        return [need.until for need in needs]

    def record(need, _):
        needs.append(need)
        return Unstored()

    needs, settled = [], int(time.time()) // 60 * 60 - 600
    store.command(f"INSERT INTO edge_progress (version, settled) VALUES (1, {settled})")
    with serve_with_tracking(store, AccessControl(store, AccessConfig()), record) as (client, _):
        assert list_waits(settled - 10) == [settled * 10**9]
        assert list_waits(settled + 10) == [(settled + 60) * 10**9, None]


def test_requests_for_traces_name_their_ids(store):
    trace_id, other_id = "ab" * 16, "0" * 16 + "cd" * 8
    expected_events = {
        f"/api/v1/traces/{trace_id.upper()}": f"traces {trace_id}",
        f"/api/v1/traces/{trace_id}/analysis": f"traces {trace_id}",
        f"/api/v1/traces/{trace_id[:9]}": f"traces {trace_id[:8]}",
        f"/api/traces/{other_id[16:]}": f"traces {other_id}",
        f"/api/traces?traceID={trace_id}&traceID={other_id}": f"traces {other_id} {trace_id}",
        "/api/traces?service=web": "traces",
        f"/api/v3/traces/{trace_id}": f"traces {trace_id}",
        f"/tempo/api/traces/{trace_id}": f"traces {trace_id}",
        f"/tempo/api/v2/traces/{trace_id}": f"traces {trace_id}",
    }
    with serve_with_tracking(store, AccessControl(store, AccessConfig())) as (client, events):
        for path in expected_events:
            client.get(path)

    assert events == list(expected_events.values())


def test_headers_decide_how_a_request_waits(store):
    waits = []

    def record(need, seconds):
        waits.append((need.tenant, need.is_live, seconds > 0))
        return Unstored()

    with serve_with_tracking(store, AccessControl(store, AccessConfig()), record) as (client, _):
        for headers in ({}, {"X-Spanhouse-Live": "1"}, {"X-Spanhouse-Refresh": "1"}):
            response = client.get("/api/v1/errors", headers=headers)
            assert response.json()["meta"].get("complete_until") is response.headers.get(COMPLETE_UNTIL) is None
    assert waits == [("default", False, True), ("default", True, True), ("default", False, False)]


def test_client_that_does_not_wait_is_told_until_when_its_answer_is_complete(store):
    access, unstored = AccessControl(store, AccessConfig()), Unstored(was_found=True, since=123)
    with serve_with_tracking(store, access, lambda *_: unstored) as (client, _):
        responses = [client.get(path, headers={"X-Spanhouse-Refresh": "1"}) for path in WARNINGS]
    assert {(each.headers[COMPLETE_UNTIL], each.headers.get("Warning")) for each in responses} == {("123", None)}
    assert responses[0].json()["meta"]["complete_until"] == "123"


def test_each_api_says_that_a_backlog_makes_its_answer_incomplete(store):
    access, unstored = AccessControl(store, AccessConfig()), Unstored(was_found=True, since=123, is_overdue=True)
    with serve_with_tracking(store, access, lambda *_: unstored) as (client, events):
        for path, find_warnings in WARNINGS.items():
            events.clear()
            response = client.get(path)
            assert "incomplete" in response.headers["Warning"], path
            assert "incomplete" in str(find_warnings(response)), path
            assert len(events) == 1, path
        assert client.get("/api/v1/traces").json()["total_exact"] is False
        for prefix in ("/api/v1", "/api", "/api/v3", "/tempo/api", "/tempo/api/v2"):
            response = client.get(f"{prefix}/traces/{'ab' * 16}")
            assert (response.status_code, response.headers.get("Retry-After")) == (503, "1"), prefix
            assert response.headers[COMPLETE_UNTIL] == "123", prefix


def test_query_service_without_a_collector_states_its_delay(store):
    delays = {"traces": 1.0, "logs": 1.0, "metrics": 5.0}
    operations = Operations(store, QueryConfig(), AccessControl(store, AccessConfig()), delays=delays)
    with TestClient(
        assemble_app(operations, Process(CollectorRegistry(), None, None), []), "http://localhost"
    ) as client:
        assert client.get("/api/v1/traces").json()["meta"]["delay_ms"] == 1000
        assert client.get("/prometheus/api/v1/query?query=up").headers["X-Spanhouse-Delay-Ms"] == "5000"
        assert "X-Spanhouse-Delay-Ms" not in client.get("/api/v1/dashboards").headers


@pytest.mark.anyio
async def test_requests_of_another_tenant_pass_those_that_wait_for_a_slot(store):
    operations, running, may_end = Operations(store, QueryConfig(), AccessControl(store, AccessConfig())), [], Event()

    async def hold(context: RequestContext, _: NoParameters) -> Response:
        running.append(context.reader.tenant)
        if context.reader.tenant == "busy":
            await may_end.wait()
        return Response()

    operations.add([Endpoint("GET /hold", hold, "Hold a slot", Action.READ)])
    app = assemble_app(operations, Process(CollectorRegistry(), None, None), [])
    async with AsyncClient(transport=ASGITransport(app), base_url="http://localhost") as client, TaskGroup() as tasks:
        for _ in range(100):
            tasks.create_task(client.get("/api/v1/hold", headers={"X-Scope-OrgID": "busy"}))
        await wait_until(lambda: operations.turns.count_waiting() + len(running) == 100)
        assert (await client.get("/api/v1/hold", headers={"X-Scope-OrgID": "quiet"})).status_code == 200
        assert running.count("busy") < 100
        may_end.set()
    assert running.count("busy") == 100
