"""A server opens the data directory and the backups of 0.2.0: logs, pins, rules, SLOs, receivers and error states."""

from dataclasses import dataclass, field
from pathlib import Path

import pytest

from tests.access.installation import PASSWORD
from tests.support.command import run_command, running_command, running_server
from tests.support.earlier_version import THIRD_COMMIT, extract_earlier_source, provide_earlier_native
from tests.support.logs import ERROR, WARN, logs_request, record
from tests.support.polling import eventually
from tests.system.api import get_spans, query_promql, wait_for_rollup, wait_for_spans
from tests.system.test_upgrade_with_state import (
    READS,
    Upgrade,
    add_waiting_data,
    assert_contains,
    client_of,
    owner_of,
    read,
    store_state,
    uses_native,
)
from tests.system.upgrade_data import CALLS, METRIC_TOTALS, calls_on_map

# The fixtures start six servers, and may build a native module.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

QUIET = ("--no-local-agent", "--no-self-metrics", "--no-self-tracing")
RECEIVER = {"type": "webhook", "settings": {"url": "http://127.0.0.1:9/hook"}}
RULE = {"measure": "latency", "service": "stock", "threshold": 30, "for": "2m", "receivers": ["on-call"]}
SLO = {"service": "stock", "operation": "GET /stock", "objective": 99.5, "window": "7d", "faster_than": "250ms"}
SLO_KEYS = ("service", "operation", "objective", "window_ns", "faster_than_ns")
DEFINITIONS = {
    "receivers/on-call": RECEIVER,
    "alerts/rules/Slow stock": RULE,
    "alerts/builtin/HostCpuHigh": {"threshold": 0.37},
    "slos/Stock": SLO,
}
# The exception of each batch of data, and its state. The last batch is only in the log.
ERROR_STATES = {"ViewsError": "resolved", "BlocksError": "muted", "WaitingError": "open"}


@dataclass
class Release(Upgrade):
    """What a release has received and answered.

    directory: has its data directory and its backups.
    flags: for the earlier and the current server.
    """

    directory: Path = Path()
    flags: tuple = QUIET
    long_service: str = "warehouse-" * 500  # 0.2.0 has no limit for this text
    definitions: dict = field(default_factory=dict)
    logs: list = field(default_factory=list)

    def send(self, server, value):
        super().send(server, value)
        span, exception = self.calls[-1]["stock"][0], list(ERROR_STATES)[len(self.calls) - 1]
        failure = {"exception.type": exception, "exception.message": "shelf is locked"}
        records = [
            record(f"Größe {value} is low", severity=WARN, span=span, attributes={"sizes": [value, "XL"]}),
            record("cannot reserve", severity=ERROR, attributes=failure),
        ]
        server.export(logs_request({"stock": records}, version="1.4"))

    def store_and_mark(self, server, value, action):
        """Store a batch, pin its first trace, and change the state of its exception."""
        self.store(server, value)
        (error,) = eventually(lambda: server.get_json("/api/v1/errors", state="open")["groups"])
        with client_of(server) as client:
            client.put(f"/api/v1/traces/{self.calls[-1]['stock'][0].trace_id.hex()}/pin", json={}).raise_for_status()
            client.post(f"/api/v1/errors/{error['id']}/{action}", json={}).raise_for_status()

    def store_settings(self, server):
        store_state(server, self)
        definitions = DEFINITIONS | {
            "alerts/rules/Long": {"measure": "errors", "service": self.long_service, "threshold": 1},
            "slos/Long": {"service": self.long_service, "objective": 90},
        }
        with owner_of(server) as owner:
            for path, body in definitions.items():
                assert (response := owner.put(f"/api/v1/{path}", json=body)).is_success, response.text

    def record_answers(self, server):
        self.definitions = read_definitions(server)
        self.logs = server.get_json("/api/v1/logs", sort="oldest")["logs"]


def read_definitions(server):
    """Return the receivers, rules and objectives without what their evaluation changes."""
    with owner_of(server) as owner:
        receivers = owner.get("/api/v1/receivers").json()["receivers"]
    groups = server.get_json("/api/v1/alerts/rules")["groups"]
    rules = {rule["name"]: rule for group in groups for rule in group["rules"]}
    return {
        "receivers": [receiver for receiver in receivers if receiver["source"] == "api"],
        "rule": rules["Backlog"]["expr"],
        # Each release writes its own PromQL for these.
        "simple rules": {name: rules[name]["definition"] for name in ("Slow stock", "Long")},
        "threshold": rules["HostCpuHigh"]["threshold"],
        "slos": {slo["name"]: {key: slo[key] for key in SLO_KEYS} for slo in server.get_json("/api/v1/slos")["slos"]},
    }


def read_error_states(server):
    return {error["type"]: error["state"] for error in server.get_json("/api/v1/errors")["groups"]}


def assert_has_settings(server, release):
    assert_contains({path: read(server, path) for path in READS}, release.responses)
    assert_contains(read_definitions(server), release.definitions)
    with client_of(server) as client:
        assert client.post("/api/v1/sign-in", json={"name": "ada", "password": PASSWORD}).status_code == 204
        for name, status in {"grafana": 204, "leaked": 401}.items():
            assert client.post("/api/v1/sign-in", json={"token": release.tokens[name]}).status_code == status


def restore(backup, data, *flags):
    result = run_command("restore", str(backup), f"--data-dir={data}", *flags)
    assert result.returncode == 0, result.stderr


def write_data(release, commit, schema, native_cache):
    """Let a commit write through views, as native blocks and only to its log, and then back up its data."""
    directory = release.directory
    data = directory / "data"
    earlier = {"cold": True, "PYTHONPATH": extract_earlier_source(directory / "source", commit)}
    with running_server("up", data, *release.flags, **earlier) as server:
        assert f"created the database schema (version {schema})" in server.log
        assert not uses_native(server)
        release.store_and_mark(server, 1, "resolve")
        release.store_settings(server)
        assert server.stop() == 0
    provide_earlier_native(directory / "source", commit, native_cache)
    with running_server("up", data, *release.flags, **earlier) as server:
        assert uses_native(server)
        release.store_and_mark(server, 2, "mute")
        wait_for_rollup(server)
        release.record_answers(server)
        assert server.stop() == 0
    add_waiting_data(data, earlier, lambda server: release.send(server, 4))
    for name, flags in {"full.zip": (), "settings.zip": ("--only=settings",)}.items():
        arguments = ("backup", str(directory / name), f"--data-dir={data}", *flags)
        with running_command(directory / "backup.log", *arguments, **earlier) as process:
            assert process.wait() == 0, (directory / "backup.log").read_text()
    assert all(list((data / "log" / name).glob("*.frames")) for name in ("traces", "metrics", "logs"))


@pytest.fixture(scope="module")
def release(tmp_path_factory, pytestconfig):
    release = Release(directory=tmp_path_factory.mktemp("release"))
    write_data(release, THIRD_COMMIT, schema=27, native_cache=pytestconfig.cache.mkdir("spanhouse-third-native"))
    return release


@pytest.fixture(scope="module", params=["data", "restored"])
def server(request, release):
    """Run the current version on the data directory of the release, and on its restored backup."""
    data = release.directory / request.param
    if request.param == "restored":
        restore(release.directory / "full.zip", data)
    with running_server("up", data, *release.flags) as server:
        wait_for_spans(server, 6 * CALLS)
        yield server
        assert " ERROR " not in server.log


def test_spans_and_metrics_are_complete(server, release):
    for calls in release.calls:
        for client_span, server_span in zip(*calls.values(), strict=True):
            assert dict(get_spans(server, client_span.trace_id.hex())) == {"shop": client_span, "stock": server_span}
    eventually(lambda: calls_on_map(server) == [("shop", "stock", 3 * CALLS)])
    for expression in METRIC_TOTALS:
        assert [value for _, value in query_promql(server, expression)] == [1 + 2 + 4], expression


def test_logs_are_complete_and_can_be_searched(server, release):
    logs = server.get_json("/api/v1/logs", sort="oldest")["logs"]

    assert (len(release.logs), len(logs)) == (4, 6)
    assert_contains(logs[:4], release.logs)
    assert len(server.get_json("/api/v1/logs", q="größe")["logs"]) == 3
    for calls, value in zip(release.calls, (1, 2, 4), strict=True):
        (line,) = server.get_json(f"/api/v1/traces/{calls['stock'][0].trace_id.hex()}/logs")["logs"]
        assert line["body"] == f"Größe {value} is low"


def test_pins_and_error_states_stay(server, release):
    pinned = server.get_json("/api/v1/important-traces", reason="pinned")["traces"]

    assert {trace["trace_id"] for trace in pinned} == {calls["stock"][0].trace_id.hex() for calls in release.calls[:2]}
    assert read_error_states(server) == ERROR_STATES


def test_settings_are_unchanged(server, release):
    assert_has_settings(server, release)


@pytest.mark.parametrize("backup", ["settings.zip", "full.zip"])
def test_settings_of_a_backup_are_restored(release, tmp_path, backup):
    with running_server("up", tmp_path / "data", *release.flags) as server:
        restore(release.directory / backup, server.data_dir, "--only=settings")

        assert_has_settings(server, release)
