"""Joining ClickHouse servers to a cluster. `CREATE DATABASE` only reaches the server that runs it."""

# ruff: noqa: S608 - only quoted names are inserted into statements

import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace

from spanhouse_storage.cluster import shards
from spanhouse_storage.cluster.ddl import SERVER_REPLICA
from spanhouse_storage.cluster_admin import keeper
from spanhouse_storage.cluster_admin.node import Node
from spanhouse_storage.config import ServerConfig
from spanhouse_storage.errors import StoreError, code_of
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.store import Store

type Report = Callable[[str], None]

_COLLECTION = "spanhouse"
_NO_COLLECTION = 669
_STILL_SYNCING = (159, 242)  # timeout; read-only while the table starts
_SYNC_SECONDS = 30

_SHARDS_TABLE = """
CREATE TABLE IF NOT EXISTS {table} (since DateTime('UTC'), names Array(String))
ENGINE = ReplicatedMergeTree({replica}) ORDER BY since
"""
_HAS_SHARDS_TABLE = "SELECT 1 FROM system.tables WHERE database = {database:String} AND name = 'shards'"
_TABLES = "SELECT table FROM system.replicas WHERE database = {database:String}"
_RESPONDING = """
SELECT * FROM clusterAllReplicas({cluster:String}, view(SELECT getMacro('shard'), getMacro('replica')))
SETTINGS skip_unavailable_shards = 1, connections_with_failover_max_tries = 1
"""
_UNSHARED_TABLES = """
SELECT table, arrayJoin(arrayFilter(name -> NOT mapContains(replica_is_active, name), (
    SELECT groupArray(database_replica_name) FROM system.clusters WHERE cluster = currentDatabase() AND is_active
))) AS server
FROM system.replicas WHERE database = currentDatabase() AND zookeeper_exception = '' AND NOT is_readonly LIMIT 1
"""


def join_servers(
    config: ServerConfig, urls: Sequence[str], report: Report = lambda _: None, *, replace_lost: bool = False
) -> None:
    """Create the databases of a cluster on the servers that lack them. It is safe to repeat this. Raises StoreError.

    A server gets the existing tables from Keeper, and their rows from the other replicas. report: gets the progress.
    replace_lost: whether a server may take the place of one with the same macros, whose data is lost.
    """
    with ExitStack() as stack:
        addressed_nodes = [Node(replace(config, url=url), stack) for url in urls]
        distinct = {(node.id, node.shard, node.replica): node for node in reversed(addressed_nodes)}
        nodes = sorted(distinct.values(), key=lambda node: (not node.is_member, _position(node.shard), node.replica))
        first, new_nodes = nodes[0], [node for node in nodes if not node.is_member]
        _require_matching_macros(nodes)
        for node in nodes:
            _require_known_to_keeper(node)
        if new_nodes:
            _require_same_keeper(nodes)
            known_shards = keeper.read_shards(first).union(_used_shards(first))
            for node in new_nodes:
                _require_place(node, known_shards, replace_lost=replace_lost)
            for node in new_nodes:
                _require_source(node, new_nodes)
            # All lost servers go first, or a new one would wait for the rows of another lost one.
            for node in new_nodes:
                for database in keeper.find_predecessors(node):
                    keeper.drop_predecessor(node, database)
            for node in new_nodes:
                _join(node, report)
                is_first = node is first and not known_shards
                report(f"Created a new cluster on {node.url}." if is_first else f"Added {node.url} to the cluster.")
            _require_connections(nodes)
        if not _used_shards(first):
            _use_all_shards(first)


def require_shared_tables(store: Store) -> None:
    """Raise StoreError unless each running server is a replica of the tables that all servers must share."""
    for row in store.rows(_UNSHARED_TABLES):
        raise StoreError(
            f"the server {row['server']} is no replica of the table {row['table']}; if it is not joining the cluster "
            "right now, compare its macro `cluster` with that of the others"
        )


def _position(shard: str) -> str:
    """Return the text by which ClickHouse sorts a shard. So `10` comes before `1`."""
    return f"{shard}|"


def _require_matching_macros(nodes: Sequence[Node]) -> None:
    first, urls = nodes[0], dict[tuple[str, str], str]()
    for node in nodes:
        if node.cluster != first.cluster:
            raise StoreError(
                f"the macro `cluster` is {node.cluster!r} on {node.url}, but {first.cluster!r} on {first.url}"
            )
        if (other := urls.setdefault((node.shard, node.replica), node.url)) != node.url:
            raise StoreError(f"{node.url} has the same macros `shard` and `replica` as {other}")


def _require_known_to_keeper(node: Node) -> None:
    if node.is_member and (databases := keeper.find_forgotten_databases(node)):
        raise StoreError(
            f"Keeper does not know {node.url} as a replica of {' and '.join(databases)}; check `zookeeper` in its "
            "configuration. If Keeper has lost its data, run `SYSTEM RESTORE DATABASE REPLICA` for both databases on "
            "each server, and then `SYSTEM RESTORE REPLICA` for each read-only table in `system.replicas`"
        )


def _require_same_keeper(nodes: Sequence[Node]) -> None:
    expected = keeper.identify_keeper(nodes[0])
    for node in nodes[1:]:
        if keeper.identify_keeper(node) != expected:
            raise StoreError(f"{node.url} does not use the same Keeper as {nodes[0].url}")


def _require_place(node: Node, known_shards: set[str], *, replace_lost: bool) -> None:
    """Check the macros of a new server against those of all members, also the ones that were not given."""
    last = max(known_shards, key=_position, default=node.shard)
    if node.shard not in known_shards and _position(node.shard) < _position(last):
        raise StoreError(
            f"{node.url} would add the shard {node.shard!r}, which must sort after {last!r}; give all shards names of "
            "the same length, such as 01 and 02"
        )
    if (macros := keeper.read_cluster_macros(node)) and node.cluster not in macros:
        raise StoreError(f"the macro `cluster` is {node.cluster!r} on {node.url}, but {macros[0]!r} in the cluster")
    predecessors = keeper.find_predecessors(node)
    problem = f"{node.url} has the same macros `shard` and `replica` as a server of the cluster"
    if any(predecessors.values()):
        raise StoreError(f"{problem} that is running, or was until some seconds ago")
    if predecessors and not replace_lost:
        raise StoreError(f"{problem} that is down; if the disk of that one is lost, repeat this with --replace-lost")


def _require_source(node: Node, new_nodes: Sequence[Node]) -> None:
    """Check that the rows of a shard can be copied, unless all its replicas are new."""
    new = {other.replica for other in new_nodes if other.shard == node.shard}
    peers = {name: is_running for name, is_running in keeper.read_replicas(node).items() if name not in new}
    if peers and not any(peers.values()):
        raise StoreError(
            f"{node.url} cannot copy the shard {node.shard}, whose other replicas are down ({', '.join(peers)}); start "
            "one, or if their disks are lost, give their addresses too, with --replace-lost"
        )


def _join(node: Node, report: Report) -> None:
    """Create the databases. The second one comes last, so a server that has it has all data of its shard."""
    layout = node.layout
    # Other servers send it queries from the moment it joins, and cannot tell that a view still lacks
    # rows. With its port closed, they use another replica.
    is_hidden = keeper.has_rows_to_fetch(node)
    if is_hidden:
        report(f"Copying the shard {node.shard} to {node.url}, whose TCP port stays closed until that is done.")
        node.command("SYSTEM STOP LISTEN TCP")
    _create_database(node, layout.shard_database)
    if is_hidden:
        node.command("SYSTEM START LISTEN TCP")
    _create_database(node, layout.database)


def _create_database(node: Node, database: str) -> None:
    """Create a database unless it exists, and wait for its tables and their rows."""
    names = "'all', '{shard}-{replica}'" if database == node.layout.database else "'{shard}', '{replica}'"
    engine = f"Replicated({literal(keeper.database_path(database))}, {names})"
    # Without `internal_replication`, a Distributed table sends each insert to all replicas, and fails if one is down.
    settings = f"SETTINGS collection_name = '{_COLLECTION}', internal_replication = true"
    try:
        node.command(f"CREATE DATABASE IF NOT EXISTS {identifier(database)} ENGINE = {engine} {settings}")
    except StoreError as error:
        if code_of(error.__cause__ or error) == _NO_COLLECTION:
            raise StoreError(f"the configuration of {node.url} lacks the named collection `{_COLLECTION}`") from error
        raise
    node.databases.add(database)
    node.command(f"SYSTEM SYNC DATABASE REPLICA {identifier(database)}")
    for (table,) in node.rows(_TABLES, database=database):
        _wait_for_rows(node, f"{identifier(database)}.{identifier(table)}")


def _wait_for_rows(node: Node, table: str) -> None:
    while True:
        try:
            return node.command(f"SYSTEM SYNC REPLICA {table} LIGHTWEIGHT", {"receive_timeout": _SYNC_SECONDS})
        except StoreError as error:
            if code_of(error.__cause__ or error) not in _STILL_SYNCING:
                raise
        time.sleep(1)


def _require_connections(nodes: Sequence[Node]) -> None:
    for node in nodes:
        node.command(f"SYSTEM SYNC DATABASE REPLICA {identifier(node.layout.shard_database)}")
        responding = node.rows(_RESPONDING, cluster=node.layout.shard_database)
        for other in nodes:
            if (other.shard, other.replica) not in responding:
                raise StoreError(
                    f"{node.url} cannot query {other.url}; check the address that `spanhouse shards` shows for it, and "
                    f"that both have the same named collection `{_COLLECTION}`"
                )


def _used_shards(node: Node) -> list[str]:
    if not node.is_member:
        return []
    database = identifier(node.layout.database)
    node.command(f"SYSTEM SYNC DATABASE REPLICA {database}")
    if not node.rows(_HAS_SHARDS_TABLE, database=node.layout.database):
        return []
    _wait_for_rows(node, f"{database}.shards")
    rows = node.rows(f"SELECT names FROM {database}.shards ORDER BY length(names) DESC LIMIT 1")
    return list(rows[0][0]) if rows else []


def _use_all_shards(node: Node) -> None:
    table = f"{identifier(node.layout.database)}.shards"
    node.command(_SHARDS_TABLE.format(table=table, replica=SERVER_REPLICA))
    names = [name for name, _ in node.rows(shards.PRESENT, cluster=node.layout.shard_database)]
    node.command(f"INSERT INTO {table} SELECT 0, [{', '.join(map(literal, names))}]")
