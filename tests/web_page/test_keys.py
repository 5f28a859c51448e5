"""Keyboard shortcuts."""

from __future__ import annotations

import json
import re

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import choose

pytestmark = pytest.mark.slow


def test_shortcuts_open_pages_and_focus_rows(session: BrowserSession) -> None:
    page = session.open()
    services = page.get_by_role("table", name="Services")
    expect(services.get_by_role("link", name="cart", exact=True)).to_be_visible()
    page.keyboard.press("j")
    expect(services.get_by_role("link").first).to_be_focused()

    page.keyboard.type("gt")
    expect(page.get_by_role("heading", name="Traces", exact=True, level=1)).to_be_visible()
    expect(page.get_by_label("Filter", exact=True)).to_be_visible()
    page.keyboard.press("/")
    expect(page.get_by_label("Filter", exact=True)).to_be_focused()


def test_row_navigation_skips_collapsed_tables(session: BrowserSession) -> None:
    page = session.open("/traces")
    expect(page.get_by_text("As a table")).to_be_visible()
    traces = page.get_by_role("table", name="Traces").get_by_role("link")
    expect(traces.first).to_be_visible()

    page.keyboard.press("j")
    expect(traces.first).to_be_focused()
    page.keyboard.press("j")
    expect(traces.nth(1)).to_be_focused()


def test_palette_finds_service(session: BrowserSession) -> None:
    page = session.open("/status")
    page.keyboard.press("Control+k")
    field = page.get_by_role("combobox", name="Go to")
    field.fill("car")
    expect(page.get_by_role("option", name="cart Service")).to_have_attribute("aria-selected", "true")
    page.keyboard.press("Enter")

    expect(page).to_have_url(re.compile("/services/cart"))
    expect(field).to_be_hidden()


def test_palette_finds_parts_of_pages(session: BrowserSession) -> None:
    page = session.open("/status")
    for text, title in (("pinned", "Kept traces"), ("open file", "Trace file"), ("disk usage", "System status")):
        page.keyboard.press("Control+k")
        page.get_by_role("combobox", name="Go to").fill(text)
        page.keyboard.press("Enter")

        expect(page.get_by_role("heading", level=1)).to_have_text(title)
        expect(page.get_by_role("dialog")).to_have_count(0)


def test_palette_finds_check(session: BrowserSession) -> None:
    session.page.route("**/api/v1/checks?*", lambda route: route.fulfill(json={"checks": [{"name": "shop login"}]}))
    page = session.open("/status")
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill("login")
    expect(page.get_by_role("option", name="shop login Check")).to_have_attribute("aria-selected", "true")
    page.unroute_all()
    page.keyboard.press("Enter")

    expect(page).to_have_url(f"{session.url}/checks?check=shop+login")


def test_palette_finds_trace_by_id_prefix(session: BrowserSession, server: RunningServer) -> None:
    trace = json.loads(server.get("/api/v1/traces?limit=1")[1])["traces"][0]["trace_id"]
    page = session.open("/status")
    page.keyboard.press("Control+k")
    # A short prefix without a letter is first offered as a value to search.
    page.get_by_role("combobox", name="Go to").fill(trace[: 16 if trace[:8].isdecimal() else 8].upper())
    expect(page.get_by_role("option", name="Trace", exact=False).first).to_have_attribute("aria-selected", "true")
    page.keyboard.press("Enter")

    expect(page.get_by_role("treegrid", name="Spans")).to_be_visible()
    expect(page).to_have_url(re.compile(f"/traces/{trace}$"))


def test_single_letter_shortcuts_can_be_disabled(session: BrowserSession) -> None:
    page = session.open("/status")
    page.keyboard.press("?")
    page.get_by_label("Enable single-letter shortcuts").uncheck()
    page.keyboard.press("Escape")
    expect(page.get_by_role("dialog")).to_be_hidden()

    page.keyboard.type("gt?")
    expect(page.get_by_role("dialog")).to_be_hidden()
    expect(page.get_by_role("heading", name="System status")).to_be_visible()


def test_skip_link_focuses_main_content(session: BrowserSession) -> None:
    page = session.open("/status")
    skip = page.get_by_role("link", name="Skip to content")
    skip.focus()
    page.keyboard.press("Enter")

    expect(page.get_by_role("main")).to_be_focused()
    expect(page.get_by_role("heading", name="System status")).to_be_visible()


def test_palette_finds_metrics_and_offers_only_what_the_user_may_do(
    session: BrowserSession, server: RunningServer
) -> None:
    server.export(metrics_request({"cart": [gauge("new.orders", number(3))]}), "palette")
    eventually(lambda: server.get_json("/api/v1/metrics", "palette")["metrics"])
    viewer = server.get_json("/api/v1/me", "palette") | {"actions": ["read"]}
    session.page.route(re.compile(r"/api/v1/me\b"), lambda route: route.fulfill(json=viewer))
    page = session.open("/status?tenant=palette")
    page.keyboard.press("Control+k")

    page.get_by_role("combobox", name="Go to").fill("new")

    expect(page.get_by_role("option")).to_contain_text(["new.orders", "Find traces", "Find logs"])
    expect(page.get_by_role("option", name="Action")).to_have_count(0)


def test_empty_search_leads_to_the_instructions_and_is_saved_with_a_confirmation(session: BrowserSession) -> None:
    page = session.open("/traces?tenant=without-traces")
    choose(page, "Page menu", "Save view")
    page.get_by_role("button", name="Save", exact=True).click()
    expect(page.get_by_text("Saved the view Traces")).to_be_visible()

    page.get_by_role("link", name="how to send some").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Add data")
