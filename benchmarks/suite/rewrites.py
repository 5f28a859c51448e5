"""Measure how often merges write a span again.

ClickHouse selects merges only by the sizes, ages and number of parts. So a table with one column of random bytes
merges like a table of spans with the same settings, in a fraction of the time.
"""

from __future__ import annotations

import os
import time

from spanhouse_runtime.varint import encode_varint
from spanhouse_storage import Store

PART_SPANS = 1000
_PART_BYTES = 41 * PART_SPANS
_ENGINE = "SELECT engine_full FROM system.tables WHERE database = currentDatabase() AND name = {table:String}"
_STATE = """
SELECT
    (SELECT sum(value) FROM system.metrics WHERE metric = 'BackgroundMergesAndMutationsPoolTask') AS merges,
    (SELECT sum(value) FROM system.events WHERE event = 'MergedRows') AS merged_rows,
    (SELECT active_parts FROM system.tables WHERE database = currentDatabase() AND name = 'model') AS parts
"""


def count_rewrites(store: Store, table: str, inserts: int) -> dict[str, float]:
    """Return how often a row is rewritten with the settings of a table, and the mean number of its parts.

    No other table may merge meanwhile.
    """
    (row,) = store.rows(_ENGINE, {"table": table})
    settings = ", ".join(item for item in row["engine_full"].split(" SETTINGS ")[1].split(", ") if "fsync" not in item)
    store.command(f"CREATE TABLE model (data String CODEC(NONE)) ENGINE = MergeTree ORDER BY () SETTINGS {settings}")
    block = b"\x01\x01\x04data\x06String" + encode_varint(_PART_BYTES) + os.urandom(_PART_BYTES)
    states = [_wait_for_merges(store)]
    for number in range(inserts):
        store.insert_block("model", block, str(number))
        states.append(_wait_for_merges(store))
    store.command("DROP TABLE model SYNC")
    return {
        "rewrites": round((states[-1]["merged_rows"] - states[0]["merged_rows"]) / inserts, 1),
        "parts": round(sum(state["parts"] for state in states) / inserts, 1),
    }


def _wait_for_merges(store: Store) -> dict[str, int]:
    """Let merges finish, as they do between the inserts of a running collector."""
    while (state := store.rows(_STATE)[0])["merges"]:
        time.sleep(0.005)
    return state
