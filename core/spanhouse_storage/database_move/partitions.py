"""Moving each partition of the old database exactly once, with hard links instead of copies.

A partition is linked into a staging table, recorded, and then moved to its table. Before the record, linking it again
replaces the staged parts. After the record, it is only linked again if the new table turns out to lack its rows.
The records and staging tables are in the old database, so they exist as long as the rows that could be doubled.
"""

# ruff: noqa: S608 - only quoted names are inserted into statements

import re
import secrets
from collections.abc import Callable
from dataclasses import dataclass

from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.errors import StoreError
from spanhouse_storage.schema_changes import change_schema
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.store import Store
from spanhouse_storage.tables import HISTORY, History

STAGING_PREFIX = "staged_"
_WHOLE_TABLE = ""
_ATTEMPTS = 5
_SAMPLED_KEYS = 10_000

# target: id of the new table, so that a database that was created again gets everything again.
# block: the highest block number of the old partition, which only inserts increase.
_RECORDS = """
CREATE TABLE IF NOT EXISTS {old}.promoted (target UUID, table String, partition String, block Int64)
ENGINE = MergeTree ORDER BY target SETTINGS fsync_after_insert = 1, fsync_part_directory = 1
"""
_RECORD = """
INSERT INTO {old:Identifier}.promoted SELECT {target:UUID}, {table:String}, {partition:String}, {block:Int64}
"""
_RECORDED = "SELECT partition, block FROM {old:Identifier}.promoted WHERE target = {target:UUID}"
# The subquery fails on any other server, which would seem to have nothing to move.
_PARTS = """
SELECT partition_id, sum(rows) AS total, max(max_block_number) AS block FROM system.parts
WHERE database = {old:String} AND table = {table:String} AND active AND rows > 0
    AND (SELECT count() FROM {old:Identifier}.schema_migrations) > 0
GROUP BY partition_id ORDER BY partition_id DESC
"""
_TABLE = """
SELECT toString(uuid) AS id, engine_full AS engine, sorting_key FROM system.tables
WHERE database = {database:String} AND name = {table:String}
"""
_PART_HASHES = """
SELECT hash_of_all_files AS hash FROM system.parts
WHERE database = {database:String} AND table = {table:String} AND partition_id = {partition:String}
    AND (active OR {with_merged:Bool})
"""
_COMPUTED_COLUMNS = """
SELECT name FROM system.columns
WHERE database = {old:String} AND table = {table:String} AND default_kind = 'DEFAULT'
    AND name IN (
        SELECT name FROM system.columns WHERE database = {new:String} AND table = {table:String} AND default_kind = '')
    AND name NOT IN (
        SELECT column FROM system.parts_columns WHERE database = {old:String} AND table = {table:String} AND active
        GROUP BY column HAVING count() = (
            SELECT count() FROM system.parts WHERE database = {old:String} AND table = {table:String} AND active))
"""
_HAS_RETENTION = "SELECT 1 FROM leases WHERE name = 'retention' LIMIT 1"
_TTL = re.compile(r" TTL (.*?)(?= SETTINGS )")
_REPLICA = re.compile(r"(?<=MergeTree\()'[^']*', '[^']*'")


@dataclass(frozen=True, slots=True)
class _Partition:
    rows: int
    block: int


def create_records(store: Store, old: str) -> None:
    store.command(_RECORDS.format(old=identifier(old)))


class TableMove:
    """Moves one table. Methods raise StoreError. before_step: is called before each partition.

    rows: the number in the old table.
    """

    def __init__(self, store: Store, old: str, table: str, before_step: Callable[[], None]) -> None:
        self.table = table
        self.source = f"{identifier(old)}.{table}"
        self._store = store
        self._old = old
        self._before_step = before_step
        self._database = store.layout.shard_database if is_sharded(table) else store.layout.database
        self._target = f"{identifier(self._database)}.{table}"
        self._staging_name = STAGING_PREFIX + table
        self._staging = f"{identifier(old)}.{self._staging_name}"
        (target,) = store.rows(_TABLE, {"database": self._database, "table": table})
        self._key = {"old": old, "target": target["id"]}
        self._is_replicated = target["engine"].startswith("Replicated")
        self._sorting_key = target["sorting_key"]
        self._history = HISTORY.get(table, History())
        merges_rows = not target["engine"].removeprefix("Replicated").startswith("MergeTree")
        self._is_idempotent = merges_rows and not self._history.measure.startswith("sum(")
        partitions = self._partitions(table).values()
        self.rows = sum(partition.rows for partition in partitions)
        self._last_block = max((partition.block for partition in partitions), default=0)

    @property
    def is_done(self) -> bool:
        return _WHOLE_TABLE in self._records()

    def mark_done(self) -> None:
        self._record(_WHOLE_TABLE, self._last_block)

    def link(self) -> None:
        """Give the old table's parts to the new table on this server, the newest partition first."""
        if partitions := self._partitions(self.table):
            self._write_computed_columns()
            self._adopt_ttl()
            self._create_staging_table()
            records = self._records()
            for name, partition in partitions.items():
                self._before_step()
                if name not in records:
                    self._record(name, self._stage(name).block)
                elif self._is_idempotent or not self._was_moved(name, partition):
                    self._stage(name)  # a crash may have lost the links
                else:
                    continue
                self._store.command(
                    f"ALTER TABLE {self._staging} MOVE PARTITION ID {literal(name)} TO TABLE {self._target}"
                )
            self._apply_ttl()
        self._store.command(f"DROP TABLE IF EXISTS {self._staging} SYNC")

    def copy(self) -> None:
        """Insert the rows through the Distributed table instead. Repeated rows must replace each other."""
        records = self._records()
        for name, partition in self._partitions(self.table).items():
            if name not in records:
                self._before_step()
                rows = f"SELECT * FROM {self.source} WHERE _partition_id = {literal(name)}"
                self._store.command(f"INSERT INTO {self.table} {rows}")
                self._record(name, partition.block)

    def has_newer_rows(self) -> bool:
        """Return whether the old table got rows after they would have been moved."""
        partitions = self._partitions(self.table)
        records = self._records() if partitions else {}
        last_block = records.get(_WHOLE_TABLE, self._last_block)
        return any(partition.block > records.get(name, last_block) for name, partition in partitions.items())

    def _stage(self, name: str) -> _Partition:
        """Link a partition into the staging table. If a merge changes the number of rows meanwhile, do it again."""
        for _ in range(_ATTEMPTS):
            partition = self._partitions(self.table).get(name, _Partition(0, 0))
            # A replicated table would apply deduplication to ATTACH, and skip parts that it has seen before.
            self._store.command(
                f"ALTER TABLE {self._staging} REPLACE PARTITION ID {literal(name)} FROM {self.source}"
                if partition.rows
                else f"ALTER TABLE {self._staging} DROP PARTITION ID {literal(name)}"
            )
            staged = self._partitions(self._staging_name).get(name, _Partition(0, 0)).rows
            if staged == partition.rows:
                return partition
        raise StoreError(f"the partition {name} of {self.source} has {partition.rows} rows, but its link has {staged}")

    def _was_moved(self, name: str, partition: _Partition) -> bool:
        """Return whether an earlier run has moved a recorded partition. Rows show it, because they outlast merges.

        Suppose that the old `red_1h` has 50, 40 and 10 spans in three hours. If the new one has 50, 40 and 17, they
        were moved; with 0, 0 and 17 they were not. The last hour proves nothing, because it has new data.
        """
        self._sync_replicas()
        # The majority decides: a deletion may have removed some rows, and a repeated segment may have brought some.
        if self._history.insert == "arrived":
            return 2 * self._count_moved_rows(name) > partition.rows
        old, new = self._measure_keys(name)
        missing = sum(amount for key, amount in old.items() if new.get(key, 0) < amount)
        equal = sum(amount for key, amount in old.items() if new.get(key, 0) == amount)
        if 2 * missing > sum(old.values()):
            return False
        return equal > missing or self._has_staged_parts(name)

    def _count_moved_rows(self, name: str) -> int:
        """Count the new table's rows from the segments of an old partition."""
        condition = f"_partition_id = {literal(name)}"
        is_old = f"arrived IN (SELECT arrived FROM {self.source} WHERE {condition})"
        (row,) = self._store.rows(f"SELECT count() AS total FROM {self._target} WHERE {condition} AND {is_old}")
        return int(row["total"])

    def _measure_keys(self, name: str) -> tuple[dict[int, int], dict[int, int]]:
        """Return the amounts in the old and the new table, for a sample of the keys of an old partition."""
        key, condition = f"cityHash64({self._sorting_key})", f"_partition_id = {literal(name)}"
        (row,) = self._store.rows(f"SELECT uniq({key}) AS total FROM {self.source} WHERE {condition}")
        condition += f" AND modulo({key}, {row['total'] // _SAMPLED_KEYS + 1}) = 0"
        condition += f" AND {key} IN (SELECT {key} FROM {self.source} WHERE {condition})"

        def measure(table: str) -> dict[int, int]:
            columns = f"{key} AS key_hash, {self._history.measure} AS amount"
            rows = self._store.rows(f"SELECT {columns} FROM {table} WHERE {condition} GROUP BY key_hash")
            return {row["key_hash"]: row["amount"] for row in rows}

        return measure(self.source), measure(self._target)

    def _sync_replicas(self) -> None:
        if self._is_replicated:
            for table in (self._staging, self._target):
                self._store.command(f"SYSTEM SYNC REPLICA {table} LIGHTWEIGHT")

    def _has_staged_parts(self, name: str) -> bool:
        """Return whether the new table has all parts that are still staged.

        A replicated table gets the parts before the staging table drops them, and the server may crash in between.
        """
        staged = self._part_hashes(self._old, self._staging_name, name, with_merged=False)
        return staged <= self._part_hashes(self._database, self.table, name, with_merged=True)

    def _part_hashes(self, database: str, table: str, partition: str, *, with_merged: bool) -> set[str]:
        parameters = {"database": database, "table": table, "partition": partition, "with_merged": with_merged}
        return {row["hash"] for row in self._store.rows(_PART_HASHES, parameters)}

    def _create_staging_table(self) -> None:
        """Create a table like the new one, but without other replicas, and in which parts never change."""
        engine = _TTL.sub("", self._engine(self._database))
        engine = _REPLICA.sub(f"'/clickhouse/staging/{secrets.token_hex(8)}', 'only'", engine)
        no_merges = "max_bytes_to_merge_at_max_space_in_pool = 0"
        self._store.command(
            f"CREATE TABLE IF NOT EXISTS {self._staging} AS {self._target} ENGINE = {engine}, {no_merges}"
        )

    def _write_computed_columns(self) -> None:
        """Store the values that parts only get from a default of the old table, which the new one does not have."""
        rows = self._store.rows(_COMPUTED_COLUMNS, {"old": self._old, "new": self._database, "table": self.table})
        if changes := ", ".join(f"{identifier(row['name'])} = {identifier(row['name'])}" for row in rows):
            self._store.command(f"ALTER TABLE {self.source} UPDATE {changes} WHERE true SETTINGS mutations_sync = 1")

    def _adopt_ttl(self) -> None:
        """Set the old retention if no collector has set one. Otherwise the first one would have all parts read."""
        if (ttl := self._ttl(self._old)) and not self._ttl(self._database) and not self._store.rows(_HAS_RETENTION):
            change_schema(self._store, f"ALTER TABLE {self._target} MODIFY TTL {ttl}")

    def _apply_ttl(self) -> None:
        """Replace the times at which the parts expire, if the retention has changed."""
        if self._ttl(self._database) not in ("", self._ttl(self._old)):
            change_schema(self._store, f"ALTER TABLE {self._target} MATERIALIZE TTL")

    def _ttl(self, database: str) -> str:
        match = _TTL.search(self._engine(database))
        return match[1] if match else ""

    def _engine(self, database: str) -> str:
        return str(self._store.rows(_TABLE, {"database": database, "table": self.table})[0]["engine"])

    def _partitions(self, table: str) -> dict[str, _Partition]:
        rows = self._store.rows(_PARTS, {"old": self._old, "table": table})
        return {row["partition_id"]: _Partition(row["total"], row["block"]) for row in rows}

    def _records(self) -> dict[str, int]:
        return {row["partition"]: row["block"] for row in self._store.rows(_RECORDED, self._key)}

    def _record(self, partition: str, block: int) -> None:
        self._store.command(_RECORD, {**self._key, "table": self.table, "partition": partition, "block": block})
