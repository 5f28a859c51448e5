"""What the steps of a migration can do with a database, on one server or on all shards of a cluster."""

# ruff: noqa: S608 - only constants, numbers and quoted names are inserted into statements

import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from anyio import to_thread

from spanhouse_storage.cluster.ddl import translate
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.cluster.replicas import wait_for_replicas
from spanhouse_storage.cluster_admin.growth import count_used_shards
from spanhouse_storage.config import MIB, QueryLimits
from spanhouse_storage.engine.client_settings import LOAD_SETTINGS
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.migrations.former_tables import ALL_PLACEMENTS
from spanhouse_storage.retention.periods import TABLE_TTL
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.rows import select_rows
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.store import Store

type Report = Callable[[str], None]

_LIMITS = QueryLimits(seconds=24 * 3600, memory=1024 * MIB, threads=2)
_REPLICA_SECONDS = 600.0
_DEFINITION = f"""
SELECT engine_full, {TABLE_TTL} AS ttl, storage_policy, comment FROM system.tables
WHERE database = {{database:String}} AND name = {{table:String}}
"""
_COLUMNS = """
SELECT name FROM system.columns
WHERE database = {database:String} AND table = {table:String} AND default_kind IN ('', 'DEFAULT')
"""


@dataclass(frozen=True, slots=True)
class Definition:
    """A table. engine: its CREATE statement from the engine on, with its key, TTL clause and settings."""

    engine: str
    ttl: TtlRules
    storage_policy: str
    comment: str


def change_tables(store: Store, statement: str) -> None:
    """Run an idempotent statement that is written for one server. Blocks, and raises StoreError."""
    statements = [statement]
    if store.layout.is_cluster:
        statements = translate(statement, store.layout, count_used_shards(store), ALL_PLACEMENTS)
    for translation in statements:
        change_schema(store, translation)


class Upgrade:
    """A run of migrations. Methods raise StoreError. Names of tables are those on the shards.

    version: that of the schema before the run.
    is_exclusive: tells whether no other process can be migrating. Each change asks it first.
    shard: SQL for the shard of a row from `all_rows`, counted from 1.
    """

    def __init__(self, store: Store, version: int, report: Report) -> None:
        self.store, self.layout, self.version, self.report = store, store.layout, version, report
        self.pool = store.open_pool(1, _LIMITS)
        self.is_exclusive: Callable[[], bool] = lambda: True
        self.shard = "_shard_num" if self.layout.is_cluster else "toUInt32(1)"

    def local(self, table: str) -> str:
        """Return the name for ALTER and other statements that each shard runs on its own table."""
        return f"{identifier(self.layout.shard_database)}.{table}"

    def all_rows(self, table: str) -> str:
        """Return SQL for the rows of all shards, also of a table without a Distributed table in front of it."""
        database = literal(self.layout.shard_database)
        return f"cluster({database}, {database}, {literal(table)})" if self.layout.is_cluster else table

    def on_all_servers(self, query: str) -> str:
        """Return a statement with the rows that a query has on each server. It fails if one of them is down."""
        if not self.layout.is_cluster:
            return query
        return f"SELECT * FROM clusterAllReplicas({literal(self.layout.database)}, view({query}))"

    async def rows(self, sql: str, **parameters: Any) -> list[dict[str, Any]]:
        return await select_rows(self.pool, sql, parameters)

    async def read_definition(self, table: str) -> Definition | None:
        """Return the definition of a sharded table, or None if there is no such table."""
        for row in await self.rows(_DEFINITION, database=self.layout.shard_database, table=table):
            return Definition(row["engine_full"], TtlRules.parse(row["ttl"]), row["storage_policy"], row["comment"])
        return None

    async def change(self, statement: str) -> None:
        """Run an idempotent statement that is written for one server, as in the scripts of migrations."""
        self._require_exclusive()
        await to_thread.run_sync(change_tables, self.store, statement)

    async def change_local(self, statement: str) -> None:
        """Run a statement that names its tables with `local`."""
        self._require_exclusive()
        await to_thread.run_sync(change_schema, self.store, statement)

    async def drop_local(self, table: str) -> None:
        await self.change_local(f"DROP TABLE IF EXISTS {self.local(table)} SYNC SETTINGS max_table_size_to_drop = 0")

    async def mutate(self, table: str, mutation: str) -> None:
        """Run an UPDATE or DELETE of ALTER TABLE, and wait until all replicas have applied it."""
        self._require_exclusive()
        name = self.local(table) if is_sharded(table, ALL_PLACEMENTS) else table
        await self.pool.execute(f"ALTER TABLE {name} {mutation}", settings={"mutations_sync": 2})
        await self.wait_for_replicas(table)

    async def insert(self, table: str, columns: str, select: str, shard: int, settings: Settings | None = None) -> None:
        """Insert the rows of a query on one shard. Up to a million rows are one block, which is stored or not."""
        self._require_exclusive()
        all_settings = {**LOAD_SETTINGS, "insert_deduplication_token": uuid.uuid4().hex, **(settings or {})}
        destination = table
        if self.layout.is_cluster:
            destination = f"FUNCTION {self.all_rows(table)}"
            all_settings |= {"insert_shard_id": shard, "parallel_distributed_insert_select": 0}
        await self.pool.execute(f"INSERT INTO {destination} ({columns}) {select}", settings=all_settings)

    async def wait_for_replicas(self, table: str) -> None:
        async def read(sql: str, parameters: Mapping[str, Any]) -> list[dict[str, Any]]:
            return await self.rows(sql, **parameters)

        if self.layout.is_cluster and not await wait_for_replicas(
            read, self.layout, table, _REPLICA_SECONDS, ALL_PLACEMENTS
        ):
            raise StoreUnavailable(f"a replica of the table {table} lags; see `system.replication_queue`")

    async def list_columns(self, table: str) -> list[str]:
        """Return the columns of a sharded table that `SELECT *` has."""
        return [row["name"] for row in await self.rows(_COLUMNS, database=self.layout.shard_database, table=table)]

    def _require_exclusive(self) -> None:
        if not self.is_exclusive():
            raise StoreUnavailable("the lease of the migration has expired; run it again")
