"""The service map, by mouse and by keyboard."""

from __future__ import annotations

import json
import re

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.web_page.browsing import BrowserSession

pytestmark = pytest.mark.slow


def test_clicked_edge_links_to_trace(session: BrowserSession) -> None:
    page = session.open("/map")
    page.get_by_role("button", name="web → cart: Calls 10").click()

    panel = page.get_by_role("complementary", name="Selection")
    expect(panel.get_by_role("table", name="Percentiles").get_by_role("row", name="p95")).to_contain_text("40")
    expect(panel.get_by_role("table", name="Operations")).to_contain_text(re.compile(r"GET /cart\s*10\s*10%\s*30"))
    expect(panel.get_by_role("figure")).to_contain_text(re.compile("p50.*p95.*p99"))
    panel.get_by_role("button", name="Rate and errors").click()
    expect(panel.get_by_text("Calls per second")).to_be_visible()
    expect(panel.get_by_role("link", name="slowest")).to_have_attribute("href", re.compile(r"/traces/[0-9a-f]{32}"))


def test_node_is_selected_by_keyboard(session: BrowserSession) -> None:
    page = session.open("/map")
    expect(page.get_by_role("button", name="service cart")).to_be_visible()
    page.get_by_role("group", name="Service map").focus()
    for _ in ("users", "web", "cart"):
        page.keyboard.press("ArrowRight")
    expect(page.get_by_role("button", name="service cart")).to_be_focused()
    page.keyboard.press("Enter")

    panel = page.get_by_role("complementary", name="Selection")
    expect(panel.get_by_role("heading", name="cart")).to_be_visible()
    expect(panel.get_by_role("table", name="Called by").get_by_role("row", name="web")).to_contain_text("10%")
    expect(panel.get_by_role("link", name="GET /cart", exact=True)).to_have_attribute("href", re.compile("^/traces"))
    expect(panel.get_by_role("region", name="Traces")).to_contain_text("GET /")
    page.keyboard.press("Escape")
    expect(panel).to_be_hidden()


def test_showing_dependencies_resets_panning(session: BrowserSession) -> None:
    page = session.open("/map?chosen=service:cart")
    page.get_by_role("group", name="Service map").focus()
    for _ in range(30):  # further than the window is wide
        page.keyboard.press("Shift+ArrowRight")
    page.get_by_role("button", name="Dependencies").click()
    expect(page).to_have_url(re.compile("service=cart"))

    page.get_by_role("button", name="service web").click()

    panel = page.get_by_role("complementary", name="Selection")
    expect(panel.get_by_role("heading", name="web", exact=True)).to_be_visible()


def test_url_keeps_state_of_map(session: BrowserSession) -> None:
    page = session.open("/map?service=cart&metric=errors")
    expect(page.get_by_label("Service", exact=True)).to_have_value("cart")
    expect(page.locator(".map-flag").filter(has_text=re.compile("^10%$"))).to_be_visible()
    page.get_by_role("button", name="Options").click()
    expect(page.get_by_label("Edges show")).to_have_value("errors")

    page.get_by_role("link", name="Table").click()

    expect(page).to_have_url(re.compile(r"service=cart.*as=table"))
    expect(page.get_by_role("table", name="Calls").get_by_role("row", name="web cart")).to_contain_text("10%")


def test_invalid_filter_shows_error(session: BrowserSession) -> None:
    page = session.open("/map")
    page.get_by_label("Filter").fill("kind = cart")
    page.keyboard.press("Enter")

    expect(page.get_by_label("Filter")).to_have_accessible_description(re.compile("at position 7"))
    expect(page.get_by_label("Filter")).to_be_focused()


def test_map_is_exported(session: BrowserSession) -> None:
    page = session.open("/map")
    for kind, start in (("SVG", b"<svg"), ("PNG", b"\x89PNG"), ("DOT", b"digraph"), ("Mermaid", b"flowchart")):
        page.get_by_role("button", name="Menu of Service map").click()
        with page.expect_download() as download:
            page.get_by_text(f"Export as {kind}").click()
        assert download.value.path().read_bytes().startswith(start)


def test_slider_selects_time(session: BrowserSession) -> None:
    page = session.open("/map")
    slider = page.get_by_role("slider", name="Time")
    expect(slider).to_have_attribute("aria-valuetext", "the whole range")
    slider.press("Home")

    expect(page).to_have_url(re.compile(r"at=\d{19}"))
    expect(page.get_by_text("No calls in this time")).to_be_visible()
    page.get_by_role("button", name="Show the whole range").click()
    expect(page.get_by_role("button", name="service cart")).to_be_visible()


def test_instances_are_listed_by_region(session: BrowserSession) -> None:
    page = session.open("/map?as=regions")

    expect(page.get_by_role("listitem").filter(has_text="Working connections")).to_have_count(1)
    expect(page.get_by_role("table", name="Instances").get_by_role("row").filter(has_text="cart")).to_be_visible()
    link = page.get_by_role("table", name="Links").get_by_role("row").filter(has_text="cart").first
    expect(link).to_contain_text(re.compile(r"\d\s?%\u2013$"))  # a reliability, and an unknown bandwidth


def test_time_in_url_accepts_formats_of_api(session: BrowserSession, server: RunningServer) -> None:
    second = int(json.loads(server.get("/api/v1/traces?limit=1")[1])["traces"][0]["start"]) // 10**9
    for at in ("now", f"{second + 60}"):
        page = session.open(f"/map?range=30d&at={at}")

        expect(page.get_by_role("button", name="service cart")).to_be_visible()
        expect(page.get_by_role("slider", name="Time")).not_to_have_attribute("aria-valuetext", re.compile("1970"))
