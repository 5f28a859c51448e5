"""Backup, restore and verification without a server. They migrate nothing, and so cannot use the API."""

import asyncio
import logging
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from spanhouse_access.audit.log import AuditLog
from spanhouse_access.audit.records import Event
from spanhouse_access.identity import Identity
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import DataDirectory, Store, StoreError, open_store
from spanhouse_storage.backup.archive import BackupError, open_archive
from spanhouse_storage.backup.restoration import find_oldest_rows, is_restored, require_empty, restoring
from spanhouse_storage.retention.periods import RESTORED_DATA_STAYS

from spanhouse_server.component_config import store_config
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.maintenance.backup import BackupFile, BackupRequest, write_backup
from spanhouse_server.maintenance.maintenance import Report
from spanhouse_server.maintenance.verification import VerificationRequest, verify
from spanhouse_server.promotion import follow_promotion
from spanhouse_server.stored_retention import describe_overdue_data, keep_longer_periods

_TABLE = "SELECT 1 FROM system.tables WHERE database = currentDatabase() AND name = {name:String}"


def back_up(settings: Settings, request: BackupRequest, report: Report) -> BackupFile:
    """Write a backup of a ClickHouse server, or of a locked data directory. Raises StoreError or OSError."""
    with _open(settings) as store:
        _record(store, "backup", request.path)
        return asyncio.run(write_backup(request, store, DataDirectory(settings.data_dir), None, 0, report))


@contextmanager
def verifying(settings: Settings, report: Report) -> Iterator[Callable[[str], Any]]:
    """Open a ClickHouse server or a locked data directory, and provide a function that answers as the API would."""
    logging.getLogger("spanhouse_storage.damage.register").setLevel(logging.ERROR)  # the answers have the damage
    with _open(settings, for_repair=True) as store:

        def run(action: str) -> Any:
            _record(store, "verify", action)
            request = VerificationRequest.model_validate({"action": action})
            return asyncio.run(verify(request, store, report)).model_dump(by_alias=True)

        yield run


def restore(settings: Settings, path: Path, report: Report, *, skips_damaged: bool = False) -> int:
    """Fill the data directory, and return the unix nanoseconds of the backup. Raises StoreError or OSError."""
    data = DataDirectory(settings.data_dir)
    with open_archive(path) as archive:
        if not archive.manifest.metadata:
            raise BackupError(f"{archive.path} has only settings; restore them with --only settings")
        if is_restored(archive, data):
            report("An earlier command has restored this backup already, so nothing changes.")
            return archive.manifest.created_at
        require_empty(data)
        archive.verify(report, skips_damaged=skips_damaged)
        data.lock(for_restore=True)
        try:
            with restoring(archive, data, store_config(settings), report, skips_damaged=skips_damaged) as store:
                _record(store, "restore", str(path))
                _warn_of_expiry(store, keep_longer_periods(store, settings), report)
                for damage in store.damage.entries:
                    report(f"Warning: {damage}.")
                if any(damage.endangers_access for damage in store.damage.entries):
                    report("Run `spanhouse verify --repair` before you start Spanhouse.")
        finally:
            data.unlock()
        return archive.manifest.created_at


@contextmanager
def _open(settings: Settings, *, for_repair: bool = False) -> Iterator[Store]:
    with closing(open_store(store_config(follow_promotion(settings)), for_repair=for_repair)) as store:
        if not store.rows(_TABLE, {"name": "schema_migrations"}):
            raise StoreError("the database has no tables of Spanhouse; check --data-dir or --store-database")
        yield store


def _record(store: Store, action: str, path: str) -> None:
    if store.rows(_TABLE, {"name": "audit_log"}):  # the first release has none
        event = Event.of(Identity("owner", "owner"), action, target=path)
        asyncio.run(AuditLog(store.queries, unix_milliseconds).record(event))


def _warn_of_expiry(store: Store, settings: Settings, report: Report) -> None:
    if overdue := describe_overdue_data(settings, find_oldest_rows(store)):
        report(f"Warning: {'; '.join(overdue)}. {RESTORED_DATA_STAYS}")
