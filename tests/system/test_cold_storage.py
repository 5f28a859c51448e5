"""Old spans and logs move to a real S3 server, and recent data does not depend on it."""

import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.support.command import FREE_PORTS, run_command, running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.programs import require_program
from tests.support.s3_server import S3Server, tiered_server
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

DAY = 86_400 * SECOND
COLD = ("--cold-storage-policy=tiered", "--cold-after=2d")
QUIET = ("--no-alerting", "--no-local-agent")
OLD = "from=now-5d&to=now-3d"
_DISKS = """SELECT DISTINCT disk_name FROM system.parts
WHERE active AND table IN ('spans_v2', 'logs') AND max_time < now() - INTERVAL 3 DAY"""


@pytest.fixture(scope="module")
def s3(tmp_path_factory):
    server = S3Server(require_program("weed"), tmp_path_factory.mktemp("cold") / "s3")
    try:
        server.start()
        yield server
    finally:
        server.kill()


@pytest.fixture(scope="module")
def clickhouse(tmp_path_factory, s3):
    with tiered_server(tmp_path_factory.mktemp("clickhouse"), s3) as server:
        yield server


@pytest.fixture(scope="module")
def start(tmp_path_factory, clickhouse):
    @contextmanager
    def run(*options):
        directory = tmp_path_factory.mktemp("data")
        with running_server("up", directory, f"--store={clickhouse.url}", *QUIET, *options) as server:
            yield server
            server.stop()  # it releases its leases

    return run


def read(server, path):
    """Return an answer. On a busy machine, any query can exceed the short time limit of some tests."""
    status, body = eventually(lambda: (response := server.get(path))[0] != 504 and response)
    assert status == 200, body
    return json.loads(body)


def send(server, age, user):
    """Store a trace and a log record, and return the path of the trace."""
    at = time.time_ns() - age
    root = span("GET /cart", kind=SERVER, start=at, attributes={"user": user})
    server.export(request({"cart": [root]}))
    server.export(logs_request({"cart": [record(f"order of {user}", at=at, span=root)]}))
    eventually(lambda: read(server, "/api/v1/status")["ingest"]["log"]["bytes"] == 0)
    return f"/api/traces/{root.trace_id.hex()}"


def count(server, path):
    """Return the number of traces or log records in an answer."""
    answer = read(server, path)
    return len(next(answer[name] for name in ("data", "traces", "logs") if name in answer))


@pytest.fixture(scope="module")
def old_trace(start, clickhouse):
    """Store data before cold storage is set, as an existing installation has it."""
    with start() as server:
        path = send(server, 4 * DAY, "alice")
        send(server, 4 * DAY, "bob")
    with start(*COLD):
        eventually(lambda: clickhouse.query(_DISKS) == [["s3"]])
    return path


@contextmanager
def outage(s3, kind):
    if kind == "hangs":
        s3.process.send_signal(signal.SIGSTOP)
    else:
        s3.kill()
    try:
        yield
    finally:
        if kind == "hangs":
            s3.process.send_signal(signal.SIGCONT)
        else:
            s3.start()


def test_cold_data_is_found_and_counted_after_a_change_of_the_retention(start, old_trace, clickhouse, s3):
    with start("--cold-storage-policy=tiered", "--cold-after=1d", "--retention-spans=20d") as server:
        assert count(server, old_trace) == 1
        assert count(server, f"/api/v1/traces?{OLD}&q=user%3Dalice") == 1
        assert count(server, f"/api/v1/logs?{OLD}&q=alice") == 1
        store = server.get_json("/api/v1/status")["store"]
        status = run_command("status", f"--data-dir={server.data_dir}").stdout

    assert store["cold_bytes"] == store["data"]["spans"]["cold_bytes"] + store["data"]["logs"]["cold_bytes"] > 0
    assert " cold" in status
    assert s3.list_objects()
    [[definition]] = clickhouse.query("SELECT engine_full FROM system.tables WHERE name = 'spans_v2'")
    rules = r"toIntervalSecond(1728000), toDateTime(ts) + toIntervalSecond(86400) TO VOLUME \'cold\' SETTINGS"
    assert rules in definition


def test_shorter_retention_drops_cold_parts_and_does_not_rewrite_the_others(start, old_trace, clickhouse):
    expired = "SELECT 1 FROM system.parts WHERE active AND table = 'logs' AND rows AND max_time < now() - 5 * 86400"
    large_objects = "SELECT DISTINCT remote_path FROM system.remote_data_paths WHERE size > 5e6 ORDER BY ALL"
    with start(*COLD) as server:
        for _ in range(3):
            lines = [record(os.urandom(2000).hex(), at=time.time_ns() - 7 * DAY // 2) for _ in range(1000)]
            server.export(logs_request({"bulk": lines}))
        send(server, 6 * DAY, "dave")
    clickhouse.query("OPTIMIZE TABLE logs FINAL")
    eventually(lambda: clickhouse.query(_DISKS) == [["s3"]])
    before = clickhouse.query(large_objects)
    assert before
    assert clickhouse.query(expired)

    with start(*COLD, "--retention-logs=5d"):
        eventually(lambda: not clickhouse.query("SELECT 1 FROM system.mutations WHERE NOT is_done"))
        eventually(lambda: not clickhouse.query(expired))

    assert all(path in before for path in clickhouse.query(large_objects))


@pytest.mark.parametrize("kind", ["hangs", "is down"])
def test_recent_data_does_not_need_s3(start, old_trace, s3, kind):
    with start(*COLD, "--query-timeout=4s") as server:
        with outage(s3, kind):
            # More queries than the service has connections to ClickHouse.
            with ThreadPoolExecutor(6) as threads:
                paths = [old_trace, *(f"/api/v1/traces?{OLD}&q=user%3Dalice&limit={n}" for n in range(1, 6))]
                failures = list(threads.map(server.get, paths))
            recent_trace = send(server, 60 * SECOND, f"carol-{len(kind)}")
            send(server, 4 * DAY, "late")
            for path in (recent_trace, f"/api/v1/logs?q=carol-{len(kind)}", f"/api/v1/traces?q=carol-{len(kind)}"):
                assert count(server, path) == 1

        assert {status for status, _ in failures} <= {503, 504}
        assert any(b"cold storage" in body for _, body in failures)
        eventually(lambda: server.get(old_trace)[0] == 200)
        assert read(server, "/api/v1/status")["store"]["damaged_parts"] is None


def test_deletion_removes_rows_and_objects(start, old_trace, clickhouse, s3):
    with start(*COLD) as server:
        before = s3.list_objects()

        result = run_command("delete", "--where=bob", "--yes", f"--data-dir={server.data_dir}")

        assert result.returncode == 0, result.stderr
        assert count(server, f"/api/v1/traces?{OLD}&q=bob") == count(server, f"/api/v1/logs?{OLD}&q=bob") == 0
        assert count(server, old_trace) == 1
    assert not clickhouse.query("SELECT name FROM system.parts WHERE active AND has_lightweight_delete")
    for table in ("spans_v2", "logs"):  # by itself, the server does this after eight minutes
        clickhouse.query(f"ALTER TABLE {table} MODIFY SETTING old_parts_lifetime = 0")
        clickhouse.query(f"SYSTEM START CLEANUP {table}")
    eventually(lambda: before - s3.list_objects())


def test_example_policy_moves_no_parts_for_lack_of_space(clickhouse):
    sql = "SELECT DISTINCT move_factor FROM system.storage_policies WHERE policy_name = 'tiered'"

    assert clickhouse.query(sql) == [["0"]]


def test_size_limit_moves_data_and_deletes_none(start, old_trace):
    with start(*COLD, "--max-data-size=16MiB") as server:
        for _ in range(12):
            lines = [record(os.urandom(2000).hex(), at=time.time_ns() - DAY) for _ in range(1000)]
            server.export(logs_request({"bulk": lines}))

        def read_store():
            store = server.get_json("/api/v1/status")["store"]
            return (
                store["cold_bytes"] + store["bytes_on_disk"] > 24_000_000
                and store["bytes_on_disk"] < 16 << 20
                and store
            )

        store = eventually(read_store)

        assert store["deleted_before"] is None
        assert count(server, old_trace) == 1
        eventually(lambda: "to cold storage, because the store exceeded max_data_size" in server.log)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--cold-storage-policy=absent"], "'absent' of the ClickHouse server"),
        (["--cold-storage-policy=tiered", "--cold-volume=s3"], "has no volume 's3' (cold_volume), only default, cold"),
        (["--cold-storage-policy=tiered", "--cold-volume=default"], "would get all new data"),
    ],
)
def test_unsuitable_policy_stops_the_start(clickhouse, tmp_path, options, message):
    result = run_command("up", f"--store={clickhouse.url}", f"--data-dir={tmp_path}", *FREE_PORTS, *options)

    assert result.returncode != 0
    assert message in result.stderr
