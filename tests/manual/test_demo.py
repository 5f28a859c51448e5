"""Guides that begin with the demo shop, which starts a server of its own."""

import shutil

import pytest
from playwright.sync_api import expect
from spanhouse_client import Spanhouse

from tests.manual.reader import PROGRAMS, ROOT, Guide
from tests.support.ports import free_ports
from tests.support.spans import MILLISECOND
from tests.web_page.browsing import BrowserSession

pytestmark = pytest.mark.slow


@pytest.fixture
def url(new_reader):
    """Move the demo to free ports, and return the URL of its web UI."""
    for option, port in zip(("OTLP_GRPC", "OTLP_HTTP", "HTTP"), free_ports(3), strict=True):
        new_reader.environment[f"SPANHOUSE_{option}"] = f"127.0.0.1:{port}"
    return f"http://{new_reader.environment['SPANHOUSE_HTTP']}"


def test_fault_delays_the_calls_of_the_cart_and_prints_a_link(new_reader, url):
    new_reader.replacements["--fault-after 60"] = "--fault-after 2"
    output = new_reader.start(Guide("docs/guides/demo.md").blocks[0])
    new_reader.wait_for(lambda: f"{url}/explain?" in output.read_text())

    def calls_are_delayed():
        waits = [edge["gap_ns"] for edge in Spanhouse(url).edges() if edge["server"] == "cart"]
        return any(wait and wait["p50"] > 190 * MILLISECOND for wait in waits)

    assert new_reader.wait_for(calls_are_delayed)


def test_make_demo_shows_the_shop_in_the_web_ui(new_reader, url, browser):
    shutil.copy(ROOT / "Makefile", new_reader.directory)
    shutil.copytree(ROOT / "tools/make", new_reader.directory / "tools/make")
    # Use the programs of this environment, and install nothing.
    new_reader.replacements["make "] = f"make BIN={PROGRAMS} --assume-old=install "
    output = new_reader.start(Guide("docs/guides/web-ui.md").blocks[0])
    new_reader.wait_for(lambda: "The shop is open" in output.read_text())
    new_reader.wait_for(lambda: Spanhouse(url).traces(service="storefront"))

    with browser.new_context() as context:
        page = BrowserSession(context.new_page(), url).open("/services")
        expect(page.get_by_role("main")).to_contain_text("storefront")
