"""Which resources the sent minutes cover, so that a late host does not need the points of all others."""

from array import array
from collections import defaultdict
from collections.abc import Iterable, Set

from spanhouse_monitors.upstream.ledger import Revision
from spanhouse_monitors.upstream.source import Reading

_MAX_IDS = 4_000_000  # 32 MB, and 13 hours of 5,000 nodes
_MAX_MINUTES = 20_000
_MAX_MISSING = 2000  # their ids are a parameter of a statement


class Coverage:
    """The resources in the revisions of the latest minutes. It is only in memory: other minutes are read completely."""

    def __init__(self) -> None:
        self._minutes: dict[int, tuple[int, array[int]]] = {}  # the number of the last revision, and the ids
        self._size = 0

    def __contains__(self, minute: int) -> bool:
        return minute in self._minutes

    def record(self, revision: Revision, reading: Reading) -> None:
        """Note a revision that has been stored."""
        if reading.is_addition and revision.minute not in self:
            return
        ids = array("Q", reading.resources)
        if reading.is_addition:
            ids += self._minutes[revision.minute][1]
        self.forget(revision.minute)
        self._minutes[revision.minute] = revision.number, ids
        self._size += len(ids)
        while self._size > _MAX_IDS or len(self._minutes) > _MAX_MINUTES:
            self.forget(min(self._minutes))

    def forget(self, minute: int) -> None:
        if minute in self:
            self._size -= len(self._minutes.pop(minute)[1])

    def find_missing(self, resources: Set[int], latest: Iterable[Revision]) -> dict[frozenset[int], list[int]]:
        """Group minutes by the resources that they lack. Leave out those that another leader has revised."""
        groups: defaultdict[frozenset[int], list[int]] = defaultdict(list)
        for revision in latest:
            number, ids = self._minutes.get(revision.minute, (None, ()))
            if number == revision.number and 0 < len(missing := frozenset(resources).difference(ids)) <= _MAX_MISSING:
                groups[missing].append(revision.minute)
        return groups
