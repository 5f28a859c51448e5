"""The queue of complete WAL files ("segments") that wait to be exported to ClickHouse."""

import asyncio
from collections import defaultdict, deque
from enum import IntEnum

from spanhouse_runtime.turns import Turn, Turns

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


class _Lane:
    """The segments of normal priority in one lane (see `Contents`).

    When more than eight wait, they become the backlog. Later segments then get two of three turns, so that new data
    becomes queryable soon. When these are more than eight too, they join the backlog.
    """

    def __init__(self) -> None:
        self.recent: deque[Segment] = deque()
        self._backlog: deque[Segment] = deque()
        self._turn = 0

    def put(self, segment: Segment) -> None:
        self.recent.append(segment)
        if len(self.recent) > _MAX_RECENT:
            self._backlog += self.recent
            self.recent.clear()

    def pop(self) -> tuple[Segment, bool]:
        """Return the next segment, and whether it overtakes the backlog."""
        if self._backlog and (self._turn == 0 or not self.recent):
            self._turn = 1
            return self._backlog.popleft(), False
        self._turn = (self._turn + 1) % _BACKLOG_INTERVAL
        return self.recent.popleft(), bool(self._backlog)


class SegmentQueue:
    """A priority queue of WAL files ("segments") that wait for export. All callers must use the same event loop.

    At normal priority, the lanes take turns.

    has_fresh: event that is set while there are segments whose export has not failed.
    """

    def __init__(self) -> None:
        self._first: deque[Segment] = deque()
        self._lanes: defaultdict[str, _Lane] = defaultdict(_Lane)
        self._failed: deque[Segment] = deque()
        self._turns = Turns(1)
        self._next_turn: Turn | None = None
        self._current_turn: Turn | None = None
        self._is_closed = False
        self._has_changed = asyncio.Event()
        self.has_fresh = asyncio.Event()

    def put(self, segment: Segment, priority: Priority, lane: int = 0) -> None:
        if priority is Priority.NORMAL:
            self._lanes[str(lane)].put(segment)
            self._turns.ask(self._begin_turn, str(lane))
        else:
            (self._first if priority is Priority.FIRST else self._failed).append(segment)
        self._notify()

    def close(self) -> None:
        """Close the queue, so that `take` returns None once the queue is empty."""
        self._is_closed = True
        self._notify()

    def has_next(self, lane: int) -> bool:
        """Return whether a lane has a file to export soon. Its backlog, and files that have failed, do not count."""
        return bool(self._first or (str(lane) in self._lanes and self._lanes[str(lane)].recent))

    async def take(self) -> tuple[Segment, bool] | None:
        """Return the next segment, and whether older ones may wait, or None once the queue is closed and empty.

        This ends the turn of the previous segment.
        """
        if self._current_turn is not None:
            self._turns.end(self._current_turn)
            self._current_turn = None
        while not (self._first or self._next_turn or self._failed):
            if self._is_closed:
                return None
            self._has_changed.clear()
            await self._has_changed.wait()
        entry = self._pop()
        self._notify()
        return entry

    def _begin_turn(self, turn: Turn) -> None:
        self._next_turn = turn

    def _pop(self) -> tuple[Segment, bool]:
        if self._first:
            return self._first.popleft(), False
        if (turn := self._next_turn) is None:
            return self._failed.popleft(), False
        self._current_turn, self._next_turn = turn, None
        segment, overtakes_backlog = self._lanes[turn.tenant].pop()
        other_lanes_wait = self._turns.count_waiting() > self._turns.count_waiting(turn.tenant)
        return segment, overtakes_backlog or other_lanes_wait

    def _notify(self) -> None:
        self._has_changed.set()
        if self._first or self._next_turn or self._turns.count_waiting():
            self.has_fresh.set()
        else:
            self.has_fresh.clear()
