"""The main task of each page, by mouse and by keyboard, with live data from the demo shop."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from playwright.sync_api import Browser, expect

from tests.demo.shop_process import shop
from tests.support.command import LONG_SEGMENT_AGE, RunningServer, running_server
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import open_status
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

METRIC = "http.server.request.duration"


@dataclass
class Endpoint:
    grpc_url: str
    http_url: str


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    directory = tmp_path_factory.mktemp("shop")
    with running_server("up", directory / "data", LONG_SEGMENT_AGE, *NO_SELF_TELEMETRY) as server:
        endpoint = Endpoint(*(f"http://{server.addresses[name]}" for name in ("otlp_grpc", "otlp_http")))
        # A run without end has its first failed payment only after 130 journeys.
        with shop(tmp_path_factory.mktemp("short"), endpoint, "--journeys=7") as process:
            assert process.await_exit() == 0, process.output
        with shop(directory, endpoint, "--seed=11", "--rate=2"):
            eventually(lambda: b'"groups":[{' in server.get("/api/v1/errors")[1].replace(b" ", b""))
            eventually(lambda: METRIC.encode() in server.get("/api/v1/metrics")[1])
            yield server


def test_failure_is_traced_from_services_to_span(session: BrowserSession) -> None:
    page = session.open("/services")
    row = page.get_by_role("row").filter(has=page.get_by_role("link", name="payment", exact=True))
    row.get_by_title("Show failed traces").click()
    expect(page.get_by_label("Filter")).to_have_value('service = "payment" and kind = request and status = error')

    page.get_by_role("table", name="Traces").get_by_role("link").first.click()
    page.get_by_role("button", name=re.compile(r"^\d+ errors?$")).click()
    expect(page.get_by_role("complementary", name="Selected span")).to_contain_text("error")

    for _ in ("the traces", "the services"):
        page.go_back()
    expect(page.get_by_role("heading", name="Services")).to_be_visible()


def test_failure_is_traced_by_keyboard(session: BrowserSession) -> None:
    page = session.open("/services?sort-services=Service")  # rows lose the focus when their order changes
    expect(page.get_by_role("link", name="payment", exact=True)).to_be_visible()
    page.keyboard.press("j")
    service = page.locator("tbody a:focus").inner_text()
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name=service, exact=True)).to_be_visible()

    page.keyboard.type("gt")
    wait_until_loaded(page)
    page.keyboard.press("/")
    page.keyboard.type('service = "payment" and status = error')
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile("payment.*error"))
    wait_until_loaded(page)
    page.keyboard.press("Tab")  # out of the field, where letters are text
    page.keyboard.press("j")
    expect(page.get_by_role("table", name="Traces").locator("a:focus")).to_be_visible()
    page.keyboard.press("Enter")

    expect(page.get_by_role("treegrid", name="Spans")).to_be_focused()
    page.keyboard.press("e")
    expect(page.get_by_role("complementary", name="Selected span")).to_contain_text("error")


def test_map_links_to_slowest_call(session: BrowserSession) -> None:
    page = session.open("/map")
    page.get_by_role("button", name=re.compile("^checkout → payment")).click()
    page.get_by_role("complementary", name="Selection").get_by_role("link", name="slowest").click()

    spans = page.get_by_role("treegrid", name="Spans")
    expect(spans.get_by_role("row").filter(has_text="payment").first).to_be_visible()


def test_map_is_navigated_by_keyboard(session: BrowserSession) -> None:
    page = session.open("/map")
    wait_until_loaded(page)
    page.get_by_role("group", name="Service map").focus()
    page.keyboard.press("ArrowRight")
    node = page.locator(".node:focus")
    expect(node).to_be_visible()
    name = str(node.get_attribute("data-id")).partition(":")[2]
    page.keyboard.press("Enter")

    panel = page.get_by_role("complementary", name="Selection")
    expect(panel.get_by_role("heading", name=name, exact=True)).to_be_visible()
    page.keyboard.press("Escape")
    expect(panel).to_be_hidden()


def test_exception_links_to_its_trace(session: BrowserSession) -> None:
    page = session.open("/errors")
    page.get_by_role("table", name="Errors").get_by_role("link").first.click()
    page.get_by_role("table", name="Latest traces").get_by_role("link").first.click()

    expect(page.get_by_role("treegrid", name="Spans")).to_be_visible()


def test_exception_is_opened_by_keyboard(session: BrowserSession) -> None:
    page = session.open()
    page.keyboard.type("gx")
    expect(page.get_by_role("table", name="Errors")).to_be_visible()
    page.keyboard.press("j")
    page.keyboard.press("Enter")

    expect(page.get_by_role("region", name="Origin").get_by_text("Operations", exact=True)).to_be_visible()


def test_metric_is_charted_by_service(session: BrowserSession) -> None:
    page = session.open("/metric")
    page.get_by_role("link", name=METRIC).click()
    page.get_by_label("Aggregation").select_option("p95")

    expect(page.get_by_role("listitem").filter(has_text="storefront")).to_be_visible()


def test_metric_is_found_by_keyboard(session: BrowserSession) -> None:
    page = session.open()
    page.keyboard.type("ge")
    expect(page.get_by_role("link", name=METRIC)).to_be_visible()
    page.keyboard.press("/")
    page.keyboard.type(METRIC)
    expect(page.get_by_text("1 metric", exact=True)).to_be_visible()
    page.keyboard.press("Tab")
    page.keyboard.press("j")
    page.keyboard.press("Enter")

    expect(page.get_by_role("heading", name=METRIC)).to_be_visible()
    expect(page.get_by_role("listitem").filter(has_text="storefront")).to_be_visible()


def test_status_shows_growing_span_count(session: BrowserSession) -> None:
    page = session.open("/?range=5m")
    open_status(page)
    span_count = page.locator("dt", has_text="Spans stored").locator("+ dd")
    initial_value = span_count.inner_text()
    expect(span_count).not_to_have_text(initial_value)

    page.keyboard.type("gsgu")
    expect(span_count).to_be_visible()


def test_shared_url_restores_view(session: BrowserSession, browser: Browser) -> None:
    page = session.open("/map?range=15m")
    page.get_by_role("button", name="Options").click()
    page.get_by_label("Edges show").select_option("errors")
    page.keyboard.press("Escape")
    page.get_by_role("button", name=re.compile("^checkout → payment")).click()
    wait_until_loaded(page)

    other_context = browser.new_context(reduced_motion="reduce")
    other_page = other_context.new_page()
    other_page.goto(page.url)

    panel = other_page.get_by_role("complementary", name="Selection")
    expect(panel.get_by_role("heading", name="checkout → payment")).to_be_visible()
    expect(other_page.get_by_text("Errors from 20%")).to_be_attached()
    expect(other_page.get_by_role("button", name="Time range: Last 15 minutes")).to_be_visible()
    other_context.close()


def test_new_traces_appear_without_reload(session: BrowserSession) -> None:
    page = session.open("/traces?range=5m")
    first = page.get_by_role("table", name="Traces").get_by_role("link").first
    expect(first).to_be_visible()
    initial_value = first.get_attribute("href")

    expect(first).not_to_have_attribute("href", str(initial_value))
