"""Stores that version 0.5.0 wrote on either side of ClickHouse 26.11, which changed the type of the spans' key."""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest
from spanhouse_storage import migrate

from tests.engines.answers import QUIET, send
from tests.engines.engine_server import EngineServer, python_path
from tests.support.command import run_command, running_server
from tests.support.earlier_version import SIXTH_COMMIT, extract_earlier_source, provide_earlier_native
from tests.support.effort import IS_RELEASE
from tests.support.shard_servers import SHARD_DATABASE, ShardServers

pytestmark = pytest.mark.timeout(600)

MIXED = ("26.9", "newest")
HISTORIES = [MIXED, ("26.9", "26.9"), ("newest", "newest")]
each_history = pytest.mark.parametrize("engines", HISTORIES if IS_RELEASE else [MIXED], ids="+".join)


@pytest.fixture(scope="module")
def earlier_source(tmp_path_factory):
    directory = tmp_path_factory.mktemp("earlier")
    path = extract_earlier_source(directory / "source", SIXTH_COMMIT)
    provide_earlier_native(directory / "source", SIXTH_COMMIT, directory / "cache")
    return path


@pytest.fixture
def earlier(earlier_source):
    """Return a context manager that runs version 0.5.0, and stops it."""

    @contextmanager
    def run(directory, *options, engine="newest"):
        path = python_path(engine, earlier_source)
        with running_server("up", directory, *QUIET, *options, cold=True, PYTHONPATH=path) as server:
            yield server
            assert server.stop() == 0

    return run


@pytest.fixture
def written_directory(shop_data, earlier, engines, tmp_path):
    for engine, requests in zip(engines, shop_data.halves, strict=True):
        with earlier(tmp_path / "data", engine=engine) as server:
            send(server, *requests)
    return tmp_path / "data"


def upgraded(directory, *options):
    return running_server("up", directory, *QUIET, *options, cold=True, PYTHONPATH=python_path("newest"))


@each_history
def test_embedded_store_is_migrated(shop_data, written_directory):
    with upgraded(written_directory) as server:
        shop_data.check(server)

        assert "giving spans a new key" in server.log
        assert run_command("verify", f"--data-dir={written_directory}").returncode == 0


@each_history
def test_backup_is_restored_and_migrated(shop_data, written_directory, earlier_source, engines, tmp_path):
    command = [sys.executable, "-m", "spanhouse_cli", "backup", tmp_path / "old.zip", f"--data-dir={written_directory}"]
    subprocess.run(command, env={**os.environ, "PYTHONPATH": python_path(engines[-1], earlier_source)}, check=True)

    result = run_command("restore", str(tmp_path / "old.zip"), f"--data-dir={tmp_path / 'restored'}")

    assert result.returncode == 0, result.stderr
    with upgraded(tmp_path / "restored") as server:
        shop_data.check(server)


@each_history
def test_server_is_migrated(shop_data, earlier, engines, tmp_path):
    for engine, requests in zip(engines, shop_data.halves, strict=True):
        with EngineServer(tmp_path / "engine", engine) as database, earlier(tmp_path / "old", *database.flags) as old:
            send(old, *requests)
    with EngineServer(tmp_path / "engine", "newest") as database, upgraded(tmp_path / "old", *database.flags) as server:
        shop_data.check(server)


@each_history
def test_shards_are_migrated_and_keep_their_spans(shop_data, earlier, earlier_source, engines, tmp_path, monkeypatch):
    def use(engine):
        monkeypatch.setenv("PYTHONPATH", python_path(engine))
        for number in shards.numbers:
            shards.kill(number)
            shards.start(number)

    def read_ids():
        sql = f"SELECT hex(span_id) FROM {SHARD_DATABASE}.spans_v2 WHERE tenant = 'default' ORDER BY ALL"
        return [shards.query(number, f"{sql} SETTINGS use_primary_key = 0") for number in shards.numbers]

    with ShardServers(tmp_path / "shards", source=earlier_source) as shards:
        for engine, requests in zip(engines, shop_data.halves, strict=True):
            use(engine)
            with earlier(tmp_path / "old", *shards.flags) as old:
                send(old, *requests)
        use("newest")
        ids = read_ids()
        with shards.replicating_schema(), shards.open() as store:
            migrate(store)
        with upgraded(tmp_path / "old", *shards.flags) as server:
            shop_data.check(server)

        assert read_ids() == ids
        assert all(ids)
