"""Redirects, proxies, OAuth 2.0 and TLS."""

import logging
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from urllib.parse import parse_qsl

import pytest
from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.http_connection import find_proxy
from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.files.connections import Connection, HttpConfig

from tests.alerting.delivery.recipients import attempt_delivery, destinations, http_recipient, notification, relay, send


def webhook(url, **http_config):
    return send(webhook_configs=[{"url": url, "http_config": http_config}])


@pytest.mark.parametrize("status", [301, 302, 307, 308])
def test_redirect_keeps_the_message(server, status):
    server.respond = lambda request: (status, "", ("Location", "new")) if request.path == "/a/old" else (200, "")
    assert webhook(f"{server.url}/a/old", bearer_token="key").is_delivered
    first, second = server.requests
    assert (second.path, second.headers["Authorization"]) == ("/a/new", "Bearer key")
    assert (second.method, second.body) == ("POST", first.body)


def test_see_other_means_that_the_message_was_processed(server):
    server.respond = lambda request: (303, "", ("Location", "/tickets/7"))
    assert (webhook(server.url).is_delivered, len(server.requests)) == (True, 1)


def test_credentials_do_not_follow_a_redirect_to_another_host(server):
    server.respond = lambda request: (
        (307, "", ("Location", "http://b.test/")) if "a.test" in request.path else (200, "")
    )
    credentials = {"bearer_token": "key", "http_headers": {"X-Key": {"secrets": ["key"]}}}
    assert webhook("http://a.test/", proxy_url=server.url, **credentials).is_delivered
    received = [(request.headers["Authorization"], request.headers["X-Key"]) for request in server.requests]
    assert received == [("Bearer key", "key"), (None, None)]


def test_redirect_in_a_circle_or_away_from_https_is_reported(server, server_tls, trusted):
    with http_recipient(server_tls) as encrypted:
        server.respond = encrypted.respond = lambda request: (307, "", ("Location", server.url))
        assert "from HTTPS to HTTP" in webhook(encrypted.url, tls_config=trusted).response
    assert not server.requests
    assert webhook(server.url).response == "more than 10 redirects"


@pytest.mark.parametrize(
    ("no_proxy", "host", "is_direct"),
    [
        ("a.test, 127.8.0.0/16", "127.8.3.4", True),
        ("127.8.0.0/16", "127.9.3.4", False),
        ("::/64", "[::1]", True),
        ("::1", "[::1]:81", True),
        ("[::1]:81", "[::1]:81", True),
        ("127.0.0.1:81", "127.0.0.1:82", False),
        ("Shop.test:80", "api.shop.test", True),
        ("*.shop.test", "api.shop.test", True),
        ("shop.test", "workshop.test", False),
        ("a.test,*", "b.test", True),
    ],
)
def test_no_proxy_has_networks_domains_and_ports(no_proxy, host, is_direct):
    config = Connection(proxy_url="127.0.0.1:1", no_proxy=no_proxy)
    assert (find_proxy(Exchange(), f"http://{host}/", config) == "") == is_direct


def test_https_proxy_gets_its_headers(server_tls, trusted):
    with http_recipient(server_tls) as proxy, http_recipient(server_tls) as target:
        keys = {"proxy_url": proxy.url, "tls_config": trusted, "proxy_connect_header": {"X-Pass": ["open"]}}
        assert webhook(target.url, **keys).is_delivered
        assert webhook("http://a.test/", **keys).is_delivered
    assert [request.headers["X-Pass"] for request in proxy.requests + target.requests] == ["open", None, None]


def test_socks_proxy_gets_the_login_and_resolves_the_name(server_tls, trusted, caplog):
    caplog.set_level(logging.DEBUG)

    def serve():
        received = []
        with listener.accept()[0] as client, socket.create_connection(target.server_address) as upstream:
            for reply in (b"\x05\x02", b"\x01\x00", b"\x05\x00\x00\x01" + bytes(6)):
                received.append(client.recv(1000))
                client.sendall(reply)
            with suppress(ConnectionError):
                relay(client, upstream)
        return received

    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        http_recipient(server_tls) as target,
        ThreadPoolExecutor() as pool,
    ):
        handshake = pool.submit(serve)
        proxy_url = f"socks5://me:p%40ss@127.0.0.1:{listener.getsockname()[1]}"
        assert webhook("https://recipient.test/", proxy_url=proxy_url, tls_config=trusted).is_delivered
    assert handshake.result() == [
        b"\x05\x01\x02",
        b"\x01\x02me\x04p@ss",
        b"\x05\x01\x00\x03\x0erecipient.test\x01\xbb",
    ]
    assert "p@ss" not in caplog.text


@pytest.mark.parametrize(
    ("scheme", "replies"),
    [("socks5", [b"\x05\x02", b"\x01\x01"]), ("http", [b"HTTP/1.1 407 No hunter2\r\nContent-Length: 0\r\n\r\n"])],
)
def test_refused_login_at_a_proxy_needs_a_correction(scheme, replies):
    def serve():
        with listener.accept()[0] as client:
            for reply in replies:
                client.recv(1000)
                client.sendall(reply)

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        pool.submit(serve)
        proxy_url = f"{scheme}://me:hunter2@127.0.0.1:{listener.getsockname()[1]}"
        attempt = webhook("https://recipient.test/", proxy_url=proxy_url, tls_config={"insecure_skip_verify": True})
    assert (attempt.needs_correction, attempt.is_permanent) == (True, False)
    assert "hunter2" not in attempt.response


def test_checked_address_is_called_with_the_name_of_its_host(server_tls, trusted, monkeypatch):
    resolve, lookups = socket.getaddrinfo, []

    def resolve_to_three_addresses(host, port, **options):
        """Give each name an unreachable address, that of the server, and another unreachable one."""
        lookups.append(host)
        if host.endswith(".test"):
            return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (f"127.0.0.{last}", port)) for last in (2, 1, 3)]
        if host != "127.0.0.1":
            raise OSError("unreachable")
        return resolve(host, port, **options)

    def post(host):
        with closing(Exchange(targets=Targets(["*.test"]))) as exchange:
            return request(exchange, f"https://{host}:{server.server_port}", HttpConfig(tls_config=trusted), b"")

    with http_recipient(server_tls) as server:
        monkeypatch.setattr(socket, "getaddrinfo", resolve_to_three_addresses)
        assert post("recipient.test").status == "200 OK"
        assert lookups == ["recipient.test", "127.0.0.2", "127.0.0.1"]
        with pytest.raises(DeliveryError, match=r"not valid for 'other\.test'"):
            post("other.test")
    assert [received.headers["Host"] for received in server.requests] == [f"recipient.test:{server.server_port}"]


@pytest.mark.parametrize("reads_header", [True, False])
def test_oauth2_token_is_reused_until_it_is_refused(server, reads_header):
    forms = []

    def issue(request):
        form = dict(parse_qsl(request.body.decode()))
        is_known = request.headers["Authorization"] == "Basic bWU6cw==" if reads_header else "client_secret" in form
        forms.extend([form] * is_known)
        return (200, f'{{"access_token": "t{len(forms)}", "expires_in": 3600}}') if is_known else (401, "")

    with http_recipient() as provider:
        provider.respond, server.respond = issue, lambda request: (401 if len(server.requests) == 2 else 200, "")
        oauth2 = {"client_id": "me", "client_secret": "s", "token_url": provider.url, "scopes": ["a", "b"]}
        targets = destinations(webhook_configs=[{"url": server.url, "http_config": {"oauth2": oauth2}}])
        for _ in range(3):
            attempt_delivery(notification(), targets)
    assert [request.headers["Authorization"] for request in server.requests] == ["Bearer t1", "Bearer t1", "Bearer t2"]
    assert (forms[0]["grant_type"], forms[0]["scope"]) == ("client_credentials", "a b")


def test_inline_client_certificate_and_max_version_apply(server_tls, authority, trusted):
    authority.configure_trust(server_tls)
    server_tls.verify_mode, server_tls.minimum_version = ssl.CERT_REQUIRED, ssl.TLSVersion.TLSv1_3
    client = authority.issue_cert("client.test")
    tls = trusted | {"cert": client.cert_chain_pems[0].bytes().decode(), "key": client.private_key_pem.bytes().decode()}
    with http_recipient(server_tls) as server:
        assert webhook(server.url, tls_config=tls).is_delivered
        assert not webhook(server.url, tls_config=tls | {"max_version": "TLS12"}).is_delivered


def test_secret_file_in_another_encoding_is_not_quoted(server, tmp_path):
    (tmp_path / "key").write_text("pässword", "latin-1")
    attempt = webhook(server.url, bearer_token_file=str(tmp_path / "key"))
    assert attempt.response == f"cannot read {tmp_path}/key: it is not UTF-8"
