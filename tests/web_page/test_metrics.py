"""The page with metrics."""

from __future__ import annotations

import re
import time

import pytest
from playwright.sync_api import expect

from benchmarks.workloads.remote_write import HEADERS, compress, encode_series
from tests.support.command import RunningServer, running_server
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession
from tests.web_page.conftest import PROTOBUF
from tests.web_page.page_checks import choose, select, violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

NO_VALUE = "\N{EN DASH}"


@pytest.fixture(scope="module", autouse=True)
def store_metrics(server: RunningServer) -> None:
    """Store two gauges with two series each, and a counter."""
    now = time.time_ns()
    levels = [
        number(level, {"queue": name, "sent by": f"{name}!"}, at=now)
        for name, level in (("mail", 3.0), ("orders", 40.0))
    ]
    disks = [number(1.0, {f"key{index}": name for index in range(20)}, at=now) for name in ("sda", "sdb")]
    metrics = [gauge("queue.size", *levels), gauge("disk.load", *disks), counter("jobs", number(1.0, {}, at=now))]
    export = metrics_request({"cart": metrics})
    assert server.post("/v1/metrics", export.SerializeToString(), PROTOBUF)[0] == 200
    eventually(lambda: b'"queue.size"' in server.get("/api/v1/metrics")[1])


def test_aggregations_depend_on_metric_type(session: BrowserSession) -> None:
    page = session.open("/metric")
    page.get_by_role("link", name="queue.size").click()
    aggregation = page.get_by_label("Aggregation")
    expect(aggregation).to_have_value("avg")
    expect(aggregation.get_by_role("option", name="rate")).to_have_count(0)

    aggregation.select_option("max")
    page.get_by_role("combobox", name="Group by", exact=True).select_option(label="queue")

    expect(page).to_have_url(re.compile("aggregation=max.*group_by=point.queue"))
    expect(page.get_by_role("listitem").filter(has_text="orders")).to_be_visible()


def test_filter_of_series_is_completed(session: BrowserSession) -> None:
    page = session.open("/metric?name=queue.size&group_by=point.queue")
    field = page.get_by_label("Filter", exact=True)
    field.press_sequentially("que")
    options = page.get_by_role("listbox", name="Suggestions")
    options.get_by_role("option", name=re.compile("queue")).click()
    options.get_by_role("option", name="= is", exact=True).click()
    options.get_by_role("option", name='"mail"').click()
    field.press("Enter")

    expect(page).to_have_url(re.compile("mail"))
    expect(page.get_by_role("listitem").filter(has_text="orders")).to_be_hidden()


def test_metric_is_grouped_by_attribute_with_space(session: BrowserSession) -> None:
    page = session.open("/metric?name=queue.size")
    page.get_by_role("combobox", name="Group by", exact=True).select_option(label='"sent by"')

    expect(page.get_by_role("listitem").filter(has_text="orders!")).to_be_visible()


def test_long_list_of_attributes_is_searched(session: BrowserSession) -> None:
    page = session.open("/metric?name=disk.load")
    select = page.locator("button").and_(page.get_by_role("combobox", name="Group by"))
    select.click()
    expect(page.get_by_label("Search the options")).to_be_focused()
    page.keyboard.type("KEY17")
    expect(page.get_by_role("listbox", name="Group by").get_by_role("option")).to_have_text(["key17"])
    page.keyboard.press("Enter")

    expect(select).to_be_focused()
    expect(page.get_by_role("listitem").filter(has_text="sdb")).to_be_visible()


def test_selecting_metric_keeps_search_and_sort_order(session: BrowserSession) -> None:
    page = session.open("/metric?search=queue&sort-metrics=Series")
    page.get_by_role("link", name="queue.size").click()

    expect(page.get_by_role("heading", name="queue.size")).to_be_visible()
    expect(page.get_by_label("Search metrics")).to_have_value("queue")
    expect(page.get_by_role("columnheader", name="Series")).to_have_attribute("aria-sort", "descending")


def test_metric_from_prometheus_is_grouped_by_job(server: RunningServer, session: BrowserSession) -> None:
    samples = [(time.time_ns() // 10**6 - 120_000, 4096.0)]
    series = [encode_series({"__name__": "heap_bytes", "job": job}, samples) for job in ("mailer", "printer")]
    assert server.post("/v1/prometheus/write", compress(*series), HEADERS)[0] == 204
    eventually(lambda: b'"heap_bytes"' in server.get("/api/v1/metrics")[1])

    page = session.open("/metric")
    page.get_by_role("row").filter(has_text="(Prometheus)").get_by_role("link", name="heap_bytes").click()

    expect(page.get_by_role("listitem").filter(has_text="printer")).to_be_visible()


def test_metric_is_compared_averaged_and_continued(server: RunningServer, session: BrowserSession) -> None:
    minute = 60 * 10**9
    end = time.time_ns() // minute * minute - 10 * minute
    # It grows by 2 a minute, and is 300 in the last minute of the range.
    levels = [number(300.0 - 2 * age, {}, at=end - age * minute - minute // 2) for age in range(30)]
    export = metrics_request({"cart": [gauge("backlog", *reversed(levels))]})
    assert server.post("/v1/metrics", export.SerializeToString(), {**PROTOBUF, "X-Scope-OrgID": "trends"})[0] == 200
    eventually(lambda: server.get_json("/api/v1/metrics", "trends")["metrics"])
    page = session.open(f"/metric?name=backlog&tenant=trends&from={end - 15 * minute}&to={end}")

    select(page, "Compare with", "previous 15 min")
    select(page, "Moving average", "5 minutes")
    select(page, "Forecast", "5 minutes")
    page.get_by_role("button", name="Trend", exact=True).click()
    expect(page).to_have_url(re.compile("compare=previous&moving_average=5m&horizon=5m&trend=1"))
    page.reload()

    trend = page.get_by_role("table", name="Trends").get_by_role("cell")
    expect(trend).to_have_text(["cart", "up", "+120", NO_VALUE, "310", "310 to 310"])
    expect(page.get_by_text("Dashed: previous 15 min. Dotted: trend and forecast.")).to_be_visible()
    assert violations(page) == []
    choose(page, "Menu of avg", "Show as table")
    rows = page.get_by_role("table", name="avg, moving average of 5 minutes").get_by_role("row")
    expect(rows.first).to_have_text("Timecartcart, previous 15 mincart, trendcart, forecast")
    expect(rows.nth(1).get_by_role("cell")).to_have_text([NO_VALUE, NO_VALUE, NO_VALUE, "310 (expected 310 to 310)"])
    expect(rows.nth(6).get_by_role("cell")).to_have_text(["296", "266", "300", NO_VALUE])

    page = session.open(f"/metric?name=backlog&tenant=trends&from={end - 60 * minute}&to={end}&horizon=1h")
    expect(page.get_by_text("Too little history to forecast 1 of 1 series for 1 hour.")).to_be_visible()


def test_page_names_the_service_that_loses_series(browser, tmp_path):
    options = ("--max-series=3", "--metrics-segment-age=200ms", "--no-alerting", *NO_SELF_TELEMETRY)
    with running_server("up", tmp_path, *options) as server, browser.new_context() as context:

        def has_lost_points():
            points = [number(1, {"user": str(time.time_ns()), "n": n}, at=time.time_ns()) for n in range(3)]
            server.post(
                "/v1/metrics", metrics_request({"cart": [gauge("carts", *points)]}).SerializeToString(), PROTOBUF
            )
            time.sleep(1)
            return b'"refused":0' not in (answer := server.get("/api/v1/metrics")[1]) and b"carts" in answer

        eventually(has_lost_points)
        session = BrowserSession(context.new_page(), f"http://{server.addresses['http']}")
        page = session.open("/metric?name=carts&promql=carts_ratio")

        expect(page.get_by_text("It accepts no new series from cart.")).to_be_visible()
        expect(page.get_by_text("carts has reached the limit max_series")).to_have_count(2)


def test_all_groups_are_shown_or_a_note_leads_to_them(server: RunningServer, session: BrowserSession) -> None:
    points = [number(float(index), {"shelf": f"s{index % 12}!", "box": f"b{index}!"}) for index in range(30)]
    server.export(metrics_request({"store": [gauge("items", *points)]}), "groups")
    eventually(lambda: server.get_json("/api/v1/metrics", "groups")["metrics"])
    note = session.page.get_by_text("Only the first")

    page = session.open("/metric?tenant=groups&name=items&group_by=point.shelf")
    expect(page.get_by_role("listitem").filter(has_text="!")).to_have_count(12)
    expect(note).to_be_hidden()

    page.get_by_role("combobox", name="Group by", exact=True).select_option(label="box")
    expect(note).to_contain_text("Only the first 20 groups")
    page.get_by_role("link", name="Show up to 100").click()
    expect(page.get_by_role("listitem").filter(has_text="!")).to_have_count(30)
    expect(note).to_be_hidden()

    panel = {"type": "metric", "metric": "items", "group_by": "point.shelf"}
    created = page.request.post(
        f"{session.url}/api/v1/dashboards",
        data={"name": "Items", "panels": [panel]},
        headers={"X-Scope-OrgID": "groups"},
    )
    session.open(f"/dashboards/{created.json()['id']}?tenant=groups")
    expect(note).to_have_text("Only the first 8 groups")
