"""Real agents with and without the extra `kafka`, and what a real server gives them."""

import socket

import pytest
from spanhouse_agent import __version__

from tests.agent.command.test_program import running_agent, status_of
from tests.support.command import running_server
from tests.support.polling import eventually


@pytest.mark.slow
def test_location_is_unknown_and_says_why_until_an_agent_can_run_the_check(tmp_path):
    def location():
        (check,) = server.get_json("/api/v1/checks")["checks"]
        return next(iter(check["locations"]), {})

    (tmp_path / "sitecustomize.py").write_text("import sys; sys.modules['aiokafka'] = None")
    checks = tmp_path / "checks.yaml"
    with socket.socket() as broker:
        broker.bind(("127.0.0.1", 0))  # refuses connections
        checks.write_text(f"checks: {{a: {{kafka_producer: '127.0.0.1:{broker.getsockname()[1]}/a', interval: 2s}}}}")
        with running_server("up", tmp_path / "server", f"--checks-file={checks}", "--no-local-agent") as server:
            options = f"--collector={server.http_url}", "--location=eu"
            with running_agent(tmp_path / "plain", *options, PYTHONPATH=str(tmp_path)):
                eventually(lambda: location().get("error"))
                result = location()
                assert (result["state"], result["error"], result["at"]) == ("unknown", "unsupported", None)
                assert result["message"].endswith("supports kafka_producer: install the agent's extra `kafka`")
                (node,) = eventually(lambda: server.get_json("/api/v1/nodes")["nodes"])
                assert node["version"] == __version__
                assert {"http", "kafka_producer"} & set(node["capabilities"]) == {"http"}

                with running_agent(tmp_path / "kafka", *options):
                    eventually(lambda: location()["error"] == "refused")
                assert "checks: 0" in status_of(tmp_path / "plain")[1]
