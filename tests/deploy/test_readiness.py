"""The readiness probe of a cluster's servers, run by a shell against the embedded engine."""

import os
import shlex
import subprocess
import sys
import time

import pytest

from tests.deploy import image_programs
from tests.deploy.engine import query, running_engine
from tests.deploy.manifests import CLUSTER
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

HOUR, READY = 3600, "ready"
FETCHING = "the server is still fetching data"


class Server:
    """The pod of a new server. Its volume is the data directory of the engine."""

    def __init__(self, directory, engine):
        self.engine, self._programs, self._volume = engine, directory / "bin", directory / "data"
        self._record = self._volume / "has-joined"
        self._record.unlink(missing_ok=True)
        query(engine, "DROP TABLE IF EXISTS spanhouse.schema_migrations")
        query(engine, "TRUNCATE TABLE mock.replicas")
        self.restart(seconds_ago=0)

    def migrate(self):
        query(self.engine, "CREATE TABLE spanhouse.schema_migrations ENGINE = Memory AS SELECT 1 AS version")

    def replicate(self, delay, is_readonly=0):
        rows = f"('spanhouse', 0, 0), ('spanhouse_shard', {delay}, {is_readonly}), ('other', {HOUR}, 1)"
        query(self.engine, "TRUNCATE TABLE mock.replicas")
        query(self.engine, f"INSERT INTO mock.replicas (database, absolute_delay, is_readonly) VALUES {rows}")

    def restart(self, seconds_ago):
        """Date the file that the engine has written at its start, and the record of the earlier run before it."""
        for path, age in ((self._volume / "status", seconds_ago + 2), (self._record, seconds_ago + HOUR)):
            if path.exists():
                os.utime(path, (time.time() - age,) * 2)

    def probe(self, **variables):
        """Return READY, or the message of the failure."""
        environment = {"PATH": f"{self._programs}:{os.defpath}", "ENGINE_URL": str(self.engine.base_url), **variables}
        command = ["sh", CLUSTER / "config/ready.sh", self._record]
        result = subprocess.run(command, env=environment, capture_output=True, text=True)
        return result.stderr if result.returncode or result.stderr else READY


@pytest.fixture(scope="module")
def pod(tmp_path_factory):
    directory = tmp_path_factory.mktemp("pod")
    (directory / "bin").mkdir()
    for name in ("wget", "clickhouse-client"):
        command = shlex.join([sys.executable, "-IS", image_programs.__file__, name])
        (directory / "bin" / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (directory / "bin" / name).chmod(0o755)
    with running_engine(directory) as engine:
        query(engine, "CREATE DATABASE spanhouse")
        query(engine, "CREATE DATABASE mock")
        query(engine, "CREATE TABLE mock.replicas AS system.replicas ENGINE = Memory")
        yield directory, engine


@pytest.fixture
def new_server(pod):
    return Server(*pod)


@pytest.fixture
def server(new_server):
    """Return a server that has been ready."""
    new_server.migrate()
    new_server.replicate(delay=0)
    assert new_server.probe() == READY
    return new_server


def test_new_server_waits_for_its_schema_and_data_without_limit(new_server):
    new_server.restart(seconds_ago=HOUR)
    assert "schema_migrations" in new_server.probe()
    new_server.migrate()
    assert FETCHING in new_server.probe()  # no table is loaded
    new_server.replicate(delay=90)
    assert FETCHING in new_server.probe()
    new_server.replicate(delay=1)
    assert new_server.probe() == READY


@pytest.mark.parametrize("replica", [{"delay": 40}, {"delay": 0, "is_readonly": 1}], ids=["late", "read-only"])
def test_restarted_server_waits_until_it_has_caught_up(server, replica):
    server.restart(seconds_ago=0)
    server.replicate(**replica)
    assert FETCHING in server.probe()
    server.replicate(delay=0)
    assert server.probe() == READY


def test_restarted_server_waits_for_keeper_for_a_limited_time(server):
    server.restart(seconds_ago=0)
    assert server.probe(KEEPER="away") == "Keeper is away\n"
    server.restart(seconds_ago=300)
    assert server.probe(KEEPER="away") == READY


def test_ready_server_stays_ready_as_long_as_it_responds(server):
    server.replicate(delay=HOUR, is_readonly=1)
    assert server.probe(KEEPER="away") == READY
    assert "refused" in server.probe(ENGINE_URL=f"http://127.0.0.1:{free_port()}")
