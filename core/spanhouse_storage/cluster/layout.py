"""The databases that contain the tables: one on a single server, and two on a cluster."""

from collections.abc import Mapping
from dataclasses import dataclass

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.sql import identifier, literal, settings_clause

MAX_REPLICA_DELAY = 30
"""Seconds that a replica may lag before queries prefer another one."""

RESPONDING_SERVERS: Mapping[str, str | int] = {
    "skip_unavailable_shards": 1,
    "connections_with_failover_max_tries": 1,
    "handshake_timeout_ms": 700,
}
"""Settings with which a query of all servers leaves out those that are down or hang."""

_CLUSTER_SETTINGS: Mapping[str, str | int] = {
    # A subquery sees the rows of all shards, so results do not depend on where rows are.
    "distributed_product_mode": "global",
    # Missing data would look like an absence of problems.
    "skip_unavailable_shards": 0,
    "max_replica_delay_for_distributed_queries": MAX_REPLICA_DELAY,
    # A background insert is acknowledged while only one server has it, in a queue.
    "distributed_foreground_insert": 1,
    # Callers retry. By default, these waits take minutes if a server or Keeper does not respond.
    "connections_with_failover_max_tries": 2,
    "handshake_timeout_ms": 4000,  # with less, a busy shard seems to be down
    "insert_keeper_max_retries": 4,
    "insert_quorum_timeout": 30_000,
    # Changes of tables do not wait for servers that are down. These repeat them when they return.
    "distributed_ddl_output_mode": "none_only_active",
    "lightweight_deletes_sync": 1,
    # Without this, the macro `shard` would give each shard its own copy of a table that all servers must share.
    "database_replicated_allow_replicated_engine_arguments": 1,
}
_DATABASE_ENGINE = "SELECT engine FROM system.databases WHERE name = {name:String}"
_CLUSTER = "SELECT 1 FROM system.clusters WHERE cluster = {name:String} LIMIT 1"


@dataclass(frozen=True, slots=True)
class Layout:
    """Clients connect to `database`, in which each table has one name, whatever is behind it.

    On a cluster, it has the tables that all servers share, and a Distributed table for each one in `shard_database`.
    Both are `Replicated` databases, and therefore also clusters with these names.
    """

    database: str = "default"
    is_cluster: bool = False

    @property
    def shard_database(self) -> str:
        """The database that stores spans and points."""
        return f"{self.database}_shard" if self.is_cluster else self.database

    @property
    def client_settings(self) -> Mapping[str, str | int]:
        return _CLUSTER_SETTINGS if self.is_cluster else {}

    @property
    def read_settings(self) -> Mapping[str, str | int]:
        """Settings with which a query ends when its connection is closed. `KILL QUERY` may reach another server."""
        return {"readonly": 2, "cancel_http_readonly_queries_on_client_close": 1} if self.is_cluster else {}

    def exclusive_tokens(self, token: str) -> list[str]:
        """Return the tokens for an insert that only one writer may win. Try the next if no writer's row is stored.

        A single server that is killed can remember a token without its row, and then ignores that token for good. On a
        cluster, a missing row may be on another replica.
        """
        return [token] if self.is_cluster else [token, f"{token}#2", f"{token}#3"]

    def local_table(self, table: str) -> str:
        """Return the name of a table for ALTER and DELETE, which Distributed tables do not pass on."""
        return f"{identifier(self.shard_database)}.{table}" if self.is_cluster and is_sharded(table) else table

    def on_each_server(self, query: str) -> str:
        """Return a statement with the rows that a query has on each server that responds."""
        if not self.is_cluster:
            return query
        servers = f"clusterAllReplicas({literal(self.database)}, view({query}))"
        return f"SELECT * FROM {servers} {settings_clause(RESPONDING_SERVERS)}"  # noqa: S608 - constants and a literal

    def system_table(self, table: str) -> str:
        """Return the SQL for a system table with the rows of all servers."""
        return f"clusterAllReplicas({literal(self.database)}, system.{table})" if self.is_cluster else f"system.{table}"


SINGLE_SERVER = Layout()


def read_layout(client: Client, database: str) -> Layout:
    """Return the layout of an existing database. Raises ClickHouseError."""
    cluster = Layout(database, is_cluster=True)
    name = {"name": cluster.shard_database}
    engines = client.query(_DATABASE_ENGINE, name).result_rows
    # The user of a single server may not read `system.clusters`. Without Keeper, it may lack a replicated database.
    is_cluster = engines and (engines[0][0] == "Replicated" or client.query(_CLUSTER, name).result_rows)
    return cluster if is_cluster else Layout(database)


def without_views(layout: Layout, table: str) -> dict[str, str]:
    """Return the setting that hides the rows of an insert from materialized views, whose tables get them otherwise."""
    database = layout.shard_database if is_sharded(table) else layout.database
    return {"additional_table_filters": f"{{{literal(f'{database}.{table}')}: '0'}}"}
