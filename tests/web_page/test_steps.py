"""A release that adds statements, on the pages of its service, its traces and its database."""

import time

import pytest
from playwright.sync_api import expect

from tests.support.polling import eventually
from tests.support.spans import SECOND
from tests.support.suites import CONTRACT, basket, write_requests

pytestmark = pytest.mark.slow


def test_added_statements_are_named_on_each_page(server, session):
    release = time.time_ns() - 200 * SECOND
    slow = basket(30, is_slow=lambda number: number % 3 == 0)
    server.export(write_requests(basket(30), start=release - 100 * SECOND), "steps")
    server.export(write_requests(slow, start=release, version="2", times={CONTRACT: 300}), "steps")
    eventually(lambda: server.get_json("/api/v1/releases", "steps")["releases"])

    page = session.open("/services/shop?tenant=steps&view=releases")
    card = page.get_by_role("region", name="What 2 has changed since 1")
    expect(card).to_contain_text('3 → 24 steps a request, in 10 of 30 requests (customer.tier = "contract")')
    expect(card.get_by_role("row").filter(has_text="FROM stock")).to_contain_text("repeated in a loop")

    card.get_by_role("link", name="Compare").click()
    expect(page.get_by_role("table", name="Steps of GET /basket/")).to_contain_text("FROM contracts")
    expect(page.get_by_role("list", name="Findings")).to_contain_text("shop SELECT * FROM stock WHERE sku = ?")
    page.go_back()
    card.get_by_role("link", name="Example").click()
    expect(page.get_by_role("row").filter(has_text="19 more")).to_contain_text("FROM stock")
    expect(page.get_by_role("row").filter(has_text="FROM contracts")).to_be_visible()

    repeated = session.open("/services/shop?tenant=steps&view=operations").get_by_role("table", name="Repeated steps")
    expect(repeated.locator("tbody tr")).to_contain_text(["FROM stock"])
    expect(repeated).not_to_contain_text("or earlier")
