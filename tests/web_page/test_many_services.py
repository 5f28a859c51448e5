"""Virtual scrolling and search in a table with many services."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

SERVICES = 500


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("many")) as server:
        export = request({f"service-{number:03}": [span("GET /", kind=SERVER)] for number in range(SERVICES)})
        assert server.post("/v1/traces", export.SerializeToString(), PROTOBUF)[0] == 200
        eventually(lambda: b'"service-499"' in server.get("/api/v1/services")[1])
        yield server


def test_only_visible_rows_are_rendered(session: BrowserSession) -> None:
    page = session.open("/services?sort-services=Service")
    table = page.get_by_role("table", name="Services")
    first, last = (page.get_by_role("link", name=name, exact=True) for name in ("service-000", "service-499"))
    expect(first).to_be_visible()
    wait_until_loaded(page)  # content that loads later would move the table
    expect(table).to_have_attribute("aria-rowcount", str(SERVICES + 1))
    expect(last).to_have_count(0)
    assert table.get_by_role("row").count() < SERVICES / 4

    page.keyboard.press("End")

    expect(last).to_be_in_viewport()
    expect(first).to_have_count(0)
    page.keyboard.press("Home")
    expect(first).to_be_in_viewport()


def test_keyboard_reaches_rows_that_are_not_rendered(session: BrowserSession) -> None:
    page = session.open("/services?sort-services=Service")
    expect(page.get_by_role("link", name="service-000", exact=True)).to_be_visible()
    for number in range(120):
        page.keyboard.press("j")
        expect(page.get_by_role("link", name=f"service-{number:03}", exact=True)).to_be_focused()


@pytest.mark.parametrize(("height", "rows"), [(600, 8), (1200, 19)])
def test_overview_has_the_services_that_fit_and_a_part_of_the_map(
    session: BrowserSession, height: int, rows: int
) -> None:
    session.page.set_viewport_size({"width": 1440, "height": height})
    page = session.open("/")

    expect(page.get_by_role("table", name="Services").locator("tbody tr")).to_have_count(rows)
    expect(page.get_by_role("link", name=f"Show all {SERVICES} services")).to_be_visible()
    expect(page.get_by_role("group", name="Map of the system")).to_contain_text(re.compile(r"\d of 50[01] nodes"))


def test_service_is_found_by_substring(session: BrowserSession) -> None:
    page = session.open("/services")
    expect(page.get_by_text(f"{SERVICES} services")).to_be_visible()
    page.keyboard.press("/")
    page.keyboard.type("CE-49")

    expect(page.get_by_text(f"10 of {SERVICES} services")).to_be_visible()
    expect(
        page.get_by_role("table", name="Services").get_by_role("link", name="service-499", exact=True)
    ).to_be_visible()
    page.reload()
    expect(page.get_by_label("Search services")).to_have_value("CE-49")
