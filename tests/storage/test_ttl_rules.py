import asyncio
from contextlib import closing, nullcontext

import pytest
from spanhouse_storage import DataDirectory, EmbeddedConfig, Retention, StoreConfig, apply_retention, open_store
from spanhouse_storage.backup.archive import open_archive
from spanhouse_storage.backup.creation import back_up_all
from spanhouse_storage.backup.restoration import restoring
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.retention.periods import TABLE_TTL, copy_retention, read_periods
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.size_limit.part_settings import limit_parts, reset_parts

DAY = 86_400
RECOMPRESS = "toDateTime(ts) + toIntervalDay(2) RECOMPRESS CODEC(ZSTD(9))"
MOVE = "toDateTime(ts, 'UTC') + toIntervalHour(5) TO DISK IF EXISTS 'default'"
DELETE_SOME = "day + toIntervalDay(900) WHERE tenant IN ('a, b', 'c')"


def read_ttl(store, table):
    sql = f"SELECT {TABLE_TTL} AS ttl FROM system.tables WHERE database = currentDatabase() AND name = '{table}'"
    return store.rows(sql)[0]["ttl"]


def logs_expiry(days):
    return f"toDateTime(ts) + toIntervalSecond({days * DAY})"


@pytest.mark.parametrize(
    "others",
    [
        (),
        ("a TO VOLUME 'it\\'s, (cold'", "f(a, [1, 2]) TO DISK IF EXISTS 'b'"),
        ("a RECOMPRESS CODEC(Delta(4), ZSTD(3))", "a WHERE `b, c` = 1"),
        ("a GROUP BY b, f(c) SET d = max(d), e = any(e)",),
    ],
)
def test_rule_of_the_retention_is_found_at_each_position(others):
    for position in range(len(others) + 1):
        clause = ", ".join([*others[:position], "g(a, ' WHERE ') + 1", *others[position:]])
        assert TtlRules.parse(clause) == TtlRules("g(a, ' WHERE ') + 1", others)
    assert TtlRules.parse(", ".join(others)) == TtlRules("", others)


@pytest.mark.parametrize(
    ("clause", "days"),
    [
        (f"{logs_expiry(9)}, {RECOMPRESS}", 9),
        ("toDateTime(ts) + toIntervalWeek(2)", 14),
        (f"greatest(toDateTime(ts), ({logs_expiry(9)}) + toIntervalYear(30))", 9),
        (RECOMPRESS, 0),
    ],
)
def test_period_is_read_from_the_rule_that_deletes(clause, days):
    assert TtlRules.parse(clause).seconds == days * DAY


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_rules_of_an_operator_survive_all_changes_of_the_ttl(embedded_stores, tmp_path):
    old, new = DataDirectory(tmp_path / "old"), DataDirectory(tmp_path / "new")
    with embedded_stores.open(old.engine) as store:
        apply_retention(store, Retention())
        store.command(f"ALTER TABLE logs MODIFY TTL {MOVE}, {logs_expiry(7)}, {RECOMPRESS}")
        store.command(f"ALTER TABLE red_1d MODIFY TTL {DELETE_SOME}")
        store.command("INSERT INTO logs (ts) SELECT now()")
        assert apply_retention(store, Retention()) == []

        assert {"logs", "red_1d"} <= set(apply_retention(store, Retention(logs=9 * DAY, days=999 * DAY)))
        assert read_ttl(store, "red_1d") == f"day + toIntervalSecond({999 * DAY}), {DELETE_SOME}"
        asyncio.run(limit_parts(store, 1 << 20))
        asyncio.run(reset_parts(store))
        assert read_ttl(store, "logs") == f"{logs_expiry(9)}, {MOVE}, {RECOMPRESS}"
        assert asyncio.run(read_tables(store.queries))["logs"].ttl == logs_expiry(9)
        path, _ = asyncio.run(back_up_all(store, old, tmp_path, print, pause=nullcontext, reserve=0))

    new.path.mkdir()
    config = StoreConfig(engine=EmbeddedConfig(path=new.engine))
    with open_archive(path) as archive, restoring(archive, new, config, print) as store:
        assert read_periods(store)["logs"] == 9 * DAY
        apply_retention(store, Retention())
        assert read_ttl(store, "logs") == f"{logs_expiry(7)}, {MOVE}, {RECOMPRESS}"
        assert read_ttl(store, "red_1d") == DELETE_SOME


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_embedded_table_opens_with_a_move_to_the_disk_of_earlier_engines(embedded_stores, tmp_path):
    with embedded_stores.open(tmp_path) as store:
        store.command(f"ALTER TABLE logs MODIFY TTL {MOVE}")
    definition = tmp_path / "metadata/default/logs.sql"
    definition.write_text(definition.read_text().replace(" IF EXISTS", ""))

    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path)))) as store:
        assert read_ttl(store, "logs") == MOVE


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_target_of_a_promotion_keeps_its_rules_and_gets_those_that_need_no_disk(embedded_stores, tmp_path, caplog):
    class Source:
        def __init__(self, store):
            self.layout = store.layout
            self.tables = store.rows(f"SELECT name, {TABLE_TTL} AS ttl FROM system.tables WHERE database = 'default'")

        def rows(self, *_):
            return self.tables

    with embedded_stores.open(tmp_path) as store:
        for table in ("logs", "spans_v2"):
            store.command(f"ALTER TABLE {table} MODIFY TTL {logs_expiry(3)}, {MOVE}, {RECOMPRESS}")
        source = Source(store)  # a process has only one engine
        store.command("ALTER TABLE logs REMOVE TTL")
        store.command(f"ALTER TABLE spans_v2 MODIFY TTL {MOVE}")

        copy_retention(source, store)

        assert read_ttl(store, "logs") == f"{logs_expiry(3)}, {RECOMPRESS}"
        assert read_ttl(store, "spans_v2") == f"{logs_expiry(3)}, {MOVE}"
        assert f"the TTL rules of logs that move data are not copied: {MOVE}" in caplog.messages
