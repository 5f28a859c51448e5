"""Sites that work in curl are up."""

import gzip
import subprocess
import zlib
from http.server import BaseHTTPRequestHandler
from types import SimpleNamespace

import pytest
import trustme

from tests.agent.checks.servers import attempt, cause, fake_dns, replying, serving
from tests.support.programs import require_program

OK = b"HTTP/1.1 200 OK\r\n"
HOSTS = ("shop.test", "id.shop.test", "other.test")


def curl(*arguments):
    command = [require_program("curl"), "-q", "-sSL", "--noproxy", "*", "--connect-to", "::127.0.0.1:", *arguments]
    return subprocess.run(command, capture_output=True, check=True).stdout


@pytest.fixture(scope="module")
def authority():
    return trustme.CA()


@pytest.fixture
def sites(authority, monkeypatch):
    """Serve HTTP and HTTPS. A query is the location of a redirect, and /private needs credentials."""
    fake_dns(monkeypatch, {host: ["127.0.0.1"] for host in HOSTS})
    sites = SimpleNamespace(requests=[], cookies=[])

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            sites.requests.append(self.headers)
            path, _, location = self.path.partition("?")
            is_refused = path == "/private" and "authorization" not in self.headers
            self.send_response_only(302 if location else 401 if is_refused else 200)
            self.send_header("Location", location)
            self.send_header("Content-Length", "0")
            for cookie in sites.cookies:
                self.send_header("Set-Cookie", cookie)
            self.end_headers()

    with serving(Handler) as http, serving(Handler, certificate=authority.issue_cert(*HOSTS)) as https:
        sites.url = lambda text: text.format(http=http, https=https)
        yield sites


@pytest.mark.slow
@pytest.mark.parametrize("cipher", ["AES256-GCM-SHA384", "AES128-SHA", "ECDHE-RSA-AES256-SHA"])
def test_old_cipher_is_offered(authority, cipher):
    certificate = authority.issue_cert("127.0.0.1", key_type=trustme.KeyType.RSA)
    handler = replying(OK + b"Content-Length: 2\r\n\r\nok")
    with serving(handler, certificate=certificate, cipher=cipher) as port, authority.cert_pem.tempfile() as ca_file:
        url = f"https://127.0.0.1:{port}"
        assert cause(attempt("http", url, ca_file=ca_file)) is cause(attempt("http", url, verify=False)) is None
        assert curl("--cacert", ca_file, url) == b"ok"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("location", "names"),
    [
        ("https://shop.test:{https}/app/cart", {"host", "domain", "directory", "secure"}),
        ("http://shop.test:{http}/apple", {"host", "domain"}),
        ("https://id.shop.test:{https}/", {"domain"}),
        ("https://other.test:{https}/", set()),
    ],
)
def test_cookies_follow_their_scope(sites, location, names):
    sites.cookies = [
        *("host=1; Path=/", "domain=1; path=/; Domain=.Shop.test", "directory=1", "secure=1; Path=/; Secure"),
        *("foreign=1; Path=/; Domain=other.test", "suffix=1; Path=/; Domain=test"),
        *("deleted=1", "deleted=; Max-Age=0", "expired=1; Expires=Thu, 01-Jan-1970 00:00:01 GMT"),
    ]
    url = sites.url("https://shop.test:{https}/app/login?" + location)
    assert cause(attempt("http", url, verify=False)) is None
    curl("-k", "--cookie", "", url)
    sent = [set(request.get("cookie", "").replace("=1", "").replace(";", "").split()) for request in sites.requests]
    assert sent == [set(), names] * 2


@pytest.mark.parametrize(
    ("url", "has_credentials"),
    [
        ("http://a:b@shop.test:{http}/?https://shop.test:{https}", [True, True]),
        ("https://a:b@shop.test:{https}/?http://shop.test:{http}", [True, False]),
        ("http://a:b@shop.test:{http}/?https://other.test:{https}", [True, False]),
        ("http://a:b@shop.test:{http}/?http://other.test:{http}/?http://shop.test:{http}", [True, False, True]),
        ("http://shop.test:{http}/?http://c:d@other.test:{http}", [False, True]),
    ],
)
def test_credentials_stay_with_their_host_and_never_lose_encryption(sites, url, has_credentials):
    failure = attempt("http", sites.url(url + "/private"), verify=False).failure
    assert ["authorization" in request for request in sites.requests] == has_credentials
    assert failure is None if has_credentials[-1] else "(authorization) were dropped" in failure.message


def test_names_of_headers_keep_their_case(sites):
    url = sites.url("http://a:b@shop.test:{http}/?/")
    attempt("http", url, headers={"SOAPAction": "a", "x-id": "b"})
    curl("-H", "SOAPAction: a", "-H", "x-id: b", url)
    assert set(sites.requests[1]) - {"Connection", "Accept-Encoding"} == set(sites.requests[3])


@pytest.mark.parametrize(
    ("encoding", "body"),
    [
        (b"deflate", zlib.compress(b"in stock")),
        (b"Deflate", zlib.compress(b"in stock", wbits=-15)),
        (b"identity, gzip", gzip.compress(b"in stock")),
        (b"deflate\r\nContent-Encoding: gzip", gzip.compress(zlib.compress(b"in stock", wbits=-15))),
    ],
    ids=["zlib", "raw", "list", "two headers"],
)
def test_body_is_decompressed(encoding, body):
    with serving(replying(OK + b"Content-Encoding: %b\r\n\r\n%b" % (encoding, body))) as port:
        assert cause(attempt("http", f"http://127.0.0.1:{port}", expect={"body": "in stock"})) is None
        assert curl("--compressed", f"http://127.0.0.1:{port}") == b"in stock"
