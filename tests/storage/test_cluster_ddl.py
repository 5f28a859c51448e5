"""The statements of the schema, translated for a cluster."""

import re

import pytest
from spanhouse_storage import SchemaError
from spanhouse_storage.cluster.ddl import translate
from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.schema.definitions import table_statements, view_statements
from spanhouse_storage.tables import PLACEMENTS

LAYOUT = Layout("db", is_cluster=True)
ORIGINALS = [*table_statements({}).values(), *view_statements()]
TRANSLATED = [translated for statement in ORIGINALS for translated in translate(statement, LAYOUT, 2)]
SUBJECT = re.compile(r"(?:CREATE|ALTER)[A-Z ]+ (`db_shard`\.)?(\w+)")


def test_each_placed_table_is_created_and_sharded_ones_get_a_distributed_table():
    created = {SUBJECT.match(sql).groups() for sql in TRANSLATED if sql.startswith("CREATE")}
    assert {name for shard, name in created if not shard} == PLACEMENTS.keys() - {"schema_migrations", "shards"}
    assert {name for shard, name in created if shard and name in PLACEMENTS} == set(filter(is_sharded, PLACEMENTS))


def test_all_stored_tables_are_replicated_among_their_shard_or_all_servers():
    tables = [sql for sql in TRANSLATED if re.search(r"ENGINE = \w*MergeTree", sql)]
    assert len(tables) > 30
    for sql in tables:
        group = "{shard}" if SUBJECT.match(sql)[1] else "{cluster}"
        assert re.search(r"ENGINE = Replicated\w*MergeTree\('([^']*)'", sql)[1].endswith(group), sql


def test_statements_of_shards_never_name_a_distributed_table():
    sharded = "|".join(filter(is_sharded, PLACEMENTS))
    unqualified = re.compile(rf"\b(FROM|TO|JOIN|IN)\s+(`db`\.)?({sharded})\b|^[^\n(]* AS ({sharded})\b|currentDatabase")
    local = [sql for sql in TRANSLATED if (subject := SUBJECT.match(sql)) and subject[1]]
    assert len(local) > 30
    assert [match[0] for sql in local if (match := unqualified.search(sql))] == []


def test_new_column_is_added_to_the_distributed_table_without_replacing_its_key():
    change = "metric_numbers_1h ADD COLUMN IF NOT EXISTS x UInt8"
    assert translate(f"ALTER TABLE {change}", LAYOUT, 2) == [
        f"ALTER TABLE `db_shard`.{change}",
        f"ALTER TABLE {change}",
    ]


@pytest.mark.parametrize(
    ("statement", "message"),
    [("CREATE TABLE other (n UInt8)", "other has no placement"), ("TRUNCATE TABLE logs", "cannot run on a cluster")],
)
def test_statement_without_a_rule_is_rejected(statement, message):
    with pytest.raises(SchemaError, match=message):
        translate(statement, LAYOUT, 2)
