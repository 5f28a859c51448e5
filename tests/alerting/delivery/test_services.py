"""Slack, Discord and PagerDuty, against local servers that check what their documentation demands.

The sources are Discord's OpenAPI description, PagerDuty's OpenAPI descriptions and its guide to the Events API, and the
types of Slack's SDK. These give no lengths for the title and text of a Slack attachment, so those limits are our own.
"""

import jsonschema
import pytest

from tests.alerting.delivery.recipients import (
    FAILING_TEMPLATE,
    alert,
    attempt_delivery,
    destinations,
    notification,
    send,
)


def text(limit=100_000):
    return {"type": "string", "minLength": 1, "maxLength": limit}


def record(*required, **properties):
    return {"type": "object", "required": list(required), "properties": properties, "additionalProperties": False}


def array(items, limit=100):
    return {"type": "array", "items": items, "maxItems": limit}


URL = {"type": "string", "pattern": r"^https?://\S+$"}
IMAGE = {"src": {"type": "string", "pattern": r"^https://\S+$"}, "href": URL, "alt": text()}
IDS = array({"type": "string", "pattern": "^(0|[1-9][0-9]*)$"}) | {"uniqueItems": True}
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
            **dict.fromkeys(["title_link", "image_url", "thumb_url"], URL),
            text=text(8000),
            footer=text(300),
            color={"type": "string", "pattern": "^(good|warning|danger|#[0-9a-fA-F]{6})$"},
            mrkdwn_in=array(text()),
            fields=array(record("title", "value", title=text(), value=text(), short={"type": "boolean"})),
            actions=array(record("type", "text", type={"const": "button"}, text=text(), url=URL), 5),
        )
        | {"not": {"required": ["image_url", "thumb_url"]}}
    ),
)
DISCORD = record(
    "embeds",
    content=text(2000),
    username=text(80) | {"not": {"pattern": "(?i)clyde|discord|^everyone$|^here$"}},
    avatar_url=URL | text(2048),
    embeds=array(record(title=text(256), description=text(4096), color={"type": "integer"}), 10),
    allowed_mentions=record(parse=array({"const": "everyone"}), users=IDS, roles=IDS),
)
PAGERDUTY = record(
    *["routing_key", "event_action", "dedup_key", "payload"],
    routing_key={"type": "string", "minLength": 32, "maxLength": 32},
    event_action={"enum": ["trigger", "acknowledge", "resolve"]},
    dedup_key=text(255),
    client=text(),
    client_url=URL,
    links=array(record("href", href=URL, text=text())),
    images=array(record("src", **IMAGE)),
    payload=record(
        *["summary", "source", "severity"],
        **dict.fromkeys(["source", "component", "group", "class"], text()),
        summary=text(1024),
        severity={"enum": ["critical", "error", "warning", "info"]},
        custom_details={"type": "object"},
    ),
)
PAGERDUTY_1 = record(
    *["service_key", "event_type", "incident_key", "description"],
    **dict.fromkeys(["service_key", "incident_key", "description", "client"], text()),
    event_type={"enum": ["trigger", "acknowledge", "resolve"]},
    client_url=URL,
    details={"type": "object"},
    contexts=array(
        {
            "oneOf": [
                record("type", "href", type={"const": "link"}, href=URL, text=text()),
                record("type", "src", type={"const": "image"}, **IMAGE),
            ]
        }
    ),
)
JSON = ("Content-Type", "application/json")
KEY = "k" * 32
# The schema, the response to a valid request, the key of the URL, and other required keys.
SERVICES = {
    "slack": (SLACK, (200, "ok"), "api_url", {}),
    "discord": (DISCORD, (200, '{"id": "1"}', JSON), "webhook_url", {}),
    "pagerduty": (PAGERDUTY, (202, '{"status": "success"}', JSON), "url", {"routing_key": KEY}),
    "pagerduty 1": (PAGERDUTY_1, (200, '{"status": "success"}', JSON), "url", {"service_key": KEY}),
}


def configs(service, url, /, **keys):
    *_, url_key, required = SERVICES[service]
    return {f"{service.split()[0]}_configs": [{url_key: url, **required, **keys}]}


@pytest.fixture
def post(server):
    """Return a function that delivers a notification to a service, and returns the payload that it accepted."""

    def post(service, message=None, /, **keys):
        schema, success, *_ = SERVICES[service]

        def respond(request):
            errors = [error.message for error in jsonschema.Draft7Validator(schema).iter_errors(request.json)]
            return (400, str(errors)) if errors or len(request.body) > 512_000 else success

        server.respond = respond
        attempt = send(message, **configs(service, server.url, **keys))
        assert attempt.is_delivered, attempt.response
        return server.requests[-1].json

    return post


@pytest.mark.parametrize("service", ["slack", "discord", "pagerduty", "pagerduty 1"])
def test_default_message_names_the_incident_and_its_cause(post, service):
    payload = str(post(service, notification(title="ledger is down", cause="version 2.4.1")))
    assert "ledger is down" in payload
    assert "version 2.4.1" in payload


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "keys"),
    [
        ("slack", ["title", "text", "footer", "message_text"]),
        ("discord", ["title", "message", "content", "username"]),
        ("pagerduty", ["description", "component", "group", "class"]),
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


@pytest.mark.parametrize(
    ("error", "is_permanent"),
    [("msg_too_long", True), ("not_in_channel", False), ("invalid_auth", False), ("ratelimited", False)],
)
def test_slack_error_with_status_200_is_a_failure(server, error, is_permanent):
    server.respond = lambda request: (200, f'{{"ok": false, "error": "{error}"}}', JSON)
    attempt = send(slack_configs=[{"api_url": server.url}])
    assert (attempt.is_delivered, attempt.is_permanent, attempt.response) == (False, is_permanent, f"200 OK: {error}")


def test_discord_allows_only_the_mentions_of_the_template(post):
    message = notification(alert(annotations={"summary": "x@everyone <@&2> [a](b)"}))
    payload = post("discord", message, content="<@&1> {{ .CommonAnnotations.summary }}")
    assert payload["allowed_mentions"] == {"parse": [], "users": [], "roles": ["1"]}
    assert payload["content"] == "<@&1> x@\u200beveryone <@\u200b&2> [a]\u200b(b)"


@pytest.mark.slow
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


def test_pagerduty_gets_links_and_only_images_with_https(post):
    link, image = {"href": "http://127.0.0.1:1/runbook"}, {"src": "https://127.0.0.1:1/a.png"}
    keys = {"links": [link], "images": [image, {"src": "http://127.0.0.1:1/b.png"}]}
    assert post("pagerduty", **keys)["images"] == [image]
    assert post("pagerduty 1", **keys)["contexts"] == [{"type": "link", **link}, {"type": "image", **image}]


def test_service_key_selects_version_1_of_pagerduty(post):
    event = post("pagerduty 1", description="down")
    assert (event["service_key"], event["event_type"], event["description"]) == (KEY, "trigger", "down")


def test_slack_gets_a_fallback_one_image_and_unescaped_titles_of_fields(post):
    images = {"image_url": "http://127.0.0.1:1/a.png", "thumb_url": "http://127.0.0.1:1/b.png"}
    fields = [{"title": "{{ .CommonLabels.team }}", "value": "{{ .CommonLabels.team }}"}]
    payload = post("slack", notification(alert(labels={"team": "R&D"})), fallback="", fields=fields, **images)
    assert payload["attachments"][0]["fields"] == [{"title": "R&D", "value": "R&amp;D", "short": False}]


@pytest.mark.parametrize(
    ("key", "value", "is_sent"),
    [
        ("username", "Alerts", True),
        ("username", "Alerts for Discord", False),
        ("username", "here", False),
        ("avatar_url", "https://127.0.0.1:1/a.png", True),
        ("avatar_url", "a.png", False),
        ("avatar_url", "https://127.0.0.1:1/" + "a" * 2048, False),
    ],
    ids=range(6),
)
def test_discord_gets_no_name_or_avatar_that_it_would_reject(post, key, value, is_sent):
    assert post("discord", **{key: value}).get(key) == (value if is_sent else None)


@pytest.mark.parametrize(
    ("query", "sent"), [("", "?wait=true"), ("?thread_id=1", "?thread_id=1&wait=true"), ("?wait=false", "?wait=false")]
)
def test_discord_is_asked_to_confirm_that_it_saved_the_message(post, server, query, sent):
    post("discord", webhook_url=f"{server.url}/hook{query}")
    assert server.requests[0].path == f"/hook{sent}"


@pytest.mark.parametrize(
    ("service", "status", "body", "is_retried", "is_reported"),
    [
        ("slack", 400, "invalid_payload", False, True),
        ("slack", 403, "action_prohibited", True, True),
        ("slack", 404, "channel_not_found", True, True),
        ("slack", 410, "channel_is_archived", False, True),
        ("slack", 500, "rollup_error", True, False),
        ("discord", 429, '{"retry_after": 0.3, "global": true}', True, False),
        ("pagerduty", 400, '{"status": "invalid event"}', False, True),
        ("pagerduty", 429, "too many calls", True, False),
        ("pagerduty 1", 403, "rate limit reached", True, False),
    ],
)
def test_errors_of_the_services_are_retried_or_reported(server, service, status, body, is_retried, is_reported):
    server.respond = lambda request: (status, body)
    targets = destinations(fallback="lead", **configs(service, server.url))
    message, *reports = attempt_delivery(notification(), targets)
    assert (message.outcome == "due", bool(reports)) == (is_retried, is_reported)
    assert message.attempts[0].response.endswith(body)


def test_deleted_discord_webhook_is_not_used_until_its_address_changes(server, tmp_path):
    server.respond = lambda request: (404 if request.path.startswith("/old") else 200, "")
    targets, message = destinations(tmp_path, discord_configs=[{"webhook_url_file": "url"}]), notification()
    for path in ("/old", "/old", "/old", "/new"):
        (tmp_path / "url").write_text(server.url + path)
        [message] = attempt_delivery(message, targets)
    assert (message.outcome, len(server.requests)) == ("delivered", 2)
    assert server.requests[0].headers["User-Agent"].startswith("DiscordBot (http://")


def test_safe_html_writes_a_mention_from_a_label(post):
    message = notification(alert(labels={"oncall": "<@&77>"}))
    payload = post("discord", message, content="{{ .CommonLabels.oncall | safeHtml }}")
    assert (payload["content"], payload["allowed_mentions"]["roles"]) == ("<@&77>", ["77"])


def test_slack_app_token_goes_to_the_app_url(server):
    assert send(slack_configs=[{"app_token": "xoxb-1", "app_url": f"{server.url}/post", "channel": "a"}]).is_delivered
    assert (server.requests[0].path, server.requests[0].headers["Authorization"]) == ("/post", "Bearer xoxb-1")


def test_pagerduty_details_can_be_nested(post):
    details = {"where": {"service": "{{ .CommonLabels.service }}"}, "labels": "{{ toJson .CommonLabels }}"}
    received = post("pagerduty", details=details)["payload"]["custom_details"]
    assert (received["where"], received["labels"]) == ({"service": "ledger"}, alert().labels)


@pytest.mark.slow
@pytest.mark.parametrize("service", ["slack", "discord", "pagerduty"])
def test_shortened_message_names_the_size_of_its_group(post, service):
    message = notification(*(alert(f"A{number}", annotations={"summary": "x" * 3000}) for number in range(200)))
    assert "Alerts in this group: 200." in str(post(service, message))
