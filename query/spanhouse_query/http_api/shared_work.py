"""Background work that runs once for all requests that need it, and only as long as one does."""

from collections import Counter
from collections.abc import Callable, Collection, Hashable, Iterator
from contextlib import contextmanager
from typing import Protocol


class Cancellable(Protocol):
    def cancel(self) -> object: ...


class SharedWork[Work: Cancellable]:
    def __init__(self) -> None:
        self._running: dict[Hashable, Work] = {}
        self._users: Counter[Hashable] = Counter()

    @property
    def keys(self) -> Collection[Hashable]:
        return self._running.keys()

    @contextmanager
    def join(self, key: Hashable, start: Callable[[], Work]) -> Iterator[Work]:
        """Provide the work with a key. Its first user starts it, and its last one cancels it."""
        if key not in self._running:
            self._running[key] = start()
        self._users[key] += 1
        try:
            yield self._running[key]
        finally:
            self._users[key] -= 1
            if not self._users[key]:
                del self._users[key]
                self._running.pop(key).cancel()
