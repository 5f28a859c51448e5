"""Rules and SLOs are set up in the browser, on a server without rule files. Each test has its own tenant."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest
import yaml
from playwright.sync_api import Locator, Page, expect

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import RunningServer
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import MILLISECOND, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import choose
from tests.web_page.servers import TENANT_WITH_RULES, quiet_server
from tests.web_page.user import Device, User

pytestmark = pytest.mark.slow

DESKTOP = Device(1280, 720, "mouse", "light")


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    """Start a separate server, so that the rules of these tests end with them."""
    with quiet_server(tmp_path_factory.mktemp("rules")) as server:
        yield server


def send_requests(server: RunningServer, tenant: str) -> None:
    """Send 200 requests of catalog from two minutes ago. All take 400 ms, and one fails."""
    start = time.time_ns() - 120 * SECOND
    spans = [span("GET /", kind=SERVER, start=start, duration=400 * MILLISECOND, error=n == 0) for n in range(200)]
    server.export(request({"catalog": spans}), tenant)
    eventually(lambda: server.get_json("/api/v1/services", tenant)["services"])


def pick(user: User, select: Locator, label: str) -> None:
    user.clicks += 2
    select.select_option(label=label)


def enter(user: User, field: Locator, text: str) -> None:
    user.select(field)
    field.fill(text)


def row(page: Page, name: str) -> Locator:
    return page.get_by_role("row").filter(has_text=name)


def test_chart_leads_to_a_rule_that_notifies_a_new_webhook(server: RunningServer, session: BrowserSession) -> None:
    send_requests(server, "charted")
    page = session.open("/services/catalog?tenant=charted")
    user, form = User(page, DESKTOP), page.get_by_role("dialog", name="New rule")
    with http_recipient() as webhook:
        user.select(page.get_by_role("button", name="Menu of Latency").first)
        user.select(page.get_by_role("button", name="Create alert"))
        expect(form.get_by_text("Would not have fired", exact=True)).to_be_visible()
        enter(user, form.get_by_label("Threshold in ms"), "300")
        pick(user, form.get_by_label("Duration"), "any time")
        expect(form.get_by_text("Would have fired once")).to_be_visible()
        user.select(form.get_by_role("button", name="New receiver"))
        receiver_form = page.get_by_role("dialog", name="New receiver")
        enter(user, receiver_form.get_by_label("URL"), webhook.url)
        user.select(receiver_form.get_by_role("button", name="Save"))
        expect(form.get_by_label("Receiver")).to_have_value("webhook")
        user.select(form.get_by_role("button", name="Create"))
        assert user.clicks <= 10

        expect(form).to_be_hidden()
        user.go_to("Alert rules")
        rule = row(page, "p95 latency of catalog is above 300 ms")
        expect(rule).to_contain_text("Firing")
        expect(rule).to_contain_text("webhook")
        (alert,) = eventually(lambda: webhook.requests)[0].json["alerts"]

    assert alert["labels"].items() >= {("service", "catalog"), ("receiver", "webhook"), ("severity", "warning")}
    assert alert["annotations"]["summary"].endswith("above 300ms")


def test_slo_is_created_changed_and_deleted(server: RunningServer, session: BrowserSession) -> None:
    send_requests(server, "objective")
    page = session.open("/services/catalog?tenant=objective")
    user, form = User(page, DESKTOP), page.get_by_role("dialog")
    user.go_to("SLOs")
    user.select(page.get_by_role("button", name="New SLO"))
    expect(form.get_by_text("Exhausted")).to_be_visible()
    enter(user, form.get_by_label("Target"), "99")
    expect(form.get_by_text("Exhausted")).to_be_hidden()
    user.select(form.get_by_role("button", name="Create"))

    assert user.clicks <= 6
    expect(page.get_by_role("heading", level=1)).to_have_text("catalog availability")
    expect(page.locator(".tile").filter(has_text="Error budget")).to_contain_text("50")

    page.get_by_role("button", name="Edit").click()
    form.get_by_label("Good requests", exact=True).select_option("latency")
    form.get_by_label("Latency in ms").fill("100")
    form.get_by_role("button", name="Save").click()
    expect(page.get_by_text("99% of requests succeed within 100 ms over 30 days")).to_be_visible()
    expect(page.get_by_text("Budget exhausted")).to_be_visible()
    page.get_by_role("link", name="View failing traces").click()
    expect(row(page, "GET /").first).to_be_visible()

    page.go_back()
    choose(page, "Page menu", "Delete SLO")
    expect(page.get_by_role("heading", name="No SLOs yet")).to_be_visible()


def test_rule_opens_in_words_again_and_becomes_promql(server: RunningServer, session: BrowserSession) -> None:
    send_requests(server, "edited")
    session.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page = session.open("/rules?tenant=edited&new=1&service=catalog")
    form = page.get_by_role("dialog")
    form.get_by_label("Measure").select_option("p99")
    threshold = form.get_by_label("Threshold in ms")
    expect(threshold).to_have_value("800")
    line = form.locator(".chart-threshold")
    line.hover()
    page.mouse.down()
    page.mouse.move(line.bounding_box()["x"] + 200, line.bounding_box()["y"] + 40, steps=2)
    page.mouse.up()
    expect(threshold).not_to_have_value("800")
    dragged = int(threshold.input_value())
    assert 0 < dragged < 800
    form.get_by_role("button", name="Create").click()

    page.get_by_role("button", name="p99 latency of catalog", exact=True).click()
    expect(form.get_by_label("Measure")).to_have_value("p99")
    expect(threshold).to_have_value(str(dragged))
    form.get_by_role("button", name="Copy as YAML").click()
    expect(form.get_by_text("Copied")).to_be_visible()
    (rule,) = yaml.safe_load(page.evaluate("navigator.clipboard.readText()"))["groups"][0]["rules"]
    assert rule["expr"].endswith(f"> {dragged / 1000}")
    form.get_by_role("button", name="Edit as PromQL").click()
    query = form.get_by_label("Query")
    assert query.input_value() in rule["expr"]
    query.fill("vector(")
    expect(form.get_by_role("alert")).to_contain_text("query: ")
    query.fill("vector(7)")
    form.get_by_label("Name").fill("Seven")
    form.get_by_role("button", name="Save").click()

    expect(row(page, "p99 latency")).to_have_count(0)
    choose(page, "Actions for Seven", "Delete")
    expect(row(page, "Seven")).to_have_count(0)
    page.get_by_role("button", name="Undo").click()
    expect(row(page, "Seven")).to_contain_text(f"vector(7) is above {dragged} ms for 5 min")


def test_chart_of_a_metric_becomes_a_query(server: RunningServer, session: BrowserSession) -> None:
    point = number(3e6, at=time.time_ns() - 120 * SECOND)
    server.export(metrics_request({"cart": [gauge("queue.size", point, unit="By")]}), "measured")
    eventually(lambda: server.get_json("/api/v1/metrics", "measured")["metrics"])
    page = session.open("/metric?tenant=measured&name=queue.size")

    choose(page, "Menu of", "Create alert")

    expect(page.get_by_label("Query")).to_have_value("avg by (service_name) (avg_over_time(queue_size_bytes[5m]))")
    expect(page.get_by_label("Threshold in MB")).to_have_value("6")


def test_builtin_rule_gets_another_threshold_and_is_switched_off(session: BrowserSession) -> None:
    page = session.open(f"/rules?tenant={TENANT_WITH_RULES}")
    page.get_by_text("rules without data").click()
    expect(row(page, "Host CPU is high")).to_contain_text("CPU usage is above 80% for 5 min")
    expect(row(page, "Peer")).to_have_count(0)

    page.get_by_role("button", name="Host CPU is high").click()
    page.get_by_label("Threshold in %").fill("70")
    expect(page.get_by_role("button", name="Reset to 80%")).to_be_visible()
    page.get_by_role("button", name="Save").click()
    expect(row(page, "Host CPU is high")).to_contain_text("above 70%")
    page.get_by_role("switch", name="Host CPU is high").click()

    expect(row(page, "Host CPU is high")).to_contain_text("Off")
    expect(row(page, "Host CPU is high")).to_contain_text("above 70%")


def test_incident_of_a_logql_rule_has_its_chart(server: RunningServer, session: BrowserSession) -> None:
    lines = logs_request({"cart": [record("declined", at=time.time_ns() - 120 * SECOND)]}).SerializeToString()
    assert (
        server.post("/v1/logs", lines, {"Content-Type": "application/x-protobuf", "X-Scope-OrgID": "logql"})[0] == 200
    )
    expr = 'sum by (service_name) (count_over_time({service_name="cart"} |= "declined" [15m])) > 0'
    group = {"interval": "1s", "rules": [{"alert": "PaymentsFail", "expr": expr}]}
    url = f"{session.url}/api/v1/alerts/groups/logs"
    assert session.page.request.put(url, data=group, headers={"X-Scope-OrgID": "logql"}).ok
    (incident,) = eventually(lambda: server.get_json("/api/v1/incidents", "logql")["incidents"])

    with session.page.expect_response("**/loki/api/v1/query_range?*") as response:
        page = session.open(f"/incidents/{incident['id']}?tenant=logql")

    assert response.value.json()["data"]["result"][0]["values"][-1][1] == "1"
    expect(page.locator("canvas").first).to_be_visible()
