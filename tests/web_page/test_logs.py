"""The page Logs, and the logs of traces, errors and dashboards."""

from __future__ import annotations

import csv
import json
import re
import time
from collections.abc import Iterator
from threading import Event
from urllib.parse import urlencode

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import Browser, Locator, Page, Route, expect

from tests.support.command import RunningServer
from tests.support.logs import ERROR, INFO, WARN, logs_request, record
from tests.support.long_search import ORDER_ID, RETRIES, store_bursts
from tests.support.polling import eventually
from tests.support.spans import MILLISECOND, SECOND, SERVER, key_values, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, fits, violations

pytestmark = pytest.mark.slow

TENANT = "logs"
HOSTILE = '=1+1 <img src=x onerror="alert(1)"> \x1b]2J\u202egpj.exe'
HOSTILE_AS_SHOWN = r'=1+1 <img src=x onerror="alert(1)"> \u001b]2J\u202egpj.exe'
STACK_TRACE = 'Traceback (most recent call last):\n  File "job.py", line 3, in run\nQuotaError: used up'
FAILED_TRACE, UNSAMPLED_TRACE = (60).to_bytes(16, "big"), b"\xee" * 16


@pytest.fixture(scope="module", autouse=True)
def store_orders(server: RunningServer) -> None:
    """Store 60 traces in which web calls pay. The last 20 fail in a new version of pay, which logs a warning."""
    first = time.time_ns() - 600 * SECOND
    for version, numbers in (("1", range(1, 41)), ("2", range(41, 61))):
        roots, calls, opened, results = [], [], [], []
        for number in numbers:
            start, fails = first + number * 5 * SECOND, version == "2"
            root = span("GET /", trace_id=number.to_bytes(16, "big"), kind=SERVER, start=start, duration=SECOND)
            call = span("charge", kind=SERVER, parent=root, start=start, duration=SECOND // 2, error=fails)
            call.events.append(Span.Event(time_unix_nano=start + 2 * MILLISECOND, name="card.checked"))
            roots.append(root)
            calls.append(call)
            opened.append(
                record(f"opened order {number}", at=start, severity=INFO, span=root, attributes={"n": number})
            )
            body, severity = (f"card {number} declined", WARN) if fails else (f"charged order {number}", INFO)
            results.append(record(body, at=start + 3 * MILLISECOND, severity=severity, span=call))
        server.export(request({"web": roots}), TENANT)
        server.export(request({"pay": calls}, version=version), TENANT)
        server.export(logs_request({"web": opened}), TENANT)
        server.export(logs_request({"pay": results}, version=version), TENANT)
    job = [record(HOSTILE, at=first), record(STACK_TRACE, at=first + 1, severity=ERROR, trace_id=UNSAMPLED_TRACE)]
    server.export(logs_request({"job": job}), TENANT)
    eventually(lambda: server.get_json("/api/v1/logs/counts", TENANT)["total"] == 122)
    eventually(lambda: server.get_json("/api/v1/traces", TENANT, q="status = error")["total"] == 20)


@pytest.fixture
def page_for_axe(browser: Browser) -> Iterator[Page]:
    context = browser.new_context(reduced_motion="reduce", bypass_csp=True)
    yield context.new_page()
    context.close()


def visit(session: BrowserSession, path: str = "/logs", **parameters: str) -> Page:
    return session.open(f"{path}?{urlencode({'tenant': TENANT, **parameters})}")


def messages(page: Page, label: str = "Records") -> Locator:
    return page.get_by_role("list", name=label, exact=True).locator(".log-line .log-text")


def test_facets_and_values_narrow_the_records_which_link_to_their_span(session: BrowserSession) -> None:
    page = visit(session)
    expect(messages(page)).to_have_count(100)
    page.get_by_role("button", name="Show 100 more").click()
    expect(messages(page)).to_have_count(122)

    page.get_by_role("checkbox", name="Warn 20").click()
    page.get_by_role("checkbox", name="Error 1").click()
    expect(page.get_by_role("combobox", name="Filter")).to_have_value("severity in (warn, error)")
    expect(messages(page)).to_have_count(21)

    page = visit(session, service="web", traces="status = error")
    expect(messages(page)).to_have_count(20)
    messages(page).first.click()
    page.locator(".log-details dl > div").first.get_by_role("link", name="exclude").click()
    expect(messages(page).first).to_have_text("opened order 59")
    page.get_by_role("link", name="Trace", exact=True).first.click()
    expect(page.get_by_role("complementary").get_by_role("heading", name="GET /")).to_be_visible()
    expect(messages(page, "Logs of the span")).to_have_text(["opened order 59"])


def test_hints_offer_the_other_reading_and_names_that_exist(session: BrowserSession) -> None:
    page = visit(session, q="not declined and service=pay")
    hints = page.get_by_role("note", name="About the filter")
    expect(hints).to_contain_text("not declined was searched as text")
    hints.get_by_role("button", name='not "declined" and service=pay').click()
    expect(messages(page)).to_have_count(40)
    expect(hints).to_be_hidden()

    page = visit(session, "/traces", q="service.verison=2")
    page.get_by_role("button", name="service.version=2").click()
    expect(page.get_by_role("status").filter(has_text="traces")).to_contain_text("20 of 20")


def test_log_text_stays_text_in_the_list_its_context_and_csv(session: BrowserSession) -> None:
    page = visit(session, q="gpj")
    expect(messages(page)).to_have_text([HOSTILE_AS_SHOWN])
    with page.expect_download() as download:
        choose(page, "Page menu", "Export as CSV")
    (row,) = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines())
    assert (row["service"], row["body"]) == ("job", f"'{HOSTILE_AS_SHOWN}")

    messages(page).click()
    expect(page.locator(".log-details pre")).to_have_text(HOSTILE_AS_SHOWN)
    page.get_by_role("button", name="Show context").click()
    expect(messages(page, "Context")).to_have_text([HOSTILE_AS_SHOWN, "Traceback (most recent call last): +2 lines"])
    expect(page.locator("main img")).to_have_count(0)


def test_line_of_json_is_shown_and_copied_as_it_was_sent(session, server):
    line = '{"level": "warn", "msg": "charge failed", "price": 19.90, "note": "<b>caf\\u00e9</b>"}'
    server.export(logs_request({"pay": [record(line, at=time.time_ns() - 60 * SECOND)]}), "sent-line")
    eventually(lambda: server.get_json("/api/v1/logs/counts", "sent-line")["total"] == 1)
    page = visit(session, tenant="sent-line")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])

    messages(page).click()
    page.get_by_text("Line as sent").click()
    expect(page.get_by_text(line)).to_be_visible()
    page.get_by_role("button", name="Copy line").click()
    expect(page.get_by_role("button", name="Copied")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()") == line


def test_long_search_shows_progress_until_it_is_stopped(session: BrowserSession, server: RunningServer) -> None:
    store_bursts(server, "bursts")
    is_released = Event()  # until then, further pages get no answer

    def answer_after_one_window(route: Route) -> None:
        if "cursor=" not in route.request.url or is_released.is_set():
            route.continue_(url=route.request.url.replace("answer_after=1s", "answer_after=0s"))

    session.page.route(re.compile(r"/api/v1/logs\?"), answer_after_one_window)
    page = visit(session, tenant="bursts", q=RETRIES)
    progress = page.get_by_role("status").filter(has_text="more records may match")
    expect(messages(page)).to_have_text(["retry 3"])
    expect(progress).to_contain_text("Searching… The search of logs has only come back to")

    page.get_by_role("button", name="Stop the search").click()
    expect(progress).to_contain_text("Paused.")
    is_released.set()
    page.get_by_role("button", name="Continue the search").click()
    expect(messages(page)).to_have_text(["retry 3", "retry 2", "retry 1"])
    expect(progress).to_be_hidden()

    is_released.clear()
    visit(session, tenant="bursts", q="attempt > 3")
    page.get_by_role("button", name="Stop the search").click()
    expect(page.get_by_text("0 records so far")).to_be_visible()
    expect(page.get_by_text("No log record in this time range")).to_be_hidden()
    is_released.set()
    page.get_by_role("button", name="Continue the search").click()
    expect(page.get_by_text("No log record in this time range")).to_be_visible()

    is_released.clear()
    visit(session, tenant="bursts", q=ORDER_ID)
    expect(messages(page)).to_have_text([f"order {ORDER_ID}"])
    page.get_by_role("button", name="Stop the search").click()
    is_released.set()
    page.get_by_role("button", name="Continue the search").click()
    expect(messages(page)).to_have_text([f"order {ORDER_ID}x", f"order {ORDER_ID}x", f"order {ORDER_ID}"])


def test_patterns_of_a_release_and_of_failed_traces_lead_to_their_records(session: BrowserSession) -> None:
    page = visit(session, view="patterns", by="release")
    row = page.get_by_role("row").filter(has_text="card * declined")
    expect(row).to_contain_text("New")
    row.get_by_role("link").click()
    expect(messages(page)).to_have_count(20)

    page.go_back()
    page.get_by_role("button", name="In failed traces").click()
    expect(
        page.get_by_text("1 pattern is clearly more frequent in 20 failed traces than in 40 others.")
    ).to_be_visible()

    visit(session, "/traces", q="status = error", why="1")
    expect(row).to_contain_text("More frequent")
    row.get_by_role("link").click()
    expect(messages(page)).to_have_count(20)


def test_live_tail_continues_after_a_pause_without_repeating(session: BrowserSession, server: RunningServer) -> None:
    page = session.open("/logs?tenant=tail&view=tail")
    expect(page.get_by_text("spanhouse-run --logs")).to_be_visible()
    server.export(logs_request({"web": [record("first")]}), "tail")
    expect(messages(page, "Live records")).to_have_text(["first"])

    page.get_by_role("button", name="Pause").click()
    server.export(logs_request({"web": [record("late", at=time.time_ns() - 7200 * SECOND)]}), "tail")
    page.get_by_role("button", name="Resume").click()
    expect(messages(page, "Live records")).to_have_text(["late", "first"])

    page.route("**/api/v1/logs/tail?*", lambda route: route.abort())
    expect(page.locator(".logs-summary .badge")).to_have_text("Interrupted")
    page.unroute_all()
    expect(page.locator(".logs-summary .badge")).to_have_text("Live")


def test_trace_marks_spans_and_lists_the_logs_of_a_subtree_with_events(session: BrowserSession) -> None:
    page = visit(session, f"/traces/{FAILED_TRACE.hex()}")
    root, call = (page.get_by_role("treegrid").get_by_role("row").filter(has_text=name) for name in ("GET", "charge"))
    expect(call.get_by_role("img", name="1 log record, highest severity: Warn")).to_be_visible()
    expect(root.get_by_role("img", name="1 log record, highest severity: Info")).to_be_visible()
    root.locator(".fold").click()
    expect(root.get_by_role("img", name="2 log records, highest severity: Warn")).to_be_visible()

    root.click()
    page.get_by_role("link", name="Show 2 records of this span and those below it").click()
    entries = messages(page, "Logs and span events")
    expect(entries).to_have_text(["opened order 60", "card.checked", "card 60 declined"])

    entries.first.click()
    page.get_by_role("button", name="Show context").click()
    expect(messages(page, "Context").last).to_have_text("opened order 60")
    page.keyboard.press("Escape")
    expect(page.get_by_role("dialog")).to_have_count(0)


def test_trace_without_logs_says_how_to_send_them(session: BrowserSession, server: RunningServer) -> None:
    trace = server.get_json("/api/v1/traces", limit=1)["traces"][0]["trace_id"]
    page = session.open(f"/traces/{trace}?view=logs")
    expect(page.get_by_text("OTEL_LOGS_EXPORTER=otlp")).to_be_visible()


def test_logged_exception_leads_to_its_record_and_its_trace_without_spans(session: BrowserSession) -> None:
    page = visit(session, "/errors")
    page.get_by_role("link", name="QuotaError").click()
    page.get_by_role("link", name="Show logs").click()
    expect(messages(page)).to_have_count(1)
    page.get_by_role("link", name="Trace", exact=True).click()
    expect(messages(page, "Logs of the trace")).to_contain_text(["Traceback"])


def test_panels_show_records_counts_and_patterns_and_counts_become_a_rule(session: BrowserSession) -> None:
    q = 'service = "$service" and severity >= warn'
    dashboard = {
        "name": "Logs",
        "variables": [{"name": "service", "values": ["pay"]}],
        "panels": [{"type": "logs", "q": q, "display": each, "width": 4} for each in ("records", "counts", "patterns")],
    }
    url, headers = f"{session.url}/api/v1/dashboards/logs", {"X-Scope-OrgID": TENANT}
    assert session.page.request.put(url, data=dashboard, headers=headers).ok
    page = visit(session, "/dashboards/logs")
    expect(messages(page, "Logs")).to_have_count(20)
    expect(page.get_by_role("table", name="Log patterns").get_by_role("link")).to_have_text(["card * declined"])
    expect(page.get_by_role("figure", name="Log records").locator("canvas")).to_be_visible()

    choose(page, "Menu of Log records", "Create alert")
    expanded = json.dumps(q.replace("$service", "pay"))
    query = f'spanhouse_analyze{{signal="logs", measure="count", q={expanded}, window="5m"}}'
    expect(page.get_by_role("dialog").locator("textarea")).to_have_value(query)


def test_alert_keeps_the_text_and_the_environment_of_the_page(session, server):
    export = logs_request({"web": [record("opened")]})
    export.resource_logs[0].resource.attributes.extend(key_values({"deployment.environment.name": "staging"}))
    server.export(export, "staged-logs")
    eventually(lambda: server.get_json("/api/v1/logs/counts", "staged-logs")["total"] == 1)
    page = visit(session, tenant="staged-logs", environment="staging", q="opened")

    choose(page, "Menu of Log records", "Create alert")

    expect(page.get_by_role("dialog").locator("textarea")).to_have_value(
        re.compile('q="opened", environment="staging"')
    )
    expect(page.get_by_role("dialog").locator("canvas")).to_be_visible()


def test_long_name_of_a_facet_breaks_between_its_words(session, server):
    export = logs_request(
        {"web": [record("opened", attributes={"deployment.environment.name": name}) for name in "ab"]}
    )
    server.export(export, "long-facet")
    summary = visit(session, tenant="long-facet").locator(".facets summary", has_text="deployment")

    count_lines = """(summary) => [...summary.childNodes].filter((node) => node.data).map((text) => {
        const range = new Range();
        range.selectNode(text);
        return range.getClientRects().length;
    })"""
    assert summary.evaluate(count_lines) == [1, 1, 1]


@pytest.mark.parametrize(
    "address", ["/logs?q=60&", "/logs?view=patterns&by=failures&", f"/traces/{FAILED_TRACE.hex()}?"]
)
def test_logs_are_accessible_and_fit_phones(server: RunningServer, page_for_axe: Page, address: str) -> None:
    page = page_for_axe
    page.goto(f"http://{server.addresses['http']}{address}tenant={TENANT}")
    page.locator(".log-line > button, .log-pattern .badge").first.click()
    wait_until_loaded(page)
    assert violations(page) == []

    page.set_viewport_size({"width": 390, "height": 844})
    eventually(lambda: fits(page, 390))
