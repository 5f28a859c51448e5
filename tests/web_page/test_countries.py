"""Addresses become countries, which Analyze and dashboards draw on a world map."""

import time

import pytest
from playwright.sync_api import expect

from tests.support.geo import ADDRESSES, UNKNOWN_ADDRESS, running_geo_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span
from tests.system.test_privacy import COUNTRY, find_addresses, read_files, read_tables
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import choose, fits, select, violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

ANALYZE = f"/traces?view=analyze&group_by={COUNTRY}"
# The address, the users of its requests, and their duration in milliseconds.
CHECKOUTS = [
    (ADDRESSES["BR"], [1, 2, 3, 4] * 25, 900),
    (ADDRESSES["JP"], range(10), 400),
    (ADDRESSES["DE"], range(6), 100),
    (UNKNOWN_ADDRESS, range(5), 50),
]
P95_TEXTS = ["Brazil: 900 ms", "Japan: 400 ms", "Germany: 100 ms"]


def send_checkouts(server):
    start = time.time_ns() - 120 * SECOND
    spans = [
        span(
            "checkout",
            kind=SERVER,
            start=start,
            duration=milliseconds * MILLISECOND,
            attributes={"client.address": address, "user.id": user},
        )
        for address, users, milliseconds in CHECKOUTS
        for user in users
    ]
    server.export(request({"shop": spans}))
    eventually(lambda: server.get_json("/api/v1/analyze")["total"]["n"] == len(spans))


def start_server(directory):
    return running_geo_server(directory, "--no-local-agent", "--metrics-segment-age=200ms", *NO_SELF_TELEMETRY)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with start_server(tmp_path_factory.mktemp("countries")) as server:
        send_checkouts(server)
        yield server


def countries(parent):
    return parent.locator(".choropleth g > title")


def unplaced(parent):
    return parent.get_by_role("list", name="Not on the map").get_by_role("listitem")


def test_addresses_appear_as_countries_and_never_reach_the_disk(tmp_path, browser):
    with start_server(tmp_path) as server, browser.new_context() as context:
        send_checkouts(server)
        session = BrowserSession(context.new_page(), server.url)
        page = session.open(f"{ANALYZE}&measure=p95(duration)")

        expect(countries(page)).to_have_text(P95_TEXTS)
        expect(unplaced(page)).to_have_text(["(none) 50 ms"])
        colours = page.locator(".choropleth g").evaluate_all("all => all.map((g) => getComputedStyle(g).fill)")
        assert len(set(colours)) == 3
        assert violations(page) == []
        page.set_viewport_size({"width": 375, "height": 800})
        eventually(lambda: fits(page, 375))
        assert session.problems == []
        assert server.stop() == 0

    contents = read_files(tmp_path) | read_tables(tmp_path / "data")
    assert any(b"JP-13" in content for content in contents.values()), "the search cannot read the spans"
    assert find_addresses(contents) == []


def test_shapes_load_with_the_first_map(session):
    urls = []
    session.page.on("request", lambda request: urls.append(request.url))
    page = session.open(f"{ANALYZE},operation")
    expect(page.locator(".analysis .chart")).to_be_visible()
    assert not any("choropleth" in url for url in urls)

    page.get_by_role("button", name="World map").click()

    expect(countries(page)).to_have_text(["BR, checkout: 100", "JP, checkout: 10", "DE, checkout: 6"])
    assert any("choropleth" in url for url in urls)


def test_minimum_of_people_stays_in_the_panel_and_its_export(session):
    page = session.open(f"{ANALYZE}&compare=true")
    page.get_by_role("combobox", name="Person").fill("user.id")
    page.get_by_role("option", name="user.id").first.click()
    expect(countries(page)).to_have_text(["Japan: 10, was \N{EN DASH}", "Germany: 6, was \N{EN DASH}"])
    select(page, "Minimum", "10 people")
    expect(countries(page)).to_have_count(1)

    page.get_by_role("button", name="Add to dashboard").click()
    page.get_by_role("dialog", name="Add to dashboard").get_by_role("button", name="Add", exact=True).click()
    panel = page.get_by_role("region", name=f"Count by {COUNTRY}")
    expect(countries(panel)).to_have_count(1)
    expect(panel).to_contain_text("fewer than 10 people are withheld")
    with page.expect_download() as download:
        choose(page, "Menu of Count", "Export as CSV")
    assert download.value.path().read_text().splitlines()[1:] == ["JP,10,"]

    choose(page, "Menu of Count", "Edit")
    editor = page.get_by_role("dialog", name="Edit panel")
    editor.get_by_role("button", name="Table", exact=True).click()
    expect(editor.locator("tbody td").first).to_have_text("JP")
    editor.get_by_label("Minimum of people").fill("11")
    editor.get_by_role("button", name="Number", exact=True).click()
    expect(editor).to_contain_text("No group has at least 11 people.")
    expect(editor.locator(".gauges")).to_have_count(0)


def test_panels_of_promql_metrics_and_requests_are_maps(server, session):
    visits = {"usa": 9, "RUSSIA": 6, "fr": 4, "France": 3, "SG": 2, "Atlantis": 1}
    at = time.time_ns() - 30 * SECOND
    points = [number(count, {"country": name}, at=at) for name, count in visits.items()]
    server.export(metrics_request({"shop": [gauge("visits", *points)]}))
    panels = [
        {"title": "Query", "type": "geomap", "queries": [{"expr": "sum by (country) (last_over_time(visits[1h]))"}]},
        {"title": "Visits", "type": "metric", "metric": "visits", "group_by": "country", "display": "map"},
        {"title": "Checkout", "type": "latency", "group_by": COUNTRY, "display": "map", "limit": 3},
    ]
    eventually(lambda: "visits" in str(server.get_json("/api/v1/metrics")))
    created = session.page.request.post(f"{session.url}/api/v1/dashboards", data={"name": "Maps", "panels": panels})

    page = session.open(f"/dashboards/{created.json()['id']}")

    for title in ("Query", "Visits"):
        panel = page.get_by_role("region", name=title)
        expect(countries(panel)).to_have_text(["United States: 9", "Russia: 6", "France: 4 France: 3"])
        expect(unplaced(panel)).to_have_text(["Singapore 2", "Atlantis 1"])
    checkout = page.get_by_role("region", name="Checkout")
    expect(countries(checkout)).to_contain_text(["Brazil", "Japan", "Germany"])
    expect(checkout).to_contain_text("Only the first 3 groups")
    choose(page, "Menu of Query", "Edit")
    expect(page.get_by_role("button", name="World map")).to_have_attribute("aria-pressed", "true")
