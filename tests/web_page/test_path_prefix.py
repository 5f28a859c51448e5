"""The web UI behind nginx, below a path prefix. No request and no link may leave the prefix."""

import json
import re
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect
from spanhouse_client import Spanhouse
from spanhouse_query.web.web_page import PAGE_PATHS

from tests.access.guide import manage, nginx_with
from tests.alerting.service.files import write_files
from tests.support.command import running_server
from tests.support.effort import IS_RELEASE
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.ports import free_port
from tests.support.spans import SERVER, request, span
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import choose, share
from tests.web_page.servers import NO_SELF_TELEMETRY

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SERVER_BLOCK = """server {{
    listen 127.0.0.1:{port};
    location {prefix}/ {{ proxy_pass {upstream}; proxy_http_version 1.1; proxy_set_header Host $http_host; }}
    location / {{ access_log outside.log; return 404; }}
}}"""
# With a slash after the upstream, nginx removes the prefix.
PROXIES = {"kept": ("/ops/spanhouse", ""), "removed": ("/traces", "/")}
GO_TO = "url => { history.pushState(null, '', url); dispatchEvent(new PopStateEvent('popstate')) }"


@pytest.fixture(scope="module", params=PROXIES)
def proxy(request):
    return PROXIES[request.param]


@pytest.fixture(scope="module")
def site(proxy, tmp_path_factory, provider):
    (prefix, slash), directory, port = proxy, tmp_path_factory.mktemp("prefix"), free_port()
    origin, root = f"http://127.0.0.1:{port}", span("GET /cart", kind=SERVER, error=True)
    (directory / "secret").write_text("client secret")
    files = write_files(
        directory, provider.url, rules=[{"alert": "Down", "expr": "vector(1)"}], route={"group_wait": "1h"}
    )
    options = [
        *("--access=required", f"--public-url={origin}{prefix}{slash}", f"--alerting-file={files}"),
        *(f"--oidc-issuer={provider.url}", "--oidc-client-id=spanhouse", "--group-roles=shop-team=admin"),
        f"--oidc-client-secret-file={directory / 'secret'}",
    ]
    with ExitStack() as stack:
        server = stack.enter_context(running_server("up", directory / "data", *options, *NO_SELF_TELEMETRY))
        block = SERVER_BLOCK.format(port=port, prefix=prefix, upstream=server.url + slash)
        stack.enter_context(nginx_with(directory, block, port))
        server.export(request({"cart": [root]}))
        token = manage(server, "tokens add tests --role admin")
        client = Spanhouse(f"{origin}{prefix}/", token=token)
        eventually(lambda: client.get("/api/v1/traces")["traces"])
        yield SimpleNamespace(
            origin=origin,
            prefix=prefix,
            url=origin + prefix,
            server=server,
            token=token,
            client=client,
            trace_id=root.trace_id.hex(),
        )
    assert (directory / "outside.log").read_text() == ""


@pytest.fixture
def visitor(site, provider, browser):
    with browser.new_context(permissions=["clipboard-read", "clipboard-write"]) as context:
        visitor = BrowserSession(context.new_page(), site.url)
        yield visitor
    assert [text for text in visitor.problems if provider.url not in text and site.server.url not in text] == []


def links_outside(page, site):
    urls = page.locator("[href], [src]").evaluate_all("all => all.map(element => String(element.href ?? element.src))")
    return [url for url in urls if url.startswith(site.origin) and not url.startswith(f"{site.url}/")]


@pytest.mark.parametrize("proxy", PROXIES if IS_RELEASE else ["kept"], indirect=True, scope="module")
def test_all_pages_stay_below_the_prefix(site, visitor):
    assert visitor.page.request.post(f"{site.url}/api/v1/sign-in", data={"token": site.token}).ok
    incident = eventually(lambda: site.client.get("/api/v1/incidents")["incidents"])[0]
    items = ["/services/cart", f"/traces/{site.trace_id}", f"/incidents/{incident['id']}"]
    page = visitor.open("")
    wait_until_loaded(page)

    for path in [*items, *(path for path in PAGE_PATHS if "{" not in path and path != "/sign-in")]:
        page.evaluate(GO_TO, site.url + path)
        wait_until_loaded(page)
        assert (path, links_outside(page, site)) == (path, [])
        assert "Not found" not in page.title()
    expect(page.locator(".connection")).to_have_text("Connected")

    visitor.open("/logs?view=tail")
    wait_until_loaded(page)
    site.server.export(logs_request({"cart": [record("a live record")]}))
    expect(page.get_by_role("main")).to_contain_text("a live record")

    visitor.open("/start").get_by_role("button", name="Send a test trace").click()
    page.get_by_role("link", name="Open the trace").click()
    expect(page.get_by_role("treegrid")).to_contain_text("GET /hello")
    expect(visitor.open("/no/page").get_by_text("This page does not exist")).to_be_visible()


def test_user_signs_in_shares_downloads_and_signs_out(site, visitor, provider):
    provider.answer, path = {"sub": "sam"}, f"/traces/{site.trace_id}?tenant=default"
    page = visitor.open(path)
    page.locator("a[href*='/sign-in/provider']").click()
    expect(page.get_by_role("treegrid")).to_contain_text("GET /cart")
    assert [cookie["path"] for cookie in page.context.cookies() if "spanhouse" in cookie["name"]] == [site.prefix]
    assert share(page).startswith(site.url + path)

    with page.expect_download() as download:
        choose(page, "Page menu", "Download")
    assert json.loads(download.value.path().read_bytes())["resourceSpans"]
    page.locator(".breadcrumb").click()
    expect(page).to_have_url(f"{site.url}/traces?tenant=default")

    choose(page, "Account", "Sign out")
    expect(page).to_have_url(re.compile(f"^{site.url}/sign-in"))
    assert page.request.get(f"{site.url}/api/v1/services").status == 401


def test_links_of_the_server_have_the_prefix_and_direct_requests_need_none(site, visitor):
    assert site.client.get("/openapi.json")["servers"] == [{"url": site.prefix}]
    alerts = eventually(lambda: site.client.get("/alertmanager/api/v2/alerts"))
    assert alerts[0]["generatorURL"].startswith(f"{site.url}/")
    assert f"{site.url}/sign-in" in manage(site.server, "users add alice --role viewer")

    assert site.server.get("/readyz")[0] == 200
    visitor.page.goto(f"{site.server.url}/map")
    expect(visitor.page).to_have_url(f"{site.server.url}{site.prefix}/sign-in?next=%2Fmap")


def test_help_opens_the_manual_below_the_prefix(site, visitor):
    assert visitor.page.request.post(f"{site.url}/api/v1/sign-in", data={"token": site.token}).ok
    page = visitor.open("/logs")
    page.get_by_role("button", name="Help", exact=True).click()

    with page.expect_popup() as popup:
        page.get_by_role("link", name="Read about this page").click()

    expect(popup.value).to_have_url(f"{site.url}/manual/docs/guides/logs.html")
    expect(popup.value.get_by_role("heading", level=1)).to_contain_text("logs")
    assert links_outside(popup.value, site) == []


def test_manual_can_be_searched_before_signing_in(site, visitor):
    page = visitor.open("/manual/")
    page.get_by_role("searchbox").fill("I forgot my password")
    expect(page.get_by_role("region", name="Search results")).to_contain_text("Control access")
    assert links_outside(page, site) == []
