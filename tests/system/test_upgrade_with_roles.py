"""A server opens the data directory and the backups of 0.6.0, which adds roles of spans and cutoffs of retention."""

import time
from dataclasses import dataclass

import pytest
from spanhouse_runtime.units import DAY_NS

from tests.support.command import running_server
from tests.support.earlier_version import SEVENTH_COMMIT, extract_earlier_source
from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, request, span
from tests.system import test_upgrade_with_logs as with_logs
from tests.system.test_upgrade_with_state import client_of, uses_native

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# The additional telemetry has its own tenant, so that the shared tests find only theirs.
TENANT = "messenger"
# The spans of each batch: three requests, of which one fails and one has no latency.
ATTRIBUTES = {
    "GET /messages": {},
    "POST /messages": {"http.response.status_code": 503},
    "GET /poll": {"spanhouse.role": "stream"},
    "GET /health": {"spanhouse.role": "none"},
}
NATIVE_BATCHES = 2  # one is stored, and one is only in the WAL
PANEL = {"type": "latency", "by": "request"}

# These use the fixture `release` of this module.
server = with_logs.server
test_spans_and_metrics_are_complete = with_logs.test_spans_and_metrics_are_complete
test_logs_are_complete_and_can_be_searched = with_logs.test_logs_are_complete_and_can_be_searched
test_pins_and_error_states_stay = with_logs.test_pins_and_error_states_stay
test_settings_are_unchanged = with_logs.test_settings_are_unchanged
test_settings_of_a_backup_are_restored = with_logs.test_settings_of_a_backup_are_restored


@dataclass
class Release(with_logs.Release):
    long_service: str = "warehouse-" * 100

    def send(self, server, value):
        if uses_native(server):  # the reduced mode stores no roles
            start = time.time_ns() - SECOND
            spans = [span(name, kind=SERVER, start=start, attributes=values) for name, values in ATTRIBUTES.items()]
            server.export(request({"chat": spans}), TENANT)
        super().send(server, value)

    def store_settings(self, server):
        super().store_settings(server)
        with client_of(server) as client:
            client.put("/api/v1/dashboards/routes", json={"name": "Routes", "panels": [PANEL]}).raise_for_status()


@pytest.fixture(scope="module")
def release(tmp_path_factory, pytestconfig):
    release = Release(directory=tmp_path_factory.mktemp("release"))
    native_cache = pytestconfig.cache.mkdir("spanhouse-seventh-native")
    with_logs.write_data(release, SEVENTH_COMMIT, schema=42, native_cache=native_cache)
    return release


def test_spans_keep_their_roles_and_failures(server):
    def count_requests_errors_and_latencies():
        rows = server.get_json("/api/v1/services", TENANT)["services"]
        return [(row["requests"], row["errors"], row["latency_ns"]["n"]) for row in rows]

    expected = (3 * NATIVE_BATCHES, NATIVE_BATCHES, 2 * NATIVE_BATCHES)
    eventually(lambda: count_requests_errors_and_latencies() == [expected])


def test_panel_still_groups_by_request(server):
    (panel,) = server.get_json("/api/v1/dashboards/routes")["dashboard"]["panels"]

    assert {key: panel[key] for key in PANEL} == PANEL


def test_longer_retention_explains_what_the_release_has_deleted(tmp_path):
    data, old = tmp_path / "data", span(kind=SERVER, start=time.time_ns() - 20 * DAY_NS)
    old_range = {"from_": "now-21d", "to": "now-19d"}
    earlier = {"cold": True, "PYTHONPATH": extract_earlier_source(tmp_path / "source", SEVENTH_COMMIT)}
    with running_server("up", data, *with_logs.QUIET, "--retention-spans=30d", **earlier) as server:
        server.export(request({"web": [old]}))
        eventually(lambda: server.get_json("/api/v1/traces", **old_range)["traces"])
        assert server.stop() == 0
    for period in ("7d", "30d"):  # afterwards, only the stored cutoff shows that spans were deleted
        with running_server("up", data, *with_logs.QUIET, f"--retention-spans={period}", **earlier) as server:
            assert server.stop() == 0

    with running_server("up", data, *with_logs.QUIET, "--retention-spans=30d") as server:
        search = server.get_json("/api/v1/traces", **old_range)

    assert search["traces"] == []
    assert "have expired (retention_spans)" in search["meta"]["warnings"][0]
