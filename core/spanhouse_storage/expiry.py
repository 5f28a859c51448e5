"""The job that lets the embedded engine delete expired rows.

The engine would act on a jump of the clock before this process notices it. So its TTL merges stay stopped, and run only
for the tables that have expired rows by a clock that was just checked.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.expiry_hold import ExpiryHold
from spanhouse_storage.rows import select_row
from spanhouse_storage.store import Store

_INTERVAL_SECONDS = 900.0
_POLL_SECONDS = 0.25
_POLLS_PER_ROUND = 12
_EXPIRED = """
SELECT arraySort(groupUniqArray(table)) AS tables, sum(cityHash64(table, name)) AS parts,
    (SELECT count() FROM system.merges WHERE startsWith(merge_type, 'TTL')) AS merges
FROM system.parts
WHERE database = currentDatabase() AND active AND arrayExists(at -> at > 0 AND at <= {now:UInt32}, arrayConcat(
    [if(table IN (SELECT name FROM system.tables WHERE engine_full LIKE '%ttl_only_drop_parts = 1%'),
        delete_ttl_info_max, delete_ttl_info_min)],
    recompression_ttl_info.min, rows_where_ttl_info.min, group_by_ttl_info.min))
"""


class Expiry:
    """Call `step` every few seconds. after_hold: blocking work that had to wait, because it deletes expired rows."""

    def __init__(self, store: Store, after_hold: Callable[[], None] | None = None) -> None:
        self._store = store
        self._pool = store.open_pool(1, QueryLimits(seconds=60, threads=1))
        self._after_hold = after_hold
        self._was_held: bool | None = None
        self._due_at = 0.0

    async def step(self) -> None:
        hold = self._store.expiry_hold  # `promote` changes this
        is_held = hold is not None and hold.is_active()
        if self._after_hold and not is_held:
            await asyncio.to_thread(self._after_hold)
            self._after_hold = None
        if hold is None or (is_held == self._was_held and time.monotonic() < self._due_at):
            return
        await asyncio.to_thread(hold.save)
        await self._command("SYSTEM STOP TTL MERGES")
        if not is_held:
            await self._delete_expired_rows(hold)
        self._was_held, self._due_at = is_held, time.monotonic() + _INTERVAL_SECONDS

    async def _delete_expired_rows(self, hold: ExpiryHold) -> None:
        """Run TTL merges until they make no more progress. The engine rewrites a partition at most every four hours."""
        previous_parts = None
        while self._store.is_embedded:
            expired = await select_row(self._pool, _EXPIRED, {"now": int(time.time())})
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
