"""An analysis becomes a panel and a rule."""

from __future__ import annotations

import time
from collections.abc import Iterator
from urllib.parse import urlencode

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.customers import customer_requests
from tests.support.polling import eventually
from tests.support.spans import SECOND
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import choose
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

QUOTED_NAME = 'a" or "b'


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    """Start a separate server, so that the rule ends with these tests."""
    with quiet_server(tmp_path_factory.mktemp("saved")) as server:
        queries = ("acme", 300), ("acme", 400), (QUOTED_NAME, 20)
        server.export(customer_requests(time.time_ns() - 600 * SECOND, *queries), "saved")
        eventually(lambda: server.get_json("/api/v1/analyze", "saved")["total"]["n"] == 6)
        yield server


def test_analysis_becomes_a_rule_and_a_panel(server: RunningServer, session: BrowserSession) -> None:
    question = {"q": 'operation = "SELECT"', "group_by": "root.tenant.id", "measure": ["sum(duration)", "count"]}
    page = session.open(f"/traces?tenant=saved&view=analyze&{urlencode(question, doseq=True)}")
    query = r'spanhouse_analyze{signal="spans", measure="sum(duration)", group_by="root.tenant.id", '
    query += r'q="operation = \"SELECT\"", window="5m"}'

    page.get_by_role("button", name="Create alert").click()
    form = page.get_by_role("dialog", name="New rule")
    expect(form.get_by_label("Query")).to_have_value(query)
    expect(form.get_by_label("Threshold in ms")).to_have_value("1400")
    form.get_by_label("Duration", exact=True).select_option("0s")
    form.get_by_label("Threshold in ms").fill("500")
    expect(form).to_contain_text("Would have fired once")
    form.get_by_role("button", name="Create", exact=True).click()
    expect(form).to_have_count(0)
    assert "Total duration by root.tenant.id" in str(server.get_json("/api/v1/alerts/rules", "saved"))

    page.get_by_role("button", name="Add to dashboard").click()
    dialog = page.get_by_role("dialog", name="Add to dashboard")
    dialog.get_by_role("button", name="Add", exact=True).click()
    panel = page.get_by_role("region", name="Total duration, Count by root.tenant.id").first
    expect(panel.locator("tbody td")).to_have_text(["acme", "700 ms", "2", QUOTED_NAME, "20 ms", "1"])

    choose(page, "Menu of Total duration", "Edit")
    editor = page.get_by_role("dialog", name="Edit panel")
    editor.get_by_label("Measures").fill("max(duration)\n")
    editor.get_by_role("button", name="Number", exact=True).click()
    expect(editor.locator(".gauges strong").first).to_have_text("400 ms")


def test_value_of_a_variable_stays_text(session: BrowserSession) -> None:
    panel = {"type": "analyze", "q": 'root.tenant.id = "$customer" and kind = client', "measures": ["sum(duration)"]}
    dashboard = {
        "name": "Customer",
        "variables": [{"name": "customer", "values": [QUOTED_NAME]}],
        "panels": [{**panel, "display": "value"}, {**panel, "group_by": "operation,kind"}],
    }
    url = f"{session.url}/api/v1/dashboards"
    created = session.page.request.post(url, data=dashboard, headers={"X-Scope-OrgID": "saved"}).json()

    page = session.open(f"/dashboards/{created['id']}?tenant=saved")

    expect(page.locator(".gauges strong")).to_have_text("20 ms")
    expect(page.get_by_role("region", name="Total duration by operation,kind").locator(".chart")).to_be_visible()
