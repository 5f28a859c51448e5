"""The rule for proxies, and that each client of our distributions follows it."""

import os
from contextlib import ExitStack, closing
from importlib import import_module
from inspect import getsource
from urllib.parse import urlsplit
from urllib.request import build_opener, install_opener

import anyio
import pytest
from spanhouse_access.oidc.transport import Transport
from spanhouse_agent.delivery.access import CollectorAccess
from spanhouse_client import Spanhouse
from spanhouse_client.proxies import is_direct
from spanhouse_instrumentation.export.destination import read_destinations
from spanhouse_instrumentation.export.request import compress
from spanhouse_instrumentation.export.response import ExportResult
from spanhouse_instrumentation.export.transport import create_endpoint
from spanhouse_server.internal_telemetry import http_endpoint

from tests.alerting.delivery.recipients import http_recipient, send
from tests.demo.otlp_sink import otlp_sink
from tests.monitors.checks.sites import proxy

REMOTE = "remote.invalid:4318"  # only the proxy sees this name, and connects to loopback instead


@pytest.fixture(autouse=True)
def environment(monkeypatch):
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith("OTEL_"):
            monkeypatch.delenv(name)
    install_opener(None)  # `urlopen` reads the variables only once
    yield
    install_opener(None)


@pytest.fixture
def server():
    with http_recipient() as server:
        server.respond = lambda request: (200, "{}")
        yield server


@pytest.fixture
def start_proxy(monkeypatch):
    """Return a function that starts a proxy for the server at a URL, and returns the list of its requests."""
    with ExitStack() as stack:

        def start(url):
            address, requests = stack.enter_context(proxy(urlsplit(url).port))
            monkeypatch.setenv("http_proxy", f"http://{address}")
            monkeypatch.setenv("https_proxy", f"http://{address}")
            return requests

        yield start


def export(destination):
    with closing(create_endpoint(destination)) as endpoint:
        return endpoint.send(compress(b"")).result


def python_client(url):
    Spanhouse(url, token="secret").get("/api/v1/status")


def sign_in(url):
    anyio.run(lambda: Transport().request(url))


def notification(url):
    send(webhook_configs=[{"url": url, "http_config": {"proxy_from_environment": True}}])


def own_telemetry(url):
    http_endpoint.HttpEndpoint(url, "METRICS", "test").send(b"", timeout=30)


def instrumentation(url):
    export(*read_destinations({"OTEL_EXPORTER_OTLP_ENDPOINT": url}))


def agent(url):
    export(CollectorAccess().destination(url))


@pytest.mark.parametrize("is_remote", [False, True], ids=["loopback", "remote"])
@pytest.mark.parametrize("client", [python_client, sign_in, notification, own_telemetry, instrumentation, agent])
def test_only_requests_to_other_machines_use_the_proxy(server, start_proxy, client, is_remote):
    proxied = start_proxy(server.url)

    client(f"http://{REMOTE}" if is_remote else server.url)

    assert len(server.requests) == 1
    assert [REMOTE in line for line in proxied] == ([True] if is_remote else [])


@pytest.mark.parametrize(
    ("endpoint", "expected"),
    [
        *((f"{host}:{{port}}", []) for host in ("http://127.0.0.1", "localhost", "dns:///localhost", "ipv4:127.0.0.1")),
        (f"http://{REMOTE}", [f"CONNECT {REMOTE}"]),
    ],
)
def test_grpc_export_follows_the_same_rule(start_proxy, monkeypatch, endpoint, expected):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_INSECURE", "true")
    with otlp_sink() as sink:
        proxied = start_proxy(sink.grpc_url)
        variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": endpoint.format(port=urlsplit(sink.grpc_url).port)}

        assert export(*read_destinations(variables, is_grpc=True)) is ExportResult.SUCCESS

    assert proxied == expected


def test_python_client_uses_an_opener_that_the_program_has_installed(server, start_proxy, monkeypatch):
    start_proxy(server.url)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    opener = build_opener()
    opener.addheaders = [("X-Team", "shop")]
    install_opener(opener)

    python_client(server.url)

    assert server.requests[0].headers["X-Team"] == "shop"


@pytest.mark.parametrize(
    ("no_proxy", "url", "expected"),
    [
        ("", "http://LOCALHOST:8080", True),
        ("", "http://127.8.3.4", True),
        ("", "http://[::1]:8080", True),
        ("", "http://0.0.0.0:8080", True),
        ("", "http://localhost.shop.test", False),
        ("", "http://127.0.0.1.shop.test", False),
        ("", "http://localhost:secret@shop.test", False),
        ("", "ipv4:192.0.2.1:4317", False),
        ("a.test, 192.0.2.0/24", "http://192.0.2.7", True),
        ("a.test 192.0.2.0/24", "http://198.51.100.7", False),
        (".shop.test", "http://shop.test", True),
        ("*.Shop.test:443", "https://api.shop.test", True),
        ("shop.test:443", "http://shop.test", False),
        ("a.test,*", "http://b.test", True),
    ],
)
def test_loopback_and_entries_of_no_proxy_are_direct(monkeypatch, no_proxy, url, expected):
    monkeypatch.setenv("NO_PROXY", no_proxy)
    assert is_direct(url) is expected


def test_client_and_instrumentation_have_the_same_rule():
    modules = map(import_module, ("spanhouse_client.proxies", "spanhouse_instrumentation.export.proxies"))

    of_client, of_instrumentation = (getsource(module).replace(module.__doc__, "") for module in modules)

    assert of_client == of_instrumentation
