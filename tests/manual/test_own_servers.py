"""Guides that begin by starting Spanhouse with an option, or that need it to stop."""

import time

import pytest
from spanhouse_runtime.units import MINUTE_NS

from tests.manual.reader import Guide, wait_for_trace
from tests.support.ports import free_ports
from tests.support.programs import require_program
from tests.support.spans import MILLISECOND, SERVER, request, span

pytestmark = pytest.mark.slow


def checks_that_are_up(server):
    return [check["name"] for check in server.get_json("/api/v1/checks", state="up")["checks"]]


def test_webhook_gets_a_test_message(new_reader, website):
    guide = Guide("docs/guides/alerting.md")
    start, send = guide.commands(2)
    new_reader.replacements["http://127.0.0.1:5001"] = website.url
    new_reader.save(guide.blocks[0])
    new_reader.save(guide.blocks[1])
    new_reader.start_server(start)
    new_reader.run(send)

    assert {(message.path, message.json["receiver"]) for message in website.requests} == {("/alerts", "team")}


def test_slo_counts_slow_requests(new_reader):
    guide = Guide("docs/guides/alerting-analyses.md")
    start, query = guide.commands(1)
    new_reader.save(guide.blocks[0])
    server = new_reader.start_server(start)
    began = time.time_ns() - 5 * MINUTE_NS
    requests = [span(kind=SERVER, start=began, duration=length * MILLISECOND) for length in (100, 200, 900)]
    server.export(request({"checkout": requests}))

    wait_for_trace(server, "checkout")
    (slo,) = new_reader.run_json(query)["slos"]
    assert (slo["name"], slo["total"], slo["errors"]) == ("checkout", 3, 1)


def test_preset_removes_user_ids(new_reader):
    server = new_reader.start_server(Guide("docs/guides/privacy.md").blocks[0])
    server.export(request({"shop": [span(attributes={"user.id": "alice", "product": "green tea"})]}))

    trace = wait_for_trace(server, "shop")
    assert "green tea" in trace
    assert "alice" not in trace


def test_website_is_checked_and_then_published(new_reader, website):
    guide = Guide("docs/guides/checks.md")
    attempt, start = guide.commands(1)
    new_reader.replacements["https://shop.example"] = website.url
    new_reader.save(guide.blocks[0])
    new_reader.run(attempt)
    assert [visit.path for visit in website.requests] == ["/health"]

    server = new_reader.start_server(start, "--local-agent")
    assert new_reader.wait_for(lambda: checks_that_are_up(server)) == ["shop"]

    guide = Guide("docs/guides/status-page.md")
    url, *_ = guide.terms("`http")
    assert server.get("/public/status")[0] == 404
    new_reader.save(guide.blocks[0])
    new_reader.wait_for(lambda: server.get("/public/status")[0] == 200)
    page = new_reader.run(f"curl {url}")
    assert "Shop" in page
    assert website.url not in page


def test_job_reports_to_its_heartbeat(new_reader):
    checks, run_job, *_ = Guide("docs/guides/heartbeats.md").blocks
    new_reader.save(checks)
    new_reader.save("#!/bin/sh\n", "backup.sh")
    (new_reader.directory / "backup.sh").chmod(0o755)
    server = new_reader.start_server("spanhouse up --checks-file checks.yaml")
    new_reader.run(run_job)

    assert new_reader.wait_for(lambda: checks_that_are_up(server)) == ["backup"]


def test_agents_notify_when_the_server_has_stopped(new_reader, website):
    create_key, configuration, start, *_ = Guide("docs/guides/gossip.md").blocks
    server = new_reader.start_server("spanhouse up")
    web, database = (f"127.0.0.1:{port}" for port in free_ports(2))
    new_reader.replacements |= {
        "openssl": require_program("openssl"),
        "https://mon.example:4318": server.http_url,
        "https://chat.example": website.url,
        "web-1.example:7946": web,
        "db-1.example:7946": database,
        "0.0.0.0:7946": web,
    }
    new_reader.environment["SPANHOUSE_AGENT_INTERVAL"] = "1s"  # the alert waits for two intervals
    new_reader.run(create_key)
    new_reader.save(configuration)
    new_reader.start(start)
    new_reader.start(f"{start.strip()} --gossip-listen {database} --data-dir db-1 --host-name db-1")
    new_reader.wait_for(lambda: "connected to 1/1 peers" in new_reader.run("spanhouse-agent peers || true"))
    server.stop()

    message, *_ = new_reader.wait_for(lambda: website.requests)
    assert "ServerUnreachable" in [alert["labels"]["alertname"] for alert in message.json["alerts"]]
