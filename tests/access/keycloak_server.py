"""Signing in at a real Keycloak. Pytest does not find this module by itself: run `make test-keycloak`."""

import json
import os
import secrets
import shlex
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from playwright.sync_api import sync_playwright

from tests.access.guide import example, listening, server_with
from tests.support.polling import MAX_SECONDS
from tests.support.ports import free_ports
from tests.support.programs import require_program
from tests.web_page.browsing import CHROMIUM, QUIET

pytestmark = pytest.mark.timeout(MAX_SECONDS)

VERSION = "26.7.3"  # the archives of 26.8 could not be downloaded
POM = """<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>keycloak</artifactId>
<version>1</version></project>"""
SECRET, PASSWORD = "a+b/c=d~e", "purple anchor window garlic"
CLAIMS = {"id.token.claim": "true", "userinfo.token.claim": "true"}
MAPPER = {
    "name": "groups",
    "protocol": "openid-connect",
    "protocolMapper": "oidc-group-membership-mapper",
    "config": {"claim.name": "groups", "full.path": "false", **CLAIMS},
}
USER = {
    "username": "alice",
    "email": "alice@example.org",
    "emailVerified": True,
    "firstName": "Alice",
    "lastName": "Example",
    "enabled": True,
    "groups": ["/shop-team"],
    "credentials": [{"type": "password", "value": PASSWORD}],
}


def unpack(directory):
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "spanhouse"
    archive = cache / f"keycloak-quarkus-dist-{VERSION}.tar.gz"
    if not archive.exists():
        (directory / "pom.xml").write_text(POM)
        artifact = f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz"
        command = [require_program("mvn"), "-q", "-B", "dependency:copy", artifact, f"-DoutputDirectory={cache}"]
        subprocess.run(command, cwd=directory, check=True)
    subprocess.run(["tar", "-xzf", archive, "-C", directory], check=True)
    return directory / f"keycloak-{VERSION}"


def client(name, redirect_uri, **attributes):
    return {
        "clientId": name,
        "secret": SECRET,
        "redirectUris": [redirect_uri],
        "protocolMappers": [MAPPER],
        "attributes": attributes,
    }


@pytest.fixture(scope="module")
def keycloak(tmp_path_factory):
    """Run Keycloak on 127.0.0.1. For browsers, its clients on localhost are another site."""
    directory, (port, *ports) = tmp_path_factory.mktemp("keycloak"), free_ports(3)
    home, (direct, proxy) = unpack(directory), (f"localhost:{port}" for port in ports)
    clients = [
        client("spanhouse", f"http://{direct}/sign-in/callback", **{"pkce.code.challenge.method": "S256"}),
        client("proxy", f"http://{proxy}/oauth2/callback"),
    ]
    realm = {"realm": "main", "enabled": True, "groups": [{"name": "shop-team"}], "users": [USER], "clients": clients}
    (home / "data/import").mkdir(parents=True)
    (home / "data/import/main-realm.json").write_text(json.dumps(realm))
    (directory / "secret").write_text(SECRET)
    java = "JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1"
    options = ["--import-realm", "--http-host=127.0.0.1", f"--http-port={port}"]
    with listening(["env", java, home / "bin/kc.sh", "start-dev", *options], port):
        issuer = f"http://127.0.0.1:{port}/realms/main"
        replacements = {"https://id.example.org/realms/main": issuer, "/run/secrets/oidc": directory / "secret"}
        yield SimpleNamespace(direct=direct, proxy=proxy, replacements=replacements)


@pytest.fixture
def page():
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=QUIET)
        page = browser.new_page()
        page.set_default_timeout(MAX_SECONDS * 1000)
        yield page
        browser.close()


def enter_password(page):
    page.fill("#username", "alice")
    page.fill("#password", PASSWORD)
    with page.expect_navigation():
        page.click("#kc-login")


def on_loopback(address):
    return address.replace("localhost", "127.0.0.1")


def test_user_signs_in_and_returns_without_a_prompt(keycloak, page, tmp_path):
    url = f"http://{keycloak.direct}"
    configuration = example("oidc_issuer", {"https://traces.example.org": url, **keycloak.replacements})

    with server_with(tmp_path, configuration, f"--http={on_loopback(keycloak.direct)}") as server:
        page.goto(f"{url}/sign-in/provider?next=/api/v1/me")
        enter_password(page)

        assert page.url == f"{url}/api/v1/me", server.log
        me = page.reload().json()
        assert (me["name"], me["groups"], me["roles"]) == ("alice", ["shop-team"], ["editor@shop", "viewer@demo"])
        page.context.clear_cookies(domain="localhost")
        assert page.goto(f"{url}/api/v1/me").json()["method"] == "anonymous"
        assert page.goto(f"{url}/sign-in/provider?next=/api/v1/me").json()["method"] == "provider"


def test_oauth2_proxy_names_the_user_and_replaces_the_headers_of_clients(keycloak, page, tmp_path):
    url, address = f"http://{keycloak.proxy}", on_loopback(keycloak.proxy)

    with server_with(tmp_path, example("proxy_user_header", {"https://traces.example.org": url})) as server:
        replacements = {
            "http://127.0.0.1:8080": server.url,
            "https://traces.example.org": url,
            "$COOKIE_SECRET": secrets.token_hex(16),
            "profile groups": "profile",  # as the guide says for a client without this scope
            "\\\n": "",
        }
        program, *arguments = shlex.split(example("oauth2-proxy --upstream", replacements | keycloak.replacements))
        command = [require_program(program), *arguments, f"--http-address={address}", "--cookie-secure=false"]
        with listening(command, int(address.partition(":")[2])):
            page.goto(f"{url}/oauth2/start?rd=/api/v1/me")
            enter_password(page)
            page.set_extra_http_headers({"X-Forwarded-Email": "root@example.org", "X-Forwarded-Groups": "ops"})

            me = page.goto(f"{url}/api/v1/me").json()

    assert (me["name"], me["method"], me["roles"]) == ("alice@example.org", "proxy", ["editor@shop"])
