"""What all pages share: the navigation, the theme, the time range, Share, and failed requests."""

from __future__ import annotations

import re
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import expect
from spanhouse_query.http_api.problems import problem_from_error

from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, share

pytestmark = pytest.mark.slow

# Browsers offer the clipboard API only with TLS and on localhost.
_REMOVE_CLIPBOARD_API = "window.clipboard = navigator.clipboard; delete Navigator.prototype.clipboard"


@pytest.mark.parametrize("script", ["", _REMOVE_CLIPBOARD_API], ids=["https", "http"])
def test_share_copies_link_with_fixed_range(session: BrowserSession, script: str) -> None:
    session.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    session.page.add_init_script(script)

    url = share(session.open("/map?range=6h&metric=errors"))

    parameters = {name: value for name, (value,) in parse_qs(urlsplit(url).query).items()}
    assert url.startswith(f"{session.url}/map?")
    assert parameters.keys() == {"metric", "from", "to"}
    assert int(parameters["to"]) - int(parameters["from"]) == 6 * 3600 * 10**9
    assert share(session.open("/status")) == f"{session.url}/status"


def test_range_menu_closes_and_rejects_reversed_range(session: BrowserSession) -> None:
    page = session.open("/errors")
    button, start = page.get_by_role("button", name="Time range"), page.get_by_label("From", exact=True)
    button.click()
    start.focus()
    page.keyboard.press("Escape")
    expect(start).to_be_hidden()
    expect(button).to_be_focused()

    button.click()
    expect(start).to_be_visible()
    page.get_by_role("heading", name="Errors").click()
    expect(start).to_be_hidden()

    button.click()
    start.fill("2020-01-02T00:00")
    page.get_by_label("To", exact=True).fill("2020-01-01T00:00")
    page.get_by_role("button", name="Apply").click()
    expect(page.get_by_role("alert")).to_have_text("The end must be after the start.")
    start.fill("2019-12-31T00:00")
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(r"from=\d{19}&to=\d{19}"))
    expect(start).to_be_hidden()


def test_invalid_range_is_reported(session: BrowserSession) -> None:
    page = session.open("/?from=yesterday")

    expect(page.get_by_role("alert")).to_contain_text(re.compile("from=yesterday is not a time.*Showing the last 1h"))
    choose(page, "Time range", "Last 6 hours")
    expect(page.get_by_role("alert")).to_be_hidden()


@pytest.mark.parametrize("path", ["/", "/map", "/services/cart"])
def test_empty_range_links_to_latest_data(session: BrowserSession, path: str) -> None:
    page = session.open(f"{path}?from=2020-01-01T00:00:00Z&to=2020-01-02T00:00:00Z")
    link = page.get_by_role("link", name="Show the last")

    link.click()

    wait_until_loaded(page)
    expect(page).to_have_url(re.compile(r"\?range=\w+$"))
    expect(link).to_be_hidden()


@pytest.mark.parametrize(("width", "height"), [(390, 844), (720, 450)])
def test_small_screen_has_menus_for_pages_and_range(session: BrowserSession, width: int, height: int) -> None:
    page = session.open()
    links = page.get_by_role("navigation", name="Pages").get_by_role("link").filter(has_not_text="Spanhouse")
    expect(links.first).to_be_visible()
    wait_until_loaded(page)
    titles = links.all_inner_texts()
    page.set_viewport_size({"width": width, "height": height})
    expect(links).to_have_text(["Overview", "Incidents", "Services", "Map", "Traces", "Errors"])
    assert page.evaluate("document.querySelector('.top').getBoundingClientRect().bottom") < 110

    choose(page, "Time range: Last 1 hour", "Last 6 hours")
    expect(page.get_by_role("button", name="Time range: Last 6 hours")).to_be_focused()

    page.get_by_role("button", name="More", exact=True).click()
    sheet = page.get_by_role("dialog", name="All pages")
    expect(sheet.get_by_role("link")).to_have_text(titles)
    sheet.get_by_role("link", name="Hosts").click()
    expect(page.get_by_role("heading", name="Hosts", exact=True)).to_be_visible()
    expect(sheet).to_be_hidden()


def test_sidebar_stays_collapsed(session: BrowserSession) -> None:
    page = session.open("/status")
    page.get_by_role("button", name="Collapse the sidebar").click()
    page.reload()

    expect(page.get_by_role("navigation", name="Pages")).to_have_css("width", "52px")
    page.get_by_role("link", name="Hosts").click()
    expect(page.get_by_role("heading", name="Hosts", exact=True)).to_be_visible()


def test_selected_theme_applies_before_the_scripts_load(session: BrowserSession) -> None:
    light, dark = "rgb(247, 248, 250)", "rgb(14, 16, 20)"
    page = session.open("/status")
    body = page.locator("body")
    choose(page, "Theme", "Dark theme")
    expect(body).to_have_css("background-color", dark)
    choose(page, "Theme", "System theme")
    expect(body).to_have_css("background-color", light)

    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill("dark")
    page.keyboard.press("Enter")
    page.route("**/assets/*.js", lambda route: route.abort())
    page.reload()

    expect(body).to_be_empty()
    expect(body).to_have_css("background-color", dark)


def test_page_works_if_the_browser_denies_storage(session):
    for name in ("localStorage", "sessionStorage"):
        session.page.add_init_script(f"Object.defineProperty(window, '{name}', {{get() {{ throw Error('denied') }}}})")
    page = session.open("/status")

    choose(page, "Theme", "Dark theme")

    expect(page.locator("body")).to_have_css("background-color", "rgb(14, 16, 20)")


def test_timeout_says_what_to_do_and_offers_retry(session: BrowserSession) -> None:
    problem = problem_from_error(TimeoutError(), "narrow the time range (from, to)")
    session.page.route("**/api/v1/metrics?*", lambda route: route.fulfill(status=504, json={"detail": problem.detail}))
    # Without timers, the page cannot repeat the request by itself.
    session.page.add_init_script("const wait = setTimeout; setTimeout = (run, ms) => (ms >= 1000 ? 0 : wait(run, ms))")
    page = session.open("/metric")
    expect(page.get_by_role("alert")).to_contain_text("its query took too long. Select a shorter time range")

    page.unroute("**/api/v1/metrics?*")
    with page.expect_request("**/api/v1/metrics?*"):
        page.get_by_role("button", name="Retry").click()

    expect(page.get_by_role("alert")).to_be_hidden()


def test_titles_of_the_menu_are_addresses(session: BrowserSession) -> None:
    for path, title in {"/hosts": "Hosts", "/overview": "Overview", "/system-status": "System status"}.items():
        expect(session.open(path)).to_have_title(f"{title} · Spanhouse")
