"""Values that all members hold in memory, and that travel with their requests and replies."""

import secrets
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass

from spanhouse_alerting.standby.member import Entry

_BATCH_BYTES = 500_000
_ENTRY_OVERHEAD = 100


@dataclass(frozen=True, slots=True)
class Batch:
    """The entries that a process numbers from `after` (exclusive) to `last`.

    process: random id of the sender. received: id of the recipient's process, and up to which of its numbers the sender
    has all entries.
    """

    process: str
    after: int
    last: int
    entries: list[Entry]
    received: tuple[str, int]


class SharedEntries:
    """The latest version of each entry. Members also pass on those of others, so a witness bridges a partition."""

    def __init__(self) -> None:
        self._process = secrets.token_hex(8)
        self._topics: defaultdict[str, dict[str, Entry]] = defaultdict(dict)
        self._numbers: dict[tuple[str, str], int] = {}  # in ascending order
        self._last = 0
        self._received: dict[str, tuple[str, int]] = {}
        self._confirmed: dict[str, int] = {}

    def of(self, topic: str) -> Mapping[str, Entry]:
        return self._topics.get(topic, {})

    def put(self, entry: Entry) -> None:
        known = self._topics[entry.topic].get(entry.key)
        if known is None or known < entry:
            self._topics[entry.topic][entry.key] = entry
            self._last += 1
            self._numbers.pop((entry.topic, entry.key), None)
            self._numbers[entry.topic, entry.key] = self._last

    def has_updates_for(self, member: str) -> bool:
        return self._confirmed.get(member, 0) < self._last

    def batch_for(self, member: str) -> Batch:
        after, last, size = self._confirmed.get(member, 0), self._last, 0
        entries = []
        for (topic, key), number in self._numbers.items() if after < last else ():
            if number > after:
                entries.append(self._topics[topic][key])
                size += len(entries[-1].value) + _ENTRY_OVERHEAD
                if size >= _BATCH_BYTES:
                    last = number
                    break
        return Batch(self._process, after, last, entries, self._received.get(member, ("", 0)))

    def merge(self, member: str, batch: Batch) -> None:
        for entry in batch.entries:
            self.put(entry)
        process, number = self._received.get(member, ("", 0))
        if process != batch.process:
            number = 0
        self._received[member] = batch.process, max(number, batch.last) if batch.after <= number else number
        self._confirmed[member] = batch.received[1] if batch.received[0] == self._process else 0

    def remove_expired(self, now: int) -> None:
        for topic, key in list(self._numbers):
            if self._topics[topic][key].expires_at <= now:
                del self._topics[topic][key], self._numbers[topic, key]
