"""The overview, the pages of incidents, and what other pages show of alerts."""

from __future__ import annotations

import json
import re
import time
from datetime import UTC, datetime
from urllib.parse import quote, urlencode, urlsplit

import pytest
from playwright.sync_api import expect
from spanhouse_query.explain.answer import Evidence

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF, exception_event
from tests.web_page.page_checks import choose, fits, open_status, violations
from tests.web_page.servers import NO_SELF_TELEMETRY
from tests.web_page.user import Device, User

pytestmark = pytest.mark.slow

SUMMARY = "**/api/v1/alerts/summary*"
ANNOTATIONS = {"summary": "<b>down</b> " + "x" * 200, "runbook": "https://example.org/cart, not javascript:alert(1)"}
RULES = [
    {
        "alert": "CartDown",
        "expr": "vector(3) > 2",
        "labels": {"service": "cart", "severity": "critical"},
        "annotations": ANNOTATIONS,
    },
    {"alert": "Patient", "expr": "vector(1)", "for": "1w"},
]
BROKEN_WORDS = """heading => [...heading.querySelector("bdi").childNodes].flatMap(node =>
    [...node.textContent.matchAll(/\\w+/g)].filter(({0: word, index}) => {
        const range = new Range();
        range.setStart(node, index);
        range.setEnd(node, index + word.length);
        return range.getClientRects().length > 1;
    }).map(([word]) => word))"""
SETTINGS = {
    "baselines": [{"name": "backlog", "expr": "sum(queue_size_ratio)"}],
}


@pytest.fixture(scope="module")
def webhook():
    with http_recipient() as recipient:
        recipient.respond = lambda request: (410, "no such hook") if request.path == "/team" else (200, "ok")
        yield recipient


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("alerts")


@pytest.fixture(scope="module")
def server(directory, webhook):
    """Start a server with an incident of cart, whose notification the receiver `team` refuses."""
    path = write_files(directory, webhook.url, rules=RULES, **SETTINGS)
    with running_server("up", directory / "data", f"--alerting-file={path}", *NO_SELF_TELEMETRY) as server:
        call_cart(server)
        eventually(lambda: b'"cart"' in server.get("/api/v1/service-map")[1])
        eventually(lambda: server.get_json("/api/v1/alerts/summary")["failing_receivers"])
        yield server


def call_cart(server):
    root = span("GET /", kind=SERVER)
    call = span("GET", kind=CLIENT, parent=root)
    server.export(request({"web": [root, call], "cart": [span("GET", kind=SERVER, parent=call)]}))


def cart_incident(page):
    return page.get_by_role("article").filter(has_text="<b>down</b>")


def find_incident(server, service):
    incidents = server.get_json("/api/v1/incidents")["incidents"]
    return next((incident for incident in incidents if incident["services"] == [service]), None)


def open_incident(session, server, service="cart"):
    return session.open(f"/incidents/{eventually(lambda: find_incident(server, service))['id']}")


def post_json(server, path, body):
    assert server.post(path, json.dumps(body).encode(), {"Content-Type": "application/json"}, "http")[0] == 200


def post_alerts(server, *names, **fields):
    alerts = [{"labels": {"alertname": name, "service": name.lower()}, **fields} for name in names]
    post_json(server, "/alertmanager/api/v2/alerts", alerts)


def critical_badge(page):
    return page.get_by_role("navigation").get_by_role("img", name="highest severity critical")


def test_pages_show_warnings_recovery_and_earlier_incidents(session, server):
    group = server.get_json("/api/v1/alerts/rules", search="CartDown")["groups"][0]["key"]
    problems = {"configuration_warnings": ["*.yml matches no file"], "groups_behind": [group]}
    summary = server.get_json("/api/v1/alerts/summary") | problems
    incident = find_incident(server, "cart")
    began = int(incident["started"]) - 170 * SECOND
    incident |= {"recovering": True, "began": str(began), "repaired": str(began + 118 * SECOND)}
    details = server.get_json(f"/api/v1/incidents/{incident['id']}")
    details |= {"incident": incident, "earlier": [incident | {"id": "before"}]}
    details["alerts"][0]["incident"] = "next"
    session.page.route(SUMMARY, lambda route: route.fulfill(json=summary))
    session.page.route("**/api/v1/incidents/*", lambda route: route.fulfill(json=details))

    page = session.open("/incidents")
    expect(page.get_by_role("main")).to_contain_text("*.yml matches no file")
    expect(page.get_by_role("main")).to_contain_text(re.compile(r"1 rule group is up to \d+ s behind"))
    cart_incident(page).click(position={"x": 5, "y": 5})

    expect(page.get_by_text("Recovering")).to_be_visible()
    expect(page.locator(".incident-heading")).to_contain_text("Lasted 2 min")
    expect(page.locator(".incident-heading .severity-critical")).to_have_count(0)
    expect(page.get_by_role("link", name="Moved to another incident")).to_have_attribute("href", "/incidents/next")
    expect(page.locator('a[href="/incidents/before"]')).to_be_visible()


def test_preview_of_a_silence_tells_alerts_apart(session, server):
    (alert,) = server.get_json("/api/v1/alerts", filter="alertname=CartDown")["alerts"]
    checks = [alert | {"name": "CheckDown", "nodes": [], "labels": {"check_name": name}} for name in ("api", "shop")]
    session.page.route("**/api/v1/alerts?*", lambda route: route.fulfill(json={"alerts": [*checks, alert, alert]}))

    page = session.open("/#/silences/new?filter=" + quote('{severity="critical"}'))

    expect(page.get_by_role("dialog")).to_contain_text("CheckDown of api, CheckDown of shop, CartDown of cart (2)")


def test_failed_span_of_an_incident_is_two_clicks_from_the_start_page(session, server):
    spans = {"gateway": [], "ledger": []}
    for age, fails in [(1800, False), (30, True)] * 25:
        options = {"start": time.time_ns() - age * SECOND, "error": fails}
        root = span("POST /pay", kind=SERVER, **options)
        call = span("POST", kind=CLIENT, parent=root, **options)
        booking = span("POST /bookings", kind=SERVER, parent=call, **options)
        booking.events.extend([exception_event("PoolTimeout", "no connection")] if fails else [])
        spans["gateway"] += [root, call]
        spans["ledger"].append(booking)
    server.export(request(spans))
    eventually(lambda: b'"ledger"' in server.get("/api/v1/service-map")[1])
    post_alerts(server, "Gateway")
    eventually(lambda: (find_incident(server, "gateway") or {}).get("title") == "ledger fails, and with it gateway")
    session.page.set_viewport_size({"width": 390, "height": 844})
    page = session.open("/")
    user = User(page, Device(390, 844, "mouse", "light"))

    user.read(page.get_by_text("25 of 25 failed traces began to fail at ledger."))
    user.select(page.get_by_role("link", name="ledger fails, and with it gateway"))
    user.read(page.get_by_text("ledger fails with PoolTimeout. 25 of 25 failed traces began to fail at ledger."))
    user.read(page.get_by_role("group", name="Affected part of the map").locator('[data-id="service:ledger"]'))
    expect(page.get_by_role("table", name="Example traces").get_by_role("link")).to_have_count(3)
    user.read(page.get_by_role("table", name="Example traces").get_by_text("PoolTimeout: no connection").first)
    user.select(page.get_by_role("link", name="Open example trace"))

    user.read(page.get_by_role("complementary").get_by_role("heading", name="POST /bookings"))
    assert user.clicks == 2
    post_alerts(server, "Gateway", endsAt=datetime.now(UTC).isoformat())


def test_example_traces_without_an_exception_say_what_has_failed(session, server):
    described, unexplained, caller = (span("GET /rates", kind=SERVER, error=True) for _ in range(3))
    described.status.message = "no rate for CHF"
    call = span("GET", kind=CLIENT, parent=caller, error=True, attributes={"http.response.status_code": 503})
    server.export(request({"rates": [described, unexplained, caller, call]}))
    eventually(lambda: len(server.get_json("/api/v1/traces", q="service = rates")["traces"]) == 3)
    post_alerts(server, "Rates")

    table = open_incident(session, server, "rates").get_by_role("table", name="Example traces")

    for text in ("no rate for CHF", "Failed without a message", "Began in rates · GET: HTTP 503"):
        expect(table.get_by_text(text)).to_be_visible()
    post_alerts(server, "Rates", endsAt=datetime.now(UTC).isoformat())


def test_title_on_a_phone_breaks_between_the_parts_of_a_name(session, server):
    title = "oteldemo.ProductCatalogService/GetProductRecommendations fails"
    incident = find_incident(server, "cart") | {"title": title}
    details = server.get_json(f"/api/v1/incidents/{incident['id']}") | {"incident": incident}
    incidents = server.get_json("/api/v1/incidents") | {"incidents": [incident]}
    session.page.route("**/api/v1/incidents/*", lambda route: route.fulfill(json=details))
    session.page.route(re.compile(r"/api/v1/incidents(\?|$)"), lambda route: route.fulfill(json=incidents))
    session.page.set_viewport_size({"width": 390, "height": 844})

    for path in ("/incidents", f"/incidents/{incident['id']}"):
        heading = session.open(path).get_by_role("heading", name=title)
        assert heading.evaluate(BROKEN_WORDS) == []


def test_overview_charts_the_rule_of_an_incident_whose_service_has_not_changed(session):
    incident = cart_incident(session.open("/"))

    expect(incident.get_by_role("img", name="3 to 3")).to_be_visible()
    expect(incident).not_to_contain_text("p95")


def test_open_overview_reloads_only_the_list_of_services_for_new_data(session, server):
    session.page.clock.install()
    page, paths = session.open("/"), set()
    expect(page.get_by_role("region", name="Recent changes")).to_be_visible()
    expect(cart_incident(page).locator(".sparkline")).to_be_visible()
    expect(page.get_by_role("group", name="Map of the system")).to_be_visible()
    wait_until_loaded(page)
    page.on("request", lambda request: paths.add(urlsplit(request.url).path.removeprefix("/api/v1/")))

    for _ in range(2):
        with page.expect_response("**/api/v1/services?*"):
            call_cart(server)
            page.clock.fast_forward(8000)

    # The others are answered from memory.
    assert paths - {"alerts/summary", "incidents", "me", "receivers"} == {"services"}


def test_services_and_map_lead_to_the_incident(session, server):
    call_cart(server)  # The map of an open incident shows only the last minutes.
    page = session.open("/services")
    expect(critical_badge(page)).to_be_visible()
    expect(page.get_by_role("navigation").get_by_role("img", name="delivery to 1 receiver fails")).to_be_visible()

    page.get_by_role("row").filter(has_text="cart").get_by_role("link", name="critical alert").click()
    cart_incident(page).get_by_role("link").click()
    nodes = page.get_by_role("group", name="Affected part of the map")
    expect(nodes.locator('[data-id="service:web"]')).to_be_visible()
    nodes.locator('[data-id="service:cart"]').click()
    expect(page.locator('.canvas [data-id="service:cart"]')).to_have_attribute("aria-pressed", "true")
    page.get_by_role("main").get_by_role("link", name="<b>down</b>").click()

    expect(page.get_by_role("list", name="Timeline")).to_contain_text(re.compile(r"<b>down</b> x+.* \(cart\)"))


def test_rule_from_a_file_is_read_only_and_names_its_file(session):
    page = session.open("/rules")
    rows = page.get_by_role("table", name="Rules", exact=True).locator("tbody tr")
    expect(rows.nth(0)).to_contain_text(re.compile(r"Firing.*CartDown.*3 / 2.*team.*rules\.yaml"))
    expect(rows.nth(1)).to_contain_text(re.compile("Pending.*Patient"))
    expect(rows.nth(0).get_by_role("switch")).to_have_count(0)

    page.get_by_role("button", name="CartDown").click()

    expect(page.get_by_role("dialog")).to_contain_text(re.compile(r"read-only\. Change it in /.*rules\.yaml"))
    expect(page.get_by_role("dialog")).to_contain_text("Would have fired once")


def test_service_marks_its_alert_and_the_incident_charts_its_rule(session):
    page = session.open("/services/cart")
    wait_until_loaded(page)
    plot = page.get_by_role("region", name="Over time").locator(".u-over").first
    plot.hover(position={"x": plot.bounding_box()["width"] - 1, "y": 40})
    expect(plot.locator(".chart-tooltip")).to_contain_text("CartDown (critical)")

    page.get_by_role("link", name="Alerts", exact=True).click()
    expect(page.get_by_role("region", name="Alerts in this time range")).to_contain_text("<b>down</b>")
    cart_incident(page).get_by_role("link").click()

    expect(page.get_by_role("figure", name="CartDown")).to_contain_text("3 latest")
    page.get_by_role("button", name="Errors").click()
    expect(page.get_by_role("figure", name="Error rate of cart")).to_be_visible()


def test_metric_with_a_baseline_shows_the_expected_range(session, server):
    times = [time.time_ns() - minutes * 60 * 10**9 for minutes in range(0, 60, 2)]
    values = {"queue.size": 5.0, "backlog:low": 2.0, "backlog:high": 9.0}
    # Recorded series have no service.
    metrics = [gauge(name, *(number(value, {}, at=at) for at in times)) for name, value in values.items()]
    export = metrics_request({"cart": metrics})
    export.resource_metrics[0].resource.attributes[0].key = "service.namespace"
    assert server.post("/v1/metrics", export.SerializeToString(), PROTOBUF)[0] == 200

    page = session.open("/metric?name=queue.size")
    choose(page, "Menu of Baseline backlog", "Show as table")

    expect(page.get_by_role("cell", name="5 (expected 2 to 9)").first).to_be_visible()


def test_links_open_their_views_and_text_stays_text(session, webhook):
    alert = webhook.requests[0].json["alerts"][0]
    page = session.open(f"/incidents/{alert['labels']['incident']}")
    expect(page.get_by_role("heading", name="<b>down</b>")).to_be_visible()
    expect(page.locator("main a[target]")).to_have_text(["https://example.org/cart"])

    session.open("/alerts")
    pending = page.get_by_role("region", name="Pending alerts")
    pending.get_by_text("1 pending alert").click()
    expect(pending.get_by_text("Patient", exact=True).first).to_be_visible()

    page.goto(alert["generatorURL"])
    expect(page.get_by_role("main").locator("tbody tr")).to_have_text([re.compile("CartDown")])

    session.open("/#/silences/new?filter=" + quote('{service="cart"}'))
    expect(page.get_by_label("Labels")).to_have_value('{service="cart"}')
    expect(page.get_by_role("dialog")).to_contain_text("Matches 1 alert: CartDown of cart")


def test_incident_is_acknowledged_with_one_click_that_can_be_undone(session, server):
    page = session.open("/")
    expect(critical_badge(page)).to_be_visible()

    cart_incident(page).get_by_role("button", name="Acknowledge").click()
    expect(cart_incident(page)).to_contain_text("Acknowledged")
    expect(critical_badge(page)).to_have_count(0)
    assert find_incident(server, "cart")["status"] == "acknowledged"

    page.get_by_role("button", name="Undo").click()
    expect(critical_badge(page)).to_be_visible()
    assert find_incident(server, "cart")["status"] == "firing"


def test_incident_is_acknowledged_with_the_keyboard_and_a_comment(session):
    page = session.open("/status")
    wait_until_loaded(page)
    page.keyboard.type("ga")
    expect(cart_incident(page)).to_be_visible()
    page.keyboard.press("j")
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name="Silence", exact=True)).to_be_visible()
    page.get_by_role("button", name="Page menu").press("Enter")
    expect(page.get_by_role("button", name="Merge")).to_be_visible()
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.get_by_label("Comment")).to_be_focused()
    page.keyboard.type("rolling back")
    page.keyboard.press("Tab")
    page.keyboard.type("Ada\n")

    expect(page.get_by_role("main")).to_contain_text(re.compile("by Ada until .*: rolling back"))
    page.get_by_role("button", name="Unacknowledge").press("Enter")
    expect(page.get_by_role("button", name="Acknowledge", exact=True)).to_be_focused()


def test_silenced_incident_is_grey_until_it_is_unsilenced(session, server):
    page = open_incident(session, server)
    page.get_by_role("button", name="Silence", exact=True).click()
    labels = page.get_by_label("Labels")
    matchers = labels.input_value()
    for text, reason in (("cart", "Write conditions on labels"), ('service=""', "must not match the empty string")):
        labels.fill(text)
        labels.press("Enter")
        expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text(reason)
    labels.fill(matchers)
    labels.press("Enter")
    expect(page.get_by_text("Silenced until")).to_be_visible()
    expect(critical_badge(page)).to_have_count(0)

    session.open("/incidents?view=silences")
    silences = page.get_by_role("list", name="Silences").get_by_role("listitem")
    expect(silences).to_contain_text(re.compile("^<b>down</b>.*matches CartDown of cart"))
    page.get_by_role("navigation", name="View").get_by_role("link", name="Incidents").click()
    expect(cart_incident(page)).to_contain_text("Silenced until")
    expect(cart_incident(page).locator(".severity-critical")).to_have_count(0)
    cart_incident(page).get_by_role("button", name="Unsilence").click()

    expect(critical_badge(page)).to_be_visible()
    assert server.get_json("/alertmanager/api/v2/silences")[0]["status"]["state"] == "expired"


def test_incidents_are_merged_split_and_analyzed_again(session, server):
    post_alerts(server, "Printer")
    eventually(lambda: find_incident(server, "printer"))
    post_alerts(server, "Scanner")
    page = open_incident(session, server, "printer")
    timeline, dialog = page.get_by_role("list", name="Timeline"), page.get_by_role("dialog")
    choose(page, "Page menu", "Merge")
    page.get_by_label("Scanner on scanner").check()
    dialog.get_by_role("button", name="Merge").click()
    expect(timeline).to_contain_text("Merged with")

    choose(page, "Page menu", "Split")
    page.get_by_label("Printer of printer").check()
    page.get_by_label("Scanner of scanner").check()
    dialog.get_by_role("button", name="Split").click()
    expect(dialog.get_by_role("alert")).to_contain_text("at least one alert must remain")
    page.get_by_label("Printer of printer").uncheck()
    dialog.get_by_role("button", name="Split").click()
    expect(timeline).to_contain_text("Scanner of scanner moved to")

    page.get_by_role("button", name="Analyze again").click()
    expect(timeline).to_contain_text("New analysis requested")
    expect(page.get_by_role("region", name="Cause")).to_contain_text("Analyzed just now")
    post_alerts(server, "Printer", "Scanner", endsAt=datetime.now(UTC).isoformat())


def test_old_incident_shows_its_times_and_shared_alerts_and_links_to_its_explanation(session, server):
    details = server.get_json(f"/api/v1/incidents/{find_incident(server, 'cart')['id']}")
    incident = details["incident"]
    ranges = {"from": "3000000", "to": "4000000", "baseline_from": "1000000", "baseline_to": "2000000"}
    incident["started"] = str(time.time_ns() - 7200 * SECOND)
    incident["began"] = str(time.time_ns() - 7800 * SECOND)
    details["shared_alerts"] = [details["alerts"][0] | {"annotations": {"summary": "web suffers too"}}]
    incident["cause"] |= {
        "basis": "latency",
        "headline": "cart is slower.",
        "evidence": [Evidence(type="self", text="<i>cart</i> takes longer.", z=9).model_dump(mode="json")],
        "comparison": ranges | {"service": ["a&b", "cart"]},
    }
    incident["analysis"] |= {"pending": False, "failure": "timed out", "retry": incident["started"]}
    session.page.route("**/api/v1/incidents/*", lambda route: route.fulfill(json=details))

    page = open_incident(session, server)

    cause = page.get_by_role("region", name="Cause")
    expect(page.get_by_text(re.compile("For 2 h 1[01] min · began .+ · fired "))).to_be_visible()
    expect(page.get_by_text("Alerts shared with other incidents")).to_be_visible()
    expect(page.get_by_text("web suffers too")).to_be_visible()
    expect(cause.get_by_role("paragraph").first).to_have_text("cart is slower.")
    expect(cause).to_contain_text("The last analysis timed out. Next attempt at")
    expect(page.get_by_role("region", name="Evidence")).to_contain_text("<i>cart</i> takes longer.")
    expect(page.get_by_role("button", name="Time range: Last 6 hours")).to_be_visible()
    link = cause.get_by_role("link", name="Explain")
    expect(link).to_have_attribute("href", f"/explain?{urlencode(ranges)}&service=a%26b&service=cart")


def test_notifications_show_failures_first(session, server):
    post_json(server, "/api/v1/notifications/test", {"receiver": "backup"})

    page = session.open("/incidents?view=notifications")

    expect(page.get_by_role("alert")).to_contain_text("Delivery to team has been failing")
    notifications = page.get_by_role("list", name="Notifications").get_by_role("listitem")
    expect(notifications.first).to_contain_text(re.compile("failed.*no such hook"))
    expect(notifications.filter(has_text="to backup").first).to_contain_text("delivered")
    expect(page.get_by_text("Alerts are not sent to anyone")).to_have_count(0)


def test_lists_are_loaded_again_only_after_a_change(session, server, directory):
    def replace_rules(text):
        # The server would take a file that is still empty for the deletion of all rules.
        (directory / "draft").write_text(text)
        (directory / "draft").replace(directory / "rules.yaml")

    summary = server.get_json("/api/v1/alerts/summary")
    urls = []
    session.page.on("request", lambda request: urls.append(request.url))
    session.page.route(SUMMARY, lambda route: route.fulfill(json=summary))
    page = session.open("/incidents")
    wait_until_loaded(page)

    summary["configuration_error"] = "rules.yaml: line 3"
    rules = (directory / "rules.yaml").read_text()
    replace_rules("groups: 3")
    expect(page.get_by_role("alert")).to_contain_text("rules.yaml: line 3")
    replace_rules(rules)
    assert sum("/api/v1/incidents?" in url for url in urls) == 1

    page.unroute(SUMMARY)
    alerts = [{"labels": {"alertname": "DiskFull", "instance": "db-1"}}]
    headers = {"Content-Type": "application/json"}
    assert server.post("/alertmanager/api/v2/alerts", json.dumps(alerts).encode(), headers, "http")[0] == 200
    expect(page.get_by_role("article").filter(has_text="DiskFull")).to_be_visible()
    expect(page.get_by_role("alert")).not_to_contain_text("rules.yaml")


def test_failing_webhook_appears_on_an_open_page(session, server, webhook, monkeypatch):
    def send_test():
        headers = {"Content-Type": "application/json"}
        assert server.post("/api/v1/notifications/test", b'{"receiver": "backup"}', headers, "http")[0] == 200

    rail = session.open("/errors").get_by_role("navigation")
    expect(rail.get_by_role("img", name="delivery to 1 receiver fails")).to_be_visible()

    with monkeypatch.context() as patch:
        patch.setattr(webhook, "respond", lambda request: (410, "no such hook"))
        send_test()
    expect(rail.get_by_role("img", name="delivery to 2 receivers fails")).to_be_visible()

    send_test()
    expect(rail.get_by_role("img", name="delivery to 1 receiver fails")).to_be_visible()


def test_client_behind_a_proxy_can_only_read(session):
    session.page.set_extra_http_headers({"X-Forwarded-For": "192.0.2.1"})
    button = session.open("/alerts?node=cart").get_by_role("button", name="Acknowledge", exact=True)

    expect(button).to_be_disabled()
    expect(button).to_have_accessible_description(re.compile("You can only read"))


@pytest.mark.parametrize(
    ("path", "button"),
    [
        ("/", None),
        ("/incidents/{id}", None),
        ("/incidents?view=silences", "New silence"),
        ("/incidents?view=notifications", None),
    ],
)
def test_view_is_accessible_and_fits_a_phone(server, browser, path, button):
    with browser.new_context(reduced_motion="reduce", bypass_csp=True) as context:
        page = BrowserSession(context.new_page(), server.url).open(path.format(**find_incident(server, "cart")))
        if button:
            page.get_by_role("button", name=button, exact=True).click()
            expect(page.get_by_role("dialog")).to_be_visible()
        wait_until_loaded(page)

        assert violations(page) == []
        page.set_viewport_size({"width": 390, "height": 844})
        assert fits(page, 390)


def test_without_alerting_the_page_is_hidden_and_nothing_is_polled(browser, tmp_path):
    with (
        running_server("up", tmp_path / "data", SPANHOUSE_ALERTING="false") as server,
        browser.new_context() as context,
    ):
        session = BrowserSession(context.new_page(), f"http://{server.addresses['http']}")
        urls = []
        session.page.on("request", lambda request: urls.append(request.url))
        session.page.clock.install()
        page = session.open("/alerts")
        expect(page.get_by_text("This page does not exist")).to_be_visible()

        page.clock.run_for(20_000)
        open_status(page)
        expect(page.get_by_text("ready", exact=True)).to_be_visible()

        expect(page.get_by_role("link", name="Incidents")).to_have_count(0)
        expect(page.get_by_role("alert")).to_have_count(0)
        assert (sum("/alerts/summary" in url for url in urls), session.problems) == (1, [])


def test_level_of_an_incident_is_accepted_as_usual(browser, tmp_path):
    now = time.time_ns()
    ages = range(-600 * SECOND, 1800 * SECOND, 2 * SECOND)
    spans = [
        span("GET /", kind=SERVER, start=now - age, duration=SECOND // (2 if age < 600 * SECOND else 20))
        for age in ages
    ]
    with running_server("up", tmp_path / "data", *NO_SELF_TELEMETRY) as server, browser.new_context() as context:
        server.export(request({"cart": spans}))
        page = open_incident(BrowserSession(context.new_page(), f"http://{server.addresses['http']}"), server)
        expect(page.get_by_role("heading", name="GET /").first).to_be_visible()

        choose(page, "Page menu", "Accept as usual")

        expect(page.get_by_text("Accepted as usual")).to_be_visible()
        eventually(lambda: find_incident(server, "cart")["ended"])
        page.reload()
        expect(page.get_by_text("Ended because it was accepted as usual", exact=True)).to_be_visible()


def test_silent_service_is_marked_as_retired(browser, tmp_path):
    now = time.time_ns()
    spans = {
        name: [span("GET /", kind=SERVER, start=now - age * SECOND) for age in range(last_age, 3600, 2)]
        for name, last_age in (("legacy", 420), ("web", -600))
    }
    with running_server("up", tmp_path / "data", *NO_SELF_TELEMETRY) as server, browser.new_context() as context:
        server.export(request(spans))
        session = BrowserSession(context.new_page(), f"http://{server.addresses['http']}")
        expect(session.open("/").get_by_text("Stopped sending spans, and no service calls it")).to_be_visible()
        page = open_incident(session, server, "legacy")
        expect(page.get_by_role("heading", name="legacy").first).to_be_visible()
        expect(page.get_by_label("Cause")).to_contain_text("its spans are lost")

        choose(page, "Page menu", "Mark as retired")

        expect(page.get_by_text("Marked as retired", exact=True)).to_be_visible()
        eventually(lambda: find_incident(server, "legacy")["resolution"] == "retired")
