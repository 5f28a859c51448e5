"""A disk fills with spans, and its user follows *The disk is full* of docs/operate/troubleshooting.md."""

import os
import re
import shlex
import shutil
import signal
import time
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.store_setup import prepare_for_inserts
from spanhouse_storage import check_schema
from spanhouse_storage.engine.expiry_hold import ExpiryHold
from spanhouse_storage.engine.spare_space import SPARE_BYTES
from spanhouse_storage.migrations.history import record_version
from spanhouse_storage.retention.periods import read_unfinished_changes
from spanhouse_storage.versions import SCHEMA_VERSION

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MIB, DAY = 1 << 20, 86_400
QUIET = ("--no-alerting", "--no-self-metrics", "--no-self-tracing", "--disk-reserve=0")
SPANS = 100
MANUAL = Path(__file__).parents[2] / "docs/operate/troubleshooting.md"


def read_remedy():
    """Return the options with which the manual restarts Spanhouse."""
    section = MANUAL.read_text().partition("## The disk is full")[2]
    return shlex.split(re.search(r"^    spanhouse up (.*)", section, re.MULTILINE)[1])


def send(server, days_ago, size):
    """Send spans with so many bytes that cannot be compressed."""
    start = time.time_ns() - (days_ago * DAY + 100) * SECOND
    spans = [span(kind=SERVER, start=start, attributes={"text": os.urandom(size // SPANS).hex()}) for _ in range(SPANS)]
    server.export(request({"web": spans}))


def fill(disk, free=0):
    with (disk / "other").open("ab") as file:
        os.posix_fallocate(file.fileno(), file.tell(), max(1, shutil.disk_usage(disk).free - free))


def read_status(server):
    status = server.get_json("/api/v1/status")
    return {"spans": status["store"]["spans"], "segments": status["ingest"]["log"]["segments"]}


@pytest.fixture
def full_disk(tmp_path, mount):
    """Return a data directory with 7 requests of old spans, 2 of new ones, and 1 that waits in the WAL for space."""
    disk = tmp_path / "data"
    mount(disk, "size=128m")
    copy_schema(disk / "engine", retention=True)
    with running_server("up", disk, *QUIET) as server:
        for days_ago in (6, 6, 6, 6, 5, 5, 5, 0, 0):
            send(server, days_ago, 3 * MIB)
        eventually(lambda: read_status(server) == {"spans": 9 * SPANS, "segments": 0})
        assert server.stop() == 0
    with running_server("up", disk, *QUIET) as server:
        eventually(lambda: (disk / "engine/spare").exists() and (disk / "engine/spare").stat().st_size == SPARE_BYTES)
        fill(disk, free=8 * MIB)
        send(server, 0, 3 * MIB)
        eventually(lambda: "is full" in (server.get_json("/api/v1/status")["ingest"]["log"]["trouble"] or ""))
        assert read_status(server) == {"spans": 9 * SPANS, "segments": 1}
        assert server.stop(signal.SIGKILL)
        os.link(disk / "engine/spare", disk / "spare")  # `running_server` removes the file
    (disk / "spare").rename(disk / "engine/spare")
    fill(disk)
    return disk


def assert_recovers(disk, *options):
    with running_server("up", disk, *QUIET, *options) as server:
        eventually(lambda: read_status(server) == {"spans": 3 * SPANS, "segments": 0})
        send(server, 0, 1000)
        eventually(lambda: read_status(server) == {"spans": 4 * SPANS, "segments": 0})
        assert server.stop() == 0
    return server.log


def test_shorter_retention_frees_space_and_the_wal_is_stored(full_disk):
    assert_recovers(full_disk, *read_remedy())

    fill(full_disk, free=2 * MIB)
    with running_server("up", full_disk, *QUIET, "--retention-spans=7d") as server:  # no part can be rewritten
        assert read_status(server)["spans"] == 4 * SPANS


@pytest.mark.not_on_cluster
def test_mutation_that_an_earlier_version_has_left_is_no_obstacle(full_disk, embedded_stores):
    with embedded_stores.reopen(full_disk / "engine") as store:
        ttl = f"toDateTime(ts) + toIntervalSecond({3 * DAY})"
        store.command(f"ALTER TABLE spans_v2 MODIFY TTL {ttl} SETTINGS alter_sync = 0")
        assert read_unfinished_changes(store)

    assert_recovers(full_disk, "--retention-spans=3d")


@pytest.mark.not_on_cluster
def test_expired_data_makes_room_for_a_migration(full_disk, embedded_stores, caplog):
    with embedded_stores.reopen(full_disk / "engine") as store:
        store.command("TRUNCATE TABLE schema_migrations")
        record_version(store, SCHEMA_VERSION - 1, "earlier")
        fill(full_disk, free=MIB // 2)  # as if a merge took what the start has released

        prepare_for_inserts(store, Settings(retention_spans=3 * DAY), AsyncExitStack())

        assert "too full to upgrade" in caplog.text
        check_schema(store)
        assert store.rows("SELECT count() AS spans FROM all_spans") == [{"spans": 2 * SPANS}]


def test_full_disk_does_not_wait_for_the_hold_after_a_downtime(full_disk):
    (full_disk / "engine/clock").unlink()
    last_run = ExpiryHold(full_disk / "engine", lambda: time.time() - 2 * DAY)
    last_run.is_active()
    last_run.save()

    assert "although the clock has jumped" in assert_recovers(full_disk, *read_remedy())


def test_size_limit_frees_space_too(full_disk):
    with running_server("up", full_disk, *QUIET, "--max-data-size=16MiB") as server:
        eventually(lambda: read_status(server)["segments"] == 0)
        assert 3 * SPANS <= read_status(server)["spans"] < 9 * SPANS
