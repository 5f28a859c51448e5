"""The redirects of a sign-in at oidc-provider-mock, which lists a scope that the client may not request."""

import threading
from urllib.parse import urlencode

import httpx2
import oidc_provider_mock
import pytest
from werkzeug import Request, Response
from werkzeug.serving import make_server
from werkzeug.utils import redirect

from tests.support.command import running_server
from tests.support.polling import MAX_SECONDS
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

USERS = {
    "ida": {"preferred_username": "ida", "groups": ["ops"]},
    "otto": {"preferred_username": "otto", "_claim_names": {"groups": "src1"}},
}


class Realm:
    """Lists the scope `groups` and answers `invalid_scope` for `foreign_scope`, as Keycloak does."""

    def __init__(self):
        users = [oidc_provider_mock.User(sub=name, claims=claims) for name, claims in USERS.items()]
        self._app = oidc_provider_mock.app(user_claims=users)
        self.foreign_scope, self.requested_scopes = "groups", []

    def __call__(self, environ, start_response):
        return self._respond(Request(environ))(environ, start_response)

    def _respond(self, request):
        if request.path == "/oauth2/authorize" and request.method == "GET":
            self.requested_scopes.append(request.args["scope"])
            if self.foreign_scope in request.args["scope"].split():
                error = urlencode({"error": "invalid_scope", "state": request.args["state"]})
                return redirect(f"{request.args['redirect_uri']}?{error}")
        response = Response.from_app(self._app, request.environ)
        if request.path == "/.well-known/openid-configuration":
            response.set_data(self._app.json.dumps(response.json | {"scopes_supported": ["openid", "groups"]}))
        return response


@pytest.fixture(scope="module")
def realm():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AUTHLIB_INSECURE_TRANSPORT", "1")
        realm = Realm()
        server = make_server("127.0.0.1", 0, realm, threaded=True)
        realm.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield realm
        server.shutdown()
        server.server_close()


@pytest.fixture(scope="module")
def server(realm, tmp_path_factory):
    directory, address = tmp_path_factory.mktemp("sign-in"), f"127.0.0.1:{free_port()}"
    (directory / "secret").write_text("client secret")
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
