"""The page with groups of exceptions."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.conftest import exception_event
from tests.web_page.page_checks import choose

pytestmark = pytest.mark.slow


def test_error_links_to_its_trace(session: BrowserSession) -> None:
    page = session.open("/errors")
    row = page.get_by_role("table", name="Errors").get_by_role("row").filter(has_text="TimeoutError")
    expect(row).to_contain_text("no answer within <n> s")
    row.get_by_role("link").click()

    expect(page.get_by_role("heading", level=1)).to_have_text("TimeoutError")
    expect(page.get_by_text("no answer within 30 s")).to_be_visible()
    expect(page.get_by_text("First seen")).to_be_visible()
    page.get_by_role("link", name="web GET /").click()
    expect(page.get_by_role("treegrid", name="Spans")).to_be_focused()
    expect(page.get_by_role("complementary").get_by_role("heading", name="TimeoutError")).to_be_visible()


def test_errors_can_be_filtered(session: BrowserSession) -> None:
    page = session.open("/errors?q=service%20%3D%20%22web%22")
    expect(page.get_by_text("No exceptions match the filter")).to_be_visible()

    page.get_by_label("Filter").fill("kind = cart")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert").locator("mark")).to_have_text("cart")

    page.get_by_label("Filter").fill('service = "cart"')
    page.keyboard.press("Enter")
    expect(page.get_by_text("1 exception", exact=True)).to_be_visible()


def test_error_is_resolved_returns_and_is_muted(session: BrowserSession, server: RunningServer) -> None:
    def fail() -> None:
        failed = span(error=True)
        failed.events.append(exception_event("StockError", "sold out"))
        server.export(request({"stock": [failed]}), "states")

    fail()
    (group,) = eventually(lambda: server.get_json("/api/v1/errors", "states")["groups"])
    page = session.open(f"/errors?tenant=states&chosen={group['id']}")
    expect(page).to_have_url(re.compile(rf"/errors/{group['id']}\?tenant=states$"))
    state = page.locator("header .badge")
    page.get_by_role("button", name="Resolve").click()
    expect(state).to_have_text("Resolved")

    fail()
    expect(state).to_have_text("Regression")

    page.get_by_role("main").get_by_role("link", name="Errors").click()
    row = page.get_by_role("row").filter(has_text="StockError")
    expect(row).to_contain_text("Regression")
    choose(page, "Actions for StockError", "Mute")
    expect(page.get_by_text("No open errors")).to_be_visible()
    page.get_by_role("link", name="Muted").click()
    expect(row).to_be_visible()
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_text("No muted errors")).to_be_visible()
    page.get_by_role("link", name="Open").click()
    expect(row).to_contain_text("Regression")


def test_handled_error_leads_to_its_own_traces_and_logs(session: BrowserSession, server: RunningServer) -> None:
    handled, failed = span("pay"), span("pay", error=True)
    handled.events.append(exception_event("RetryError", "attempt 1 failed"))
    failed.events.append(exception_event("CardError", "declined"))
    server.export(request({"shop": [handled, failed]}), "handled")
    server.export(logs_request({"shop": [record("again", span=handled), record("gave up", span=failed)]}), "handled")
    page = session.open("/errors?tenant=handled")
    page.get_by_role("link", name="RetryError").click()

    page.get_by_role("link", name="All traces").click()
    expect(page.locator("main a[href*='/traces/']:has(bdi)")).to_have_attribute(
        "href", re.compile(handled.trace_id.hex())
    )
    page.go_back()
    page.get_by_role("link", name="Show logs").click()
    expect(page.get_by_text("again", exact=True)).to_be_visible()
    expect(page.get_by_text("gave up")).to_have_count(0)


def test_back_button_keeps_sort_order(session: BrowserSession) -> None:
    page = session.open("/errors")
    page.get_by_role("button", name="Count", exact=True).click()
    page.get_by_role("link", name="TimeoutError in cart").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("TimeoutError")

    page.go_back()

    expect(page.get_by_role("columnheader", name="Count")).to_have_attribute("aria-sort", "descending")


def test_sparklines_keep_their_range_while_another_range_loads(session: BrowserSession) -> None:
    page = session.open("/errors?from=now-1h&to=now")
    line = page.get_by_role("table", name="Errors").locator("polyline")
    points = str(line.get_attribute("points"))
    page.route("**/api/v1/errors?*", lambda route: None)  # never answered
    choose(page, "Time range", "Last 30 days")

    expect(page.locator("[aria-busy=true]")).to_be_visible()
    expect(line).to_have_attribute("points", points)
