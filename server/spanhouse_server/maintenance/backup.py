"""The endpoints behind `spanhouse backup` and `spanhouse restore --only settings`."""

import asyncio
from collections.abc import Iterable
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, Field
from spanhouse_access.roles import Action
from spanhouse_collector import Collector
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.store_access.damage import DamagedPart, describe_part
from spanhouse_storage import DataDirectory, Store
from spanhouse_storage.backup.archive import SettingRows, open_archive
from spanhouse_storage.backup.creation import back_up_all, back_up_settings
from spanhouse_storage.backup.settings import encrypt_settings, restore_settings
from spanhouse_storage.damage.parts import Damage
from spanhouse_storage.migrations import convert_document
from starlette.responses import Response

from spanhouse_server.maintenance.maintenance import PROGRESS_MEDIA_TYPES, Maintenance, Report


class BackupLocation(Parameters):
    """The place of a backup."""

    path: str = Field(pattern=r"^/[^\x00]*$", description="Absolute path of a file or directory on the server.")


class BackupRequest(BackupLocation):
    """The place and the scope of a new backup."""

    only: Literal["settings"] | None = None


class BackupParameters(Parameters):
    body: BackupRequest


class RestoreParameters(Parameters):
    body: BackupLocation


class BackupFile(BaseModel):
    """The file of a backup, with its size in bytes."""

    path: str
    size: int
    lacks: list[DamagedPart] = Field(
        [], description="The damaged parts of the store. With any, `path` has `.incomplete` before its suffix."
    )


async def create_backup(maintenance: Maintenance, context: RequestContext, parameters: BackupParameters) -> Response:
    request, reserve = parameters.body, maintenance.settings.disk_reserve
    work = partial(write_backup, request, maintenance.store, maintenance.data, maintenance.collector, reserve)
    return await maintenance.run_for_owner(context, "backup", request.path, work)


async def restore_backup_settings(
    maintenance: Maintenance, context: RequestContext, parameters: RestoreParameters
) -> Response:
    def read(report: Report) -> tuple[SettingRows, BackupFile]:
        with open_archive(Path(parameters.body.path)) as archive:
            archive.verify(report, skips_damaged=True)
            settings = archive.read_settings()
            settings = {**settings, "documents": list(map(convert_document, settings.get("documents", ())))}
            return encrypt_settings(settings, maintenance.store.secret_keys), _describe(archive.path)

    async def work(report: Report) -> BackupFile:
        settings, file = await asyncio.to_thread(read, report)
        await restore_settings(maintenance.store.queries, settings)
        for reload in maintenance.settings_readers:
            await reload()
        return file

    return await maintenance.run_for_owner(context, "restore", parameters.body.path, work)


async def write_backup(
    request: BackupRequest,
    store: Store,
    data: DataDirectory | None,
    collector: Collector | None,
    reserve: int,
    report: Report,
) -> BackupFile:
    if request.only:
        return _describe(*await back_up_settings(store, Path(request.path), report))
    pause = collector.hold_inserts if collector else nullcontext
    return _describe(*await back_up_all(store, data, Path(request.path), report, pause=pause, reserve=reserve))


def _describe(path: Path, losses: Iterable[Damage] = ()) -> BackupFile:
    return BackupFile(path=str(path), size=path.stat().st_size, lacks=list(map(describe_part, losses)))


ENDPOINTS = [
    Endpoint(
        route,
        handler,
        summary,
        Action.MANAGE_DATA,
        response_model=BackupFile,
        media_types=PROGRESS_MEDIA_TYPES,
        error_statuses=(409,),
        is_query=False,
    )
    for route, handler, summary in (
        ("POST /backup", create_backup, "Write a backup on the server (only with `owner.token`)"),
        (
            "POST /restore-settings",
            restore_backup_settings,
            "Restore the settings of a backup on the server (only with `owner.token`)",
        ),
    )
]
