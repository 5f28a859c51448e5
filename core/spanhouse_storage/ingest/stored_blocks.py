"""Inserts that are repeated after an upgrade. A migration that copies a table keeps its rows, but not their tokens.

So the blocks that must not be stored twice are looked up instead. Suppose that a segment has 10 spans in a minute of
which `spans_v2` has 100. If 10 of these name the segment, its spans are stored. If `red_1m` then counts 100 in this
minute, its rollup is stored too; with 90, it is not. Functions raise StoreError.
"""

# ruff: noqa: S608 - only constants and numbers are inserted into statements

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.ingest.native import Blocks

type Select = Callable[[str, Mapping[str, Any]], list[dict[str, Any]]]

_MIN_AGE = 0.1  # seconds; a repetition follows a longer pause
_CLOCK_SKEW_SECONDS = 60
_UPGRADES = """
SELECT 1 FROM schema_migrations WHERE name != 'created' AND applied_at > now() - toIntervalSecond({age:UInt64}) LIMIT 1
"""


class _Summaries(NamedTuple):
    """The tables that describe the items of a signal. measure: the column of `counts` with their number."""

    arrivals: str
    counts: str
    measure: str


_SUMMARIES = {
    "spans_v2": _Summaries("arrivals", "red_1m", "spans"),
    "logs": _Summaries("log_arrivals", "log_counts_1m", "records"),
}


def was_upgraded_within(select: Select, seconds: float) -> bool:
    return seconds >= _MIN_AGE and bool(select(_UPGRADES, {"age": int(seconds) + _CLOCK_SKEW_SECONDS}))


def without_stored_blocks(select: Select, blocks: Blocks, shard: Shard | None) -> Blocks:
    """Leave out the items of a segment, their counts and their arrivals, as far as they are stored. shard: if any."""
    from spanhouse_storage.columns import count_rows, read_arrivals  # commands start faster without numpy

    by_table = dict(blocks)
    items = next((table for table in _SUMMARIES if table in by_table), None)
    if items is None:
        return blocks
    summaries = _SUMMARIES[items]
    minutes, arrived = read_arrivals(by_table[summaries.arrivals])

    def count(table: str, condition: str, measure: str = "count()") -> int:
        of_shard = f" AND _shard_num = {shard.number + 1}" if shard else ""
        return int(select(f"SELECT {measure} AS total FROM {table} WHERE {condition}{of_shard}", {})[0]["total"])

    in_segment = f"arrived = fromUnixTimestamp64Nano({arrived}, 'UTC')"
    if count(items, in_segment) < count_rows(by_table[items]):
        return blocks
    stored = {items}
    in_minutes = f"toUnixTimestamp(toStartOfMinute(%s)) IN {minutes}"
    if count(summaries.counts, in_minutes % "minute", f"sum({summaries.measure})") >= count(items, in_minutes % "ts"):
        stored.add(summaries.counts)
    if count(summaries.arrivals, in_segment):
        stored.add(summaries.arrivals)
    return [(table, block) for table, block in blocks if table not in stored]
