from dataclasses import replace

import pytest
from spanhouse_alerting.delivery.message import format_time
from spanhouse_alerting.http_api.alertmanager import alerts as alerts_module
from spanhouse_alerting.http_api.alertmanager import silences as silences_module
from starlette.testclient import TestClient

from tests.alerting.http_api.api import HOUR, MINUTE, SECRET

pytestmark = pytest.mark.slow

ALERTS = "/alertmanager/api/v2/alerts"
SILENCES = "/alertmanager/api/v2/silences"
SILENCE = "/alertmanager/api/v2/silence/"


def names(alerts):
    return sorted(alert["labels"]["alertname"] for alert in alerts)


def silence(api, value="Down", **keys):
    return {"matchers": [{"name": "alertname", "value": value}], "endsAt": format_time(api.now + HOUR), **keys}


def create_silence(api, *arguments, **keys):
    return api.post(SILENCES, silence(api, *arguments, **keys))["silenceID"]


def test_later_change_of_a_silence_has_a_later_version_after_the_clock_is_set_back(api):
    api.advance(HOUR)
    silence_id = create_silence(api)
    created = api.get(SILENCE + silence_id)["updatedAt"]
    api.advance(-HOUR)

    api.request("DELETE", SILENCE + silence_id)

    expired = api.get(SILENCE + silence_id)
    assert expired["status"]["state"] == "expired"
    assert expired["updatedAt"] > created  # other members compare it


def test_posted_alert_is_listed_at_once_with_defaults(api):
    labels = {"alertname": "Down", "severity": "critical", "team": "db"}
    posted = {"labels": labels | {"empty": ""}, "annotations": None, "startsAt": "0001-01-01T00:00:00.000Z", "new": 1}

    api.post(ALERTS, [posted | {"generatorURL": "http://prometheus/graph"}])

    (alert,) = api.get(ALERTS)
    assert (alert["labels"], alert["generatorURL"]) == (labels, "http://prometheus/graph")
    assert (alert["startsAt"], alert["endsAt"]) == (format_time(api.now), format_time(api.now + 10 * MINUTE))
    assert alert["receivers"] == [{"name": "on-call"}, {"name": "hook"}]
    assert replace(api, tenant="other").get(ALERTS) == []


def test_repeated_alert_keeps_its_start_until_it_is_resolved(api):
    posted, start = {"labels": {"alertname": "Down"}}, format_time(api.now)
    api.post(ALERTS, [posted])
    api.advance(MINUTE)

    api.post(ALERTS, [posted])
    repeated = api.get(ALERTS)
    api.post(ALERTS, [posted | {"endsAt": format_time(api.now)}])

    assert [alert["startsAt"] for alert in repeated] == [start]
    assert api.get(ALERTS) == []


@pytest.mark.parametrize(
    ("invalid", "reason"),
    [
        ({"labels": {"a": ""}}, "at least one label"),
        ({"labels": {"a": "b"}, "startsAt": "2030-01-02T00:00:00Z", "endsAt": "2030-01-01T00:00:00Z"}, "before endsAt"),
        ({"labels": {"a": "b"}, "annotations": {"c": "d" * 70_000}}, "more than 65,536 characters"),
        ({"labels": {"a": "b"}}, "at most 1 alerts"),
    ],
)
def test_invalid_alert_is_rejected_and_the_others_are_accepted(api, monkeypatch, invalid, reason):
    monkeypatch.setattr(alerts_module, "MAX_EXTERNAL_ALERTS", 1)

    error = api.post(ALERTS, [{"labels": {"alertname": "Down"}}, invalid], status=400)

    assert error.startswith("rejected 1 of 2 alerts; alert 1: ")
    assert reason in error
    assert names(api.get(ALERTS)) == ["Down"]


def test_alerts_and_groups_are_filtered(api):
    api.store(
        api.alert("HostDown", labels={"host": "a", "severity": "critical"}, incident="i1"),
        api.alert("Slow", labels={"host": "a"}),
        api.alert("Down"),
        api.alert("Waiting", state="pending"),
    )
    silence_id = create_silence(api)

    statuses = {alert["labels"]["alertname"]: alert["status"] for alert in api.get(ALERTS)}
    groups = api.get(f"{ALERTS}/groups", {"silenced": "false"})

    assert statuses["Down"] == {"state": "suppressed", "silencedBy": [silence_id], "inhibitedBy": [], "mutedBy": []}
    assert names(api.get(ALERTS, {"active": "false"})) == ["Down", "Slow"]
    assert names(api.get(ALERTS, {"inhibited": "false", "unprocessed": "true"})) == ["Down", "HostDown"]
    assert names(api.get(ALERTS, {"filter": ['host="a"', 'incident!="i1"']})) == ["Slow"]
    assert names(api.get(ALERTS, {"receiver": "on-.*"})) == ["HostDown"]
    assert [(group["labels"], group["receiver"]["name"], names(group["alerts"])) for group in groups] == [
        ({"alertname": "HostDown"}, "on-call", ["HostDown"]),
        ({"alertname": "Slow"}, "team", ["Slow"]),
    ]
    assert "is not a matcher" in api.get(ALERTS, {"filter": "host"}, status=400)
    assert "invalid regular expression" in api.get(ALERTS, {"receiver": "("}, status=400)


def test_silence_is_created_extended_and_expired(api):
    start = format_time(api.now)
    silence_id = create_silence(api, startsAt="2001-01-01T00:00:00+01:00", createdBy="ann", comment="upgrade")
    api.advance(MINUTE)

    assert create_silence(api, id=silence_id, startsAt=start, endsAt="9999-12-31T23:59:59Z") == silence_id
    extended = api.get(SILENCE + silence_id)
    api.request("DELETE", SILENCE + silence_id)
    end = format_time(api.now)
    api.advance(MINUTE)
    api.request("DELETE", SILENCE + silence_id)

    assert (extended["startsAt"], extended["endsAt"]) == (start, "2262-01-01T00:00:00.000Z")
    assert [(item["status"]["state"], item["endsAt"]) for item in api.get(SILENCES)] == [("expired", end)]


def test_silence_with_other_matchers_replaces_the_previous_one(api):
    first = create_silence(api)
    later = create_silence(api, "Later", startsAt=format_time(api.now + MINUTE))

    second = create_silence(api, "Slow", id=first)

    listed = [(item["id"], item["status"]["state"]) for item in api.get(SILENCES)]
    assert listed == [(second, "active"), (later, "pending"), (first, "expired")]
    assert [item["id"] for item in api.get(SILENCES, {"filter": 'alertname="Slow"'})] == [second]


@pytest.mark.parametrize(
    ("keys", "status", "reason"),
    [
        ({"matchers": []}, 400, "matchers: List should have at least 1 item"),
        ({"matchers": [{"name": "a", "value": ".*", "isRegex": True}]}, 400, "must not match the empty string"),
        ({"matchers": [{"name": "a", "value": "(", "isRegex": True}]}, 400, "matchers[0]: invalid regular expression"),
        ({"endsAt": "2001-01-01T00:00:00Z"}, 400, "must be in the future"),
        ({"endsAt": "tomorrow"}, 400, "endsAt: 'tomorrow' is not a time"),
        ({"id": "unknown"}, 404, "there is no silence"),
    ],
)
def test_invalid_silence_is_rejected(api, keys, status, reason):
    assert reason in api.post(SILENCES, silence(api, **keys), status=status)
    assert api.get(SILENCES) == []


def test_number_of_silences_is_limited(api, monkeypatch):
    monkeypatch.setattr(silences_module, "MAX_SILENCES", 1)
    silence_id = create_silence(api)

    assert "at most 1 silences" in api.post(SILENCES, silence(api), status=409)
    assert create_silence(api, id=silence_id) == silence_id


def test_silence_is_refused_if_other_alertmanagers_notify(api, monkeypatch):
    config = api.alerting.config(api.tenant)
    settings = config.settings.model_copy(update={"alertmanagers": ("http://127.0.0.1:1",)})
    monkeypatch.setattr(api.alerting, "config", lambda _: replace(config, settings=settings))

    assert "create the silence there" in api.post(SILENCES, silence(api), status=409)


def test_silence_of_another_tenant_is_not_found(api):
    path, other = SILENCE + create_silence(api), replace(api, tenant="other")

    other.get(path, status=404)
    other.request("DELETE", path, status=404)


def test_status_has_routes_but_no_secrets(api):
    status = api.get("/alertmanager/api/v2/status")

    assert "repeat_interval: 1h30m" in status["config"]["original"]
    assert SECRET not in str(status)
    assert [item["name"] for item in api.get("/alertmanager/api/v2/receivers")] == ["team", "on-call", "hook"]


def test_readiness_follows_the_store(api, monkeypatch):
    assert api.get("/alertmanager/-/ready") == "OK"

    status = replace(api.alerting.status(), store_error="connection refused")
    monkeypatch.setattr(api.alerting, "status", lambda: status)

    api.get("/alertmanager/-/ready", status=503)
    assert api.get("/alertmanager/-/healthy") == "OK"


def test_error_for_another_method_names_all_methods_of_the_path(api):
    assert api.client.put(ALERTS).json()["allowed"] == ["GET", "HEAD", "POST"]


def send_from(api, address, headers, url="http://localhost:8080"):
    """Post no alerts, which is checked like any other request but needs no store."""
    return TestClient(api.client.app, url, client=address and (address, 50000)).post(ALERTS, json=[], headers=headers)


@pytest.mark.enumerates
def test_every_writing_endpoint_refuses_other_machines_and_forms(api):
    remote = TestClient(api.client.app, "http://localhost:8080", client=("192.0.2.1", 50000))
    of_alerting = ("/alertmanager/", "/api/v1/alerts", "/api/v1/incidents", "/api/v1/notifications")
    writing = [
        (method, path.format(id="a", name="a", fingerprint="a"))
        for path, operations in api.document["paths"].items()
        for method in operations
        if method != "get" and path.startswith(of_alerting) and not path.endswith(("/replay", "/preview"))
    ]

    assert writing
    for method, path in writing:
        assert remote.request(method, path, json={}).status_code == 403, path
        assert api.client.request(method, path, data={"a": "b"}).status_code == (404 if method == "delete" else 415)
    assert remote.post("/api/v1/alerts/replay", json={}).status_code == 400
    assert remote.get("/api/v1/alerts/summary").json()["can_write"] is False


@pytest.mark.parametrize(
    ("address", "headers", "reason"),
    [
        ("127.0.0.1", {"Host": "127.0.0.1:8080", "Sec-Fetch-Site": "same-origin"}, None),
        ("::1", {"Host": "[::1]:8080", "Content-Type": "Application/JSON; charset=utf-8"}, None),
        ("::ffff:127.0.0.1", {"Host": "spanhouse.localhost", "Authorization": "Bearer of-a-proxy"}, None),
        (None, {"Host": "unix"}, None),
        (None, {"Forwarded": "for=192.0.2.1"}, "through a proxy"),
        ("127.0.0.1", {"X-Forwarded-For": "127.0.0.1"}, "through a proxy"),
        ("127.0.0.1", {"Host": "traces.example.org"}, "does not name this server as localhost"),
        ("127.0.0.1", {"Sec-Fetch-Site": "same-site"}, "a web page of another origin"),
        ("172.17.0.1", {"Authorization": "Bearer any"}, "from another machine"),
    ],
)
def test_only_local_requests_write(api, address, headers, reason):
    response = send_from(api, address, headers)

    assert response.status_code == (403 if reason else 200)
    if reason:
        assert reason in response.json()
        assert "directly to localhost" in response.json()


def test_silence_keeps_its_annotations(api):
    silence_id = create_silence(api, annotations=None)
    assert api.get(SILENCE + silence_id)["annotations"] == {}
    create_silence(api, id=silence_id, annotations={"change": "CHG-7"})
    assert api.get(SILENCE + silence_id)["annotations"] == {"change": "CHG-7"}
    assert "65,536" in api.post(SILENCES, silence(api, annotations={"plan": "x" * 70_000}), status=400)


def test_silences_are_filtered_by_state(api):
    create_silence(api)
    create_silence(api, startsAt=format_time(api.now + MINUTE))
    api.request("DELETE", SILENCE + create_silence(api))
    states = {"active", "pending", "expired"}
    for state in states:
        assert {item["status"]["state"] for item in api.get(SILENCES, {state: "false"})} == states - {state}


def test_lists_are_filtered_by_the_labels_of_receivers(api):
    api.store(api.alert("Down", labels={"severity": "critical", "team": "db"}), api.alert("Slow"))
    pagers = {"receiver_matchers": ['tier="pager"', "name=~on.*"]}

    (receiver,) = api.get("/alertmanager/api/v2/receivers", pagers)
    assert receiver == {"name": "on-call", "labels": {"name": "on-call", "tier": "pager"}}
    assert names(api.get(ALERTS, pagers)) == ["Down"]
    assert [group["receiver"] for group in api.get(f"{ALERTS}/groups", pagers)] == [{"name": "on-call"}]
    assert "is not a matcher" in api.get(ALERTS, {"receiver_matchers": "tier"}, status=400)


def test_groups_have_the_expanded_labels_of_their_route(api):
    api.store(api.alert("Down"), api.alert("Down", labels={"host": "b"}), api.alert("Slow"))
    down, slow = (group["routeLabels"] for group in api.get(f"{ALERTS}/groups"))
    assert down == {"desk": "ops", "topic": "Down"}
    assert slow["topic"].startswith("<error expanding template")
