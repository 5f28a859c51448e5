"""Search for plain values, the list of traces, and traces that are large, deep or still arriving."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from itertools import accumulate, chain
from urllib.parse import urlencode

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import Locator, Page, expect

from tests.support.clock import NOW
from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, PRODUCER, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF
from tests.web_page.page_checks import figure
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

START = NOW  # the fixture `server` moves these spans into the last hour
IMPORT = span("POST /import", kind=SERVER, start=START, duration=798 * MILLISECOND)
ROWS = [span("row", parent=IMPORT, start=START + number, duration=10 * MILLISECOND) for number in range(4998)]
ORDER = span("save order", parent=ROWS[3000], start=START + 5000, attributes={"order.id": 4711})
LEVELS = list(
    accumulate(
        range(2, 81),
        lambda parent, level: span(f"level {level}", parent=parent, start=START),
        initial=span("level 1", start=START),
    )
)
CALLER = span("GET /a", kind=SERVER, start=START, duration=200 * MILLISECOND)
CALL = span("GET", kind=CLIENT, parent=CALLER, start=START + 10 * MILLISECOND, duration=180 * MILLISECOND)
CALLEE = span("GET /b", kind=SERVER, parent=CALL, start=START - 5 * SECOND, duration=150 * MILLISECOND)
PEERS = [
    span("SELECT", kind=CLIENT, parent=CALLER, start=START, attributes={"db.system.name": "postgresql"}),
    span("GET", kind=CLIENT, parent=CALLER, start=START, attributes={"server.address": "api.bank.example"}),
    span(
        "send",
        kind=PRODUCER,
        parent=CALLER,
        start=START,
        attributes={"messaging.system": "kafka", "messaging.destination.name": "invoices"},
    ),
]


def shop_request(number: int) -> Span:
    """Create a request. Every other one is a search, and searches that miss the cache are slow."""
    route, is_slow = "/search" if number % 2 else "/cart", number % 10 == 1
    return span(
        f"GET {route}",
        kind=SERVER,
        start=START + number * MILLISECOND,
        duration=(800 if is_slow else 20) * MILLISECOND,
        attributes={"http.route": route, "cache.hit": not is_slow},
    )


def post(server: RunningServer, spans: dict[str, list[Span]]) -> None:
    assert server.post("/v1/traces", request(spans).SerializeToString(), PROTOBUF)[0] == 200


def path_of(item: Span) -> str:
    return f"/traces/{item.trace_id.hex()}"


def trace_links(page: Page) -> Locator:
    return page.get_by_role("table", name="Traces").get_by_role("link")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("search")) as server:
        spans = {
            "importer": [IMPORT, *ROWS, ORDER],
            "recursive-descent-parser": LEVELS,
            "caller": [CALLER, CALL, *PEERS],
            "callee": [CALLEE],
            "shop": [shop_request(number) for number in range(120)],
        }
        shift = time.time_ns() - 120 * SECOND - START
        for item in chain.from_iterable(spans.values()):
            item.start_time_unix_nano += shift
            item.end_time_unix_nano += shift
        post(server, spans)
        eventually(lambda: server.get(f"/api/v1{path_of(CALLER)}")[0] == 200)
        yield server


def test_palette_finds_value_and_trace_opens_at_its_span(session: BrowserSession) -> None:
    page = session.open("/status")
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill("4711")
    page.keyboard.press("Enter")
    expect(page.get_by_label("Filter")).to_have_value("4711")
    trace_links(page).click()

    expect(page.get_by_role("row", selected=True)).to_contain_text("save order")
    expect(page.get_by_role("row", selected=True)).to_be_in_viewport()
    expect(page.get_by_role("complementary", name="Selected span")).to_contain_text("4711")


def test_palette_opens_the_trace_of_a_header(session: BrowserSession) -> None:
    page = session.open("/status")
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill(f"X-Cloud-Trace-Context: {CALLER.trace_id.hex().upper()}/17;o=1")
    page.keyboard.press("Enter")

    expect(page).to_have_url(re.compile(path_of(CALLER)))
    expect(page.get_by_role("row", name="GET /b")).to_be_visible()


def test_mistyped_filter_can_be_searched_as_text(session: BrowserSession) -> None:
    page = session.open("/traces?q=service%20shop")
    expect(page.get_by_role("alert")).to_contain_text("expected '='")
    page.get_by_role("button", name="Search for this as text").click()

    expect(page.get_by_label("Filter")).to_have_value('"service shop"')
    expect(page.get_by_text("No trace in the last 1h")).to_be_visible()


def test_palette_finds_databases_queues_and_hosts(session: BrowserSession, server: RunningServer) -> None:
    eventually(lambda: b"api.bank.example" in server.get("/api/v1/service-map")[1])
    page = session.open("/status")
    page.keyboard.press("Control+k")
    for text, name in (("postgres", "Database"), ("invoices", "Queue"), ("bank", "External host")):
        page.get_by_role("combobox", name="Go to").fill(text)
        expect(page.get_by_role("option", selected=True)).to_have_text(re.compile(f"{text}.* {name}"))
    page.keyboard.press("Enter")

    expect(page.get_by_role("complementary")).to_contain_text("caller")


def test_columns_are_chosen_and_kept_in_url(session: BrowserSession) -> None:
    page = session.open("/traces?q=importer")
    page.get_by_role("button", name="Columns").click()
    page.get_by_role("checkbox", name="Services").uncheck()
    page.get_by_role("combobox", name="Add a column").fill("order.id")
    page.keyboard.press("Enter")
    page.set_viewport_size({"width": 390, "height": 844})
    page.reload()

    expect(page.get_by_role("cell", name="4711")).to_be_visible()
    expect(page.get_by_role("columnheader", name="Services")).to_have_count(0)
    assert page.evaluate("document.scrollingElement.scrollWidth") <= 390


@pytest.mark.parametrize("action", ["hover", "focus"])
def test_rows_stay_under_pointer_and_focus(session: BrowserSession, server: RunningServer, action: str) -> None:
    post(server, {action: [span("old", kind=SERVER)]})
    page = session.open(f"/traces?range=5m&q=service%3D%22{action}%22")
    getattr(trace_links(page), action)()
    post(server, {action: [span("new", kind=SERVER)]})

    expect(page.get_by_role("button", name="Show new traces")).to_be_visible()
    expect(trace_links(page)).to_have_text([f"{action} old"])
    getattr(page.get_by_role("button", name="Find", exact=True), action)()
    expect(trace_links(page)).to_have_text([f"{action} new", f"{action} old"])


def test_sorted_table_keeps_order_under_pointer(session: BrowserSession, server: RunningServer) -> None:
    post(server, {"sorted": [span("first", kind=SERVER, duration=SECOND), span("second", kind=SERVER)]})
    page = session.open("/services/sorted?range=5m&view=operations&sort-operations=p95")
    rows = page.get_by_role("table", name="Operations").locator("tbody tr")
    expect(rows).to_contain_text(["first", "second"])
    rows.first.hover()
    post(server, {"sorted": [span("third", kind=SERVER, duration=9 * SECOND)]})

    expect(rows).to_contain_text(["first", "second", "third"])
    page.mouse.move(0, 0)
    expect(rows).to_contain_text(["third", "first", "second"])


def test_back_restores_scroll_position_rows_and_focus(session: BrowserSession) -> None:
    page = session.open("/traces?q=service%3D%22shop%22")
    page.get_by_role("button", name="Show 50 more").click()
    expect(trace_links(page)).to_have_count(100)
    link = trace_links(page).nth(70)
    link.scroll_into_view_if_needed()
    wait_until_loaded(page)
    box = link.bounding_box()
    link.click()
    expect(page.get_by_role("treegrid")).to_be_visible()
    page.go_back()

    expect(trace_links(page)).to_have_count(100)
    wait_until_loaded(page)
    expect(link).to_be_focused()
    eventually(lambda: link.bounding_box() == box)


def test_back_restores_scroll_position_of_other_pages(session: BrowserSession) -> None:
    session.page.set_viewport_size({"width": 720, "height": 450})
    page = session.open("/services/shop")
    link = page.get_by_role("table", name="Operations").get_by_role("link", name="GET /search")
    expect(link).to_be_visible()
    page.wait_for_function("() => (scrollTo(0, 300), scrollY === 300)")
    link.dispatch_event("click")
    expect(trace_links(page).first).to_be_visible()
    assert page.evaluate("scrollY") == 0
    page.go_back()

    page.wait_for_function("() => scrollY === 300")


def test_differences_of_an_operation_explain_its_slow_requests(session: BrowserSession) -> None:
    query = urlencode({"q": 'service = "shop" and operation = "GET /search" and kind = server', "why": 1})
    table = session.open(f"/traces?{query}").get_by_role("table", name="Significant differences")

    expect(table).to_contain_text("cache.hit false")
    expect(table).not_to_contain_text("http.route")
    session.page.set_viewport_size({"width": 390, "height": 844})
    assert session.page.evaluate("document.scrollingElement.scrollWidth") <= 390


def test_heat_map_of_equal_durations_has_a_scale(session: BrowserSession) -> None:
    page = session.open("/traces?q=service%3D%22callee%22")

    expect(page.locator(".heat-map .durations span")).to_have_text([re.compile(r"\d ms")] * 2)


def test_arriving_trace_updates_and_keeps_its_state(session: BrowserSession, server: RunningServer) -> None:
    start = time.time_ns() - 120 * SECOND
    root = span("POST /jobs", kind=SERVER, start=start, duration=SECOND)
    post(server, {"jobs": [root]})
    page = session.open(path_of(root))
    expect(figure(page, "Spans")).to_have_text("1")
    step = span("step", parent=root, start=start + 2)
    post(server, {"jobs": [step, span("detail", parent=step, start=start + 3)]})
    page.get_by_role("row", name="step").click()
    page.keyboard.press("ArrowLeft")
    post(server, {"jobs": [span("early", parent=root, start=start + 1, error=True)]})

    expect(page.get_by_role("list", name="Findings")).to_contain_text("Failed Began in jobs early")
    expect(page.get_by_role("row", selected=True, expanded=False)).to_contain_text("step")


def test_large_trace_explains_its_numbers(session: BrowserSession) -> None:
    page = session.open(path_of(IMPORT))

    expect(figure(page, "Spans")).to_have_text("5,000")
    requests = "performance.getEntriesByType('resource').filter((entry) => entry.name.endsWith('view=columns'))"
    assert page.evaluate(f"{requests}.map((entry) => entry.initiatorType)") == ["link"]
    expect(page).to_have_title(re.compile("^importer POST /import"))
    expect(page.locator(".head .timeline span")).to_have_text(["0", "200 ms", "400 ms", "600 ms"])
    expect(figure(page, "Longest self time")).to_have_text("788 ms in POST /import")
    page.get_by_role("link", name="Flame graph").click()
    expect(page.get_by_text("Parallel spans add up: 50.8 s of work in a trace of 798 ms")).to_be_visible()


def test_deep_trace_shows_names_at_any_width(session: BrowserSession) -> None:
    page = session.open(f"{path_of(LEVELS[0])}?span={LEVELS[-1].span_id.hex()}")
    name = page.get_by_role("row", selected=True).locator(".operation")
    for width in (1440, 1024, 720, 390):
        page.set_viewport_size({"width": width, "height": 844})
        expect(name).to_have_text("level 80")
        assert name.evaluate("name => name.scrollWidth <= name.clientWidth"), width
        assert page.evaluate("document.scrollingElement.scrollWidth") <= width


def test_duration_is_corrected_for_clock_skew(session: BrowserSession) -> None:
    page = session.open(path_of(CALLER))

    expect(figure(page, "Duration")).to_have_text("200 ms")
    expect(page.get_by_role("list", name="Findings")).to_contain_text("callee is off by 5.01 s")
    expect(page.get_by_role("row").get_by_label("clock")).to_have_count(0)


def test_only_the_panel_of_a_moved_span_says_when_it_was_sent(session: BrowserSession) -> None:
    def open_start(item: Span) -> Locator:
        return session.open(f"{path_of(CALLER)}?span={item.span_id.hex()}").locator("dt:text-is('Start') + dd")

    expect(open_start(CALLEE)).to_contain_text(re.compile(r"into the trace, sent as 5\.0\d s earlier$"))
    expect(open_start(CALL)).to_contain_text(re.compile("10 ms into the trace$"))


def test_slow_trace_gets_no_advice_about_time_range(session: BrowserSession) -> None:
    session.page.clock.install()
    session.page.route("**/api/v1/traces/*", lambda _: None)  # never answered
    page = session.open(path_of(IMPORT))
    expect(page.get_by_text("Loading the trace")).to_be_visible()
    page.clock.fast_forward(5000)

    expect(page.get_by_role("status").filter(has_text="longer")).to_have_text("This takes longer than usual.")
