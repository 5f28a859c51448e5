"""The formats, limits and errors of Teams, Telegram, Opsgenie and Mattermost."""

import json

import pytest

from tests.alerting.delivery.recipients import alert, notification, send

SUMMARY = "{{ .CommonAnnotations.summary }}"
LARGE_GROUP = notification(*(alert(f"A{n}", annotations={"summary": "<容量>🔥" * 40}) for n in range(150)))
NOTE = "Alerts in this group: 150.)"


@pytest.fixture
def attempt(server):
    def attempt(service, message=None, /, **keys):
        address = {
            "telegram": {"api_url": server.url, "bot_token": "12:hunter2", "chat_id": -100},
            "opsgenie": {"api_url": server.url, "api_key": "hunter2"},
        }.get(service, {"webhook_url": server.url})
        return send(message, **{f"{service}_configs": [address | keys]})

    return attempt


@pytest.fixture
def post(server, attempt):
    def post(*arguments, **keys):
        result = attempt(*arguments, **keys)
        assert result.is_delivered, result.response
        return server.requests[-1].json

    return post


def with_summary(text):
    return notification(alert(annotations={"summary": text}))


@pytest.mark.parametrize("service", ["msteamsv2", "telegram", "opsgenie", "mattermost"])
def test_default_message_has_incident_cause_alerts_and_link(post, caplog, service):
    payload = str(post(service, notification(title="ledger is down", cause="version 2.4.1")))
    assert [text for text in ("ledger is down", "2.4.1", "ledger fails", "/incidents") if text not in payload] == []
    assert caplog.messages == []


@pytest.mark.slow
def test_teams_card_has_at_most_28_kilobytes(post, server):
    [attachment] = post("msteamsv2", LARGE_GROUP)["attachments"]
    heading, text = attachment["content"]["body"]
    assert (attachment["contentType"], heading["color"]) == ("application/vnd.microsoft.card.adaptive", "Attention")
    assert text["text"].endswith(NOTE)
    body = server.requests[0].body
    assert max(len(body), len(body.decode().encode("utf-16"))) < 28_000


@pytest.mark.parametrize(
    ("mode", "text"),
    [("HTML", "*a_b &lt;1.5*"), ("Markdown", "*a_b <1.5*"), ("MarkdownV2", r"*a\_b <1\.5*"), ("", "*a_b <1.5*")],
)
def test_telegram_escapes_values_for_its_mode(post, mode, text):
    payload = post("telegram", with_summary("a_b <1.5"), message=f"*{SUMMARY}*", parse_mode=mode)
    assert (payload["text"], payload.get("parse_mode", "")) == (text, mode)


@pytest.mark.slow
def test_long_telegram_message_is_plain_text(post):
    payload = post("telegram", LARGE_GROUP)
    assert ("parse_mode" in payload, "<容量>" in payload["text"], payload["text"].endswith(NOTE)) == (False, True, True)
    assert len(payload["text"].encode("utf-16-le")) <= 2 * 4096


def test_telegram_message_with_invalid_markup_arrives_as_plain_text(post, server):
    server.respond = lambda request: (400, "can't parse entities") if "parse_mode" in request.json else (200, "")
    assert post("telegram", message=f'<h1><a href="/a">{SUMMARY}</a>')["text"] == "ledger fails (/a)"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "status", "body", "is_permanent", "needs_correction", "retry_after"),
    [
        ("telegram", 429, {"parameters": {"retry_after": 17}}, False, False, 17_000),
        ("telegram", 400, {"description": "Bad Request: chat not found"}, False, True, 0),
        ("telegram", 401, {"description": "no bot 12:hunter2"}, False, True, 0),
        ("opsgenie", 422, {"message": "hunter2 sent an invalid body"}, True, False, 0),
        ("mattermost", 400, {"id": "web.incoming_webhook.invalid.app_error"}, False, True, 0),
        ("msteamsv2", 429, {}, False, False, 0),
    ],
)
def test_errors_are_retried_or_reported(
    attempt, server, service, status, body, is_permanent, needs_correction, retry_after
):
    server.respond = lambda request: (status, json.dumps(body))
    result = attempt(service)
    assert (result.is_delivered, len(server.requests), "hunter2" in result.response) == (False, 1, False)
    assert (result.is_permanent, result.needs_correction, result.retry_after) == (
        is_permanent,
        needs_correction,
        retry_after,
    )


@pytest.mark.slow
def test_opsgenie_updates_and_closes_the_alert_of_a_group(post, server):
    post("opsgenie", update_alerts=True)
    post("opsgenie", notification(alert(state="resolved"), reason="resolved"))
    path = f"/v2/alerts/{server.requests[0].json['alias']}/{{}}?identifierType=alias"
    assert [(request.method, request.path) for request in server.requests] == [
        ("POST", "/v2/alerts"),
        ("PUT", path.format("message")),
        ("PUT", path.format("description")),
        ("POST", path.format("close")),
    ]


def test_opsgenie_gets_only_what_it_accepts(post, caplog):
    keys = {"message": SUMMARY, "tags": f"{SUMMARY}," * 30, "details": {"all": "{{ toJson . }}"}, "priority": "high"}
    payload = post("opsgenie", LARGE_GROUP, **keys)
    assert len(payload["message"]) <= 130
    assert len(payload["description"]) <= 15_000
    assert sum(len(name + value) for name, value in payload["details"].items()) <= 8000
    assert (len(payload["tags"]), payload["tags"][-1], "priority" in payload) == (20, "and 11 more", False)
    assert "is not P1 to P5" in caplog.text


@pytest.mark.slow
def test_mattermost_interprets_only_the_markup_of_templates(post):
    priority = {"priority": "Important", "requested_ack": True, "persistent_notifications": True}
    keys = {"text": f"@ops {SUMMARY}", "attachments": [{"fields": [{"title": "a", "value": "{{ .Status }}"}]}]}
    payload = post("mattermost", with_summary("@all <!here> <a|b> 1<2"), priority=priority, **keys)
    assert payload["text"] == "@ops @\u200ball &lt;!here> &lt;a|b> 1<2"
    assert payload["attachments"] == [{"fields": [{"title": "a", "value": "firing"}]}]
    assert payload["priority"] == {"priority": "important", "requested_ack": True, "persistent_notifications": False}
    assert post("mattermost", LARGE_GROUP)["attachments"][0]["text"].endswith(NOTE)
