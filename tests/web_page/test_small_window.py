"""In a small window, no elements overlap or are cut off."""

from __future__ import annotations

from itertools import pairwise

import pytest
from playwright.sync_api import FloatRect, Locator, Page, expect

from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import open_status

pytestmark = pytest.mark.slow


@pytest.fixture
def page(session: BrowserSession) -> Page:
    session.page.set_viewport_size({"width": 1024, "height": 700})
    return session.open("/traces")


def box(element: Locator) -> FloatRect:
    rectangle = element.bounding_box()
    assert rectangle is not None
    return rectangle


def right(element: Locator) -> float:
    return box(element)["x"] + box(element)["width"]


@pytest.mark.parametrize(("width", "height"), [(1280, 720), (1024, 720), (1440, 850), (1920, 950)])
def test_sidebar_fits(session, width, height):
    session.page.set_viewport_size({"width": width, "height": height})
    page = session.open("/traces?tenant=sidebar")
    wait_until_loaded(page)
    assert page.get_by_role("navigation", name="Pages").evaluate("sidebar => sidebar.scrollHeight") == height


def test_trace_list_fits(page: Page) -> None:
    table = page.get_by_role("table", name="Traces")
    expect(table).to_be_visible()
    assert right(table) <= 1024


def test_waterfall_fits_beside_span_details(page: Page) -> None:
    page.get_by_label("Filter").fill("status = error")
    page.keyboard.press("Enter")
    failed_trace = page.get_by_role("link", name="web GET /")
    expect(failed_trace).to_have_count(1)
    failed_trace.click()
    expect(page.get_by_role("treegrid")).to_be_focused()
    page.keyboard.press("e")
    expect(page.get_by_role("complementary", name="Selected span")).to_be_visible()

    row = page.get_by_role("row", selected=True)
    icon = row.get_by_role("img", name="error")
    assert right(icon) <= right(row.get_by_role("gridcell").first)
    assert box(row.get_by_text("GET /cart"))["width"] > 40
    labels = [
        label for label in page.get_by_role("columnheader", name="Time").locator("span").all() if label.is_visible()
    ]
    assert len(labels) > 1
    assert all(right(label) <= box(next_label)["x"] for label, next_label in pairwise(labels))


def test_heading_margins_do_not_depend_on_previous_page(page: Page) -> None:
    wait_until_loaded(page)
    open_status(page)
    heading = page.get_by_role("heading", name="Storage")
    assert box(heading)["y"] - box(heading.locator(".."))["y"] > 8
