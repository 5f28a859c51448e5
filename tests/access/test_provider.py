"""OpenID Connect with a provider whose answers the tests change."""

import gzip
import hashlib
import json
import threading
from base64 import b64decode, urlsafe_b64encode
from contextlib import nullcontext, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote_plus, urlsplit

import anyio
import pytest
from spanhouse_access.config import ProviderConfig
from spanhouse_access.errors import ProviderError
from spanhouse_access.oidc import transport
from spanhouse_access.oidc.attempt import Attempt
from spanhouse_access.oidc.claims import find_groups, read_id_token
from spanhouse_access.oidc.provider import Account, Provider

from tests.access.installation import MINUTE
from tests.alerting.delivery.recipients import http_recipient, trickling_server
from tests.support.ports import free_port

pytestmark = pytest.mark.anyio

ATTEMPT, SECRET = Attempt.create("/"), "a+b/c: é%"
DISCOVERY = "/.well-known/openid-configuration"


def encode(data):
    return urlsafe_b64encode(data).decode().rstrip("=")


def id_token(claims, **header):
    return ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", **header}, claims)) + ".c2ln"


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
        self.server.paths.append(self.path)
        self.server.may_answer.wait()
        status, body = self.server.answer(self.path, self.headers.get("Authorization", ""), form)
        with suppress(OSError):
            self.send_response(status)
            self.send_header("Location", "/moved")
            self.end_headers()
            self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

    do_GET = do_POST = do_CONNECT = answer

    def log_message(self, *arguments):
        pass


class ScriptedProvider(ThreadingHTTPServer):
    def __init__(self, now):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.paths, self.answers, self.may_answer = [], {}, threading.Event()
        self.may_answer.set()
        endpoints = {f"{name}_endpoint": f"{self.url}/{name}" for name in ("authorization", "token", "userinfo")}
        self.metadata = {"issuer": self.url, **endpoints}
        self.claims = {"iss": self.url, "aud": "spanhouse", "exp": now + 60, "nonce": ATTEMPT.nonce, "sub": "17"}
        self.claims |= {"iat": now, "preferred_username": "alice", "groups": ["ops"]}
        self.user_info = {"sub": "17", "email": "alice@example.org", "groups": ["shop"]}
        self.client = ("basic", "spanhouse", SECRET)

    def answer(self, path, authorization, form):
        if path in self.answers:
            return self.answers[path]
        if path == DISCOVERY:
            return 200, self.metadata
        if path == "/userinfo":
            return (200, self.user_info) if authorization == "Bearer access" else (401, {})
        client = ("form", form.get("client_id"), form.get("client_secret"))
        if authorization:
            client = ("basic", *map(unquote_plus, b64decode(authorization.split()[1]).decode().split(":")))
        if client != self.client:
            return 401, {"error": "invalid_client"}
        if form.get("code_verifier") != ATTEMPT.code_verifier:
            return 400, {"error": "invalid_grant"}
        claims = {name: value for name, value in self.claims.items() if value is not None}
        return 200, {"access_token": "access", "id_token": id_token(claims)}


@pytest.fixture
def server(clock):
    with ScriptedProvider(clock() // 1000) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.may_answer.set()
        server.shutdown()


@pytest.fixture
def create(server, clock, tmp_path):
    (tmp_path / "secret").write_text(f"{SECRET}\r\n", "utf-8-sig")
    defaults = {"issuer": server.url, "client_id": "spanhouse", "client_secret_file": tmp_path / "secret"}
    return lambda **options: Provider(ProviderConfig(**defaults | options), "https://traces.test/callback", clock)


async def failure(provider):
    with pytest.raises(ProviderError) as caught:
        await provider.redeem(ATTEMPT, "code")
    assert SECRET not in str(caught.value)
    return f"{caught.value.code}: {caught.value}"


async def test_authorization_url_keeps_parameters_and_adds_an_offered_scope(server, create):
    server.metadata |= {"authorization_endpoint": f"{server.url}/a?p=b2c", "scopes_supported": ["openid", "groups"]}

    url = await create(issuer=f"{server.url}/").authorization_url(ATTEMPT)

    parameters = dict(parse_qsl(urlsplit(url).query))
    assert (parameters["p"], parameters["scope"]) == ("b2c", "openid profile email groups")
    challenge = encode(hashlib.sha256(ATTEMPT.code_verifier.encode()).digest())
    assert (parameters["code_challenge"], parameters["code_challenge_method"]) == (challenge, "S256")
    assert ATTEMPT.secret not in url
    assert ATTEMPT.code_verifier not in url
    assert "scope=openid+profile+email&" in await create(groups_claim="roles").authorization_url(ATTEMPT)


@pytest.mark.parametrize(
    ("claims", "name"),
    [
        ({"iss": "https://other.test"}, "iss"),
        ({"aud": "spanhouse-2"}, "aud"),
        ({"aud": None}, "aud"),
        ({"aud": ["spanhouse", "other"]}, "azp"),
        ({"azp": "other"}, "azp"),
        ({"exp": 1_000_000_000}, "exp"),
        ({"exp": None}, "exp"),
        ({"nbf": 9_000_000_000}, "nbf"),
        ({"iat": 9_000_000_000}, "iat"),
        ({"nonce": Attempt.create("/").nonce}, "nonce"),
        ({"nonce": None}, "nonce"),
        ({"sub": ""}, "sub"),
        ({"sub": 17}, "sub"),
    ],
)
async def test_id_token_for_another_sign_in_is_rejected(server, create, claims, name):
    server.claims |= claims
    assert (await failure(create())).startswith(f"invalid: the ID token has a wrong {name}:")


@pytest.mark.parametrize(
    ("issuer", "claim", "is_valid"),
    [
        ("https://accounts.google.com", "https://accounts.google.com", True),
        ("https://accounts.google.com", "accounts.google.com", True),
        ("https://accounts.google.com", "http://accounts.google.com", False),
        ("https://id.test", "id.test", False),
        ("https://id.test", "accounts.google.com", False),
    ],
)
def test_only_google_may_leave_out_the_scheme_of_its_issuer(issuer, claim, is_valid):
    token = id_token({"iss": claim, "aud": "spanhouse", "iat": 0, "exp": 60, "nonce": "n", "sub": "17"})
    with nullcontext() if is_valid else pytest.raises(ProviderError, match="wrong iss"):
        read_id_token(token, issuer=issuer, client_id="spanhouse", nonce="n", now=0)


def test_id_token_may_have_a_chain_of_certificates_and_many_groups():
    claims = {"iss": "i", "aud": "spanhouse", "iat": 0, "exp": 60, "nonce": "n", "sub": "17", "groups": ["g"] * 50_000}
    token = id_token(claims, x5c=["c" * 2000])
    assert read_id_token(token, issuer="i", client_id="spanhouse", nonce="n", now=0) == claims


@pytest.mark.parametrize(
    ("claims", "is_withheld"),
    [
        ({"_claim_names": {"groups": "src1"}}, True),
        ({"hasgroups": True}, True),
        ({"_claim_names": {"address": "src1"}}, False),
        ({"_claim_names": "groups"}, False),
    ],
)
async def test_withheld_groups_cause_a_warning_unless_the_user_info_has_them(
    server, create, caplog, claims, is_withheld
):
    server.claims |= {"groups": None, **claims}
    assert await create().redeem(ATTEMPT, "code") == Account("alice", f"{server.url} 17", ["shop"])

    del server.user_info["groups"]
    account = await create().redeem(ATTEMPT, "code")

    assert (account.groups, account.are_groups_withheld) == ([], is_withheld)
    warnings = [record.message for record in caplog.records if record.levelname == "WARNING"]
    assert ["'alice', who has too many groups" in warning for warning in warnings] == [True] * is_withheld


async def test_rejected_scope_for_groups_is_left_out_once_and_only_for_that_sign_in(server, create):
    server.metadata["scopes_supported"] = ["openid", "groups"]
    provider = create()

    attempt = await provider.attempt_after_invalid_scope(Attempt.create("/map"))

    assert (Attempt.from_cookie(attempt.cookie), attempt.next_path) == (attempt, "/map")
    assert "scope=openid+profile+email&" in await provider.authorization_url(attempt)
    assert "scope=openid+profile+email+groups&" in await provider.authorization_url(ATTEMPT)
    assert await provider.attempt_after_invalid_scope(attempt) is None
    assert await create(groups_claim="roles").attempt_after_invalid_scope(ATTEMPT) is None


async def test_user_info_is_read_only_for_missing_claims_and_only_of_the_same_user(server, create):
    provider, subject = create(), f"{server.url} 17"
    server.claims |= {"aud": ["other", "spanhouse"], "azp": "spanhouse", "groups": []}
    assert await provider.redeem(ATTEMPT, "code") == Account("alice", subject, [])
    assert "/userinfo" not in server.paths

    server.claims |= {"preferred_username": None, "groups": None}
    assert await provider.redeem(ATTEMPT, "code") == Account("alice@example.org", subject, ["shop"])
    server.user_info["sub"] = "18"
    assert await failure(provider) == "invalid: the user info has another sub than the ID token"
    server.answers["/userinfo"] = 401, {}
    assert await provider.redeem(ATTEMPT, "code") == Account("17", subject, [])


@pytest.mark.parametrize(
    ("claims", "name", "groups"),
    [
        ({"groups": "CN=ops,OU=it"}, "groups", ["CN=ops,OU=it"]),
        ({"groups": ["ops", 42, None, {}, "ops"]}, "groups", ["ops", "42"]),
        ({"roles": {"ops": {"1": "example.org"}}}, "roles", ["ops"]),
        ({"https://example.org/groups": ["ops"]}, "https://example.org/groups", ["ops"]),
        ({"access": {"my": 1, "my.app": {"roles": ["ops"]}}}, "access.my.app.roles", ["ops"]),
        ({"access": ["roles"]}, "access.roles", None),
        ({"email": "alice@example.org", "email_verified": True}, "email", ["alice@example.org"]),
        ({"email": "alice@example.org", "email_verified": False}, "email", None),
        ({"email": "alice@example.org"}, "email", None),
    ],
)
def test_groups_are_read_as_providers_send_them(claims, name, groups):
    assert find_groups(claims, name) == groups


async def test_client_authenticates_in_the_way_that_the_provider_accepts(server, create, tmp_path):
    server.client, provider = ("form", "spanhouse", SECRET), create()
    for _ in range(2):
        await provider.redeem(ATTEMPT, "code")
    assert server.paths == [DISCOVERY, *["/token"] * 3]

    server.paths.clear()
    server.metadata["token_endpoint_auth_methods_supported"] = ["private_key_jwt", "client_secret_post"]
    await create().redeem(ATTEMPT, "code")
    assert server.paths == [DISCOVERY, "/token"]

    server.client = ("form", "spanhouse", None)
    await create(client_secret_file=None).redeem(ATTEMPT, "code")
    assert "401: 'invalid_client'" in await failure(provider)
    (tmp_path / "secret").unlink()
    assert "cannot read the client secret" in await failure(provider)


@pytest.mark.parametrize(
    ("path", "answer", "code", "text"),
    [
        (DISCOVERY, (200, b"<html>"), "invalid", "without the expected JSON"),
        (DISCOVERY, (200, {}), "invalid", "has no valid issuer"),
        (DISCOVERY, (502, b""), "unavailable", "502"),
        ("/token", (307, b""), "invalid", "redirects are not followed"),
        ("/token", (400, {"error": "invalid_grant"}), "expired", "invalid_grant"),
        ("/token", (200, {"id_token": "a.é.c"}), "invalid", "damaged"),
        ("/token", (200, {"id_token": "MQ.e30.c2ln"}), "invalid", "damaged"),
        ("/token", (200, {"access_token": "access"}), "invalid", "missing"),
        ("/token", (200, {"padding": "x" * (1 << 20)}), "invalid", "larger than 1 MiB"),
    ],
)
async def test_wrong_answer_is_named(server, create, path, answer, code, text):
    server.answers[path] = answer
    message = await failure(create())
    assert (message.partition(":")[0], text in message, server.paths[-1]) == (code, True, path), message


async def test_limit_of_size_applies_after_decompression(create):
    with http_recipient() as provider:
        provider.respond = lambda request: (200, gzip.compress(b" " * (2 << 20)), ("Content-Encoding", "gzip"))
        assert "larger than 1 MiB" in await failure(create(issuer=provider.url))


@pytest.mark.slow
@pytest.mark.parametrize(
    "beginning", [b"HTTP/1.1 200 OK\r\nEndless: ", b"HTTP/1.1 200 OK\r\nContent-Length: 60000\r\n\r\n"]
)
async def test_request_to_a_trickling_provider_ends_at_the_time_limit(create, monkeypatch, beginning):
    monkeypatch.setattr(transport, "_MAX_SECONDS", 0.3)
    with trickling_server(beginning) as port:
        assert "has not answered within 0.3 s" in await failure(create(issuer=f"http://127.0.0.1:{port}"))


async def test_access_token_that_no_header_can_carry_is_not_quoted(server, create):
    del server.claims["groups"]
    server.answers["/token"] = 200, {"access_token": "hunter2\nX: 1", "id_token": id_token(server.claims)}
    assert (await failure(create())).endswith("/userinfo: the request has an invalid header")


async def test_configuration_of_another_issuer_or_without_https_is_rejected(server, create):
    server.metadata["authorization_endpoint"] = "http://id.test/authorize"
    assert "is not an https URL" in await failure(create())
    server.metadata["issuer"] += "/other"
    assert "correct oidc_issuer" in await failure(create())


async def test_provider_that_is_away_gets_one_request_and_is_tried_again(server, create, clock, monkeypatch):
    server.answers[DISCOVERY], provider = (503, b""), create()
    async with anyio.create_task_group() as tasks:
        for _ in range(5):
            tasks.start_soon(failure, provider)
    assert server.paths == [DISCOVERY]
    server.answers.clear()
    clock.now += MINUTE
    await provider.redeem(ATTEMPT, "code")

    assert "unavailable: cannot reach" in await failure(create(issuer=f"http://127.0.0.1:{free_port()}"))
    monkeypatch.setattr(transport, "_MAX_SECONDS", 0.05)
    server.may_answer.clear()
    assert (await failure(provider)).startswith("unavailable")


async def test_https_proxy_is_used_except_for_loopback(server, create, monkeypatch):
    monkeypatch.setenv("https_proxy", server.url.replace("//", "//user:hidden@"))
    monkeypatch.setenv("no_proxy", "")
    server.answers["id.test:443"] = 403, b""

    assert "hidden" not in await failure(create(issuer="https://id.test"))
    await create().redeem(ATTEMPT, "code")

    assert server.paths == ["id.test:443", DISCOVERY, "/token"]
    monkeypatch.setenv("https_proxy", "http://user:hidden@127.0.0.1:port")
    assert "https_proxy is not a valid URL" in await failure(create(issuer="https://id.test"))


@pytest.mark.parametrize(
    "path", ["", "traces", "https://other.test", "//other.test", "/\\other.test", "/\t/other.test", "/sign-in/provider"]
)
def test_next_path_stays_within_the_application(path):
    assert Attempt.create(path).next_path == "/"


def test_next_path_survives_the_cookie():
    attempt = Attempt.create('/traces?q=name+%3D+"é;"#span')
    assert Attempt.from_cookie(attempt.cookie) == attempt
    assert attempt.next_path.endswith("#span")
    assert Attempt.create(f"/traces?q={'x' * 4000}").next_path == "/traces"
    assert Attempt.create(long_link := f"/traces?q={'%22' * 600}").next_path == long_link
    assert Attempt.from_cookie("damaged") is None
