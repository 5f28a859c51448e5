"""Proxies, client certificates and STARTTLS, from the checks file to the result of an agent."""

import asyncio
import socket
import socketserver
import ssl
from functools import partial

import pytest
import trustme
from aiosmtpd.smtp import SMTP

from tests.agent.checks.servers import cause, replying, serving
from tests.monitors.checks.definitions import define, error_of, error_type, run
from tests.monitors.checks.sites import ClientVerification, client_keys, proxy, website

DIALOGUES = {
    "imap": [b"* OK ready\r\n", b"a STARTTLS\r\n", b"* CAPABILITY IMAP4rev1\r\na OK begin\r\n"],
    "pop3": [b"+OK ready\r\n", b"STLS\r\n", b"+OK begin\r\n"],
    "ftp": [b"220-welcome\r\n to all\r\n220 ready\r\n", b"AUTH TLS\r\n", b"234 begin\r\n"],
    "postgres": [b"", b"\x00\x00\x00\x08\x04\xd2\x16\x2f", b"S"],
}


@pytest.fixture
def server_tls(authority):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    return context


def test_proxy_forwards_plain_requests():
    with website() as site, proxy(site.port, "Basic YW5uOmEvYg==") as (address, lines):
        keys = {"http": "http://shop.example/a?b", "proxy": f"http://ann:a%2Fb@{address}"}
        assert error_type(keys) is None
        assert run(keys | {"proxy": f"http://{address}"}).status == 407
    assert lines == ["GET http://shop.example/a?b"] * 2


@pytest.mark.parametrize(
    ("status", "headers", "error"),
    [
        (407, {}, "proxy"),
        (403, {"Proxy-Status": "gate; error=http_request_denied"}, "proxy"),
        (403, {"Proxy-Status": "gate; received-status=403"}, None),
        (200, {"Via": "1.1 cdn, 1.1 gate", "Cache-Status": 'cdn; fwd=miss, "gate"; hit'}, "unsupported"),
        (200, {"Via": "1.1 cdn, 1.1 gate", "Cache-Status": "cdn; hit"}, None),
    ],
)
def test_answer_of_the_proxy_does_not_count_for_the_target(status, headers, error):
    with website({"/": (status, headers.items(), "")}) as gate:
        assert error_type({"http": "http://shop.example", "proxy": gate.url, "expect": {"status": status}}) == error
    assert "no-cache" in gate.requests[0][1]["cache-control"]


def test_proxy_tunnels_tls_and_keeps_its_password(authority, ca_file, tmp_path):
    with (
        website(certificate=authority.issue_cert("shop.example")) as site,
        proxy(site.port, "Basic YTpi") as (address, lines),
    ):
        (tmp_path / "proxy").write_text(f"http://a:b@{address}\n")
        keys = {"http": "https://shop.example", "ca_file": ca_file, "proxy": f"${{file:{tmp_path}/proxy}}"}
        assert error_type(keys) is None
        assert error_type(keys | {"http": "https://other.example"}) == "certificate"
        assert cause(run(keys | {"proxy": f"http://a:c@{address}"})) == (
            "proxy",
            f"the proxy {address} answers 407 instead of connecting to shop.example:443; "
            "it needs a valid user and password",
        )
    assert lines[0] == "CONNECT shop.example:443"
    assert "proxy-authorization" not in site.requests[0][1]


def test_greeting_passes_the_tunnel():
    with serving(replying(b"220 ready", reads_first=False)) as port, proxy(port) as (address, _):
        assert error_type({"tcp": "mail.example:25", "proxy": f"http://{address}", "expect": {"reads": "220"}}) is None


@pytest.mark.parametrize(
    ("host", "targets", "error"),
    [
        ("shop.example", ["*.example", "127.0.0.1"], None),
        ("shop.example", ["*.example"], "not_allowed"),
        ("shop.example", ["127.0.0.0/8"], "not_allowed"),
        ("127.0.0.2", ["127.0.0.0/8"], None),
        ("127.0.0.2", ["127.0.0.1"], "not_allowed"),
        ("0x7f.2", ["127.0.0.0/8"], None),
    ],
)
def test_proxy_and_target_must_both_be_allowed(host, targets, error):
    with website() as site, proxy(site.port) as (address, lines):
        assert (
            error_type({"http": f"http://{host}:{site.port}", "proxy": f"http://{address}"}, targets=targets) == error
        )
    assert len(lines) == (error is None)


def test_check_can_leave_out_the_proxy_of_the_defaults():
    checks = ["http: 'http://a'", "http: 'http://a', proxy: ''", "ping: a"]
    proxies = [define(keys, "proxy: 'http://b:1'").for_agent().get("proxy") for keys in checks]
    assert proxies == ["http://b:1", None, None]


def test_client_certificate_is_presented_and_reloaded(authority, ca_file, tmp_path):
    identity = tmp_path / "client.pem"
    with website(certificate=ClientVerification(authority)) as site:
        keys = {"http": site.url, "ca_file": ca_file}
        assert error_type(keys | client_keys(authority)) is None
        assert run(keys).is_down

        keys["client_certificate"] = f"${{file:{identity}}}"
        assert error_type(keys) == "file"
        identity.write_text("".join(client_keys(trustme.CA()).values()))
        assert run(keys).is_down
        identity.write_text("".join(client_keys(authority).values()))
        assert error_type(keys) is None
        identity.write_text(client_keys(authority)["client_certificate"] + client_keys(authority)["client_key"])
        assert error_type(keys) == "invalid"


def test_other_origins_get_no_client_certificate(authority, ca_file):
    certificate = ClientVerification(authority, ssl.CERT_OPTIONAL)
    with (
        website(certificate=certificate) as other,
        website({"/": (302, [("Location", other.url)], "")}, certificate) as site,
    ):
        steps = [{"name": "redirect"}, {"name": "direct", "url": other.url}]
        assert error_type({"http": site.url, "ca_file": ca_file, "steps": steps} | client_keys(authority)) is None
    assert (site.has_client_certificate, other.has_client_certificate) == ([True], [False, False])


def test_rejection_after_the_handshake_is_down(authority, ca_file, monkeypatch):
    monkeypatch.setattr("spanhouse_agent.checks.tcp._REJECTION_SECONDS", 60)
    with serving(replying(b"hello", reads_first=False, stays=True), certificate=ClientVerification(authority)) as port:
        keys = {"tls": f"127.0.0.1:{port}", "ca_file": ca_file}
        assert error_type(keys | client_keys(authority)) is None
        assert run(keys | client_keys(trustme.CA())).is_down


@pytest.mark.parametrize(
    ("greeting", "error"), [(b"", "closed"), (b"421 no\r\n", "tls"), (b"* BYE\r\n", "tls"), (b"220 ready\r\n", None)]
)
def test_rejection_without_an_alert_is_down(authority, ca_file, monkeypatch, greeting, error):
    monkeypatch.setattr("spanhouse_agent.checks.tcp._REJECTION_SECONDS", 60)
    with serving(replying(greeting, reads_first=False), certificate=ClientVerification(authority)) as port:
        assert error_type({"tls": f"127.0.0.1:{port}", "ca_file": ca_file} | client_keys(authority)) == error


def test_silence_after_the_handshake_is_up(authority, ca_file, monkeypatch):
    monkeypatch.setattr("spanhouse_agent.checks.tcp._REJECTION_SECONDS", 0.01)
    with serving(replying(), certificate=ClientVerification(authority)) as port:
        assert error_type({"tls": f"127.0.0.1:{port}", "ca_file": ca_file} | client_keys(authority)) is None


@pytest.mark.parametrize("offers_tls", [True, False])
def test_starttls_with_a_mail_server(server_tls, ca_file, offers_tls):
    async def check():
        tls_context = server_tls if offers_tls else None
        start_session = partial(SMTP, object(), hostname="mail.example", tls_context=tls_context)
        async with await asyncio.get_running_loop().create_server(start_session, "127.0.0.1", 0) as server:
            target = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
            return await asyncio.to_thread(run, {"tls": target, "starttls": "smtp", "ca_file": ca_file})

    result = asyncio.run(check())
    refusal = "tls", f"{result.peer} answers STARTTLS with '454 TLS not available'"
    assert (cause(result), bool(result.certificate_expiry)) == ((None, True) if offers_tls else (refusal, False))


@pytest.mark.parametrize("protocol", DIALOGUES)
def test_starttls_dialogue(server_tls, ca_file, protocol):
    greeting, command, reply = DIALOGUES[protocol]

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            self.request.sendall(greeting)
            if self.request.recv(len(command), socket.MSG_WAITALL) == command:
                self.request.sendall(reply)
                with server_tls.wrap_socket(self.request, server_side=True) as sock:
                    sock.recv(1)

    keys = {"starttls": protocol, "ca_file": ca_file}
    with serving(Handler) as port:
        assert error_type({"tls": f"127.0.0.1:{port}"} | keys) is None
    with serving(replying(greeting, b"NO\r\n500 no\r\n", reads_first=False, stays=True)) as port:
        assert error_type({"tls": f"127.0.0.1:{port}"} | keys) == "tls"


@pytest.mark.parametrize("has_certificate", [True, False])
@pytest.mark.parametrize(
    ("protocol", "farewell", "reply", "is_accepted"),
    [
        ("imap", b"b LOGOUT\r\n", b"* BYE\r\nb OK\r\n", True),
        ("pop3", b"QUIT\r\n", b"+OK\r\n", True),
        ("ftp", b"QUIT\r\n", b"221 bye\r\n", True),
        ("ftp", b"QUIT\r\n", b"421 not trusted\r\n", False),
    ],
)
def test_session_ends_in_order(
    server_tls, authority, ca_file, monkeypatch, has_certificate, protocol, farewell, reply, is_accepted
):
    monkeypatch.setattr("spanhouse_agent.checks.tcp._CLOSING_SECONDS", 60)
    greeting, command, consent = DIALOGUES[protocol]
    server_tls.options &= ~getattr(ssl, "OP_IGNORE_UNEXPECTED_EOF", 0)
    received = []

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            self.request.sendall(greeting)
            self.request.recv(len(command), socket.MSG_WAITALL)
            self.request.sendall(consent)
            with server_tls.wrap_socket(self.request, server_side=True, suppress_ragged_eofs=False) as sock:
                received.append(sock.recv(100))
                sock.sendall(reply)
                received.append(sock.recv(100))  # raises without close_notify

    identity = client_keys(authority) if has_certificate else {}
    with serving(Handler) as port:
        error = error_type({"tls": f"127.0.0.1:{port}", "starttls": protocol, "ca_file": ca_file} | identity)
    assert error == ("tls" if has_certificate and not is_accepted else None)
    assert received == [farewell, b""]


def test_starttls_has_the_port_of_its_protocol():
    checks = ["tls: a, starttls: smtp", "tls: 'a:587', starttls: smtp", "tcp: 'a:1', tls: true, starttls: imap"]
    assert [define(keys).target for keys in checks] == ["a:25", "a:587", "a:1"]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ("http: 'http://a', proxy: 'socks5://a:hunter2@b:1'", ".proxy: expected http://HOST:PORT"),
        ("http: 'http://a', client_certificate: /etc/a.pem", "expected a certificate in PEM format"),
        ("http: 'http://a', client_key: '${file:/a}'", "the key needs its certificate"),
        ("http: 'http://a', client_certificate: 'PRIVATE KEY hunter2'", "write the private key under `client_key`"),
        ("tcp: 'a:1', starttls: smtp", "no effect without `tls: true`"),
        ("tls: a, starttls: irc", ".starttls: Input should be 'smtp'"),
    ],
)
def test_invalid_check_is_rejected(keys, message):
    error = error_of(f"checks: {{shop: {{{keys}}}}}")
    assert message in error
    assert "hunter2" not in error
