import logging
import re
from dataclasses import replace

import pytest
from spanhouse_alerting.records.report import Report, ReportEntry, ReportSection

from tests.alerting.delivery.mail_server import serve
from tests.alerting.delivery.recipients import EXTERNAL_URL, alert, attempt_delivery, destinations, notification, send

LINK = f"{EXTERNAL_URL}/report?week=2026-01-05"
MARKUP = "<!channel> @everyone [a](b) <i> {{ .Status }}\n# x"
# The key of the address, further keys, the path of the text in the payload, and its limit.
CHATS = {
    "slack": ("api_url", {"message_text": "wake up"}, ["attachments", 0, "text"], 8000),
    "discord": ("webhook_url", {"content": "wake up"}, ["embeds", 0, "description"], 4096),
    "mattermost": ("webhook_url", {"pretext": "wake up"}, ["attachments", 0, "text"], 16_383),
    "msteamsv2": ("webhook_url", {}, ["attachments", 0, "content", "body", 1, "text"], 12_000),
    "telegram": ("api_url", {"bot_token": "1:a", "chat_id": 1}, ["text"], 4096),
}


def report(text="99% up", count=1):
    entries = [ReportEntry(title="shop", text=text, state="failing", path="/checks?check=a%29")] * count
    sections = [ReportSection(title="Uptime", summary="Bad.", known=True, entries=entries, total=count)] * 6
    content = Report(title="Weekly report", path="/report?week=2026-01-05", sections=sections)
    return notification(alert(state="resolved"), reason="report", title=content.title, report=content)


def chat_text(server, kind, message):
    address, keys, path, _ = CHATS[kind]
    assert send(message, **{f"{kind}_configs": [{address: server.url, "send_resolved": False, **keys}]}).is_delivered
    [request] = server.requests
    assert b"Weekly report" in request.body
    assert b"wake up" not in request.body
    value = request.json
    for key in path:
        value = value[key]
    return value


@pytest.mark.parametrize("kind", CHATS)
def test_long_report_keeps_all_sections_and_counts_what_is_left_out(server, kind):
    text = chat_text(server, kind, report("ü" * 200, count=10))
    omitted = [int(count) for count in re.findall(r"… (\d+) more", text)]
    assert (len(omitted), sum(omitted) + text.count("✗ shop")) == (6, 60)
    assert "✗ shop" in text
    assert len(text) <= CHATS[kind][-1]
    assert LINK in text


@pytest.mark.parametrize(
    ("kind", "markup"),
    [("slack", "<!|@e|<i"), ("discord", r"@e|\]\(b"), ("mattermost", r"<!|@e|\]\(b"), ("msteamsv2", r"\]\(b")],
)
def test_names_stay_text(server, kind, markup):
    text = chat_text(server, kind, report(MARKUP))
    assert not re.search(markup, text)
    assert "{{ .Status }} # x" in text


def test_email_has_its_own_subject_and_fits_the_limit_of_the_server():
    with serve(data_size_limit=12_000) as mailbox:
        assert mailbox.send(report(MARKUP), headers={"subject": "Alarm"}).is_delivered
        assert mailbox.send(report("a" * 200, count=10)).is_delivered
    whole, shortened = mailbox.emails
    assert whole["Subject"] == "Weekly report"
    assert "&lt;i&gt;" in whole.get_body("html").get_content()
    assert shortened.get_content().endswith(f"more in the full report\n\nFull report: {LINK}")


@pytest.mark.parametrize("path", ["", "/v2/enqueue", "/generic/2010-04-15/create_event.json"])
@pytest.mark.parametrize("key", ["routing_key", "service_key"])
def test_pagerduty_gets_a_change_event(server, path, key):
    assert send(report(), pagerduty_configs=[{"url": server.url + path, key: "k3y"}]).is_delivered
    [request] = server.requests
    assert (request.path, request.json["routing_key"]) == ("/v2/change/enqueue", "k3y")
    assert "99% up" in request.json["payload"]["custom_details"]["report"]


def test_opsgenie_gets_the_lowest_priority_and_the_alert_is_closed(server):
    entry = {"api_url": server.url, "api_key": "k", "priority": "P1", "responders": [{"type": "team", "name": "a"}]}
    assert send(report(), opsgenie_configs=[entry]).is_delivered
    created, closed = server.requests
    assert (created.json["priority"], created.json.get("responders")) == ("P5", None)
    assert closed.path.startswith(f"/v2/alerts/{created.json['alias']}/close")


def test_webhook_alertmanager_and_log_get_the_text_with_the_link_of_the_tenant(server, caplog):
    caplog.set_level(logging.INFO, "spanhouse.alerts")
    entries = [{"url": server.url}]
    targets = destinations(webhook_configs=entries, alertmanager_configs=entries, log_configs=[{}])
    attempt_delivery(report(), replace(targets, tenant="acme"))
    hook, [forwarded] = (request.json for request in sorted(server.requests, key=lambda request: request.path))
    assert (hook["status"], hook["report"]["sections"][0]["total"]) == ("resolved", 1)
    assert forwarded["endsAt"] > hook["alerts"][0]["endsAt"]
    for text in (hook["commonAnnotations"]["description"], forwarded["annotations"]["description"], caplog.text):
        assert "shop: 99% up" in text
        assert f"{LINK}&tenant=acme" in text
