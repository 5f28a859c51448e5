"""Imported panels show the values that Grafana shows, and keep the notes on what differs."""

import json
import time

import pytest
from playwright.sync_api import expect

from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

TENANT = "grafana"
MINUTE = 60 * SECOND


@pytest.fixture(scope="module")
def end(server):
    """Store two hours of metrics, and return their end in unix nanoseconds.

    Route /a gets 6 orders a minute, but 60 in the last 10 minutes. Route /b gets 6. The stock ends 20 minutes earlier.
    """
    end = time.time_ns() // (10 * MINUTE) * (10 * MINUTE)
    orders, stock = [], []
    for minute in range(121):
        at = end - (120 - minute) * MINUTE
        orders.append(number(6.0 * minute + 54 * max(0, minute - 110), {"route": "/a"}, at=at))
        orders.append(number(6.0 * minute, {"route": "/b"}, at=at))
        stock += [number(float(minute), at=at)] if minute <= 100 else []
    metrics = [counter("orders", *orders, unit=""), gauge("stock", *stock, unit="")]
    server.export(metrics_request({"shop": metrics}), TENANT)
    eventually(lambda: len(server.get_json("/api/v1/metrics", TENANT)["metrics"]) == 2)
    return end


def stat(title, expr, calculation="lastNotNull", target=None, **fields):
    options = {"reduceOptions": {"calcs": [calculation]}}
    return {"type": "stat", "title": title, "targets": [{"expr": expr, **(target or {})}], "options": options} | fields


def select_file(session, tmp_path, *panels, variables=(), **fields):
    document = {"title": tmp_path.name, "panels": panels, "templating": {"list": variables}} | fields
    (tmp_path / "grafana.json").write_text(json.dumps(document))
    page = session.open(f"/dashboards?tenant={TENANT}")
    page.locator("input[type=file]").set_input_files(tmp_path / "grafana.json")
    return page


@pytest.fixture
def open_imported(session, tmp_path, end):
    def open_imported(*panels, variables=()):
        page = select_file(session, tmp_path, *panels, variables=variables)
        page.wait_for_url("**/dashboards/*")
        return session.open(f"{page.url.removeprefix(session.url)}&from={end - 60 * MINUTE}&to={end}")

    return open_imported


def value(page, title):
    return page.get_by_role("region", name=title, exact=True).locator("strong")


def test_instant_query_has_one_value_for_each_calculation(open_imported):
    expr = 'increase(orders_total{route="/a"}[5m])'
    page = open_imported(
        *(stat(name, expr, name, {"instant": True}) for name in ("mean", "sum")), stat("min", expr, "min")
    )

    expect(value(page, "mean")).to_have_text("300")
    expect(value(page, "sum")).to_have_text("300")
    expect(value(page, "min")).to_have_text("30")


def test_minimum_intervals_set_steps_and_windows(open_imported):
    expr = 'increase(orders_total{route="/b"}[$__interval])'
    page = open_imported(
        stat("Panel", expr, interval="2m"),
        stat("Query", expr, target={"interval": "5m"}, interval="2m"),
        stat("Rate", expr.replace("$__", "$__rate_"), target={"interval": "2m"}),
        stat("Steps", expr, "sum", interval="10m"),
        stat("Points", expr, maxDataPoints=11),
        stat("Factor", expr, target={"intervalFactor": 2}, interval="2m"),
        stat("Chart", expr, type="timeseries", interval="2m"),
    )

    expect(value(page, "Panel")).to_have_text("12")
    expect(value(page, "Query")).to_have_text("30")
    expect(value(page, "Rate")).to_have_text("48")
    expect(value(page, "Steps")).to_have_text(str(7 * 60))  # both ends of the hour are steps
    expect(value(page, "Points")).to_have_text("30")
    expect(value(page, "Factor")).to_have_text("24")
    chart = page.get_by_role("region", name="Chart", exact=True)
    chart.get_by_role("button", name="Menu of Chart").click()
    page.get_by_role("button", name="Show as table").click()
    expect(chart.get_by_role("cell", name="12", exact=True).first).to_be_visible()


def test_text_variable_is_a_regular_expression(open_imported):
    variable = {"type": "textbox", "name": "filter", "query": ".*"}
    page = open_imported(stat("Routes", 'count(orders_total{route=~"$filter"}) or vector(0)'), variables=[variable])
    expect(value(page, "Routes")).to_have_text("2")

    for text, routes in ((r"/[a\d]", "1"), ("", "0"), ("/a|/b", "2")):
        page.get_by_role("textbox", name="filter").fill(text)
        page.keyboard.press("Enter")
        expect(value(page, "Routes")).to_have_text(routes)


def test_last_value_of_the_range_outlasts_its_series(open_imported):
    page = open_imported(
        stat("Last", "stock"), stat("Now", "stock", target={"instant": True}), stat("Earlier", "stock", timeShift="30m")
    )

    expect(value(page, "Last")).to_have_text("100")
    expect(page.get_by_role("region", name="Now")).to_contain_text("No data")
    expect(value(page, "Earlier")).to_have_text("90")
    expect(page.get_by_role("region", name="Earlier")).to_contain_text("30m earlier")


def test_cancelled_import_saves_nothing(server, session, tmp_path):
    page = select_file(session, tmp_path, {"type": "clock", "title": "Time"})
    page.get_by_role("button", name="Cancel").click()

    expect(page.get_by_role("dialog")).to_be_hidden()
    assert tmp_path.name not in {each["name"] for each in server.get_json("/api/v1/dashboards", TENANT)["dashboards"]}


def test_notes_stay_on_their_panels_until_they_are_dismissed(session, tmp_path):
    panels = stat("Spread", "stock", "range"), {"type": "clock", "title": "Time"}
    page = select_file(session, tmp_path, *panels, links=[{"title": "Wiki"}])
    page.get_by_role("button", name="Open dashboard").click()
    page.wait_for_url("**/dashboards/*")
    page.reload()

    for subject, note in ((tmp_path.name, "“Wiki”"), ("Time", "has no query"), ("Spread", "calculation range")):
        page.get_by_role("button", name=f"Import notes of {subject}").click()
        expect(page.get_by_role("listitem").filter(has_text=note)).to_be_visible()
        page.get_by_role("button", name="Dismiss").click()
        expect(page.get_by_role("button", name=f"Import notes of {subject}")).to_be_hidden()
