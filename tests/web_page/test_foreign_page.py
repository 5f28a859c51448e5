"""A page on another port of this machine, to which browsers attach the cookies of Spanhouse."""

from __future__ import annotations

import pytest
from playwright.sync_api import Browser

from tests.support.command import RunningServer

pytestmark = pytest.mark.slow

# Returns how each attempt has ended. An opaque response has reached the server.
_WRITE = """async (url) => {
  const body = JSON.stringify({ name: "foreign", url: "/errors" });
  const attempts = [
    { mode: "no-cors", body },
    { mode: "no-cors", body: new Blob([body], { type: "application/json" }) },
    { body, headers: { "Content-Type": "application/json" } },
  ];
  const send = (options) => fetch(url, { method: "POST", credentials: "include", ...options });
  return Promise.all(attempts.map((options) => send(options).then((response) => response.type, () => "blocked")));
}"""


def test_page_on_another_port_cannot_write(server: RunningServer, browser: Browser) -> None:
    with browser.new_context() as context:
        page = context.new_page()
        page.goto(f"{server.http_url}/v1/traces")  # any document of the receiver's port
        assert page.evaluate(_WRITE, f"{server.url}/api/v1/views") == ["opaque", "opaque", "blocked"]

    assert "foreign" not in [view["name"] for view in server.get_json("/api/v1/views")["views"]]
