"""What the requests in the WAL contain, so that a query waits only for those that can change its answer."""

import asyncio
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

_MAX_SEGMENTS = 4
"""Of a longer backlog, nothing is remembered. Each query then waits."""


class Content(NamedTuple):
    """earliest: no item is older, in unix nanoseconds. trace_ids: one after the other, or None if they are unknown."""

    tenant: str
    earliest: int
    trace_ids: bytes | None


class Contents:
    """The contents of the open segment and of the sealed ones. All callers must use the same event loop."""

    def __init__(self) -> None:
        self._open: dict[asyncio.Future[None], Content] = {}
        self._sealed: dict[str, list[Content]] = {}

    def add(self, write: asyncio.Future[None], content: Content) -> None:
        self._open[write] = content
        write.add_done_callback(self._forget_if_failed)

    def seal(self, token: str) -> None:
        """Assign the finished writes to a segment. The writer reports them before it, and those of the next after."""
        written = [self._open.pop(write) for write in list(self._open) if write.done()]
        if len(self._sealed) < _MAX_SEGMENTS:
            self._sealed[token] = written

    def forget(self, token: str) -> None:
        self._sealed.pop(token, None)

    def knows(self, tokens: Iterable[str]) -> bool:
        """Return False if a segment was recovered or rewritten, or is a part of a backlog."""
        return all(token in self._sealed for token in tokens)

    def has_items(self, tenant: str | None, until: int | None) -> bool:
        return any(until is None or content.earliest < until for content in self._of(tenant))

    def has_traces(self, tenant: str | None, ids: Collection[bytes]) -> bool | None:
        """Return None if that is unknown. An id can be a prefix."""
        parts = [content.trace_ids for content in self._of(tenant)]
        if None in parts:
            return None
        all_ids = b"".join(filter(None, parts))
        return any(id_ in all_ids for id_ in ids)

    def _forget_if_failed(self, write: asyncio.Future[None]) -> None:
        """While all writes fail, no segment is sealed that would take their contents along."""
        if not write.cancelled() and write.exception() is not None:
            self._open.pop(write, None)

    def _of(self, tenant: str | None) -> Iterator[Content]:
        for contents in (*self._sealed.values(), self._open.values()):
            yield from (content for content in contents if tenant in (None, content.tenant))
