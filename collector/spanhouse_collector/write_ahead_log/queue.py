"""The queue of complete WAL files ("segments") that wait to be exported to ClickHouse."""

import asyncio
from collections import deque
from enum import IntEnum

from spanhouse_collector.write_ahead_log.segment import Segment

# More segments than these are a backlog, because new data would no longer become queryable soon.
_MAX_RECENT = 8
# One of three exports takes from the backlog, however much new data arrives.
_BACKLOG_INTERVAL = 3


class Priority(IntEnum):
    """Priorities with which WAL files are exported to ClickHouse, highest first."""

    FIRST = 0
    NORMAL = 1
    FAILED = 2  # may fail again


class SegmentQueue:
    """A priority queue of WAL files ("segments") that wait for export. All callers must use the same event loop.

    When more than eight segments of normal priority wait, they become the backlog. Later segments then get two of three
    turns, so that new data becomes queryable soon. When these are more than eight too, they join the backlog.

    has_fresh: event that is set while there are segments whose export has not failed.
    """

    def __init__(self) -> None:
        self._segments: dict[Priority, deque[Segment]] = {priority: deque() for priority in Priority}
        self._backlog: deque[Segment] = deque()
        self._turn = 0
        self._is_closed = False
        self._has_changed = asyncio.Event()
        self.has_fresh = asyncio.Event()

    def put(self, segment: Segment, priority: Priority) -> None:
        self._segments[priority].append(segment)
        if len(self._segments[Priority.NORMAL]) > _MAX_RECENT:
            self._backlog += self._segments[Priority.NORMAL]
            self._segments[Priority.NORMAL].clear()
        self._notify()

    def close(self) -> None:
        """Close the queue, so that `take` returns None once the queue is empty."""
        self._is_closed = True
        self._notify()

    @property
    def has_next(self) -> bool:
        """Whether a WAL file will be exported soon. The backlog, and files whose export has failed, do not count."""
        return bool(self._segments[Priority.FIRST] or self._segments[Priority.NORMAL])

    async def take(self) -> tuple[Segment, bool] | None:
        """Return the next segment, and whether older ones still wait, or None once the queue is closed and empty."""
        while not self._backlog and not any(self._segments.values()):
            if self._is_closed:
                return None
            self._has_changed.clear()
            await self._has_changed.wait()
        entry = self._pop()
        self._notify()
        return entry

    def _pop(self) -> tuple[Segment, bool]:
        first, normal = self._segments[Priority.FIRST], self._segments[Priority.NORMAL]
        if first:
            return first.popleft(), False
        if self._backlog and (self._turn == 0 or not normal):
            self._turn = 1
            return self._backlog.popleft(), False
        if normal:
            self._turn = (self._turn + 1) % _BACKLOG_INTERVAL
            return normal.popleft(), bool(self._backlog)
        return self._segments[Priority.FAILED].popleft(), False

    def _notify(self) -> None:
        self._has_changed.set()
        if self._backlog or self.has_next:
            self.has_fresh.set()
        else:
            self.has_fresh.clear()
