"""The journal, through which the processes of one store share the state of alerting."""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import reduce
from operator import xor

import anyio
from spanhouse_runtime.clock_steps import ClockWatch
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryLimits, Store, StoreUnavailable
from spanhouse_storage.leases.lease import Epoch, Lease, new_claim_id

from spanhouse_alerting.commits.clean_up import confirm_and_retire, delete_invalid_changes
from spanhouse_alerting.commits.current import CurrentRecords, Version
from spanhouse_alerting.commits.encoding import RecordDecoder
from spanhouse_alerting.commits.history import read_history
from spanhouse_alerting.commits.tables import LEASE, Tables
from spanhouse_alerting.records.record import Record


class LeaseLost(Exception):
    """Raised by a commit of a process that is not the leader."""


class Journal:
    """The current records of all tenants, and the lease that allows one process to change them.

    The leader commits in two steps: it inserts its changes, and then claims the next epoch for them. So a commit
    applies completely or not at all. Any process writes user changes, without an epoch. A record may be written in both
    ways; the later version is current.

    Tasks of one event loop may call all methods concurrently. Methods raise StoreError. After an error or a
    cancellation, a commit or user change may be stored nevertheless; a later call then applies it to `states`.

    is_only_process: whether no other process can use the store. Then the lease never expires, and an idle journal
    runs no statements. states: the records by tenant. Look them up after each call, because a reload replaces them.
    """

    def __init__(
        self,
        store: Store,
        record_types: Iterable[type[Record]],
        *,
        is_only_process: bool,
        clock: Callable[[], int] = unix_milliseconds,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        # Separate clients, so that neither users nor maintenance delay the renewal of the lease.
        pool = store.open_pool(1, QueryLimits(seconds=30, threads=1))
        self._history_pool = store.open_pool(2, store.queries.limits)
        self._maintenance_pool = store.open_pool(1, QueryLimits(seconds=240, threads=1))
        self._lease = Lease(pool, LEASE, is_only_process=is_only_process, clock=clock, monotonic=monotonic)
        self._decoder = RecordDecoder(record_types)
        self._tables = Tables(pool, self._decoder, store.secret_keys)
        self._is_only_process = is_only_process
        self._clock = clock
        self._watch = ClockWatch(clock)
        self._store = store
        self._deletions: int | None = store.deletions  # None while a reload is due for another reason
        self._lock = anyio.Lock()
        self._current = CurrentRecords()
        self.states = self._current.states
        self._applied = Epoch(0)
        self._user_batches: set[int] = set()
        self._user_checksum = 0
        self._changed_tenants: set[str] = set()
        self._is_in_doubt = True  # whether the store may have writes of this process that `states` lacks

    @property
    def is_leader(self) -> bool:
        return self.lease_seconds_left > 0

    @property
    def lease_seconds_left(self) -> float:
        """Time during which no other process can become the leader; 0 if this process is not the leader."""
        return self._lease.seconds_left if self._is_caught_up else 0.0

    @property
    def leader(self) -> str:
        """Host name and id of the process that leads as far as this one knows, or empty if none does."""
        return self._lease.leader

    @property
    def note(self) -> str:
        """The latest note that a leader committed."""
        return self._applied.note

    @property
    def clock_error(self) -> str:
        """Why this process does not lead if its clock is wrong, otherwise empty."""
        return self._lease.clock_error

    async def refresh(self) -> set[str]:
        """Apply new commits and user changes, and remove expired records. The first call loads the state.

        Return the tenants affected since the last call by user changes, or by commits that `commit` did not apply.
        If a replica lacks a part of a commit, this commit and later ones wait for another call.
        """
        async with self._lock:
            await self._follow()
            if self._watch.read_setback():  # records may have expired too early
                self._deletions = None
            if (deletions := self._store.deletions) != self._deletions:  # stored records may have lost text
                epochs = await self._lease.read(0)
                await self._reload(epochs.pop(0) if epochs and epochs[0].is_settled else Epoch(0), epochs)
                self._deletions = deletions
            self._current.remove_expired(self._clock())
            tenants, self._changed_tenants = self._changed_tenants, set()
            return tenants

    async def reread(self) -> None:
        """Apply user changes that this process has stored without the journal, as a restore does."""
        async with self._lock:
            self._is_in_doubt = True
            await self._follow()

    async def try_to_lead(self) -> bool:
        """Become the leader if the lease is available, and return `is_leader`. A new leader has all commits."""
        async with self._lock:
            if self.is_leader:
                return True
            await self._follow()
            if not self._is_only_process:
                await self._follow_commits()  # also compares the clocks
            if self._is_caught_up and await self._lease.acquire():
                await self._follow()
            return self.is_leader

    async def commit(self, changes: Mapping[str, Sequence[Record]], note: str = "") -> None:
        """Store the changed records of each tenant at once, apply them, and renew the lease. Raises LeaseLost.

        This also succeeds after the lease has expired, unless another process has taken it.
        note: short text for other processes and the next leader. If it is empty, the previous note stays.
        """
        async with self._lock:
            if self._is_in_doubt or not self._is_caught_up:
                await self._follow()
            while self._lease.is_held:
                if await self._try_to_commit(changes, note or self.note):
                    return
                await self._follow()  # the epoch went to another process, or to an earlier commit of this one
            raise LeaseLost(self.clock_error or "this process is not the leader of alerting")

    async def write(self, tenant: str, records: Sequence[Record]) -> None:
        """Store user changes, and apply them. Other processes see them after their next `refresh`."""
        if not records:
            return
        async with self._lock:
            await self._follow()  # the new versions must be greater than all stored ones
            batch, now = new_claim_id(), self._clock()
            versions = await self._next_versions({tenant: records}, batch, now)
            self._is_in_doubt = True
            await self._tables.insert(versions, now)
            self._is_in_doubt = False
            self._user_batches.add(batch)
            self._user_checksum ^= batch
            self._changed_tenants |= self._current.apply(versions)

    async def step_down(self) -> None:
        """Stop leading, so that another process can take over at once. Do nothing if this process does not lead."""
        async with self._lock:
            await self._lease.release()

    async def clean_up(self) -> None:
        """Delete invalid changes and old epochs, and move versions that have ended to the history. Call it hourly."""
        if self._store.expiry_hold and self._store.expiry_hold.is_active():
            return
        await delete_invalid_changes(self._maintenance_pool)
        await confirm_and_retire(self._maintenance_pool, self._clock())
        await self._lease.delete_old_epochs(self._maintenance_pool)  # last, because unconfirmed changes need them

    async def history[R: Record](
        self,
        tenant: str,
        record_type: type[R],
        since: int,
        until: int,
        *,
        keys: Collection[str] | None = None,
        limit: int,
    ) -> list[tuple[int, R]]:
        """Return the versions that were current or written in a range, each with the time at which it was written.

        The range includes both ends. The oldest version is first. Of more than `limit`, the newest are returned.
        """
        return await read_history(self._history_pool, self._decoder, tenant, record_type, since, until, keys, limit)

    @property
    def _is_caught_up(self) -> bool:
        return self._applied.number == self._lease.latest.number

    async def _try_to_commit(self, changes: Mapping[str, Sequence[Record]], note: str) -> bool:
        if not self._is_caught_up:
            raise StoreUnavailable("the previous commit of alerting is not visible yet; a replica may lag")
        claim, number, now = new_claim_id(), self._applied.number + 1, self._clock()
        versions = await self._next_versions(changes, claim, now)
        if self._is_only_process and not versions and note == self.note:
            return True
        self._is_in_doubt = True
        if versions:
            await self._tables.insert(versions, now, number)
        if not await self._lease.renew(claim, len(versions), note):
            return False
        self._is_in_doubt = False
        self._applied = Epoch(number, note=note)
        self._current.apply(versions)
        return True

    async def _next_versions(self, changes: Mapping[str, Sequence[Record]], batch: int, now: int) -> list[Version]:
        """Create versions in a worker thread. The caller holds the lock, so no record changes meanwhile."""
        return await anyio.to_thread.run_sync(self._current.next_versions, changes, batch, now) if changes else []

    async def _follow(self) -> None:
        if self._is_only_process and not self._is_in_doubt:
            return
        last_epoch, batches = await self._tables.read_updates(self._user_checksum)
        if last_epoch > self._applied.number:
            await self._follow_commits()
        if batches is not None:
            new_batches, user_changes = await self._tables.read_user_changes(batches - self._user_batches)
            self._set_user_batches((self._user_batches & batches) | new_batches)
            self._changed_tenants |= self._current.apply(user_changes)
        self._is_in_doubt = False

    def _set_user_batches(self, batches: set[int]) -> None:
        self._user_batches, self._user_checksum = batches, reduce(xor, batches, 0)

    async def _follow_commits(self) -> None:
        epochs = await self._lease.read(self._applied.number)
        if epochs and epochs[0].is_settled:
            await self._reload(epochs[0], epochs[1:])
        else:
            self._applied, changes = await self._tables.read_commits(self._applied, epochs)
            self._changed_tenants |= self._current.apply(changes)

    async def _reload(self, settled: Epoch, later: Sequence[Epoch]) -> None:
        """Replace the state, at the start or after a long pause, because commits may have been retired meanwhile."""
        versions = await self._tables.read_settled(settled.number)
        applied, changes = await self._tables.read_commits(settled, later)
        batches, user_changes = await self._tables.read_user_changes((await self._tables.read_updates())[1] or ())
        self._changed_tenants |= set(self.states)
        self._current.clear()
        self._changed_tenants |= self._current.apply([*versions, *changes, *user_changes])
        self._applied = applied
        self._set_user_batches(batches)
