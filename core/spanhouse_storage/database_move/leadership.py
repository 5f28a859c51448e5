"""The leases that a move holds: one against a second move, and that of rollups, so that they wait for the history."""

import time
from collections.abc import Callable

import anyio

from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases.keepers import POLL_SECONDS, BlockingLeaseKeeper
from spanhouse_storage.leases.lease import HOLD_SECONDS


class Leadership:
    """Holds the leases after `acquire`, while `renew` is called every few seconds. Raises StoreError."""

    def __init__(self, move: BlockingLeaseKeeper, rollup: BlockingLeaseKeeper) -> None:
        self._move = move
        self._rollup = rollup
        self._rollups_end = 0.0

    def acquire(self, report: Callable[[str], None]) -> None:
        move = self._move.lease
        anyio.run(move.read)
        epoch = move.latest.number
        if move.leader:
            report("Waiting until an earlier run has ended.")

        def refuse_running_move() -> None:
            if move.latest.number > epoch and not move.latest.is_released:
                raise StoreError(f"another `spanhouse promote` is running, as {move.latest.holder}")

        self._move.hold(refuse_running_move)
        self.renew()

    def renew(self) -> None:
        if self._move.needs_renewal or self._rollup.needs_renewal:
            anyio.run(self._renew)

    def wait_for_rollups(self) -> None:
        """Block until no collector takes itself for the leader."""
        self.renew()
        while time.monotonic() < self._rollups_end:
            time.sleep(POLL_SECONDS)
            self.renew()

    async def _renew(self) -> None:
        move, rollup = self._move.lease, self._rollup.lease
        if not await move.renew() and not move.is_held:
            raise StoreError(f"another `spanhouse promote` has taken over, as {move.latest.holder}")
        while True:  # a claim of the next epoch takes the lease from a running collector
            await rollup.read()
            latest = rollup.latest
            if await rollup.renew():
                break
        if not latest.is_released and latest.holder != rollup.holder:
            self._rollups_end = time.monotonic() + HOLD_SECONDS
