import pytest
from spanhouse_agent.checks.probe import find_capabilities
from spanhouse_monitors.assignment.capabilities import capabilities_by_location, explain_unsupported
from spanhouse_monitors.checks.definition import TYPES
from spanhouse_monitors.nodes.agent import Agent, parse_capabilities


@pytest.mark.parametrize(
    ("reports", "missing"),
    [
        ([], None),
        (["tcp", ""], None),
        (["tcp", "http,proxy,steps"], None),
        (["http"], "proxy and steps"),
        (["tcp", "http,proxy", "http,steps"], "proxy"),
    ],
)
def test_reason_names_what_the_most_capable_live_agent_lacks(reports, missing):
    agents = [Agent(id=text, location="eu", last_report=0, capabilities=parse_capabilities(text)) for text in reports]
    agents.append(Agent(id="stopped", location="eu", last_report=0, has_stopped=True))
    reason = explain_unsupported(capabilities_by_location(agents, 0).get("eu", ()), {"http", "proxy", "steps"})
    assert reason is None if missing is None else f"supports {missing}: upgrade" in reason


def test_agent_reports_each_type_by_the_name_that_the_server_uses():
    assert set(TYPES) - set(find_capabilities()) <= {"heartbeat", "ping"}
