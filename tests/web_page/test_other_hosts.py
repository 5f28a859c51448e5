"""The hosts without an agent on the page Hosts."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
from playwright.sync_api import Response, Route, expect

from tests.support.command import RunningServer
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import SECOND
from tests.web_page.browsing import BrowserSession, wait_until_loaded
from tests.web_page.page_checks import fits
from tests.web_page.servers import TENANT_WITH_RULES, quiet_server

pytestmark = pytest.mark.slow

PAGE = f"/network?tenant={TENANT_WITH_RULES}"
TABLE = "Hosts without an agent"
# In seconds from now. The later points keep the hosts present on a slow machine.
OFFSETS = range(-300, 540, 30)


def usage_metrics(now: int, percent: int) -> list[Metric]:
    """Create the metrics of a host that uses this share of its CPU, memory and disk."""
    cpu, sizes = [], []
    for offset in OFFSETS:
        at, elapsed = now + offset * SECOND, offset - OFFSETS.start
        for cpu_state, state, share in [("user", "used", percent), ("idle", "free", 100 - percent)]:
            cpu.append(number(elapsed * share / 100, {"state": cpu_state}, at=at))
            sizes.append(number(share, {"state": state}, at=at))
    return [
        counter("system.cpu.time", *cpu, unit="s"),
        counter("system.memory.usage", *sizes, unit="By", monotonic=False),
        counter("system.filesystem.usage", *sizes, unit="By", monotonic=False),
    ]


def node_exporter_metrics(now: int, percent: int) -> list[Metric]:
    sizes = {"node_memory_MemTotal_bytes": 100, "node_memory_MemAvailable_bytes": 100 - percent}
    return [
        gauge(name, *(number(size, at=now + offset * SECOND) for offset in OFFSETS), unit="")
        for name, size in sizes.items()
    ]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningServer]:
    with quiet_server(tmp_path_factory.mktemp("hosts")) as server:
        now = time.time_ns()
        hosts = [
            ("cart", {"service.namespace": "shop", "service.instance.id": "7"}, usage_metrics(now, 75)),
            ("cart", {"service.namespace": "shop", "service.instance.id": "cart-2"}, usage_metrics(now, 60)),
            ("mail", {"host.name": "mail-1"}, usage_metrics(now, 50)),
            ("node", {"service.instance.id": "db.example:9100"}, node_exporter_metrics(now, 25)),
        ]
        for service, resource, metrics in hosts:
            server.export(metrics_request({service: metrics}, resource=resource), TENANT_WITH_RULES)
        eventually(lambda: "node_memory" in str(server.get_json("/api/v1/metrics", TENANT_WITH_RULES)))
        eventually(lambda: server.get_json("/api/v1/alerts/rules", TENANT_WITH_RULES)["groups"])
        yield server


@pytest.mark.parametrize(
    ("name", "title", "usage"),
    [
        ("Host of shop/cart", "Usage", "75%"),
        ("mail-1", "Usage", "50%"),
        ("db.example:9100", "Memory usage", "25%"),
    ],
)
def test_panel_reads_only_its_host(session: BrowserSession, name: str, title: str, usage: str) -> None:
    page = session.open(PAGE)
    row = page.get_by_role("table", name=TABLE).get_by_role("row").filter(has_text=name)
    expect(row).to_contain_text(usage)
    responses: list[Response] = []
    page.on("response", lambda response: responses.append(response))

    row.get_by_role("link").click()

    expect(page.get_by_role("figure", name=f"{title} in the last hour")).to_contain_text(usage)
    results = [response.json()["data"]["result"] for response in responses if "step=60" in response.url]
    hosts = {(series["metric"]["job"], series["metric"].get("instance")) for result in results for series in result}
    assert len(hosts) == 1


def test_phone_shows_the_cpu_usage_of_the_busiest_host_first(session: BrowserSession) -> None:
    session.page.set_viewport_size({"width": 390, "height": 844})

    table = session.open(PAGE).get_by_role("table", name=TABLE)

    expect(table.get_by_role("columnheader")).to_have_text(["Host", "CPU"])
    expect(table.get_by_role("row").nth(1).get_by_role("cell")).to_have_text(["Host of shop/cart", "75%"])
    assert fits(session.page, 390)


def test_page_waits_for_these_hosts_before_it_says_that_there_are_none(session: BrowserSession) -> None:
    page = session.page
    held: list[Route] = []
    page.route(re.compile("/query_range"), lambda route: held.append(route))

    with page.expect_request(re.compile("/query_range")):
        session.open(PAGE)
    wait_until_loaded(page)

    assert page.get_by_text("No hosts yet").count() == 0
    page.unroute_all()
    expect(page.get_by_role("table", name=TABLE)).to_be_visible()
