"""The repair in the embedded engine, which writes foreign parts itself while its table has the former key."""

import os
import shutil
import signal
from contextlib import closing
from importlib.metadata import version

import anyio
import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, open_store
from spanhouse_storage.span_key import TABLE, RepairBlocked
from spanhouse_storage.span_repair.examination import find_format_problems
from spanhouse_storage.span_repair.indexes import find_foreign_partitions, has_foreign_index
from spanhouse_storage.span_repair.rewriting import rewrite_foreign_parts
from spanhouse_storage.versions import NEWEST_TESTED, parse_version, warning_for_version

from tests.support.command import running_server
from tests.support.fork_server import ROOT
from tests.support.former_key import use_former_key
from tests.support.polling import eventually
from tests.support.schema import copy_schema

_INSERT = f"""
INSERT INTO {TABLE} (tenant, ts, trace_id, span_id, attributes)
SELECT 'default', toStartOfDay(now(), 'UTC') - toIntervalDay(1 + number % {{days:UInt32}}), {{trace_id}},
    randomFixedString(8), map('body', randomPrintableASCII({{size:UInt32}}))
FROM numbers({{spans:UInt32}})
"""
_COUNT = f"SELECT count() AS spans FROM {TABLE} WHERE tenant = 'default'"


def open_engine(path, **options):
    return closing(open_store(StoreConfig(engine=EmbeddedConfig(path=path)), **options))


def write_earlier_store(path, *, days, spans, size=0, trace_id="randomFixedString(16)"):
    copy_schema(path, retention=True)
    with open_engine(path) as store:
        use_former_key(store)
        store.command(_INSERT.replace("{trace_id}", trace_id), {"days": days, "spans": spans, "size": size})


def test_pinned_engine_is_the_newest_tested_one():
    assert f"chdb-core=={version('chdb-core')}" in (ROOT / "pyproject.toml").read_text()
    assert parse_version(version("chdb-core")) == NEWEST_TESTED
    assert warning_for_version(f"{version('chdb-core')}.1") is None
    assert "is newer than" in warning_for_version("99.1.1.1")


@pytest.mark.slow
def test_spans_are_found_before_and_after_the_rewrite(tmp_path):
    write_earlier_store(tmp_path, days=3, spans=30)
    with open_engine(tmp_path, create_database=True) as store:
        assert anyio.run(has_foreign_index, store.queries, TABLE)
        assert anyio.run(store.queries.rows, _COUNT).rows == [{"spans": 30}]
        (problem,) = anyio.run(find_format_problems, store, store.queries)
        assert "Another version of ClickHouse wrote some spans" in problem

        anyio.run(rewrite_foreign_parts, store, store.queries)

    with open_engine(tmp_path, create_database=True) as store:
        assert not store.span_key.avoids_index
        assert store.rows(_COUNT) == [{"spans": 30}]
        assert anyio.run(find_format_problems, store, store.queries) == []


@pytest.mark.slow
def test_commands_that_only_read_keep_the_key(tmp_path):
    write_earlier_store(tmp_path, days=1, spans=1)
    definition = (tmp_path / f"metadata/default/{TABLE}.sql").read_text()

    with open_engine(tmp_path) as store:
        assert store.rows(_COUNT) == [{"spans": 1}]

    assert (tmp_path / f"metadata/default/{TABLE}.sql").read_text() == definition


@pytest.mark.slow
def test_foreign_index_whose_length_fits_by_chance_is_found(tmp_path):
    # The engine takes this byte of the trace id for the length of the next tenant, which then ends at the right place.
    write_earlier_store(tmp_path, days=1, spans=1, trace_id="unhex(repeat('00', 12) || '0F000000')")
    with open_engine(tmp_path, create_database=True) as store:
        assert not anyio.run(has_foreign_index, store.queries, TABLE)
        assert len(anyio.run(find_foreign_partitions, store.queries)) == 1


@pytest.mark.slow
def test_verify_finds_a_foreign_index_in_any_table(tmp_path):
    copy_schema(tmp_path)
    with open_engine(tmp_path) as store:
        store.command("INSERT INTO logs (tenant, ts) VALUES ('default', now())")
    path = tmp_path / "metadata/default/logs.sql"
    path.write_text(path.read_text().replace("toStartOfFiveMinutes(ts)", "toDateTime64(toStartOfFiveMinutes(ts), 9)"))

    with open_engine(tmp_path) as store:
        (problem,) = anyio.run(find_format_problems, store, store.queries)
        store.command(problem.split("`")[1] + " SETTINGS mutations_sync = 1")

        assert anyio.run(find_format_problems, store, store.queries) == []


@pytest.mark.slow
def test_rewrite_waits_for_disk_space(tmp_path, mount):
    mount(tmp_path, "size=200m")
    write_earlier_store(tmp_path / "engine", days=1, spans=3000, size=8000)
    with (tmp_path / "other").open("wb") as other:
        os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(tmp_path).free - (25 << 20))

    with open_engine(tmp_path / "engine", create_database=True) as store:
        with pytest.raises(RepairBlocked, match="free some disk space"):
            anyio.run(rewrite_foreign_parts, store, store.queries)
        assert store.rows(_COUNT) == [{"spans": 3000}]
        (tmp_path / "other").unlink()
        anyio.run(rewrite_foreign_parts, store, store.queries)

        assert not anyio.run(has_foreign_index, store.queries, TABLE)


@pytest.mark.slow
def test_next_start_continues_after_a_kill(tmp_path):
    write_earlier_store(tmp_path / "data/engine", days=5, spans=50_000, size=500)
    options = ("--no-local-agent", "--no-self-tracing", "--no-self-metrics", "--no-alerting")
    with running_server("up", tmp_path / "data", *options) as server:
        eventually(lambda: "rewriting day 1 of 5" in server.log)
        server.stop(signal.SIGKILL)

    with running_server("up", tmp_path / "data", *options) as server:
        eventually(lambda: server.get_json("/api/v1/status")["store"]["warnings"] is None)
        assert server.stop() == 0

    with open_engine(tmp_path / "data/engine") as store:
        assert not store.span_key.avoids_index
        assert store.rows(_COUNT) == [{"spans": 50_000}]
        assert store.damage.entries == ()
