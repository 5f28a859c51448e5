"""The move of a store from the embedded engine to a server: switch, copy the history, compare, retire the engine.

Each result is on disk before the next action relies on it, so the process may be killed at any moment.
"""

import logging
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, closing, suppress
from dataclasses import replace
from typing import Any

import anyio
from anyio import to_thread
from spanhouse_runtime.durable_files import sync_directory

from spanhouse_storage.config import MIB, EmbeddedConfig, QueryLimits, ServerConfig, StoreConfig
from spanhouse_storage.damage import checks
from spanhouse_storage.damage.links import find_databases
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.errors import StoreError
from spanhouse_storage.migrations import check_schema, migrate
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.blocks import BlockReader, insert_block
from spanhouse_storage.promotion.comparison import compare
from spanhouse_storage.promotion.files import Progress, PromotionFiles
from spanhouse_storage.promotion.plan import Plan, make_plan
from spanhouse_storage.promotion.switch import copy_state
from spanhouse_storage.promotion.tables import Key, read_tables
from spanhouse_storage.promotion.target import delete_state, require_empty
from spanhouse_storage.retention.periods import copy_retention
from spanhouse_storage.store import Store, open_store

logger = logging.getLogger(__name__)

type Pause = Callable[[], AbstractAsyncContextManager[None]]
"""Keeps collectors from using the store. No segment may be partly stored meanwhile, and no rollup partly computed."""

_POLL_SECONDS = 1.0
_FIRST_DELAY, _MAX_DELAY = 0.5, 30.0
_LIMITS = QueryLimits(seconds=280, memory=256 * MIB, threads=1)


class Move:
    """Moves a store once its data directory names a target. Create it before anything reads telemetry from the store.

    store: the embedded engine before the switch, and the target afterwards. config: its configuration.
    engine_memory: the limit of the embedded engine. The constructor raises StoreError.
    """

    def __init__(self, store: Store, config: StoreConfig, data: DataDirectory, engine_memory: int) -> None:
        self._store = store
        self._config = config
        self._data = data
        self._embedded = EmbeddedConfig(path=data.engine, memory=engine_memory)
        self._files = PromotionFiles(data)
        self._progress = self._files.read_progress() or Progress()
        self._pool = store.open_pool(1, _LIMITS)
        self._other: tuple[Store, QueryPool] | None = None  # the engine that `store` does not use
        self._delay = _FIRST_DELAY
        self._is_checked = False
        if self._progress.has_switched and not self._progress.has_ended:
            self._publish(self._files.read_plan())

    async def run(self, pause: Pause) -> None:
        """Wait for a target, and move the data. Failures are logged, and retried without limit."""
        while True:
            try:
                if not self._progress.has_switched:
                    while (target := self._files.read_target()) is None:  # noqa: ASYNC110 - another process writes it
                        await anyio.sleep(_POLL_SECONDS)
                    await self._switch(target, pause)
                if not self._progress.has_ended:
                    await self._copy_and_compare()
                return await to_thread.run_sync(self._retire_engine)
            except Exception as error:  # any error, because the history would stay incomplete
                self._record_failure(error)
            await anyio.sleep(self._delay)
            self._delay = min(2 * self._delay, _MAX_DELAY)

    def close(self) -> None:
        """Close the engine that the store does not use. Call this after `run` has ended."""
        self._store.telemetry_gate.is_open = True
        self._close_other()

    async def _switch(self, config: ServerConfig, pause: Pause) -> None:
        self._save(error=self._progress.error)  # tells the command that a process has begun
        await self._require_intact()
        target, pool = await to_thread.run_sync(self._prepare_target, config)
        shards = len(await to_thread.run_sync(target.shards.current))
        async with pause(), self._store.hold_writes():
            await copy_state(self._pool, pool)
            plan = await make_plan(self._pool, shards, int(time.time()))
            await to_thread.run_sync(self._files.write_plan, plan)
            async with self._store.hold_queries():
                # Without an `await`, so that no cancellation separates what is on disk from the engine in use.
                total_rows = sum(step.rows for step in plan.steps)
                self._save(phase="copying", total_rows=total_rows, history_since=plan.history_since(0))
                self._store.swap_engines(target)
            self._publish(plan)
        logger.info("switched to the store at %s, copying the history", config.url, extra={"rows": total_rows})

    async def _require_intact(self) -> None:
        """After the switch, nothing would report a loss, and no repair could reach an unreadable part."""
        if not self._is_checked:
            with closing(self._store.open_pool(1, checks.LIMITS)) as pool:
                await checks.check_parts(self._store, pool, await checks.read_parts(pool))
            self._is_checked = True
        for damage in self._store.damage.entries:
            if damage.is_loss:
                raise StoreError(f"{damage}; the move waits for `spanhouse verify --discard`")

    def _prepare_target(self, config: ServerConfig) -> tuple[Store, QueryPool]:
        self._close_other()
        target, pool = self._open_other(config)
        check_schema(target)
        if self._progress.phase == "requested":
            require_empty(target)
            self._save(phase="switching")
        else:
            delete_state(target)
        copy_retention(self._store, target)
        return target, pool

    async def _copy_and_compare(self) -> None:
        embedded, source = await to_thread.run_sync(lambda: self._other or self._open_other(self._embedded))
        await to_thread.run_sync(migrate, embedded)  # Spanhouse may have been updated since the switch
        plan = self._files.read_plan()
        await self._copy(source, plan)
        self._save(phase="comparing", error=self._progress.error)
        differences = await compare(source, self._pool, plan.steps)
        self._save(phase="different" if differences else "done", differences=differences)
        self._store.history_since = 0
        if differences:
            logger.error("the copied history differs, keeping %s: %s", self._data.engine, "; ".join(differences))
        else:
            logger.info("copied and compared the history; `spanhouse promote --finish` deletes the embedded engine")

    async def _copy(self, source: QueryPool, plan: Plan) -> None:
        tables = await read_tables(source)
        for number, step in list(enumerate(plan.steps))[self._progress.steps :]:
            reader = BlockReader(source, tables[step.table], step, plan.shards)
            rows_at_end = sum(step.rows for step in plan.steps[: number + 1])
            while self._progress.steps == number:
                last, rows = await self._copy_block(reader, plan)
                steps = number + (last is None)
                self._save(
                    steps=steps,
                    blocks=self._progress.blocks + 1,
                    after=last,
                    rows=rows_at_end if last is None else min(self._progress.rows + rows, rows_at_end),
                    history_since=plan.history_since(steps),
                )
                self._publish(plan)
                self._delay = _FIRST_DELAY

    async def _copy_block(self, reader: BlockReader, plan: Plan) -> tuple[Key | None, int]:
        """Copy the next block. Its file keeps it the same for a repetition, whatever has merged or expired since."""
        number = self._progress.blocks
        if (block := await to_thread.run_sync(self._files.read_block, number)) is None:
            block = await reader.read(self._progress.after)
            await to_thread.run_sync(self._files.write_block, number, block)
        shards = await to_thread.run_sync(self._store.shards.current, plan.shards)
        await insert_block(self._pool, block, f"promote-{plan.id}-{number}", shards)
        return block.last, block.rows

    def _retire_engine(self) -> None:
        self._close_other()
        self._files.delete_block()
        if self._progress.phase == "done" and self._data.engine.exists():
            self._data.engine.rename(self._data.promoted_engine)
            sync_directory(self._data.path)

    def _publish(self, plan: Plan) -> None:
        """Tell queries and rollups how much of the history they can use."""
        self._store.history_since = self._progress.history_since
        self._store.telemetry_gate.is_open = not plan.is_awaited(self._progress.steps)

    def _save(self, **changes: Any) -> None:
        changes.setdefault("error", "")
        progress = replace(self._progress, **changes)
        self._files.write_progress(progress)
        self._progress = progress

    def _record_failure(self, error: Exception) -> None:
        if (message := str(error) or type(error).__name__) != self._progress.error:
            is_expected = isinstance(error, (StoreError, OSError))
            logger.warning("cannot move the data, retrying: %s", message, exc_info=None if is_expected else error)
        with suppress(OSError):
            self._save(error=message)

    def _open_other(self, engine: EmbeddedConfig | ServerConfig) -> tuple[Store, QueryPool]:
        if isinstance(engine, EmbeddedConfig) and not find_databases(engine.path):  # opening would create an empty one
            raise StoreError(f"{engine.path} is missing, but has history that is not copied yet")
        store = open_store(replace(self._config, engine=engine))
        self._other = store, store.open_pool(1, _LIMITS)
        return self._other

    def _close_other(self) -> None:
        other, self._other = self._other, None
        if other is not None:
            other[0].close()
