import pytest
from spanhouse_agent.checks.probe import find_capabilities
from spanhouse_monitors.assignment.capabilities import capabilities_by_location, explain_unsupported
from spanhouse_monitors.checks.definition import TYPES
from spanhouse_monitors.nodes.agent import Agent, parse_capabilities


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ([], None),
        ([("tcp", "0.6.0"), ("http", "0.6.0")], None),
        ([("http", "0.5.0"), ("http", "0.6.0")], None),
        ([("http", "0.5.0"), ("tcp", "0.6.0")], "supports http: upgrade or reinstall the agent"),
        ([("http", "0.5.0"), ("", "0.3.0")], "can run checks: upgrade them to 0.6 or newer"),
    ],
)
def test_reason_names_what_the_live_agents_lack(reports, expected):
    agents = [Agent(id="a", location="eu", last_report=0, capabilities=parse_capabilities(*own)) for own in reports]
    agents.append(Agent(id="stopped", location="eu", last_report=0, has_stopped=True, capabilities=frozenset({"http"})))
    reason = explain_unsupported(capabilities_by_location(agents, 0).get("eu", ()), {"http"})
    assert reason == (expected and f"no running agent of this location {expected}")


def test_agent_reports_each_type_by_the_name_that_the_server_uses():
    assert set(TYPES) - set(find_capabilities()) <= {"heartbeat", "ping"}
