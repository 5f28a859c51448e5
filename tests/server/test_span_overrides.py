"""Users declare the roles of spans, and name the attribute with their sampling weight."""

import time

import pytest
from spanhouse_server.configuration.span_roles import SPAN_ROLES

from tests.query.service_map.deployments import export
from tests.support.command import invoke_command, running_server
from tests.support.polling import eventually
from tests.support.spans import CLIENT, INTERNAL, SECOND, SERVER, span

RULES = "chat:GET /poll=stream, *:GET /health*=none, unknown_service:node:step*b=request, chat:GET /*=request"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    options = ("--no-alerting", f"--span-roles={RULES}", "--sampling-weight-attribute=SampleRate")
    with running_server("up", tmp_path_factory.mktemp("overrides") / "data", *options) as server:
        yield server


def measure(server, tenant, service, name, kind, attributes=None, resource=None, has_parent=False):
    """Send a span beside an ordinary request. Return how many requests and durations it adds."""
    start = time.time_ns() - 60 * SECOND
    ordinary = span("ordinary", kind=SERVER, start=start)
    item = span(name, kind=kind, start=start, parent=ordinary if has_parent else b"", attributes=attributes)
    message = export(service, [ordinary])
    message.MergeFrom(export(service, [item], **resource or {}))
    server.export(message, tenant)
    # The first answer can have read the roles of the service before its spans were stored.
    eventually(lambda: server.get_json("/api/v1/services", tenant)["services"])
    (row,) = server.get_json("/api/v1/services", tenant)["services"]
    return row["requests"] - 1, row["latency_ns"]["n"] - 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "name", "kind", "attributes", "expected"),
    [
        ("chat", "GET /poll", SERVER, {}, (1, 0)),
        ("chat", "GET /polls", SERVER, {}, (1, 1)),
        ("shop", "GET /poll", SERVER, {}, (1, 1)),
        ("chat", "GET /healthz", SERVER, {}, (0, 0)),
        ("chat", "GET /export", SERVER, {"url.scheme": "ws", "spanhouse.role": "none"}, (1, 1)),
        ("shop", "wait", SERVER, {"spanhouse.role": "Stream"}, (1, 0)),
        ("shop", "tick", INTERNAL, {"spanhouse.role": "none"}, (0, 0)),
        ("shop", "GET", CLIENT, {"spanhouse.role": "request"}, (1, 1)),
        ("shop", "GET", CLIENT, {"spanhouse.role": "stream"}, (0, 0)),
    ],
)
def test_rule_or_attribute_declares_the_role(server, tmp_path, service, name, kind, attributes, expected):
    assert measure(server, tmp_path.name, service, name, kind, attributes) == expected


@pytest.mark.slow
@pytest.mark.parametrize("kind", [INTERNAL, SERVER])
def test_span_within_a_request_can_be_declared_a_request(server, kind):
    assert measure(server, f"inner-{kind}", "unknown_service:node", "step a b", kind, has_parent=True) == (1, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "requests"), [(20, 20), ("30", 30), (0.25, 4), (0, 1), (-3, 1), ("all", 1), ("inf", 1), (1e30, 10**6)]
)
def test_attribute_holds_the_sampling_weight(server, tmp_path, value, requests):
    assert measure(server, tmp_path.name, "shop", "GET /", SERVER, {"SampleRate": value})[0] == requests


@pytest.mark.slow
def test_resource_can_hold_the_sampling_weight(server):
    assert measure(server, "resource", "shop", "GET /", SERVER, resource={"SampleRate": 5})[0] == 5


def test_rules_can_be_repeated_flags_or_a_list(tmp_path):
    (path := tmp_path / "spanhouse.yaml").write_text("span_roles:\n- a:b=stream\n- '*:c=none'\n")

    for arguments in (["--span-roles=a:b=stream", "--span-roles=*:c=none"], [f"--config={path}"]):
        assert "a:b=stream, *:c=none" in invoke_command("config", *arguments).stdout


def test_names_in_rules_may_contain_separators():
    rules = SPAN_ROLES.parse(" web : GET /a,b?c=d = Stream;*:x=none\n")

    assert rules == (("web:GET /a,b?c=d", "stream"), ("*:x", "none"))
    assert SPAN_ROLES.parse(SPAN_ROLES.format(rules)) == rules


@pytest.mark.parametrize(
    "text", ["GET /poll=stream", "GET /rooms/:id=stream", "chat:GET /poll", "a:b=streem", "a:b=streem, c:d=none"]
)
def test_wrong_rule_is_rejected_with_the_syntax(text):
    result = invoke_command("config", f"--span-roles={text}")

    assert result.returncode == 2
    assert "SERVICE:SPAN=ROLE" in result.stderr
