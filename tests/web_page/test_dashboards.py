"""Dashboards and saved views."""

from __future__ import annotations

import csv
import json
import re
from pathlib import Path
from typing import Any

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Locator, Page, expect

from tests.support.command import RunningServer
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.conftest import PROTOBUF
from tests.web_page.page_checks import RULES, choose, list_cut_texts, select

pytestmark = pytest.mark.slow

API = "/api/v1/dashboards"
ODD_ROOM = '=a.b"\\'


def store_temperatures(server: RunningServer, temperatures: dict[str, float]) -> None:
    points = [number(value, {"room": room}) for room, value in temperatures.items()]
    export = metrics_request({"cart": [gauge("room.temperature", *points, unit="")]})
    assert server.post("/v1/metrics", export.SerializeToString(), PROTOBUF)[0] == 200


@pytest.fixture(autouse=True)
def store_metrics(server: RunningServer) -> None:
    """Store a gauge for each test, because PromQL sees a value for only five minutes."""
    store_temperatures(server, {ODD_ROOM: 21.0, '=axb"\\': 35.0})
    eventually(lambda: b'"room.temperature"' in server.get("/api/v1/metrics")[1])


def open_dashboard(session: BrowserSession, *panels: dict[str, Any], **keys: Any) -> Page:
    created = session.page.request.post(session.url + API, data={"name": "Test", "panels": panels, **keys}).json()
    return session.open(f"/dashboards/{created['id']}")


def api_url(page: Page) -> str:
    return page.url.partition("?")[0].replace("/dashboards", API)


def stored_panels(page: Page, *keys: str) -> list[tuple[Any, ...]]:
    expect(page.get_by_text("Saved", exact=True)).to_be_visible()
    panels = page.request.get(api_url(page)).json()["dashboard"]["panels"]
    return [tuple(panel[key] for key in keys) for panel in panels]


def button(parent: Page | Locator, name: str) -> Locator:
    return parent.get_by_role("button", name=name, exact=True)


def panel(page: Page, title: str) -> Locator:
    return page.get_by_role("region", name=title, exact=True)


def select_template(page: Page, source: str, shape: str = "") -> None:
    page.get_by_role("combobox", name="Data").select_option(source)
    if shape:
        button(page, shape).click()


def text_panels(*titles: str) -> list[dict[str, Any]]:
    return [{"type": "text", "title": title, "width": 4, "height": 3} for title in titles]


def test_newcomer_creates_three_panels_without_typing(session: BrowserSession) -> None:
    page = session.open("/dashboards")
    button(page, "New dashboard").click()
    button(page, "Create").click()
    for template in (["Latency"], ["Service map"], ["PromQL", "Table"]):
        button(page, "Add panel").click()
        select_template(page, *template)
        expect(panel(page, "Preview")).to_contain_text("cart")
        button(page, "Add").click()
    assert stored_panels(page, "type") == [("latency",), ("service_map",), ("table",)]

    page.reload()
    expect(page.get_by_role("heading", level=1)).to_have_text("My dashboard")
    expect(panel(page, "Latency (p95) by service").locator("canvas")).to_be_visible()


def test_percentile_of_a_service_is_shown_as_a_number_without_a_query(session: BrowserSession) -> None:
    page = open_dashboard(session)
    button(page, "Add panel").click()
    page.get_by_role("combobox", name="Service").select_option("cart")
    select_template(page, "Latency", "Number")
    button(page, "Add").click()

    expect(panel(page, "Latency (p95) of cart").locator("strong")).to_have_text(re.compile(r"30(\.0)? ms"))
    assert stored_panels(page, "type", "display", "service") == [("latency", "value", "cart")]


def test_every_template_has_a_preview_and_can_be_stored(session: BrowserSession) -> None:
    page = open_dashboard(session)
    previews = {
        "Error rate": "canvas",
        "Requests/Table": "td.number",
        "Latency/Heat map": "canvas",
        "Metric": ".chart, .no-data",  # the first metric may be one of another module, without recent values
        "PromQL": ".chart, .no-data",  # its last step may lie before the first span
        "PromQL/Gauge": ".gauges svg",
        "PromQL/Number": ".gauges strong",
        "Logs/Records": ".no-data",
        "Alerts": ".incident-counts",
        "Peers": "circle",
    }
    for template, content in previews.items():
        button(page, "Add panel").click()
        select_template(page, *template.split("/"))
        expect(panel(page, "Preview").locator(content).first).to_be_visible()
        if template == "Metric":
            expect(page.get_by_role("combobox", name="Metric")).not_to_have_value("")
        button(page, "Add").click()
    assert len(stored_panels(page, "type")) == len(previews)
    expect(panel(page, "Peers")).to_contain_text(re.compile(r"Peers: \d+ Active: \d+"))


def test_editor_completes_metric_names_and_reports_errors(session: BrowserSession) -> None:
    page = open_dashboard(session, {"type": "gauge", "title": "Heat", "queries": [{"expr": "sum("}]})
    expect(panel(page, "Heat").get_by_role("alert")).to_contain_text("unclosed left parenthesis")
    page.get_by_label("Menu of Heat").click()
    button(page, "Edit").click()
    query = page.get_by_role("textbox", name="Query")
    query.fill("max(m_temper")
    expect(page.get_by_role("option", name="room_temperature")).to_be_visible()
    query.press("Tab")
    query.press(")")
    expect(panel(page, "Preview").locator("strong")).to_have_text("35")

    page.get_by_role("spinbutton", name="Maximum").fill("-1")
    button(page, "Save").click()
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("max must be greater than min")
    page.get_by_role("spinbutton", name="Maximum").fill("50")
    button(page, "Save").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert stored_panels(page, "queries", "max") == [
        ([{"expr": "max(room_temperature)", "legend": "", "instant": False, "min_step": "", "step_factor": 1}], 50)
    ]


def test_variables_csv_and_refresh_work_beside_a_failing_panel(session: BrowserSession, server: RunningServer) -> None:
    expr = 'max by (room) (room_temperature{room=~"$room"})'
    page = open_dashboard(
        session,
        {"type": "promql", "title": "Broken", "queries": [{"expr": "sum("}]},
        {"type": "table", "title": "Rooms", "queries": [{"expr": expr}]},
        variables=[{"name": "room", "label": "room", "selector": "room_temperature", "include_all": True}],
    )
    expect(panel(page, "Broken").get_by_role("alert")).to_be_visible()
    values = panel(page, "Rooms").locator("td.number")
    expect(values).to_have_text(["35", "21"])
    page.get_by_role("combobox", name="room").select_option(ODD_ROOM)
    expect(values).to_have_text(["21"])
    assert "var-room=" in page.url

    store_temperatures(server, {ODD_ROOM: 22.0})
    expect(values).to_have_text(["22"])
    page.get_by_label("Menu of Rooms").click()
    with page.expect_download() as download:
        button(page, "Export as CSV").click()
    lines = download.value.path().read_text("utf-8-sig").splitlines()
    assert list(csv.reader(lines)) == [["room", "Value"], [f"'{ODD_ROOM}", "22"]]


def test_several_values_are_selected_and_dependent_variables_follow(session: BrowserSession) -> None:
    calls = 'traces_spanmetrics_calls_total{service="$service"}'
    series = f"count by (service) (count_over_time({calls}[1h]))"  # a series ends five minutes after its last span
    page = open_dashboard(
        session,
        {"type": "latency", "title": "Spans", "service": "$service", "group_by": "service"},
        {"type": "table", "title": "Calls", "queries": [{"expr": series}]},
        {"type": "text", "title": "$service: $caller"},
        {"type": "service_map", "title": "Map", "service": "$service"},
        variables=[
            {"name": "service", "values": ["cart", "web", "idle"], "multi": True, "include_all": True},
            {"name": "caller", "label": "service", "selector": calls},
        ],
    )
    page.get_by_role("combobox", name="caller").select_option("web")
    button(page, "service: All").click()
    page.get_by_role("checkbox", name="cart").click()
    expect(panel(page, "cart: cart")).to_be_visible()
    expect(page.get_by_role("combobox", name="caller")).to_have_value("cart")
    page.get_by_role("checkbox", name="web").press("Space")
    expect(page.get_by_role("checkbox", checked=True)).to_have_count(2)
    assert Axe().run(page, context=".multi-select", options=RULES).response["violations"] == []
    assert "var-service=cart&var-service=web" in page.url

    page.reload()
    expect(button(page, "service: cart, web")).to_be_visible()
    expect(panel(page, "Calls").locator("td.number")).to_have_count(2)
    expect(panel(page, "Spans")).to_contain_text(re.compile("cart.*web|web.*cart"))
    expect(panel(page, "Map")).to_contain_text("cart")


def test_only_visible_panels_load_and_text_stays_text(session: BrowserSession) -> None:
    urls: list[str] = []
    session.page.on("request", lambda request: urls.append(request.url))
    text = "# Steps\n- **one** <img src=x>\n- [runbook](/errors) [bad](javascript:x)"
    page = open_dashboard(
        session,
        {"type": "text", "title": "Notes", "text": text, "width": 12, "height": 24},
        {"type": "gauge", "title": "Below", "queries": [{"expr": "12345"}]},
    )
    expect(panel(page, "Notes").get_by_role("listitem")).to_have_text(
        ["one <img src=x>", "runbook [bad](javascript:x)"]
    )
    expect(panel(page, "Notes").get_by_role("link")).to_have_text(["runbook"])
    wait_until_loaded(page)
    assert not any("query=12345" in url for url in urls)
    panel(page, "Below").scroll_into_view_if_needed()
    expect(panel(page, "Below").locator("strong")).to_have_text("12.3 k")


def test_panels_are_arranged_with_keyboard_and_mouse(session: BrowserSession) -> None:
    page = open_dashboard(session, *text_panels("a", "b", "c"))
    for _ in range(2):
        button(page, "Move a").press("ArrowRight")
        expect(button(page, "Move a")).to_be_focused()
    page.get_by_role("button", name="Resize a").press("ArrowDown")
    assert stored_panels(page, "title", "height") == [("b", 3), ("c", 3), ("a", 4)]

    button(page, "Move c").drag_to(panel(page, "b"))
    page.get_by_role("button", name="Resize c").drag_to(page.get_by_role("button", name="Resize b"))
    page.get_by_label("Menu of b").click()
    button(page, "Remove").click()
    expect(panel(page, "b")).to_have_count(0)
    button(page, "Undo").click()
    page.get_by_label("Menu of a").click()
    button(page, "Duplicate").click()
    assert stored_panels(page, "title", "width") == [("c", 8), ("b", 4), ("a", 4), ("a", 4)]


def test_concurrent_edit_is_reported(session: BrowserSession) -> None:
    page = open_dashboard(session, *text_panels("a", "b"))
    expect(panel(page, "a")).to_be_visible()
    page.request.put(f"{api_url(page)}?revision=1", data={"name": "Theirs", "panels": text_panels("c")})
    button(page, "Move a").press("ArrowRight")
    expect(page.get_by_role("alert")).to_contain_text("someone else has changed the dashboard")
    button(page, "Discard my changes").click()
    page.get_by_role("button", name="Resize c").press("ArrowRight")
    assert stored_panels(page, "title", "width") == [("c", 5)]


def test_removed_panel_returns_after_the_dashboard_was_opened_again(session: BrowserSession) -> None:
    page = open_dashboard(session, *text_panels("a", "b"), name="Reopened")
    choose(page, "Menu of a", "Remove")
    button(page, "Undo").focus()  # so that it does not expire
    assert stored_panels(page, "title") == [("b",)]
    page.get_by_role("navigation", name="Pages").get_by_role("link", name="Dashboards").click()
    page.get_by_role("link", name="Reopened").click()
    expect(page.locator(".dashboard-panel h2")).to_have_text(["b"])

    button(page, "Undo").click()

    expect(page.locator(".dashboard-panel h2")).to_have_text(["a", "b"])
    assert stored_panels(page, "title") == [("a",), ("b",)]


def test_table_fits_its_columns_to_their_values_and_long_text_has_a_shadow(session: BrowserSession) -> None:
    expr = (
        'label_replace(label_replace(vector(1), "a", "x", "", ""), "b", "checkout-7d9f8b6c5d-x2x9k.shop.svc", "", "")'
    )
    table = {"type": "table", "title": "Pods", "width": 6, "queries": [{"expr": expr}]}
    page = open_dashboard(session, table, {"type": "text", "title": "Notes", "height": 3, "text": "A line.\n\n" * 20})

    expect(panel(page, "Pods")).to_contain_text("checkout")
    assert list_cut_texts(panel(page, "Pods").get_by_role("cell")) == []
    expect(panel(page, "Notes").locator(".panel-scroll")).to_have_css("background-image", re.compile("gradient"))


def test_leaving_unsaved_changes_needs_a_confirmation(session: BrowserSession) -> None:
    page = open_dashboard(session, *text_panels("a", "b"), name="Unsaved")
    url, list_link = page.url, page.get_by_role("navigation", name="Pages").get_by_role("link", name="Dashboards")
    list_link.click()
    page.get_by_role("link", name="Unsaved").click()
    page.route(f"{api_url(page)}?*", lambda route: route.abort() if route.request.method == "PUT" else route.fallback())
    button(page, "Move a").press("ArrowRight")
    expect(page.get_by_text("Not saved", exact=True)).to_be_visible()
    for leave in (list_link.click, lambda: page.evaluate("setTimeout(() => history.back())")):
        page.once("dialog", lambda dialog: dialog.dismiss())
        with page.expect_event("dialog"):
            leave()
        expect(page).to_have_url(url)
        expect(page.locator(".dashboard-panel h2")).to_have_text(["b", "a"])

    button(page, "Save as a copy").click()
    button(page, "Create").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Unsaved (copy)")
    list_link.click()
    page.get_by_role("link", name="Unsaved", exact=True).click()
    button(page, "Move a").press("ArrowRight")
    page.once("dialog", lambda dialog: dialog.accept())
    list_link.click()
    expect(button(page, "New dashboard")).to_be_visible()


def test_exported_file_is_imported(session: BrowserSession, tmp_path: Path) -> None:
    page = open_dashboard(session, *text_panels("exported"))
    with page.expect_download() as download:
        choose(page, "Page menu", "Export as JSON")
    choose(page, "Page menu", "Delete")
    button(page.get_by_role("dialog"), "Delete").click()

    (tmp_path / "bad.json").write_text(json.dumps({"name": "Bad", "panels": [{"type": "pie"}]}))
    page.locator("input[type=file]").set_input_files(tmp_path / "bad.json")
    expect(page.get_by_role("alert")).to_contain_text("'pie'")
    page.locator("input[type=file]").set_input_files(download.value.path())
    expect(panel(page, "exported")).to_be_visible()


def test_shipped_dashboard_is_copied_and_gets_a_variable(session: BrowserSession) -> None:
    page = session.open("/dashboards/queues")
    button(page, "Copy to edit").click()
    expect(button(page, "Add panel")).to_have_count(0)
    button(page, "Create").click()
    expect(button(page, "Add panel")).to_be_visible()
    choose(page, "Page menu", "Settings")
    button(page, "Add variable").click()
    button(page, "Save").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Queues (copy)")
    expect(page.get_by_role("combobox", name="service")).to_contain_text("cart")


def test_dashboard_and_editor_are_accessible_and_fit_phones(session: BrowserSession) -> None:
    queries = [{"expr": "room_temperature"}]
    panels = [{"type": kind, "height": 4} for kind in ("latency", "alerts", "topology")]
    page = open_dashboard(
        session, *panels, *({"type": kind, "title": kind, "queries": queries} for kind in ("gauge", "table"))
    )
    expect(panel(page, "table").get_by_role("table")).to_be_visible()
    for step in (lambda: None, button(page, "Add panel").click, lambda: select_template(page, "PromQL", "Gauge")):
        step()
        wait_until_loaded(page)
        assert Axe().run(page, options=RULES).response["violations"] == []
    page.set_viewport_size({"width": 390, "height": 800})
    page.wait_for_function(
        "() => [document.documentElement, document.querySelector('dialog')].every(e => e.scrollWidth <= e.clientWidth)"
    )


def test_charts_of_other_pages_are_added_to_a_dashboard(session: BrowserSession) -> None:
    page = session.open("/services/cart")
    choose(page, "Menu of Error rate", "Add to dashboard")
    select(page, "Dashboard", "New dashboard")
    page.get_by_label("Name of the dashboard").fill("Collected")
    button(page, "Add").click()
    expect(panel(page, "Error rate of cart").locator("canvas")).to_be_visible()
    for path, title in (("/traces", "Latency distribution"), ("/map?service=cart", "Dependencies of cart")):
        choose(session.open(path), "Menu of", "Add to dashboard")
        select(page, "Dashboard", "Collected")
        button(page, "Add").click()
        expect(panel(page, title).locator("canvas, svg [data-id]").first).to_be_visible()
    assert stored_panels(page, "type") == [("latency",), ("heatmap",), ("service_map",)]


def test_saved_view_is_opened_from_the_palette_and_deleted(session: BrowserSession) -> None:
    page = session.open("/errors?range=6h")
    choose(page, "Page menu", "Save view")
    page.get_by_role("textbox", name="Name").fill("Night shift")
    button(page, "Save").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    page.get_by_role("link", name="Dashboards").click()
    expect(page.get_by_role("link", name="Night shift")).to_be_visible()
    page.keyboard.press("Control+k")
    page.get_by_role("combobox", name="Go to").fill("night")
    page.get_by_role("option", name="Night shift View").click()
    expect(page).to_have_url(f"{session.url}/errors?range=6h")

    page.go_back()
    button(page, "Delete Night shift").click()
    button(page, "Delete").click()
    expect(page.get_by_role("link", name="Night shift")).to_have_count(0)


def test_old_data_is_marked_as_coarser_or_expired(session: BrowserSession, server: RunningServer) -> None:
    server.export(logs_request({"cart": [record()]}))
    metric = {"type": "metric", "title": "Chart", "metric": "room.temperature"}
    table = {"type": "table", "title": "Table", "queries": [{"expr": "room_temperature offset 60d"}]}
    page = open_dashboard(session, metric, table, {"type": "logs", "title": "Logs"})
    old_range = "from=now-60d&to=now-59d"
    page.goto(f"{page.url.partition('?')[0]}?{old_range}")
    expect(panel(page, "Chart")).to_contain_text("Only rollups by hour remain before")
    expect(panel(page, "Table")).to_contain_text("an estimate from rollups by hour")
    expect(panel(page, "Logs")).to_contain_text("have expired (retention_logs)")
    for path, option in (("traces", "spans"), ("errors", "spans"), ("logs", "logs")):
        page.goto(f"{session.url}/{path}?{old_range}")
        expect(page.get_by_role("main")).to_contain_text(f"have expired (retention_{option})")
