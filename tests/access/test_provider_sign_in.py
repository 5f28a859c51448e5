"""The redirects of a sign-in at a provider that lists a scope that the client may not request."""

import httpx2
import pytest

from tests.support.command import running_server
from tests.support.oidc_provider import CLIENT_SECRET, running_provider
from tests.support.polling import MAX_SECONDS
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

USERS = {
    "ida": {"preferred_username": "ida", "groups": ["ops"]},
    "otto": {"preferred_username": "otto", "_claim_names": {"groups": "src1"}},
}


@pytest.fixture(scope="module")
def realm():
    with running_provider(USERS) as provider:
        yield provider


@pytest.fixture(scope="module")
def server(realm, tmp_path_factory):
    directory, address = tmp_path_factory.mktemp("sign-in"), f"127.0.0.1:{free_port()}"
    (directory / "secret").write_text(CLIENT_SECRET)
    options = [
        *("--access=required", f"--http={address}", f"--public-url=http://{address}"),
        *(f"--oidc-issuer={realm.url}", "--oidc-client-id=spanhouse"),
        *(f"--oidc-client-secret-file={directory / 'secret'}", "--group-roles=ops=admin *=viewer@demo"),
    ]
    with running_server("up", directory / "data", *options) as server:
        yield server


@pytest.fixture
def browser(server, realm):
    realm.foreign_scope, realm.requested_scopes = "groups", []
    with httpx2.Client(base_url=server.url, timeout=MAX_SECONDS, trust_env=False) as client:
        yield client


def sign_in(browser, user):
    """Return the path to which Spanhouse sends the browser at the end."""
    form = browser.get("/sign-in/provider?next=/map", follow_redirects=True)
    callback = browser.post(form.url, data={"sub": user}).headers["location"]
    return browser.get(callback).headers["location"]


def test_sign_in_continues_without_the_rejected_scope(browser, realm):
    assert sign_in(browser, "ida") == "/map"

    assert realm.requested_scopes == ["openid profile email groups", "openid profile email"]
    assert browser.get("/api/v1/me").json()["roles"] == ["admin", "viewer@demo"]
    assert [name for name in browser.cookies if "." in name] == []  # those of attempts


def test_rejection_of_another_scope_ends_at_the_sign_in_page(browser, realm, server):
    realm.foreign_scope = "email"

    page = browser.get("/sign-in/provider?next=/map", follow_redirects=True)

    assert (str(page.url), len(realm.requested_scopes)) == (f"{server.url}/sign-in?error=invalid&next=%2Fmap", 2)
    assert "has come back with 'invalid_scope'" in server.log


def test_user_with_too_many_groups_is_told_and_has_the_roles_of_everybody(browser, server):
    assert sign_in(browser, "otto") == "/sign-in?error=too_many_groups&next=%2Fmap"

    assert browser.get("/api/v1/me").json()["roles"] == ["viewer@demo"]
    assert "'otto', who has too many groups" in server.log
