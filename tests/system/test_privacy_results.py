"""Data without personal values gives the same results with and without the preset."""

import random
import time

import pytest

from tests.collector.privacy.strict_texts import HARMLESS
from tests.support.command import http_request, running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SERVER, request, span
from tests.system.api import is_log_empty

pytestmark = pytest.mark.slow

SECOND = 10**9
CHECKS = ["restic@home.timer", "shop@eu.west"]
QUERIES = ["rate(jobs_total[4m])", "unit_state", "sum(rate(lookalikes_total[4m]))", "count(lookalikes_total)"]


def create_requests(generator, now):
    for index, text in enumerate(HARMLESS):
        client, server = generator.sample(HARMLESS[:4], 2)
        call = span(text, kind=CLIENT, start=now - SECOND)
        answer = span(text, kind=SERVER, parent=call, start=now - SECOND, error=generator.random() < 0.3)
        peer = {"network.peer.address": f"10.0.0.{index % 3}"}
        external_call = span(kind=CLIENT, parent=answer, start=now - SECOND, attributes=peer)
        yield request({client: [call], server: [answer, external_call]})
        yield logs_request({server: [record(text, at=now - SECOND)]})
        total = generator.randrange(1000, 10**6)
        points = [number(total - age, at=now - age * SECOND - index * 10**6) for age in range(300, 0, -30)]
        state = gauge("unit_state", number(index % 2, {"name": generator.choice(HARMLESS)}, at=now - SECOND), unit="")
        yield metrics_request({server: [counter("jobs", *points), state]}, resource={"service.instance.id": text})
        # No rule can tell these instances from email addresses.
        instance = {"service.instance.id": f"worker@w{index}.example.com"}
        yield metrics_request({server: [counter("lookalikes", *points)]}, resource=instance)


def read_results(server, now):
    results = {}
    for query in QUERIES:
        samples = server.get_json("/prometheus/api/v1/query", query=query, time=now // SECOND)["data"]["result"]
        results[query] = sorted((sorted(item["metric"].items()), round(float(item["value"][1]), 6)) for item in samples)
    edges = server.get_json("/api/v1/service-map")["edges"]
    services = server.get_json("/api/v1/services")["services"]
    return results | {
        "edges": {(edge["client"], edge["server"], edge["calls"], edge["errors"]) for edge in edges},
        "services": {(service["service"], service["requests"], service["errors"]) for service in services},
        "logs": sorted(log["body"] for log in server.get_json("/api/v1/logs")["logs"]),
    }


def store_and_read(directory, requests, now, *options):
    with running_server("up", directory, "--no-local-agent", *options) as server:
        for name in CHECKS:
            headers = {"content-type": "application/json"}
            http_request(server.addresses["http"], "PUT", f"/api/v1/checks/{name}", b'{"heartbeat": "1h"}', headers)
            assert server.post(f"/heartbeat/{name}", b"", {})[0] == 200
        for item in requests:
            server.export(item)
        eventually(lambda: [check["state"] for check in server.get_json("/api/v1/checks")["checks"]] == ["up", "up"])
        eventually(lambda: all(read_results(server, now).values()) and is_log_empty(server))
        eventually(lambda: len(server.get_json("/api/v1/logs")["logs"]) == len(HARMLESS))
        return read_results(server, now)


def test_counts_rates_states_and_maps_are_equal(tmp_path):
    now = time.time_ns() - 120 * SECOND  # calls without a server span are settled by now
    requests = list(create_requests(random.Random(1), now))
    expected = store_and_read(tmp_path / "plain", requests, now)
    assert store_and_read(tmp_path / "strict", requests, now, "--privacy=strict") == expected
    assert expected["count(lookalikes_total)"] == [([], len(HARMLESS))]
    assert any("10.0.0.1" in server for _, server, *_ in expected["edges"])
