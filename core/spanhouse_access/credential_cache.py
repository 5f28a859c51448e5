"""Cache of the tokens and users that requests present."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Generic, TypeVar

import anyio
from spanhouse_storage import StoreError

from spanhouse_access.tokens import Token, Tokens
from spanhouse_access.users import User, Users

T = TypeVar("T")

MAX_AGE = 3000
"""Milliseconds until a process notices a change of another. Open streams need one more second."""
USE_INTERVAL = 3_600_000
"""Milliseconds after which the use of a token is recorded again."""
_MAX_ENTRIES = 20_000


class CredentialCache:
    """Returns tokens by hash and users by stored name. Raises StoreError instead of returning an outdated one."""

    def __init__(self, users: Users, tokens: Tokens, clock: Callable[[], int]) -> None:
        self._tokens = tokens
        self._clock = clock
        self.token = _Cache(self._read_token, clock)
        self.user: _Cache[User] = _Cache(users.get, clock)

    def clear(self) -> None:
        """Let a change by this process take effect at once."""
        self.token.clear()
        self.user.clear()

    async def _read_token(self, token_hash: str) -> Token | None:
        token, now = await self._tokens.get(token_hash), self._clock()
        if token and token.is_valid(now) and now >= token.last_used + USE_INTERVAL:
            with suppress(StoreError):  # a store with a full disk can still be read
                await self._tokens.record_use([token])
        return token


@dataclass(slots=True)
class _Entry(Generic[T]):
    result: tuple[int, T] | None = None
    lock: anyio.Lock = field(default_factory=anyio.Lock)


class _Cache(Generic[T]):
    """LRU cache whose entries expire. Concurrent requests for a key share one read."""

    def __init__(self, read: Callable[[str], Awaitable[T]], clock: Callable[[], int]) -> None:
        self._read = read
        self._clock = clock
        self._entries: OrderedDict[str, _Entry[T]] = OrderedDict()

    async def __call__(self, key: str) -> T:
        entry = self._entries[key] = self._entries.pop(key) if key in self._entries else _Entry()
        if len(self._entries) > _MAX_ENTRIES:
            self._entries.popitem(last=False)
        if entry.result is None or not self._is_current(entry.result[0]):
            async with entry.lock:
                if entry.result is None or not self._is_current(entry.result[0]):
                    entry.result = self._clock(), await self._read(key)
        return entry.result[1]

    def clear(self) -> None:
        self._entries.clear()

    def _is_current(self, read_at: int) -> bool:
        return 0 <= self._clock() - read_at < MAX_AGE
