"""Size, growth and age of each kind of data, from ClickHouse's catalogue of parts."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from spanhouse_runtime.units import DAY_S, MINUTE_S

from spanhouse_storage.cluster.sizes import partitions_sql
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.tables import HISTORY, TTLS

KINDS = ("spans", "logs", "important", "metrics", "rollups", "other")


@dataclass(frozen=True, slots=True)
class Partition:
    """The active parts of a partition. cold_bytes: those of `bytes` that are in cold storage.

    oldest: unix seconds, or 0 if ClickHouse does not record it. recent_bytes: of rows of the last 24 hours.
    """

    table: str
    id: str
    rows: int
    bytes: int
    oldest: int
    recent_bytes: float
    cold_bytes: int = 0

    @property
    def local_bytes(self) -> int:
        return self.bytes - self.cold_bytes


@dataclass(frozen=True, slots=True)
class Usage:
    """The disk space that one kind of data takes.

    bytes: without `cold_bytes`.
    bytes_per_day: what new data adds, before any is deleted.
    oldest: unix seconds.
    """

    bytes: int
    bytes_per_day: int | None = None
    oldest: int | None = None
    cold_bytes: int = 0


def kind_of(table: str) -> str:
    if table not in TTLS:
        return "other"
    ttl = TTLS[table]
    if ttl.period in KINDS and not ttl.margin:  # rows with a margin must outlive the data that they describe
        return ttl.period
    if table.startswith("metric_"):
        return "metrics"
    return "rollups" if table in HISTORY else "other"


async def read_partitions(pool: QueryPool, cold_disks: Sequence[str] = ()) -> list[Partition]:
    rows = (await pool.rows(partitions_sql(pool.layout, cold_disks))).rows
    partitions = [Partition(**row) for row in rows]
    # The index of words has only hours, which begin before its oldest record.
    return [replace(partition, oldest=0) if partition.table == "log_words" else partition for partition in partitions]


def summarize_usage(partitions: Sequence[Partition], now: int) -> dict[str, Usage]:
    """Return the usage of each kind of data. now: unix seconds."""
    usage = {kind: _summarize((p for p in partitions if kind_of(p.table) == kind), now) for kind in KINDS}
    return usage | {"other": Usage(usage["other"].bytes)}  # its times say when records expire


def _summarize(partitions: Iterable[Partition], now: int) -> Usage:
    size, cold_bytes, tables = 0, 0, defaultdict(list)
    for partition in partitions:
        size += partition.bytes
        cold_bytes += partition.cold_bytes
        if partition.oldest:
            tables[partition.table].append(partition)
    oldest = min((partition.oldest for table in tables.values() for partition in table), default=None)
    if oldest is None or now - oldest < MINUTE_S:
        return Usage(size - cold_bytes, None, oldest, cold_bytes)
    # Tables without times, such as the index of traces, are assumed to grow like the others.
    share = sum(partition.bytes for table in tables.values() for partition in table) / size
    growth = round(sum(_bytes_per_day(table, now) for table in tables.values()) / share)
    return Usage(size - cold_bytes, growth, oldest, cold_bytes)


def _bytes_per_day(table: Sequence[Partition], now: int) -> float:
    age = now - min(partition.oldest for partition in table)
    return sum(partition.recent_bytes for partition in table) * DAY_S / min(DAY_S, max(MINUTE_S, age))
