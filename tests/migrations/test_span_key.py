"""`spans_v2` gets its stable key. `tests/engines` has the parts of other versions of ClickHouse."""

import signal
from contextlib import closing
from dataclasses import replace

import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, migrate, open_store
from spanhouse_storage.migrations import upgrade

from tests.migrations.earlier_stores import (
    STABLE_KEY,
    insert_spans,
    read_definition,
    use_former_key,
    write_earlier_store,
)
from tests.support.command import run_command, running_command
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

CONTENT = "SELECT count() AS spans, sum(cityHash64(ts, trace_id, span_id, attributes)) AS checksum FROM {}"
TABLES = "SELECT name FROM system.tables WHERE database = currentDatabase() AND name LIKE 'spans%'"


@pytest.fixture
def store(tmp_path, last_release):
    with ProfileServer(tmp_path, has_schema=False) as server, server.open() as store:
        write_earlier_store(last_release, server.url)
        yield store


def assert_migrated(store, content):
    assert store.rows(CONTENT.format("spans_v2")) == content
    assert STABLE_KEY in read_definition(store)
    assert store.rows(TABLES) == [{"name": "spans_v2"}]


def test_settings_rules_and_views_of_users_stay(store):
    use_former_key(store)
    rules = "toDateTime(ts) + toIntervalDay(9), toDateTime(ts) + toIntervalDay(1) RECOMPRESS CODEC(ZSTD(9))"
    store.command(f"ALTER TABLE spans_v2 MODIFY TTL {rules}")
    store.command("ALTER TABLE spans_v2 MODIFY SETTING old_parts_lifetime = 7")
    store.command("CREATE MATERIALIZED VIEW names ENGINE = Log AS SELECT name FROM spans_v2")
    insert_spans(store, 6, days=2)
    insert_spans(store, 6, days=3)
    content = store.rows(CONTENT.format("spans_v2"))

    migrate(store)

    assert_migrated(store, content)
    assert f"TTL {rules} SETTINGS" in read_definition(store)
    assert "old_parts_lifetime = 7" in read_definition(store)
    insert_spans(store, 1)
    assert len(store.rows("SELECT name FROM names")) == 13


@pytest.mark.parametrize("is_exchanged", [False, True])
def test_unfinished_repair_of_the_last_release_is_completed(store, is_exchanged):
    store.command(read_definition(store).replace(".spans_v2 ", ".spans_v2_copy ", 1))
    use_former_key(store)
    insert_spans(store, 6, days=2)
    store.command("INSERT INTO spans_v2_copy SELECT * FROM spans_v2")
    insert_spans(store, 6, days=2)
    content = store.rows(CONTENT.format("spans_v2"))
    if is_exchanged:
        store.command("EXCHANGE TABLES spans_v2 AND spans_v2_copy")

    migrate(store)

    assert_migrated(store, content)


def test_batches_shrink_until_large_spans_fit_into_the_memory(store, monkeypatch):
    monkeypatch.setattr(upgrade, "_LIMITS", replace(upgrade._LIMITS, memory=100 << 20))
    use_former_key(store)
    for _ in range(10):
        insert_spans(store, 3000, size=3000)
    content = store.rows(CONTENT.format("spans_v2"))

    migrate(store)

    assert_migrated(store, content)


def test_command_continues_after_a_kill(tmp_path, last_release):
    engine, log, data_dir = tmp_path / "data/engine", tmp_path / "log", f"--data-dir={tmp_path / 'data'}"
    config = StoreConfig(engine=EmbeddedConfig(path=engine))
    write_earlier_store(last_release, engine)
    with closing(open_store(config)) as store:
        use_former_key(store)
        insert_spans(store, 200_000, days=5, size=200)
        content = store.rows(f"{CONTENT.format('spans_v2')} SETTINGS use_primary_key = 0")

    for step in ("Giving spans a new key: 200,000 rows", "Classifying spans_v2"):
        with running_command(log, "migrate", data_dir) as process:
            eventually(lambda step=step: step in log.read_text())
            process.send_signal(signal.SIGKILL)
    assert run_command("migrate", data_dir).returncode == 0

    with closing(open_store(config)) as store:
        assert_migrated(store, content)
        assert store.damage.entries == ()
