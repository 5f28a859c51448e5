import pytest
from prometheus_client import CollectorRegistry
from spanhouse_monitors.checks import http_api, trial
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import bind
from starlette.testclient import TestClient

from tests.alerting.delivery.recipients import http_recipient
from tests.monitors.checks.test_editing import Api

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def trials_and_api(shared_store):
    catalogue = Catalogue(shared_store, None, is_only_process=True)
    trials = trial.Trials(catalogue)
    endpoints = [*bind(http_api.ENDPOINTS, catalogue), *bind(trial.ENDPOINTS, trials)]
    app = create_app(shared_store, registry=CollectorRegistry(), more_endpoints=endpoints)
    with TestClient(app, "http://localhost:8080", client=("127.0.0.1", 50000)) as client:
        yield trials, Api(catalogue, client)


@pytest.fixture
def api(trials_and_api):
    trials, api = trials_and_api
    trials.has_local_agent = True
    return api


@pytest.fixture
def target():
    with http_recipient() as recipient:
        recipient.respond = lambda request: (200, "ok") if request.headers.get("x-key") == "hunter2" else (503, "")
        yield recipient


def test_check_runs_once_and_is_not_saved(api, target):
    result = api.request("POST", "new/test", {"http": target.url})

    assert (result["state"], result["error"], result["status"]) == ("down", "status", 503)
    assert result["duration_ns"] >= result["phases_ns"]["connect"] > 0
    assert (len(target.requests), "new" in api.catalogue.of("default")) == (1, False)


def test_stored_secret_goes_only_to_its_target(api, target):
    masked = api.request("PUT", "secret", {"http": target.url, "headers": {"x-key": "hunter2"}})["definition"]
    try:
        assert api.request("POST", "secret/test", masked)["state"] == "up"
        with http_recipient() as other:
            api.request("POST", "secret/test", masked | {"http": other.url}, 400)
        api.request("POST", "secret/test", {"http": target.url, "headers": {"x-key": "${file:/run/key}"}}, 400)
    finally:
        api.request("DELETE", "secret")


def test_targets_of_the_local_agent_apply(api, target, monkeypatch):
    monkeypatch.setenv("SPANHOUSE_AGENT_TARGETS", "192.0.2.0/24")

    result = api.request("POST", "new/test", {"http": target.url})

    assert (result["state"], result["error"], target.requests) == ("unknown", "not_allowed", [])


def test_check_that_the_local_agent_would_not_run_is_refused(api, trials_and_api, target):
    def refusal(keys, **headers):
        return api.request("POST", "new/test", {"http": target.url} | keys, 409, **headers)["detail"]

    assert "locations" in refusal({"locations": ["eu"]})
    assert "tenant" in refusal({}, **{"X-Scope-OrgID": "shop"})
    trials_and_api[0].has_local_agent = False
    assert "no local agent" in refusal({})
    assert target.requests == []
