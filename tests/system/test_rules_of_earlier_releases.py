"""Rules and silences that were written for 0.3.0 still select their queue, or say what they miss."""

import json
import time

import httpx2
import pytest

from tests.support.command import invoke_command, running_server
from tests.support.logs import logs_request, record, wait_for_records
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import PRODUCER, SECOND, request, span
from tests.system.api import wait_for_rollup, wait_for_spans

pytestmark = pytest.mark.slow

LOG_RULES = [
    {"alert": "Divided", "expr": 'count_over_time({service_name="pay"}[30m]) > 10'},
    {"alert": "Level", "expr": 'sum(count_over_time({service_name="pay", level="error"}[30m])) > 10'},
    {"alert": "Spaces", "expr": 'sum(count_over_time({service_name="pay"} |= `"code": 7` [30m])) > 10'},
    {"alert": "Correct", "expr": 'sum(count_over_time({service_name="pay", detected_level="error"}[30m])) > 99'},
]
WARNINGS = {"Divided": "trace_id", "Level": "detected_level", "Spaces": "other spaces"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("rules") / "data", "--no-local-agent") as server:
        at = time.time_ns() - 300 * SECOND
        line = '{"msg":"declined","code":7}'
        records = [record(line, at=at, span=span(), severity=17, attributes={"level": "ERROR"}) for _ in range(20)]
        server.export(logs_request({"pay": records}))
        queues = [{"messaging.system": name, "messaging.destination.name": "orders"} for name in ("kafka", "rabbitmq")]
        queues.append({"messaging.system": "kafka", "messaging.destination.name": "mails"})
        server.export(request({"web": [span(kind=PRODUCER, start=at, attributes=queue) for queue in queues]}))
        wait_for_records(server, "pay", len(records))
        wait_for_spans(server, len(queues))
        wait_for_rollup(server)
        yield server


@pytest.fixture
def client(server):
    with httpx2.Client(base_url=server.url, timeout=MAX_SECONDS, trust_env=False) as client:
        yield client


@pytest.mark.parametrize("has_server", [False, True])
def test_check_warns_of_rules_in_logql(server, tmp_path, has_server):
    path = tmp_path / "rules.yaml"
    path.write_text(json.dumps({"groups": [{"name": "logs", "rules": LOG_RULES}]}))
    expected = {name: text for name, text in WARNINGS.items() if has_server or name != "Spaces"}

    def check():
        result = invoke_command(
            "alerts", "check", str(path), f"--data-dir={server.data_dir if has_server else tmp_path}"
        )
        assert result.returncode == 0, result.stdout
        lines = result.stderr.splitlines()
        return all(any(f"{name}: " in line and text in line for line in lines) for name, text in expected.items())

    eventually(check)


def test_rules_and_silences_select_queues_by_their_former_name(client):
    period = {"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "ann", "comment": "x"}
    for name, is_equal in (("Orders", True), ("All", False)):
        matchers = [{"name": "alertname", "value": name}, {"name": "server", "value": "orders", "isEqual": is_equal}]
        silence = period | {"matchers": [matcher | {"isRegex": False} for matcher in matchers]}
        client.post("/alertmanager/api/v2/silences", json=silence).raise_for_status()
    # These rules share one read.
    selectors = {"Orders": 'server="orders"', "Others": 'server!="orders"', "All": 'client="web"'}
    expr = "sum by (server) (increase(traces_service_graph_request_total{%s}[1h])) > 0"
    rules = [{"alert": name, "expr": expr % selector} for name, selector in selectors.items()]
    client.put("/api/v1/alerts/groups/queues", json={"rules": rules}).raise_for_status()

    alerts = eventually(lambda: [a for a in client.get("/api/v1/alerts").json()["alerts"] if a["name"] in selectors])

    assert {(alert["name"], alert["labels"]["server"]): bool(alert["silenced_by"]) for alert in alerts} == {
        ("Orders", "orders@kafka"): True,
        ("Orders", "orders@rabbitmq"): True,
        ("Others", "mails"): False,
        ("All", "orders@kafka"): False,
        ("All", "orders@rabbitmq"): False,
        ("All", "mails"): True,
    }


def test_health_of_a_queue_is_found_by_its_former_name(server):
    health = server.get_json("/api/v1/services/orders/health", window="1h")

    assert (health["name"], health["type"]) == ("orders", "messaging")
