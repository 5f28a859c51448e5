"""Fixtures for a server with some traces, and for a browser."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import Browser, sync_playwright

from tests.support.command import RunningServer
from tests.support.oidc_provider import running_provider
from tests.support.polling import eventually
from tests.support.programs import NOT_INSTALLED
from tests.support.spans import CLIENT, MILLISECOND, SERVER, key_values, request, span
from tests.web_page.browsing import CHROMIUM, QUIET, BrowserSession
from tests.web_page.servers import quiet_server

PROTOBUF = {"Content-Type": "application/x-protobuf"}
# Tests need no emulated graphics card.
LESS_CPU = ["--disable-gpu", "--in-process-gpu", "--disable-smooth-scrolling"]


def exception_event(kind: str, message: str) -> Span.Event:
    """Create an exception event as instrumentations record it."""
    attributes = {"exception.type": kind, "exception.message": message}
    return Span.Event(time_unix_nano=time.time_ns(), name="exception", attributes=key_values(attributes))


def store_cart_traces(server: RunningServer) -> None:
    """Store ten traces in which web calls cart. One call fails with an exception."""
    for number in range(10):
        root = span("GET /", kind=SERVER, duration=50 * MILLISECOND)
        client_span = span("GET", kind=CLIENT, parent=root, duration=40 * MILLISECOND)
        server_span = span(
            "GET /cart",
            kind=SERVER,
            parent=client_span,
            duration=30 * MILLISECOND,
            error=number == 0,
            attributes={"http.response.status_code": 200 if number else 504},
        )
        if number == 0:
            server_span.events.append(exception_event("TimeoutError", "no answer within 30 s"))
        body = request({"web": [root, client_span], "cart": [server_span]}).SerializeToString()
        assert server.post("/v1/traces", body, PROTOBUF)[0] == 200
    eventually(lambda: b'"cart"' in server.get("/api/v1/services")[1])


def _skip_or_fail(reason: str) -> None:
    """Skip the test, or fail with TEST_BROWSER=required."""
    if os.environ.get("TEST_BROWSER") == "required":
        pytest.fail(reason)
    pytest.skip(reason)


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("page")) as server:
        store_cart_traces(server)
        yield server


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """Start a browser for these tests only, because no other event loop can run in its thread while it is open."""
    if CHROMIUM is None:
        _skip_or_fail(f"chromium{NOT_INSTALLED}")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*QUIET, *LESS_CPU])
        yield browser
        browser.close()


@pytest.fixture(scope="module")
def provider():
    users = {
        "sam": {"email": "sam@example.org", "groups": ["shop-team"]},
        "nina": {"email": "nina@example.org", "groups": ["<b>guests</b>", "interns"]},
        "otto": {"email": "otto@example.org", "_claim_names": {"groups": "src1"}},
    }
    with running_provider(users) as provider:
        yield provider


@pytest.fixture
def session(server: RunningServer, browser: Browser) -> Iterator[BrowserSession]:
    """Open a page with a new profile. Fails if the page logs errors or contacts other hosts."""
    context = browser.new_context()
    session = BrowserSession(context.new_page(), f"http://{server.addresses['http']}")
    yield session
    context.close()
    assert session.problems == []
