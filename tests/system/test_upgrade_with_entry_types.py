"""An upgrade from 0.5.0 corrects counts and error rates. That raises no alert, but real faults still do.

Release 0.5.0 and the checkout each store a part of the same steady traffic. Times are minutes after the upgrade.
"""

import time
from collections import defaultdict

import pytest

from tests.support.command import running_server
from tests.support.earlier_version import SIXTH_COMMIT, extract_earlier_source, provide_earlier_native
from tests.support.polling import eventually
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, MILLISECOND, SECOND, SERVER, request, span
from tests.system.api import is_log_empty, wait_for_rollup
from tests.system.test_upgrade_with_state import client_of, uses_native

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

MINUTE = 60 * SECOND
FIRST, OUTAGE, END, PER_MINUTE = -60, 60, 70, 10
LOCAL_PARENT, REMOTE_PARENT = 0x100, 0x300


def flagged(item, flags):
    item.flags = flags
    return item


def http(name, status, **fields):
    return span(name, attributes={"http.request.method": "GET", "http.response.status_code": status}, **fields)


def create_spans(minute, number, start):
    """Return the spans of each service at one time. Three in ten of some of them fail."""
    fails, is_outage = number in (1, 4, 7), minute >= OUTAGE
    server = {"kind": SERVER, "start": start, "duration": 100 * MILLISECOND}
    web, orm, agent = (span("GET /", **server) for _ in range(3))
    call = http("GET", 503 if fails or number == 9 else 200, kind=CLIENT, parent=web, start=start)
    call.attributes.add(key="server.address").value.string_value = "bank.example"
    agent.end_time_unix_nano += 4 * SECOND
    job = span("order-consumed", start=start, duration=10 * MILLISECOND)
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    tool = {"mcp.method.name": "tools/call", "gen_ai.tool.name": "forecast"}
    operation = span("tools/call forecast", kind=SERVER, start=start + MILLISECOND, error=number < 4, attributes=tool)
    return {
        "tools": [http("POST /mcp", 200, **server), operation],
        "proxy": [http("GET /", 500 if fails or (is_outage and number) else 200, **server)],
        "web": [web, call],
        "orm": [
            orm,
            span("GET", kind=CLIENT, parent=orm, start=start, attributes={"db.system.name": "redis"}),
            span("SELECT", parent=orm, start=start, error=number < 6, attributes={"db.system.name": "sqlite"}),
        ],
        "rust": [
            span("GET /health", **server),
            flagged(span("handle", kind=INTERNAL, parent=b"upstream", start=start, error=fails), REMOTE_PARENT),
        ],
        "agent": [agent],
        "steps": [flagged(span("queue.put", kind=SERVER, parent=agent, start=start), LOCAL_PARENT) for _ in range(25)],
        "accounting": [job, span("orders receive", kind=CONSUMER, parent=job, start=start, attributes=queue)],
        "cart": [http("GET /", 500 if is_outage and fails else 200, **server)],
        "search": [span("GET /", kind=SERVER, start=start, duration=(500 if is_outage else 100) * MILLISECOND)],
    }


def send_traffic(server, upgrade, minutes):
    spans = defaultdict(list)
    for minute in minutes:
        for number in range(PER_MINUTE):
            start = upgrade + minute * MINUTE + number * 5 * SECOND
            for service, created in create_spans(minute, number, start).items():
                spans[service] += created
    # Steps end before their request, so they are often in an earlier segment.
    for export in ({"agent": spans.pop("steps")}, spans):
        server.export(request(export, environment="production"))
        eventually(lambda: is_log_empty(server))
    wait_for_rollup(server)


@pytest.fixture(scope="module")
def upgrade():
    return (time.time_ns() // MINUTE - END - 20) * MINUTE


@pytest.fixture(scope="module")
def server(tmp_path_factory, pytestconfig, upgrade):
    directory = tmp_path_factory.mktemp("release")
    path = extract_earlier_source(directory / "source", SIXTH_COMMIT)
    provide_earlier_native(directory / "source", SIXTH_COMMIT, pytestconfig.cache.mkdir("spanhouse-sixth-native"))
    with running_server("up", directory / "data", cold=True, PYTHONPATH=path) as earlier:
        assert uses_native(earlier)
        send_traffic(earlier, upgrade, range(FIRST, 0))
        assert earlier.stop() == 0
    with running_server("up", directory / "data") as server:
        send_traffic(server, upgrade, range(END))
        steps = {"q": "kind = request and operation = queue.put", "from_": upgrade}
        eventually(lambda: not server.get_json("/api/v1/traces", **steps)["traces"])
        wait_for_rollup(server)
        yield server


def test_only_real_faults_raise_alerts(server, upgrade):
    keys = [group["key"] for group in server.get_json("/api/v1/alerts/rules")["groups"]]
    period = {"from": str(upgrade - 5 * MINUTE), "to": str(upgrade + (END - 1) * MINUTE)}
    fired = {}
    with client_of(server) as client:
        for key in (key for key in keys if key.startswith("builtin;services")):
            response = client.post("/api/v1/alerts/replay", json={"key": key, **period})
            assert response.raise_for_status().json()["errors"] == []
            for alert in response.json()["alerts"]:
                node = alert["labels"].get("client") or alert["labels"]["service"]
                fired.setdefault((node, alert["name"]), (int(alert["fired"]) - upgrade) / MINUTE)

    assert {node for node, _ in fired} == {"proxy", "cart", "search"}, fired
    assert all(minute > OUTAGE for minute in fired.values()), fired
    assert fired["cart", "OperationFailing"] <= OUTAGE + 6
    assert ("proxy", "OperationFailing") in fired
    assert fired["search", "OperationSlow"] <= OUTAGE + 6


def test_selector_of_a_span_continues_when_it_repeats_another_request(server, upgrade):
    def count(minute, matcher):
        query = f'sum(increase(spanhouse_service_requests_total{{service="accounting", {matcher}}}[10m]))'
        at = (upgrade + minute * MINUTE) // SECOND
        (sample,) = server.get_json("/prometheus/api/v1/query", query=query, time=at)["data"]["result"]
        return round(float(sample["value"][1]))

    assert [count(minute, 'span_name="order-consumed"') for minute in (-10, 20)] == [100, 100]
    assert [count(minute, 'environment="production"') for minute in (-10, 20)] == [200, 100]
