"""Counts of the statements that changed the tables of the embedded engine.

No other process can write to this engine. While a count stays the same, a query of these tables returns the same
rows, so a caller can keep its result instead of running it again. Only expired rows disappear without a statement.
"""

import re
import threading
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager

from spanhouse_runtime.units import MINUTE_NS, MINUTE_S

_READS = re.compile(
    r"[\s(]*(?:SELECT|WITH|SHOW|SET|KILL|EXISTS|DESCRIBE|CHECK"
    r"|SYSTEM (?:(?:STOP|START) TTL MERGES|START CLEANUP|WAIT LOADING PARTS))\b"
)
_INSERT = re.compile(r"\s*INSERT INTO `?(\w+)`?[\s(]")
_MUTATION = re.compile(r"\s*(?:DELETE FROM|ALTER TABLE) (spans_v2) (?:IN PARTITION|UPDATE) ")
_PREFIX_LENGTH = 256
# Minutes that are 45 days apart share a count, which only causes needless reads.
_COUNTED_MINUTES = 1 << 16

VIEW_TARGETS = {"red_1m": ("red_1h",), "red_1h": ("red_1d",), "service_edges_1m": ("database_names",)}
"""The tables that materialized views fill from the inserts into a table."""


class WriteCounts:
    """Counts writes by table, for any thread."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._inserts: Counter[str] = Counter()
        self._other_writes = 0
        self._red_blocks = 0
        self._red_blocks_by_minute = [0] * _COUNTED_MINUTES
        self._thread = threading.local()

    def count(self, tables: Iterable[str]) -> int:
        """Return a number that grows with each write to one of the tables."""
        return self._other_writes + sum(self._inserts[table] for table in tables)

    def count_red(self, start: int, end: int) -> int:
        """Return a number that grows with each write to the rollups of requests in some minutes.

        start, end: whole minutes in unix nanoseconds.
        """
        first = start // MINUTE_NS % _COUNTED_MINUTES
        last = first + (end - start) // MINUTE_NS
        with self._lock:
            # Each insert into a finer rollup reaches `red_1d`. Unless it is a block, it may have any minutes.
            count = self.count(["red_1d"]) - self._red_blocks
            count += sum(self._red_blocks_by_minute[first:last])
            if last > _COUNTED_MINUTES:
                count += sum(self._red_blocks_by_minute[: last - _COUNTED_MINUTES])
        return count

    @contextmanager
    def inserting_red_block(self, minutes: Collection[int]) -> Iterator[None]:
        """Declare that this thread's insert into `red_1m` only has some minutes, in unix seconds."""
        self._thread.minutes = minutes
        try:
            yield
        finally:
            del self._thread.minutes

    def record(self, sql: str | bytes) -> None:
        """Count a statement that has ended, also with an error. An unknown one counts for all tables."""
        prefix = sql[:_PREFIX_LENGTH]
        prefix = prefix if isinstance(prefix, str) else prefix.decode(errors="replace")
        if _READS.match(prefix):
            return
        with self._lock:
            if write := _INSERT.match(prefix) or _MUTATION.match(prefix):
                self._record_insert(write[1])
            else:
                self._other_writes += 1

    def _record_insert(self, table: str) -> None:
        self._inserts[table] += 1
        if table == "red_1m" and hasattr(self._thread, "minutes"):
            self._red_blocks += 1
            for minute in self._thread.minutes:
                self._red_blocks_by_minute[minute // MINUTE_S % _COUNTED_MINUTES] += 1
        for target in VIEW_TARGETS.get(table, ()):
            self._record_insert(target)


WRITE_COUNTS = WriteCounts()
"""A process has one engine, which all its stores share."""
