"""Pages with long names fit on phones, and in desktop browsers at a zoom of 200 %."""

from __future__ import annotations

from collections.abc import Iterator
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer, running_server
from tests.support.effort import IS_RELEASE
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF, exception_event
from tests.web_page.page_checks import fits
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SERVICE = "inventory-synchronization-for-the-warehouses-of-the-north-and-the-south-" + "x" * 60
OPERATION = "SELECT " + ", ".join(f"column_{number}" for number in range(40)) + " FROM stock"
WIDTHS = [390, 720]
PATHS = [
    "/",
    f"/services/{quote(SERVICE)}",
    "/map",
    "/map?as=table",
    "/map?as=changes",
    "/map?as=regions",
    "/traces",
    "/errors",
    "/services",
    "/incidents",
    "/rules",
    "/slos?new=1",
    "/insights",
    "/report",
    "/checks",
    "/network",
    "/metric",
    "/privacy",
    "/links",
    "/status",
]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with running_server("up", tmp_path_factory.mktemp("narrow") / "data", *NO_SELF_TELEMETRY) as server:
        root = span(OPERATION, kind=SERVER, error=True)
        root.events.append(exception_event("StockError" * 12, "no stock " * 50))
        query = span("SELECT", kind=CLIENT, parent=root, attributes={"db.system.name": "postgresql"})
        body = request({SERVICE: [root, query]}).SerializeToString()
        assert server.post("/v1/traces", body, PROTOBUF)[0] == 200
        eventually(lambda: SERVICE.encode() in server.get("/api/v1/services")[1])
        yield server


@pytest.mark.parametrize("width", WIDTHS if IS_RELEASE else WIDTHS[:1])
def test_pages_fit_screen(session: BrowserSession, width: int) -> None:
    session.page.set_viewport_size({"width": width, "height": 844})
    for path in PATHS:
        page = session.open(path)
        wait_until_loaded(page)
        assert fits(page, width), path
        for element in page.locator("main figure, main table th, main [role=group] button").all():
            box = element.bounding_box()
            assert box is None or box["x"] + box["width"] <= width, (path, element.text_content())


@pytest.mark.parametrize("width", WIDTHS)
def test_trace_fits_screen(session: BrowserSession, width: int) -> None:
    session.page.set_viewport_size({"width": width, "height": 844})
    page = session.open("/traces")
    page.get_by_role("table", name="Traces").get_by_role("link").click()
    expect(page.get_by_role("treegrid")).to_be_visible()
    wait_until_loaded(page)
    assert fits(page, width)


@pytest.mark.parametrize("width", [*WIDTHS, 1440])
def test_long_names_leave_space_for_numbers(session: BrowserSession, width: int) -> None:
    session.page.set_viewport_size({"width": width, "height": 844})
    for path, name in (("/", SERVICE), (f"/services/{quote(SERVICE)}", OPERATION)):
        page = session.open(path)
        link = page.get_by_role("cell").get_by_role("link", name=name, exact=True)
        expect(link.get_by_title(name)).to_be_visible()
        cells = page.get_by_role("row").filter(has=link).get_by_role("cell")
        # In one step, because the table omits columns once it knows its width.
        boxes = cells.evaluate_all("cells => cells.map((cell) => cell.getBoundingClientRect().toJSON())")
        assert len(boxes) >= (2 if width < 500 else 3)  # phones show only the name and the errors
        assert all(box["width"] > 60 and box["x"] + box["width"] <= width for box in boxes), boxes
