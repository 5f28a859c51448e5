"""The map shows what matters at first glance: whole names, a readable part of a large map, and the worst changes."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import expect

from tests.support.clock import NOW
from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
RANGE = f"from={START}&to={START + MINUTE}"
LONG_NAME = "recommendation-cache-warmer"
DATABASE = {"db.system.name": "postgresql", "db.namespace": "shop"}
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
Spans = defaultdict[str, list[Span]]


def add_calls(
    spans: Spans, client: str, server: str, count: int, *, start: int = START, ms: int = 10, error: bool = False
) -> None:
    for _ in range(count):
        call = span("GET", kind=CLIENT, parent=b"\1" * 8, start=start, duration=(ms + 1) * MILLISECOND)
        spans[client].append(call)
        spans[server].append(span("GET", kind=SERVER, parent=call, start=start, duration=ms * MILLISECOND, error=error))


def create_shop() -> Spans:
    """Create calls whose changes are in the opposite order of their names, and a queue with a wait of 30 s."""
    spans: Spans = defaultdict(list)
    for server, count, ms in (("a-busier", 20, 10), ("b-faster", 40, 80), ("c-slower", 40, 10), ("d-failing", 40, 10)):
        add_calls(spans, "web", server, count, start=START - MINUTE, ms=ms)
    add_calls(spans, "web", "a-busier", 100)
    add_calls(spans, "web", "b-faster", 40)
    add_calls(spans, "web", "c-slower", 40, ms=80)
    add_calls(spans, "web", "d-failing", 40, error=True)
    add_calls(spans, "c-slower", LONG_NAME, 1)
    query = span("SELECT", kind=CLIENT, parent=b"\1" * 8, start=START, attributes=DATABASE)
    send = span("send", kind=PRODUCER, parent=b"\1" * 8, start=START, attributes=QUEUE)
    spans[LONG_NAME] += [query, send]
    spans["worker"].append(span("process", kind=CONSUMER, parent=send, start=START + 30 * SECOND, attributes=QUEUE))
    return spans


def create_large_map() -> Spans:
    """Create 300 services whose calls form cycles. One of the rarest calls fails."""
    spans: Spans = defaultdict(list)
    for number in range(300):
        for step in (3, 11):
            callee = f"service-{(7 * number + step) % 300}"
            add_calls(spans, f"service-{number}", callee, 2 if number < 100 else 1, error=number == 277)
    return spans


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("map")) as server:
        server.export(request(create_shop()))
        server.export(request(create_large_map()), "large")
        eventually(
            lambda: len(server.get_json("/api/v1/service-map", from_=START - MINUTE, to=START + MINUTE)["edges"]) == 8
        )
        eventually(
            lambda: len(server.get_json("/api/v1/service-map", "large", from_=START, to=START + MINUTE)["edges"]) == 600
        )
        yield server


@pytest.fixture
def session(session: BrowserSession) -> BrowserSession:
    session.page.set_viewport_size({"width": 1440, "height": 900})
    return session


def test_names_are_complete_and_fit_their_nodes(session: BrowserSession) -> None:
    page = session.open(f"/map?{RANGE}")
    for _ in ("with numbers", "only names"):
        for name in (LONG_NAME, "postgresql:shop"):
            node = page.locator(f'.node[data-id$=":{name}"]')
            expect(node.locator("text").first).to_have_text(name)
            text, outline = node.locator("text").first.bounding_box(), node.locator(".outline").bounding_box()
            assert text is not None
            assert outline is not None
            assert text["width"] < outline["width"]
        page.get_by_role("button", name="Zoom out").click(click_count=2)


def test_accessible_name_begins_with_the_visible_text(session: BrowserSession) -> None:
    page = session.open(f"/map?{RANGE}")
    node = page.locator(".node.tone-bad")
    expect(node).to_have_accessible_name(re.compile(r"^service d-failing 0\.67/s 100% 10 ms failing: Requests 40"))

    page.get_by_role("button", name="Zoom out").click(click_count=2)

    expect(node).to_have_text("d-failing failing")
    expect(node).to_have_accessible_name(re.compile(r"^service d-failing failing: Requests 40"))


def test_problems_stand_out_without_choosing_a_measure(session: BrowserSession) -> None:
    page = session.open(f"/map?{RANGE}")

    expect(page.locator(".node.tone-bad")).to_have_text([re.compile(r"^d-failing 0\.67/s 100% 10 ms failing$")])
    expect(page.locator(".node.tone-warning")).to_have_text([re.compile(r"^c-slower.*80 ms 8(\.0)?. slower$")])
    expect(page.locator("g.edge.tone-bad")).to_have_attribute("data-id", "service:web>service:d-failing/rpc")
    expect(page.locator("g.edge.tone-warning")).to_have_attribute("data-id", "service:web>service:c-slower/rpc")
    page.get_by_role("button", name="service c-slower").click()
    expect(page.get_by_role("complementary")).to_contain_text(re.compile(r"p95\s*80 ms\s*usually 10 ms"))


@pytest.mark.parametrize("width", [1440, 390])
def test_map_fills_its_canvas_and_shows_figures(session: BrowserSession, width: int) -> None:
    session.page.set_viewport_size({"width": width, "height": 900})
    session.page.clock.set_fixed_time(START / SECOND)  # on a phone, the dates of another day wrap the header
    page = session.open(f"/map?{RANGE}")
    expect(page.locator(".node .figure.tone-bad")).to_have_text("100%")

    drawing, canvas = page.locator(".map-drawing").bounding_box(), page.locator(".canvas").bounding_box()
    assert drawing is not None
    assert canvas is not None
    assert all(0.75 < drawing[side] / canvas[side] <= 1 for side in ("width", "height"))
    assert page.evaluate("document.documentElement.scrollHeight") == 900


def test_panels_link_to_databases_and_queues(session: BrowserSession) -> None:
    page = session.open(f"/map?{RANGE}&metric=gap")
    expect(page.locator(".map-flag").filter(has_text="30.0 s")).to_be_visible()
    panel = page.get_by_role("complementary", name="Selection")

    page.get_by_role("button", name="database postgresql:shop").click()
    statements = panel.get_by_role("link", name="Statements and callers")
    expect(statements).to_have_attribute("href", re.compile(r"^/databases\?.*name=postgresql%3Ashop"))
    expect(panel.get_by_role("table", name="Statements")).to_contain_text("SELECT")

    page.locator(".node.messaging").press("Enter")
    expect(panel).to_contain_text(re.compile(r"Queue wait, p95\s*30\.0 s"))
    backlog = panel.get_by_role("link", name="Wait time and backlog")
    expect(backlog).to_have_attribute("href", re.compile(r"^/queues\?.*name=.*orders"))


def test_panel_is_scrolled_into_view_on_phone(session: BrowserSession) -> None:
    session.page.set_viewport_size({"width": 390, "height": 844})
    page = session.open(f"/map?{RANGE}")

    page.get_by_role("button", name="service web").click()

    expect(page.get_by_role("heading", name="web", exact=True)).to_be_in_viewport()


def test_changes_are_sorted_by_severity(session: BrowserSession) -> None:
    page = session.open(f"/map?as=changes&{RANGE}")
    rows = page.get_by_role("table", name="Changed", exact=True).locator("tbody tr")

    expect(rows).to_have_text([re.compile(name) for name in ("d-failing", "c-slower", "b-faster")])
    expect(rows.first.get_by_role("img", name="worse")).to_have_css("color", "rgb(192, 28, 28)")
    expect(rows.last.get_by_role("img", name="better").first).to_have_css("color", "rgb(21, 113, 58)")
    expect(page.get_by_text("a-busier")).to_be_hidden()
    page.get_by_text("Only traffic changed (1)").click()
    expect(page.get_by_text("a-busier")).to_be_visible()


def test_large_map_opens_with_readable_part_that_has_failures(session: BrowserSession) -> None:
    session.page.context.set_extra_http_headers({"X-Scope-OrgID": "large"})
    page = session.open(f"/map?{RANGE}")
    expect(page.get_by_role("status").filter(has_text="of 300 nodes")).to_be_visible()

    for node in page.locator(".node").all():
        expect(node).to_be_in_viewport(ratio=0.99)
    expect(page.get_by_role("button", name="service service-277")).to_contain_text("service-277")

    page.get_by_role("button", name="Show all nodes").click()
    expect(page.locator(".node")).to_have_count(300)
    paths = page.locator(".canvas .line").evaluate_all("(lines) => lines.map((line) => line.getAttribute('d'))")
    assert "".join(paths).count("M") == 600
