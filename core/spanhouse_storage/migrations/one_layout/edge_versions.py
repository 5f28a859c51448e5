"""Activates the edges of the first release, which named their versions in tables of their own."""

from spanhouse_storage.migrations.history import has_table
from spanhouse_storage.migrations.upgrade import Upgrade

_ACTIVATE = """
INSERT INTO {edges} (tenant, {time}, version, stamp, announced)
SELECT tenant, {time}, version, stamp, edges
FROM (SELECT DISTINCT tenant, {time}, version, {stamp} AS stamp FROM {versions} WHERE NOT is_copy) AS v
LEFT JOIN (
    SELECT tenant, {time}, version, count() AS edges, max(stamp) > 0 AS is_active FROM {edges}
    WHERE {time} <= (SELECT max({time}) FROM {versions} WHERE NOT is_copy)
    GROUP BY tenant, {time}, version
) AS e USING (tenant, {time}, version)
WHERE NOT is_active
"""
_TIERS = (
    {"edges": "service_edges_1m", "versions": "edge_minutes", "time": "minute", "stamp": "version"},
    {"edges": "service_edges_1h", "versions": "edge_hours", "time": "hour", "stamp": "stamp"},
    {"edges": "service_edges_1d", "versions": "edge_days", "time": "day", "stamp": "stamp"},
)


async def move_versions(upgrade: Upgrade) -> None:
    # The progress of the first release has the id 1. It does not cover the spans of later ones, which use the id 2.
    if await upgrade.rows("SELECT 1 FROM edge_progress WHERE id = 2 LIMIT 1"):
        await upgrade.pool.execute("ALTER TABLE edge_progress DELETE WHERE id = 1", settings={"mutations_sync": 2})
    for tier in _TIERS:
        if has_table(upgrade.store, tier["versions"]):
            await upgrade.wait_for_replicas(tier["edges"])
            settings = {"max_partitions_per_insert_block": 0}  # a partition is a month
            await upgrade.pool.execute(_ACTIVATE.format(**tier), settings=settings)
