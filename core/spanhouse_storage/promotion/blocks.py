"""Reading a table of the embedded engine in blocks, and inserting these into the target.

A block has all rows in a range of the sorting key. Merges only combine rows with equal keys, so they never move a row
from one block to another.
"""

# ruff: noqa: S608 - only names and literals from ClickHouse are inserted into statements

from collections.abc import Sequence
from dataclasses import dataclass

from spanhouse_storage.cluster.layout import without_views
from spanhouse_storage.cluster.placement import placement_of, sharding_key
from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.config import MIB
from spanhouse_storage.engine.client_settings import LOAD_SETTINGS
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import StoreError, is_out_of_memory
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.plan import Step
from spanhouse_storage.promotion.tables import Key, Table, key_literal
from spanhouse_storage.tables import Placement

BLOCK_BYTES = 16 * MIB
"""The usual size. A block may be twice as large, as the inserts of collectors."""
FIRST_ROWS, _MAX_ROWS = 20_000, 1_000_000

WITHIN_PARTITIONS: Settings = {"do_not_merge_across_partitions_select_final": 1}

# Sorting in memory returns a single block of ClickHouse. So the insert is atomic, and its token has only one form.
_READ_SETTINGS: Settings = {
    **WITHIN_PARTITIONS,
    "optimize_read_in_order": 0,
    "max_block_size": 16 * _MAX_ROWS,
    "prefer_external_sort_block_bytes": 0,
    "max_bytes_before_external_sort": 0,
    "max_bytes_ratio_before_external_sort": 0,
}
# FINAL combines rows before the condition selects them, and keeps the states of a whole block in memory.
_SMALL_BLOCKS = "SETTINGS max_block_size = 8192"
# Only the Distributed table knows how many shards there were at the time of a window.
_PLACED_BY_TARGET = (Placement.EVERYWHERE, Placement.WINDOW)
_INSERT_SETTINGS: Settings = {**LOAD_SETTINGS, "max_partitions_per_insert_block": 0}


@dataclass(frozen=True, slots=True)
class Block:
    """Rows of one table that are copied together.

    parts: for each shard, its rows in the format `Native`.
    last: the greatest key, or None at the end of the rows.
    rows: their approximate number, unless this is the last block.
    """

    table: str
    parts: Sequence[bytes]
    last: Key | None
    rows: int


class BlockReader:
    """Reads the rows of a step. It adapts the number of rows in a block to their size."""

    def __init__(self, source: QueryPool, table: Table, step: Step, shards: int) -> None:
        self._source = source
        self._table = table
        self._step = step
        self._rows = FIRST_ROWS
        self._shard_conditions = ["true"]
        if shards > 1 and placement_of(table.name) not in _PLACED_BY_TARGET:
            key, is_shared = sharding_key(table.name, shards), step.rule.to_every_shard
            self._shard_conditions = ["true" if is_shared else f"{key} = {number}" for number in range(shards)]

    async def read(self, after: Key | None) -> Block:
        """Return the block that follows a key, or the first one."""
        while True:
            try:
                block = await self._read(after)
            except StoreError as error:
                if self._rows == 1 or not is_out_of_memory(error):
                    raise
                self._rows = max(1, self._rows // 4)
                continue
            size, rows = sum(map(len, block.parts)), self._rows
            self._rows = max(1, min(rows * BLOCK_BYTES // max(1, size), 4 * rows, _MAX_ROWS))
            if size <= 2 * BLOCK_BYTES or rows == 1:
                return block

    async def _read(self, after: Key | None) -> Block:
        table = self._table
        condition = self._step.condition + ("" if after is None else f" AND {table.after(after)}")
        last = await self._find_last(condition) if self._step.rows > self._rows else None
        if last is not None:
            condition += f" AND {table.up_to(last)}"
        parts = []
        for of_shard in self._shard_conditions:
            rows = f"SELECT * FROM {table.merged} WHERE {condition} AND {of_shard} {_SMALL_BLOCKS}"
            sql = f"SELECT * FROM ({rows}) ORDER BY {', '.join(table.key)}"
            parts.append(await self._source.raw(sql, output="Native", settings=_READ_SETTINGS))
        return Block(table.name, parts, last, self._rows)

    async def _find_last(self, condition: str) -> Key | None:
        key = self._table.key
        names = ", ".join(f"{column} AS key_{number}" for number, column in enumerate(key))
        values = ", ".join(f"[hex(toString(key_{number})), toTypeName(key_{number})]" for number in range(len(key)))
        row = f"SELECT {names} FROM {self._table.name} WHERE {condition} ORDER BY {', '.join(key)} LIMIT 1"
        rows = (await self._source.rows(f"SELECT [{values}] AS key FROM ({row} OFFSET {self._rows - 1})")).rows
        return [key_literal(*value) for value in rows[0]["key"]] if rows else None


async def insert_block(target: QueryPool, block: Block, token: str, shards: Sequence[Shard]) -> None:
    """Insert a block shard by shard. A repetition with the same token only adds what is missing."""
    settings = {**_INSERT_SETTINGS, **without_views(target.layout, block.table)}
    for shard, part in zip(shards, block.parts, strict=False):
        if part:
            of_shard = shard.insert_settings if target.layout.is_cluster else {}
            if placement_of(block.table) in _PLACED_BY_TARGET:
                of_shard.pop("insert_shard_id", None)
            await target.insert(block.table, (), part, token=token, settings=settings | of_shard)
