"""Charts: outliers, incomplete intervals, colours, releases and comparisons."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from urllib.parse import urlsplit

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import Browser, Locator, Page, expect

from tests.support.clock import NOW
from tests.support.command import RunningServer, running_server
from tests.support.polling import eventually
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import exception_event
from tests.web_page.page_checks import choose
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 180) * MINUTE
RANGE = f"from={START}&to={START + 60 * MINUTE}"
TRACE = bytes(range(16))
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


def requests(minutes: range, milliseconds: int) -> list[Span]:
    """Create four requests in each minute. The data ends in the middle of minute 59."""
    starts = range(minutes.start * MINUTE, min(minutes.stop * MINUTE, 59 * MINUTE + 30 * SECOND), 15 * SECOND)
    return [span("POST /", kind=SERVER, start=START + start, duration=milliseconds * MILLISECOND) for start in starts]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    directory = tmp_path_factory.mktemp("charts")
    with running_server("up", directory / "data", "--no-alerting", *NO_SELF_TELEMETRY) as server:
        store_shop(server)
        yield server


def store_shop(server: RunningServer) -> None:
    """Store two hours of checkout, whose second version fails and is slower, and a few slow requests of reports."""
    released = requests(range(35, 60), 200)
    for failed in released[::4]:
        failed.status.code = failed.status.STATUS_CODE_ERROR
        failed.events.append(exception_event("CurrencyError", "no exchange rate"))
    root = span("GET /", kind=SERVER, trace_id=TRACE, start=START + 10 * MINUTE, duration=9 * SECOND)
    client = span("POST", kind=CLIENT, parent=root, start=START + 10 * MINUTE)
    called = span("POST /", kind=SERVER, parent=client, start=START + 10 * MINUTE)
    timeouts = [
        span("GET /", kind=SERVER, start=START + 10 * MINUTE, duration=9 * SECOND, error=True) for _ in range(10)
    ]
    sent = [
        span("send orders", kind=PRODUCER, parent=item, start=item.start_time_unix_nano, attributes=QUEUE)
        for item in released[:76]
    ]
    processed = [
        span("process orders", kind=CONSUMER, parent=item, start=item.end_time_unix_nano + 5 * MINUTE, attributes=QUEUE)
        for item in sent
    ]
    for body in (
        request({"checkout": [*requests(range(-60, 0), 50), *requests(range(35), 100), called]}, version="2.4.0"),
        request({"checkout": [*released, *sent]}, version="2.4.1"),
        request({"worker": processed, "reports": [root, client, *timeouts]}),
    ):
        server.export(body)
    eventually(lambda: len(server.get_json("/api/v1/services", from_=START)["services"]) == 3)


@pytest.fixture
def session(session: BrowserSession) -> BrowserSession:
    """Stop the browser's clock at the end of the data."""
    session.page.clock.set_fixed_time((START + 59 * MINUTE) / SECOND + 30)
    return session


def chart(page: Page, title: str) -> Locator:
    return page.get_by_role("figure", name=title, exact=True)


def tooltip(figure: Locator, minute: int) -> Locator:
    """Point at a minute of a chart, and return its tooltip."""
    plot = figure.locator(".u-over")
    plot.hover()
    box = plot.bounding_box()
    assert box is not None
    plot.hover(position={"x": min(box["width"] * minute / 59, box["width"] - 1), "y": 60})
    return figure.locator(".chart-tooltip")


def height_of_line(figure: Locator, minute: int) -> float:
    """Return the height of the highest line at a minute, as a share of the plot."""
    tooltip(figure, minute)
    return figure.locator(".u-over").evaluate(
        """plot => {
            const { bottom, height } = plot.getBoundingClientRect();
            const tops = [...plot.querySelectorAll(".u-cursor-pt")].map(point => point.getBoundingClientRect().top);
            return Math.max(...tops.map(top => (bottom - top) / height).filter(share => share < 1));
        }"""
    )


def test_outlier_does_not_flatten_other_lines(session: BrowserSession) -> None:
    latency = chart(session.open(f"/services?{RANGE}"), "Latency (p95)")

    assert height_of_line(latency, 55) > 0.6
    expect(tooltip(latency, 10)).to_contain_text(re.compile(r"reports9(\.00)? sabove the axis"))

    latency.get_by_role("button", name="Extend the axis to 9").press("Enter")
    eventually(lambda: height_of_line(latency, 55) < 0.1)


def test_selected_period_of_an_error_chart_can_be_explained_and_searched(session: BrowserSession) -> None:
    page = session.open(f"/services/checkout?{RANGE}")
    wait_until_loaded(page)
    errors = chart(page, "Error rate")
    plot = errors.locator(".u-over")
    plot.drag_to(plot, source_position={"x": 120, "y": 60}, target_position={"x": 180, "y": 60})
    expect(page).not_to_have_url(re.compile(f"from={START}"))

    explain = errors.get_by_role("link", name="Explain this range")
    expect(explain).to_have_attribute("href", f"/explain?{urlsplit(page.url).query}&service=checkout")
    choose(page, "Menu of Error rate", "View traces")
    expect(page.get_by_label("Filter")).to_have_value(re.compile('service = "checkout" and status = error'))


def test_incomplete_interval_is_marked_and_does_not_drop(session: BrowserSession) -> None:
    page = session.open(f"/services?{RANGE}")
    sparkline = (
        page.get_by_role("row").filter(has=page.get_by_role("link", name="checkout")).locator(".sparkline").first
    )
    expect(sparkline).to_be_visible()
    heights = [
        float(point.split(",")[1]) for point in str(sparkline.locator("polyline").get_attribute("points")).split()
    ]

    assert heights[-1] == heights[-2]
    expect(sparkline.locator("path")).to_have_attribute("d", re.compile(rf" 120\.0,{heights[-1]}$"))
    expect(tooltip(chart(page, "Requests per second"), 59)).to_contain_text("Incomplete interval")
    expect(tooltip(chart(page, "Requests per second"), 58)).not_to_contain_text("Incomplete interval")


def test_service_has_one_colour_on_all_pages(session: BrowserSession) -> None:
    def colour(path: str, selector: str, part: str, name: str = "backgroundColor") -> str:
        element = session.open(path).locator(selector).filter(has_text="checkout").first.locator(part)
        return element.evaluate(f"element => getComputedStyle(element).{name}")

    in_chart = colour(f"/services?{RANGE}", ".legend-names li", "i")

    assert colour(f"/traces/{TRACE.hex()}", "span.service", "i") == in_chart
    # A node with a problem has the colour of its state.
    assert colour(f"/map?from={START - 30 * MINUTE}&to={START}", ".node", ".icon", "stroke") == in_chart


def test_service_page_shows_release_and_compares_versions(session: BrowserSession) -> None:
    page = session.open(f"/services/checkout?{RANGE}")
    expect(page.get_by_role("region", name="Regression")).to_contain_text("Errors rose from 0% to 25.5% with 2.4.1.")
    wait_until_loaded(page)
    for title in ("Requests per second", "Error rate", "Latency (p95)"):
        expect(tooltip(chart(page, title), 35)).to_contain_text("Release 2.4.1")

    page.get_by_role("link", name="Compare versions").click()
    versions = page.get_by_role("table", name="Versions").get_by_role("row")
    expect(versions.nth(1)).to_contain_text(re.compile(r"2\.4\.1.*98.*25\.5%.*200 ms"))
    expect(versions.nth(2)).to_contain_text(re.compile(r"2\.4\.0.*141.*0%.*100 ms"))
    wait_until_loaded(page)
    expect(tooltip(chart(page, "p95 by version"), 35)).to_contain_text("Release 2.4.1")
    expect(page.get_by_role("img", name="Release 2.4.1")).to_be_visible()

    page.get_by_label("Measure").select_option("Errors")
    errors = chart(page, "Error rate by version")
    expect(tooltip(errors, 40)).to_contain_text("2.4.125%")
    expect(tooltip(errors, 20)).to_contain_text("2.4.00%")
    page.get_by_role("checkbox", name="2.4.0").press("Space")
    expect(tooltip(errors, 20)).not_to_contain_text("2.4.0")

    page.get_by_label("Measure").select_option("Latency")
    page.get_by_label("Comparison", exact=True).select_option("previous hour")
    page.reload()
    expect(chart(page, "Latency")).to_be_visible()
    wait_until_loaded(page)
    expect(tooltip(chart(page, "Latency"), 20)).to_contain_text("p95, previous hour50 ms")

    versions.nth(1).get_by_role("link", name="25.5%").click()
    expect(page.get_by_role("table", name="Traces").get_by_role("row")).to_have_count(1 + 25)


def test_service_page_leads_to_exception_on_a_phone(session: BrowserSession) -> None:
    session.page.set_viewport_size({"width": 390, "height": 844})
    page = session.open(f"/services/checkout?{RANGE}")
    wait_until_loaded(page)
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    for name in ("Traces", "Errors", "Dependencies"):
        expect(page.get_by_role("main").get_by_role("link", name=name, exact=True)).to_be_visible()

    expect(page.get_by_role("link", name="CurrencyError")).to_be_visible()
    cards = page.locator("main .card").evaluate_all("cards => cards.map(card => card.getBoundingClientRect().toJSON())")
    assert min(lower["top"] - upper["bottom"] for upper, lower in pairwise(cards)) >= 12

    page.get_by_role("link", name="CurrencyError").click()

    choose(page, "Menu of Exceptions", "Show as table")
    expect(page.get_by_role("row").filter(has_text="Release 2.4.1")).to_have_count(1)


def test_repeated_hour_has_its_time_zone(server: RunningServer, browser: Browser) -> None:
    with browser.new_context(timezone_id="Europe/Berlin", locale="en-GB") as context:
        session = BrowserSession(context.new_page(), f"http://{server.addresses['http']}")
        page = session.open("/errors?from=2026-10-25T00:30:00Z&to=2026-10-25T01:30:00Z")

        expect(page.get_by_text(re.compile(r"02:30:00 CEST .*02:30:00 CET")).first).to_be_visible()


def test_page_of_consumer_shows_that_its_queue_is_behind(session: BrowserSession, server: RunningServer) -> None:
    bounds = {"from_": START, "to": START + 60 * MINUTE}
    eventually(lambda: any(queue["behind_ns"] for queue in server.get_json("/api/v1/queues", **bounds)["queues"]))

    page = session.open(f"/services/worker?{RANGE}")

    notice = page.get_by_text(re.compile(r"Queue .*orders is [45] min( \d+ s)? behind"))
    expect(notice.get_by_role("link")).to_have_attribute("href", re.compile(r"^/queues\?.*name=.*orders"))
