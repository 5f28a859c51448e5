"""A server opens all that the second release has stored: telemetry, documents, alerting, checks and access."""

import shutil
import signal
from contextlib import contextmanager
from dataclasses import dataclass, field

import httpx2
import pytest

from tests.access.installation import PASSWORD
from tests.support.command import RunningServer, running_server
from tests.support.earlier_version import SECOND_COMMIT, build_earlier_native, extract_earlier_source
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.programs import require_program
from tests.support.spans import request
from tests.system.api import get_spans, query_promql, wait_for_rollup, wait_for_spans
from tests.system.upgrade_data import CALLS, METRIC_TOTALS, calls_on_map, create_calls, create_metrics

# The fixture builds a native module and starts four servers.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SILENCE = {
    "matchers": [{"name": "alertname", "value": "Backlog", "isRegex": False}],
    **{"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "ada", "comment": "move"},
}
RULE = {"alert": "Backlog", "expr": "sum_over_time(queue[1h]) > 0", "labels": {"severity": "critical"}}
WRITES = [
    ("PUT", "/api/v1/dashboards/orders", {"name": "Draft"}),
    ("PUT", "/api/v1/dashboards/orders?revision=1", {"name": "Orders", "panels": [{"type": "latency"}]}),
    ("POST", "/api/v1/views", {"name": "Failures", "url": "/errors"}),
    ("PUT", "/api/v1/alerts/groups/stock", {"rules": [RULE]}),
    ("POST", "/alertmanager/api/v2/silences", SILENCE),
    ("PUT", "/api/v1/checks/stock", {"http": "http://127.0.0.1:9/health", "interval": "2m", "paused": True}),
]
# Paths, and a text by which the response shows that it has the stored data.
READS = {
    "/api/v1/dashboards/orders": "Orders",
    "/api/v1/views": "Failures",
    "/alertmanager/api/v2/silences": "Backlog",
    "/api/v1/checks/stock/definition": "/health",
    "/api/v1/users": "editor@shop",
    "/api/v1/tokens": "grafana",
}


@dataclass
class Upgrade:
    """What the earlier version has received and answered, and the current server on its data."""

    server: RunningServer | None = None
    calls: list = field(default_factory=list)
    responses: dict = field(default_factory=dict)
    tokens: dict = field(default_factory=dict)
    session: str = ""

    def send(self, server, value):
        self.calls.append(create_calls())
        server.export(request(self.calls[-1]))
        server.export(create_metrics(value))

    def store(self, server, value):
        self.send(server, value)
        wait_for_spans(server, 2 * CALLS * len(self.calls))


@contextmanager
def client_of(server, token=None, **options):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    with httpx2.Client(base_url=server.url, headers=headers, timeout=MAX_SECONDS, trust_env=False, **options) as client:
        yield client


def owner_of(server):
    return client_of(server, eventually((server.data_dir / "owner.token").read_text).strip())


def uses_native(server):
    """Return whether a server has its native module. Releases up to 0.6.0 also ran without it."""
    ingest = server.get_json("/api/v1/status")["ingest"]
    return "native" not in ingest or ingest["native"]["available"]


def store_state(server, upgrade):
    with client_of(server) as client, owner_of(server) as owner:
        for method, path, body in WRITES:
            response = client.request(method, path, json=body)
            assert response.is_success, response.text
        link = owner.post("/api/v1/users", json={"name": "ada", "roles": ["editor@shop"]}).json()["invitation"]
        client.post("/api/v1/password", json={"invitation": link.partition("=")[2], "password": PASSWORD})
        (upgrade.session,) = client.cookies.values()
        for name in ("grafana", "leaked"):
            upgrade.tokens[name] = owner.post("/api/v1/tokens", json={"name": name, "roles": ["viewer"]}).json()[
                "token"
            ]
        owner.delete("/api/v1/tokens/leaked").raise_for_status()
    upgrade.responses = {path: eventually(lambda path=path: read(server, path)) for path in READS}


def read(server, path):
    with owner_of(server) if path.endswith(("users", "tokens")) else client_of(server) as client:
        response = client.get(path).raise_for_status()
    return READS[path] in response.text and response.json()


def add_waiting_data(data, earlier, send):
    """Let the earlier version write only to the log of a stopped data directory."""
    # Rules and checks would have the log stored at any moment, so a new installation writes it.
    flags = ("--segment-age=1m", "--metrics-segment-age=1m", "--no-alerting", "--no-self-metrics", "--no-local-agent")
    with running_server("up", data.with_name("new"), *flags, **earlier) as server:
        send(server)
        server.stop(signal.SIGKILL)
    shutil.copytree(server.data_dir / "log", data / "log", dirs_exist_ok=True)


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory, pytestconfig):
    """Let the earlier version write through views, as native blocks and only to its log. Then start the current one."""
    directory, upgrade = tmp_path_factory.mktemp("upgrade"), Upgrade()
    data = directory / "data"
    earlier = {"cold": True, "PYTHONPATH": extract_earlier_source(directory / "source", SECOND_COMMIT)}
    require_program("cargo")
    with running_server("up", data, **earlier) as server:
        assert "created the database schema (version 18)" in server.log
        assert not uses_native(server)
        upgrade.store(server, 1)
        store_state(server, upgrade)
        assert server.stop() == 0
    build_earlier_native(directory / "source", pytestconfig.cache.mkdir("spanhouse-earlier-native"))
    with running_server("up", data, **earlier) as server:
        assert uses_native(server)
        upgrade.store(server, 2)
        wait_for_rollup(server)
        assert server.stop() == 0
    add_waiting_data(data, earlier, lambda server: upgrade.send(server, 4))
    assert all(list((data / "log" / name).glob("*.frames")) for name in ("traces", "metrics"))
    with running_server("up", data) as upgrade.server:
        wait_for_spans(upgrade.server, 6 * CALLS)
        yield upgrade
        assert " ERROR " not in upgrade.server.log


def test_spans_of_views_blocks_and_log_are_complete(upgrade):
    for calls in upgrade.calls:
        for client_span, server_span in zip(*calls.values(), strict=True):
            spans = dict(get_spans(upgrade.server, client_span.trace_id.hex()))
            assert spans == {"shop": client_span, "stock": server_span}


def test_each_request_counts_once(upgrade):
    services = {service["service"]: service for service in upgrade.server.get_json("/api/v1/services")["services"]}
    assert (services["stock"]["requests"], services["stock"]["errors"]) == (3 * CALLS, 3 * CALLS)
    eventually(lambda: calls_on_map(upgrade.server) == [("shop", "stock", 3 * CALLS)])


@pytest.mark.parametrize("expression", METRIC_TOTALS)
def test_metrics_are_complete(upgrade, expression):
    assert [value for _, value in query_promql(upgrade.server, expression)] == [1 + 2 + 4]


@pytest.mark.parametrize("path", READS)
def test_stored_state_is_unchanged(upgrade, path):
    assert_contains(read(upgrade.server, path), upgrade.responses[path])


def test_rule_fires_and_is_silenced(upgrade):
    def alerts():
        return upgrade.server.get_json("/alertmanager/api/v2/alerts", filter='alertname="Backlog"')

    (alert,) = eventually(alerts)
    (silence,) = upgrade.responses["/alertmanager/api/v2/silences"]
    assert (alert["labels"]["severity"], alert["status"]["silencedBy"]) == ("critical", [silence["id"]])


def test_password_session_and_tokens_keep_their_effect(upgrade):
    cookies = {f"spanhouse_session_{upgrade.server.url.rpartition(':')[2]}": upgrade.session}
    with client_of(upgrade.server, cookies=cookies) as client:
        assert client.get("/api/v1/me").json()["name"] == "ada"
    with client_of(upgrade.server) as client:
        assert client.post("/api/v1/sign-in", json={"name": "ada", "password": PASSWORD}).status_code == 204
        for name, status in {"grafana": 204, "leaked": 401}.items():
            assert client.post("/api/v1/sign-in", json={"token": upgrade.tokens[name]}).status_code == status


def test_audit_log_is_intact(upgrade):
    with owner_of(upgrade.server) as owner:
        assert "revoke_token" in owner.get("/api/v1/audit").text
        assert owner.get("/api/v1/audit/verify").json()["faults"] == []


def assert_contains(current, earlier):
    """Compare JSON documents. The current one may have additional keys."""
    if isinstance(earlier, dict):
        for key, value in earlier.items():
            assert_contains(current[key], value)
    elif isinstance(earlier, list):
        for pair in zip(current, earlier, strict=True):
            assert_contains(*pair)
    else:
        assert current == earlier
