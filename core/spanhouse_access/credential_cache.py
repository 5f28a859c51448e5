"""Cache of the tokens and users that requests present."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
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
_MAX_BATCH_CHARACTERS = 20_000  # a ClickHouse server accepts 128 KiB in one parameter


class CredentialCache:
    """Returns tokens by hash and users by stored name. Raises StoreError instead of returning an outdated one."""

    def __init__(self, users: Users, tokens: Tokens, clock: Callable[[], int]) -> None:
        self._tokens = tokens
        self._clock = clock
        self.token = _Cache(self._read_tokens, clock)
        self.user: _Cache[User] = _Cache(users.get_all, clock)

    def clear(self) -> None:
        """Let a change by this process take effect at once."""
        self.token.clear()
        self.user.clear()

    async def _read_tokens(self, hashes: Sequence[str]) -> list[Token | None]:
        tokens, now = await self._tokens.get_all(hashes), self._clock()
        valid_tokens = (token for token in tokens if token and token.is_valid(now))
        with suppress(StoreError):  # a store with a full disk can still be read
            await self._tokens.record_use([token for token in valid_tokens if now >= token.last_used + USE_INTERVAL])
        return tokens


@dataclass(slots=True)
class _Entry(Generic[T]):
    result: tuple[int, T] | None = None


class _Cache(Generic[T]):
    """LRU cache whose entries expire.

    The read of one key also renews the others that were used since their last read. So 200 open streams, each of which
    checks its token every second, cause one read in MAX_AGE instead of 200.
    """

    def __init__(self, read: Callable[[Sequence[str]], Awaitable[Sequence[T]]], clock: Callable[[], int]) -> None:
        self._read = read
        self._clock = clock
        self._entries: OrderedDict[str, _Entry[T]] = OrderedDict()
        self._used: dict[str, _Entry[T]] = {}
        self._lock = anyio.Lock()

    async def __call__(self, key: str) -> T:
        entry = self._entries[key] = self._entries.pop(key) if key in self._entries else _Entry()
        self._used[key] = entry
        if len(self._entries) > _MAX_ENTRIES:
            oldest_key, _ = self._entries.popitem(last=False)
            self._used.pop(oldest_key, None)
        if not self._is_current(entry):
            async with self._lock:
                if not self._is_current(entry):
                    await self._renew(key, entry)
        assert entry.result  # noqa: S101 - it is current, or was just read
        return entry.result[1]

    def clear(self) -> None:
        self._entries.clear()
        self._used.clear()

    async def _renew(self, key: str, entry: _Entry[T]) -> None:
        batch, characters = {key: entry}, len(key)
        self._used.pop(key, None)
        for other_key in list(self._used):
            characters += len(other_key)
            if characters > _MAX_BATCH_CHARACTERS:
                break
            batch[other_key] = self._used.pop(other_key)
        read_at = self._clock()
        for renewed, value in zip(batch.values(), await self._read(list(batch)), strict=True):
            renewed.result = read_at, value

    def _is_current(self, entry: _Entry[T]) -> bool:
        return entry.result is not None and 0 <= self._clock() - entry.result[0] < MAX_AGE
