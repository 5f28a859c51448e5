"""A pod that is killed for memory, from its incident to the tab of its service."""

import time

import pytest
from playwright.sync_api import expect

from tests.support.command import running_server
from tests.support.kubernetes import MINUTE, Cluster, pod, warning
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SERVER, key_values, request, span
from tests.web_page.page_checks import fits
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

# The data reaches into the future, so the test does not depend on when the rules are evaluated.
BEFORE, AFTER = range(-5, -1), range(-1, 15)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("pods") / "data"
    with running_server("up", directory, "--metrics-segment-age=200ms", *NO_SELF_TELEMETRY) as server:
        yield server


def failing_calls(now):
    spans = {"web": [], "cart": []}
    for start in range(now - 2 * MINUTE, now + 5 * MINUTE, MINUTE // 30):
        root = span("GET /", kind=SERVER, start=start, error=True)
        client = span("GET", kind=CLIENT, parent=root, start=start, error=True)
        spans["web"] += [root, client]
        spans["cart"].append(span("GET /cart", kind=SERVER, parent=client, start=start, error=True))
    message = request(spans)
    message.resource_spans[1].resource.attributes.extend(key_values({"host.name": "cart-2"}))
    return message


def test_kill_for_memory_is_one_incident_with_its_service_and_reason(server, session):
    now = time.time_ns()
    cluster = Cluster(now)
    cluster.run(pod("cart-1"), [*BEFORE, *AFTER])
    cluster.run(pod("cart-2"), BEFORE, memory=0.99)
    cluster.run(pod("cart-2"), AFTER, restarts=1, last="OOMKilled", memory=0.95)
    cluster.run(pod("web-1"), [*BEFORE, *AFTER], restarts=3, last="OOMKilled")
    cluster.report({**pod("cart-1"), "k8s.container.name": "app"}, [*BEFORE, *AFTER], "k8s.container.cpu_limit", 0.5)
    server.export(cluster.request(), "shop")
    server.export(warning(pod("cart-2"), "BackOff", "Back-off restarting failed container", now - MINUTE), "shop")
    eventually(lambda: server.get_json("/api/v1/services/cart/pods", "shop")["events"])
    server.export(failing_calls(now), "shop")

    def find_joint_incidents():
        alerts = server.get_json("/api/v1/alerts", "shop")["alerts"]
        firing = {(alert["labels"]["alertname"], alert["labels"].get("service")) for alert in alerts}
        expected = {("PodOutOfMemory", "cart"), ("ServiceFailing", "cart"), ("ServiceFailing", "web")}
        return firing >= expected and len(server.get_json("/api/v1/incidents", "shop")["incidents"]) == 1

    eventually(find_joint_incidents)
    page = session.open("/incidents?tenant=shop")
    page.get_by_role("link", name="cart is killed for memory (OOMKilled)").click()
    expect(page.get_by_role("main")).to_contain_text("cart was killed for memory (OOMKilled) in pod cart-2")
    expect(page.get_by_role("main")).not_to_contain_text("web-1")

    page.set_viewport_size({"width": 1400, "height": 900})
    page.get_by_role("link", name="View pods").click()
    pods = page.get_by_role("table", name="Pods").locator("tbody tr")
    expect(pods).to_have_count(2)
    expect(pods.first.locator("td")).to_have_text(
        ["cart-2", "ready", "1 (1 new)", "OOMKilled", "0.25 cores", "95% of 500 MB", "node-1"]
    )
    expect(pods.last).to_contain_text("of 0.50 cores")
    assert pods.locator("td").evaluate_all("cells => cells.every(cell => cell.scrollWidth <= cell.clientWidth)")
    expect(page.get_by_role("table", name="Warning events")).to_contain_text("Back-off restarting failed container")
    expect(page.get_by_role("table", name="Instances")).to_contain_text("cart-2")  # the spans name no pod
    page.set_viewport_size({"width": 390, "height": 800})
    eventually(lambda: fits(page, 390))
    page.get_by_role("link", name="cart-2").click()
    expect(pods).to_have_count(0)
    expect(page.get_by_role("main")).to_contain_text("Back-off restarting failed container")

    answer = server.get_json("/api/v1/services/cart/pods", "shop")
    answer["meta"]["refused"] = "k8s.pod.phase has reached the limit"
    page.route("**/api/v1/services/cart/pods*", lambda route: route.fulfill(json=answer))
    page = session.open("/services/cart?tenant=shop&view=instances")
    expect(page.get_by_role("main")).to_contain_text(answer["meta"]["refused"])


def test_service_without_spans_leads_to_its_pods_and_the_dashboard_names_its_volume(server, session):
    cluster, minutes = Cluster(time.time_ns()), [*BEFORE, *AFTER]
    cluster.run(pod("db-0", "statefulset"), minutes)
    cluster.volume(pod("db-0", "statefulset"), minutes, 0.5, claim="data")
    server.export(cluster.request(), "storage")
    eventually(lambda: server.get_json("/api/v1/services/db/pods", "storage")["pods"])

    page = session.open("/services/db?tenant=storage")
    page.get_by_role("link", name="Show its pods").click()
    expect(page.get_by_role("table", name="Pods")).to_contain_text("db-0")

    page = session.open("/dashboards/kubernetes?tenant=storage")
    chart = page.get_by_label("Volume usage", exact=True).first
    chart.scroll_into_view_if_needed()
    expect(chart).to_contain_text("shop/data")
