"""A server opens the data directory and the backups of 0.5.0, which adds environments, classes of requests and maps."""

import time
from dataclasses import dataclass

import pytest

from tests.support import request_kinds
from tests.support.earlier_version import SIXTH_COMMIT
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SECOND, SERVER, request, span
from tests.system import test_upgrade_with_logs as with_logs
from tests.system.api import wait_for_rollup
from tests.system.test_upgrade_with_state import assert_contains, client_of, uses_native

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# The additional telemetry has its own tenant, so that the shared tests find only theirs.
TENANT = "canteen"
VISITS = {"production": 2, "staging": 1}  # in each batch
NATIVE_BATCHES = 2  # one is stored, and one is only in the WAL
PANELS = [
    {"type": "geomap", "queries": [{"expr": "orders_total", "legend": "{{country}}"}]},
    {"type": "analyze", "group_by": "geo.country.iso_code", "display": "map", "person": "user.id", "min_people": 7},
]

# These use the fixture `release` of this module.
server = with_logs.server
test_spans_and_metrics_are_complete = with_logs.test_spans_and_metrics_are_complete
test_logs_are_complete_and_can_be_searched = with_logs.test_logs_are_complete_and_can_be_searched
test_pins_and_error_states_stay = with_logs.test_pins_and_error_states_stay
test_settings_are_unchanged = with_logs.test_settings_are_unchanged
test_settings_of_a_backup_are_restored = with_logs.test_settings_of_a_backup_are_restored


def create_visit():
    """Create a failed GraphQL request that calls a service behind a sidecar, and a poll without a message."""
    start = time.time_ns() - SECOND
    root, *children = request_kinds.graphql(start, fails=True).spans
    call = span("GET", kind=CLIENT, parent=root, start=start)
    proxy = request_kinds.proxy_span("kitchen", SERVER, start, parent=call)
    return {
        "menu": [root, *children, call, *request_kinds.empty_poll(start, False).spans],
        "kitchen.canteen": [proxy],
        "kitchen": [span("GET /dishes", kind=SERVER, parent=proxy, start=start)],
    }


@dataclass
class Release(with_logs.Release):
    long_service: str = "warehouse-" * 100

    def send(self, server, value):
        if uses_native(server):  # the reduced mode stores neither classes nor sidecars
            for environment, count in VISITS.items():
                for _ in range(count):
                    server.export(request(create_visit(), environment=environment), TENANT)
        super().send(server, value)

    def store_settings(self, server):
        super().store_settings(server)
        with client_of(server) as client:
            client.put("/api/v1/dashboards/world", json={"name": "World", "panels": PANELS}).raise_for_status()


@pytest.fixture(scope="module")
def release(tmp_path_factory, pytestconfig):
    release = Release(directory=tmp_path_factory.mktemp("release"))
    native_cache = pytestconfig.cache.mkdir("spanhouse-sixth-native")
    with_logs.write_data(release, SIXTH_COMMIT, schema=39, native_cache=native_cache)
    return release


@pytest.mark.parametrize("environment", VISITS)
def test_requests_and_calls_keep_their_environment_and_class(server, environment):
    def read(path, key):
        return server.get_json(path, TENANT, environment=environment)[key]

    def count_requests():
        return {row["service"]: (row["requests"], row["errors"]) for row in read("/api/v1/services", "services")}

    visits = VISITS[environment] * NATIVE_BATCHES
    eventually(lambda: count_requests() == {"menu": (visits, visits), "kitchen": (visits, 0)})
    wait_for_rollup(server)

    edges = read("/api/v1/service-map", "edges")
    calls = {(edge["client"], edge["server"]): edge["calls"] for edge in edges}
    assert calls == {("user", "menu"): visits, ("menu", "kitchen"): visits}


def test_maps_and_the_minimum_of_people_stay(server):
    panels = server.get_json("/api/v1/dashboards/world")["dashboard"]["panels"]

    assert_contains(panels, PANELS)
