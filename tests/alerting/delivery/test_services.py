"""Slack, Discord and PagerDuty, against local servers that check what their documentation demands."""

import jsonschema
import pytest

from tests.alerting.delivery.recipients import FAILING_TEMPLATE, alert, notification, send


def text(limit=100_000):
    return {"type": "string", "minLength": 1, "maxLength": limit}


def record(*required, **properties):
    return {"type": "object", "required": list(required), "properties": properties, "additionalProperties": False}


def array(items, limit=100):
    return {"type": "array", "items": items, "maxItems": limit}


URL = {"type": "string", "pattern": r"^https?://\S+$"}
SLACK = record(
    "attachments",
    **dict.fromkeys(["channel", "username", "icon_emoji"], text()),
    text=text(40_000),
    link_names={"type": "boolean"},
    attachments=array(
        record(
            "fallback",
            **dict.fromkeys(["fallback", "pretext", "callback_id"], text()),
            title=text(1024),
            title_link=URL,
            text=text(8000),
            footer=text(300),
            color={"type": "string", "pattern": "^(good|warning|danger|#[0-9a-fA-F]{6})$"},
            mrkdwn_in=array(text()),
            fields=array(record("title", "value", title=text(), value=text(), short={"type": "boolean"})),
            actions=array(record("type", "text", type={"const": "button"}, text=text(), url=URL), 5),
        )
    ),
)
DISCORD = record(
    "embeds",
    content=text(2000),
    username=text(80),
    embeds=array(record(title=text(256), description=text(4096), color={"type": "integer"}), 10),
    allowed_mentions=record(parse=array({"const": "everyone"}), users=array(text()), roles=array(text())),
)
PAGERDUTY = record(
    *["routing_key", "event_action", "dedup_key", "payload"],
    routing_key={"type": "string", "minLength": 32, "maxLength": 32},
    event_action={"enum": ["trigger", "acknowledge", "resolve"]},
    dedup_key=text(255),
    client=text(),
    client_url=URL,
    links=array(record("href", href=URL, text=text())),
    payload=record(
        *["summary", "source", "severity"],
        **dict.fromkeys(["source", "component", "group", "class"], text()),
        summary=text(1024),
        severity={"enum": ["critical", "error", "warning", "info"]},
        custom_details={"type": "object"},
    ),
)
KEY = "k" * 32


@pytest.fixture
def post(server):
    """Return a function that delivers a notification to a service, and returns the payload that it accepted."""
    services = {
        "slack": (SLACK, 200, {"api_url": server.url}),
        "discord": (DISCORD, 204, {"webhook_url": server.url}),
        "pagerduty": (PAGERDUTY, 202, {"url": server.url, "routing_key": KEY}),
    }

    def post(service, message=None, /, **keys):
        schema, status, address = services[service]

        def respond(request):
            errors = [error.message for error in jsonschema.Draft7Validator(schema).iter_errors(request.json)]
            return (400, str(errors)) if errors or len(request.body) > 512_000 else (status, "")

        server.respond = respond
        attempt = send(message, **{f"{service}_configs": [address | keys]})
        assert attempt.is_delivered, attempt.response
        return server.requests[-1].json

    return post


@pytest.mark.parametrize("service", ["slack", "discord", "pagerduty"])
def test_default_message_names_the_incident_and_its_cause(post, service):
    payload = str(post(service, notification(title="ledger is down", cause="version 2.4.1")))
    assert "ledger is down" in payload
    assert "version 2.4.1" in payload


@pytest.mark.parametrize(
    ("service", "keys"),
    [
        ("slack", ["title", "text", "footer", "message_text"]),
        ("discord", ["title", "message", "content", "username"]),
        ("pagerduty", ["description"]),
    ],
)
def test_long_texts_are_shortened_to_the_limits(post, service, keys):
    message = notification(alert(annotations={"summary": "ü🔥" * 50_000}))
    assert "…" in str(post(service, message, **dict.fromkeys(keys, "{{ .CommonAnnotations.summary }}")))


@pytest.mark.parametrize(("service", "key"), [("slack", "text"), ("discord", "title"), ("pagerduty", "description")])
def test_failing_template_is_replaced_by_a_default_text(post, caplog, service, key):
    payload = post(service, **{key: FAILING_TEMPLATE})
    [texts] = payload.get("attachments") or payload.get("embeds") or [payload["payload"]]
    assert "ErrorsHigh" in texts[key.replace("description", "summary")]
    assert "a template of receiver 'team' failed" in caplog.text


def test_slack_interprets_the_markup_of_templates_but_not_that_of_alerts(post):
    annotations = {"summary": "<!channel> @here a@b.test", "runbook": "http://127.0.0.1:1/?a=1&b=2"}
    payload = post(
        "slack",
        notification(alert(annotations=annotations)),
        channel="#{{ .CommonLabels.service }}",
        link_names=True,
        text="<@U1> {{ .CommonAnnotations.summary }}",
        fields=[{"title": "Service", "value": "{{ .CommonLabels.service }}", "short": True}],
        actions=[{"type": "button", "text": "Runbook", "url": "{{ .CommonAnnotations.runbook }}"}],
    )
    [attachment] = payload["attachments"]
    assert (payload["channel"], attachment["color"]) == ("#ledger", "danger")
    assert attachment["text"] == "<@U1> &lt;!channel&gt; @\u200bhere a@b.test"
    assert attachment["fields"] == [{"title": "Service", "value": "ledger", "short": True}]
    assert attachment["actions"][0]["url"] == annotations["runbook"]


@pytest.mark.parametrize(("error", "is_permanent"), [("channel_not_found", True), ("ratelimited", False)])
def test_slack_error_with_status_200_is_a_failure(server, error, is_permanent):
    server.respond = lambda request: (200, f'{{"ok": false, "error": "{error}"}}', ("Content-Type", "application/json"))
    attempt = send(slack_configs=[{"api_url": server.url}])
    assert (attempt.is_delivered, attempt.is_permanent, attempt.response) == (False, is_permanent, f"200 OK: {error}")


def test_discord_allows_only_the_mentions_of_the_template(post):
    message = notification(alert(annotations={"summary": "x@everyone <@&2> [a](b)"}))
    payload = post("discord", message, content="<@&1> {{ .CommonAnnotations.summary }}")
    assert payload["allowed_mentions"] == {"parse": [], "users": [], "roles": ["1"]}
    assert payload["content"] == "<@&1> x@\u200beveryone <@\u200b&2> [a]\u200b(b)"


def test_pagerduty_resolves_what_it_triggered(post):
    trigger = post("pagerduty")
    resolve = post("pagerduty", notification(alert(state="resolved"), id="n2", reason="resolved"))
    other = post("pagerduty", notification(group_key="other"))
    assert (trigger["event_action"], resolve["event_action"]) == ("trigger", "resolve")
    assert trigger["dedup_key"] == resolve["dedup_key"] != other["dedup_key"]
    assert trigger["payload"]["custom_details"]["num_firing"] == "1"


@pytest.mark.parametrize(("label", "severity"), [("page", "critical"), ("Warning", "warning"), ("P1", "error")])
def test_pagerduty_gets_one_of_its_severities(post, label, severity):
    message = notification(alert(labels={"severity": label}))
    links = [{"href": "{{ .CommonAnnotations.runbook }}", "text": "Runbook"}]
    payload = post("pagerduty", message, severity="{{ .CommonLabels.severity }}", links=links)
    assert payload["payload"]["severity"] == severity


def test_service_key_selects_version_1_of_pagerduty(server):
    assert send(pagerduty_configs=[{"url": server.url, "service_key": KEY, "description": "down"}]).is_delivered
    event = server.requests[0].json
    assert (event["service_key"], event["event_type"], event["description"]) == (KEY, "trigger", "down")
    assert event["incident_key"]
