"""Counts of the statements that changed the tables of the embedded engine.

No other process can write to this engine. While a count stays the same, a query of these tables returns the same
rows, so a caller can keep its result instead of running it again. Only expired rows disappear without a statement.
"""

import re
import threading
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from contextlib import contextmanager
from dataclasses import dataclass, field

from spanhouse_runtime.units import MINUTE_NS, MINUTE_S

_READS = re.compile(
    r"[\s(]*(?:SELECT|WITH|EXPLAIN|SHOW|SET|KILL|EXISTS|DESCRIBE|CHECK"
    r"|SYSTEM (?:(?:STOP|START) TTL MERGES|START CLEANUP|WAIT LOADING PARTS))\b"
)
_INSERT = re.compile(r"\s*INSERT INTO `?(\w+)`?[\s(]")
_MUTATION = re.compile(r"\s*(?:DELETE FROM|ALTER TABLE) (spans_v2) (?:IN PARTITION|UPDATE) ")
_PREFIX_LENGTH = 256
# Minutes that are 45 days apart share a count, which only causes needless reads.
_COUNTED_MINUTES = 1 << 16
_MAX_FACTS = 100_000  # of a table

VIEW_TARGETS = {"red_1m": ("red_1h",), "red_1h": ("red_1d",), "service_edges_1m": ("database_names",)}
"""The tables that materialized views fill from the inserts into a table."""


@dataclass(frozen=True, slots=True)
class BlockContents:
    """What is known about an insert. See block_contents.py.

    facts: their hashes. minutes: of the rows of `red_1m`, in unix seconds. newest: the last `last_seen` of each tenant.
    """

    facts: Set[int] = frozenset()
    minutes: Collection[int] = ()
    newest: Mapping[str, int] = field(default_factory=dict)


def facts_of(table: str) -> str:
    """Return the name under which only those writes to a table count that may change its facts."""
    return f"{table} facts"


class WriteCounts:
    """Counts writes by table, for any thread."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._inserts: Counter[str] = Counter()
        self._other_writes = 0
        self._red_blocks = 0
        self._red_blocks_by_minute = [0] * _COUNTED_MINUTES
        self._facts: defaultdict[str, set[int]] = defaultdict(set)
        self._newest: dict[tuple[str, str], int] = {}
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

    def newest_arrival(self, table: str, tenant: str) -> int:
        """Return the last `last_seen` of the blocks since the last unknown statement, in unix milliseconds, or 0."""
        return self._newest.get((table, tenant), 0)

    @contextmanager
    def inserting(self, table: str, contents: BlockContents) -> Iterator[None]:
        """Declare what this thread's insert has. After an error, it may not be stored."""
        self._thread.contents, other_writes = contents, self._other_writes
        try:
            yield
        finally:
            del self._thread.contents
        with self._lock:
            if self._other_writes == other_writes:  # or else its rows may be deleted already
                if len(self._facts[table]) > _MAX_FACTS:
                    self._facts[table].clear()
                self._facts[table] |= contents.facts
            for tenant, time in contents.newest.items():
                self._newest[table, tenant] = max(time, self.newest_arrival(table, tenant))

    def record_unknown(self) -> None:
        """Count a change of any table, or of the engine."""
        with self._lock:
            self._other_writes += 1
            self._facts.clear()
            self._newest.clear()

    def record(self, sql: str | bytes) -> None:
        """Count a statement that has ended, also with an error. An unknown one counts for all tables."""
        prefix = sql[:_PREFIX_LENGTH]
        prefix = prefix if isinstance(prefix, str) else prefix.decode(errors="replace")
        if _READS.match(prefix):
            return
        if not (write := _INSERT.match(prefix) or _MUTATION.match(prefix)):
            self.record_unknown()
            return
        table, contents = write[1], getattr(self._thread, "contents", BlockContents())
        with self._lock:
            self._record_insert(table, has_new_facts=not contents.facts or not contents.facts <= self._facts[table])
            self._red_blocks += bool(contents.minutes)
            for minute in contents.minutes:
                self._red_blocks_by_minute[minute // MINUTE_S % _COUNTED_MINUTES] += 1

    def _record_insert(self, table: str, *, has_new_facts: bool) -> None:
        self._inserts[table] += 1
        self._inserts[facts_of(table)] += has_new_facts
        for target in VIEW_TARGETS.get(table, ()):
            self._record_insert(target, has_new_facts=has_new_facts)


WRITE_COUNTS = WriteCounts()
"""A process has one engine, which all its stores share."""
