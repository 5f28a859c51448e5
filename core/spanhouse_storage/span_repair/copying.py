"""Copying of spans between the two tables of a server, in passes that can be interrupted and repeated.

A pass counts the spans of each WAL segment in both tables, for one day after the other. Suppose that the source has 50
spans of segment A and 70 of B, and the target has 50 of A. Then B is copied. If the target had 20 of B, because
somebody has deleted from the source or a statement was cut short, the day is deleted from the target and copied again.
Spans stay on their shard, because other tables count them there.
"""

# ruff: noqa: S608 - only constants, numbers and quoted names are inserted into statements

import logging
import uuid
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

from spanhouse_storage.client_settings import LOAD_SETTINGS, SPAN_LOAD_SETTINGS
from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.errors import QueryTooLarge, StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_row, select_rows
from spanhouse_storage.span_key import COPY, TABLE
from spanhouse_storage.span_repair.definitions import local_name, on_all_servers
from spanhouse_storage.sql import literal

logger = logging.getLogger(__name__)

# A batch is one block, so it is stored completely or not at all.
_BATCH_SPANS, _BATCH_SEGMENTS = 100_000, 1000
_REPLICA_SECONDS = 120.0
# Inserts, deletions and expiry change these numbers, but merges do not.
_VERSIONS = """
SELECT partition_id AS id, table, sum(rows) AS total, max(data_version) AS mutation, max(max_block_number) AS block
FROM system.parts WHERE database = {database} AND table IN ({source}, {target}) AND active GROUP BY id, table
"""
_COUNTS = """
SELECT {shard} AS shard, toUnixTimestamp64Nano(arrived) AS segment, count() AS spans, {is_source} AS is_source
FROM {table} WHERE {condition} GROUP BY shard, segment
"""
_DIFFERENCES = """
SELECT shard, segment, sumIf(spans, is_source) AS in_source, sumIf(spans, NOT is_source) AS in_target
FROM ({source} UNION ALL {target}) GROUP BY shard, segment HAVING in_source != in_target ORDER BY shard, segment
"""


class _Difference(NamedTuple):
    """The spans that a segment has in a day. shard: counted from 1. segment: its `arrived`, in unix nanoseconds."""

    shard: int
    segment: int
    in_source: int
    in_target: int


class _Batch(NamedTuple):
    """Some segments of a shard, in ascending order."""

    shard: int
    segments: list[_Difference]


class SpanCopy:
    """Methods raise StoreError.

    expiry: SQL for the time at which a span expires, or empty. Both tables lose such spans at their own pace.
    """

    def __init__(self, pool: QueryPool, layout: Layout, expiry: str) -> None:
        self._pool = pool
        self._layout = layout
        self._expiry = expiry
        self._shard = "_shard_num" if layout.is_cluster else "toUInt32(1)"
        self._batch_spans = _BATCH_SPANS
        self._equal_versions: dict[str, list[tuple[int, ...]]] = {}

    async def update_copy(self, before_change: Callable[[], Awaitable[None]]) -> None:
        """Make the copy equal to the table, apart from the spans that arrive meanwhile.

        before_change: is awaited before each statement that writes, and raises if the work must end.
        """
        days = sorted((await self._find_changed_days(TABLE, COPY)).items())
        for number, (day, version) in enumerate(days, 1):
            condition, differences = await self._compare(day, TABLE, COPY)
            if any(difference.in_target for difference in differences):
                await before_change()
                await self._delete_from_copy(day)
                condition, differences = await self._compare(day, TABLE, COPY)
            if any(difference.in_target for difference in differences):
                raise StoreUnavailable(f"a server has not yet deleted the day {day} from {COPY}")
            if not differences:
                self._equal_versions[day] = version
                continue
            spans = sum(difference.in_source for difference in differences)
            message = "repairing the stored spans: copying day %d of %d (%s), %s spans"
            logger.info(message, number, len(days), day, f"{spans:,}")
            for batch in self._batches(differences):
                await before_change()
                await self._insert(TABLE, COPY, condition, batch)

    async def complete_table(self) -> bool:
        """After the exchange, add the segments that only the former table has. Return whether there were none.

        The table is in use now, so nothing may be deleted from it. A segment of which it has some spans is complete,
        because batches are atomic, and has lost the others to a TTL rule.
        """
        is_complete = True
        for day, version in sorted((await self._find_changed_days(COPY, TABLE)).items(), reverse=True):
            condition, differences = await self._compare(day, COPY, TABLE)
            missing = [difference for difference in differences if not difference.in_target]
            for batch in self._batches(missing):
                await self._insert(COPY, TABLE, condition, batch)
            if missing:
                is_complete = False
            else:
                self._equal_versions[day] = version
        return is_complete

    async def _find_changed_days(self, source: str, target: str) -> dict[str, list[tuple[int, ...]]]:
        """Return the days of both tables with their version in the source, unless they were equal at this version."""
        await self._wait_for_replicas(source)
        names = {"database": self._layout.shard_database, "source": source, "target": target}
        sql = _VERSIONS.format(**{key: literal(name) for key, name in names.items()})
        versions: dict[str, list[tuple[int, ...]]] = defaultdict(list)
        for row in await select_rows(self._pool, on_all_servers(self._layout, sql)):
            of_source = [(row["total"], row["mutation"], row["block"])] if row["table"] == source else []
            versions[row["id"]] = sorted([*versions[row["id"]], *of_source])
        return {day: version for day, version in versions.items() if version != self._equal_versions.get(day)}

    async def _compare(self, day: str, source: str, target: str) -> tuple[str, list[_Difference]]:
        """Return the condition for the spans of a day, and the segments of which the tables have different numbers."""
        await self._wait_for_replicas(target)
        condition = f"_partition_id = {literal(day)}"
        if self._expiry:
            now = (await select_row(self._pool, "SELECT toUnixTimestamp(now()) AS now"))["now"]
            condition += f" AND {self._expiry} > toDateTime({now})"
        counts = {
            side: _COUNTS.format(
                shard=self._shard, table=self._rows(table), condition=condition, is_source=int(table == source)
            )
            for side, table in (("source", source), ("target", target))
        }
        rows = await select_rows(self._pool, _DIFFERENCES.format(**counts))
        return condition, sorted(_Difference(**row) for row in rows)

    async def _insert(self, source: str, target: str, condition: str, batch: _Batch) -> None:
        """Copy a batch. If its spans are too large for the memory, halve this batch and all later ones."""
        try:
            await self._insert_block(source, target, condition, batch)
        except QueryTooLarge:
            if len(batch.segments) == 1:
                raise
            self._batch_spans = sum(difference.in_source for difference in batch.segments) // 2
            for smaller_batch in self._batches(batch.segments):
                await self._insert(source, target, condition, smaller_batch)

    async def _insert_block(self, source: str, target: str, condition: str, batch: _Batch) -> None:
        segments = [difference.segment for difference in batch.segments]
        first, last = (f"fromUnixTimestamp64Nano({segments[index]}, 'UTC')" for index in (0, -1))
        in_range = f"{self._shard} = {batch.shard} AND arrived BETWEEN {first} AND {last}"  # for the index `segments`
        in_batch = f"{in_range} AND toUnixTimestamp64Nano(arrived) IN {segments}"
        destination = self._rows(target)
        settings = {**LOAD_SETTINGS, **SPAN_LOAD_SETTINGS, "insert_deduplication_token": uuid.uuid4().hex}
        if self._layout.is_cluster:
            destination = f"FUNCTION {destination}"
            settings |= {"insert_shard_id": batch.shard, "parallel_distributed_insert_select": 0}
        rows = f"SELECT * FROM {self._rows(source)} WHERE {condition} AND {in_batch}"
        await self._pool.execute(f"INSERT INTO {destination} {rows}", settings=settings)

    async def _delete_from_copy(self, day: str) -> None:
        # A `Replicated` database would not pass DROP PARTITION on to the other shards.
        table = local_name(self._layout, COPY)
        await self._pool.execute(f"ALTER TABLE {table} DELETE IN PARTITION ID {literal(day)} WHERE true")

    async def _wait_for_replicas(self, table: str) -> None:
        if self._layout.is_cluster and not await self._pool.wait_for_replicas(table, _REPLICA_SECONDS):
            raise StoreUnavailable(f"a replica of the table {table} lags; see `system.replication_queue`")

    def _rows(self, table: str) -> str:
        database = literal(self._layout.shard_database)
        if self._layout.is_cluster:
            return f"cluster({database}, {database}, {literal(table)})"
        return local_name(self._layout, table)

    def _batches(self, missing: Sequence[_Difference]) -> Iterator[_Batch]:
        for shard, differences in groupby(missing, key=lambda difference: difference.shard):
            segments: list[_Difference] = []
            spans = 0
            for difference in differences:
                if segments and (spans + difference.in_source > self._batch_spans or len(segments) == _BATCH_SEGMENTS):
                    yield _Batch(shard, segments)
                    segments, spans = [], 0
                segments.append(difference)
                spans += difference.in_source
            yield _Batch(shard, segments)
