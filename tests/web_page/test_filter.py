"""Autocompletion of filters."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from tests.web_page.browsing import BrowserSession, wait_until_loaded

pytestmark = pytest.mark.slow


def option(page: Page, name: str) -> Locator:
    return page.get_by_role("listbox", name="Suggestions").get_by_role("option", name=name, exact=True)


def test_filter_is_completed_by_mouse(session: BrowserSession) -> None:
    page = session.open("/traces")
    page.get_by_label("Filter").click()
    for name in ("http.response.status_code span attribute", ">= at least", "504"):
        option(page, name).click()
    expect(page.get_by_label("Filter")).to_have_value("http.response.status_code >= 504 ")
    expect(page.get_by_label("Filter")).to_be_focused()
    page.get_by_role("button", name="Find").click()

    expect(page.get_by_role("status").filter(has_text=re.compile(r"\b1 of 1\b"))).to_be_visible()


def test_filter_is_completed_by_keyboard(session: BrowserSession) -> None:
    page = session.open("/traces")
    field = page.get_by_label("Filter")
    field.press_sequentially("serv")
    expect(option(page, "service Name of the service")).to_be_visible()
    page.keyboard.press("Tab")
    expect(field).to_have_value("service ")
    page.keyboard.press("ArrowDown")
    expect(option(page, "= is")).to_have_attribute("aria-selected", "true")
    page.keyboard.press("Enter")
    field.press_sequentially("ca")
    expect(option(page, '"cart"')).to_be_visible()
    page.keyboard.press("Tab")
    expect(field).to_have_value('service = "cart" ')
    page.keyboard.press("Enter")

    expect(page).to_have_url(re.compile("q=service.*cart"))
    expect(page.get_by_role("listbox")).to_be_hidden()


def test_suggestions_do_not_block_keyboard_navigation(session: BrowserSession) -> None:
    page = session.open("/traces")
    field = page.get_by_label("Filter")
    wait_until_loaded(page)
    page.keyboard.press("/")
    expect(field).to_be_focused()
    expect(page.get_by_role("listbox")).to_be_hidden()
    page.keyboard.press("ArrowDown")
    expect(page.get_by_role("listbox")).to_be_visible()
    page.keyboard.press("Escape")
    expect(page.get_by_role("listbox")).to_be_hidden()
    page.keyboard.press("Tab")

    expect(page.get_by_role("button", name="Find")).to_be_focused()


def test_suggested_operations_belong_to_service_in_filter(session: BrowserSession) -> None:
    page = session.open("/map")
    page.get_by_label("Filter").press_sequentially('service = "cart" and operation = ')

    expect(option(page, '"GET /cart"')).to_be_visible()
    expect(option(page, '"GET /"')).to_be_hidden()


def test_new_filter_discards_pages_of_previous_filter(session: BrowserSession) -> None:
    def handle(route: Route) -> None:
        """Return pages of two traces. For the second filter, only the first page succeeds."""
        if "cursor=" in route.request.url and "cart" in route.request.url:
            route.abort()
        else:
            route.continue_(url=route.request.url.replace("limit=50", "limit=2"))

    session.page.route("**/api/v1/traces?*", handle)
    page = session.open("/traces")
    counter = page.get_by_role("region", name="Found traces").get_by_text(re.compile(r"\d+ of \d+"))
    page.get_by_role("button", name="Show 50 more").click()
    expect(counter).to_contain_text("4 of 10")

    page.get_by_label("Filter").fill('service = "cart" and status != error')
    page.keyboard.press("Enter")
    expect(counter).to_contain_text("2 of 9")
    page.get_by_role("button", name="Show 50 more").click()

    expect(page.get_by_role("alert")).to_contain_text("cannot be reached")
    expect(counter).to_contain_text("2 of 9")


def test_misspelt_attribute_has_a_hint(session: BrowserSession) -> None:
    page = session.open("/traces?q=http.response.statuscode%20exists")

    expect(page.get_by_text("similar names: http.response.status_code")).to_be_visible()
