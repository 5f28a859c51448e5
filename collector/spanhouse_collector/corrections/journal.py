"""The table `corrections`, with which each plan is carried out once, also after a kill and with two leaders.

number   plan
6        -        nothing is under way
7        {...}    stored first. Its token is its number, so that of two leaders who have read 6, one fails
8        -        stored after the writes of the plan. A leader that reads 7 repeats these first
"""

import uuid

from anyio import CapacityLimiter, to_thread
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store, StoreUnavailable
from spanhouse_storage.engine.interface import TRACES
from spanhouse_storage.rows import insert_rows
from spanhouse_storage.size_limit.oldest_rows import require_space

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.corrections.plan import Plan

_LAST = "SELECT number, plan, watermark FROM corrections ORDER BY number DESC, watermark DESC LIMIT 1"
_NOW = "SELECT 0 AS number, '' AS plan, toInt64(toUnixTimestamp(now())) AS watermark"
_INSERTER = "corrections"
_SAVE_SECONDS = 5 * MINUTE_S
_REPLICA_SECONDS = 60.0


class Journal(DatabaseTask):
    """watermark: see `Segments`. inserting: see `EdgeRollup`."""

    def __init__(self, store: Store, limits: QueryLimits, inserting: CapacityLimiter) -> None:
        super().__init__(store, limits)
        self._inserting = inserting
        self._number = 0
        self.watermark = 0

    async def resume(self) -> None:
        """Read the progress of an earlier process, and complete its plan."""
        rows = await self._rows(_LAST)
        (row,) = rows or await self._rows(_NOW)
        self._number, self.watermark = row["number"], row["watermark"]
        if row["plan"]:
            await self._complete(Plan.model_validate_json(row["plan"]))
        elif not rows:
            await self._append(0)

    async def save(self, watermark: int) -> None:
        """Record the progress now and then. Examining a segment again changes nothing."""
        if abs(watermark - self.watermark) >= _SAVE_SECONDS:
            self.watermark = watermark
            await self._append(self._number)

    async def carry_out(self, tenant: str, plan: Plan) -> None:
        """Make the writes of a plan. After a StoreError, only `resume` may be called."""
        text, number = await to_thread.run_sync(plan.model_dump_json), self._number + 1
        await self._append(number, tenant, text, token=f"plan {number}")
        (last,) = await self._rows(_LAST)
        if last["number"] < number:  # a server that is killed can remember a token without its row
            await self._append(number + 1)
        if last["plan"] != text:
            raise StoreUnavailable("another collector has begun a correction")
        await self._complete(plan)

    async def wait_for_spans(self) -> None:
        """Wait until the next statement finds the spans that were stored or changed, whichever replica it reads."""
        if not await self._store.queries.wait_for_replicas("spans_v2", _REPLICA_SECONDS):
            raise StoreUnavailable("a replica of the table spans_v2 lags; see `system.replication_queue`")

    async def _complete(self, plan: Plan) -> None:
        if self._store.is_embedded:
            await require_space(self._store.queries, "correcting spans", "spans_v2")
        for action, condition in plan.mutations:
            settings = {"mutations_sync": 1}
            await self._store.queries.execute(f"{action} WHERE {condition}", settings=settings, limits=self._limits)
        await self.wait_for_spans()
        # A cluster does not wait for a shard that is down. Its spans would be corrected a second time.
        for _, condition in plan.mutations:
            if await self._rows(f"SELECT 1 FROM spans_v2 WHERE {condition} LIMIT 1"):  # noqa: S608 - see plan.py
                raise StoreUnavailable("a shard has not applied a mutation of spans_v2; see `system.mutations`")
        await to_thread.run_sync(self._insert_blocks, plan, limiter=self._inserting)
        await self._append(self._number + 1)

    def _insert_blocks(self, plan: Plan) -> None:
        for shard, blocks in zip(self._store.shards.current(len(plan.blocks)), plan.blocks, strict=False):
            for table, block in blocks:
                self._store.insert_block(table, block, plan.token, TRACES, shard, _INSERTER)

    async def _append(self, number: int, tenant: str = "", plan: str = "", token: str = "") -> None:
        row = {"number": number, "tenant": tenant, "plan": plan, "watermark": self.watermark}
        token = token or uuid.uuid4().hex
        await insert_rows(self._store.queries, "corrections", [row], {"number": "UInt64"}, token=token)
        self._number = number
