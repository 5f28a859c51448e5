"""The state that real agents report to a real server."""

import json
import platform
import socket
import time

import pytest
import yaml

from tests.agent.collector import running_collector
from tests.agent.command.test_program import running_agent
from tests.support.command import http_request, running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("state")


@pytest.fixture(scope="module")
def server(directory):
    with socket.create_server(("127.0.0.1", 0)) as target:
        address = f"127.0.0.1:{target.getsockname()[1]}"
        checks = {
            "port": {"tcp": address},
            "orders": {"kafka_producer": f"{address}/orders", "locations": ["new"]},
            "forbidden": {"tcp": "127.0.0.2:1", "locations": ["new"]},
            "secret": {
                "http": f"http://{address}",
                "headers": {"key": f"${{file:{directory}/secret}}"},
                "locations": ["new"],
            },
        }
        file = directory / "checks.yaml"
        file.write_text(yaml.safe_dump({"checks": {name: keys | {"interval": "1h"} for name, keys in checks.items()}}))
        with running_server("up", directory / "server", f"--checks-file={file}", "--no-local-agent") as server:
            yield server


def follow_agent(server, location):
    """Return a function that reads the state of the agent in a location."""
    (node,) = eventually(lambda: server.get_json("/api/v1/nodes", location=location)["nodes"])
    return lambda **parameters: server.get_json(f"/api/v1/agents/{node['id']}", **parameters)


def put_check(server, name, keys):
    body, headers = json.dumps(keys).encode(), {"content-type": "application/json"}
    status, answer = http_request(server.addresses["http"], "PUT", f"/api/v1/checks/{name}", body, headers)
    assert status in (200, 201), answer


def statuses(state):
    return {check["name"]: check["status"] for check in state["checks"]}


def test_checks_with_a_long_interval_say_why_they_cannot_run(server, directory, tmp_path):
    (tmp_path / "sitecustomize.py").write_text("import sys; sys.modules['aiokafka'] = None")
    options = f"--collector={server.http_url}", "--location=new", "--targets=127.0.0.1"
    started_at = time.time_ns()
    with running_agent(tmp_path / "agent", *options, PYTHONPATH=str(tmp_path)) as agent:
        read = follow_agent(server, "new")
        expected = {"forbidden": "failed", "orders": "failed", "secret": "failed", "port": "synchronized"}
        eventually(lambda: statuses(read()) == expected)
        state = read(limit=3)
        forbidden, orders, secret = (check["reason"] for check in state["checks"])
        assert forbidden == "127.0.0.2 is not in the agent's `targets`"
        assert orders.endswith("install the agent's extra `kafka`")
        assert secret == f"the agent cannot read {directory}/secret: no such file or directory"
        assert state["meta"] == {"total": 4, "truncated": True}
        assert state["runtime"] == f"CPython {platform.python_version()}"
        assert platform.release() in state["platform"]
        assert int(state["last_sync"]) > started_at
        assert (state["errors"], state["last_error"]) == (0, None)

        (directory / "secret").write_text("s3cret")
        eventually(lambda: statuses(read())["secret"] == "synchronized")
        agent.terminate()
        eventually(lambda: read()["checks"] == [])
        assert read()["runtime"] == state["runtime"]


def test_check_is_pending_until_the_agent_has_its_present_definition(server, tmp_path):
    def define(interval):
        check = {"tcp": server.http_url.partition("//")[2], "interval": interval, "locations": ["slow"]}
        put_check(server, "edited", check)

    define("1h")
    with running_agent(tmp_path, f"--collector={server.http_url}", "--location=slow", "--poll-interval=5m"):
        read = follow_agent(server, "slow")
        eventually(lambda: statuses(read()) == {"edited": "synchronized", "port": "synchronized"})
        define("30m")
        eventually(lambda: statuses(read()) == {"edited": "pending", "port": "synchronized"})


def test_errors_are_counted_in_one_series(server, tmp_path):
    with running_collector() as copy:
        copy.key = "another"
        with running_agent(tmp_path, f"--collector={server.http_url}", f"--copy={copy.url}", "--location=errors"):
            read = follow_agent(server, "errors")
            eventually(lambda: read()["errors"])
            state = read()
    assert state["errors"] == 1
    assert state["last_error"] == f"cannot deliver to {copy.url}: HTTP 401: the key is missing, wrong or revoked"
    selector = f'spanhouse_agent_errors{{instance="{(tmp_path / "id").read_text().strip()}"}}'
    assert len(server.get_json("/prometheus/api/v1/series", **{"match[]": selector})["data"]) == 1


def test_failure_stays_visible_if_a_privacy_rule_drops_its_text(tmp_path):
    (checks := tmp_path / "checks.yaml").write_text("checks: {forbidden: {tcp: '127.0.0.2:1', interval: 1h}}")
    (rules := tmp_path / "privacy.yaml").write_text("'*': [drop: error.message]")
    options = f"--checks-file={checks}", f"--privacy-file={rules}", "--no-local-agent"
    with running_server("up", tmp_path / "server", *options) as server, running_collector() as copy:
        copy.key = "another"
        flags = f"--collector={server.http_url}", f"--copy={copy.url}", "--location=private", "--targets=127.0.0.1"
        with running_agent(tmp_path / "agent", *flags):
            read = follow_agent(server, "private")
            eventually(lambda: read()["errors"] and statuses(read()) == {"forbidden": "failed"})
            state = read()
    assert state["checks"][0]["reason"] == state["last_error"] == "a privacy rule has removed the text of the error"
