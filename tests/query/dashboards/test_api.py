from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app, documents
from starlette.testclient import TestClient

from tests.query.service import fresh_tenant

PATH = "/api/v1/dashboards"
PANELS = [
    {"type": "latency", "id": "1"},
    {"type": "gauge", "queries": [{"expr": "up"}]},
    {"type": "text", "text": "'ü' \\ {x:String} 🙂"},
]


@pytest.fixture(scope="module")
def clients(service):
    """Return local clients of two query services that share a store."""
    first, second = (
        TestClient(create_app(service.store, registry=CollectorRegistry()), "http://localhost", client=("::1", 1))
        for _ in range(2)
    )
    with first, second:
        yield first, second


@pytest.fixture
def client(clients, tenant):
    for each in clients:
        each.headers["X-Scope-OrgID"] = tenant
    return clients[0]


def own_names(client, **options):
    return [entry["name"] for entry in client.get(PATH, **options).json()["dashboards"] if not entry["shipped"]]


@pytest.mark.slow
def test_dashboard_is_created_replaced_and_deleted(client, clients):
    created = client.post(PATH, json={"name": "Shop", "panels": PANELS}).json()
    path = f"{PATH}/{created['id']}"
    assert [panel["id"] for panel in created["dashboard"]["panels"]] == ["1", "2", "3"]
    assert created["dashboard"]["panels"][2]["text"] == PANELS[2]["text"]
    assert clients[1].get(path).json() == created

    assert client.put(f"{path}?revision=1", json={"name": "Store"}).json()["revision"] == 2
    client.put(f"{PATH}/chosen-id", json={"name": "a"})
    assert own_names(client) == ["a", "Store"]

    assert client.delete(path).status_code == 200
    assert (client.get(path).status_code, client.delete(path).status_code, own_names(client)) == (404, 404, ["a"])
    assert "deleted" in client.put(f"{path}?revision=2", json={"name": "Late"}).json()["detail"]
    assert client.put(path, json={"name": "Again"}).json()["revision"] == 4


def test_unchanged_content_succeeds_and_other_content_needs_the_revision_or_overwrite(client):
    path, shop = f"{PATH}/shop", {"name": "Shop", "panels": PANELS}
    created = client.put(f"{path}?overwrite=true", json=shop).json()
    for query in ("", "?revision=1", "?revision=7", "?overwrite=true"):
        assert client.put(path + query, json=shop).json() == created

    statuses = [
        client.put(path + q, json={"name": "a"}).status_code for q in ("", "?revision=7", "?revision=1&overwrite=true")
    ]
    assert statuses == [409, 409, 400]
    assert client.put(f"{path}?overwrite=true", json={"name": "a"}).json()["revision"] == 2
    client.delete(path)
    assert client.put(f"{path}?overwrite=true", json={"name": "a"}).json()["revision"] == 4


@pytest.mark.slow
def test_repeated_save_succeeds_unless_another_one_came_between(client):
    path = f"{PATH}/{client.post(PATH, json={'name': 'Shop'}).json()['id']}"
    first, repeated = (client.put(f"{path}?revision=1", json={"name": "Store"}).json() for _ in range(2))
    assert (repeated, repeated["revision"]) == (first, 2)

    client.put(f"{path}?revision=2", json={"name": "Theirs"})
    assert client.put(f"{path}?revision=1", json={"name": "Store"}).status_code == 409


@pytest.mark.slow
def test_tenants_are_separate(client):
    path = f"{PATH}/{client.post(PATH, json={'name': 'Shop'}).json()['id']}"
    other = {"X-Scope-OrgID": fresh_tenant()}
    assert own_names(client, headers=other) == []
    assert (client.get(path, headers=other).status_code, client.delete(path, headers=other).status_code) == (404, 404)


@pytest.mark.slow
def test_only_one_of_concurrent_edits_is_stored(client, clients):
    path = f"{PATH}/{client.post(PATH, json={'name': 'Shop'}).json()['id']}"

    def rename(number):
        return clients[number % 2].put(f"{path}?revision=1", json={"name": str(number)}).status_code

    with ThreadPoolExecutor(6) as threads:
        statuses = list(threads.map(rename, range(6)))
    assert sorted(statuses) == [200, 409, 409, 409, 409, 409]
    assert own_names(client) == [str(statuses.index(200))]
    assert "pass revision=2" in client.put(path, json={"name": "Blind"}).json()["detail"]


@pytest.mark.slow
def test_export_can_be_imported(client):
    created = client.post(PATH, json={"name": "Shop", "panels": PANELS}).json()
    imported = client.post(f"{PATH}/import", json=client.get(f"{PATH}/{created['id']}/export").json()).json()
    assert (imported["dashboard"], imported["notes"]) == (created["dashboard"], [])
    assert imported["id"] != created["id"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"panels": [{"type": "pie"}]}, "'pie'"),
        ({"panels": [{"type": "text", "width": 13}]}, "width"),
        ({"panels": [{"type": "text", "id": "a"}] * 2}, "'a' occurs 2 times"),
        ({"panels": [{"type": "gauge", "queries": [{"expr": "up"}], "max": 0}]}, "max must be greater"),
        ({"variables": [{"name": "host"}]}, "either label or values"),
        ({"version": 2}, "version"),
        ({"name": " "}, "name"),
    ],
)
def test_invalid_dashboard_is_rejected_with_reason(client, keys, reason):
    for path in (PATH, f"{PATH}/import"):
        response = client.post(path, json={"name": "Shop", **keys})
        assert response.status_code == 400
        assert reason in response.json()["detail"]


def test_number_of_dashboards_is_limited(client, monkeypatch):
    monkeypatch.setattr(documents, "MAX_DOCUMENTS", 1)
    first = client.post(PATH, json={"name": "a"}).json()
    assert "delete one first" in client.post(PATH, json={"name": "b"}).json()["detail"]
    assert client.put(f"{PATH}/{first['id']}?revision=1", json={"name": "c"}).status_code == 200


@pytest.mark.slow
def test_remote_client_may_only_read(service):
    assert service.get(PATH)["can_write"] is False
    assert service.client.post(PATH, json={"name": "Shop"}).status_code == 403


def test_view_is_saved_and_deleted(client):
    view = client.post("/api/v1/views", json={"name": "Failures", "url": "/traces?q=status%3Derror"}).json()
    assert client.get("/api/v1/views").json() == {"views": [view]}
    assert (own_names(client), client.get(f"{PATH}/{view['id']}").status_code) == ([], 404)
    client.delete(f"/api/v1/views/{view['id']}")
    assert client.get("/api/v1/views").json() == {"views": []}


@pytest.mark.parametrize("url", ["https://a.example/", "//a.example", "/\\a.example", "/\t/a.example", "javascript:1"])
def test_view_cannot_lead_to_another_site(client, url):
    assert client.post("/api/v1/views", json={"name": "Other", "url": url}).json()["parameter"] == "url"


@pytest.mark.parametrize("references", [8, 5000])
def test_import_that_grows_beyond_the_limit_is_refused(client, references):
    constant = {"type": "constant", "name": "note", "query": "ä" * 1000}
    panels = [{"type": "text", "options": {"content": "$note " * references}}] * (600 // references + 2)
    file = {"title": "Large", "schemaVersion": 39, "templating": {"list": [constant]}, "panels": panels}

    response = client.post(f"{PATH}/import", json=file)

    assert (response.status_code, own_names(client)) == (413, [])
    assert "split it" in response.json()["detail"]


def test_large_body_gets_advice_for_dashboards(client):
    response = client.put(f"{PATH}/large", json={"name": "Large", "description": "x" * 2**20})

    assert (response.status_code, response.json()["detail"].endswith("several dashboards")) == (413, True)
