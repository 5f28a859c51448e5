import base64
import gzip
import logging
import ssl
import time
import tracemalloc
from contextlib import suppress

import anyio
import pytest
from spanhouse_alerting.delivery import exchange
from spanhouse_alerting.delivery.http import request_url

from tests.alerting.delivery.recipients import (
    EXTERNAL_URL,
    alert,
    attempt_delivery,
    destinations,
    http_recipient,
    notification,
    send,
    trickling_server,
)
from tests.support.polling import eventually


def webhook(url, timeout="0s", **http_config):
    return send(webhook_configs=[{"url": url, "timeout": timeout, "http_config": http_config}])


def test_payload_is_version_4_of_alertmanager(server):
    firing, resolved = alert(incident="8f3c1a", generator_url="http://127.0.0.1:1/g"), alert("Slow", state="resolved")
    message = notification(firing, resolved, alert("Third"), omitted_alerts=4, group_labels={"service": "ledger"})
    assert send(message, webhook_configs=[{"url": server.url + "/hook?a=b", "max_alerts": 2}]).is_delivered
    [request] = server.requests
    assert (request.method, request.path, request.headers["Idempotency-Key"]) == ("POST", "/hook?a=b", "n1")
    shared = {"annotations": {"summary": "ledger fails"}, "startsAt": "2023-11-14T22:13:20.000Z"}
    assert request.json == {
        "version": "4",
        "receiver": "team",
        "status": "firing",
        "groupKey": "{}:{}",
        "groupLabels": {"service": "ledger"},
        "commonLabels": {"service": "ledger"},
        "commonAnnotations": {"summary": "ledger fails"},
        "externalURL": EXTERNAL_URL,
        "routeLabels": {},
        "notification_reason": "unknown",
        "truncatedAlerts": 5,
        "alerts": [
            {
                **shared,
                "status": "firing",
                "labels": {"alertname": "ErrorsHigh", "service": "ledger", "incident": "8f3c1a"},
                "endsAt": "0001-01-01T00:00:00Z",
                "generatorURL": "http://127.0.0.1:1/g",
                "fingerprint": firing.key,
            },
            {
                **shared,
                "status": "resolved",
                "labels": {"alertname": "Slow", "service": "ledger"},
                "endsAt": "2023-11-14T22:13:21.500Z",
                "generatorURL": "",
                "fingerprint": resolved.key,
            },
        ],
    }


@pytest.mark.parametrize(
    ("status", "is_permanent"),
    [(400, True), (410, True), (401, False), (404, False), (408, False), (429, False), (503, False)],
)
def test_status_decides_whether_a_failure_is_permanent(server, status, is_permanent):
    server.respond = lambda request: (status, "the\nreason " + "x" * 1000)
    attempt = webhook(server.url)
    assert (attempt.is_delivered, attempt.is_permanent) == (False, is_permanent)
    assert attempt.response.startswith(str(status))
    assert "the reason" in attempt.response
    assert len(attempt.response) == 300


@pytest.mark.slow
def test_only_the_beginning_of_a_compressed_response_is_unpacked(server):
    assert webhook(server.url).is_delivered  # imports the library
    body = gzip.compress(b"x" * (1 << 20)) * 200
    server.respond = lambda request: (400, body, ("Content-Encoding", "gzip"))
    tracemalloc.start()
    try:
        attempt = webhook(server.url)
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert attempt.response.startswith("400 Bad Request: xxx")
    assert peak_bytes < 50 << 20


def test_configured_credentials_replace_those_of_the_url(server):
    assert webhook(server.url.replace("//", "//me:secret@"), bearer_token="abc").is_delivered
    assert server.requests[0].headers["Authorization"] == "Bearer abc"


def test_redirect_is_not_followed_if_that_is_disabled(server):
    server.respond = lambda request: (307, "", ("Location", server.url + "/other"))
    attempt = webhook(server.url, follow_redirects=False)
    assert (attempt.response, attempt.is_permanent) == ("307 Temporary Redirect: redirects are not followed", True)
    assert len(server.requests) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scheme", "beginning"),
    [
        ("http", b"HTTP/1.1 200 OK\r\nEndless: "),
        ("http", b"HTTP/1.1 500 Error\r\nContent-Length: 60000\r\n\r\n"),
        ("https", b"\x16\x03\x03\x40\x00"),
    ],
)
def test_request_to_a_trickling_server_ends_at_the_time_limit(trusted, scheme, beginning):
    with trickling_server(beginning) as port:
        attempt = webhook(f"{scheme}://127.0.0.1:{port}", "0.3s", tls_config=trusted)
    assert (attempt.response, attempt.is_delivered, attempt.is_permanent) == ("no response within 0.3 s", False, False)


@pytest.mark.slow
def test_time_limit_begins_with_the_first_connection(server):
    running = exchange.Exchange(0.2, rendering_seconds=3600)
    time.sleep(0.25)
    assert not running.is_expired
    with suppress(TimeoutError):
        running.connect("127.0.0.1", server.server_port).close()
    eventually(lambda: running.is_expired)
    running.close()


def test_exchange_allows_no_connection_after_its_end(server):
    ended = exchange.Exchange()
    ended.close()
    with pytest.raises(TimeoutError):
        ended.connect("127.0.0.1", server.server_port)


@pytest.mark.parametrize(
    ("http_config", "header", "value"),
    [
        ({"basic_auth": {"username": "me", "password": "pä:ss"}}, "Authorization", "Basic bWU6cMOkOnNz"),
        ({"authorization": {"type": "Token", "credentials": "abc"}}, "Authorization", "Token abc"),
        ({"bearer_token": "abc"}, "Authorization", "Bearer abc"),
        ({"bearer_token": "abc "}, "Authorization", "Bearer abc"),
        ({"bearer_token": "abc", "http_headers": {"authorization": {"values": ["a"]}}}, "Authorization", "Bearer abc"),
        ({"http_headers": {"X-Key": {"values": ["a"], "secrets": ["b"]}}}, "X-Key", "a, b"),
    ],
)
def test_http_config_sets_headers(server, http_config, header, value):
    assert webhook(server.url, **http_config).is_delivered
    assert server.requests[0].headers.get_all(header) == [value]


def test_secret_files_are_read_for_each_attempt(server, tmp_path):
    targets = destinations(tmp_path, webhook_configs=[{"url_file": "url", "http_config": {"bearer_token_file": "key"}}])
    (tmp_path / "url").write_text(server.url + "\n")
    [waiting] = attempt_delivery(notification(), targets)
    assert waiting.attempts[0].response == f"cannot read {tmp_path}/key: No such file or directory"
    for key in ("first", "second"):
        (tmp_path / "key").write_text(key + "\n")
        assert attempt_delivery(waiting, targets)[0].outcome == "delivered"
    assert [request.headers["Authorization"] for request in server.requests] == ["Bearer first", "Bearer second"]


def test_secrets_appear_neither_in_attempts_nor_in_the_log(server, caplog):
    caplog.set_level(logging.DEBUG)
    server.respond = lambda request: (
        404,
        f"{request.path} {request.headers['Authorization']}",
        ("Location", request.path),
    )
    url = server.url + "/hooks/hunter2?key=hunter3"
    assert webhook(url, bearer_token="hunter4").response == "404 Not Found: <secret> Bearer <secret>"
    assert webhook(url.replace("//", "//me:hunter5@")).response == "404 Not Found: <secret> Basic <secret>"
    assert "line break" in webhook(url, bearer_token="hunter6\nX-Injected: 1").response
    assert len(server.requests) == 2
    server.respond = lambda request: (200, "", (f"not a name {request.path}", ""))
    assert webhook(url).response == "RemoteProtocolError: the response is incomplete or not HTTP"
    assert "404" in caplog.text
    assert "hunter" not in caplog.text


def test_certificate_of_the_server_is_verified(server_tls, trusted):
    with http_recipient(server_tls) as server:
        assert "CERTIFICATE_VERIFY_FAILED" in webhook(server.url).response
        assert "mismatch" in webhook(server.url, tls_config={**trusted, "server_name": "other.test"}).response
        assert not server.requests
        for tls_config in (trusted, {**trusted, "server_name": "recipient.test"}, {"insecure_skip_verify": True}):
            assert webhook(server.url, tls_config=tls_config).is_delivered


@pytest.mark.slow
def test_client_certificate_is_presented(server_tls, authority, trusted, tmp_path):
    authority.configure_trust(server_tls)
    server_tls.verify_mode = ssl.CERT_REQUIRED
    path = str(tmp_path / "client.pem")
    authority.issue_cert("client.test").private_key_and_cert_chain_pem.write_to_path(path)
    with http_recipient(server_tls) as server:
        assert not webhook(server.url, tls_config=trusted).is_delivered
        assert webhook(server.url, tls_config={**trusted, "cert_file": path, "key_file": path}).is_delivered


@pytest.mark.slow
def test_requests_go_through_the_proxy(server, server_tls, trusted):
    proxy_url = server.url.replace("//", "//me:secret@")
    with http_recipient() as plain, http_recipient(server_tls) as encrypted:
        assert webhook(plain.url + "/a", proxy_url=proxy_url).is_delivered
        assert webhook(plain.url + "/b", proxy_url=proxy_url, no_proxy="127.0.0.1").is_delivered
        assert webhook(encrypted.url + "/c", proxy_url=proxy_url, tls_config=trusted).is_delivered
    credentials = "Basic " + base64.b64encode(b"me:secret").decode()
    assert [(request.method, request.path, request.headers["Proxy-Authorization"]) for request in server.requests] == [
        ("POST", plain.url + "/a", credentials),
        ("CONNECT", encrypted.url.removeprefix("https://"), credentials),
    ]
    direct = [(item.path, item.headers["Proxy-Authorization"]) for item in plain.requests + encrypted.requests]
    assert direct == [("/b", None), ("/c", None)]
    assert encrypted.requests[0].headers["Host"] == encrypted.url.removeprefix("https://")


def test_heartbeat_is_a_get_request(server):
    assert anyio.run(request_url, server.url + "/ping").is_delivered
    assert [(request.method, request.path) for request in server.requests] == [("GET", "/ping")]
    assert anyio.run(request_url, "not a URL").needs_correction


@pytest.mark.parametrize(
    ("payload", "expected"),
    [
        ({"text": "{{ .CommonAnnotations.summary }}"}, {"text": 'disk: "full"'}),
        ({"text": "{{ toJson .CommonAnnotations.summary }}"}, {"text": 'disk: "full"'}),
        (
            {"{{ .Status }}": ["{{ len .Alerts }}", True, "1.10", "[{{ .Status }}]"]},
            {"firing": [2, True, "1.10", "[firing]"]},
        ),
        ('{"a": "{{ .CommonAnnotations.summary }}", "b": {{ toJson .Status }}}', {"a": 'disk: "full"', "b": "firing"}),
        ({"labels": "{{ toJson .CommonLabels }}"}, {"labels": {"service": "ledger"}}),
        (
            {"all": "[{{ range .Alerts }}{name: {{ .Labels.alertname }}},{{ end }}]"},
            {"all": [{"name": "A"}, {"name": "B"}]},
        ),
        ("omitted: {{ .TruncatedAlerts }}\nowner: {{ routeLabels `owner` }}", {"omitted": 1, "owner": "ledger-team"}),
    ],
)
def test_custom_payload_keeps_texts_and_structures(server, payload, expected):
    alerts = [alert(name, annotations={"summary": 'disk: "full"'}) for name in "ABC"]
    message = notification(*alerts, route_labels={"owner": "{{ .CommonLabels.service }}-team"})
    assert send(message, webhook_configs=[{"url": server.url, "payload": payload, "max_alerts": 2}]).is_delivered
    assert server.requests[0].json == expected


def test_values_in_a_url_are_encoded_once(server):
    url = server.url + "/{{ .CommonLabels.team }}?team={{ urlquery .CommonLabels.team }}"
    assert send(notification(alert(labels={"team": "a/b+9% d"})), webhook_configs=[{"url": url}]).is_delivered
    assert server.requests[0].path == "/a%2Fb%2B9%25%20d?team=a%2Fb%2B9%25+d"
    assert send(notification(alert(labels={"team": ".."})), webhook_configs=[{"url": url}]).is_permanent
