"""What each kind of receiver says about an alert that ends without a recovery."""

import logging
from dataclasses import replace

import pytest
from spanhouse_alerting.records.alert import ENDINGS, Resolution
from spanhouse_alerting.templates import notification_data
from spanhouse_runtime.type_aliases import literals

from tests.alerting.delivery.recipients import NOW, TEMPLATES, alert, notification, send

REMOVED = alert("NodeDown", state="resolved", resolution="host removed")
ENDED = notification(REMOVED, reason="resolved", title="db-1 is down")
TEXT = "ended because its host was removed"


def test_each_resolution_but_a_recovery_has_words():
    assert set(literals(Resolution)) - ENDINGS.keys() == {"recovered"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "url_key", "keys", "closing"),
    [
        ("webhook", "url", {}, '"resolved"'),
        ("alertmanager", "url", {}, "endsAt"),
        ("slack", "api_url", {}, "[ENDED]"),
        ("mattermost", "webhook_url", {}, "[ENDED]"),
        ("discord", "webhook_url", {}, "[ENDED]"),
        ("msteamsv2", "webhook_url", {}, "[ENDED]"),
        ("telegram", "api_url", {"bot_token": "1:a", "chat_id": 1}, "[ENDED]"),
        ("pagerduty", "url", {"routing_key": "k" * 32}, '"resolve"'),
        ("opsgenie", "api_url", {"api_key": "k"}, "/close"),
    ],
)
def test_receiver_gets_the_end_and_its_reason(server, kind, url_key, keys, closing):
    send(ENDED, **{f"{kind}_configs": [{url_key: server.url, "send_resolved": True, **keys}]})

    (request,) = server.requests
    text = request.path + request.body.decode()
    assert TEXT in text
    assert closing in text
    assert not any(word in text for word in ("RESOLVED", '"good"', '"Good"'))


def test_email_and_log_have_the_reason(caplog):
    subject = TEMPLATES.render('{{ template "email.default.subject" . }}', notification_data(ENDED, ""))
    with caplog.at_level(logging.INFO, "spanhouse.alerts"):
        send(ENDED, log_configs=[{}])

    assert subject == f"[ENDED] db-1 is down ({TEXT})"
    assert f"[ENDED:1] db-1 is down | NodeDown {TEXT}" in caplog.text


def test_group_ends_like_its_last_alert():
    recovered = alert(state="resolved", resolution="recovered", resolved_at=NOW + 9000)

    assert notification(REMOVED, recovered).ending == notification(REMOVED, alert()).ending == ""
    assert notification(replace(REMOVED, resolved_at=NOW + 9000), recovered).ending == TEXT
