"""How a deletion learns that all collectors of a server have stored the data that they had acknowledged.

    deletion      asks with the number 7
    collector A   sees 7, stores the segments that it has by then, and answers 7
    collector B   was killed after it had answered 6, so its WAL may have data: the deletion is refused

Questions and answers are epochs in `leases`. Each data directory has a lease that never expires. Its collector releases
it when it stops with an empty WAL. All functions raise StoreError.
"""

import time
from dataclasses import dataclass

from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import ColumnTypes, Row, insert_rows, select_row, select_rows

_QUESTIONS, _PREFIX = "wal", "wal/"
_TYPES: ColumnTypes = {"epoch": "UInt64", "claim": "UInt64", "announced": "UInt32", "is_released": "Bool"}
_LAST_EPOCH = "SELECT max(epoch) AS last FROM leases WHERE name = {name:String}"
_STATES = f"""
SELECT holder, argMax(claim, epoch) AS answer, argMax(announced, epoch) AS entries, argMax(is_released, epoch) AS left
FROM leases WHERE startsWith(name, '{_PREFIX}') GROUP BY holder ORDER BY holder
"""


@dataclass(frozen=True, slots=True)
class CollectorState:
    """What a collector has last said. answer: the number of a question. has_left: whether no WAL can have data."""

    name: str
    answer: int = 0
    quarantine_entries: int = 0
    has_left: bool = False


def read_collector_name(directory: DataDirectory) -> str | None:
    """Return the name under which the collector of a data directory answers, if it has one. Raises OSError."""
    return directory.collector_name.read_text().strip() if directory.collector_name.exists() else None


async def ask_collectors(pool: QueryPool) -> int:
    """Ask all collectors to store their data, and return the number of this question."""
    return await _add_epoch(pool, _QUESTIONS, {"is_released": True})


async def read_question(pool: QueryPool) -> int:
    """Return the number of the latest question, or 0."""
    return await _read_last_epoch(pool, _QUESTIONS)


async def read_states(pool: QueryPool) -> list[CollectorState]:
    rows = await select_rows(pool, _STATES)
    return [CollectorState(row["holder"], row["answer"], row["entries"], row["left"]) for row in rows]


async def write_state(pool: QueryPool, state: CollectorState) -> None:
    row = {"claim": state.answer, "announced": state.quarantine_entries, "is_released": state.has_left}
    await _add_epoch(pool, _PREFIX + state.name, {"holder": state.name, **row})


async def _read_last_epoch(pool: QueryPool, name: str) -> int:
    return int((await select_row(pool, _LAST_EPOCH, {"name": name}))["last"])


async def _add_epoch(pool: QueryPool, name: str, row: Row) -> int:
    epoch = max(await _read_last_epoch(pool, name) + 1, time.time_ns())  # a replica may lack the last one
    await insert_rows(pool, "leases", [{"name": name, "epoch": epoch, **row}], _TYPES)
    return epoch
