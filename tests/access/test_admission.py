"""The check of requests, in an application of this process whose store can fail."""

from functools import partial

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_access.administration import verify_retained_records
from spanhouse_access.audit.records import read_latest
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_access.roles import Action
from spanhouse_collector.operations import operations_app
from spanhouse_query import create_app
from spanhouse_query.http_api.admission import Call, admit
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.internal_telemetry.endpoints import healthz
from spanhouse_query.web.web_page import web_page_routes
from spanhouse_server.http.middleware import OperatorsMiddleware
from spanhouse_storage import StoreUnavailable
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.routing import Mount
from starlette.testclient import TestClient

from tests.access.installation import PASSWORD, roles
from tests.support.tracked_queries import serve_with_tracking

SIGN_IN = {"name": "erin", "password": PASSWORD}


@pytest.fixture
def tokens(start):
    """Add the user erin, and return headers with a token for each role."""

    async def add():
        process = start()
        await process.add_signed_in_user("erin", "editor@shop")
        return {role: await process.owner.add_token(role, roles(role)) for role in ("viewer@shop", "viewer@_spanhouse")}

    return {role: {"Authorization": f"Bearer {secret}"} for role, secret in anyio.run(add).items()}


@pytest.fixture
def access(shared_store):
    return AccessControl(shared_store, AccessConfig(is_required=True))


def serve(store, access):
    app = create_app(store, registry=CollectorRegistry(), access=access)
    return TestClient(app, "http://localhost", client=("127.0.0.1", 1))


def fail(monkeypatch, access, method):
    async def raise_unavailable(*_, **__):
        raise StoreUnavailable("connection refused")

    monkeypatch.setattr(access.directory.pool, method, raise_unavailable)
    access.directory.cache.clear()


@pytest.mark.parametrize("options", [{}, {"permission": None}, {"permission": "read"}])
def test_endpoint_without_a_permission_cannot_be_declared(options):
    with pytest.raises(TypeError, match="permission"):
        Endpoint("GET /new", healthz, "A new endpoint", **options)


@pytest.mark.slow
@pytest.mark.enumerates
def test_only_files_of_the_page_are_missing_in_the_openapi_document(shared_store, access):
    client = serve(shared_store, access)
    undeclared = {route.path_format for route in client.app.routes} - set(client.get("/openapi.json").json()["paths"])

    assert undeclared == {route.path_format for route in web_page_routes()}


@pytest.mark.slow
def test_store_that_is_away_gives_503_and_signs_nobody_out(shared_store, access, tokens, monkeypatch):
    with serve(shared_store, access) as client:
        client.post("/api/v1/sign-in", json=SIGN_IN)
        request = Request({"type": "http", "method": "GET", "path": "/", "headers": [
            (b"authorization", tokens["viewer@shop"]["Authorization"].encode())
        ]})  # fmt: skip
        stream = client.portal.call(admit, access, Call.from_request(access, request), Action.READ)
        with monkeypatch.context() as outage:
            fail(outage, access, "rows")
            responses = [client.get(path) for path in ("/api/v1/me", "/api/v1/views", "/prometheus/api/v1/labels")]
            responses += [client.post("/api/v1/sign-in", json=SIGN_IN), client.post("/api/v1/sign-out", json={})]
            assert {(each.status_code, each.headers.get("set-cookie")) for each in responses} == {(503, None)}
            assert client.get("/healthz").status_code == 200
            assert client.portal.call(stream.may_still_read)

        assert client.get("/api/v1/me").json()["name"] == "erin"


@pytest.mark.slow
def test_open_reads_do_not_depend_on_credentials_or_their_store(shared_store, tokens, monkeypatch):
    access = AccessControl(shared_store, AccessConfig())
    fail(monkeypatch, access, "rows")
    with serve(shared_store, access) as client:
        assert client.get("/metrics", headers=tokens["viewer@shop"]).status_code == 200


@pytest.mark.slow
def test_change_is_not_made_without_its_record(shared_store, access, tokens, monkeypatch):
    with serve(shared_store, access) as client:
        client.post("/api/v1/sign-in", json=SIGN_IN)
        fail(monkeypatch, access, "insert")

        assert client.post("/api/v1/views", json={"name": "errors", "url": "/errors"}).status_code == 503
        assert client.get("/api/v1/views").json()["views"] == []


@pytest.mark.slow
def test_audit_log_has_the_outcome_and_the_name_of_a_change(shared_store, access, tokens):
    path = "/api/v1/dashboards/sales"
    with serve(shared_store, access) as client:
        client.post("/api/v1/sign-in", json=SIGN_IN)
        responses = [client.put(path, json={"name": name}) for name in ("Sales", "Sales 2")]
        responses += [client.delete(path), client.delete(path)]
        assert [response.status_code for response in responses] == [200, 409, 200, 404]
        records = client.portal.call(partial(read_latest, access.directory.pool, 0, 2**50, tenants=["shop"], limit=4))
        verification = client.portal.call(verify_retained_records, access.directory, ())

    assert [(record.target, record.outcome) for record in reversed(records)] == [
        (f"PUT {path}: Sales", "allowed"),
        (f"PUT {path}: Sales 2", "rejected"),
        (f"DELETE {path}: Sales", "allowed"),
        (f"DELETE {path}", "rejected"),
    ]
    assert not verification.faults


@pytest.mark.slow
def test_wrong_token_is_recorded(shared_store, access, tokens):
    with serve(shared_store, access) as client:
        for headers in ({}, {"Authorization": f"Bearer spanhouse_{'a' * 43}"}):
            assert client.get("/api/v1/views", headers=headers).status_code == 401
        client.portal.call(access.directory.audit.close)

    refusals = shared_store.rows("SELECT address, action, count FROM audit_log WHERE outcome = 'refused'")
    assert refusals == [{"address": "127.0.0.1", "action": "wrong_credentials", "count": 1}]


@pytest.mark.slow
@pytest.mark.enumerates
def test_refused_requests_cause_no_inserts(shared_store, access, tokens):
    with serve_with_tracking(shared_store, access) as (client, events):
        assert client.get("/api/v1/views").status_code == 401
        assert client.post("/api/v1/views", json={}).status_code == 401
        assert client.get("/api/v1/stream?tenant=bank", headers=tokens["viewer@shop"]).status_code == 403
        assert client.get("/openapi.json").status_code == 200
        assert events == []
        assert client.get("/api/v1/views", headers=tokens["viewer@shop"]).status_code == 200
        assert len(events) == 1


def test_collector_shows_metrics_and_status_only_to_operators(access, tokens):
    app = OperatorsMiddleware(operations_app(CollectorRegistry(), lambda: {"state": "ready"}), access, ["/readyz"])
    with TestClient(Starlette(routes=[Mount("", app)])) as client:
        for path in ("/metrics", "/api/v1/status"):
            assert [client.get(path, headers=each).status_code for each in ({}, *tokens.values())] == [401, 403, 200]
        assert client.get("/readyz").status_code == 200
