"""The real program, with a collector whose responses the test chooses."""

import io
import json
import os
import ssl
import subprocess
import sys
import time
from contextlib import contextmanager

import pytest
import trustme
from spanhouse_agent.command.main import main
from spanhouse_agent.command.status import describe_status

from benchmarks.monitors import outage
from tests.agent.collector import attributes_of, running_collector
from tests.support.children import Child
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.ports import free_port

UPTIME, CHECKS = "spanhouse.agent.uptime", "spanhouse.agent.checks"
HOUR = 3600


@contextmanager
def running_agent(directory, *arguments, **environment):
    command = [sys.executable, "-m", "spanhouse_agent", f"--data-dir={directory}", "--interval=1s", *arguments]
    with Child(command, stdin=subprocess.PIPE, env={**os.environ, **environment}) as process:
        try:
            yield process
        finally:
            process.kill()


def status_of(directory):
    return describe_status(directory, time.time())


def is_corrected(offset):
    return offset.as_double > HOUR / 2 and offset.time_unix_nano < (time.time() - HOUR / 2) * 1e9


def tcp_check(collector):
    target = collector.url.partition("//")[2]
    return {"name": "port", "type": "tcp", "target": target, "interval_ms": 1000, "service": "collector"}


@pytest.mark.slow
def test_agent_reports_runs_checks_and_ends_its_series(tmp_path):
    with running_collector() as collector, running_collector() as proxy:
        collector.assignment = {"version": "v1", "checks": [tcp_check(collector)]}
        collector.clock_offset = -HOUR
        options = [f"--collector={collector.url}", "--zone=eu-1", "--host-name=web", "--coordinates=-33.9,18.4"]
        with running_agent(tmp_path, *options, http_proxy=proxy.url, no_proxy="", NO_PROXY="") as agent:
            eventually(lambda: collector.series("probe.success") and collector.spans and status_of(tmp_path)[0] == 0)
            eventually(lambda: any(map(is_corrected, collector.series("spanhouse.agent.clock.offset"))))
            checks = eventually(lambda: [point for point in collector.series(CHECKS) if point.as_double == 1])[0]
            assert describe_status(tmp_path, time.time() + HOUR)[1][0] == "degraded"
            with running_agent(tmp_path, *options) as second:
                assert second.wait() == 2
            agent.terminate()
            assert agent.wait() == 0
        assert status_of(tmp_path) == (3, ["stopped", f"no agent uses {tmp_path}"])
        # On a slow machine, the last points are stored instead, and the next start delivers them.
        with running_agent(tmp_path, *options, "--stop-with-stdin") as agent:
            eventually(
                lambda: all(any(point.flags for point in collector.series(name)) for name in (UPTIME, "system.uptime"))
            )
            agent.stdin.close()
            assert agent.wait() == 0
    assert proxy.requests == []
    assert attributes_of(checks) == {"version": "v1", "collector": collector.url}
    assert {resource["service.instance.id"] for *_, resource in collector.points} == {
        (tmp_path / "id").read_text().strip()
    }
    expected = {
        "service.name": "spanhouse-agent",
        "host.name": "web",
        "cloud.availability_zone": "eu-1",
        "spanhouse.agent.coordinates": "-33.9,18.4",
        "spanhouse.agent.location": "eu-1",
        "spanhouse.agent.address": "127.0.0.1",
        "spanhouse.agent.interval": 1000,
    }
    assert expected.items() <= collector.points[-1][2].items()


@pytest.mark.slow
@pytest.mark.parametrize("frequent", ["interval", "system-interval", "network-interval"])
def test_each_group_of_metrics_has_its_interval(tmp_path, frequent):
    metrics = {"interval": UPTIME, "system-interval": "system.uptime", "network-interval": "system.network.connections"}
    flags = ["--interval=1h", "--system-interval=1m", "--network-interval=1m", f"--{frequent}=1s"]

    def list_times(flag):
        return [point.time_unix_nano for point in collector.series(metrics[flag])]

    with running_collector() as collector, running_agent(tmp_path, f"--collector={collector.url}", *flags):
        eventually(lambda: len(set(list_times(frequent))) >= 3)

    minutes = (max(list_times(frequent)) - min(list_times(frequent))) // 60e9
    for flag in metrics.keys() - {frequent}:
        assert 1 <= len(set(list_times(flag))) <= 1 + minutes
    points = [(name, point.SerializeToString()) for name, point, _ in collector.points if name in metrics.values()]
    assert len(set(points)) == len(points)
    assert not any(point.flags for name in metrics.values() for point in collector.series(name))
    assert collector.points[-1][2]["spanhouse.agent.interval"] == 1000 * (1 if frequent == "interval" else HOUR)


@pytest.mark.slow
def test_unchanged_state_needs_no_request_of_its_own(tmp_path):
    with running_collector() as collector, running_agent(tmp_path, f"--collector={collector.url}", "--interval=2s"):
        eventually(lambda: len(collector.series(UPTIME)) >= 4)

    assert len(collector.series("spanhouse.agent.errors")) == len(collector.series(UPTIME))
    assert sum(path == "/v1/metrics" for path, _ in collector.requests) <= len(collector.series(UPTIME)) + 1


@pytest.mark.slow
def test_status_shows_a_wrong_key_until_it_is_replaced_with_client_certificates(tmp_path):
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    authority.configure_trust(context)
    context.verify_mode = ssl.CERT_REQUIRED
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    authority.issue_cert("agent.example").private_key_and_cert_chain_pem.write_to_path(tmp_path / "agent.pem")
    (tmp_path / "key").write_text("wrong")
    data = tmp_path / "data"
    with running_collector(context) as collector:
        collector.key = "right"
        config = {"collectors": [collector.url], "key_file": "key", "ca_file": "ca.pem", "tls_cert": "agent.pem"}
        (tmp_path / "agent.yaml").write_text(json.dumps(config))
        with running_agent(data, f"--config={tmp_path / 'agent.yaml'}"):
            problem = f"problem: cannot deliver to {collector.url}: HTTP 401: the key is missing, wrong or revoked"
            eventually(lambda: problem in status_of(data)[1])
            assert main(["status", f"--data-dir={data}"]) == 1
            corrected_at = time.time_ns()
            (tmp_path / "key").write_text("right")
            eventually(lambda: status_of(data)[0] == 0)
            eventually(lambda: any(point.time_unix_nano < corrected_at for point in collector.series(UPTIME)))
    exit_code, lines = status_of(data)
    assert (exit_code, lines[0]) == (3, "crashed")


def test_try_runs_the_check_on_its_input_within_the_targets(tmp_path, monkeypatch, capsys):
    with running_collector() as collector:
        check = json.dumps(tcp_check(collector) | {"timeout_ms": 600_000})
        monkeypatch.setattr("sys.stdin", io.StringIO(check))
        assert main(["try", f"--data-dir={tmp_path}"]) == 0
        assert capsys.readouterr().out.endswith("up\n")
        monkeypatch.setattr("sys.stdin", io.StringIO(check))
        assert main(["try", f"--data-dir={tmp_path}", "--targets=*.example"]) != 0


@pytest.mark.slow
def test_points_of_an_agent_that_is_killed_twice_in_an_outage_are_stored_once(tmp_path):
    port = free_port()

    @contextmanager
    def collector():
        with running_server("up", tmp_path / "data", f"--otlp-http=127.0.0.1:{port}") as server:
            yield outage.Server(server.data_dir, server.addresses["http"])

    result = outage.run(collector(), port, duration=0, agents=1, interval=1)
    assert result.reports >= 4
    assert (result.missing, result.counted_twice) == (0, 0)
    assert result.counter_error == pytest.approx(0, abs=1e-6)
