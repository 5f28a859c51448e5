"""The page with groups of exceptions."""

from __future__ import annotations

import pytest
from playwright.sync_api import expect

from tests.web_page.browsing import BrowserSession

pytestmark = pytest.mark.slow


def test_error_links_to_its_trace(session: BrowserSession) -> None:
    page = session.open("/errors")
    row = page.get_by_role("table", name="Errors").get_by_role("row").filter(has_text="TimeoutError")
    expect(row).to_contain_text("no answer within ? s")
    row.get_by_role("link").click()

    panel = page.get_by_role("complementary", name="Selected error")
    expect(panel).to_contain_text("no answer within 30 s")
    expect(panel.get_by_text("First seen")).to_be_visible()
    panel.get_by_role("link", name="web GET /").click()
    expect(page.get_by_role("treegrid", name="Spans")).to_be_focused()
    page.keyboard.press("e")
    expect(page.get_by_role("heading", name="TimeoutError")).to_be_visible()


def test_errors_can_be_filtered(session: BrowserSession) -> None:
    page = session.open("/errors?q=service%20%3D%20%22web%22")
    expect(page.get_by_text("No exceptions match the filter")).to_be_visible()

    page.get_by_label("Filter").fill("service = cart")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert").locator("mark")).to_have_text("cart")

    page.get_by_label("Filter").fill('service = "cart"')
    page.keyboard.press("Enter")
    expect(page.get_by_text("1 exceptions")).to_be_hidden()
    expect(page.get_by_text("One exception")).to_be_visible()


def test_escape_closes_selected_error(session: BrowserSession) -> None:
    page = session.open("/errors")
    page.get_by_role("link", name="TimeoutError in cart").click()
    panel = page.get_by_role("complementary", name="Selected error")
    expect(panel).to_be_visible()

    page.keyboard.press("Escape")

    expect(panel).to_be_hidden()


def test_selecting_error_keeps_sort_order(session: BrowserSession) -> None:
    page = session.open("/errors")
    page.get_by_role("button", name="Count", exact=True).click()
    page.get_by_role("link", name="TimeoutError in cart").click()

    expect(page.get_by_role("complementary", name="Selected error")).to_be_visible()
    expect(page.get_by_role("columnheader", name="Count")).to_have_attribute("aria-sort", "descending")


def test_sparklines_keep_their_range_while_another_range_loads(session: BrowserSession) -> None:
    page = session.open("/errors?from=now-1h&to=now")
    line = page.get_by_role("table", name="Errors").locator("polyline")
    points = str(line.get_attribute("points"))
    page.route("**/api/v1/errors?*", lambda route: None)  # never answered
    page.get_by_role("button", name="30d").click()

    expect(page.locator("[aria-busy=true]")).to_be_visible()
    expect(line).to_have_attribute("points", points)
