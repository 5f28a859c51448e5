"""Stores that version 0.5.0 wrote on either side of ClickHouse 26.11, which changed the type of the spans' key."""

import os
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager

import pytest
from spanhouse_storage import migrate

from tests.engines.answers import QUIET, send
from tests.engines.engine_server import EngineServer, python_path
from tests.engines.traffic import MINUTE, SPANS_PER_ORDER, orders
from tests.support.command import run_command, running_server
from tests.support.earlier_version import SIXTH_COMMIT, extract_earlier_source, provide_earlier_native
from tests.support.effort import IS_RELEASE
from tests.support.former_key import DEFINITION, with_former_key
from tests.support.polling import eventually
from tests.support.shard_servers import SHARD_DATABASE, ShardServers

pytestmark = pytest.mark.timeout(600)

SCHEMA = 39
REPAIRED = "the stored spans no longer depend on the version of ClickHouse"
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


def upgraded(directory, *options, **environment):
    return running_server("up", directory, *QUIET, *options, cold=True, PYTHONPATH=python_path("newest"), **environment)


def wait_for_repair(server):
    eventually(lambda: REPAIRED in server.log)
    assert server.get_json("/api/v1/status")["store"]["warnings"] is None
    assert [message for message in server.warnings if "repair" in message] == []


@each_history
def test_embedded_store_is_repaired(shop_data, written_directory, engines):
    with upgraded(written_directory) as server:
        wait_for_repair(server)
        shop_data.check(server)

        assert ("rewriting day 1 of" in server.log) == ("newest" in engines)
        assert run_command("verify", f"--data-dir={written_directory}").returncode == 0


@each_history
def test_backup_is_restored_and_repaired(shop_data, written_directory, earlier_source, engines, tmp_path):
    command = [sys.executable, "-m", "spanhouse_cli", "backup", tmp_path / "old.zip", f"--data-dir={written_directory}"]
    subprocess.run(command, env={**os.environ, "PYTHONPATH": python_path(engines[-1], earlier_source)}, check=True)

    result = run_command("restore", str(tmp_path / "old.zip"), f"--data-dir={tmp_path / 'restored'}")

    assert result.returncode == 0, result.stderr
    with upgraded(tmp_path / "restored") as server:
        wait_for_repair(server)
        shop_data.check(server)


@each_history
def test_server_is_repaired_beside_a_process_of_the_earlier_version(shop_data, earlier, engines, tmp_path):
    for engine, requests in zip(engines, shop_data.halves, strict=True):
        with EngineServer(tmp_path / "engine", engine) as database, earlier(tmp_path / "old", *database.flags) as old:
            send(old, *requests)
    with ExitStack() as stack:
        database = stack.enter_context(EngineServer(tmp_path / "engine", "newest"))
        old = stack.enter_context(earlier(tmp_path / "old", *database.flags))
        server = stack.enter_context(upgraded(tmp_path / "new", *database.flags))
        wait_for_repair(server)
        shop_data.check(server)

        assert old.get(f"/api/v1/traces/{shop_data.trace_id}")[0] == 200
        send(old, orders(time.time_ns() - MINUTE))
        assert server.get_json("/api/v1/status")["store"]["spans"] == 7 * SPANS_PER_ORDER


@each_history
def test_shards_are_repaired_and_keep_their_spans(shop_data, earlier, engines, tmp_path, monkeypatch):
    def use(engine):
        monkeypatch.setenv("PYTHONPATH", python_path(engine))
        for number in shards.numbers:
            shards.kill(number)
            shards.start(number)

    def read_ids():
        sql = f"SELECT hex(span_id) FROM {SHARD_DATABASE}.spans_v2 WHERE tenant = 'default' ORDER BY ALL"
        return [shards.query(number, f"{sql} SETTINGS use_primary_key = 0") for number in shards.numbers]

    with ShardServers(tmp_path / "shards", version=SCHEMA) as shards:
        for number in shards.numbers:
            ((definition,),) = shards.query(number, f"{DEFINITION.format(SHARD_DATABASE, 'spans_v2')} FORMAT TSVRaw")
            shards.query(number, with_former_key(definition))
        for engine, requests in zip(engines, shop_data.halves, strict=True):
            use(engine)
            with earlier(tmp_path / "old", *shards.flags) as old:
                send(old, *requests)
        use("newest")
        ids = read_ids()
        with shards.replicating_schema(), shards.open() as store:
            migrate(store)
        second = shards.config_of(1).url
        with upgraded(tmp_path / "new", *shards.flags, module="tests.engines.replicating", SECOND_SHARD=second) as new:
            wait_for_repair(new)
            shop_data.check(new)

        assert read_ids() == ids
        assert all(ids)
