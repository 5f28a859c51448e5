"""The table `size_cutoffs`, which tells all processes before which time spans and logs are deleted."""

import time

from spanhouse_runtime.clock_steps import warn_of_setback
from spanhouse_runtime.units import MINUTE_S

from spanhouse_storage.store import Store

_CUTOFFS = """
SELECT toUnixTimestamp(max(cutoff)) AS latest, toUnixTimestamp(maxIf(cutoff, NOT is_finished)) AS unfinished,
    (SELECT toUnixTimestamp(max(until)) FROM metric_rolled WHERE tenant = '' AND seconds = 0) AS points
FROM size_cutoffs FINAL
"""
_RECORD = "INSERT INTO size_cutoffs (cutoff, is_finished) SELECT toDateTime({cutoff:UInt32}, 'UTC'), {is_finished:Bool}"
# The cutoff of metric points is a row of no tenant and no rollup.
_RECORD_POINTS = "INSERT INTO metric_rolled (tenant, seconds, until) SELECT '', 0, toDateTime({cutoff:UInt32}, 'UTC')"


async def load_cutoff(store: Store) -> int:
    """Update the cutoffs of the store, and return the cutoff of an unfinished deletion, or 0."""
    (row,) = (await store.queries.rows(_CUTOFFS)).rows
    store.size_cutoff = row["latest"] if _is_ahead(store) else max(store.size_cutoff, row["latest"])
    store.points_cutoff = max(store.points_cutoff, row["points"])
    return int(row["unfinished"])


async def record_cutoff(store: Store, cutoff: int, *, is_finished: bool) -> None:
    await store.queries.execute(_RECORD, {"cutoff": cutoff, "is_finished": is_finished})
    store.size_cutoff = max(store.size_cutoff, cutoff)


async def record_points_cutoff(store: Store, cutoff: int) -> None:
    await store.queries.execute(_RECORD_POINTS, {"cutoff": cutoff})
    store.points_cutoff = max(store.points_cutoff, cutoff)


async def correct_cutoff(store: Store) -> None:
    """Move a cutoff from the future to the present. Otherwise all new spans and logs would count as deleted."""
    if _is_ahead(store):
        now = int(time.time())
        warn_of_setback("the deletion by max_data_size", (store.size_cutoff - now) * 1000)
        await record_cutoff(store, now, is_finished=True)
        sql = f"ALTER TABLE size_cutoffs DELETE WHERE cutoff > toDateTime({now}, 'UTC')"
        await store.queries.execute(sql, settings={"mutations_sync": 1})
        store.size_cutoff = now


def _is_ahead(store: Store) -> bool:
    return store.size_cutoff > time.time() + 5 * MINUTE_S
