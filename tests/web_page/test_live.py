"""Live updates, for which all tabs share one connection."""

from __future__ import annotations

import secrets

import pytest
from playwright.sync_api import expect

from tests.support.command import RunningServer
from tests.support.spans import SERVER, request, span
from tests.web_page.browsing import BrowserSession
from tests.web_page.conftest import PROTOBUF

pytestmark = pytest.mark.slow

TABS = 10


def test_new_service_appears_without_reload(session: BrowserSession, server: RunningServer) -> None:
    page = session.open("/services")
    expect(page.get_by_role("table", name="Services").get_by_role("link", name="cart", exact=True)).to_be_visible()
    name = f"late-{secrets.token_hex(4)}"

    server.post("/v1/traces", request({name: [span("GET /", kind=SERVER)]}).SerializeToString(), PROTOBUF)

    expect(page.get_by_role("table", name="Services").get_by_role("link", name=name, exact=True)).to_be_visible()


def test_ten_tabs_work_at_once(session: BrowserSession) -> None:
    tabs = [session.page, *(session.page.context.new_page() for _ in range(TABS - 1))]
    for tab in tabs:
        tab.goto(f"{session.url}/status")
    for tab in tabs:
        expect(tab.get_by_text("Connected")).to_be_visible()
        expect(tab.get_by_text("ready", exact=True)).to_be_visible()


def test_event_source_gets_each_result_of_a_subscription(session):
    times = session.open().evaluate("""() => new Promise((resolve) => {
        const source = new EventSource("/api/v1/metrics/stream?query=time()&interval=1s"), times = [];
        source.addEventListener("result", (event) => {
            if (times.push(JSON.parse(event.data).data.result[0]) < 2) return;
            source.close();
            resolve(times);
        });
    })""")

    assert times[0] < times[1]
