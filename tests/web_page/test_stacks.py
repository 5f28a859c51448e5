"""Sampled stacks, from the list of operations to the panel of a span."""

import pytest
from playwright.sync_api import expect

from tests.support.polling import eventually
from tests.support.stacks import BLOCKED, RETRY, sampled_request, sampled_span
from tests.web_page.page_checks import violations
from tests.web_page.servers import quiet_server

pytestmark = pytest.mark.slow

FRAMES = ["Event.wait (threading.py:629)", "retry_payment (shop.py:46)", "order (app.py:9)"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with quiet_server(tmp_path_factory.mktemp("stacks")) as server:
        latest = sampled_span(f"{RETRY} 500\nmalformed\n{BLOCKED} 200\n[other] 100")
        server.export(sampled_request([latest, sampled_span(f"{RETRY} 200", seconds_ago=90)]))
        eventually(lambda: server.get_json("/api/v1/select/stacks")["spans"])
        yield server


def test_operation_and_span_show_their_stacks(session):
    page = session.open("/services/shop?view=operations")
    page.get_by_role("link", name="GET /order").click()

    card = page.get_by_role("region", name="Slow code")
    expect(card.locator("summary").first).to_contain_text("retry_payment 700 ms")
    expect(card.get_by_role("listitem")).to_have_text(FRAMES)
    assert violations(page) == []
    card.get_by_role("link", name="Example trace").click()

    stacks = page.get_by_label("Selected span").locator(".sampled-stack")
    rows = ["retry_payment 500 ms", "ask_legacy_host 200 ms another task blocks the event loop", "100 ms other stacks"]
    expect(stacks.locator("summary")).to_contain_text(rows)
    expect(stacks.get_by_role("listitem")).to_have_text(FRAMES)
    assert violations(page) == []
