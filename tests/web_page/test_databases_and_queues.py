"""The pages for databases and queues, with a slow statement and a queue that backs up."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import Locator, Page, expect

from tests.query.queues.messages import END, START, backing_up, process, send
from tests.support.command import RunningServer
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, SECOND, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import list_cut_texts
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

RANGE = f"from={START}&to={END}"
UNUSUAL = "<b>a/b?</b>" + "x" * 200


def queries(text: str, count: int, milliseconds: int, namespace: str = "shop", start: int = START) -> list[Span]:
    return [
        span(
            "SELECT",
            kind=CLIENT,
            start=start + number * SECOND,
            duration=milliseconds * MILLISECOND,
            attributes={"db.system.name": "postgresql", "db.namespace": namespace, "db.query.text": f"{text} {number}"},
        )
        for number in range(count)
    ]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    orders, mails = send("orders"), send("mails", every=3 * SECOND)
    spans = {
        "shop": [*orders, *mails, *send(UNUSUAL), *queries("SELECT * FROM carts WHERE id =", 180, 1)],
        "catalog": [*queries("SELECT * FROM products LIMIT", 18, 100), *queries("SELECT", 1, 1, UNUSUAL)],
        "worker": [*process("orders", orders, backing_up), *process("mails", mails), *queries("CALL report", 1, 900)],
    }
    spans["catalog"] += queries("SELECT * FROM products LIMIT", 18, 10, start=START - 60 * SECOND)
    with quiet_server(tmp_path_factory.mktemp("peers")) as server:
        server.export(request(spans))
        eventually(lambda: len(server.get_json("/api/v1/queues", from_=START, to=END)["queues"]) == 3)
        yield server


def rows(page: Page, table: str) -> Locator:
    return page.get_by_role("table", name=table).locator("tbody tr")


def open_from_services(session: BrowserSession, title: str) -> Page:
    page = session.open(f"/?{RANGE}")
    page.get_by_role("navigation", name="Pages").get_by_role("link", name=title).click()
    return page


def test_two_clicks_show_the_callers_of_a_database_and_its_statements(session: BrowserSession) -> None:
    page = open_from_services(session, "Databases")
    page.get_by_role("link", name="postgresql:shop").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("postgresql:shop")
    expect(rows(page, "Callers")).to_contain_text([re.compile(r"shop.*\d/s"), "catalog", "worker"])

    first = rows(page, "Statements").first
    expect(first).to_contain_text("SELECT * FROM products LIMIT ?")
    expect(first).to_contain_text(re.compile(r"10. slowerwas 10 ms"))
    page.get_by_role("button", name="Slowest").click()
    expect(first).to_contain_text("CALL report ?")
    page.get_by_role("button", name="Most frequent").click()
    expect(first).to_contain_text("SELECT * FROM carts WHERE id = ?")

    statement = page.get_by_role("link", name="SELECT * FROM products LIMIT ?")
    statement.press("Enter")
    panel = page.get_by_role("complementary", name="Selected statement")
    expect(panel.get_by_role("listitem")).to_have_text(re.compile(r"catalog\s*18 calls"))
    expect(panel.get_by_role("button", name="Close")).to_be_focused()
    assert list_cut_texts(page.locator("a.statement")) == []
    page.keyboard.press("Escape")
    expect(statement).to_be_focused()
    statement.press("Enter")
    panel.get_by_role("link", name="Show traces").click()
    expect(page.get_by_role("main")).to_contain_text("18 traces")


def test_one_click_shows_the_queue_that_backs_up(session: BrowserSession) -> None:
    page = open_from_services(session, "Queues")
    expect(rows(page, "Queues")).to_contain_text(
        [re.compile(r"orders.*10 min behind.*≈ \d+estimate"), re.compile("mails.*keeps up"), "wait unknown"]
    )
    page.get_by_role("link", name="orders").click()
    expect(page.locator("figcaption")).to_contain_text(["Wait time", "Backlog (estimate)", "Messages per second"])
    expect(rows(page, "Consumers")).to_contain_text([re.compile(r"worker.*min behind.*0\.11/s")])
    expect(rows(page, "Producers")).to_contain_text([re.compile(r"shop.*0\.17/s")])

    page.get_by_role("link", name="Show traces").click()
    expect(page.get_by_role("button", name="Newest")).to_have_attribute("aria-pressed", "true")


@pytest.mark.parametrize("address", [f"/?{RANGE}", f"/map?{RANGE}", f"/map?{RANGE}&at={END}"])
def test_each_map_marks_the_consumer_that_is_behind(session: BrowserSession, address: str) -> None:
    expect(session.open(address).locator('[data-id="service:worker"]')).to_contain_text("delayed")


def test_queue_that_stopped_while_behind_is_grey(session: BrowserSession) -> None:
    page = session.open(f"/queues?name=orders&from={START}&to={END + 300 * SECOND}")

    expect(page.locator(".queue-state .tone-unknown").first).to_have_text(
        re.compile(r"No messages for 5 min; last backlog \d+")
    )


def test_unusual_names_fit_a_phone_and_empty_pages_explain_themselves(session: BrowserSession) -> None:
    page = session.page
    page.set_viewport_size({"width": 390, "height": 800})
    for path, text in (("databases", "SELECT ?"), ("queues", "no service has recently recorded receiving")):
        session.open(f"/{path}?{RANGE}")
        page.get_by_role("searchbox", name="Search names and services").fill("<B>")
        expect(rows(page, path)).to_have_count(1)
        assert page.evaluate("document.documentElement.scrollWidth") <= 390
        page.get_by_role("link", name=UNUSUAL).click()
        expect(page.get_by_role("main")).to_contain_text(text)
        wait_until_loaded(page)
        assert page.evaluate("document.documentElement.scrollWidth") <= 390

        session.open(f"/{path}?from={START - 7200 * SECOND}&to={START - 3600 * SECOND}")
        expect(page.get_by_role("main")).to_contain_text(f"{path.title()} appear when")
        session.open(f"/{path}?name=missing")
        expect(page.get_by_role("alert")).to_contain_text("'missing'")
