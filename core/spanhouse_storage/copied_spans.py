"""Inserts that are repeated after the exchange of the tables. The copy has their spans, but not their token."""

from collections.abc import Callable, Mapping
from typing import Any

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.native import Blocks
from spanhouse_storage.span_key import LEASE, TABLE

type Select = Callable[[str, Mapping[str, Any]], list[dict[str, Any]]]

_MIN_AGE = 0.1  # seconds; a repetition follows a longer pause
_WAS_REPAIRED = """
SELECT 1 FROM leases WHERE name = {lease:String} AND at > now64(3) - toIntervalSecond({age:UInt64}) LIMIT 1
"""
_COUNT = "SELECT count() AS spans FROM spans_v2 WHERE arrived = fromUnixTimestamp64Nano({arrived:Int64}, 'UTC')"


def without_copied_spans(select: Select, layout: Layout, shard: Shard, blocks: Blocks, age: float) -> Blocks:
    """Leave out the block of spans if a repair has run since its first attempt, and all its spans are stored.

    age: seconds since that attempt. Raises StoreError.
    """
    block = dict(blocks).get(TABLE)
    if block is None or age < _MIN_AGE or not select(_WAS_REPAIRED, {"lease": LEASE, "age": int(age) + 1}):
        return blocks
    from spanhouse_storage.columns import describe_span_block  # commands start faster without numpy

    spans, arrived = describe_span_block(block)
    sql = f"{_COUNT} AND _shard_num = {shard.number + 1}" if layout.is_cluster else _COUNT
    if select(sql, {"arrived": arrived})[0]["spans"] < spans:
        return blocks
    return [(table, rows) for table, rows in blocks if table != TABLE]
