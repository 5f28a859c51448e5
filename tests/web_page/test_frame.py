"""What all pages share: the navigation, the time range and the Share button."""

from __future__ import annotations

import re
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import expect

from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import share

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
    button, start = page.get_by_label("Custom range"), page.get_by_label("From", exact=True)
    button.click()
    start.focus()
    page.keyboard.press("Escape")
    expect(start).to_be_hidden()
    expect(page.get_by_role("button", name="Custom range")).to_be_focused()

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
    page.get_by_role("button", name="6h").click()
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
    titles = links.all_inner_texts()
    page.set_viewport_size({"width": width, "height": height})
    expect(links).to_have_text(["Services", "Map", "Traces", "Errors", "Alerts"])
    assert page.evaluate("document.querySelector('.top').getBoundingClientRect().bottom") < 110

    page.get_by_role("button", name="Time range: Last 1h").click()
    page.get_by_role("button", name="6h").click()
    expect(page.get_by_role("button", name="Time range: Last 6h")).to_be_focused()

    page.get_by_role("button", name="More", exact=True).click()
    expect(links).to_have_text(titles)
    for link in links.all():
        expect(link).to_be_in_viewport(ratio=1)
    links.filter(has_text="Status").click()
    expect(page.get_by_role("heading", name="Status")).to_be_visible()
    expect(links).to_have_count(5)
