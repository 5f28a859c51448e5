"""The API tokens as a collector knows them. It keeps all in memory, so that no known sender waits for the store."""

import asyncio
import logging
from contextlib import suppress
from dataclasses import dataclass

from anyio import to_thread
from spanhouse_storage import QueryLimits, Store, StoreError
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_access.credential_cache import USE_INTERVAL
from spanhouse_access.directory import Directory
from spanhouse_access.enrolment import Permit, first_of_each_host
from spanhouse_access.roles import Action
from spanhouse_access.tokens import Token, Tokens, hash_secret

logger = logging.getLogger("spanhouse")

_POLL_SECONDS = 2.0
# The least time between two reads, however many unknown tokens arrive.
_PAUSE_SECONDS = 0.5
# Exporters give up after 10 seconds, and need time for another attempt.
_WAIT_SECONDS = 4.0
_MAX_WAITING = 500
# Behind a load balancer, the tokens can come from a replica that is older than the one that has sent the revision.
_MAX_AGE = 60_000


@dataclass(slots=True)
class Sender:
    """An API token. tenants: those for which it may send, where None is all. default_tenant: if a request has none."""

    token: Token
    tenants: frozenset[str | None]
    default_tenant: str
    last_used: int
    permit: Permit | None = None  # of an enrolled agent

    @classmethod
    def of(cls, token: Token) -> Sender:
        tenants = frozenset(tenant for tenant in token.grants.tenants if token.grants.allow(Action.SEND, tenant))
        only_tenant = next(iter(tenants)) if len(tenants) == 1 else None
        permit = Permit.of(token) if token.kind == "agent" else None
        return cls(token, tenants, only_tenant or DEFAULT_TENANT, token.last_used, permit)


class Senders:
    """A copy of the valid API tokens, which `run` keeps current. While the store is unavailable, it stays in use.

    are_required: whether all senders need credentials.
    """

    def __init__(self, store: Store, directory: Directory, *, are_required: bool = True) -> None:
        self.are_required = are_required
        self.directory = directory
        self._clock = directory.clock
        # With a client of its own, so that no flood of sign-ins delays a revocation.
        self._tokens = Tokens(store.open_pool(1, QueryLimits(threads=1)), directory.clock, store)
        self._senders: dict[str, Sender] = {}
        self._revision: object = None
        self._read_at = 0
        self._unrecorded: dict[str, Sender] = {}
        self._has_failed = False
        self._read_requested = asyncio.Event()
        self._next_read_done = asyncio.Event()
        self._waiting = 0

    def find(self, secret: str) -> Sender | None:
        """Return the sender with a secret, if it was valid at the last read and has not expired."""
        sender, now = self._senders.get(hash_secret(secret)), self._clock()
        if sender is None or now >= sender.token.expires_at:
            return None
        # The reports of an agent show when its token was used.
        if now >= sender.last_used + USE_INTERVAL and not sender.permit:
            self._unrecorded[sender.token.hash] = sender
        return sender

    async def refresh(self) -> bool:
        """Wait for a read that begins after this call, and return whether `find` now knows all earlier tokens."""
        if self._waiting >= _MAX_WAITING:
            return False
        self._read_requested.set()
        self._waiting += 1
        try:
            async with asyncio.timeout(_WAIT_SECONDS):
                await self._next_read_done.wait()
        except TimeoutError:
            return False
        finally:
            self._waiting -= 1
        return not self._has_failed

    async def run(self) -> None:
        """Read the tokens and record their use, until the task is cancelled."""
        if not self.are_required:  # until a sender shows a token, the store is never asked
            await self._read_requested.wait()
        while True:
            done, self._next_read_done = self._next_read_done, asyncio.Event()
            self._read_requested.clear()
            await self._try_to_read()
            done.set()
            with suppress(StoreError):  # a store with a full disk can still be read
                await self._record_use()
            await asyncio.sleep(_PAUSE_SECONDS)
            # Without tokens nothing can be revoked, and the first request with a new one causes a read.
            seconds = _POLL_SECONDS - _PAUSE_SECONDS if self._senders or self._has_failed else None
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._read_requested.wait()

    async def _try_to_read(self) -> None:
        try:
            revision, now = await self._tokens.revision(), self._clock()
            if revision != self._revision or not 0 <= now - self._read_at < _MAX_AGE:
                stored = await self._tokens.find(["api", "agent"])
                self._senders = await to_thread.run_sync(self._index, stored, now)
                self._revision, self._read_at = revision, now
        except Exception as error:  # if this task ended, revoked tokens would stay valid
            if not self._has_failed:
                logger.warning("cannot read the API tokens: %s; accepting known senders, others must retry", error)
            self._has_failed = True
        else:
            self._has_failed = False

    def _index(self, stored: list[Token], now: int) -> dict[str, Sender]:
        tokens = first_of_each_host(token for token in stored if token.kind == "agent")
        tokens += [token for token in stored if token.kind == "api"]
        return {token.hash: Sender.of(token) for token in tokens if token.is_valid(now)}

    async def _record_use(self) -> None:
        senders = list(self._unrecorded.values())
        await self._tokens.record_use([sender.token for sender in senders])
        for sender in senders:
            sender.last_used = self._clock()
            del self._unrecorded[sender.token.hash]
