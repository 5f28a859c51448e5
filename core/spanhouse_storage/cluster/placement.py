"""Which servers of a cluster store each table."""

import re
from collections.abc import Mapping

from spanhouse_storage.errors import SchemaError
from spanhouse_storage.tables import PLACEMENTS, Placement

type Placements = Mapping[str, Placement]
"""By table. A migration has further tables."""


def placement_of(table: str, placements: Placements = PLACEMENTS) -> Placement:
    """Return the placement of a table or view. Materialized views run on the shards, unless they are listed."""
    if table in placements:
        return placements[table]
    if table.endswith("_mv"):
        return Placement.DERIVED
    raise SchemaError(f"the table {table} has no placement in a cluster")


def reads_shards(sql: str) -> bool:
    return any(table in PLACEMENTS and is_sharded(table) for table in re.findall(r"\b(?:FROM|JOIN)\s+(\w+)", sql))


def is_sharded(table: str, placements: Placements = PLACEMENTS) -> bool:
    return placement_of(table, placements) is not Placement.EVERYWHERE


def sharding_key(table: str, shards: int, placements: Placements = PLACEMENTS) -> str:
    """Return the SQL expression for the shard of a row, counted from 0. spanhouse-native computes the same.

    Derived rows go to the first shard, unless their insert names one.
    """
    match placement_of(table, placements):
        case Placement.TRACE:
            return f"jumpConsistentHash(cityHash64(trace_id), {shards})"
        case Placement.LOG:
            key = "if(empty(trace_id), toUInt64(toUnixTimestamp(ts)), cityHash64(trace_id))"
            return f"jumpConsistentHash({key}, {shards})"
        case Placement.SERIES | Placement.WINDOW:
            return f"jumpConsistentHash(series, {shards})"
        case _:
            return "0"
