"""Eight common jobs, from the overview to the correct answer, with a limit of clicks for each."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import Locator, expect

from tests.query.queues.messages import END, START
from tests.support.command import RunningServer, running_server
from tests.support.effort import IS_RELEASE
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.servers import NO_SELF_TELEMETRY
from tests.web_page.shop_incidents import DAY, shop_requests
from tests.web_page.user import Device, User

pytestmark = pytest.mark.slow

# Each pair of width, input and theme occurs.
DEVICES = [
    Device(1440, 900, "mouse", "light"),
    Device(1024, 700, "keyboard", "light"),
    Device(390, 844, "keyboard", "dark"),
    Device(390, 844, "mouse", "light"),
    Device(1024, 700, "mouse", "dark"),
    Device(1440, 900, "keyboard", "dark"),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with running_server("up", tmp_path_factory.mktemp("jobs") / "data", "--no-alerting", *NO_SELF_TELEMETRY) as server:
        for request in shop_requests():
            server.export(request)

        def calls(start: int, end: int) -> int:
            edges = server.get_json("/api/v1/service-map", from_=start, to=end)["edges"]
            return sum(edge["calls"] for edge in edges if edge["server"] == "checkout")

        eventually(lambda: calls(START, END) == calls(START - DAY, END - DAY) == 90)
        yield server


def rows(user: User, table: str) -> Locator:
    return user.page.get_by_role("table", name=table, exact=True).locator("tbody tr")


def find_why_checkout_fails(user: User) -> None:
    user.go_to("Errors")
    user.select(rows(user, "Errors").get_by_text("CurrencyMismatchError").locator("xpath=ancestor-or-self::a"))
    user.read(user.page.get_by_role("region", name="Origin").get_by_role("definition").filter(has_text="2.4.1"))
    user.select(user.page.get_by_role("link", name="All traces"))
    user.select(user.page.get_by_text("What do these spans have in common?"))
    differences = rows(user, "Significant differences")
    expect(differences).to_have_text([re.compile(r"status.*error.*100%"), re.compile(r"user\.tier.*gold.*100%")])
    user.read(differences.last)


def find_why_storefront_is_slow(user: User) -> None:
    user.select(rows(user, "Services").get_by_role("link", name="storefront", exact=True), focus_key="j")
    user.select(rows(user, "Operations").get_by_role("link", name="GET /search", exact=True), focus_key="j")
    user.select(rows(user, "Traces").get_by_role("link").first, focus_key="j")
    user.read(user.page.get_by_role("button", name="700 ms in SELECT products"))


def find_trace_of_order(user: User) -> None:
    user.go_to("Traces")
    user.search("4711")
    expect(rows(user, "Traces")).to_have_count(1)
    user.select(rows(user, "Traces").get_by_role("link"))
    panel = user.page.get_by_role("complementary")
    user.read(panel.get_by_role("heading", name="POST /orders"))
    user.read(panel.get_by_role("definition").filter(has_text=re.compile("^4711")))


def find_callers_of_database(user: User) -> None:
    user.go_to("Map")
    user.select_on_map("database postgresql:shop")
    callers = user.page.get_by_role("table", name="Called by").locator("tbody tr")
    expect(callers).to_have_count(3)
    for name in ("catalog", "checkout", "worker"):
        user.read(callers.filter(has_text=re.compile(rf"{name}.*\d/s")))


def check_new_service(user: User) -> None:
    changes = user.page.get_by_role("region", name="Recent changes").get_by_role("listitem")
    new_services = changes.filter(has_text="New service")
    user.read(new_services.get_by_role("link", name="pricing", exact=True))
    expect(new_services).to_have_count(1)


def share_view(user: User) -> None:
    """Share a live view. Its address needs no click, but would show other data later."""
    page = user.page
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto(page.url.partition("?")[0] + "errors?from=now-3d")
    page.evaluate("navigator.clipboard.writeText('')")
    user.select(page.get_by_role("button", name="Share"))
    link = eventually(lambda: page.evaluate("navigator.clipboard.readText()"))
    assert {"from", "to"} <= parse_qs(urlsplit(link).query).keys()
    assert "now" not in link
    page.goto(link)
    user.read(rows(user, "Errors").filter(has_text="CurrencyMismatchError"))
    expect(page.get_by_title("Live", exact=True)).to_have_count(0)


def find_changes_since_yesterday(user: User) -> None:
    user.go_to("Map")
    user.select(user.page.get_by_role("main").get_by_text("Changes", exact=True))
    user.select(user.page.get_by_role("button", name="a day earlier"))
    user.read(rows(user, "Changed").first.filter(has_text=re.compile(r"storefront.*checkout.*Errors: 0% → 16\.7%")))


def find_queue_that_backs_up(user: User) -> None:
    user.select(rows(user, "Services").filter(has_text="worker").get_by_role("link", name="queue 5 min behind"))
    user.read(user.page.get_by_role("heading", name="orders", level=1))
    user.read(rows(user, "Consumers").filter(has_text=re.compile(r"worker.*5(\.\d+)? min behind")))


MAX_CLICKS = {
    find_why_checkout_fails: 4,
    find_why_storefront_is_slow: 3,
    find_trace_of_order: 2,
    find_callers_of_database: 2,
    check_new_service: 0,
    share_view: 1,
    find_changes_since_yesterday: 3,
    find_queue_that_backs_up: 2,
}
CASES = [
    pytest.param(job, device, id=f"{job.__name__}-{device}")
    for number, job in enumerate(MAX_CLICKS)
    for device in (DEVICES if IS_RELEASE else [DEVICES[number % len(DEVICES)]])
]


@pytest.mark.parametrize(("job", "device"), CASES)
def test_job_needs_few_clicks(session: BrowserSession, job: Callable[[User], None], device: Device) -> None:
    session.page.set_viewport_size({"width": device.width, "height": device.height})
    session.page.emulate_media(color_scheme=device.theme)
    user = User(session.open(f"/?from={START}&to={END}"), device)
    wait_until_loaded(user.page)

    job(user)

    assert user.clicks <= MAX_CLICKS[job]
