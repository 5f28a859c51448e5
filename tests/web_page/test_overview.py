"""The overview puts what changed first, and usual errors after it."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

from tests.support.clock import NOW
from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF, exception_event
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
END = NOW // MINUTE * MINUTE
CHANGE = END - 3 * MINUTE
MESSAGES = ["the bank does not answer", "the card is declined"]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    spans = {"ads": [], "payment": []}
    for index, start in enumerate(range(END - 20 * MINUTE, END, 3 * SECOND)):
        common = {"kind": SERVER, "start": start, "duration": 10 * MILLISECOND}
        status = {"http.response.status_code": 404 if index % 4 == 1 else 200}
        spans["ads"].append(span("GET /", error=index % 10 == 0, attributes=status, **common))
        spans["payment"].append(span("Charge", error=start >= CHANGE, **common))
        if start >= CHANGE:
            spans["payment"][-1].events.append(exception_event("Exception", MESSAGES[index % 2]))
    with quiet_server(tmp_path_factory.mktemp("overview")) as server:
        assert server.post("/v1/traces", request(spans).SerializeToString(), PROTOBUF)[0] == 200
        eventually(lambda: b'"payment"' in server.get(f"/api/v1/services?from={CHANGE}&to={END}")[1])
        yield server


def open_page(session: BrowserSession, path: str, end: int) -> Page:
    session.page.set_viewport_size({"width": 1440, "height": 900})
    page = session.open(f"{path}?from={end - 60 * MINUTE}&to={end}")
    wait_until_loaded(page)
    return page


def test_change_comes_first_with_its_start_and_cause(session: BrowserSession) -> None:
    page = open_page(session, "/", END)

    expect(page.get_by_role("heading", name="1 of 2 services has a problem")).to_be_visible()
    expect(page.get_by_role("region", name="Latest change")).to_contain_text(re.compile(r"^payment changed at .*\d"))
    rows = page.get_by_role("table", name="Services").locator("tbody tr")
    expect(rows).to_have_text([re.compile("^payment.*failing"), re.compile("^ads.*usual errors")])
    for message in MESSAGES:
        expect(page.get_by_role("region", name="Recent changes").get_by_role("link", name=message)).to_be_visible()


def test_usual_errors_are_no_problem_and_are_not_explained(session: BrowserSession) -> None:
    urls: list[str] = []
    session.page.on("request", lambda sent: urls.append(sent.url))

    page = open_page(session, "/", CHANGE)

    expect(page.get_by_role("heading", name="No service has become worse")).to_be_visible()
    assert [url for url in urls if "/api/v1/explain" in url] == []


def test_map_marks_the_service_that_has_become_worse(session: BrowserSession) -> None:
    page = open_page(session, "/", END)
    drawing = page.get_by_role("group", name="Map of the system")

    expect(drawing.locator('[data-id="service:ads"]')).to_be_visible()
    expect(drawing.locator(".node.troubled")).to_have_text([re.compile("^payment.*failing")])
    drawing.locator('[data-id="service:payment"]').click()

    expect(page.get_by_role("complementary").get_by_role("heading", name="payment")).to_be_visible()


def test_new_installation_has_trends_by_minute_and_no_comparison(
    session: BrowserSession, server: RunningServer
) -> None:
    now = time.time_ns()
    spans = [span("GET /", kind=SERVER, start=now - age * MINUTE) for age in range(1, 9)]
    server.export(request({"web": spans}), tenant="new")
    eventually(lambda: server.get_json("/api/v1/service-map/incoming", "new")["total"])

    page = session.open("/?tenant=new")

    tiles = page.get_by_role("region", name="Totals")
    for part in (tiles, page.get_by_role("table", name="Services")):
        expect(part.locator(".sparkline")).to_have_count(3)
        for line in part.locator(".sparkline polyline").all():
            assert len(set(str(line.get_attribute("points")).split())) >= len(spans)
    expect(tiles).not_to_contain_text("previous")


def test_4xx_follow_the_errors_and_percentiles_ascend(session: BrowserSession) -> None:
    table = open_page(session, "/services", END).get_by_role("table", name="Services", exact=True)

    expect(table.get_by_role("columnheader")).to_have_text(["Service", "Rate", "Errors", "4xx", "p50", "p95", "p99"])
    expect(table.get_by_title("100 responses")).to_have_text("25%")
