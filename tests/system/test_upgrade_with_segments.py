"""The WAL segments that a release left behind are stored exactly once, however far their inserts had come."""

import shutil
import signal
from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, open_store

from tests.support.command import running_server
from tests.support.earlier_version import (
    FIFTH_COMMIT,
    FIRST_COMMIT,
    FOURTH_COMMIT,
    SECOND_COMMIT,
    SEVENTH_COMMIT,
    SIXTH_COMMIT,
    THIRD_COMMIT,
    extract_earlier_source,
    provide_earlier_native,
)
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import request
from tests.system.api import query_promql, wait_for_rollup
from tests.system.interrupted_server import FULLY_STORED, NOT_STORED, PARTLY_STORED, TENANTS
from tests.system.upgrade_data import CALLS, METRIC_TOTALS, calls_on_map, create_calls, create_metrics

# A case starts two servers, and may build a native module.
pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# The commit, and the name of the build cache if it runs with its native module. The first commit has no module.
RELEASES = {
    "first-views": (FIRST_COMMIT, None),
    "second-views": (SECOND_COMMIT, None),
    "second-blocks": (SECOND_COMMIT, "spanhouse-earlier-native"),
    "third-views": (THIRD_COMMIT, None),
    "third-blocks": (THIRD_COMMIT, "spanhouse-third-native"),
    "fourth-views": (FOURTH_COMMIT, None),
    "fourth-blocks": (FOURTH_COMMIT, "spanhouse-fourth-native"),
    "fifth-views": (FIFTH_COMMIT, None),
    "fifth-blocks": (FIFTH_COMMIT, "spanhouse-fifth-native"),
    "sixth-views": (SIXTH_COMMIT, None),
    "sixth-blocks": (SIXTH_COMMIT, "spanhouse-sixth-native"),
    "seventh-views": (SEVENTH_COMMIT, None),
    "seventh-blocks": (SEVENTH_COMMIT, "spanhouse-seventh-native"),
}
COMMITS_WITHOUT_LOGS = (FIRST_COMMIT, SECOND_COMMIT)
FIRST_FLAGS = ("--no-self-metrics", "--no-self-tracing", "--metrics-segment-age=200ms")
FLAGS = (*FIRST_FLAGS, "--no-alerting", "--no-local-agent")
METRIC_VALUE = 3
RECORDS = 4
ROLLUP_COUNTS = dict.fromkeys(("red_1m", "red_1h", "red_1d"), "sum(spans)")
RECORD_COUNTS = {"logs": "count()", "log_counts_1m": "sum(records)", "log_arrivals": "sum(records)"}


def wait_for_empty_log(server):
    def is_empty():
        server.get_json("/api/v1/services")  # without queries, data is stored later
        return not list(server.data_dir.glob("log/*/*.frames"))

    eventually(is_empty)


def send(server, tenant, *, has_logs):
    server.export(request(create_calls()), tenant)
    server.export(create_metrics(METRIC_VALUE), tenant)
    if has_logs:
        records = [record(f"shelf {number} is empty") for number in range(RECORDS)]
        server.export(logs_request({"stock": records}), tenant)


def assert_counts(store, counts, expected, tenants=TENANTS):
    actual = {}
    for table, count in counts.items():
        sql = f"SELECT {count} AS count FROM {table} WHERE tenant = {{tenant:String}}"
        for tenant in tenants:
            actual[table, tenant] = store.rows(sql, {"tenant": tenant})[0]["count"]
    assert actual == dict.fromkeys(actual, expected)


@pytest.fixture(scope="module", params=RELEASES)
def release(request, tmp_path_factory, pytestconfig):
    """Return the name and data directory of a killed release, whose log has a segment for each tenant and signal."""
    commit, native_cache = RELEASES[request.param]
    directory = tmp_path_factory.mktemp("segments")
    source, data, kept_segments = directory / "source", directory / "data", directory / "kept"
    variables = {"PYTHONPATH": extract_earlier_source(source, commit), "KEPT_SEGMENTS": str(kept_segments)}
    if native_cache:
        provide_earlier_native(source, commit, pytestconfig.cache.mkdir(native_cache))
    flags = FIRST_FLAGS if commit == FIRST_COMMIT else FLAGS
    with running_server("up", data, *flags, cold=True, module="tests.system.interrupted_server", **variables) as server:
        for tenant in TENANTS:
            send(server, tenant, has_logs=commit not in COMMITS_WITHOUT_LOGS)
            wait_for_empty_log(server)
        server.stop(signal.SIGKILL)
    shutil.copytree(kept_segments, data / "log", dirs_exist_ok=True)
    # The name of a segment shows whether the release used its module.
    assert {path.stem.endswith("n") for path in data.glob("log/*/*.frames")} == {bool(native_cache)}
    return request.param, data


def test_segments_are_stored_once(release, tmp_path):
    name, earlier_data = release
    # Nothing tells the segment of the spans that views have stored, so these segments are not inserted again.
    quarantined = (PARTLY_STORED, FULLY_STORED) if name.endswith("views") else ()
    complete = (FULLY_STORED, NOT_STORED) if quarantined else TENANTS
    data = shutil.copytree(earlier_data, tmp_path / "data", symlinks=True)

    with running_server("up", data, *FLAGS) as server:
        wait_for_empty_log(server)
        wait_for_rollup(server)
        for tenant in complete:
            assert calls_on_map(server, tenant) == [("shop", "stock", CALLS)], tenant
        for tenant in TENANTS:
            for query in METRIC_TOTALS:
                assert [value for _, value in query_promql(server, query, tenant)] == [METRIC_VALUE], (tenant, query)
        assert server.get_json("/api/v1/status")["ingest"]["quarantined"] == len(quarantined)
        assert server.stop() == 0
        assert server.log.count(" ERROR ") == len(quarantined)

    # The API could hide rows that are stored twice.
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=data / "engine")))) as store:
        assert_counts(store, {"spans_v2": "count()", "trace_index": "sum(spans)"}, 2 * CALLS)
        assert_counts(store, ROLLUP_COUNTS, 2 * CALLS, complete)
        if (earlier_data / "log/logs").exists():
            assert_counts(store, RECORD_COUNTS, RECORDS)
