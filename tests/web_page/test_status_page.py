"""An admin publishes a heartbeat and a DNS check, and a visitor without a login follows their states."""

import re

import pytest
from playwright.sync_api import expect

from tests.support.command import running_server
from tests.support.dns_server import dns_server
from tests.support.polling import eventually
from tests.web_page.browsing import BrowserSession
from tests.web_page.page_checks import fits, violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

RECORD = ("db.internal.example", "A")


@pytest.fixture
def server(tmp_path):
    (tmp_path / "checks.yaml").write_text("checks: {payroll: {heartbeat: 1d}}")
    options = ("--access=required", "--metrics-segment-age=200ms", f"--checks-file={tmp_path}/checks.yaml")
    with running_server("up", tmp_path / "data", *options, *NO_SELF_TELEMETRY) as server:
        yield server


@pytest.fixture
def admin(server, browser):
    headers = {"Authorization": f"Bearer {(server.data_dir / 'owner.token').read_text().strip()}"}
    with browser.new_context(reduced_motion="reduce", bypass_csp=True) as context:
        user = {"name": "admin", "roles": ["admin"]}
        token = context.request.post(f"{server.url}/api/v1/tokens", data=user, headers=headers).json()["token"]
        assert context.request.post(f"{server.url}/api/v1/sign-in", data={"token": token}).ok
        session = BrowserSession(context.new_page(), server.url)
        yield session
    assert session.problems == []


@pytest.fixture
def visitor(server, browser):
    with browser.new_context(viewport={"width": 390, "height": 844}) as context:
        session = BrowserSession(context.new_page(), server.url)
        yield session
    assert session.problems == []


def create_public_check(page, name, check_type, fields):
    dialog = page.get_by_role("dialog")
    page.get_by_role("button", name="New check").click()
    dialog.get_by_label("Type", exact=True).select_option(label=check_type)
    for label, text in {"Name": name, **fields}.items():
        dialog.get_by_role("textbox", name=label, exact=True).fill(text)
    dialog.get_by_label("Show on the public status page").check()
    dialog.get_by_role("button", name="Create").click()
    expect(page.get_by_role("complementary").get_by_role("heading", name=name)).to_be_visible()


def expect_states(admin, visitor, state):
    for name in ("Backup", "Database"):
        row = admin.page.get_by_role("row").filter(has=admin.page.get_by_role("link", name=name, exact=True))
        expect(row.locator(".state-label")).to_have_text(state)
    eventually(lambda: visitor.open("/public/status").locator("li strong").all_inner_texts() == [state, state])


def test_heartbeat_and_dns_check_fail_and_recover_in_public(server, admin, visitor):
    assert server.get("/public/status")[0] == 404
    page = admin.open("/checks")
    panel = page.get_by_role("complementary")
    with dns_server({RECORD: ["192.0.2.66"]}) as name_server:
        fields = {"URL or address": RECORD[0], "DNS server": name_server.address, "Expected records": "192.0.2.1"}
        create_public_check(page, "Database", "DNS", fields | {"Interval": "2s"})
        create_public_check(page, "Backup", "Heartbeat", {"Period or schedule": "1d"})
        url = panel.locator("pre", has_text="curl").inner_text().split()[-1]
        assert visitor.page.request.post(f"{url}/2", data="copying\ndisk is full").ok

        expect_states(admin, visitor, "down")
        expect(panel.get_by_role("list", name="Last run")).to_contain_text("failed with exit code 2")
        assert panel.get_by_text("disk is full").inner_text().endswith("copying\ndisk is full")
        expect(panel.locator("dl")).to_contain_text(re.compile(r"Next run\s*due .*\d"))
        assert violations(page) == []
        expect(visitor.page.get_by_role("heading")).to_have_text(["Some systems are down", "Backup", "Database"])
        assert re.findall(r"payroll|example|192\.0|127\.0|local|disk|exit|(?i:dns)", visitor.page.content()) == []
        for path in ("/api/v1/checks", "/api/v1/checks/Backup", "/api/v1/status", "/api/v1/alerts"):
            assert visitor.page.request.get(server.url + path).status == 401

        name_server.records[RECORD] = ["192.0.2.1"]
        assert visitor.page.request.get(url).ok
        expect_states(admin, visitor, "up")
    assert visitor.page.request.get(f"{server.url}/public/status").headers["refresh"] == "60"
    assert fits(visitor.page, 390)
    assert violations(visitor.page) == []
    expect(panel.get_by_role("link", name="Status page")).to_have_attribute("href", "/public/status")
