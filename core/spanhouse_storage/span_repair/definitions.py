"""The table of spans on a ClickHouse server or cluster, and its copy with the other key. Functions raise StoreError."""

import re
from dataclasses import dataclass

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.retention import TABLE_TTL
from spanhouse_storage.rows import select_rows
from spanhouse_storage.span_key import COPY, TABLE, has_stable_key, with_stable_key
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.ttl_rules import TtlRules

_DEFINITIONS = f"""
SELECT groupArray((name, create_table_query, engine_full, {TABLE_TTL})) AS tables FROM system.tables
WHERE database = {{database}} AND name IN ('{TABLE}', '{COPY}')
"""  # noqa: S608 - constants
_PARTS_OF_DEFINITION = re.compile(r"CREATE TABLE .*? (\(`.*) SETTINGS (.*?)(?: COMMENT '.*)?", re.DOTALL)


@dataclass(frozen=True, slots=True)
class Definition:
    """A table. sql: its CREATE statement. engine: the part of this from the engine on. ttl: its TTL clause."""

    sql: str
    engine: str
    ttl: str

    @property
    def is_stable(self) -> bool:
        return has_stable_key(self.sql)

    @property
    def expiry(self) -> str:
        return TtlRules.parse(self.ttl).expiry

    def is_copy_of(self, other: Definition) -> bool:
        """Return whether only the key differs. A new table can get further settings from the server."""
        own, original = (_PARTS_OF_DEFINITION.fullmatch(with_stable_key(table.sql)) for table in (self, other))
        if not (own and original):
            return False
        return own[1] == original[1] and set(own[2].split(", ")) >= set(original[2].split(", "))


@dataclass(frozen=True, slots=True)
class SpanTables:
    """Both tables. Until they are exchanged, the copy has the stable key. Afterwards, it is the former table."""

    table: Definition | None
    copy: Definition | None

    @property
    def is_stable(self) -> bool:
        return self.table is None or self.table.is_stable  # migration 10 creates the table

    @property
    def is_repaired(self) -> bool:
        return self.is_stable and self.copy is None


def local_name(layout: Layout, table: str) -> str:
    return f"{identifier(layout.shard_database)}.{table}"


async def read_span_tables(pool: QueryPool, layout: Layout) -> SpanTables:
    """Return the tables of the server that responds."""
    (tables,) = await _read(pool, _DEFINITIONS.format(database=literal(layout.shard_database)))
    return tables


async def read_agreed_span_tables(pool: QueryPool, layout: Layout) -> SpanTables:
    """Return the tables if all servers respond and have the same ones. Otherwise raise StoreUnavailable."""
    sql = on_all_servers(layout, _DEFINITIONS.format(database=literal(layout.shard_database)))
    servers = await _read(pool, sql)
    if len({(tables.is_stable, tables.copy is None) for tables in servers}) != 1:
        raise StoreUnavailable(f"a server of the cluster has not yet followed a change of {TABLE} or {COPY}")
    return servers[0]


def on_all_servers(layout: Layout, query: str) -> str:
    """Return a statement with the rows that a query has on each server. It fails if one of them is down."""
    if not layout.is_cluster:
        return query
    return f"SELECT * FROM clusterAllReplicas({literal(layout.database)}, view({query}))"  # noqa: S608


async def _read(pool: QueryPool, sql: str) -> list[SpanTables]:
    servers = [{name: Definition(*rest) for name, *rest in row["tables"]} for row in await select_rows(pool, sql)]
    return [SpanTables(tables.get(TABLE), tables.get(COPY)) for tables in servers]
