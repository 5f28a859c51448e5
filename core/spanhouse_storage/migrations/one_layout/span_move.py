"""Moving of spans from one table into another, day by day. Methods raise StoreError.

The spans of a day are counted by WAL segment in both tables. Suppose that the source has 50 spans of segment A and 70
of B, and the target has 50 of A. Then B is copied. A batch of segments is one block, which is stored completely or not
at all, so after a kill each segment is either there or missing. Spans stay on their shard, where other tables count
them.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

from spanhouse_storage.engine.client_settings import SPAN_LOAD_SETTINGS
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import DiskFull, QueryTooLarge, StoreError, is_out_of_memory
from spanhouse_storage.migrations.preconditions import require_space, require_visible_rows
from spanhouse_storage.migrations.progress import Progress
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.sql import literal, settings_clause

_BATCH_SPANS, _BATCH_SEGMENTS = 50_000, 1000
_MOVE_SECONDS, _POLL_SECONDS = 1800, 5
_DAYS = "SELECT _partition_id AS day, count() AS spans FROM {table} GROUP BY day {settings}"
_MISSING_SEGMENTS = """
SELECT shard, segment, sumIf(spans, is_source) AS count
FROM (
    SELECT {shard} AS shard, toUnixTimestamp64Nano({arrived}) AS segment, count() AS spans, true AS is_source
    FROM {source} WHERE {condition} GROUP BY shard, segment
    UNION ALL
    SELECT {shard} AS shard, toUnixTimestamp64Nano(arrived) AS segment, count() AS spans, false AS is_source
    FROM {target} WHERE {condition} GROUP BY shard, segment
)
GROUP BY shard, segment HAVING min(is_source) {settings}
"""


class Segment(NamedTuple):
    """The spans that a segment has in a day. arrived: in unix nanoseconds."""

    shard: int
    arrived: int
    spans: int


@dataclass(frozen=True, slots=True)
class Source:
    """A table with spans.

    arrived: SQL for the segment of a row.
    select: gets the condition for some rows and their segments, and returns the query of `columns` for them.
    settings: for each statement that reads the table.
    after_day: gets the id of a day when the target has all its spans.
    """

    table: str
    arrived: str
    columns: Sequence[str]
    select: Callable[[str, Sequence[Segment]], str]
    settings: Settings
    after_day: Callable[[str], Awaitable[None]] | None = None


async def check_move(upgrade: Upgrade, table: str) -> None:
    # A `Replicated` database does not pass DROP PARTITION on to the other shards, so a cluster keeps all days.
    await require_space(
        upgrade, table, lambda days: max(days) + (sum(days) if upgrade.layout.is_cluster else max(days))
    )
    if not upgrade.store.is_embedded:
        await require_visible_rows(upgrade, table)


class SpanMove:
    def __init__(self, upgrade: Upgrade, source: Source, target: str) -> None:
        self._upgrade, self._source, self._target = upgrade, source, target
        self._settings = settings_clause(source.settings)
        self._batch_spans = _BATCH_SPANS

    async def run(self, step: str) -> None:
        """Give the target all spans of the source, which the caller may then drop. step: its name in reports."""
        upgrade, source = self._upgrade, self._source
        await upgrade.wait_for_replicas(source.table)
        days = await upgrade.rows(_DAYS.format(table=upgrade.all_rows(source.table), settings=self._settings))
        progress = Progress(step, sum(day["spans"] for day in days), upgrade.report)
        for day in sorted(days, key=lambda day: day["day"]):
            await self._move_day(day["day"], day["spans"], progress)

    async def _move_day(self, day: str, spans: int, progress: Progress) -> None:
        upgrade, source = self._upgrade, self._source
        missing = await self._find_missing(day)
        progress.advance(spans - sum(segment.spans for segment in missing))
        if missing:
            await self._wait_for_space()
        for batch in self._batches(missing):
            await self._insert(day, batch)
            progress.advance(sum(segment.spans for segment in batch))
        if missing and await self._find_missing(day):
            raise StoreError(
                f"{self._target} still lacks spans of the day {day} from {source.table}; run the migration again"
            )
        if source.after_day:
            await source.after_day(day)
        if not upgrade.layout.is_cluster:
            drop = f"DROP PARTITION ID {literal(day)} SETTINGS max_partition_size_to_drop = 0"
            await upgrade.change_local(f"ALTER TABLE {upgrade.local(source.table)} {drop}")

    async def _find_missing(self, day: str) -> list[Segment]:
        """Return the segments that only the source has. Expired spans, which may vanish, do not count."""
        upgrade, source = self._upgrade, self._source
        await upgrade.wait_for_replicas(self._target)
        condition = f"_partition_id = {literal(day)}"
        if (target := await upgrade.read_definition(self._target)) and target.ttl.expiry:
            condition += f" AND {target.ttl.expiry} > now()"
        sql = _MISSING_SEGMENTS.format(
            shard=upgrade.shard,
            arrived=source.arrived,
            source=upgrade.all_rows(source.table),
            target=upgrade.all_rows(self._target),
            condition=condition,
            settings=self._settings,
        )
        return sorted(Segment(row["shard"], row["segment"], row["count"]) for row in await upgrade.rows(sql))

    async def _wait_for_space(self) -> None:
        """Require room for a day. If copied days are on their way to cold storage, wait for them."""
        upgrade = self._upgrade
        target = await upgrade.read_definition(self._target)
        for _ in range(_MOVE_SECONDS // _POLL_SECONDS if target and target.ttl.moves else 0):
            try:
                return await require_space(upgrade, self._target, max)
            except DiskFull:
                upgrade.report("waiting until copied days have moved to the cold storage")
                await asyncio.sleep(_POLL_SECONDS)
        return await require_space(upgrade, self._source.table, max)

    def _batches(self, segments: Sequence[Segment]) -> Iterator[list[Segment]]:
        for _, segments_of_shard in groupby(segments, key=lambda segment: segment.shard):
            batch: list[Segment] = []
            spans = 0
            for segment in segments_of_shard:
                if batch and (spans + segment.spans > self._batch_spans or len(batch) == _BATCH_SEGMENTS):
                    yield batch
                    batch, spans = [], 0
                batch.append(segment)
                spans += segment.spans
            yield batch

    async def _insert(self, day: str, batch: Sequence[Segment]) -> None:
        """Copy a batch. If its spans are too large for the memory, halve this batch and all later ones."""
        upgrade, source = self._upgrade, self._source
        shard, arrivals = batch[0].shard, [segment.arrived for segment in batch]
        condition = (
            f"_partition_id = {literal(day)} AND {upgrade.shard} = {shard} "
            f"AND toUnixTimestamp64Nano({source.arrived}) IN {arrivals}"
        )
        select, settings = source.select(condition, batch), {**SPAN_LOAD_SETTINGS, **source.settings}
        try:
            await upgrade.insert(self._target, ", ".join(source.columns), select, shard, settings)
        except StoreError as error:
            if len(batch) == 1 or not (isinstance(error, QueryTooLarge) or is_out_of_memory(error)):
                raise
            self._batch_spans = sum(segment.spans for segment in batch) // 2
            for smaller_batch in self._batches(batch):
                await self._insert(day, smaller_batch)


def instant(nanoseconds: int) -> str:
    return f"fromUnixTimestamp64Nano({nanoseconds}, 'UTC')"
