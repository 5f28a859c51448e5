"""Signing in, roles, tenants and the page Access. `server` is open, and `secured` requires a login."""

import json
import re
from urllib.parse import parse_qs, urlsplit

import pytest
from playwright.sync_api import expect

from tests.alerting.service.files import write_files
from tests.support.command import http_request, running_server
from tests.support.polling import eventually
from tests.support.ports import free_port
from tests.support.spans import CLIENT, SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, fits, open_status, share, violations
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = pytest.mark.slow

PASSWORD, NEW_PASSWORD = "maple lantern orbit tide", "copper meadow violin frost"
ME = re.compile(r"/api/v1/me\?")
PHONE = {"width": 390, "height": 844}
TRACE_IDS = {"shop": b"\x5a" * 16, "bank": b"\xba" * 16}


@pytest.fixture(scope="module")
def secured(tmp_path_factory, provider):
    """Start a server with a trace in each of two tenants, and an incident in `default`."""
    directory, address = tmp_path_factory.mktemp("access"), f"127.0.0.1:{free_port()}"
    (directory / "secret").write_text("client secret")
    rules = [{"alert": "CartDown", "expr": "vector(1)", "labels": {"service": "cart"}}]
    options = [
        "--access=required",
        f"--http={address}",
        f"--public-url=http://{address}",
        f"--oidc-issuer={provider.url}",
        "--oidc-client-id=spanhouse",
        f"--oidc-client-secret-file={directory / 'secret'}",
        "--group-roles=shop-team=viewer@shop",
        f"--alerting-file={write_files(directory, provider.url, rules=rules, route={'group_wait': '1h'})}",
    ]
    with running_server("up", directory / "data", *options, *NO_SELF_TELEMETRY) as server:
        for tenant, trace_id in TRACE_IDS.items():
            root = span(f"GET /{tenant}", trace_id=trace_id, kind=SERVER)
            call = span("GET", kind=CLIENT, parent=root)
            spans = {f"{tenant}-web": [root, call], f"{tenant}-api": [span("GET", kind=SERVER, parent=call)]}
            server.export(request(spans), tenant)
        eventually(lambda: as_owner(server, "GET", "service-map", tenant="bank")["edges"])
        yield server


@pytest.fixture
def visitor(secured, provider, browser):
    """Open a page of `secured` with a new profile."""
    context = browser.new_context(permissions=["clipboard-read", "clipboard-write"])
    visitor = BrowserSession(context.new_page(), secured.url)
    yield visitor
    context.close()
    assert [problem for problem in visitor.problems if provider.url not in problem] == []


def as_owner(server, method, path, body=None, tenant="default"):
    token = (server.data_dir / "owner.token").read_text().strip()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "X-Scope-OrgID": tenant}
    content = json.dumps(body).encode() if body else None
    status, answer = http_request(server.addresses["http"], method, f"/api/v1/{path}", content, headers)
    assert status < 300, answer
    return json.loads(answer or b"{}")


def sign_in_with_token(page, server, name, *roles):
    """Sign in without the form, and without the time that a password takes."""
    token = as_owner(server, "POST", "tokens", {"name": name, "roles": roles})["token"]
    assert page.request.post(f"{server.url}/api/v1/sign-in", data={"token": token}).ok


def open_without_session(visitor, path):
    visitor.page.goto("about:blank")  # an open page would notice the end of the session at any time
    visitor.page.context.clear_cookies()
    visitor.open(path)


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def link(scope, name):
    return scope.get_by_role("link", name=name, exact=True)


def service(page, name):
    return link(page.get_by_role("table", name="Services"), name)


def test_invited_user_sets_changes_and_uses_a_password(visitor, secured):
    invitation = as_owner(secured, "POST", "users", {"name": "alice", "roles": ["editor"]})["invitation"]
    page = visitor.open(invitation)
    expect(page.get_by_label("Name")).to_have_value("alice")
    password = page.get_by_label("New password", exact=True)
    expect(password).to_be_focused()
    expect(password).to_have_attribute("autocomplete", "new-password")
    page.keyboard.type("short\n")
    expect(page.get_by_role("alert")).to_contain_text("a password needs 15")
    password.fill(PASSWORD)
    password.press("Enter")
    expect(page.get_by_role("button", name="Account")).to_contain_text("alice")
    open_status(page)
    expect(link(page, "Users")).to_have_count(0)

    page.set_viewport_size(PHONE)
    button(page, "More").click()
    choose(page, "Account", "Change password")
    page.get_by_label("Current password", exact=True).fill("not the password")
    password.fill(NEW_PASSWORD)
    password.press("Enter")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("wrong")  # its 401 ends no session
    page.get_by_label("Current password", exact=True).fill(PASSWORD)
    password.press("Enter")
    expect(page.get_by_role("dialog")).to_have_count(0)
    button(page, "More").click()
    choose(page, "Account", "Sign out")
    expect(page.get_by_role("heading", name="Sign in")).to_be_visible()

    visitor.open(invitation)
    expect(page.get_by_role("alert")).to_contain_text("this invitation was used")

    visitor.open("/alerts?node=cart")
    page.get_by_label("Name").fill("alice")
    expect(page.get_by_label("Name")).to_have_attribute("autocomplete", "username")
    expect(page.get_by_label("Password", exact=True)).to_have_attribute("autocomplete", "current-password")
    assert fits(page, PHONE["width"])
    page.get_by_label("Password", exact=True).fill(NEW_PASSWORD)
    button(page, "Sign in").click()
    expect(page).to_have_url(f"{secured.url}/incidents?node=cart")

    button(page, "Acknowledge").click()
    expect(page.get_by_role("article")).to_contain_text("Acknowledged")
    (incident,) = as_owner(secured, "GET", "incidents")["incidents"]
    assert incident["acknowledged"]["by"] == "alice"


def test_wall_screen_only_reads_outlasts_an_outage_and_ends_with_its_token(visitor, secured):
    token = as_owner(secured, "POST", "tokens", {"name": "wall", "roles": ["viewer@shop"]})["token"]
    page = visitor.open(f"/sign-in?next=/.//{secured.addresses['otlp_http']}")
    button(page, "Use an API token").click()
    page.get_by_label("API token", exact=True).fill(token)
    page.route("**/api/v1/sign-in", lambda route: route.fulfill(status=204), times=1)  # as if the cookie was dropped
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("Allow cookies")
    page.keyboard.press("Enter")
    expect(service(page, "shop-web")).to_be_visible()
    expect(page).to_have_url(f"{secured.url}/")
    button(page, "Page menu").click()
    expect(button(page, "Save view")).to_be_disabled()
    expect(button(page, "Save view")).to_have_accessible_description(re.compile("role editor in the tenant shop"))
    expect(page.get_by_label("Tenant")).to_have_count(0)
    assert parse_qs(urlsplit(share(page)).query)["tenant"] == ["shop"]
    for name, role in (("Checks", "admin"), ("Dashboards", "editor")):
        link(page, name).click()
        expect(page.get_by_role("main")).to_contain_text(f"you need the role {role} in the tenant shop")
    open_status(page)
    expect(page.get_by_role("main")).to_contain_text("only with a role for the tenant _spanhouse")

    page.route("**/api/v1/**", lambda route: route.fulfill(status=503, json={"detail": "the store is away"}))
    with page.expect_response(ME):
        visitor.open("/errors")
    expect(page.get_by_role("alert").first).to_contain_text("the store is away")
    expect(page).to_have_url(f"{secured.url}/errors")
    page.unroute_all()

    visitor.open("/dashboards")
    expect(page.get_by_text("Connected")).to_be_visible()
    as_owner(secured, "DELETE", "tokens/wall")
    expect(page).to_have_url(f"{secured.url}/sign-in?next=%2Fdashboards")


def test_provider_renews_a_session_once_and_not_after_signing_out(visitor, secured, provider):
    provider.answer = {"action": "deny"}
    page = visitor.open()
    link(page, "Sign in with 127.0.0.1").click()
    expect(page.get_by_role("alert")).to_contain_text("The provider has refused")
    provider.answer = {"sub": "sam"}
    visitor.open("/errors")
    link(page, "Sign in with 127.0.0.1").click()
    account = page.get_by_role("button", name="Account")
    expect(account).to_contain_text("sam")
    expect(page).to_have_url(f"{secured.url}/errors")
    account.click()
    expect(button(page, "Sign out")).to_be_visible()
    expect(button(page, "Change password")).to_have_count(0)

    visits = len(provider.requested_scopes)
    open_without_session(visitor, "/")
    expect(service(page, "shop-web")).to_be_visible()
    expect(account).to_be_visible()
    open_without_session(visitor, "/errors")
    expect(page.get_by_role("heading", name="Sign in")).to_be_visible()
    assert len(provider.requested_scopes) == visits + 1

    provider.answer = {"sub": "nina"}
    link(page, "Sign in with 127.0.0.1").click()
    expect(page.get_by_role("heading", name="You have no role yet")).to_be_visible()
    expect(page.get_by_role("main")).to_contain_text("<b>guests</b>, interns")
    choose(page, "Account", "Sign out")
    expect(page.get_by_role("heading", name="Sign in")).to_be_visible()
    other_tab = page.context.new_page()
    other_tab.goto(secured.url)
    expect(other_tab.get_by_role("heading", name="Sign in")).to_be_visible()
    assert len(provider.requested_scopes) == visits + 2


def test_user_with_too_many_groups_sees_the_cause_and_can_continue(visitor, secured, provider):
    provider.answer = {"sub": "otto"}
    page = visitor.open("/errors")
    link(page, "Sign in with 127.0.0.1").click()
    expect(page.get_by_role("alert")).to_contain_text("You are in too many groups")
    link(page, "Continue").click()
    expect(page.get_by_role("heading", name="You have no role yet")).to_be_visible()
    expect(page).to_have_url(f"{secured.url}/errors")


def test_selected_tenant_applies_to_requests_links_downloads_and_the_stream(visitor, secured):
    page = visitor.page
    sign_in_with_token(page, secured, "two tenants", "editor@shop", "editor@bank")
    visitor.open("/?range=6h")
    expect(service(page, "bank-web")).to_be_visible()  # no role allows `default`
    other_tab = page.context.new_page()  # keeps the stream of this tenant open
    other_tab.goto(page.url)
    expect(service(other_tab, "bank-web")).to_be_visible()
    service(page, "bank-web").click()

    page.get_by_label("Tenant", exact=True).select_option("shop")
    expect(service(page, "shop-web")).to_be_visible()
    expect(page).to_have_url(f"{secured.url}/services?range=6h&tenant=shop")
    expect(page.get_by_text("bank-")).to_have_count(0)
    other_tab.close()

    link(page, "Map").click()
    button(page, "Menu of Service map").click()
    assert "shop-api" in page.request.get(link(page, "Export as Mermaid").get_attribute("href")).text()
    choose(page, "Page menu", "Save view")
    button(page.get_by_role("dialog"), "Save").click()
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert len(as_owner(secured, "GET", "views", tenant="shop")["views"]) == 1

    dashboard = as_owner(secured, "POST", "dashboards", {"name": "Sales"}, "shop")
    visitor.open(f"/dashboards/{dashboard['id']}?tenant=shop")
    wait_until_loaded(page)
    button(page, "Page menu").click()
    assert page.request.get(page.get_by_text("Export as JSON").get_attribute("href")).json()["name"] == "Sales"

    path = f"/traces/{TRACE_IDS['shop'].hex()}?tenant=shop"
    assert b'as="fetch"' not in secured.get(path)[1]
    visitor.open(path)
    wait_until_loaded(page)
    with page.expect_download() as download:
        choose(page, "Page menu", "Download")
    assert b"shop-api" in download.value.path().read_bytes()

    visitor.open("/?tenant=default")
    expect(page.get_by_role("heading", name="You may not read the tenant default")).to_be_visible()


def test_admin_manages_users_and_tokens_and_verifies_the_audit_log(visitor, secured):
    page, name = visitor.page, "jürgen+ops@example.org"
    sign_in_with_token(page, secured, "root", "admin")
    link(visitor.open("/status"), "Users").click()
    dialog = page.get_by_role("dialog").last
    button(page, "New user").click()
    dialog.get_by_label("Name").fill(name)
    dialog.get_by_label("Tenant of role 1").fill("no/tenant")
    page.keyboard.press("Enter")
    expect(dialog.get_by_role("alert")).to_contain_text("invalid tenant")
    dialog.get_by_label("Tenant of role 1").fill("shop")
    page.keyboard.press("Enter")
    expect(button(page, "Copy")).to_be_focused()
    page.keyboard.press("Enter")
    expect(button(page, "Copied")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()").startswith(f"{secured.url}/sign-in#invitation=")
    row = page.get_by_role("row").filter(has_text=name)
    expect(row).to_contain_text("viewer@shopno password yet")

    button(page, f"Edit {name}").click()
    button(dialog, "Add role").click()
    dialog.get_by_label("Role 2", exact=True).select_option("editor")
    dialog.get_by_label("Disabled").check()
    button(dialog, "Save").click()
    expect(row).to_contain_text("editor, viewer@shopdisabled")
    button(page, f"Edit {name}").click()
    button(dialog, "Delete").click()
    button(page.get_by_role("dialog", name="Delete user"), "Delete").click()
    expect(row).to_have_count(0)

    page.set_viewport_size(PHONE)
    link(page, "Tokens").click()
    button(page, "New token").click()
    dialog.get_by_label("Name").fill("grafana")
    page.keyboard.press("Enter")
    token = page.get_by_role("region", name="Token grafana").locator("pre").inner_text()
    headers = {"Authorization": f"Bearer {token}"}
    assert secured.get("/api/v1/services", headers=headers)[0] == 200
    assert fits(page, PHONE["width"])
    button(page, "Done").click()
    expect(page.locator("pre")).to_have_count(0)
    button(page, "Revoke grafana").click()
    button(dialog, "Revoke").click()
    expect(button(page, "Revoke grafana")).to_have_count(0)
    assert secured.get("/api/v1/services", headers=headers)[0] == 401

    link(page, "Audit log").click()
    page.get_by_label("Actor").fill("root")
    expect(page.get_by_role("row").filter(has_text="revoke token")).to_have_text([re.compile("root")])
    button(page, "Verify").click()
    verification = page.get_by_role("form", name="Verification")
    expect(verification).to_contain_text("No faults in")
    page.get_by_label("Hash from the log").fill("0" * 64)
    button(page, "Verify").click()
    expect(verification.get_by_role("listitem")).to_contain_text("no record has the logged hash")
    assert fits(page, PHONE["width"])


def test_pages_of_access_control_are_accessible(secured, browser):
    with browser.new_context(reduced_motion="reduce", bypass_csp=True) as context:  # the policy would block axe
        page = context.new_page()
        page.goto(f"{secured.url}/sign-in?error=expired&with=token")
        expect(page.get_by_label("API token", exact=True)).to_be_focused()
        assert violations(page) == []
        sign_in_with_token(page, secured, "auditor", "admin")
        page.goto(f"{secured.url}/access?view=tokens")
        expect(button(page, "Revoke auditor")).to_be_visible()
        assert violations(page) == []


def test_open_server_needs_no_account_and_follows_the_tenant_of_a_link(session, server):
    held = []
    session.page.route(ME, lambda route: held.append(route))
    page = session.open()
    expect(service(page, "cart")).to_be_visible()  # rows do not wait for `me`
    with page.expect_response(ME):
        held[0].continue_()
    page.unroute_all()
    wait_until_loaded(page)
    expect(page.get_by_role("button", name="Account").or_(page.get_by_label("Tenant"))).to_have_count(0)

    # Without the refresh after a minute, only the stream of the tenant can report new data.
    page.add_init_script("const wait = setTimeout; setTimeout = (run, ms) => (ms >= 60000 ? 0 : wait(run, ms))")
    session.open("/?tenant=lab")
    button(page, "Send a test trace").wait_for()
    server.export(request({"lab-service": [span("GET /")]}), "lab")
    expect(link(page, "lab-service").first).to_be_visible()
    page.get_by_label("Tenant").select_option("default")
    expect(service(page, "cart")).to_be_visible()
    expect(link(page, "lab-service")).to_have_count(0)
    expect(page.get_by_label("Tenant").get_by_role("option")).to_have_text(["default", "lab"])

    remote = server.get_json("/api/v1/me") | {"is_encrypted": False}
    page.route(ME, lambda route: route.fulfill(json=remote))
    session.open("/access")
    expect(page.locator("pre")).to_have_text(f"spanhouse users add NAME --role admin --data-dir {server.data_dir}")
    expect(page.get_by_role("note")).to_contain_text("This connection is not encrypted")


def test_instances_on_two_ports_keep_their_sessions(session, server, secured):
    page = session.page
    sign_in_with_token(page, server, "first", "viewer")
    sign_in_with_token(page, secured, "second", "viewer")
    expect(session.open("/dashboards").get_by_role("button", name="Account")).to_contain_text("first")

    choose(page, "Account", "Sign out")

    expect(service(page, "cart")).to_be_visible()
    assert page.request.get(f"{server.url}/api/v1/me").json()["name"] == ""
    assert page.request.get(f"{secured.url}/api/v1/me").json()["name"] == "second"
