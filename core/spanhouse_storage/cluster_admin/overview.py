"""The servers of a cluster, their state, and how much they store."""

from dataclasses import dataclass

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.store import Store
from spanhouse_storage.tables import PLACEMENTS

_STATES = """
SELECT * FROM clusterAllReplicas({shard_database:String}, view(
    SELECT getMacro('shard') AS shard, getMacro('replica') AS replica, groupArray(name) AS tables,
        sumIf(total_rows, name = 'spans_v2') AS spans, sumIf(total_bytes, engine LIKE '%MergeTree') AS bytes
    FROM system.tables WHERE database = {shard_database:String}))
"""
_MEMBERS = """
SELECT if(database_shard_name = '', shard_name, database_shard_name) AS shard, database_replica_name AS replica,
    concat(host_name, ':', toString(port)) AS address
FROM system.clusters WHERE cluster = {shard_database:String} ORDER BY shard_num, replica_num
"""


@dataclass(frozen=True, slots=True)
class ServerState:
    """A replica of a shard. address: under which the other servers reach it. spans, bytes: None without a response."""

    shard: str
    replica: str
    address: str
    spans: int | None = None
    bytes: int | None = None
    missing_tables: int = 0

    @property
    def responds(self) -> bool:
        return self.spans is not None


def describe_servers(store: Store) -> list[ServerState]:
    """Return all servers of a cluster, in the order of their shards. Raises StoreError."""
    parameters = {"shard_database": store.layout.shard_database}
    states = store.rows(_STATES + settings_clause(RESPONDING_SERVERS), parameters)
    tables = set(filter(is_sharded, PLACEMENTS))
    servers = []
    for member in store.rows(_MEMBERS, parameters):
        # Only the members of a Replicated database have the names of their replicas.
        own = [row for row in states if row["shard"] == member["shard"] and member["replica"] in ("", row["replica"])]
        if own:
            spans, size, missing = own[0]["spans"] or 0, own[0]["bytes"] or 0, tables.difference(own[0]["tables"])
            servers.append(ServerState(**member, spans=spans, bytes=size, missing_tables=len(missing)))
        else:
            servers.append(ServerState(**member))
    return servers
