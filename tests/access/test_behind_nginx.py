"""A server behind nginx with https, configured as in the guide, whose users sign in at a provider."""

import ssl
import time
from contextlib import ExitStack
from types import SimpleNamespace
from urllib.parse import parse_qsl, urlsplit

import httpx2
import pytest
import trustme

from tests.access.guide import example, manage, nginx_with, server_with
from tests.support.oidc_provider import CLIENT_SECRET, running_provider
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

USERS = {"17": {"preferred_username": "Alice", "groups": ["shop-team", "Büro"]}, "18": {"email": "bob@example.org"}}


def running_nginx(directory, authority, port, upstream):
    authority.issue_cert("localhost").private_key_and_cert_chain_pem.write_to_path(directory / "tls.pem")
    files = dict.fromkeys(("/etc/nginx/traces.pem", "/etc/nginx/traces.key"), directory / "tls.pem")
    server = example("proxy_pass", {"443": f"127.0.0.1:{port}", "http://127.0.0.1:8080": upstream, **files})
    return nginx_with(directory, server, port)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory, authority, port = tmp_path_factory.mktemp("nginx"), trustme.CA(), free_port()
    url = f"https://localhost:{port}"
    with ExitStack() as stack:
        issuer = stack.enter_context(running_provider(USERS)).url
        (directory / "secret").write_text(CLIENT_SECRET)
        replacements = {
            "https://traces.example.org": url,
            "https://id.example.org/realms/main": issuer,
            "/run/secrets/oidc": directory / "secret",
        }
        configuration = example("oidc_issuer", replacements)
        server = stack.enter_context(server_with(directory, configuration, "--trusted-proxies=127.0.0.1"))
        stack.enter_context(running_nginx(directory, authority, port, server.url))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        authority.configure_trust(tls)
        yield SimpleNamespace(url=url, issuer=issuer, server=server, tls=tls)


@pytest.fixture
def browser(site):
    with httpx2.Client(base_url=site.url, verify=site.tls, timeout=MAX_SECONDS, trust_env=False) as client:
        yield client


def begin(browser, next_path="/"):
    return browser.get("/sign-in/provider", params={"next": next_path}).headers["location"]


def callback_url(browser, provider_url, **form):
    return browser.post(provider_url, data=form).headers["location"]


def test_user_signs_in_at_the_provider_and_has_the_roles_of_the_groups(site, browser):
    assert browser.get("/api/v1/services").status_code == 401
    callback = callback_url(browser, begin(browser, "/traces?q=a%20b&tenant=shop"), sub="17")

    response = browser.get(f"{callback}&session_state=1")

    assert (response.status_code, response.headers["location"]) == (303, "/traces?q=a%20b&tenant=shop")
    (cookie,) = (cookie for cookie in browser.cookies.jar if cookie.domain.startswith("localhost"))
    assert (cookie.name, cookie.secure) == (f"__Host-spanhouse_session_{urlsplit(site.url).port}", True)
    me = browser.get("/api/v1/me").json()
    assert (me["name"], me["method"], me["groups"]) == ("alice", "provider", ["shop-team", "Büro"])
    assert (me["roles"], me["is_encrypted"]) == (["editor@shop", "viewer@demo"], True)
    statuses = [browser.get("/api/v1/services", headers={"X-Scope-OrgID": t}).status_code for t in ("shop", "bank")]
    assert statuses == [200, 403]
    with browser.stream("GET", "/api/v1/stream?tenant=shop") as stream:
        assert (stream.status_code, bool(next(stream.iter_bytes()))) == (200, True)
    with browser.stream("GET", "/api/v1/metrics/stream?tenant=shop&query=1&interval=1h") as stream:
        assert next(stream.iter_lines()) == "event: result"
    assert browser.post("/api/v1/sign-out", json={}, headers={"Origin": "https://localhost"}).status_code == 403
    assert browser.post("/api/v1/sign-out", json={}, headers={"Origin": site.url}).status_code == 204
    assert browser.get("/api/v1/me").json()["method"] == "anonymous"


def test_tabs_sign_in_at_once_and_abandoned_attempts_do_not_pile_up(browser):
    for _ in range(12):
        begin(browser, f"/traces?q={'x' * 900}")
    tabs = {path: begin(browser, path) for path in ("/map", "/alerts")}
    assert not any(cookie.is_expired(time.time() + 3 * 86_400) for cookie in browser.cookies.jar)  # after a weekend

    for path, url in tabs.items():
        assert browser.get(callback_url(browser, url, sub="18")).headers["location"] == path
    assert browser.get("/api/v1/me").json()["roles"] == ["viewer@demo"]


def test_callback_works_only_once_and_only_in_the_browser_that_has_begun(site, browser):
    callback = callback_url(browser, begin(browser, "/map"), sub="17")
    cookies = httpx2.Cookies(browser.cookies)
    browser.cookies.clear()
    begin(browser)
    assert browser.get(callback).headers["location"] == "/sign-in?error=expired"
    assert browser.get("/api/v1/me").json()["method"] == "anonymous"

    for location in ("/map", "/sign-in?error=expired&next=%2Fmap"):
        browser.cookies = cookies
        assert browser.get(callback).headers["location"] == location

    denial = callback_url(browser, begin(browser), action="deny")
    assert browser.get(denial).headers["location"] == "/sign-in?error=refused"
    assert "cannot sign in at 127.0.0.1: the browser has come back with 'access_denied'" in site.server.log


def test_sign_in_under_another_name_moves_to_the_public_url(site, browser):
    moved = browser.get(f"{site.server.url}/sign-in/provider?next=//other.test").headers["location"]

    assert (moved.startswith(site.url), dict(parse_qsl(urlsplit(moved).query))["next"]) == (True, "/")
    assert browser.get(moved).headers["location"].startswith(site.issuer)


def test_longest_filter_passes_the_proxy(browser):
    browser.get(callback_url(browser, begin(browser), sub="17"))
    query = 'operation = "'.ljust(8191, "ü") + '"'

    assert browser.get("/api/v1/traces", params={"q": query}, headers={"X-Scope-OrgID": "shop"}).status_code == 200


def test_requests_of_grafanas_data_sources_need_only_a_token(site, browser):
    site.server.export(request({"till": [span()]}), tenant="shop")
    token = manage(site.server, example("tokens add grafana", {}).split("#")[0].replace("spanhouse", ""))
    # Grafana names its own user, and may pass on cookies.
    browser.headers.update({"User-Agent": "Grafana/12.0.0", "X-Grafana-User": "admin", "Cookie": "grafana_session=1"})
    requests = [
        ("GET", "/api/services", None),
        ("GET", "/tempo/api/echo", None),
        ("GET", "/tempo/api/v2/search/tags", None),
        ("GET", "/prometheus/api/v1/status/buildinfo", None),
        ("POST", "/prometheus/api/v1/query", {"query": "1+1", "time": "4"}),
        ("GET", "/alertmanager/api/v2/status", None),
    ]

    def statuses(**options):
        return {browser.request(method, path, data=form, **options).status_code for method, path, form in requests}

    assert statuses(auth=("grafana", token)) == statuses(headers={"Authorization": f"Bearer {token}"}) == {200}
    assert statuses(auth=("grafana", token), headers={"X-Scope-OrgID": "bank"}) == {403}
    eventually(lambda: browser.get("/api/services", auth=("", token)).json()["data"] == ["till"])
    manage(site.server, "tokens revoke grafana")
    assert statuses(auth=("grafana", token)) == statuses() == {401}


def test_users_of_a_proxy_without_forwarding_headers_change_nothing(tmp_path):
    port = free_port()
    browser = {"Origin": "https://traces.example.org", "Sec-Fetch-Site": "same-origin"}
    with server_with(tmp_path, "{}", "--no-local-agent") as server:
        block = f"""server {{
            listen 127.0.0.1:{port};
            location /old/ {{ proxy_pass {server.url}/; proxy_http_version 1.0; }}
            location /new/ {{ proxy_pass {server.url}/; proxy_http_version 1.1; }}
        }}"""

        def save(url, headers=None):
            return httpx2.post(f"{url}/api/v1/dashboards", json={"name": "Own"}, headers=headers)

        with nginx_with(tmp_path, block, port):
            answers = [save(f"http://127.0.0.1:{port}/old"), save(f"http://127.0.0.1:{port}/new", browser)]
        assert [answer.status_code for answer in answers] == [403, 403]
        assert all("through a proxy" in answer.json()["detail"] for answer in answers)
        assert save(server.url).status_code == 200
