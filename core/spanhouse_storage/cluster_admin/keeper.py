"""What Keeper knows about a cluster. A server can read this before it joins."""

from spanhouse_storage.cluster_admin.node import Node
from spanhouse_storage.errors import StoreError
from spanhouse_storage.sql import literal

_CHILDREN = "SELECT name FROM system.zookeeper WHERE path = {path:String}"
_HAS_DATABASE = "SELECT 1 FROM system.databases WHERE name = {database:String}"
# ClickHouse creates this node with its first session.
_ROOT = "SELECT czxid, toUnixTimestamp(ctime) FROM system.zookeeper WHERE path = '/' AND name = 'clickhouse'"
_TABLE_IDS = """
SELECT extract(value, 'UUID \\'([^\\']+)') FROM system.zookeeper
WHERE path = {path:String} AND name LIKE {table:String} AND value LIKE '%ENGINE = Replicated%'
"""


def database_path(database: str) -> str:
    return f"/clickhouse/databases/{database}"


def identify_keeper(node: Node) -> list[tuple[int, ...]]:
    """Return a value that is the same for all servers that use the same Keeper."""
    try:
        return node.rows(_ROOT)
    except StoreError as error:
        raise StoreError(
            f"{node.url} cannot read from Keeper; check `zookeeper` in its configuration: {error.__cause__}"
        ) from error


def read_shards(node: Node) -> set[str]:
    """Return the names of the shards that have joined."""
    return {shard for shard, _ in _members(node)}


def read_replicas(node: Node) -> dict[str, bool]:
    """Return the replicas that have joined the shard of a server, and whether each one is running."""
    path = f"{database_path(node.layout.shard_database)}/replicas/{node.shard}"
    names = [replica for shard, replica in _members(node) if shard == node.shard]
    return {name: "active" in _children(node, f"{path}|{name}") for name in names}


def has_rows_to_fetch(node: Node) -> bool:
    """Return whether the shard of a server has tables, and another replica."""
    has_peer = any(shard == node.shard and replica != node.replica for shard, replica in _members(node))
    return has_peer and bool(_table_paths(node, node.layout.shard_database, "spans_v2"))


def read_cluster_macros(node: Node) -> list[str]:
    """Return the values of the macro `cluster` with which the members have created a shared table."""
    tables = _table_paths(node, node.layout.database, "shards")
    return [name for path in tables for name in _children(node, path)]


def _replica_names(node: Node) -> dict[str, tuple[str, str]]:
    """Return the shard and replica that a server is in each database, that of the shards first."""
    layout = node.layout
    return {
        layout.shard_database: (node.shard, node.replica),
        layout.database: ("all", f"{node.shard}-{node.replica}"),
    }


def find_forgotten_databases(node: Node) -> list[str]:
    """Return the databases of a server that Keeper does not know it in, as after the loss of Keeper's data."""
    return [name for name in _replica_names(node) if name in node.databases and not _replica_entries(node, name)]


def find_predecessors(node: Node) -> dict[str, bool]:
    """Return the databases in which another server has the same names, and whether that one is running."""
    predecessors = {}
    for database in _replica_names(node):
        entries = _replica_entries(node, database)
        # Asked again, because another `migrate` may have created the database by now.
        if entries and not node.rows(_HAS_DATABASE, database=database):
            predecessors[database] = "active" in entries
    return predecessors


def drop_predecessor(node: Node, database: str) -> None:
    """Remove the server with the same names from a database and its tables. ClickHouse refuses if it is running."""
    shard, replica = _replica_names(node)[database]
    group = node.cluster if database == node.layout.database else shard
    for table in _table_paths(node, database, "%"):
        if replica in _children(node, f"{table}/{group}/replicas"):
            node.command(f"SYSTEM DROP REPLICA {literal(replica)} FROM ZKPATH {literal(f'{table}/{group}')}")
    name, path = literal(f"{shard}|{replica}"), literal(database_path(database))
    node.command(f"SYSTEM DROP DATABASE REPLICA {name} FROM ZKPATH {path}")


def _replica_entries(node: Node, database: str) -> list[str]:
    shard, replica = _replica_names(node)[database]
    return _children(node, f"{database_path(database)}/replicas/{shard}|{replica}")


def _members(node: Node) -> list[list[str]]:
    return [name.split("|") for name in _children(node, f"{database_path(node.layout.shard_database)}/replicas")]


def _table_paths(node: Node, database: str, pattern: str) -> list[str]:
    ids = node.rows(_TABLE_IDS, path=f"{database_path(database)}/metadata", table=pattern)
    return [f"/clickhouse/tables/{table_id}" for (table_id,) in ids]


def _children(node: Node, path: str) -> list[str]:
    return [name for (name,) in node.rows(_CHILDREN, path=path)]
