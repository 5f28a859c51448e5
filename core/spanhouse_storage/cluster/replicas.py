"""Waiting until the replicas of a table have what was written to it, so that the next query may ask any of them."""

import time

import anyio

from spanhouse_storage.cluster.health import Read
from spanhouse_storage.cluster.layout import RESPONDING_SERVERS, Layout
from spanhouse_storage.cluster.placement import Placements, is_sharded
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.tables import PLACEMENTS

_FIRST_DELAY, _MAX_DELAY = 0.01, 1.0

# Servers that are down get the rows when they return. A log without entries looks like one whose first entry has not
# been read, so then the parts of the other replicas decide. A scalar subquery would run once, on the first server.
_LAGGING = """
SELECT replica_path FROM
(
    SELECT *, max(has_parts) OVER (PARTITION BY zookeeper_path) AS has_entries
    FROM clusterAllReplicas({database:String}, view(
        SELECT zookeeper_path, replica_path, log_pointer, log_max_index, inserts_in_queue, part_mutations_in_queue,
            table IN (SELECT name FROM system.tables WHERE database = {of:String} AND name = {table:String}
                AND active_parts > 0) AS has_parts
        FROM system.replicas WHERE database = {of:String} AND table = {table:String}))
)
WHERE inserts_in_queue + part_mutations_in_queue > 0
    OR (log_pointer <= log_max_index AND (log_max_index > 0 OR has_entries))
""" + settings_clause(RESPONDING_SERVERS)  # noqa: S608 - a constant


async def wait_for_replicas(
    read: Read, layout: Layout, table: str, seconds: float, placements: Placements = PLACEMENTS
) -> bool:
    """Return whether each replica that responds was up to date once within `seconds`."""
    database = layout.shard_database if is_sharded(table, placements) else layout.database
    parameters = {"database": layout.database, "of": database, "table": table}
    deadline, delay = time.monotonic() + seconds, _FIRST_DELAY
    lagging = {row["replica_path"] for row in await read(_LAGGING, parameters)}
    while lagging and time.monotonic() < deadline:
        await anyio.sleep(delay)
        delay = min(2 * delay, _MAX_DELAY)
        lagging &= {row["replica_path"] for row in await read(_LAGGING, parameters)}
    return not lagging
