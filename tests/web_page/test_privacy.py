"""The page Privacy."""

from __future__ import annotations

import time

import pytest
from playwright.sync_api import Browser, expect

from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import violations

pytestmark = pytest.mark.slow


def test_rule_is_added_previewed_and_saved(server: RunningServer, browser: Browser) -> None:
    spans = [span("GET /", start=time.time_ns(), attributes={"user.email": "<b>ada</b>@example.com"})]
    server.export(request({"web": spans}), "private")
    eventually(lambda: server.get_json("/api/v1/privacy/findings", "private")["findings"])
    with browser.new_context(bypass_csp=True) as context:  # for axe
        session = BrowserSession(context.new_page(), server.url)
        page = session.open("/privacy?tenant=private")
        editor, preview = page.get_by_label("Rules in YAML"), page.get_by_role("region", name="Preview")
        editor.fill("- maks: a")
        expect(page.get_by_role("alert").filter(has_text="line 1: a rule has one action")).to_be_visible()
        editor.fill("- drop: a b")
        expect(page.get_by_role("alert").filter(has_text="Line 1: 'a b' probably matches nothing")).to_be_visible()
        editor.fill("")
        page.get_by_role("button", name="Add rule for user.email").click()
        expect(preview.get_by_role("listitem")).to_contain_text("Before <b>ada</b>@example.comAfter removed")
        assert violations(page) == []
        page.once("dialog", lambda dialog: dialog.dismiss())
        with page.expect_event("dialog"):
            page.get_by_role("navigation", name="Pages").get_by_role("link", name="Traces").click()
        page.get_by_role("button", name="Save", exact=True).click()

        expect(page.get_by_role("region", name="Rules in force")).to_contain_text("drop user.emailSaved, line 1")
        expect(page.get_by_role("region", name="Looks personal")).to_contain_text("Covered")
    assert session.problems == []


def test_required_item_of_compliance_is_saved(server, session):
    server.export(request({"web": [span(start=time.time_ns(), attributes={"user.id": "4711"})]}), "audited")
    eventually(lambda: server.get_json("/api/v1/privacy/findings", "audited")["findings"])
    page = session.open("/privacy?tenant=audited")
    form = page.get_by_role("form", name="Compliance")
    expect(form).to_contain_text("user.id: web")
    expect(form).not_to_contain_text("4711")
    expect(page.get_by_text("4711")).to_have_count(1)
    expect(page.get_by_text("4711")).to_be_hidden()

    form.get_by_label("Required: TLS").check()
    form.get_by_label("Allowed retention in days").fill("14")
    form.get_by_role("button", name="Apply requirements").click()

    expect(form).to_contain_text("14d are allowed")
    expect(form.get_by_label("Required: TLS")).to_be_checked()
    assert server.get_json("/api/v1/compliance", "audited")["policy"] == {"required": ["tls"], "max_retention_days": 14}
