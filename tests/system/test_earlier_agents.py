"""The agents of earlier releases with today's server. They run a whole check, or the server says that they cannot."""

import json
import os
import subprocess
import sys

import pytest
import yaml
from spanhouse_monitors.nodes.agent import OLDEST_AGENT

from tests.agent.command.test_program import running_agent
from tests.support.command import running_server
from tests.support.earlier_version import FOURTH_COMMIT, SEVENTH_COMMIT, SIXTH_COMMIT, extract_earlier_source
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

COMMITS = {"0.3.0": FOURTH_COMMIT, "0.5.0": SIXTH_COMMIT, "0.6.0": SEVENTH_COMMIT}
OLDEST = f"{OLDEST_AGENT}.0"
PRINT_KEYS = """
from dataclasses import fields
from spanhouse_agent.checks.check import Check, Expectations
print(*(f"{model.__name__}.{field.name}" for model in (Check, Expectations) for field in fields(model)))
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Run a server with a check of itself in the location of each release. Without its steps, the check would be up."""
    directory = tmp_path_factory.mktemp("server")
    (file := directory / "checks.yaml").write_text("checks: {}")
    with running_server("up", directory / "data", f"--checks-file={file}", "--no-local-agent") as server:
        check = {"http": f"{server.url}/healthz", "steps": [{"name": "lost", "url": "/api/v1/lost"}], "interval": "2s"}
        file.write_text(yaml.safe_dump({"checks": {version: check | {"locations": [version]} for version in COMMITS}}))
        eventually(lambda: server.get_json("/api/v1/checks")["checks"])
        yield server


def running_earlier_agent(server, version, directory):
    source = extract_earlier_source(directory / "source", COMMITS[version])
    options = f"--collector={server.http_url}", f"--location={version}"
    return running_agent(directory / "agent", *options, PYTHONPATH=source)


def wait_for_error(server, version):
    """Return the state of a release's check in its location, once that has an error."""

    def read_failures():
        (check,) = (check for check in server.get_json("/api/v1/checks")["checks"] if check["name"] == version)
        return [location for location in check["locations"] if location["error"]]

    return eventually(read_failures)[0]


def read_checks_of_agent(server, version):
    (node,) = eventually(lambda: server.get_json("/api/v1/nodes", location=version)["nodes"])
    assert node["version"] == version
    return [(check["status"], check["reason"]) for check in server.get_json(f"/api/v1/agents/{node['id']}")["checks"]]


@pytest.mark.parametrize("version", ["0.3.0", "0.5.0"])
def test_too_old_agent_gets_no_check_and_the_server_says_why(server, version, tmp_path):
    with running_earlier_agent(server, version, tmp_path):
        location = wait_for_error(server, version)
        assert (location["state"], location["error"], location["at"]) == ("unknown", "unsupported", None)
        assert location["message"].endswith(f"upgrade them to {OLDEST_AGENT} or newer")
        assert read_checks_of_agent(server, version) == [("failed", location["message"])]
        saved_checks = tmp_path / "agent/checks.json"
        eventually(saved_checks.exists)
        assert json.loads(saved_checks.read_text())["checks"] == []


def test_oldest_agent_runs_the_whole_check(server, tmp_path):
    with running_earlier_agent(server, OLDEST, tmp_path):
        eventually(lambda: read_checks_of_agent(server, OLDEST) == [("synchronized", "")])
        location = wait_for_error(server, OLDEST)
    assert (location["state"], location["error"]) == ("down", "status")
    assert location["message"].startswith("step 'lost'")


@pytest.mark.enumerates
def test_oldest_agent_knows_all_keys_of_checks(tmp_path):
    def list_keys(**variables):
        command = [sys.executable, "-c", PRINT_KEYS]
        return set(subprocess.check_output(command, env=os.environ | variables, cwd=tmp_path, text=True).split())

    source = extract_earlier_source(tmp_path / "source", COMMITS[OLDEST])
    new_keys = list_keys() - list_keys(PYTHONPATH=source)

    assert new_keys == set(), "older agents would ignore these keys; let `Check.needs` name a capability for them"
