from dataclasses import dataclass

import pytest
from jsonschema import Draft202012Validator
from prometheus_client import CollectorRegistry
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.http_api import ENDPOINTS
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import bind
from starlette.testclient import TestClient

from tests.monitors.checks.sites import client_keys

FILE = """
checks:
  shop:
    http: https://shop.example/
    headers: {authorization: "Bearer ${file:/run/token}", cookie: "a=hunter2; b=${file:/run/b}"}
"""
WITH_SECRETS = {
    "http": "https://ann:hunter2@shop.example/health?page=1&api_key=hunter3",
    "headers": {"X-Key": "hunter4", "Accept": "text/plain"},
    "body": "password=hunter5",
}


@dataclass
class Api:
    catalogue: Catalogue
    client: TestClient
    tenant: str = "default"

    def request(self, method, path, body=None, status=200, **headers):
        headers = {"X-Scope-OrgID": self.tenant, "Content-Type": "application/json", **headers}
        response = self.client.request(method, f"/api/v1/checks/{path}", json=body, headers=headers)
        assert response.status_code == status, response.text
        assert "hunter" not in response.text
        return response.json()

    def check(self, name):
        return self.catalogue.of(self.tenant)[name]


@pytest.fixture(scope="module")
def file_api(shared_store, tmp_path_factory):
    path = tmp_path_factory.mktemp("editing") / "checks.yaml"
    path.write_text(FILE)
    catalogue = Catalogue(shared_store, path, is_only_process=True)
    endpoints = bind(ENDPOINTS, catalogue)
    app = create_app(shared_store, registry=CollectorRegistry(), more_endpoints=endpoints)
    with TestClient(app, "http://localhost:8080", client=("127.0.0.1", 50000)) as client:
        yield Api(catalogue, client)


@pytest.fixture
def api(file_api, tenant):
    return Api(file_api.catalogue, file_api.client, tenant)


@pytest.mark.slow
def test_check_is_created_paused_resumed_and_deleted(api):
    keys = {"tls": "shop:443", "interval": "1m", "down_when": 2, "expect": {"certificate": "3d"}, "labels": {"a": "b"}}
    answer = {"name": "My shop?", "source": "api", "definition": keys}
    path = "My%20shop%3F"
    assert api.request("PUT", path, keys | {"service": None}) == api.request("GET", f"{path}/definition") == answer
    assert api.request("POST", f"{path}/pause")["definition"] == keys | {"paused": True}
    assert api.check("My shop?").paused
    api.request("POST", f"{path}/resume")
    assert not api.check("My shop?").paused
    assert api.request("DELETE", path)["definition"] is None
    for method, suffix in [("GET", "/definition"), ("DELETE", ""), ("POST", "/pause")]:
        api.request(method, path + suffix, status=404)


@pytest.mark.slow
@pytest.mark.parametrize("status", [200, "2xx", [200, "300-302"]])
def test_forms_of_statuses_are_accepted_and_described_by_openapi(api, status):
    keys = {"http": "http://shop", "expect": {"status": status}, "locations": "office"}
    document = api.client.get("/openapi.json").json()
    schema = document["paths"]["/api/v1/checks/{name}"]["put"]["requestBody"]["content"]["application/json"]["schema"]
    Draft202012Validator(schema | {"components": document["components"]}).validate(keys)
    api.request("PUT", "a", keys)
    assert api.check("a").for_agent()["expect"]["status"][0][0] == 200


@pytest.mark.parametrize(
    ("keys", "detail"),
    [
        ({"http": "shop.example"}, "http: a URL must begin with http:// or https://"),
        ({}, "body: a check needs exactly one target"),
        ([], "body: expected a JSON object"),
        ({"ping": "a", "body": "hunter2"}, "body: this key is for checks of the type http"),
        ({"http": "http://a", "headers": {"a": "${file:/run/token}"}}, "headers.a: only checks in checks_file"),
        ({"tls": "a", "ca_file": "/run/ca.pem"}, "ca_file: only checks in checks_file"),
        ({"http": "http://a", "body": "***"}, "body: no secret is stored"),
    ],
)
def test_invalid_definition_is_rejected(api, keys, detail):
    assert api.request("PUT", "a", keys, status=400)["detail"].startswith(detail)
    assert not api.catalogue.of(api.tenant)


def test_masked_definition_keeps_its_secrets(api):
    masked = api.request("PUT", "a", WITH_SECRETS)["definition"]
    assert masked == {
        "http": "https://ann:***@shop.example/health?page=1&api_key=***",
        "headers": {"X-Key": "***", "Accept": "text/plain"},
        "body": "***",
    }
    assert "hunter" not in repr(api.check("a"))
    api.request("POST", "a/pause")
    api.request("PUT", "a", masked | {"http": "https://ann:***@SHOP.example:443/?api_key=***", "interval": "5s"})
    document = api.check("a").for_agent()
    assert document["target"] == "https://ann:hunter2@SHOP.example:443/?api_key=hunter3"
    assert (document["headers"], document["body"]) == (WITH_SECRETS["headers"], WITH_SECRETS["body"])
    assert document["interval_ms"] == 5000


@pytest.mark.slow
@pytest.mark.parametrize(
    "url",
    [
        "https://hunter2@shop/",
        "https://:hunter2@shop",
        "https://a:hunter:2@x@shop/a@b",
        "http://a?key=hunter2&key=hunter3",
    ],
)
def test_all_forms_of_credentials_in_urls_are_masked_and_kept(api, url):
    api.request("PUT", "a", api.request("PUT", "a", {"http": url})["definition"])
    assert api.check("a").for_agent()["target"] == url


@pytest.mark.slow
def test_secrets_are_not_kept_for_another_origin(api):
    api.request("PUT", "a", WITH_SECRETS)
    api.request("PUT", "b", {"tcp": "redis:6379", "tls": True, "writes": "AUTH hunter2\r\n"})
    changes = [
        ("a", {"http": "https://ann:***@other.example/"}),
        ("a", {"http": "https://other.example/?api_key=***"}),
        ("a", {"http": "http://shop.example/", "headers": {"x-key": "***"}}),
        ("a", {"http": "https://shop.example:8443/", "body": "***"}),
        ("b", {"tcp": "other:6379", "tls": True, "writes": "***"}),
        ("b", {"tcp": "redis:6379", "writes": "***"}),
    ]
    for name, keys in changes:
        assert "only if scheme, host and port" in api.request("PUT", name, keys, status=400)["detail"]
    assert api.check("a").for_agent()["target"] == WITH_SECRETS["http"]


def test_secrets_of_steps_proxy_and_client_are_masked_and_kept(api, authority):
    login = {"name": "a", "url": "https://id.example/?key=hunter2", "body": "hunter3", "extract": {"t": "json t"}}
    order = {"name": "b", "url": "/?key=${t}", "headers": {"authorization": "Bearer ${t}", "x-key": "hunter4"}}
    keys = {"http": "https://shop.example", "proxy": "http://ann:hunter5@proxy:1", "steps": [login, order]}
    masked = api.request("PUT", "a", keys | client_keys(authority))["definition"]
    document = api.check("a").for_agent()
    assert ("hunter" in str(masked), masked["client_key"]) == (False, "***")
    assert masked["steps"][1] == order | {"headers": order["headers"] | {"x-key": "***"}}

    api.request("POST", "a/pause")
    api.request("PUT", "a", masked | {"steps": [{"name": "new"}, *masked["steps"]]})
    changed = api.check("a").for_agent()
    assert changed | {"steps": changed["steps"][1:]} == document

    other_steps = [{"name": "c", "url": url} for url in ("https://other.example/${t}", "https://${t}/", "${t}")]
    moved_login = masked["steps"][0] | {"url": "https://other.example"}
    changes = [{"steps": [*masked["steps"], step]} for step in other_steps]
    for change in [*changes, {"steps": [moved_login]}, {"proxy": "http://other:1"}]:
        assert "only if scheme, host and port" in api.request("PUT", "a", masked | change, status=400)["detail"]


@pytest.mark.parametrize(
    "keys",
    [
        {"proxy": "${file:/a}"},
        {"client_certificate": "${file:/a}"},
        {"steps": [{"name": "a", "body": "${file:/a}"}]},
        {"steps": [{"name": "a", "headers": {"a": "${file:/a}"}}]},
    ],
)
def test_steps_proxy_and_client_cannot_refer_to_files(api, keys):
    assert "only checks in checks_file" in api.request("PUT", "a", {"http": "http://a"} | keys, status=400)["detail"]


def test_check_of_the_file_is_shown_but_not_changed(file_api):
    answer = file_api.request("GET", "shop/definition")
    assert answer["source"] == "file"
    assert answer["definition"]["headers"] == {"authorization": "Bearer ${file:/run/token}", "cookie": "***"}
    for method, path in [("PUT", "shop"), ("DELETE", "shop"), ("POST", "shop/pause"), ("POST", "shop/resume")]:
        detail = file_api.request(method, path, {"ping": "a"}, status=409)["detail"]
        assert detail.endswith("checks.yaml (checks_file); change it there")


def test_tenants_have_their_own_checks(api, file_api):
    api.request("GET", "shop/definition", status=404)
    api.request("PUT", "shop", {"ping": "a"})
    assert (api.check("shop").type, file_api.check("shop").type) == ("ping", "http")


def test_only_local_requests_change_checks(api):
    for method, path in [("PUT", "a"), ("DELETE", "a"), ("POST", "a/pause"), ("POST", "a/resume")]:
        api.request(method, path, {"ping": "a"}, status=403, forwarded="for=192.0.2.1")


@pytest.mark.slow
def test_token_in_the_path_is_masked_and_kept(api):
    url = "https://chat.example/hooks/123e4567-e89b-12d3-a456-426614174000/{}?wait=1"
    masked = api.request("PUT", "a", {"http": url.format("Fy72cVq0Lm4f1c9a7e2b6d8c")})["definition"]
    assert masked == {"http": url.format("***")}
    assert "Fy72" not in repr(api.check("a"))
    api.request("PUT", "a", masked | {"interval": "5s"})
    assert api.check("a").for_agent()["target"] == url.format("Fy72cVq0Lm4f1c9a7e2b6d8c")
