"""The page Weekly report."""

import pytest
from playwright.sync_api import expect

from tests.alerting.delivery.recipients import http_recipient
from tests.web_page.page_checks import violations

pytestmark = pytest.mark.slow


def put(session, path, body):
    assert session.page.request.put(f"{session.url}/api/v1/{path}", data=body, headers={"X-Scope-OrgID": "weekly"}).ok


def test_report_is_browsed_scheduled_and_sent(session):
    put(session, "slos/<b>cart", {"service": "cart", "objective": 99})
    page = session.open("/report?tenant=weekly&week=2026-01-12")
    expect(page.get_by_text("The report is not sent to anyone")).to_be_visible()
    expect(page.get_by_role("region", name="Uptime")).to_contain_text("Unknown: no checks ran")
    page.get_by_role("link", name="Previous week").click()
    expect(page.get_by_role("heading", name="5 Jan to 11 Jan 2026 (UTC)")).to_be_visible()
    assert violations(page) == []

    with http_recipient() as recipient:
        put(session, "receivers/chat", {"type": "slack", "settings": {"api_url": recipient.url}})
        page.get_by_role("button", name="Schedule").click()
        form = page.get_by_role("dialog")
        form.get_by_label("Receiver").select_option("chat")
        form.get_by_label("Time zone").click()
        page.get_by_label("Search the options").fill("berlin")
        page.get_by_role("option", name="Europe/Berlin").click()
        form.get_by_role("button", name="Save").click()
        expect(page.get_by_role("heading", name="(Europe/Berlin)")).to_be_visible()
        for status, text in ((404, "The report was not sent"), (200, "The report was sent to chat")):
            recipient.respond = lambda request, status=status: (status, "")
            page.get_by_role("button", name="Send now").click()
            expect(page.get_by_text(text)).to_be_visible()
    titles = [request.json["text"] for request in recipient.requests]
    assert titles.count("Weekly report for weekly, 5 Jan to 11 Jan 2026 (Europe/Berlin)") == 2

    page.get_by_role("button", name="Schedule").click()
    form.get_by_label("Receiver").select_option("")
    form.get_by_role("button", name="Save").click()
    expect(page.get_by_text("The report is not sent to anyone")).to_be_visible()
    page.get_by_role("link", name="<b>cart").click()
    expect(page.get_by_role("heading", name="<b>cart")).to_be_visible()


def test_new_installation_opens_the_current_week(session):
    page = session.open("/report?tenant=weekly-new")
    expect(page.get_by_role("heading", name="so far")).to_be_visible()
    expect(page.get_by_role("link", name="Next week")).to_be_hidden()
    page.get_by_role("link", name="Previous week").click()
    expect(page.get_by_role("link", name="Next week")).to_be_visible()
    page.get_by_role("link", name="Weekly report").click()
    expect(page.get_by_role("heading", name="so far")).to_be_visible()
