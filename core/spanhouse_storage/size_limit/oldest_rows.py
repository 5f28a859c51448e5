"""Search for the time before which spans and logs must go, and their deletion. Times are unix seconds."""

# ruff: noqa: S608 - only names of tables, their expressions, numbers and quoted values are inserted into statements

from collections import defaultdict
from collections.abc import Sequence
from datetime import UTC, datetime

from spanhouse_runtime.units import DAY_S, MINUTE_S

from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.sql import literal
from spanhouse_storage.tables import HISTORY, TTLS
from spanhouse_storage.usage import Partition, kind_of

LIMITED_TABLES = [name for name in reversed(HISTORY) if kind_of(name) in ("spans", "logs")]
"""Each has a partition for each day. Tables that refer to spans or log records come before these."""
POINT_TABLES = [name for name, ttl in TTLS.items() if ttl.period == "points"]
_ORDER = [*LIMITED_TABLES, *POINT_TABLES]

_SPACE = """
SELECT max(bytes_on_disk) AS part, (SELECT max(unreserved_space) FROM system.disks) AS free FROM system.parts
WHERE active AND database = currentDatabase() AND table = {table:String} AND startsWith(partition_id, {id:String})
"""
_SPACE_FACTOR = 1.2  # ClickHouse reserves a little more than the size of a part to rewrite it


def day_of(partition: Partition) -> int:
    return int(datetime.strptime(partition.id, "%Y%m%d").replace(tzinfo=UTC).timestamp())


async def find_cutoff(pool: QueryPool, partitions: Sequence[Partition], size: int) -> int:
    """Return the earliest minute from which on the partitions have at most `size` bytes, or 0 if they all fit.

    It counts from the newest data. So the result is the same on a replica that has not finished an earlier deletion.
    """
    remaining = float(size)
    for day in sorted({partition.id for partition in partitions}, reverse=True):
        of_day = [partition for partition in partitions if partition.id == day]
        if (day_bytes := sum(partition.bytes for partition in of_day)) <= remaining:
            remaining -= day_bytes
            continue
        for minute, minute_bytes in sorted((await _estimate_minutes(pool, of_day)).items(), reverse=True):
            remaining -= minute_bytes
            if remaining < 0:
                return minute + MINUTE_S
    return 0


async def delete_before(pool: QueryPool, partitions: Sequence[Partition], cutoff: int, *, is_embedded: bool) -> None:
    """Delete the earlier rows of the partitions. Whole days go first, because that needs no free disk space."""
    for partition in sorted(partitions, key=lambda partition: (partition.id, _ORDER.index(partition.table))):
        day = day_of(partition)
        if max(day, partition.oldest) >= cutoff:
            continue
        alter, name = f"ALTER TABLE {pool.layout.local_table(partition.table)}", f"PARTITION ID {literal(partition.id)}"
        if day + DAY_S <= cutoff and not pool.layout.is_cluster:  # there, it would reach only one shard
            await pool.execute(f"{alter} DROP {name}", settings={"max_partition_size_to_drop": 0})
        else:  # ClickHouse rewrites only the parts that have rows on both sides of the cutoff
            if is_embedded:
                await require_space(pool, "deleting a part of a day", partition.table, partition.id)
            is_older = f"{TTLS[partition.table].time} < toDateTime({cutoff}, 'UTC')"
            await pool.execute(f"{alter} DELETE IN {name} WHERE {is_older}", settings={"mutations_sync": 1})


async def require_space(pool: QueryPool, purpose: str, table: str, partition_id: str = "") -> None:
    """Fail if a mutation would wait for space, because signing in on a full disk waits for all running writes."""
    (row,) = (await pool.rows(_SPACE, {"table": table, "id": partition_id})).rows
    if (needed := int(row["part"] * _SPACE_FACTOR)) > row["free"]:
        raise StoreUnavailable(f"{purpose} needs {needed:,} bytes of free disk space")


async def _estimate_minutes(pool: QueryPool, partitions: Sequence[Partition]) -> dict[int, float]:
    """Return the bytes of each minute, if all rows of a partition had the same size."""
    sizes = defaultdict[int, float](float)
    for partition in partitions:
        sql = f"""
            SELECT toUnixTimestamp(toStartOfMinute({TTLS[partition.table].time})) AS start, count() AS rows
            FROM {partition.table} WHERE _partition_id = {{id:String}} GROUP BY start"""
        for row in (await pool.rows(sql, {"id": partition.id})).rows:
            sizes[row["start"]] += row["rows"] * partition.bytes / partition.rows
    return sizes
