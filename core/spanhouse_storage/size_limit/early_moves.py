"""With cold storage, the size limit moves spans and logs there before their time, instead of deleting them."""

from collections.abc import Sequence

from spanhouse_storage.config import ColdStorage
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.retention.cold_storage import COLD_TABLES
from spanhouse_storage.sql import literal
from spanhouse_storage.usage import Partition


def select_oldest(partitions: Sequence[Partition], size: int) -> list[Partition]:
    """Return the oldest partitions that can move, until they have `size` local bytes."""
    selected = []
    for partition in sorted(partitions, key=lambda partition: partition.id):
        if size > 0 and partition.table in COLD_TABLES and partition.local_bytes:
            selected.append(partition)
            size -= partition.local_bytes
    return selected


async def move_partition(pool: QueryPool, partition: Partition, cold: ColdStorage) -> None:
    """Move the parts that exist now. On a cluster, this would reach only one server."""
    source = f"{partition.table} MOVE PARTITION ID {literal(partition.id)}"
    await pool.execute(f"ALTER TABLE {source} TO VOLUME {literal(cold.volume)}")
