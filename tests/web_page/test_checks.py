"""The pages Checks and Network, and what other pages show of checks. The local agent runs the checks."""

from __future__ import annotations

import re
import socket
import time

import pytest
from playwright.sync_api import expect

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import running_server
from tests.support.dns_server import dns_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import fits, violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

BROKEN = "<b>cart?#% " + "x" * 100
CHECKS = """
defaults: {{interval: 3s, service: cart}}
checks:
  "{broken}": {{http: "{url}/broken"}}
  remote: {{http: "{url}", locations: [far away]}}
"""


@pytest.fixture(scope="module")
def target():
    with http_recipient() as recipient:
        recipient.respond = lambda request: (500, "broken") if request.path == "/broken" else (200, "ok")
        yield recipient


@pytest.fixture(scope="module")
def server(tmp_path_factory, target):
    """Start a server with a check that is down, and one in a location without agents."""
    directory = tmp_path_factory.mktemp("checks")
    (directory / "checks.yaml").write_text(CHECKS.format(broken=BROKEN, url=target.url))
    options = (f"--checks-file={directory / 'checks.yaml'}", *NO_SELF_TELEMETRY)
    with running_server("up", directory / "data", *options) as server:
        eventually(lambda: server.get_json("/api/v1/checks", state="down")["checks"])
        yield server


@pytest.fixture
def session(server, browser):
    """Open a page in which axe can run."""
    with browser.new_context(reduced_motion="reduce", bypass_csp=True) as context:
        session = BrowserSession(context.new_page(), server.url)
        yield session
    assert session.problems == []


def check_row(page, name):
    return page.get_by_role("row").filter(has=page.get_by_role("link", name=name, exact=True))


def test_check_is_created_changed_paused_and_deleted(session, server, target):
    page = session.open("/checks")
    dialog, panel = page.get_by_role("dialog"), page.get_by_role("complementary")
    page.get_by_role("button", name="New check").click()
    dialog.get_by_label("URL or address").fill(target.url)
    dialog.get_by_label("Name", exact=True).fill("remote")
    dialog.get_by_label("Interval").fill("0s")
    page.keyboard.press("Enter")
    expect(dialog.get_by_label("Name", exact=True)).to_have_accessible_description(re.compile("already a check"))

    dialog.get_by_label("Name", exact=True).fill("shop")
    page.keyboard.press("Enter")
    expect(dialog.get_by_label("Interval")).to_have_accessible_description("it must be from 1s to 1d")
    expect(dialog.get_by_label("Interval")).to_be_focused()
    assert violations(page) == []

    dialog.get_by_label("Interval").fill("2s")
    dialog.get_by_role("button", name="Test now").click()
    expect(dialog.get_by_role("status")).to_contain_text("up Status 200")

    lists = re.compile(r"/v1/checks\?")
    page.route(lists, lambda route: route.abort())
    dialog.get_by_role("button", name="Create").click()
    expect(panel).to_contain_text("Waiting for the first result")
    page.unroute(lists)
    expect(check_row(page, "shop").locator(".state-label")).to_have_text("up")

    panel.get_by_role("button", name="Pause").click()
    expect(check_row(page, "shop").locator(".state-label")).to_have_text("paused")
    panel.get_by_role("button", name="Edit").click()
    dialog.get_by_text("Expectations and more").click()
    dialog.get_by_label("Response contains").fill("ok")
    dialog.get_by_role("button", name="Save").click()
    expect(dialog).to_have_count(0)
    definition = server.get_json("/api/v1/checks/shop/definition")["definition"]
    assert definition == {"http": target.url, "interval": "2s", "paused": True, "expect": {"body": "ok"}}

    panel.get_by_role("button", name="Resume").click()
    expect(panel.get_by_role("button", name="Pause")).to_be_visible()
    panel.get_by_role("button", name="Delete").click()
    dialog.get_by_role("button", name="Delete").click()
    expect(panel).to_have_count(0)
    expect(check_row(page, "shop")).to_have_count(0)


def test_dns_check_is_tested_in_the_form(session):
    page = session.open("/checks")
    dialog = page.get_by_role("dialog")
    page.get_by_role("button", name="New check").click()
    dialog.get_by_label("URL or address").fill("shop.example")
    dialog.get_by_label("Type", exact=True).select_option(label="DNS")
    dialog.get_by_label("Record type").select_option("MX")
    dialog.get_by_label("Expected records").fill("10 a.example\n20 b.example")
    with dns_server({("shop.example", "MX"): ["10 a.example"]}) as name_server:
        dialog.get_by_label("DNS server").fill(name_server.address)
        dialog.get_by_role("button", name="Test now").click()
        expect(dialog.get_by_role("status")).to_contain_text("down the MX records of shop.example are '10 a.example.'")


def test_steps_are_added_and_removed_and_keep_their_secrets(session, server, target):
    page = session.open("/checks")
    dialog, panel = page.get_by_role("dialog"), page.get_by_role("complementary")
    first, second = (dialog.get_by_role("group", name=f"Step {number}") for number in (1, 2))
    page.get_by_role("button", name="New check").click()
    dialog.get_by_label("URL or address").fill(target.url)
    dialog.get_by_label("Name", exact=True).fill("journey")
    dialog.get_by_role("button", name="Add step").click()
    dialog.get_by_role("button", name="Add step").click()
    second.get_by_label("Path or URL").fill("/${word}")
    second.get_by_label("Request body").fill("secret")
    dialog.get_by_role("button", name="Create").click()
    expect(second.get_by_label("Path or URL")).to_have_accessible_description("no earlier step extracts word")
    assert violations(page) == []

    first.get_by_label("Values for later steps").fill("word: regex o.")
    dialog.get_by_role("button", name="Create").click()
    panel.get_by_role("button", name="Edit").click()
    expect(second.get_by_label("Request body")).to_have_value("***")
    second.get_by_label("Path or URL").fill("/broken")
    first.get_by_role("button", name="Remove step").click()
    dialog.get_by_role("button", name="Test now").click()
    expect(dialog.get_by_role("status")).to_contain_text("down step 'step 2': the status is 500")

    page.keyboard.press("Escape")
    panel.get_by_role("button", name="Delete").click()
    dialog.get_by_role("button", name="Delete").click()
    expect(panel).to_have_count(0)


def test_alert_and_service_lead_to_check_and_trace(session, server):
    def incidents():
        alerts = server.get_json("/api/v1/alerts")["alerts"]
        return [alert["incident"] for alert in alerts if alert["labels"].get("check_name") == BROKEN]

    page = session.open(f"/incidents/{eventually(lambda: next(filter(None, incidents()), None))}")
    alert = page.get_by_role("listitem").filter(has_text=BROKEN).filter(has_text="Open trace").first
    expect(alert.get_by_role("link", name="Open trace")).to_have_attribute("href", re.compile(r"^/traces/\w{32}$"))
    alert.get_by_role("link", name="Open check").click()
    panel = page.get_by_role("complementary")
    expect(panel.get_by_role("heading", name=BROKEN)).to_be_visible()
    expect(panel.get_by_role("button", name="Edit")).to_be_disabled()
    expect(panel.get_by_role("button", name="Edit")).to_have_accessible_description(re.compile("checks file"))
    failure = panel.get_by_role("list", name="Failures").get_by_role("listitem").filter(has_text="500").first
    expect(failure).to_be_visible()
    assert violations(page) == []

    page.set_viewport_size({"width": 390, "height": 844})
    eventually(lambda: fits(page, 390))
    panel.get_by_role("link", name="cart", exact=True).click()
    health = page.get_by_role("region", name="Health")
    expect(health).to_contain_text("failing")
    health.get_by_role("link", name=BROKEN).click()

    failure.get_by_role("link", name="Trace").click()
    expect(page.get_by_role("treegrid")).to_be_visible()


def test_check_without_agent_shows_command_and_proxied_client_only_reads(session, server):
    session.page.set_extra_http_headers({"X-Forwarded-For": "127.0.0.2"})
    page = session.open("/checks?check=remote")

    expect(page.locator("pre")).to_have_text(f"spanhouse-agent --collector {server.http_url} --location 'far away'")
    expect(page.get_by_role("button", name="New check")).to_be_disabled()
    expect(page.get_by_role("main")).to_contain_text("You can only read")

    page.keyboard.press("Escape")
    expect(page.get_by_role("link", name="remote", exact=True)).to_be_focused()


def test_long_list_draws_few_rows_and_can_be_filtered(session, server):
    listed = server.get_json("/api/v1/checks", search="remote")
    listed["checks"] = [listed["checks"][0] | {"name": f"check-{number}"} for number in range(1000)]
    session.page.route(re.compile(r"/v1/checks\?"), lambda route: route.fulfill(json=listed))
    page = session.open("/checks")

    expect(page.get_by_role("table")).to_have_attribute("aria-rowcount", "1001")
    assert page.get_by_role("row").count() < 100
    page.get_by_label("Search checks").fill("CHECK-999 http")
    expect(page.get_by_role("table").get_by_role("link")).to_have_text(["check-999"])


def test_host_shows_its_forecast_and_is_removed(session, server):
    now = time.time_ns()
    uptime = gauge("spanhouse.agent.uptime", number(1.0, at=now - 100 * 10**9))
    labels = {"instance": "db/1", "resource": "disk", "mountpoint": "/data"}
    forecast = gauge("host_seconds_until_full", number(6.2 * 86_400, labels, at=now))
    usage = gauge("system.filesystem.utilization", number(0.7, {"mountpoint": "/data"}, at=now - 100 * 10**9))
    metrics = metrics_request({"spanhouse-agent": [uptime, forecast, usage]}, resource={"service.instance.id": "db/1"})
    server.export(metrics, "filling")
    server.export(request({"shop": [span(kind=SERVER, start=now)]}), "filling")
    eventually(lambda: server.get_json("/api/v1/services", "filling")["services"])
    eventually(lambda: server.get_json("/api/v1/nodes", "filling", full_within="7d")["nodes"])
    page = session.open("/?tenant=filling")

    forecasts = page.get_by_role("region", name="Forecasts")
    expect(forecasts).to_have_text("db/1: Disk /data full in 6 days")
    forecasts.get_by_role("link").click()
    expect(page.get_by_role("table", name="Hosts")).to_contain_text("Disk /data full in 6 days")
    with page.expect_response(re.compile("/metrics/query_range")) as growth:
        page.get_by_role("link", name="Show the growth").click()
    (series,) = growth.value.json()["series"]
    assert {point["value"] for point in series["points"]} - {None} == {0.7}
    page.go_back()
    page.get_by_role("button", name="Remove host").click()
    page.get_by_role("dialog").get_by_role("button", name="Remove", exact=True).click()
    expect(page.get_by_text("No hosts yet")).to_be_visible()


def test_standby_names_the_primary_and_can_take_over(session, server):
    reason, requests = "b is a standby; make changes on the primary, a", []
    summary = server.get_json("/api/v1/alerts/summary") | {"read_only_because": reason}
    status = {"url": "https://eu", "reachable": True, "voting": True, "version": "3.12"}
    members = [{"name": "a", "role": "primary", **status}, {"name": "b", "role": "standby", **status}]
    group = {"state": "standby", "member": "b", "primary": "a", "majority": 2, "members": members}

    def answer(route):
        requests.append(route.request.post_data_json)
        route.fulfill(json=group)

    session.page.route("**/api/v1/primary*", answer)
    session.page.route("**/api/v1/alerts/summary*", lambda route: route.fulfill(json=summary))
    page = session.open("/checks")

    expect(page.get_by_text(f"Changes cannot be saved here: {reason}.")).to_be_visible()
    page.get_by_role("link", name="Show the instances").click()
    expect(page.get_by_role("region", name="Instances")).to_contain_text("configuration 3.12")
    page.get_by_role("button", name="Hand over to b").click()
    page.get_by_role("dialog").get_by_role("button", name="Hand over").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert [body for body in requests if body] == [{"to": "b"}]


def test_heartbeat_in_a_group_asks_for_reports_to_each_instance(session, server):
    listed = server.get_json("/api/v1/checks", search="remote")
    listed["checks"][0]["type"], listed["meta"]["primary"] = "heartbeat", "a"
    session.page.route(re.compile(r"/v1/checks\?"), lambda route: route.fulfill(json=listed))
    page = session.open("/checks?check=remote")

    expect(page.get_by_role("complementary")).to_contain_text("Report to each instance of the failover group")


def test_network_shows_node_groups_and_missing_primary(session, server):
    eventually(lambda: server.get_json("/api/v1/fleet")["groups"])
    member = {"name": "us-1", "url": "https://us", "role": "unknown", "reachable": False, "error": "timed out"}
    group = {"state": "no primary", "primary": None, "since": str(time.time_ns()), "majority": 2, "members": [member]}
    session.page.route("**/api/v1/primary*", lambda route: route.fulfill(json=group))
    page = session.open("/network")

    expect(page.get_by_role("region", name="Instances")).to_contain_text(re.compile("no primary.*us-1.*timed out"))
    page.get_by_role("article", name="No region").get_by_role("link", name="Show 1 host").click()
    page.get_by_role("table", name="Hosts").get_by_role("link", name=socket.gethostname()).click()
    expect(page.get_by_role("complementary")).to_contain_text("No other agent checks this host")
    wait_until_loaded(page)
    assert violations(page) == []

    page.set_viewport_size({"width": 390, "height": 844})
    page.keyboard.press("Escape")
    expect(page.get_by_role("table", name="Hosts")).to_be_visible()
    assert fits(page, 390)


def test_map_shows_hosts_and_results_by_location(session, server):
    eventually(lambda: server.get_json("/api/v1/nodes")["nodes"])
    (agent,) = server.get_json("/api/v1/nodes")["nodes"]
    page = session.open("/network")
    expect(page.get_by_role("table", name="Hosts")).to_be_visible()
    wait_until_loaded(page)
    expect(page.get_by_role("region", name="Hosts by location")).to_have_count(0)

    sites = [
        {"location": "<b>sydney", "latitude": -33.9, "longitude": 151.2, "status": "down", "statuses": {"down": 2}},
        {"location": agent["location"], "latitude": 52.5, "longitude": 13.4, "status": "healthy"},
        {"location": "potsdam", "latitude": 52.4, "longitude": 13.1, "status": "healthy"},
    ]
    answer = {"locations": [{"statuses": {"healthy": 1}} | site for site in sites], "meta": {"truncated": False}}
    page.route("**/api/v1/locations*", lambda route: route.fulfill(json=answer))
    session.open("/network")
    places = page.get_by_role("region", name="Hosts by location").get_by_role("listitem")
    expect(places).to_have_text(["<b>sydney2 down", f"{agent['location']}1 healthy", "potsdam1 healthy"])
    assert violations(page) == []
    places.get_by_role("link", name="potsdam").click()
    expect(page.get_by_label("Search hosts")).to_have_value("potsdam")

    page.set_viewport_size({"width": 390, "height": 844})
    session.open("/checks?state=down")
    places = page.get_by_role("region", name="Checks by location").get_by_role("listitem")
    expect(places).to_have_text([f"{agent['location']}1 down"])
    assert fits(page, 390)
