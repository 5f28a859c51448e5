"""A server without new data runs no statements, and still notices that data is missing."""

import re
import time
from datetime import datetime

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import running_server
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, request, span
from tests.system.statement_log import PREFIX

pytestmark = pytest.mark.slow

WINDOW = 8
POINTS_STORED = re.compile("INSERT INTO metric_series")
RULES = [
    {"alert": "Silent", "expr": f"absent_over_time(heartbeat[{WINDOW}s]) and on () last_over_time(heartbeat[1h])"},
    {"alert": "Busy", "expr": "sum(rate(traces_spanmetrics_calls_total[1m])) > 100"},
]


@pytest.fixture(scope="module")
def webhook():
    with http_recipient() as recipient:
        yield recipient


@pytest.fixture(scope="module")
def server(tmp_path_factory, webhook):
    directory = tmp_path_factory.mktemp("idle")
    path = write_files(directory, webhook.url, rules=RULES, interval="1s", query_offset="0s")
    options = f"--alerting-file={path}", "--no-self-metrics", "--no-self-tracing"
    with running_server("up", directory / "data", *options, module="tests.system.statement_log") as server:
        yield server


@pytest.fixture(scope="module")
def last_heartbeat(server):
    """Send the only data of the server, and return the time of its point in unix seconds."""
    now = int(time.time())
    # A span of an ended hour also changes the rollup by hour, which runs at most once a minute.
    server.export(request({"web": [span("GET /", kind=SERVER, start=(now - 3900) * SECOND)]}))
    server.export(metrics_request({"web": [gauge("heartbeat", number(1, at=now * SECOND), unit="")]}))
    return now


def statements(server):
    return [line for line in server.log.splitlines() if line.startswith(PREFIX)]


def statements_of_three_evaluations(server):
    """Return the statements of a time in which each job checks for work, and the rules are evaluated thrice."""

    def evaluated_at():
        (group,) = server.get_json("/prometheus/api/v1/rules")["data"]["groups"]
        return datetime.fromisoformat(group["lastEvaluation"]).timestamp()

    count, start = len(statements(server)), evaluated_at()
    eventually(lambda: evaluated_at() >= start + 3)
    return statements(server)[count:]


def test_alert_for_missing_data_fires_without_any_arrival(server, webhook, last_heartbeat):
    eventually(lambda: any(POINTS_STORED.search(statement) for statement in statements(server)))
    due = last_heartbeat + WINDOW
    latest = max(due, time.time() + 1)  # a loaded machine may store the point only after its window

    (alert,) = eventually(lambda: webhook.requests)[0].json["alerts"]

    assert alert["labels"]["alertname"] == "Silent"
    assert due <= datetime.fromisoformat(alert["startsAt"]).timestamp() <= latest


@pytest.mark.usefixtures("last_heartbeat")
def test_idle_server_runs_no_statements(server, webhook):
    eventually(lambda: webhook.requests)

    # The first periods have the work that the data and its alert cause. Some work is also due at full minutes.
    periods = []
    while len(periods) < 10 and [] not in periods:
        periods.append(statements_of_three_evaluations(server))

    assert periods[-1] == []
    assert any("INSERT INTO service_edges_1m" in statement for statement in statements(server))
