"""SQL for the sizes of a store. On a cluster, they are those of the largest replica of each shard, added up."""

from collections.abc import Sequence

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS, Layout
from spanhouse_storage.sql import literal, settings_clause

_MEMORY = "SELECT {shard} AS shard, value FROM system.metrics WHERE metric = 'MemoryTracking'"
_TOTAL_MEMORY = (
    "SELECT sum(s.value) AS bytes FROM (SELECT max(r.value) AS value FROM {servers} AS r GROUP BY shard) AS s"
)
# The tables that all servers share count as one more shard.
_TABLES = """
SELECT shard, table, sum(p.parts) AS parts, max(p.parts) AS partition_parts, sum(p.rows) AS rows, sum(p.bytes) AS bytes
FROM (
    SELECT if(database = {shards}, {shard}, '') AS shard, table, partition_id, count() AS parts, sum(rows) AS rows,
        sum(bytes_on_disk) AS bytes
    FROM system.parts WHERE active AND database IN ({shared}, {shards})
    GROUP BY shard, table, partition_id) AS p
GROUP BY shard, table
"""
_TOTAL_TABLES = """
SELECT table, sum(s.parts) AS parts, max(s.partition_parts) AS partition_parts, sum(s.rows) AS rows,
    sum(s.bytes) AS bytes
FROM (
    SELECT table, max(r.parts) AS parts, max(r.partition_parts) AS partition_parts, max(r.rows) AS rows,
        max(r.bytes) AS bytes
    FROM {servers} AS r GROUP BY shard, table) AS s
GROUP BY table
"""
# The rows of a part are assumed to be spread evenly over its time.
_PARTITIONS = """
SELECT if(database = {shards}, {shard}, '') AS shard, table, partition_id AS id, sum(p.rows) AS rows,
    sum(bytes_on_disk) AS bytes, toUnixTimestamp(min(min_time)) AS oldest,
    sumIf(bytes_on_disk, has([{cold_disks}], disk_name)) AS cold_bytes,
    sum(bytes_on_disk * greatest(0, least(1, (max_time - (now() - 86400)) / (max_time - min_time + 1)))) AS recent_bytes
FROM system.parts AS p WHERE active AND p.rows > 0 AND database IN ({shared}, {shards})
GROUP BY shard, table, id
"""
_TOTAL_PARTITIONS = """
SELECT table, id, sum(s.rows) AS rows, sum(s.bytes) AS bytes, min(s.oldest) AS oldest,
    sum(s.recent_bytes) AS recent_bytes, sum(s.cold_bytes) AS cold_bytes
FROM (
    SELECT table, id, max(r.rows) AS rows, max(r.bytes) AS bytes, min(r.oldest) AS oldest,
        max(r.recent_bytes) AS recent_bytes, max(r.bytes) - max(r.bytes - r.cold_bytes) AS cold_bytes
    FROM {servers} AS r GROUP BY shard, table, id) AS s
GROUP BY table, id
"""


def memory_sql(layout: Layout) -> str:
    """Return a query for the `bytes` of memory that ClickHouse uses."""
    return _add_up(layout, _TOTAL_MEMORY, _MEMORY.format(shard=_shard(layout)))


def tables_sql(layout: Layout) -> str:
    """Return a query for the `parts`, `rows` and `bytes` of each `table`, and the most `partition_parts`."""
    return _add_up_parts(layout, _TOTAL_TABLES, _TABLES)


def partitions_sql(layout: Layout, cold_disks: Sequence[str] = ()) -> str:
    """Return a query for the fields of each `usage.Partition`."""
    return _add_up_parts(layout, _TOTAL_PARTITIONS, _PARTITIONS, cold_disks=", ".join(map(literal, cold_disks)))


def _add_up_parts(layout: Layout, total: str, of_server: str, **values: str) -> str:
    databases = (layout.database, layout.shard_database)
    shared, shards = (literal(name) if layout.is_cluster else "currentDatabase()" for name in databases)
    return _add_up(layout, total, of_server.format(shard=_shard(layout), shared=shared, shards=shards, **values))


def _shard(layout: Layout) -> str:
    return "getMacro('shard')" if layout.is_cluster else "''"


def _add_up(layout: Layout, total: str, of_server: str) -> str:
    if not layout.is_cluster:
        return total.format(servers=f"({of_server})")
    servers = f"clusterAllReplicas({literal(layout.database)}, view({of_server}))"
    return f"{total.format(servers=servers)} {settings_clause(RESPONDING_SERVERS)}"
