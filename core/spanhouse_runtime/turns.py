"""How tenants share what is scarce: threads, clients of the store, slots for requests, memory, and the WAL.

Work that can wait takes `Turns`. With four slots, of which `shop` holds all, let these wait, in the order of arrival:

    shop: subscription, shop: query, shop: rule, blog: query

The first free slot goes to `blog`, because it holds the fewest. Among equals, the tenant whose last turn is the oldest
comes first. The next slots go to the rule, the query and the subscription of `shop`, by their rank. When `blog` has
finished, one slot stays free for a moment, because its request usually needs another one soon. Subscriptions
can skip evaluations, so they leave even more: while `blog` is active, they get a quarter of the slots.

Work that is refused instead, such as a request with spans, asks `has_room`.
"""

import asyncio
import bisect
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from enum import IntEnum

_KEEP_FREE_SECONDS = 1.0
_SUBSCRIPTION_DIVISOR = 4
_RESERVE_DIVISOR = 16
_NO_TENANT = ""
"""Work of the process takes turns as one more tenant. It is always active, so nothing is kept free for it."""


class Rank(IntEnum):
    """The order of the work of one tenant."""

    RULE = 0
    QUERY = 1
    SUBSCRIPTION = 2


_current: ContextVar[tuple[str, Rank]] = ContextVar("tenant_and_rank", default=(_NO_TENANT, Rank.QUERY))


@contextmanager
def working_for(tenant: str, rank: Rank) -> Iterator[None]:
    """Assign the turns of the current task to a tenant, with those of the tasks and threads that it starts."""
    token = _current.set((tenant, rank))
    try:
        yield
    finally:
        _current.reset(token)


def for_current_tenant[Item](items: AsyncIterator[Item]) -> AsyncIterator[Item]:
    """Let a generator keep the present tenant and rank, also if it continues after the end of `working_for`."""
    tenant, rank = _current.get()

    async def generate() -> AsyncIterator[Item]:
        while True:
            with working_for(tenant, rank):
                try:
                    item = await anext(items)
                except StopAsyncIteration:
                    return
            yield item

    return generate()


@dataclass(eq=False, slots=True)
class Turn:
    """The use of one slot. on_begin: is called when the slot is assigned."""

    tenant: str
    rank: Rank
    on_begin: Callable[[Turn], object]
    has_begun: bool = False


class Turns:
    """Assigns slots to tenants. All callers must use the same event loop, or the same lock.

    spare: further slots, only for tenants that hold none. A newcomer then does not wait for long work to end.
    """

    def __init__(self, slots: int, *, spare: int = 0, clock: Callable[[], float] = time.monotonic) -> None:
        self._slots = slots
        self._spare = spare
        self._clock = clock
        self._held: Counter[str] = Counter()
        self._held_by_subscriptions: Counter[str] = Counter()
        self._waiting: dict[str, list[Turn]] = {}
        self._last_use: dict[str, float] = {}  # of the active tenants, which hold, wait, or have just finished

    @property
    def busy(self) -> int:
        return sum(tuple(self._held.values()))  # a copy, because metrics are read in other threads

    def count_waiting(self, tenant: str | None = None) -> int:
        """Return how many turns of a tenant, or of all, have not begun."""
        return sum(len(turns) for name, turns in tuple(self._waiting.items()) if tenant in (None, name))

    @asynccontextmanager
    async def take(
        self, tenant: str | None = None, rank: Rank | None = None, *, max_wait: float | None = None
    ) -> AsyncIterator[None]:
        """Wait for a slot, and hold it within this context. The defaults are those of `working_for`.

        max_wait: the seconds after which TimeoutError ends the wait.
        """
        has_begun = asyncio.Event()
        turn = self.ask(lambda _: has_begun.set(), tenant, rank)
        try:
            if not turn.has_begun:
                await asyncio.wait_for(has_begun.wait(), max_wait)
            yield
        finally:
            self.end(turn)
            if len(self._last_use) > 1 and turn.tenant not in self._held:  # slots may be kept free now
                asyncio.get_running_loop().call_later(_KEEP_FREE_SECONDS, self._assign)

    def ask(self, on_begin: Callable[[Turn], object], tenant: str | None = None, rank: Rank | None = None) -> Turn:
        """Queue a turn, which may begin at once. The caller must `end` it, whether it has begun or not."""
        current_tenant, current_rank = _current.get()
        turn = Turn(current_tenant if tenant is None else tenant, current_rank if rank is None else rank, on_begin)
        self._last_use.setdefault(turn.tenant, self._clock() - _KEEP_FREE_SECONDS)
        bisect.insort(self._waiting.setdefault(turn.tenant, []), turn, key=lambda other: other.rank)
        self._assign()
        return turn

    def end(self, turn: Turn) -> None:
        """Free the slot of a turn, or its place in the queue."""
        if turn.has_begun:
            self._held -= {turn.tenant: 1}
            self._held_by_subscriptions -= {turn.tenant: turn.rank is Rank.SUBSCRIPTION}
            self._last_use[turn.tenant] = self._clock()
        else:
            self._dequeue(turn)
        self._assign()

    def _assign(self) -> None:
        for tenant in self._idle_tenants:
            if self._clock() - self._last_use[tenant] >= _KEEP_FREE_SECONDS:
                del self._last_use[tenant]
        while ready_turns := [turns[0] for turns in self._waiting.values() if self._may_begin(turns[0])]:
            turn = min(ready_turns, key=lambda turn: (self._held[turn.tenant], self._last_use[turn.tenant]))
            self._dequeue(turn)
            self._held[turn.tenant] += 1
            self._held_by_subscriptions[turn.tenant] += turn.rank is Rank.SUBSCRIPTION
            self._last_use[turn.tenant] = self._clock()
            turn.has_begun = True
            turn.on_begin(turn)

    @property
    def _idle_tenants(self) -> set[str]:
        return self._last_use.keys() - self._held.keys() - self._waiting.keys()

    def _may_begin(self, turn: Turn) -> bool:
        held, free = self._held[turn.tenant], self._slots - self._held.total()
        if not held:
            return free + self._spare > 0
        has_its_share = self._held_by_subscriptions[turn.tenant] >= max(1, self._slots // _SUBSCRIPTION_DIVISOR)
        if turn.rank is Rank.SUBSCRIPTION and has_its_share and self._last_use.keys() - {turn.tenant, _NO_TENANT}:
            return False
        return free > (1 if self._idle_tenants - {_NO_TENANT} else 0)

    def _dequeue(self, turn: Turn) -> None:
        self._waiting[turn.tenant].remove(turn)
        if not self._waiting[turn.tenant]:
            del self._waiting[turn.tenant]


def has_room(holdings: Mapping[str, int], tenant: str, amount: int, limit: int, share: float = 1.0) -> bool:
    """Return whether a tenant may add an amount to what all tenants hold of a limit.

    Of 1,600, the last 100 are a reserve for tenants that hold at most 100. So a flood is refused at 1,500, and a small
    sender is not.

    share: the part of the limit that less important work may fill. For a small sender, only what the small ones hold
    counts towards it.
    """
    reserve, total = limit // _RESERVE_DIVISOR, sum(holdings.values()) + amount
    if total <= min(limit * share, limit - reserve):
        return True
    small_total = sum(held for held in holdings.values() if held <= reserve) + amount
    return holdings.get(tenant, 0) + amount <= reserve and total <= limit and small_total <= limit * share
