"""Cache of the tokens and users that requests present."""

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

import anyio
from spanhouse_storage import QueryCancelled, StoreError

from spanhouse_access.tokens import Token, Tokens
from spanhouse_access.users import User, Users

MAX_AGE = 3000
"""Milliseconds until a process notices a change of another. Open streams need one more second."""
USE_INTERVAL = 3_600_000
"""Milliseconds after which the use of a token is recorded again."""
_MAX_ENTRIES = 20_000
_MAX_BATCH_CHARACTERS = 20_000  # a ClickHouse server accepts 128 KiB in one parameter
_RECENT_USE = 60_000  # the renewal of a token is recorded as its use, which also keeps a session alive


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
class _Renewal:
    """A read in progress. The requests that wait for it share its error, so that none waits for many timeouts."""

    has_ended: anyio.Event = field(default_factory=anyio.Event)
    error: StoreError | None = None


@dataclass(slots=True)
class _Entry[T]:
    """result: when the last read began, and its value."""

    result: tuple[int, T] | None = None
    used_at: int = 0
    renewal: _Renewal | None = None


class _Cache[T]:
    """LRU cache whose entries expire.

    The read of one key also renews the others that are in use. So 200 open streams, each of which checks its token
    every second, cause one read in MAX_AGE instead of 200. A request waits only for reads that include its key.
    """

    def __init__(self, read: Callable[[Sequence[str]], Awaitable[Sequence[T]]], clock: Callable[[], int]) -> None:
        self._read = read
        self._clock = clock
        self._entries: OrderedDict[str, _Entry[T]] = OrderedDict()
        self._used: dict[str, _Entry[T]] = {}  # since their last read

    async def __call__(self, key: str) -> T:
        entry = self._entries[key] = self._entries.pop(key) if key in self._entries else _Entry()
        self._used[key] = entry
        if len(self._entries) > _MAX_ENTRIES:
            oldest_key, _ = self._entries.popitem(last=False)
            self._used.pop(oldest_key, None)
        # The age counts up to the request. Otherwise a read that takes longer than MAX_AGE would serve nobody else.
        request_time = entry.used_at = self._clock()
        while entry.result is None or not request_time - MAX_AGE < entry.result[0] <= self._clock():
            if (renewal := entry.renewal) is None:
                return await self._renew(key, entry)
            await renewal.has_ended.wait()
            if renewal.error:
                raise renewal.error.with_traceback(None)
        return entry.result[1]

    def clear(self) -> None:
        self._entries.clear()
        self._used.clear()

    async def _renew(self, key: str, entry: _Entry[T]) -> T:
        read_at, renewal = self._clock(), _Renewal()
        batch = self._take_batch(key, entry, read_at)
        for member in batch.values():
            member.renewal = renewal
        try:
            values = await self._read(list(batch))
        except QueryCancelled:  # the client of this request has left, which the others must not notice
            raise
        except StoreError as error:
            renewal.error = error
            raise
        else:
            for member, value in zip(batch.values(), values, strict=True):
                member.result = read_at, value
            return values[0]
        finally:
            for member in batch.values():
                member.renewal = None
            renewal.has_ended.set()

    def _take_batch(self, key: str, entry: _Entry[T], now: int) -> dict[str, _Entry[T]]:
        """Return an entry, followed by the others that were used recently."""
        batch, characters = {key: entry}, len(key)
        self._used.pop(key, None)
        for other_key, other in list(self._used.items()):
            if now - other.used_at > _RECENT_USE:
                del self._used[other_key]
            elif other.renewal is None:
                characters += len(other_key)
                if characters > _MAX_BATCH_CHARACTERS:
                    break
                batch[other_key] = self._used.pop(other_key)
        return batch
