"""Leases, with which the processes of one store elect a leader for a task.

A lease is a sequence of numbered epochs in the table `leases`. A process acquires or renews it by inserting the next
number, which is also the deduplication token of the insert, so ClickHouse stores only the first claim. Durations are
measured with each process's own monotonic clock. Replicas may lag, and no query needs sequential consistency.

An epoch can put rows of other tables in force: the holder writes them with the id of its next claim, and then renews
the lease with this id and their number. Readers use the rows once they see the epoch and that many rows.
"""

import logging
import math
import secrets
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass

import anyio
from spanhouse_runtime.units import unix_milliseconds

from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_row

logger = logging.getLogger(__name__)

TAKEOVER_SECONDS = 15.0
"""Time without a new epoch after which another process may acquire the lease."""
HOLD_SECONDS = 0.95 * TAKEOVER_SECONDS
"""Time for which a claim makes its holder the leader. It is shorter, because clocks run at different rates."""
MAX_CLOCK_OFFSET = 5000
MAX_REPLICA_LAG = 600_000
"""Milliseconds after which an epoch and its rows are assumed to be on all replicas. Readers then stop waiting."""

_READ_DELAYS = (0.0, 0.02, 0.1, 0.4, 1.0, 1.5, 2.0)

# ClickHouse remembers a limited number of tokens. The condition stops claims that are older than all of these.
_CLAIM = """
INSERT INTO leases (name, epoch, holder, claim, announced, note, is_released)
SELECT {name:String}, {epoch:UInt64}, {holder:String}, {claim:UInt64}, {announced:UInt32}, {note:String},
    {is_released:Bool}
WHERE (SELECT count() FROM leases WHERE name = {name:String} AND epoch >= {epoch:UInt64}) = 0
"""
# An aggregation always has a row, so the time arrives also if there is no epoch.
_READ = """
SELECT toUnixTimestamp64Milli(now64(3)) AS now,
    groupArray((epoch, holder, claim, announced, note, is_released, toUnixTimestamp64Milli(at))) AS epochs
FROM leases
WHERE name = {name:String} AND epoch > {after:UInt64} AND epoch >= (
    SELECT max(epoch) FROM leases
    WHERE name = {name:String} AND epoch > {after:UInt64} AND at < now64(3) - toIntervalMillisecond({lag:UInt32}))
"""
_OLD_EPOCHS = """
SELECT min(epoch) AS first, max(epoch) AS last FROM leases WHERE name = {name:String} AND at < now() - INTERVAL 7 DAY
"""
_DELETE = "ALTER TABLE leases DELETE WHERE name = {name:String} AND epoch < {epoch:UInt64}"


@dataclass(frozen=True, slots=True)
class Epoch:
    """A successful claim of a lease.

    claim: id of the claim. announced: number of rows that it puts in force. note: text for the next holder.
    is_released: whether the holder stepped down. is_settled: whether it is older than MAX_REPLICA_LAG.
    """

    number: int
    holder: str = ""
    claim: int = 0
    announced: int = 0
    note: str = ""
    is_released: bool = True
    is_settled: bool = False


def new_claim_id() -> int:
    return secrets.randbits(63)


class Lease:
    """One process's view of a lease. Call `read` and `acquire` to become the leader, then `renew` every 5 s.

    Calls must not overlap, except for `delete_old_epochs`. They raise StoreError. A claim that fails or is cancelled
    may still be stored. The next claim is for the same epoch, so at most one of them succeeds, and any later read
    shows which.

    pool: from `Store.open_pool`. is_only_process: whether no other process can use the store, so that the lease is
    available at once and never expires. latest: the last epoch that was read. clock_error: why this process does not
    lead, if its clock differs from that of ClickHouse. checks_clock: whether that matters for the task.
    """

    def __init__(
        self,
        pool: QueryPool,
        name: str,
        *,
        is_only_process: bool = False,
        checks_clock: bool = True,
        clock: Callable[[], int] = unix_milliseconds,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.name = name
        self.holder = f"{socket.gethostname()}-{secrets.token_hex(6)}"
        self.latest = Epoch(0)
        self.clock_error = ""
        self._pool = pool
        self._is_only_process = is_only_process
        self._checks_clock = checks_clock and not is_only_process
        self._clock = clock
        self._monotonic = monotonic
        self._epoch_read_at = -math.inf
        self._held_until: float | None = None
        self._claims: dict[int, float] = {}  # start times of the claims for the next epoch

    @property
    def is_held(self) -> bool:
        """Whether this process may renew the lease: as far as it knows, nobody has taken it, even if it has expired."""
        return self._held_until is not None and not self.clock_error

    @property
    def seconds_left(self) -> float:
        """Time during which no other process can become the leader; 0 if this process is not the leader."""
        if self._held_until is None or self.clock_error:
            return 0.0
        return math.inf if self._is_only_process else max(0.0, self._held_until - self._monotonic())

    @property
    def leader(self) -> str:
        """The holder that leads as far as this process knows, or empty if the lease is available."""
        if self.seconds_left > 0:
            return self.holder
        has_ended = self.latest.is_released or self._monotonic() - self._epoch_read_at >= TAKEOVER_SECONDS
        return "" if has_ended or self._is_only_process or self.latest.holder == self.holder else self.latest.holder

    async def read(self, after: int | None = None) -> list[Epoch]:
        """Return the epochs after a number, by default the new ones, in order. Lagging replicas can cause gaps.

        Of the settled epochs, only the last is returned, so the size of the result is limited.
        """
        after = self.latest.number if after is None else after
        started = self._clock()
        row = await select_row(self._pool, _READ, {"name": self.name, "after": after, "lag": MAX_REPLICA_LAG})
        if self._checks_clock:
            self._check_clock(max(started - row["now"], row["now"] - self._clock()))
        epochs = [
            Epoch(number, holder, claim, announced, note, is_released, at < row["now"] - MAX_REPLICA_LAG)
            for number, holder, claim, announced, note, is_released, at in sorted(row["epochs"])
        ]
        if epochs and epochs[-1].number > self.latest.number:
            self.latest, self._epoch_read_at = epochs[-1], self._monotonic()
            claimed_at = self._claims.get(self.latest.claim)
            self._held_until = None if claimed_at is None else claimed_at + HOLD_SECONDS
            self._claims.clear()
        return epochs

    async def acquire(self) -> bool:
        """Claim the lease if it was available at the last `read`, and return whether this process is the leader."""
        if self._is_only_process:
            self._held_until = math.inf
        elif self.leader in ("", self.holder) and not self.clock_error:
            await self.renew()
        return self.seconds_left > 0

    async def renew(self, claim: int | None = None, announced: int = 0, note: str | None = None) -> bool:
        """Claim the next epoch, and return whether this claim got it. Without a note, the previous one stays.

        If the result is False but `is_held` is still true, an earlier claim of this process got the epoch.
        """
        claim = new_claim_id() if claim is None else claim
        self._claims[claim] = self._monotonic()
        return await self._claim(claim, announced, self.latest.note if note is None else note, is_released=False)

    async def release(self) -> None:
        """Stop leading, and let other processes acquire the lease at once."""
        may_hold = self._held_until is not None or bool(self._claims)
        self._held_until = None
        self._claims.clear()
        while may_hold and not self._is_only_process:
            is_stored = await self._claim(new_claim_id(), 0, self.latest.note, is_released=True)
            may_hold = not is_stored and self.latest.holder == self.holder

    async def delete_old_epochs(self, pool: QueryPool) -> None:
        """Delete the epochs that are older than a week, except for the last of them. pool: for slow statements."""
        old = await select_row(pool, _OLD_EPOCHS, {"name": self.name})
        if old["first"] < old["last"]:
            await pool.execute(_DELETE, {"name": self.name, "epoch": old["last"]})

    async def _claim(self, claim: int, announced: int, note: str, *, is_released: bool) -> bool:
        number = self.latest.number + 1
        row = {"name": self.name, "epoch": number, "holder": self.holder, "claim": claim, "announced": announced}
        for token in self._pool.layout.exclusive_tokens(f"{self.name}-{number}"):
            await self._pool.execute(
                _CLAIM,
                {**row, "note": note, "is_released": is_released},
                settings={"insert_deduplicate": 1, "insert_deduplication_token": token},
            )
            for delay in _READ_DELAYS:
                await anyio.sleep(delay)
                epochs = await self.read(number - 1)
                if epochs and (epochs[0].number == number or epochs[0].is_settled):
                    return epochs[0].claim == claim
        raise StoreUnavailable(f"epoch {number} of the lease {self.name!r} is not visible yet; a replica may lag")

    def _check_clock(self, offset: int) -> None:
        if offset <= MAX_CLOCK_OFFSET:
            self.clock_error = ""
        elif not self.clock_error:
            self.clock_error = f"the clock of this process differs from that of ClickHouse by {offset / 1000:.0f} s"
            logger.error("%s; it does not lead %s until the clocks agree", self.clock_error, self.name)
