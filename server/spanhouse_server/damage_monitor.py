"""The job that looks for damaged parts while a server runs, and its metrics."""

import time
from collections import defaultdict
from itertools import accumulate

from prometheus_client import CollectorRegistry
from spanhouse_runtime.declared_metric import DeclaredMetrics, gauge
from spanhouse_runtime.periodic import Job
from spanhouse_storage import Store
from spanhouse_storage.config import MIB
from spanhouse_storage.damage.checks import LIMITS, check_parts, forget_removed_parts, read_parts
from spanhouse_storage.damage.parts import ACCESS_TABLES, Damage, format_time_range, join_time_ranges
from spanhouse_storage.damage.repair import record_access_parts
from spanhouse_storage.damage.server_parts import read_server_damage
from spanhouse_storage.errors import DAMAGE_CODES, StoreUnavailable, mentioned_parts
from spanhouse_storage.tables import HISTORY, TABLES

_INTERVAL = 2.0
_POLL_SECONDS = 30.0
# What each start checks. A larger part is checked when a statement or merge fails on it.
_START_BYTES, _START_PARTS = 256 * MIB, 1000
_ERRORS = "SELECT value, last_error_message AS message FROM system.errors WHERE code IN {codes:Array(Int32)}"


class DamageMetrics(DeclaredMetrics):
    damaged_parts = gauge("spanhouse_damaged_parts", "parts", "Parts of tables that are damaged or missing.")
    damaged_rows = gauge(
        "spanhouse_damaged_rows",
        "rows",
        "Rows of these parts, as far as known. With the state `replaced`, other parts have them.",
        ("table", "state", "time_range"),
    )


class DamageMonitor:
    def __init__(self, store: Store, registry: CollectorRegistry) -> None:
        self._store = store
        self._pool = store.open_pool(1, LIMITS)
        self._metrics = DamageMetrics(registry)
        self._metrics.damaged_parts.set_function(lambda: len(store.damage.entries))
        self._published: tuple[Damage, ...] = ()
        self._has_checked_small_parts = False
        self._access_writes = self._writes = store.write_count()
        self._errors: list[dict[str, object]] = []
        self._next_poll = 0.0

    async def check_at_start(self) -> None:
        """Check the parts whose damage would give wrong answers instead of errors. Raises StoreError."""
        if self._store.is_embedded:
            parts = [
                part
                for part in await read_parts(self._pool)
                # Queries skip a part by its times, whose file has no checksum of its own.
                if part.table in ACCESS_TABLES
                or (part.table in HISTORY and part.partition_range and not part.has_valid_times)
            ]
            await check_parts(self._store, self._pool, parts)
            self._store.damage.require_intact_access()
        self._publish()

    async def run(self) -> None:
        await Job("look for damaged parts", self._step, silent_errors=(StoreUnavailable,)).repeat(_INTERVAL)

    async def _step(self) -> None:
        store = self._store
        self._publish()
        if time.monotonic() >= self._next_poll:
            self._next_poll = time.monotonic() + _POLL_SECONDS
            await (self._read_errors() if store.is_embedded else read_server_damage(store, self._pool))
            await forget_removed_parts(store, self._pool)
        if (writes := store.write_count(*ACCESS_TABLES)) != self._access_writes:
            await record_access_parts(store, self._pool)
            self._access_writes = writes
        if store.is_embedded and not self._has_checked_small_parts:
            parts = sorted(await read_parts(self._pool), key=lambda part: part.bytes)[:_START_PARTS]
            totals = accumulate(part.bytes for part in parts)
            small_parts = [part for part, total in zip(parts, totals, strict=True) if total <= _START_BYTES]
            self._has_checked_small_parts = True  # a failure is logged, and would repeat
            await check_parts(store, self._pool, small_parts)
        await self._check_suspects()
        self._publish()

    async def _read_errors(self) -> None:
        """Find the parts on which merges and inserts have failed. Both follow writes."""
        if (writes := self._store.write_count(*TABLES)) != self._writes:
            errors = (await self._pool.rows(_ERRORS, {"codes": sorted(DAMAGE_CODES)})).rows
            messages = [error["message"] for error in errors if error not in self._errors]
            self._store.damage.suspects.update(mentioned_parts(" ".join(messages)))
            self._errors, self._writes = errors, writes

    async def _check_suspects(self) -> None:
        register = self._store.damage
        names, register.suspects = register.suspects, set()
        if not names or self._store.layout.is_cluster:  # a replica checks and fetches such parts itself
            return
        known = {damage.part for damage in register.entries}
        if parts := [part for part in await read_parts(self._pool) if part.name in names and part not in known]:
            await check_parts(self._store, self._pool, parts)

    def _publish(self) -> None:
        if (entries := self._store.damage.entries) == self._published:
            return
        groups = defaultdict(list)
        for damage in entries:
            groups[damage.part.table, damage.state].append(damage.part)
        self._metrics.damaged_rows.clear()
        for (table, state), parts in groups.items():
            times = format_time_range(time_range) if (time_range := join_time_ranges(parts)) else ""
            self._metrics.damaged_rows.labels(table, state, times).set(sum(part.rows for part in parts))
        self._published = entries
