"""Every page passes axe's checks for WCAG 2.2 AA, in both themes."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page

from tests.support.command import RunningServer, running_server
from tests.web_page.browsing import wait_until_loaded
from tests.web_page.conftest import store_cart_traces
from tests.web_page.page_checks import violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

TRACE = "/traces/TRACE"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    """Start a server with the built-in rules, so that their list is checked too."""
    with running_server("up", tmp_path_factory.mktemp("axe") / "data", *NO_SELF_TELEMETRY) as server:
        store_cart_traces(server)
        yield server


@pytest.fixture(scope="module")
def page(browser: Browser) -> Iterator[Page]:
    """Open a page for all tests. The content security policy is bypassed, because it would block axe's script."""
    context = browser.new_context(reduced_motion="reduce", bypass_csp=True)
    yield context.new_page()
    context.close()


@pytest.mark.parametrize(
    "address",
    [
        "/",
        "/services",
        "/services/cart",
        "/map",
        "/map?as=table",
        "/map?as=changes",
        "/map?as=regions",
        "/map?chosen=service:cart",
        "/traces",
        "/traces?q=service%20=",
        "/traces?view=analyze&group_by=service,http.route&measure=count&measure=p99(duration)&limit=1&compare=true",
        TRACE,
        f"{TRACE}?view=logs",
        f"{TRACE}?view=flame",
        f"{TRACE}?view=statistics",
        f"{TRACE}?view=compare",
        "/logs",
        "/dashboards",
        "/errors",
        "/errors?chosen=ERROR",
        "/explain",
        "/incidents",
        "/rules",
        "/rules?new=1",
        "/insights",
        "/slos",
        "/slos?new=1",
        "/report",
        "/checks",
        "/network",
        "/metric",
        "/start",
        "/receivers",
        "/privacy",
        "/links",
        "/status",
    ],
)
def test_page_has_no_violations(server: RunningServer, page: Page, address: str) -> None:
    trace = json.loads(server.get("/api/v1/traces?limit=1")[1])["traces"][0]["trace_id"]
    error = json.loads(server.get("/api/v1/errors")[1])["groups"][0]["id"]
    page.goto(f"http://{server.addresses['http']}{address.replace('TRACE', trace).replace('ERROR', error)}")
    wait_until_loaded(page)

    assert violations(page) == []


@pytest.mark.parametrize("key", ["?", "Control+k"])
def test_dialog_has_no_violations(server: RunningServer, page: Page, key: str) -> None:
    page.goto(f"http://{server.addresses['http']}/")
    wait_until_loaded(page)
    page.keyboard.press(key)
    page.get_by_role("dialog").wait_for()

    assert violations(page) == []


def test_open_picker_has_no_violations(server: RunningServer, page: Page) -> None:
    page.goto(f"http://{server.addresses['http']}/traces?view=analyze")
    wait_until_loaded(page)
    page.get_by_role("combobox", name="Group by").click()
    page.get_by_role("listbox").wait_for()

    assert violations(page) == []
