"""The part of `spanhouse promote` that runs in the process which owns the data directory."""

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace

from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector
from spanhouse_runtime.background import start_task, stop_tasks
from spanhouse_storage import DataDirectory, ServerConfig, Store, migrate, open_store
from spanhouse_storage.promotion.files import Progress, PromotionFiles
from spanhouse_storage.promotion.move import Move

from spanhouse_server.component_config import collector_config, store_config
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError

logger = logging.getLogger("spanhouse")

_STOP_SECONDS = 10.0


def follow_promotion(settings: Settings) -> Settings:
    """Replace the embedded engine by the server to which its data was moved, if there is one. Raises StoreError."""
    target, progress = _read_state(settings) if settings.embedded else (None, Progress())
    if target is None or not progress.has_switched:
        return settings
    return replace(
        settings,
        store=target.url,
        store_user=target.user,
        store_password=target.password,
        store_password_file=None,
        store_database=target.database,
        store_replicated=target.is_replicated,
        store_quorum=target.quorum or 0,
        store_ca_cert=target.ca_cert,
        store_verify=target.verify,
    )


def settings_at_start(settings: Settings) -> Settings:
    """Return the settings for a server that has locked its data directory. Raises ConfigurationError or StoreError."""
    target, progress = _read_state(settings)
    if target is None:
        return settings
    if not settings.embedded and not progress.has_switched:
        raise ConfigurationError(
            f"`spanhouse promote` has not switched {settings.data_dir} to {target.url} yet, so `store` must stay "
            f"`embedded`; to cancel the move, delete {DataDirectory(settings.data_dir).promotion}"
        )
    if settings.embedded and progress.has_switched:
        logger.info("using the store at %s, to which `spanhouse promote` has switched this data directory", target.url)
    return follow_promotion(settings)


def create_move(settings: Settings, store: Store) -> Move | None:
    """Return None if there can be nothing to move. See `Move` for when to call this."""
    data = DataDirectory(settings.data_dir)
    if not settings.embedded and not _read_state(settings)[1].has_switched:
        return None
    return Move(store, store_config(settings), data, settings.engine_memory)


def run_move(move: Move | None, collector: Collector, stack: AsyncExitStack) -> None:
    """Move the data in the background when the command asks for it, until `stack` closes."""
    if move is None:
        return
    task = start_task(move.run(collector.pause), "promote")

    async def stop() -> None:
        await stop_tasks(task)
        await asyncio.to_thread(move.close)

    stack.push_async_callback(stop)


@asynccontextmanager
async def moving_without_server(settings: Settings) -> AsyncIterator[None]:
    """Move the data in the background of a command that has locked the data directory. Raises StoreError or OSError."""
    settings = follow_promotion(replace(settings, store="embedded"))
    async with AsyncExitStack() as stack:
        store = await asyncio.to_thread(open_store, store_config(settings))
        stack.push_async_callback(asyncio.to_thread, store.close)
        if not store.layout.is_cluster:
            await asyncio.to_thread(migrate, store)
        collector = Collector(collector_config(settings), store, DataDirectory(settings.data_dir), CollectorRegistry())
        stack.push_async_callback(collector.stop, _STOP_SECONDS)
        await collector.start_export()
        run_move(create_move(settings, store), collector, stack)
        yield


def _read_state(settings: Settings) -> tuple[ServerConfig | None, Progress]:
    files = PromotionFiles(DataDirectory(settings.data_dir))
    return files.read_target(), files.read_progress() or Progress()
