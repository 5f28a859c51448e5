"""A server opens the data directory and the backups of 0.3.0, which adds encrypted secrets, heartbeats and 4xx counts.

This is a module of its own, and not a case of that for 0.2.0, because CI runs only one case of each slow test.
"""

import json
import secrets
from dataclasses import dataclass, field

import pytest

from tests.support.earlier_version import FOURTH_COMMIT
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import SERVER, request, span
from tests.system import test_upgrade_with_logs as with_logs
from tests.system.test_upgrade_with_state import assert_contains, client_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# The additional telemetry has its own tenant, so that the shared tests find only theirs.
TENANT = "blog"

# These use the fixture `release` of this module. Its key makes them read encrypted receivers and checks.
server = with_logs.server
test_spans_and_metrics_are_complete = with_logs.test_spans_and_metrics_are_complete
test_logs_are_complete_and_can_be_searched = with_logs.test_logs_are_complete_and_can_be_searched
test_pins_and_error_states_stay = with_logs.test_pins_and_error_states_stay
test_settings_are_unchanged = with_logs.test_settings_are_unchanged
test_settings_of_a_backup_are_restored = with_logs.test_settings_of_a_backup_are_restored


@dataclass
class Release(with_logs.Release):
    long_service: str = "warehouse-" * 100  # the limit of 0.3.0
    last_run: dict = field(default_factory=dict)

    def send(self, server, value):
        rejection = span("GET /post", kind=SERVER, attributes={"http.response.status_code": 404})
        server.export(request({"posts": [rejection]}), TENANT)
        line = json.dumps({"msg": f"no post {value}", "req": {"headers": {"host": "blog"}}})
        wrapper = json.dumps({"log": f"{line}\n", "stream": "stdout"})
        server.export(logs_request({"posts": [record(wrapper)]}), TENANT)
        super().send(server, value)

    def store_settings(self, server):
        super().store_settings(server)
        with client_of(server) as client:
            client.put("/api/v1/checks/backup", json={"heartbeat": "1d", "public": True}).raise_for_status()
        eventually(lambda: server.post("/heartbeat/backup/3", b"disk full", {})[0] == 200)

    def record_answers(self, server):
        super().record_answers(server)
        self.last_run = eventually(lambda: read_failed_run(server))


def read_failed_run(server):
    for run in server.get_json("/api/v1/checks/backup")["check"]["locations"]:
        if run["state"] == "down":
            return run
    return None


@pytest.fixture(scope="module")
def release(tmp_path_factory, pytestconfig):
    directory = tmp_path_factory.mktemp("release")
    key_file = directory / "secrets.key"
    key_file.touch(mode=0o600)
    key_file.write_text(secrets.token_hex(32))
    release = Release(directory=directory, flags=(*with_logs.QUIET, f"--secrets-key-file={key_file}"))
    native_cache = pytestconfig.cache.mkdir("spanhouse-fourth-native")
    with_logs.write_data(release, FOURTH_COMMIT, schema=33, native_cache=native_cache)
    return release


def test_failed_heartbeat_stays_down_and_public(server, release):
    assert_contains(eventually(lambda: read_failed_run(server)), release.last_run)
    eventually(lambda: b"down" in server.get("/public/badges/backup")[1].lower())


def test_each_client_error_counts_once(server):
    def read_counts():
        (service,) = server.get_json("/api/v1/services", TENANT)["services"]
        return service["requests"], service["client_errors"]

    eventually(lambda: read_counts() == (3, 3))


def test_wrapped_lines_are_found_by_a_nested_member(server):
    def read_messages():
        logs = server.get_json("/api/v1/logs", TENANT, q="req.headers.host=blog", sort="oldest")["logs"]
        return [line["body"] for line in logs]

    eventually(lambda: read_messages() == ["no post 1", "no post 2", "no post 4"])
