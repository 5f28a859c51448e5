"""The job that lets the embedded engine delete expired rows.

The engine would act on a jump of the clock before this process notices it. So its TTL merges stay stopped, and run only
for the tables that have expired rows by a clock that was just checked.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.engine.expiry_hold import ExpiryHold
from spanhouse_storage.engine.spare_space import SPARE_BYTES
from spanhouse_storage.retention.expired_parts import drop_expired_parts
from spanhouse_storage.retention.periods import read_ttls, read_unfinished_changes
from spanhouse_storage.rows import select_row
from spanhouse_storage.store import Store

logger = logging.getLogger("spanhouse")

_MAX_PREPARATION_SECONDS = 3600.0
_INTERVAL_SECONDS = 900.0
_POLL_SECONDS = 0.25
_POLLS_PER_ROUND = 12
# Until a change of the retention is finished, the parts of its table have the expiry of the former period.
_EXPIRED = """
SELECT arraySort(groupUniqArray(table)) AS tables, sum(cityHash64(table, name)) AS parts,
    (SELECT count() FROM system.merges WHERE startsWith(merge_type, 'TTL')) AS merges
FROM system.parts
WHERE database = currentDatabase() AND active AND NOT has({skipped:Array(String)}, table)
AND arrayExists(at -> at > 0 AND at <= {now:UInt32}, arrayConcat(
    [if(table IN (SELECT name FROM system.tables WHERE engine_full LIKE '%ttl_only_drop_parts = 1%'),
        delete_ttl_info_max, delete_ttl_info_min)],
    recompression_ttl_info.min, rows_where_ttl_info.min, group_by_ttl_info.min))
"""


def expiry_time(store: Store, now: int) -> int:
    """Return the time by which rows may have expired, which is before `now` during a hold. Both are unix seconds."""
    return now - store.expiry_hold.held_seconds() if store.expiry_hold else now


def is_disk_full(store: Store, min_free_bytes: int) -> bool:
    """Return whether the embedded engine has too little space for new data. That of a server is unknown."""
    return store.spare_space is not None and store.spare_space.free_bytes() < max(min_free_bytes, SPARE_BYTES)


def end_hold_if_full(store: Store, min_free_bytes: int) -> None:
    """Let data expire at once if the disk has too little space for new data."""
    if (hold := store.expiry_hold) and hold.is_active() and is_disk_full(store, min_free_bytes):
        logger.warning("the disk is full, so expired data is deleted although the clock has jumped")
        hold.end()


class Expiry:
    """Call `step` every few seconds.

    after_hold: blocking work that had to wait, because it deletes expired rows.
    roll_up: brings the rollups up to date before a hold ends, and returns whether it has succeeded.
    min_free_bytes: with less, the disk counts as full.
    """

    def __init__(
        self,
        store: Store,
        after_hold: Callable[[], None] | None = None,
        *,
        roll_up: Callable[[], Awaitable[bool]] | None = None,
        min_free_bytes: int = 0,
    ) -> None:
        self._store = store
        self._pool = store.open_pool(1, QueryLimits(seconds=60, threads=1))
        self._after_hold = after_hold
        self._roll_up = roll_up
        self._min_free_bytes = min_free_bytes
        self._was_held: bool | None = None
        self._due_at = 0.0
        self._preparation_began: float | None = None

    async def step(self) -> None:
        hold = self._store.expiry_hold  # `promote` changes this
        end_hold_if_full(self._store, self._min_free_bytes)
        if hold and hold.may_end():
            await self._try_to_end(hold)
        else:
            self._preparation_began = None
        is_held = hold is not None and hold.is_active()
        if not is_held:
            await self._run_postponed_work()
        if hold is None or (is_held == self._was_held and time.monotonic() < self._due_at):
            return
        await asyncio.to_thread(hold.save)
        await self._command("SYSTEM STOP TTL MERGES")
        if not is_held:
            await self._drop_expired_parts(hold)
            await self._delete_expired_rows(hold)
        self._was_held, self._due_at = is_held, time.monotonic() + _INTERVAL_SECONDS

    async def _try_to_end(self, hold: ExpiryHold) -> None:
        """End a hold once the rollups have the old data, and all parts have the present periods."""
        self._preparation_began = self._preparation_began or time.monotonic()
        if time.monotonic() - self._preparation_began > _MAX_PREPARATION_SECONDS:
            logger.warning("the rollups or a change of the retention did not finish within an hour; old data expires")
            hold.end()
            return
        if (self._roll_up and not await self._roll_up()) or not hold.may_end():
            return
        await self._run_postponed_work()
        # After a restart without a hold, the engine would delete parts by their former, perhaps shorter period.
        if not await asyncio.to_thread(read_unfinished_changes, self._store) and hold.may_end():
            hold.end()

    async def _run_postponed_work(self) -> None:
        if self._after_hold:
            await asyncio.to_thread(self._after_hold)
            self._after_hold = None

    async def _drop_expired_parts(self, hold: ExpiryHold) -> None:
        ttls = await asyncio.to_thread(read_ttls, self._store)
        now = int(time.time())  # before the clock is checked
        if not hold.is_active():
            current_ttls = {table: rules for table, rules in ttls.items() if not rules.is_postponed}
            await asyncio.to_thread(drop_expired_parts, self._store, current_ttls, now)

    async def _delete_expired_rows(self, hold: ExpiryHold) -> None:
        """Run TTL merges until they make no more progress. The engine rewrites a partition at most every four hours."""
        previous_parts = None
        unfinished = await asyncio.to_thread(read_unfinished_changes, self._store)
        if unfinished and self._was_held is False:  # otherwise, they may have only just begun
            logger.warning(
                "the new retention is not applied to all parts of %s yet, which may need more free disk space; "
                "expired days are deleted anyway",
                ", ".join(unfinished),
            )
        while self._store.is_embedded:
            expired = await select_row(self._pool, _EXPIRED, {"now": int(time.time()), "skipped": unfinished})
            if not expired["merges"] and (not expired["tables"] or expired["parts"] == previous_parts):
                break
            previous_parts = expired["parts"]
            if not await self._run_merges(expired["tables"], hold):
                break
        if previous_parts is not None:
            await self._command("SYSTEM STOP TTL MERGES")

    async def _run_merges(self, tables: list[str], hold: ExpiryHold) -> bool:
        """Wake some tables, give them a few seconds, and return whether the clock can still be trusted."""
        for table in tables:
            if hold.is_active():
                return False
            await self._command(f"SYSTEM START TTL MERGES `{table}`")
        for _ in range(_POLLS_PER_ROUND):
            await asyncio.sleep(_POLL_SECONDS)
            if hold.is_active():
                return False
        return True

    async def _command(self, sql: str) -> None:
        if self._store.is_embedded:
            await self._pool.command(sql)
