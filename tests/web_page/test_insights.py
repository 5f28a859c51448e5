"""The page Insights, with 14 days of generated history."""

import re

import pytest
from playwright.sync_api import expect

from tests.support.command import running_server
from tests.support.history import last_weekday, store_history, unusual_night
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

END = last_weekday(3, 12)


@pytest.fixture(scope="module")
def server(tmp_path_factory, embedded_stores):
    data_dir = tmp_path_factory.mktemp("insights") / "data"
    with embedded_stores.open(data_dir / "engine") as store:
        store_history(store, "default", END)
    with running_server("up", data_dir, "--retention-spans=30d", *NO_SELF_TELEMETRY) as server:
        yield server


def test_entries_have_a_chart_a_recommendation_and_links(session):
    page = session.open(f"/insights?at={END}")

    entries = page.get_by_role("article")
    expect(entries.get_by_role("heading")).to_have_text(
        [
            "/data on db runs out of disk space in 20 days",
            "The memory of cart seems to leak",
            "The mean latency of search has risen",
            "The error rate of checkout was unusually high",
        ]
    )
    expect(entries.locator("canvas")).to_have_count(4)
    expect(entries.first).to_contain_text("to last 90 days")
    expect(entries.first.get_by_role("link", name="Show host")).to_have_attribute("href", "/network?node=id-of-db")
    entries.last.get_by_role("link", name="Explain").click()
    expect(page).to_have_url(re.compile(rf"/explain\?service=checkout&from={unusual_night(END)}"))


def test_page_without_history_does_not_say_that_all_is_well(session):
    page = session.open("/services?tenant=new")
    page.get_by_role("link", name="Insights").click()

    expect(page.get_by_role("heading", name="Too little history")).to_be_visible()


def test_page_asks_again_until_the_search_is_complete(session):
    unfinished = {"entries": [], "total": 0, "examined": 1, "learning": 0, "progress": 0.5}
    session.page.route("**/insights/overview?*", lambda route: route.fulfill(json=unfinished), times=2)

    expect(session.open(f"/insights?at={END}").get_by_role("article")).to_have_count(4)
