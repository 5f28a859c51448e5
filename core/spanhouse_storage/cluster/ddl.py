"""Translation of the schema and its migrations, which are written for a single server, for a cluster."""

import re

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.cluster.placement import Placements, is_sharded, sharding_key
from spanhouse_storage.errors import SchemaError
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.tables import PLACEMENTS

_COMMENT = re.compile(r"^ *--.*\n", re.MULTILINE)
_SUBJECT = re.compile(
    r"(CREATE|ALTER|DROP) (?:OR REPLACE )?(?:TABLE|(?:MATERIALIZED )?VIEW) (?:IF (?:NOT )?EXISTS )?(\w+)"
)
_COPIED_TABLE = re.compile(r"^ AS (\w+)\b(?= ENGINE|\nENGINE|$)")
_REFERENCE = re.compile(r"\b(FROM|TO|(?<!ARRAY )JOIN)(\s+)(\w+)")
_ENGINE = re.compile(r"\bENGINE = (\w*MergeTree)(?:\((\w+)\))?")
_CHANGES_COLUMNS = re.compile(r"\s+(ADD|MODIFY|DROP) COLUMN ")
_SORTING_KEY = re.compile(r",\s+MODIFY ORDER BY .*", re.DOTALL)
_SHARD_REPLICA = "'/clickhouse/tables/{uuid}/{shard}', '{replica}'"
SERVER_REPLICA = "'/clickhouse/tables/{uuid}/{cluster}', '{shard}-{replica}'"
"""Arguments of a table that all servers share. ClickHouse refuses a path without a macro of its configuration."""


def translate(statement: str, layout: Layout, shards: int, placements: Placements = PLACEMENTS) -> list[str]:
    """Return the statements that have the same effect on a cluster. shards: the number in use.

    Raises SchemaError for a statement or table that has no rule. An ALTER of columns must change nothing else,
    apart from the sorting key at its end.
    """
    statement = _COMMENT.sub("", statement).strip()
    if statement.startswith("INSERT INTO "):  # passes through the Distributed tables
        return [statement]
    subject = _SUBJECT.match(statement)
    if subject is None:
        raise SchemaError(f"this statement of a migration cannot run on a cluster: {statement}")
    table, rest = subject[2], statement[subject.end() :]
    replica = _SHARD_REPLICA if is_sharded(table, placements) else SERVER_REPLICA
    rest = _ENGINE.sub(lambda old: f"ENGINE = Replicated{old[1]}({', '.join(filter(None, (replica, old[2])))})", rest)
    if not is_sharded(table, placements):
        return [subject[0] + rest]
    statements = [statement[: subject.start(2)] + _on_shard(table, layout) + _refer_to_shard(rest, layout, placements)]
    if table not in placements:  # a materialized view
        return statements
    if subject[1] == "CREATE":
        # An existing table keeps its sharding key, which records when shards were added.
        create = "CREATE OR REPLACE TABLE" if "OR REPLACE" in subject[0] else "CREATE TABLE IF NOT EXISTS"
        key = sharding_key(table, shards, placements)
        statements.append(f"{create} {distributed_table(table, layout, key, is_view='VIEW' in subject[0])}")
    elif subject[1] == "DROP":
        statements.insert(0, statement)
    elif _CHANGES_COLUMNS.match(rest):
        statements.append(_SORTING_KEY.sub("", statement))
    return statements


def distributed_table(table: str, layout: Layout, key: str, *, is_view: bool = False) -> str:
    """Return the name and definition of the Distributed table in front of a table or view of the shards."""
    shards, local_table = literal(layout.shard_database), _on_shard(table, layout)
    engine = f"ENGINE = Distributed({shards}, {shards}, {literal(table)}, {key})"
    if is_view:  # `AS` does not accept a view
        return f"{table} {engine} EMPTY AS SELECT * FROM {local_table}"  # noqa: S608 - names
    return f"{table} AS {local_table} {engine}"


def _on_shard(table: str, layout: Layout) -> str:
    return f"{identifier(layout.shard_database)}.{table}"


def _refer_to_shard(sql: str, layout: Layout, placements: Placements) -> str:
    """Make a statement name the tables of its own shard."""

    def local(table: str) -> str:
        return _on_shard(table, layout) if is_sharded(table, placements) else f"{identifier(layout.database)}.{table}"

    sql = _COPIED_TABLE.sub(lambda match: f" AS {local(match[1])}", sql)
    sql = _REFERENCE.sub(lambda match: f"{match[1]}{match[2]}{local(match[3])}", sql)
    return sql.replace("currentDatabase()", literal(layout.shard_database))
