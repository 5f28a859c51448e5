"""The table of spans as version 0.5.0 created it."""

from spanhouse_storage.span_key import TABLE

_STABLE, _FORMER = (
    "toDateTime(toStartOfInterval(ts, toIntervalSecond(10)))",
    "toStartOfInterval(ts, toIntervalSecond(10))",
)
DEFINITION = "SELECT create_table_query AS sql FROM system.tables WHERE database = '{}' AND name = '{}'"


def with_former_key(definition):
    """Return a statement that replaces the empty table. definition: its CREATE statement."""
    assert _STABLE in definition
    return definition.replace("CREATE TABLE", "CREATE OR REPLACE TABLE").replace(_STABLE, _FORMER)


def read_definition(store, table=TABLE):
    rows = store.rows(DEFINITION.format(store.layout.shard_database, table))
    return rows[0]["sql"] if rows else None


def use_former_key(store):
    store.command(with_former_key(read_definition(store)))
