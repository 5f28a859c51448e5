"""What the list and the waterfall say about a trace, and the charts of a new installation."""

from __future__ import annotations

import time

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.conftest import exception_event
from tests.web_page.page_checks import choose, violations

pytestmark = pytest.mark.slow

TENANT = "readable"
QUERY = {"db.system.name": "postgresql", "db.query.text": "SELECT id, name, price, stock FROM items WHERE id = 7"}


@pytest.fixture(scope="module")
def order(server: RunningServer) -> str:
    """Store a failed order of depth 15, a job, and a trace without its root. Return the path of the order."""
    start = time.time_ns() - 20 * SECOND

    def child(name, parent, **options):
        return span(name, parent=parent, start=parent.start_time_unix_nano + MILLISECOND, **options)

    root = span("POST", kind=CLIENT, start=start, error=True, attributes={"url.full": "http://10.0.0.7/orders?k=1"})
    entry = child("POST /orders", root, kind=SERVER, error=True, attributes={"http.response.status_code": 502})
    steps = [entry]
    for level in range(12):
        steps.append(child(f"step {level}", steps[-1], error=True))
    query = child("SELECT", entry, kind=CLIENT, attributes=QUERY)
    advert = child(
        "GET", entry, kind=CLIENT, error=True, attributes={"url.full": "https://ads/top", "http.status_code": 429}
    )
    charge = child("Charge", steps[-1], kind=SERVER, error=True)
    charge.events.append(exception_event("BankError", "card declined"))
    job = span("send mails", start=start - SECOND)
    mail = child("POST /send", job, kind=SERVER, attributes={"http.response.status_code": 202})
    orphan = span("read", parent=span("lost"), start=start - 100 * SECOND)
    services = {
        "shopper": [root, job],
        "storefront": [*steps, query, advert, mail, orphan],
        "payment-gateway": [charge],
    }
    server.export(request(services), TENANT)
    eventually(lambda: server.get_json("/api/v1/traces", TENANT)["total"] == 3)
    return f"/traces/{root.trace_id.hex()}?tenant={TENANT}"


def test_rows_have_route_and_status_code(session: BrowserSession, order: str) -> None:
    page = session.open(f"/traces?tenant={TENANT}")

    expect(page.get_by_role("table", name="Traces").get_by_role("link")).to_have_text(
        [
            "storefront POST /orders 502",
            "shopper send mails → storefront POST /send 202",
            "storefront read (root span missing)",
        ]
    )
    assert violations(page) == []


def test_calls_have_their_target_and_one_line_has_the_origin(session: BrowserSession, order: str) -> None:
    page = session.open(order)

    expect(page.get_by_role("heading", level=1)).to_have_text("storefront POST /orders")
    targets = page.locator(".call-target")
    expect(targets).to_have_count(3)
    assert sorted(targets.all_inner_texts()) == [
        "→ ads /top",
        "→ postgresql SELECT … FROM items WHERE id = ?",
        "→ storefront /orders",
    ]
    findings = page.get_by_role("list", name="Findings").get_by_role("listitem")
    origin = "Failed Began in payment-gateway Charge: BankError: card declined"
    expect(findings).to_have_text([f"{origin}and 1 other failure"])
    page.get_by_role("button", name="and 1 other failure").click()
    expect(findings.nth(1)).to_have_text("Failed Began in storefront GET → ads/top: HTTP 429")
    assert violations(page) == []


@pytest.mark.parametrize("width", [1440, 390])
def test_names_are_complete_at_depth_15(session: BrowserSession, order: str, width: int) -> None:
    session.page.set_viewport_size({"width": width, "height": 1200})
    row = session.open(order).locator("[role=row][aria-level='15']")

    names = row.locator(".service, .operation")
    expect(names).to_have_text(["payment-gateway", "Charge"])
    assert names.evaluate_all("names => names.map(name => name.scrollWidth - name.clientWidth)") == [0, 0]


def test_incomplete_trace_is_arriving_for_a_minute(session: BrowserSession, server: RunningServer) -> None:
    start = time.time_ns()
    orphan = span("read", parent=span("GET /report"), start=start)
    server.export(request({"reports": [orphan]}), "arriving")
    eventually(lambda: server.get_json("/api/v1/traces", "arriving")["total"] == 1)
    session.page.clock.install()
    session.page.clock.set_fixed_time(start / 1e9 + 5)

    page = session.open("/traces?tenant=arriving")
    page.get_by_role("link", name="reports read (still arriving)").click()
    expect(page.get_by_text("Still arriving", exact=True)).to_be_visible()

    page.clock.set_fixed_time(start / 1e9 + 65)
    page.clock.fast_forward(60_000)
    expect(page.get_by_text("The root span is missing")).to_be_visible()


def test_new_installation_shows_the_time_with_data_unless_a_range_is_chosen(
    session: BrowserSession, order: str
) -> None:
    for chosen, is_expected in (("", lambda steps: 5 <= steps <= 40), ("&range=1h", lambda steps: steps >= 60)):
        page = session.open(f"/services/storefront?tenant={TENANT}{chosen}")
        expect(page.get_by_role("table", name="Operations")).to_be_visible()
        choose(page, "Menu of Requests per second", "Show as table")
        steps = page.get_by_role("table", name="Requests per second").get_by_role("rowheader")
        eventually(lambda steps=steps, is_expected=is_expected: is_expected(steps.count()))


def test_exceptions_of_a_service_have_their_message_on_a_phone(session: BrowserSession, order: str) -> None:
    session.page.set_viewport_size({"width": 390, "height": 800})
    page = session.open(f"/services/payment-gateway?tenant={TENANT}&view=errors")

    expect(page.get_by_role("table", name="Exceptions").get_by_text("card declined")).to_be_visible()
