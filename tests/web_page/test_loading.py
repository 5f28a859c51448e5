"""Each part of a page appears with its own response, while others are held back."""

import json
import re
import time
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, key_values, request, span
from tests.web_page.browsing import wait_until_loaded
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

INSTANCES = "/services/web?view=instances"
OVERVIEW_PARTS = {
    "incidents": lambda page: page.get_by_role("region", name="Incidents"),
    "services": lambda page: page.get_by_role("table", name="Services"),
    "service-map/incoming": lambda page: page.get_by_role("region", name="Totals").get_by_text("Error rate"),
    "checks": lambda page: page.get_by_text("Add a check"),
}
INSTANCES_PARTS = {
    "analyze": lambda page: page.get_by_role("table", name="Instances"),
    "latency": lambda page: page.get_by_role("region", name="Over time").locator("canvas").first,
    "metrics": lambda page: page.get_by_role("figure", name="Goroutines").locator("canvas").first,
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    resource, start = {"host.name": "first"}, time.time_ns() - 60 * SECOND
    spans = request({"web": [span(kind=SERVER, start=start) for _ in range(20)]})
    spans.resource_spans[0].resource.attributes.extend(key_values(resource))
    alerts = json.dumps([{"labels": {"alertname": "Down", "service": "web"}, "endsAt": "2200-01-01T00:00:00Z"}])
    with quiet_server(tmp_path_factory.mktemp("loading")) as server:
        server.export(spans)
        server.export(metrics_request({"web": [gauge("go.goroutine.count", number(3))]}, resource=resource))
        headers = {"Content-Type": "application/json"}
        eventually(lambda: server.post("/alertmanager/api/v2/alerts", alerts.encode(), headers, "http")[0] == 200)
        for name in ("services", "metrics", "incidents"):
            eventually(lambda name=name: server.get_json(f"/api/v1/{name}")[name])
        yield server


def hold_back(page, *paths):
    page.route(re.compile(rf"/api/v1/({'|'.join(paths)})(\?|$)"), lambda route: None)


@pytest.mark.parametrize("held_path", [*OVERVIEW_PARTS, "service-map", "queues", "alerts/summary", "releases"])
def test_overview_shows_the_other_parts_without_one_response(session, held_path):
    hold_back(session.page, held_path)
    page = session.open("/")

    for path, find_part in OVERVIEW_PARTS.items():
        expect(find_part(page)).to_have_count(int(path != held_path))


def test_overview_requests_its_map_after_its_figures(session):
    held, paths = [], []
    session.page.route("**/service-map/incoming?*", lambda route: held.append(route))
    session.page.on("request", lambda sent: paths.append(urlsplit(sent.url).path))
    page = session.open("/")
    expect(OVERVIEW_PARTS["services"](page)).to_be_visible()
    expect(OVERVIEW_PARTS["checks"](page)).to_be_visible()
    assert "/api/v1/service-map" not in paths

    held[0].continue_()

    expect(page.get_by_role("group", name="Map of the system").locator('[data-id="service:web"]')).to_be_visible()


@pytest.mark.parametrize("held_path", [*INSTANCES_PARTS, "services/web/pods", "services/web/health"])
def test_instances_shows_the_other_parts_without_one_response(session, held_path):
    hold_back(session.page, held_path)
    page = session.open(INSTANCES)

    for path, find_part in INSTANCES_PARTS.items():
        expect(find_part(page)).to_have_count(int(path != held_path))


@pytest.mark.parametrize(("path", "text"), [("/services", "web"), ("/services/web?view=operations", "100%|0%")])
def test_lists_do_not_wait_for_queues(session, path, text):
    hold_back(session.page, "queues")
    # No time limit can end the wait instead.
    session.page.add_init_script("const set = setTimeout; setTimeout = (run, ms) => ms > 1000 ? 0 : set(run, ms);")

    expect(session.open(path).locator("main tbody tr")).to_contain_text([re.compile(text)])


def test_instances_requests_its_own_data_first_and_none_for_other_tabs(session):
    paths = []
    session.page.on("request", lambda request: paths.append(urlsplit(request.url).path.removeprefix("/api/v1/")))
    page = session.open(INSTANCES)
    expect(INSTANCES_PARTS["metrics"](page)).to_be_visible()
    wait_until_loaded(page)

    queries = [path for path in paths if path[0] != "/" and path not in ("alerts/summary", "me", "environments")]
    assert set(queries[:3]) == {"attributes", "metrics", "services/web/pods"}
    assert "alerts" not in queries


def test_placeholders_are_not_animated(session):
    session.page.emulate_media(reduced_motion="no-preference")
    hold_back(session.page, "services")
    page = session.open("/services")

    expect(page.locator(".placeholder").first).to_be_visible()
    assert page.evaluate("document.getAnimations().filter((animation) => animation.animationName).length") == 0
