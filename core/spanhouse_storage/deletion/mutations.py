"""Statements that delete and change the rows of one tenant.

ClickHouse keeps the text of a mutation in a file or in Keeper, but a filter often contains the very data to be deleted.
So a query finds the rows, and the mutation names only their hashes and their partition. Such a mutation also needs no
subquery, which replicated tables refuse.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.deletion.selection import Selection
from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows
from spanhouse_storage.sql import literal

LIMITS = QueryLimits(seconds=3600, threads=1)
OF_TENANT = "tenant = {tenant:String}"
BATCH_SIZE = 100_000
_CLUSTER_BATCH_SIZE = 20_000  # a node of Keeper holds 1 MiB
_REPLICA_SECONDS = 600.0


class Mutations:
    """Methods return when their change is visible, and raise StoreError. Queries get the selection's parameters.

    key: SQL for the values that identify the rows of a condition among the others of the tenant.
    """

    def __init__(self, pool: QueryPool, selection: Selection) -> None:
        self.pool = pool
        self.selection = selection
        self.batch_size = _CLUSTER_BATCH_SIZE if pool.layout.is_cluster else BATCH_SIZE
        self._of_tenant = f"tenant = {literal(selection.tenant)}"

    async def select(self, sql: str, **parameters: Any) -> list[dict[str, Any]]:
        values = {**self.selection.parameters, "tenant": self.selection.tenant, **parameters}
        return await select_rows(self.pool, sql, {name: value for name, value in values.items() if f"{{{name}:" in sql})

    async def count(self, table: str, condition: str, measure: str = "count()") -> int:
        (row,) = await self.select(f"SELECT {measure} AS total FROM {table} WHERE {OF_TENANT} AND ({condition})")
        return int(row["total"])

    async def delete(self, table: str, condition: str, key: str) -> None:
        for partition, hashes in await self.find(table, condition, key):
            await self.delete_in(table, partition, f"sipHash64({key}) IN {hashes}")

    async def update(self, table: str, change: str, condition: str, key: str) -> None:
        for partition, hashes in await self.find(table, condition, key):
            await self.update_in(table, partition, change, f"sipHash64({key}) IN {hashes}")

    async def find(self, source: str, condition: str, key: str) -> list[tuple[str, list[int]]]:
        """Return the hashes of the keys in batches, each with its partition."""
        columns = f"_partition_id AS partition, sipHash64({key}) AS key_hash"
        partitions = defaultdict(list)
        for row in await self.select(f"SELECT DISTINCT {columns} FROM {source} WHERE {OF_TENANT} AND ({condition})"):
            partitions[row["partition"]].append(row["key_hash"])
        return [(partition, batch) for partition, hashes in partitions.items() for batch in self.batches(hashes)]

    def batches[T](self, values: Sequence[T]) -> Iterator[list[T]]:
        return (list(values[start : start + self.batch_size]) for start in range(0, len(values), self.batch_size))

    async def delete_in(self, table: str, partition: str, condition: str) -> None:
        """Hide rows behind a mask, which is fast. `rewrite` removes them from the files."""
        await self._run("DELETE FROM", table, f"{_in(partition)} WHERE {self._of_tenant} AND {condition}")

    async def update_in(self, table: str, partition: str, change: str, condition: str) -> None:
        where = f"WHERE {self._of_tenant} AND {condition}"
        await self._run("ALTER TABLE", table, f"UPDATE {change} {_in(partition)} {where}")

    async def rewrite(self, table: str, partition: str) -> None:
        await self._run("ALTER TABLE", table, f"APPLY DELETED MASK {_in(partition)}")

    async def restore_projection(self, table: str, projection: str) -> None:
        await self._run("ALTER TABLE", table, f"MATERIALIZE PROJECTION {projection}")

    async def wait_for_replicas(self, table: str) -> None:
        if not await self.pool.wait_for_replicas(table, _REPLICA_SECONDS):
            raise StoreUnavailable(f"a replica of the table {table} lags; see `system.replication_queue`")

    async def _run(self, verb: str, table: str, rest: str) -> None:
        await self.pool.execute(f"{verb} {self.pool.layout.local_table(table)} {rest}")
        await self.wait_for_replicas(table)


def _in(partition: str) -> str:
    return f"IN PARTITION ID {literal(partition)}"
