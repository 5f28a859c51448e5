"""Creation of a backup while the store is in use."""

import asyncio
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager, closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

from spanhouse_runtime.background import wait_shielded

from spanhouse_storage.backup import archive
from spanhouse_storage.backup.archive import BackupError, Manifest, Report, Source
from spanhouse_storage.backup.settings import read_settings
from spanhouse_storage.backup.snapshot import Snapshot
from spanhouse_storage.damage import checks
from spanhouse_storage.damage.parts import Damage
from spanhouse_storage.damage.server_parts import read_server_damage
from spanhouse_storage.data_dir import DataDirectory
from spanhouse_storage.rows import select_rows
from spanhouse_storage.store import Store
from spanhouse_storage.tables import SETTINGS

_MIGRATIONS = "SELECT DISTINCT toString(version) AS number, checksum FROM schema_migrations"


class Backup(NamedTuple):
    """A written backup. losses: the parts that it lacks. With any, its name differs from the requested one."""

    path: Path
    losses: list[Damage]


async def back_up_settings(store: Store, path: Path, report: Report) -> Backup:
    """Write a backup of the settings. Raises StoreError or OSError."""
    path = await asyncio.to_thread(_prepare_path, path, None)
    report("Reading the settings.")
    manifest, settings = await _create_manifest(store), await read_settings(store.queries)
    if not store.is_embedded:
        await read_server_damage(store, store.queries)
    backup = await _name_backup(store, path, None)
    await _run_in_thread(partial(archive.write_archive, backup.path, manifest, settings, {}), report)
    return backup


async def back_up_all(
    store: Store,
    data: DataDirectory | None,
    path: Path,
    report: Report,
    *,
    pause: Callable[[], AbstractAsyncContextManager[None]],
    reserve: int,
) -> Backup:
    """Write a full backup. Raises StoreError or OSError.

    pause: keeps the collector from writing to the store. reserve: bytes that must stay free in the data directory.
    """
    data = _require_embedded(store, data)
    path = await asyncio.to_thread(_prepare_path, path, data)
    # Later parts are new, or come from merges, which compare the checksums too.
    with closing(store.open_pool(1, checks.LIMITS)) as pool:
        await checks.check_parts(store, pool, await checks.read_parts(pool), report)
    report("Taking a snapshot.")
    snapshot = Snapshot(store, data)
    manifest = replace(await _create_manifest(store), metadata=snapshot.metadata)
    settings = await read_settings(store.queries)
    try:
        async with pause(), store.hold_writes():
            _require_embedded(store, data)  # `spanhouse promote` may have switched meanwhile
            await _run_in_thread(lambda _: snapshot.take(), report)
        backup = await _name_backup(store, path, data)
        sources = await asyncio.to_thread(snapshot.list_sources)
        await asyncio.to_thread(_require_space, path.parent, sources, data, reserve)
        await _run_in_thread(partial(archive.write_archive, backup.path, manifest, settings, sources), report)
    finally:
        await asyncio.to_thread(snapshot.remove)
    return backup


async def _name_backup(store: Store, path: Path, data: DataDirectory | None) -> Backup:
    """Give a backup that lacks data a name of its own, so that it never replaces a complete one."""
    store.damage.require_intact_access()
    losses = [each for each in store.damage.entries if each.is_loss and (data or each.part.table in SETTINGS)]
    if losses:
        path = await asyncio.to_thread(_prepare_path, path.with_suffix(f".incomplete{path.suffix}"), data)
    return Backup(path, losses)


def _require_embedded(store: Store, data: DataDirectory | None) -> DataDirectory:
    if data is None or not store.is_embedded:
        raise BackupError(
            "the data is on a ClickHouse server: back it up with ClickHouse's BACKUP statement (see "
            "docs/operate/backup.md), or use --only settings"
        )
    return data


def _prepare_path(path: Path, data: DataDirectory | None) -> Path:
    path = archive.locate(path)
    if data and any(path.is_relative_to((data.path / name).resolve()) for name in archive.DIRECTORIES):
        raise BackupError(f"{path} is among the files that the backup copies; choose another path")
    archive.require_replaceable(path, is_full=data is not None)
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    archive.partial_path(path).unlink(missing_ok=True)
    return path


def _require_space(directory: Path, sources: Mapping[str, Source], data: DataDirectory, reserve: int) -> None:
    shares_disk = directory.stat().st_dev == data.path.stat().st_dev
    archive.require_space(directory, sum(source.size for source in sources.values()) + (reserve if shares_disk else 0))


async def _create_manifest(store: Store) -> Manifest:
    rows = await select_rows(store.queries, _MIGRATIONS)
    return Manifest(time.time_ns(), {row["number"]: row["checksum"] for row in rows})


async def _run_in_thread(work: Callable[[Report], None], report: Report) -> None:
    """Run blocking work. A cancellation ends it at its next report, and waits for that."""
    is_cancelled = threading.Event()

    def report_or_end(sentence: str) -> None:
        if is_cancelled.is_set():
            raise InterruptedError
        report(sentence)

    result = asyncio.get_running_loop().run_in_executor(None, work, report_or_end)
    try:
        await wait_shielded(result)
    finally:
        is_cancelled.set()
        await asyncio.gather(result, return_exceptions=True)
