"""From alerts that the API receives to the recipients of their notifications."""

import json

import pytest
from spanhouse_alerting.delivery import exchange
from spanhouse_alerting.delivery.message import format_time

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.http_api.api import HOUR, running_api
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.slow

ALERTS = "/alertmanager/api/v2/alerts"
OWN_URL = "http://127.0.0.1:1/own"


@pytest.fixture(scope="module")
def recipient():
    with http_recipient() as server:
        yield server


@pytest.fixture(scope="module")
def shared_api(tmp_path_factory, open_shared_store, recipient):
    """Run an instance that sends the alert `Forwarded` to the instances `east` and `west`, and others to a webhook."""
    folder = tmp_path_factory.mktemp("delivery")
    instances = [{"url": f"{recipient.url}/{name}/alertmanager"} for name in ("east", "west")]
    webhooks = [{"name": name, "webhook_configs": [{"url": f"{recipient.url}/{name}"}]} for name in ("team", "backup")]
    route = {"receiver": "team", "group_by": ["alertname", "service"], "group_wait": "0s"}
    route["routes"] = [{"receiver": "instances", "matchers": ["alertname=Forwarded"]}]
    routes = {"route": route, "receivers": [{"name": "instances", "alertmanager_configs": instances}, *webhooks]}
    with open_shared_store() as store, running_api(store, folder) as api:
        (folder / "alertmanager.yml").write_text(json.dumps(routes))
        with (folder / "alerting.yaml").open("a") as file:
            file.write(f"fallback: backup\nexternal_url: {OWN_URL}\n")
        api.step()
        yield api


@pytest.fixture
def api(shared_api, recipient, monkeypatch):
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", MAX_SECONDS)
    recipient.respond, recipient.requests = lambda request: (200, ""), []
    return shared_api


def post_alert(api, name, service, **annotations):
    labels = {"alertname": name, "service": service}
    api.post(ALERTS, [{"labels": labels, "annotations": annotations, "endsAt": format_time(api.now + HOUR)}])


def test_received_alert_is_forwarded_to_other_instances_for_at_most_ten_hops(api, recipient):
    nine_hops = " ".join(f"http://127.0.0.1:1/{index}" for index in range(9))
    paths = {"from-east": f"{recipient.url}/east", "nine": nine_hops, "ten": f"{nine_hops} http://127.0.0.1:1/9"}
    for service, path in paths.items():
        post_alert(api, "Forwarded", service, path=path)
    for _ in paths:
        api.step()
    forwarded = [
        (request.path, alert["labels"]["service"], alert["annotations"]["path"])
        for request in recipient.requests
        for alert in request.json
    ]
    assert sorted(forwarded) == [
        (f"/{instance}{ALERTS}", service, f"{paths[service]} {OWN_URL}")
        for instance, service in [("east", "nine"), ("west", "from-east"), ("west", "nine")]
    ]
    notifications = api.get("/api/v1/notifications", {"receiver": "instances"})["notifications"]
    assert [notification["outcome"] for notification in notifications] == ["delivered"] * 3


def test_webhook_that_fails_for_ten_minutes_is_shown_and_reported_and_then_gets_each_notification_once(api, recipient):
    def step_after(*seconds):
        for delay in seconds:
            api.advance(delay * 1000)
            api.step()

    def failing_receivers():
        return [item["receiver"] for item in api.get("/api/v1/alerts/summary")["failing_receivers"]]

    def received(path):
        return [request.json["groupLabels"] for request in recipient.requests if request.path == path]

    recipient.respond = lambda request: (503 if request.path == "/team" else 200, "")
    post_alert(api, "First", "cart")
    step_after(0)
    assert failing_receivers() == ["team"]
    step_after(1, 5, 25, 0)
    assert received("/backup") == [{"alertname": "NotificationFailed", "receiver": "team"}]
    post_alert(api, "Second", "ledger")
    step_after(0, 300, 269)

    recipient.respond, recipient.requests = lambda request: (200, ""), []
    step_after(31, 0, 300)
    assert [labels["alertname"] for labels in received("/team")] == ["First", "Second"]
    assert (received("/backup"), failing_receivers()) == ([], [])
