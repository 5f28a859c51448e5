"""Writing of the audit log. Each process has a chain of its own, so processes need no lock."""

import json
import logging
import secrets
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import asdict

import anyio
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import HOUR_MS
from spanhouse_storage import QueryPool, StoreError
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_access.audit.records import AMENDMENT, CHECKPOINT, Event, Head, Outcome, Record
from spanhouse_access.identity import Identity

logger = logging.getLogger("spanhouse")

_FLUSH_SECONDS = 5
_MAX_EVENTS = 1000
_MAX_READERS = 20_000
# Earlier heads are in the last checkpoint. The hour before it covers records that arrived late, and wrong clocks.
_HEADS = f"""
SELECT chain, max(number) AS last, argMax(at, number) AS last_at, argMax(hash, number) AS last_hash
FROM audit_log
WHERE chain != {{chain:String}} AND at >= (SELECT max(at) FROM audit_log WHERE action = '{CHECKPOINT}') - {HOUR_MS}
GROUP BY chain
ORDER BY chain
"""


class AuditLog:
    """The chain of this process."""

    def __init__(self, pool: QueryPool, clock: Callable[[], int]) -> None:
        self._pool = pool
        self._clock = clock
        self._head = Head(secrets.token_hex(8), 0, 0, "")
        self._logged_head = self._head
        self._unconfirmed: list[Record] = []
        self._events: Counter[Event] = Counter()
        self._reads: Counter[Event] = Counter()
        self._repetitions: Counter[Event] = Counter()
        self._lock = anyio.Lock()

    async def record(self, event: Event, *, is_essential: bool = True) -> int:
        """Store an event before its change is made, and return the number of its record.

        Raises StoreError, and then the change must not be made.
        is_essential: whether to use the spare space if the disk is full.
        """
        return await self._append(Counter([event]), is_essential=is_essential and event.action != CHECKPOINT)

    async def amend(self, number: int, outcome: Outcome, name: str) -> None:
        """Add to a record how its change has ended, and the name of what it concerns."""
        event = Event.of(Identity("", "anonymous"), AMENDMENT, target=f"{number} {name}", outcome=outcome)
        if outcome == "failed":  # the store may be down, and the client should not wait for it again
            self.record_later(event)
            return
        try:
            await self.record(event, is_essential=False)
        except StoreError:
            self.record_later(event)

    async def record_all(self, events: Iterable[Event]) -> None:
        """Do the same as `record` for several essential events, with one insert."""
        await self._append(Counter(events), is_essential=True)

    def record_later(self, event: Event) -> None:
        """Store an event within seconds. Equal events share a record."""
        self._events[_within_limit(event, self._events)] += 1

    def record_repeated(self, event: Event) -> None:
        """Store an event within seconds, and its repetitions in one record an hour. Programs repeat theirs for days."""
        event = _within_limit(event, self._repetitions)
        if event in self._repetitions:
            self._repetitions[event] += 1
        else:
            self._repetitions[event] = 0
            self.record_later(event)

    def count_read(self, event: Event) -> None:
        """Count a request for the hourly record of its user and tenant."""
        self._reads[_within_limit(event._replace(address="", target=""), self._reads, _MAX_READERS)] += 1

    async def run(self) -> None:
        """Store events and checkpoints until the task is cancelled. Call `close` afterwards."""
        hour = None

        async def write() -> None:
            nonlocal hour
            await self._flush(self._events)
            if hour != (current_hour := self._clock() // HOUR_MS):
                await self.checkpoint()
                hour = current_hour

        await Job("write the audit log", write).repeat(_FLUSH_SECONDS)

    async def checkpoint(self) -> None:
        """Store all counted events and the heads of the other chains, and log this head. Raises StoreError."""
        await self._flush_all()
        if rows := await select_rows(self._pool, _HEADS, {"chain": self._head.chain}):
            heads = json.dumps([list(row.values()) for row in rows])
            await self.record(Event("", "", "", CHECKPOINT, "", heads, "allowed"))
        self._log_head()

    async def close(self) -> None:
        """Store all counted events, and log the head."""
        try:
            await self._flush_all()
        except StoreError as error:
            logger.error("cannot write the audit log: %s; its last records are lost", error)
        else:
            self._log_head()

    def _log_head(self) -> None:
        if self._head != self._logged_head and not self._unconfirmed:
            logger.info("audit log head", extra={"head": self._head.hash})
            self._logged_head = self._head

    async def _flush_all(self) -> None:
        for counts in (self._events, self._reads, self._repetitions):
            await self._flush(counts)

    async def _flush(self, counts: Counter[Event]) -> None:
        if counts or self._unconfirmed:
            await self._append(counts, clear=counts.clear)

    async def _append(
        self, counts: Counter[Event], clear: Callable[[], None] = lambda: None, *, is_essential: bool = False
    ) -> int:
        async with self._lock:
            # A failed insert may have been stored. Other records with the same numbers would look like tampering.
            await self._insert_unconfirmed(is_essential)
            for event, count in (+counts).items():
                self._unconfirmed.append(Record.after(self._head, self._clock(), event, count))
                self._head = self._unconfirmed[-1].head
            clear()
            await self._insert_unconfirmed(is_essential)
            return self._head.number

    async def _insert_unconfirmed(self, is_essential: bool) -> None:
        if self._unconfirmed:
            await insert_rows(self._pool, "audit_log", list(map(asdict, self._unconfirmed)), is_essential=is_essential)
            self._unconfirmed.clear()


def _within_limit(event: Event, counts: Counter[Event], limit: int = _MAX_EVENTS) -> Event:
    """Return an event, or only its actor and action if there are too many. Clients can vary the rest at will."""
    if event in counts or len(counts) < limit:
        return event
    return event._replace(address="", tenant="", target="events beyond the limit")
