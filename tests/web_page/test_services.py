"""The lists of services and operations show what is wrong, also among 300 services."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from playwright.sync_api import Locator, Page, expect

from tests.query.service_map.instances import Instance, Traffic
from tests.support.clock import NOW
from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF
from tests.web_page.page_checks import list_cut_texts
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
END = (NOW // MINUTE - 1) * MINUTE
RANGE = f"from={END - 60 * MINUTE}&to={END}"
ORDINARY = [f"payments-indexer-for-northern-warehouses-{number:03}" for number in range(300)]
ENVIRONMENT = "deployment.environment.name"
OTHER_PAGES = ("Dashboards", "Metrics", "Insights", "Hosts", "Alert rules")
BOTH_HOURS = range(-119, 0, 2)


def create_traffic() -> Traffic:
    traffic = Traffic()

    def send(instance: Instance, minutes: range, **options: int) -> None:
        for minute in minutes:
            traffic.requests(instance, END + minute * MINUTE, 1, **options)

    for name in ORDINARY:
        traffic.requests(Instance(name), END - 90 * MINUTE, 1)
        traffic.requests(Instance(name), END - MINUTE, 1, took=SECOND)
    for number in range(8):
        traffic.requests(Instance(ORDINARY[number]), END - MINUTE, 40, took=SECOND)
        traffic.requests(Instance(ORDINARY[number]), END - 90 * MINUTE, 40, took=SECOND)
    ads = Instance("ads", extra=(("team", "growth"), (ENVIRONMENT, "production")))
    send(ads, range(-119, 0, 4))
    send(ads, range(-13, 0, 4), failed=1)
    send(Instance("ads", "canary", extra=((ENVIRONMENT, "staging"),)), range(-119, 0, 10))
    search = Instance("search", "search-7d9c5b6f4-x2kqp-0f3a9c1e-77b2", extra=(("team", "growth"),))
    send(search, range(-119, -60, 2), took=40 * MILLISECOND)
    send(search, range(-59, 0, 2), took=120 * MILLISECOND)
    send(Instance("recommendations"), range(-119, -34, 2))
    send(Instance("pricing"), range(-2, -1))
    send(Instance("batch"), BOTH_HOURS, took=350 * MILLISECOND)
    queue = {"messaging.destination.name": "orders"}
    for minute in BOTH_HOURS:
        start = END + minute * MINUTE
        message = span("send orders", kind=PRODUCER, start=start - 5 * MINUTE, attributes=queue)
        receipt = span("process orders", kind=CONSUMER, parent=message, start=start, attributes=queue)
        traffic.spans.setdefault(Instance("checkout"), []).append(message)
        traffic.spans.setdefault(Instance("worker"), []).append(receipt)
    routes = [span(f"GET /{number % 12}", kind=SERVER, start=END - MINUTE) for number in range(240)]
    refunds = [span("POST /refunds", kind=SERVER, start=END - MINUTE, error=True) for _ in range(10)]
    traffic.spans[Instance("shop")] = [*routes, *refunds, span("GET /0", kind=SERVER, start=END - 119 * MINUTE)]
    return traffic


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("services")) as server:
        resources = [resource for export in create_traffic().exports() for resource in export.resource_spans]
        body = ExportTraceServiceRequest(resource_spans=resources).SerializeToString()
        assert server.post("/v1/traces", body, PROTOBUF)[0] == 200
        eventually(lambda: b'"state":"behind"' in server.get(f"/api/v1/queues?{RANGE}")[1])
        yield server


def open_page(session: BrowserSession, path: str, width: int = 1440) -> Page:
    session.page.set_viewport_size({"width": width, "height": 900})
    page = session.open(f"{path}{'&' if '?' in path else '?'}{RANGE}")
    wait_until_loaded(page)
    return page


def rows(page: Page, table: str = "Services") -> Locator:
    return page.get_by_role("table", name=table, exact=True).locator("tbody").get_by_role("row")


def is_truncated(element: Locator) -> bool:
    return bool(element.evaluate("(e) => [e, e.closest('td')].some((box) => box.scrollWidth > box.clientWidth)"))


def test_worst_services_come_first_with_marks_and_changes(session: BrowserSession) -> None:
    page = open_page(session, "/services")

    expected = [
        r"^ads.*failing.*16%\+16 points",
        r"^recommendations.*silent no spans for 35 min.*<0\.01/suntil ",
        r"^worker.*delayed queue 5 min behind",
        r"^search.*slower p95 is 3\.0. as high.*120 ms3\.0.",
        r"^pricing.*new",
    ]
    for number, text in enumerate(expected):
        expect(rows(page).nth(number)).to_contain_text(re.compile(text))
    expect(rows(page).first.get_by_title("In the previous period: 0%")).to_be_visible()
    expect(page.get_by_role("link", name="queue 5 min behind")).to_have_attribute(
        "href", re.compile("^/queues.*orders")
    )


def test_links_keep_the_environment_and_all_pages_select_it(session: BrowserSession) -> None:
    page = open_page(session, "/services")
    navigation = page.get_by_role("navigation").first

    page.get_by_label("Environment").select_option("staging")
    expect(rows(page).locator("bdi")).to_have_text(["ads"])
    navigation.get_by_role("link", name="Traces").click()
    expect(rows(page, "Traces")).to_have_count(6)
    for name in ("Overview", "Map", "Logs", "Errors", "Explain", "Databases", "Queues", *OTHER_PAGES):
        navigation.get_by_role("link", name=name).click()
        expect(page.get_by_role("heading", level=1)).to_have_text(name)
        expect(page.get_by_label("Environment", exact=True)).to_have_value("staging")
        wait_until_loaded(page)
        expect(page.get_by_role("alert")).to_have_count(0)
    # A page that cannot select it has no selector, but passes it on.
    navigation.get_by_role("link", name="Checks").click()
    expect(page.get_by_label("Environment")).to_have_count(0)
    navigation.get_by_role("link", name="Services").click()
    expect(rows(page).locator("bdi")).to_have_text(["ads"])


def test_span_is_ranked_among_those_of_its_environment(session: BrowserSession, server: RunningServer) -> None:
    query = {"service": "ads", "environment": "staging", "from": END - 30 * MINUTE, "to": END, "limit": 1}
    (trace,) = server.get_json("/api/v1/traces", **query)["traces"]
    page = open_page(session, f"/traces/{trace['trace_id']}")

    page.get_by_role("treegrid", name="Spans").get_by_text("ads").first.click()

    # Staging sends a request every ten minutes, and production one every two.
    expect(page.get_by_role("complementary", name="Selected span")).to_contain_text(re.compile(r"of [34] spans"))


def test_map_shows_the_services_of_a_team(session: BrowserSession) -> None:
    page = open_page(session, "/map?as=table")

    page.get_by_label("Team").select_option("growth")

    expect(rows(page, "Nodes").locator("bdi")).to_have_text(["ads", "search", "user"])  # with their caller


def test_charts_show_only_services_with_problems(session: BrowserSession) -> None:
    charts = open_page(session, "/services").get_by_role("figure", name="Error rate")

    names = charts.get_by_role("listitem").locator("bdi")
    expect(names).to_have_count(4)
    assert set(names.all_inner_texts()) == {"ads", "search", "recommendations", "worker"}
    styles = charts.get_by_role("listitem").locator("[style]").evaluate_all("(all) => all.map((e) => e.style.cssText)")
    assert len({colour for style in styles for colour in re.findall(r"--c\d+", style)}) == 4


def test_reasons_are_complete_on_a_phone(session: BrowserSession) -> None:
    page = open_page(session, "/services", 390)

    expect(rows(page).filter(has_text="no spans for 35 min")).to_be_visible()
    assert list_cut_texts(rows(page).locator(".mark, .row-figure")) == []
    assert len(set(rows(page).locator(".marked-name").evaluate_all("(all) => all.map((e) => e.offsetHeight)"))) == 1

    page.get_by_label("Search services").fill(ORDINARY[0])
    expect(rows(page)).to_have_count(1)
    assert list_cut_texts(rows(page)) == []


def test_state_of_a_service_has_a_placeholder_while_it_loads(session: BrowserSession) -> None:
    requests = []
    session.page.route("**/services/ads/health*", lambda route: requests.append(route))
    page = session.open(f"/services/ads?{RANGE}")

    expect(page.locator(".service-health .placeholder")).to_be_visible()
    page.unroute_all()  # this lets the request go on
    expect(page.get_by_role("region", name="Health")).to_contain_text("Depends on")


@pytest.mark.parametrize("width", [1440, 1024, 390])
def test_overview_names_new_services_and_names_are_complete(session: BrowserSession, width: int) -> None:
    changes = open_page(session, "/", width).get_by_role("region", name="Recent changes").get_by_role("listitem")
    expect(changes).to_have_text([re.compile("^pricing.*New service"), re.compile("^recommendations.*Stopped")])

    page = open_page(session, "/services", width)

    assert page.evaluate("document.scrollingElement.scrollWidth") <= width
    if width == 390:
        expect(page.get_by_role("columnheader")).to_have_text(["Service", "Errors", "p95"])
        expect(page.get_by_label("Team")).to_have_count(0)
        page.get_by_role("button", name="Filters").click()
        page.get_by_label("Team").select_option("growth")
        expect(rows(page)).to_have_count(2)
    else:
        assert not is_truncated(rows(page).get_by_role("link", name=ORDINARY[0]))


def test_filters_limit_table_and_charts_and_are_in_the_url(session: BrowserSession) -> None:
    page = open_page(session, "/services")
    names = rows(page).locator("bdi")

    page.get_by_label("Team").select_option("growth")
    expect(names).to_have_text(["ads", "search"])
    expect(page.get_by_role("region", name="Over time").get_by_role("button", name="worker")).to_have_count(0)
    page.get_by_role("button", name="1 slower").press("Enter")
    expect(names).to_have_text(["search"])
    page.get_by_label("Search services").fill("nothing")
    page.get_by_role("button", name="Clear filters").click()
    page.get_by_label("Environment").select_option("staging")
    page.reload()

    expect(names).to_have_text(["ads"])
    expect(rows(page)).not_to_contain_text("failing")
    wait_until_loaded(page)
    expect(page.get_by_role("alert")).to_have_count(0)
    rows(page).get_by_title("6 requests").get_by_role("link").click()
    expect(rows(page, "Traces")).to_have_count(6)


def test_worst_operations_come_first_in_table_and_charts(session: BrowserSession) -> None:
    page = open_page(session, "/services/shop?view=operations")

    expect(rows(page, "Operations").first).to_contain_text(re.compile("^POST /refunds.*failing"))
    legend = page.get_by_role("figure", name="Error rate").get_by_role("button", name=re.compile("^(GET|POST) "))
    expect(legend).to_have_count(8)
    expect(legend.filter(has_text="POST /refunds")).to_be_visible()
    page.get_by_label("Search operations").fill("get 11")
    expect(rows(page, "Operations").locator("bdi")).to_have_text(["GET /11"])

    expect(rows(open_page(session, "/services/worker"), "Operations")).to_contain_text("queue 5 min behind")


def test_overview_says_that_nobody_is_notified(session: BrowserSession) -> None:
    notice = open_page(session, "/").get_by_text("Alerts are not sent to anyone")

    expect(notice.get_by_role("link")).to_have_attribute("href", re.compile(r"^/receivers\?.*new=1"))


def test_addresses_have_filters(session: BrowserSession) -> None:
    page = open_page(session, "/services?team=growth&sort-services=p95")
    expect(rows(page).locator("bdi")).to_have_text(["search", "ads"])
    expect(page.get_by_role("heading", level=1)).to_have_text("Services")

    page = open_page(session, "/services/shop?view=operations&search=11")
    expect(rows(page, "Operations").locator("bdi")).to_have_text(["GET /11"])


def test_service_is_not_green_while_it_has_a_regression(session: BrowserSession) -> None:
    page = open_page(session, "/services/search")

    expect(page.get_by_role("region", name="Regression")).to_contain_text("rose from 40 ms to 120 ms")
    expect(page.get_by_role("main")).not_to_contain_text("healthy")


def test_regions_compare_each_service_with_its_past(session: BrowserSession) -> None:
    page = open_page(session, "/map?as=regions&sort-instances=Requests")
    batch, search = (rows(page, "Instances").filter(has_text=name) for name in ("batch", "search"))

    expect(batch).to_contain_text("healthy")
    expect(search).to_contain_text("slower p95 is 120 ms, usually 40 ms")
    assert not is_truncated(search.locator("code"))
    expect(page.get_by_role("heading", name="No region")).to_be_visible()

    page.get_by_label("Slower from a p95 of").select_option("200ms")
    expect(batch).to_contain_text("slower p95 is 350 ms, 200 ms or more")
