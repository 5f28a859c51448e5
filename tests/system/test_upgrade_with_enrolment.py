"""A server opens the data directory and the backups of 0.4.0, which adds enrolled agents, links and reports."""

from dataclasses import dataclass

import pytest

from tests.support.earlier_version import FIFTH_COMMIT
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.system import test_upgrade_with_logs as with_logs
from tests.system.test_upgrade_with_state import owner_of, read

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# The additional telemetry has its own tenant, so that the shared tests find only theirs.
TENANT = "blog"
LINE = '{ "took": 1.50, "msg": "no post",  "level": "warn" }'
AGENT_SECRET = agent_secret()
LINK = {"name": "Editor", "type": "frame", "url": "vscode://file/{file}"}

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
        server.export(logs_request({"posts": [record(LINE)]}), TENANT)
        super().send(server, value)

    def store_settings(self, server):
        super().store_settings(server)
        with owner_of(server) as owner:
            owner.put("/api/v1/link-templates", json={"templates": [LINK]}).raise_for_status()
            schedule = {"receiver": None, "time_zone": "Asia/Tokyo"}
            owner.put("/api/v1/weekly-report/schedule", json=schedule).raise_for_status()
            enrolment = create_enrolment(server, {"authorization": owner.headers["authorization"]})
        assert enrol(server, enrolment["token"], AGENT_SECRET, "web") == (200, "enrolled")
        self.responses["/api/v1/tokens"] = read(server, "/api/v1/tokens")


@pytest.fixture(scope="module")
def release(tmp_path_factory, pytestconfig):
    release = Release(directory=tmp_path_factory.mktemp("release"))
    native_cache = pytestconfig.cache.mkdir("spanhouse-fifth-native")
    with_logs.write_data(release, FIFTH_COMMIT, schema=35, native_cache=native_cache)
    return release


def test_token_of_an_agent_still_acts_only_for_its_host(server):
    def get_checks(agent):
        return server.get(f"/checks?agent={agent}&location=eu", "otlp_http", bearer(AGENT_SECRET))[0]

    eventually(lambda: get_checks("id-web") == 200)
    assert get_checks("id-db") == 403


def test_links_and_the_schedule_of_the_report_stay(server):
    (link,) = server.get_json("/api/v1/link-templates")["templates"]

    assert link.items() >= LINK.items()
    assert b"Asia/Tokyo" in server.get("/api/v1/weekly-report/schedule")[1]


def test_lines_come_back_as_they_were_sent(server):
    def read_lines():
        streams = server.get_json("/loki/api/v1/query_range", TENANT, query='{service_name="posts"}')["data"]["result"]
        return [entry[1] for stream in streams for entry in stream["values"]]

    eventually(lambda: len(read_lines()) == 3)
    assert sorted(read_lines()) == ["no post", LINE, LINE]  # the first was stored in the reduced mode
