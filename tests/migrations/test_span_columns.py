"""Spans of release 0.6.0 get `client_error` and `request` without being rewritten."""

import secrets
from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, migrate, open_store

from tests.migrations.earlier_stores import write_earlier_store
from tests.query.services.test_requests import REGEX_ROUTES
from tests.support.spans import CLIENT, SERVER, request, segment, span

pytestmark = pytest.mark.slow

COLUMNS = "SELECT name, request, client_error FROM spans_v2 WHERE tenant = {tenant:String} ORDER BY span_id"
WRITTEN = "SELECT 1 FROM system.parts_columns WHERE table = 'spans_v2' AND column IN ('request', 'client_error')"


def create_spans():
    routes = [(f"GET {route}", route) for route in REGEX_ROUTES]
    routes += [("GET", "/a/{id}"), ("HTTP GET", "/a"), ("GET /a/7", "/a/{id}"), ("GET /b", "/*"), ("show", "/a")]
    cases = [(name, {"http.request.method": "GET", "http.route": route}) for name, route in [*routes, ("GET", "")]]
    cases += [("POST /graphql", {"graphql.operation.type": "QUERY", "graphql.operation.name": "Menu"})]
    cases += [("GET", {"http.status_code": code}) for code in (200, 404, 499, 500, "4xx")]
    cases += [("Get", {"rpc.grpc.status_code": code}) for code in range(17)]
    cases += [("Get", {"rpc.status_code": "not_found"})]
    return [span(name, kind=kind, attributes=attributes) for kind in (SERVER, CLIENT) for name, attributes in cases]


def test_stored_spans_get_the_values_of_new_ones(tmp_path, last_release):
    export = request({"web": create_spans()})
    write_earlier_store(last_release, str(tmp_path / "engine"), export)
    (tmp_path / "segment").write_bytes(segment([export.SerializeToString()], tenant="new"))

    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine")))) as store:
        migrate(store)
        assert not store.rows(WRITTEN)
        store.insert_segment(tmp_path / "segment", secrets.token_hex())
        expected = store.rows(COLUMNS, {"tenant": "new"})
        assert store.rows(COLUMNS, {"tenant": "default"}) == expected
        store.command("OPTIMIZE TABLE spans_v2 FINAL")
        assert store.rows(COLUMNS.replace("spans_v2", "all_spans"), {"tenant": "default"}) == expected

    assert {"GET /a/{id}", "GET /pages/{}/", "query Menu"} < {row["request"] for row in expected}
    assert {404, 429} < {row["client_error"] for row in expected}
