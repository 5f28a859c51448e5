"""Checks from two locations, with real agents, a real server and a real target."""

import json
import re
import signal
from contextlib import ExitStack

import psutil
import pytest

from tests.agent.checks.servers import closed_port, replying, serving
from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import LONG_SEGMENT_AGE, invoke_command, run_command, running_command, running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow


def write_checks(directory, **checks):
    path = directory / "checks.yaml"
    path.write_text(json.dumps({"checks": checks}))
    return path


def local_agent(server):
    return psutil.Process(int(eventually(lambda: re.findall(r"started the local agent.*pid=(\d+)", server.log))[-1]))


def has_ended(process):
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def test_failing_target_causes_a_notification_with_its_trace(tmp_path):
    def shop():
        return server.get_json("/api/v1/checks/shop")["check"]

    def notified(status):
        alerts = [alert for request in webhook.requests for alert in request.json["alerts"]]
        return [alert for alert in alerts if (alert["labels"]["alertname"], alert["status"]) == ("CheckDown", status)]

    keys, key = tmp_path / "keys", tmp_path / "agent.key"
    key.write_text(invoke_command("keys", "add", f"--keys-file={keys}", "office").stdout)
    with http_recipient() as target, http_recipient() as webhook:
        check = {"http": target.url, "interval": "5s", "timeout": "4s", "locations": ["local", "office"]}
        flags = [
            f"--checks-file={write_checks(tmp_path, shop=check | {'service': 'shop'})}",
            f"--alerting-file={write_files(tmp_path, webhook.url, route={'group_interval': '1s'})}",
            f"--keys-file={keys}",
        ]
        with running_server("up", tmp_path / "data", *flags) as server:
            agent_flags = [f"--collector={server.http_url}", f"--key-file={key}", f"--data-dir={tmp_path}/agent"]
            arguments = [*agent_flags, "--location=office"]
            with running_command(tmp_path / "agent.log", *arguments, module="spanhouse_agent", cold=True):
                eventually(lambda: shop()["locations_up"] == 2)
                eventually(lambda: len(server.get_json("/api/v1/nodes")["nodes"]) == 1)  # both agents run on this host

                target.respond = lambda request: (503, "no stock")
                alert = eventually(lambda: notified("firing"))[0]
                assert (alert["labels"]["check_name"], alert["labels"]["service"]) == ("shop", "shop")
                assert alert["generatorURL"] == f"{server.url}/checks?check=shop"
                trace_id = alert["annotations"]["trace_id"]
                eventually(lambda: server.get(f"/api/v1/traces/{trace_id}")[0] == 200)
                assert any(trace_id in request.headers["traceparent"] for request in target.requests)

                target.respond = lambda request: (200, "ok")
                eventually(lambda: notified("resolved"))
                query = server.get_json("/prometheus/api/v1/query", query="min_over_time(probe_success[10m])")
                results = {item["metric"]["check_location"]: item["value"][1] for item in query["data"]["result"]}
                assert results == {"local": "0", "office": "0"}
            agent = local_agent(server)
            assert server.stop() == 0
            assert has_ended(agent)
            assert " ERROR " not in server.log


def test_local_agent_has_a_private_port_and_ends_with_a_killed_server(tmp_path):
    with http_recipient() as target:
        flag = f"--checks-file={write_checks(tmp_path, shop={'http': target.url})}"
        with running_server("up", tmp_path / "data", flag, "--no-alerting") as server:
            agent = local_agent(server)
            # A process has no arguments for a moment after its start.
            (url,) = eventually(lambda: [word for word in agent.cmdline() if word.startswith("--collector=")])
            server.addresses["agent"] = url.rpartition("/")[2]
            assert server.get("/checks?agent=a&location=local", "agent")[0] == 401
            server.stop(signal.SIGKILL)
            eventually(lambda: has_ended(agent))


def test_local_agent_runs_a_check_with_a_secret_that_other_senders_do_not_get(tmp_path):
    with http_recipient() as target:
        check = {"http": target.url, "headers": {"x-key": "hunter2"}, "interval": "1s"}
        flag = f"--checks-file={write_checks(tmp_path, shop=check)}"
        with running_server("up", tmp_path / "data", flag, "--no-alerting") as server:
            assert eventually(lambda: target.requests)[0].headers["x-key"] == "hunter2"
            (node,) = eventually(lambda: server.get_json("/api/v1/nodes")["nodes"])
            assert "secrets" in node["capabilities"]
            status, body = server.get(
                f"/checks?agent={node['id']}&location=local&capabilities=http,secrets", "otlp_http"
            )
            assert (status, b"hunter2" in body) == (200, False)


def test_watchers_report_the_agent_that_they_cannot_reach(tmp_path):
    def watchers():
        nodes = server.get_json("/api/v1/nodes")["nodes"]
        return {node["name"]: {watcher["name"]: watcher["reachable"] for watcher in node["watchers"]} for node in nodes}

    with serving(replying()) as port, ExitStack() as agents:
        (tmp_path / "checks.yaml").write_text(f"peers: {{by: 'tcp:{port}', interval: 1s}}")
        flags = [f"--checks-file={tmp_path}/checks.yaml", "--no-alerting", "--no-local-agent", LONG_SEGMENT_AGE]
        with running_server("up", tmp_path / "data", *flags) as server, closed_port("127.0.0.2", port):
            for name, address in {"open": "127.0.0.1", "closed": "127.0.0.2"}.items():
                arguments = [f"--collector={server.http_url}", f"--host-name={name}", f"--address={address}"]
                arguments += [f"--data-dir={tmp_path / name}"]
                log = tmp_path / f"{name}.log"
                agents.enter_context(running_command(log, *arguments, module="spanhouse_agent", cold=True))
            eventually(lambda: watchers() == {"open": {"closed": True}, "closed": {"open": False}})


def test_invalid_checks_file_stops_the_start(tmp_path):
    path = write_checks(tmp_path, shop={"htp": "http://127.0.0.1:1"})
    addresses = [f"--{option}=127.0.0.1:0" for option in ("http", "otlp-grpc", "otlp-http")]
    result = run_command("up", f"--data-dir={tmp_path}/data", f"--checks-file={path}", *addresses)
    assert (result.returncode, "checks.yaml:1: checks.shop.htp" in result.stderr) == (2, True), result.stderr
