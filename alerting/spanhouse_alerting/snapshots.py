"""Computations over all alerts of a tenant, which take too long for the event loop."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import dataclass
from weakref import WeakKeyDictionary

from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.router import Router


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state and the router of a tenant at one instant. Later commits do not change it."""

    state: TenantState
    router: Router
    now: int


class SnapshotThread:
    """Runs one computation at a time, because they share the indexes of states and the caches of routers.

    Only these computations may ask a router what suppresses an alert.
    """

    def __init__(self) -> None:
        self._executor = ThreadPoolExecutor(1, "alerting")
        self._latest_copies: WeakKeyDictionary[TenantState, TenantState] = WeakKeyDictionary()

    async def run[T](self, function: Callable[[Snapshot], T], state: TenantState, router: Router, now: int) -> T:
        """Call a function with a copy of a state. If it has begun, a cancellation does not stop it."""
        copy = state.copy()

        def compute() -> T:
            if earlier := self._latest_copies.get(state):
                copy.take_indexes(earlier)
            self._latest_copies[state] = copy
            return function(Snapshot(copy, router, now))

        return await asyncio.get_running_loop().run_in_executor(self._executor, copy_context().run, compute)
