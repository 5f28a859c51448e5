"""The tab Analyze of Traces and Logs, and the facets of Traces."""

from __future__ import annotations

import csv
import re
import time
from collections import Counter
from collections.abc import Callable
from typing import NamedTuple
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from tests.support.command import RunningServer
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, fits
from tests.web_page.user import Device, User

pytestmark = pytest.mark.slow

TENANT = "analyze"
MAX_CLICKS = 6
TOKENS = "gen_ai.usage.input_tokens"


class Visit(NamedTuple):
    """A trace with a request, a statement, and a call of a language model. Only the request has tenant and user."""

    tenant: str
    user: str
    route: str
    version: str
    request_ms: int
    statement_ms: int
    fails: bool
    model: str
    tokens: int


# acme has the most requests, but globex the slowest statements. Each route has two durations in each version, so its
# p99 does not depend on interpolation.
VISITS = [
    Visit(
        tenant=("acme", "acme", "acme", "globex", "<b>initech</b>")[number % 5],
        user=f"user-{number % 14}",
        route=("/cart", "/search")[number % 2],
        version=str(1 + number // 30),
        request_ms=200 + 100 * (number % 2) + 200 * (number // 30) + 50 * (number % 3 == 0),
        statement_ms=(2, 3, 4, 40, 7)[number % 5],
        fails=number % 4 == 0,
        model=("small", "small", "large")[number % 3],
        tokens=100 + 7 * number,
    )
    for number in range(60)
]


@pytest.fixture(scope="module", autouse=True)
def store_visits(server: RunningServer) -> None:
    first = time.time_ns() - 600 * SECOND
    for version in ("1", "2"):
        roots, calls, records = [], [], []
        for number, visit in enumerate(VISITS):
            if visit.version != version:
                continue
            start, duration = first + number * 5 * SECOND, visit.request_ms * MILLISECOND
            client = {"tenant.id": visit.tenant, "user.id": visit.user, "http.route": visit.route}
            root = span(f"GET {visit.route}", kind=SERVER, start=start, duration=duration, attributes=client)
            database, duration = {"db.system.name": "postgresql"}, visit.statement_ms * MILLISECOND
            model = {"gen_ai.request.model": visit.model, TOKENS: visit.tokens}
            roots.append(root)
            calls.append(span("SELECT", kind=CLIENT, parent=root, start=start, duration=duration, attributes=database))
            calls.append(span("chat", kind=CLIENT, parent=root, start=start, error=visit.fails, attributes=model))
            records.append(record("answered", at=start, span=calls[-1]))
        server.export(request({"web": roots, "assistant": calls}, version=version), TENANT)
        server.export(logs_request({"assistant": records}), TENANT)
    eventually(lambda: server.get_json("/api/v1/analyze", TENANT)["total"]["n"] == 3 * len(VISITS))
    eventually(lambda: server.get_json("/api/v1/logs/counts", TENANT)["total"] == len(VISITS))


def open_page(session: BrowserSession, path: str = "/traces", **parameters: str) -> Page:
    return session.open(f"{path}?{urlencode({'tenant': TENANT, **parameters})}")


def totals(key: Callable[[Visit], str], value: Callable[[Visit], int]) -> list[tuple[str, int]]:
    sums: Counter[str] = Counter()
    for visit in VISITS:
        sums[key(visit)] += value(visit)
    return sums.most_common()


def cells(page: Page, column: int, section: str = "tbody") -> Locator:
    return page.get_by_role("table", name="Groups").locator(f"{section} td:nth-child({column})")


def pick(user: User, label: str, text: str, option: str) -> None:
    """Type into a picker, and click an option. A click into the picker counts too."""
    field = user.page.get_by_role("combobox", name=label, exact=True)
    if not field.evaluate("field => field === document.activeElement"):
        user.select(field)
    user.page.keyboard.type(text)
    user.select(user.page.get_by_role("option", name=re.compile(f"^{re.escape(option)}")))


def find_tenant_with_most_database_time(user: User) -> None:
    user.clicks += 1  # into the filter
    user.search("db.system.name exists")
    pick(user, "Group by", "tenant", "root.tenant.id of the trace\u2019s root span")
    pick(user, "Measures", "total", "Total duration")

    expected = totals(lambda visit: visit.tenant, lambda visit: visit.statement_ms)
    expect(cells(user.page, 3)).to_have_text([re.compile(rf"^{total}(\.0)? ms$") for _, total in expected])
    expect(cells(user.page, 1)).to_have_text([tenant for tenant, _ in expected])


def find_p99_of_routes_by_version(user: User) -> None:
    pick(user, "Group by", "route", "http.route")
    pick(user, "Group by", "version", "service.version")
    pick(user, "Measures", "p99", "p99 of duration")

    slowest = {(visit.route, visit.version): visit.request_ms for visit in sorted(VISITS, key=lambda v: v.request_ms)}
    rows = user.page.get_by_role("table", name="Groups").locator("tbody tr").filter(has_not_text="(none)")
    expected = sorted(slowest.items(), key=lambda item: -item[1])
    expect(rows).to_have_text([f"{route}{version}15{p99} ms" for (route, version), p99 in expected])


def count_users_with_errors(user: User) -> None:
    user.select(user.page.get_by_role("checkbox", name="error"))
    pick(user, "Measures", "user", "Distinct trace.user.id")

    expect(cells(user.page, 3)).to_have_text([str(len({visit.user for visit in VISITS if visit.fails}))])


def find_tokens_by_model(user: User) -> None:
    pick(user, "Group by", "model", "gen_ai.request.model")
    pick(user, "Measures", "tokens", f"Sum of {TOKENS}")

    expected = totals(lambda visit: visit.model, lambda visit: visit.tokens)
    expect(cells(user.page, 3).first).to_have_text(f"{expected[0][1]:,}")
    expect(cells(user.page, 3).nth(1)).to_have_text(f"{expected[1][1]:,}")
    expect(cells(user.page, 1)).to_have_text([*(model for model, _ in expected), "(none)"])


@pytest.mark.parametrize(
    "question",
    [find_tenant_with_most_database_time, find_p99_of_routes_by_version, count_users_with_errors, find_tokens_by_model],
)
def test_question_is_answered_in_six_clicks(session: BrowserSession, question: Callable[[User], None]) -> None:
    user = User(open_page(session), Device(1280, 720, "mouse", "light"))
    user.select(user.page.get_by_role("link", name="Analyze"))

    question(user)

    assert user.clicks <= MAX_CLICKS


def test_missing_attribute_is_taken_from_the_trace_and_a_row_leads_to_its_traces(session: BrowserSession) -> None:
    page = open_page(session, view="analyze", q="status = error or duration = 40ms", group_by="tenant.id", limit="2")
    expect(cells(page, 1)).to_have_text(["(none)"])
    page.get_by_role("button", name="Take it from any span of the trace").click()

    expected = totals(lambda visit: visit.tenant, lambda visit: visit.fails + (visit.statement_ms == 40))
    expect(cells(page, 2)).to_have_text([str(count) for _, count in expected[:2]])
    expect(cells(page, 1, "tfoot")).to_have_text(["1 other group", "All"])
    # The order decides which groups are within the limit.
    heading = page.get_by_role("columnheader", name="Count")
    for order in ("descending", "ascending"):
        heading.get_by_role("button").click()
        expect(heading).to_have_attribute("aria-sort", order)
    page.reload()
    expect(cells(page, 1)).to_have_text([tenant for tenant, _ in expected[:0:-1]])

    page.get_by_role("link", name="<b>initech</b>").click()
    expect(page.get_by_role("region", name="Found traces")).to_contain_text(f"of {expected[-1][1]} traces")


def test_facets_count_spans_and_change_the_filter(session: BrowserSession) -> None:
    page = open_page(session)
    facets, field = page.get_by_role("group", name="Facets"), page.get_by_role("combobox", name="Filter")
    facets.get_by_role("checkbox", name="assistant 120").click()
    facets.get_by_text("Version").click()
    facets.get_by_role("checkbox", name="2 60").click()
    facets.get_by_role("combobox", name="Add a facet").fill("root.tenant")
    page.get_by_role("option", name="root.tenant.id").click()
    facets.get_by_role("checkbox", name="globex 12").click()
    failures = sum(visit.fails for visit in VISITS if (visit.tenant, visit.version) == ("globex", "2"))
    facets.get_by_role("checkbox", name=f"error {failures}").click()

    conditions = ['service = "assistant"', 'resource."service.version" = "2"', 'root.tenant.id = "globex"']
    expect(field).to_have_value(" and ".join([*conditions, "status = error"]))
    page.reload()
    expect(facets.get_by_role("checkbox", checked=True)).to_have_count(4)


def test_facet_and_row_narrow_a_filter_on_whole_traces(session: BrowserSession) -> None:
    page = open_page(session, view="analyze", q="trace.errors > 0", group_by="root.tenant.id")
    page.get_by_role("checkbox", name="web 15").click()
    expect(page.get_by_role("checkbox", name="web 15")).to_be_checked()
    wait_until_loaded(page)
    page.get_by_role("link", name="globex").click()

    expected = 'trace.errors > 0 and {service = "web"} and {root."tenant.id" = "globex"}'
    expect(page.get_by_role("combobox", name="Filter")).to_have_value(expected)
    expect(page.get_by_role("region", name="Found traces")).to_contain_text("3 of 3 traces")


def test_filter_suggests_attributes_of_the_root_span_with_their_values(session: BrowserSession) -> None:
    page = open_page(session)
    field = page.get_by_role("combobox", name="Filter")
    field.fill("service = assistant and tenant")
    for option in ("root.tenant.id", "= is", '"globex"'):
        page.get_by_role("option", name=option).first.click()
    field.press("Enter")

    expect(field).to_have_value('service = assistant and root.tenant.id = "globex"')
    expect(page.get_by_role("region", name="Found traces")).to_contain_text("12 of 12 traces")


def test_address_can_repeat_group_by(session: BrowserSession) -> None:
    page = session.open(f"/logs?tenant={TENANT}&view=analyze&group_by=service&group_by=severity")

    headings = page.get_by_role("table", name="Groups").get_by_role("columnheader")
    expect(headings).to_contain_text(["service", "severity", "Count"])


def test_misspelled_name_of_a_group_gets_a_hint(session: BrowserSession) -> None:
    page = open_page(session, "/logs", view="analyze", group_by="sevrity")

    expect(page.get_by_role("note")).to_contain_text("has a value for sevrity; similar names: severity")


def test_logs_are_grouped_compared_and_exported_on_a_phone(session: BrowserSession) -> None:
    session.page.set_viewport_size({"width": 390, "height": 844})
    page = open_page(session, "/logs", view="analyze", group_by="root.http.route")
    page.get_by_role("button", name="Compare with the previous period").click()
    expect(cells(page, 2)).to_have_text([re.compile("^30was 0")] * 2)
    wait_until_loaded(page)
    assert fits(page, 390)

    with page.expect_download() as download:
        choose(page, "Page menu", "Export as CSV")
    headings, *rows = csv.reader(download.value.path().read_text("utf-8-sig").splitlines())
    assert headings == ["root.http.route", "count", "previous count"]
    assert sorted(rows) == [["/cart", "30", "0"], ["/search", "30", "0"]]

    page.get_by_role("link", name="/cart").click()
    expect(page.get_by_text("30 records", exact=True)).to_be_visible()


def test_enter_takes_effect_when_the_choices_have_loaded(session: BrowserSession) -> None:
    held: list[Route] = []
    is_holding = True
    session.page.route("**/api/v1/attributes?*", lambda route: held.append(route) if is_holding else route.continue_())
    page = open_page(session, view="analyze")
    page.get_by_role("combobox", name="Group by", exact=True).fill("request.model")
    page.keyboard.press("Enter")

    is_holding = False
    for route in held:
        route.continue_()
    expect(page.get_by_role("button", name="Remove gen_ai.request.model")).to_be_visible()


@pytest.mark.parametrize(
    ("title", "group"),
    [
        ("Spans by service", "assistant"),
        ("Spans by name", "SELECT"),
        ("Spans by attribute", TOKENS),
        ("Logs by service", "assistant"),
        ("Logs by attribute", "(body)"),
    ],
)
def test_system_status_links_to_what_takes_the_space(session: BrowserSession, title: str, group: str) -> None:
    page = open_page(session, "/status")

    page.get_by_role("link", name=title).click()

    row = page.get_by_role("table", name="Groups").locator("tbody tr").filter(has_text=group)
    expect(row).to_have_text(re.compile(r"≈ [\d.]+ k?B$"))
