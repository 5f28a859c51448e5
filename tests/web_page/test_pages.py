"""Navigation, layout and state in the URL."""

from __future__ import annotations

import json
import re

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose


@pytest.mark.slow
def test_data_is_requested_once_and_document_names_all_scripts(session: BrowserSession, server: RunningServer) -> None:
    trace = json.loads(server.get("/api/v1/traces?limit=1")[1])["traces"][0]
    end = int(trace["start"]) + 60 * 10**9
    fixed_range = f"from={end - 3600 * 10**9}&to={end}"  # a fixed range is not refreshed
    urls: list[str] = []
    session.page.on("request", lambda request: urls.append(request.url))
    for address, api_url in (
        ("/", "/api/v1/services?"),
        ("/map", "/api/v1/service-map?"),
        (f"/traces/{trace['trace_id']}", "view=columns"),
    ):
        urls.clear()
        wait_until_loaded(session.open(f"{address}?{fixed_range}"))

        (api_index,) = (index for index, url in enumerate(urls) if api_url in url)
        document = server.get(address)[1].decode()
        page_scripts = [url.removeprefix(session.url) for url in urls if "/assets/page-" in url]
        assert page_scripts
        assert all(script in document for script in page_scripts)
        assert any(url.endswith(".woff2") for url in urls[:api_index])


def test_service_list_links_to_service(session: BrowserSession) -> None:
    page = session.open("/services")
    row = page.get_by_role("row").filter(has=page.get_by_role("link", name="cart", exact=True))
    expect(row).to_contain_text("10%")

    row.get_by_role("link", name="cart", exact=True).click()
    expect(page.get_by_role("heading", name="cart")).to_be_visible()
    expect(page.get_by_role("row").filter(has_text="GET /cart")).to_contain_text("server")

    page.go_back()
    expect(page.get_by_role("heading", name="Services", level=1)).to_be_visible()


@pytest.mark.slow
def test_charts_have_space_between_them(session: BrowserSession) -> None:
    page = session.open("/services/cart")
    wait_until_loaded(page)
    expect(page.get_by_role("region", name="Latency")).to_be_visible()

    upper, lower = (page.get_by_role("region", name=name).bounding_box() for name in ("Over time", "Latency"))

    assert upper is not None
    assert lower is not None
    assert lower["y"] - (upper["y"] + upper["height"]) >= 16


@pytest.mark.slow
def test_url_keeps_range_and_sort_order(session: BrowserSession) -> None:
    page = session.open("/services")
    choose(page, "Time range", "Last 6 hours")
    page.get_by_role("button", name="Rate", exact=True).click()
    expect(page).to_have_url(re.compile(r"range=6h.*sort-services=Rate"))

    page.reload()

    expect(page.get_by_role("button", name="Time range: Last 6 hours")).to_be_visible()
    expect(page.get_by_role("columnheader", name="Rate")).to_have_attribute("aria-sort", "descending")


@pytest.mark.slow
def test_zooming_into_chart_clears_selection(session: BrowserSession, server: RunningServer) -> None:
    start = int(json.loads(server.get("/api/v1/traces?limit=1")[1])["traces"][0]["start"])
    hour = 3600 * 10**9
    page = session.open(f"/services?from={start - hour}&to={start + hour}")  # the same services are in the middle of it
    wait_until_loaded(page)
    address = page.url
    plot = page.locator(".chart .u-over").first.bounding_box()
    assert plot is not None
    page.mouse.move(plot["x"] + plot["width"] / 4, plot["y"] + plot["height"] / 2)
    page.mouse.down()
    page.mouse.move(plot["x"] + plot["width"] * 3 / 4, plot["y"] + plot["height"] / 2, steps=4)
    page.mouse.up()

    expect(page).not_to_have_url(address)
    expect(page.locator(".chart .u-select").first).to_have_css("width", "0px")


@pytest.mark.slow
def test_every_page_is_reachable_by_keyboard(session: BrowserSession) -> None:
    page = session.open()
    for title in ("Map", "Traces", "Errors", "Incidents", "Checks", "Hosts", "Metrics"):
        page.get_by_role("navigation", name="Pages").get_by_role("link", name=title).focus()
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", name=title, exact=True, level=1)).to_be_visible()


@pytest.mark.slow
def test_status_shows_received_spans(session: BrowserSession) -> None:
    page = session.open("/status")

    expect(page.get_by_text("ready")).to_be_visible()
    expect(page.locator("dd").filter(has_text=re.compile(r"\b3\d\b")).first).to_be_visible()
    expect(page.get_by_role("row", name=re.compile(r"^Spans [1-9]"))).to_be_visible()


@pytest.mark.slow
def test_unknown_service_and_path_are_reported(session: BrowserSession) -> None:
    page = session.open("/services/crat")
    expect(page.get_by_text("No service of this name")).to_be_visible()

    for path in ("/nowhere", "/map/nowhere", "/100%"):
        assert page.goto(f"{session.url}{path}").status == 404  # type: ignore[union-attr]
        expect(page.get_by_role("heading", name="Not found")).to_be_visible()
    page.get_by_role("link", name="Go to the overview").click()
    expect(page.get_by_role("heading", name="Overview")).to_be_visible()
    assert page.goto(f"{session.url}/api/v1/nowhere").json()["type"] == "not-found"  # type: ignore[union-attr]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page_path", "paths"),
    [
        ("/", ["/api/v1/incidents?", "/api/v1/service-map/incoming?", "/api/v1/services?", "/api/v1/queues?"]),
        ("/map", ["/api/v1/service-map?"]),
    ],
)
def test_first_page_requests_its_data_first_and_uses_the_responses(session, page_path, paths) -> None:
    page = session.open(page_path)
    wait_until_loaded(page)

    resources = page.evaluate("performance.getEntriesByType('resource').map((entry) => entry.name)")
    urls = [url for url in resources if "/api/v1/" in url]

    for path, first_url in zip(paths, urls[: len(paths)], strict=True):
        assert {url for url in urls if path in url} == {first_url}
