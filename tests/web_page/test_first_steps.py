"""The web UI of a new installation without data."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, expect

from tests.support.command import RunningServer, running_server
from tests.support.spans import request, span
from tests.web_page.browsing import BrowserSession


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    """Start a server without data."""
    with running_server("up", tmp_path_factory.mktemp("first") / "data") as server:
        yield server


def test_empty_page_guides_to_first_trace(session: BrowserSession, server: RunningServer) -> None:
    page = session.open()
    expect(page.get_by_role("heading", name="Waiting for the first span")).to_be_visible()
    page.get_by_role("button", name="Go", exact=True).click()
    expect(page.locator("pre")).to_contain_text(server.addresses["otlp_grpc"])

    server.post("/v1/traces", b"nonsense", {"Content-Type": "text/plain"})
    receiver_status = page.get_by_role("region", name="Receiver status")
    expect(receiver_status).to_contain_text("content type 'text/plain' is not supported")

    with page.expect_response("**/api/v1/test-trace") as response:
        page.get_by_role("button", name="Send a test trace").click()
    address = response.value.header_value("Location") or ""
    assert re.match("/traces/[0-9a-f]{32}", address)
    expect(page.get_by_role("link", name="test-service")).to_be_visible()  # without a reload

    session.open(address)
    expect(page.get_by_role("row", name="test-service GET /hello")).to_be_visible()


def test_missing_trace_appears_when_it_arrives(session: BrowserSession, server: RunningServer) -> None:
    late_span = span("GET /late")
    page = session.open(f"/traces/{late_span.trace_id.hex()}")
    expect(page.get_by_role("alert")).to_contain_text("there is no trace")

    server.export(request({"late-service": [late_span]}))

    expect(page.get_by_role("row", name="late-service GET /late")).to_be_visible()


def test_other_sites_cannot_send_test_trace(server: RunningServer, browser: Browser) -> None:
    """Cross-origin requests without a preflight cannot have the JSON content type."""
    status, _ = server.post("/api/v1/test-trace", b"", {"Content-Type": "text/plain"}, "http")

    assert status == 415


def test_lost_connection_is_reported(session: BrowserSession, server: RunningServer) -> None:
    """This test has to be the last one, because it stops the server."""
    page = session.open()
    expect(page.get_by_text("Connected")).to_be_visible()

    server.stop()

    expect(page.get_by_text("Connecting…")).to_be_visible()
    expect(page.get_by_role("alert").filter(has_text="cannot be reached").first).to_be_visible()
