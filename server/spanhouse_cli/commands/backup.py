"""The commands `spanhouse backup` and `spanhouse restore`."""

from pathlib import Path

import click
from spanhouse_runtime.units import humanize_size
from spanhouse_server.configuration.settings import OPTIONS

from spanhouse_cli.admin_api import connect, refuse_root
from spanhouse_cli.api import Api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, GroupedCommand, with_configuration
from spanhouse_cli.output import echo_line, format_time
from spanhouse_cli.server_url import CommandConfiguration
from spanhouse_cli.store_tasks import STORE_OPTIONS, connect_for_task, report, reporting_errors

BACKUP_EXAMPLES = """
spanhouse backup /backup/spanhouse.zip
spanhouse backup settings.zip --only settings
"""
RESTORE_EXAMPLES = """
spanhouse restore /backup/spanhouse.zip --config spanhouse.yaml
spanhouse restore settings.zip --only settings
"""
_ONLY = click.option(
    "--only",
    type=click.Choice(["settings"]),
    help="Only users, tokens, dashboards, views, rules, SLOs, silences, receivers and checks.",
)


def _parse_path(_context: click.Context, _argument: click.Parameter, text: str) -> Path:
    from spanhouse_storage.backup.archive import DEFAULT_NAME

    if text in ("", "-"):
        raise click.BadParameter("name a file or a directory; a backup cannot use a pipe")
    return Path(text, DEFAULT_NAME if text.endswith("/") else "").resolve()


_PATH = click.argument("path", type=click.Path(readable=False), callback=_parse_path)


@click.command(cls=GroupedCommand, epilog=BACKUP_EXAMPLES)
@with_configuration(only=STORE_OPTIONS, common=COMMON_STORE_OPTIONS)
@_PATH
@_ONLY
def backup(configuration: CommandConfiguration, path: Path, only: str | None) -> None:
    """Save all data in a file, also while Spanhouse runs.

    The backup has everything that was acknowledged before it began. When it is complete and verified, it replaces an
    earlier backup at PATH. It contains secrets, so only its owner can read it. A ClickHouse server needs --only
    settings; save its other data with ClickHouse's BACKUP.
    """
    settings, request = configuration.settings, {"path": str(path), "only": only}
    with connect_for_task(configuration) as api:
        if api:
            file = api.follow("/api/v1/backup", request)
        else:
            from spanhouse_server.maintenance.backup import BackupRequest
            from spanhouse_server.maintenance.offline import back_up

            file = back_up(settings, BackupRequest.model_validate(request), report).model_dump()
    if lacks := file["lacks"]:
        raise CommandError(
            f"the backup lacks data: {'; '.join(part['message'] for part in lacks)}. It is saved as {file['path']}, "
            "so that it replaces no complete one. Run `spanhouse verify`"
        )
    echo_line(f"Saved {'the settings' if only else 'all data'} in {file['path']} ({humanize_size(file['size'])}).")


@click.command(cls=GroupedCommand, epilog=RESTORE_EXAMPLES)
@with_configuration(
    only=[*STORE_OPTIONS, *(name for name in OPTIONS if name.startswith("retention_"))], common=COMMON_STORE_OPTIONS
)
@_PATH
@_ONLY
@click.option("--skip-damaged", is_flag=True, help="Leave out damaged parts of tables, and name them.")
def restore(configuration: CommandConfiguration, path: Path, only: str | None, skip_damaged: bool) -> None:
    """Restore a backup into an empty data directory.

    Start Spanhouse afterwards. The command warns if the retention options would then delete restored data. With
    --only settings, the target may be running and may have telemetry, but no settings of its own.
    """
    from spanhouse_server.maintenance import offline

    settings = configuration.settings
    with reporting_errors():
        if only:
            _restore_settings(configuration, path)
            return
        if not settings.embedded or configuration.names_server:
            raise CommandError(
                "a full restore fills a new --data-dir for the embedded engine; a running Spanhouse or a ClickHouse "
                "server takes --only settings"
            )
        refuse_root(settings.data_dir)
        created_at = offline.restore(settings, path, report, skips_damaged=skip_damaged)
    echo_line(f"Restored the backup of {format_time(created_at)} into {settings.data_dir}.")
    echo_line("Start Spanhouse with your configuration. Its retention options and size limit then apply to this data.")


def _restore_settings(configuration: CommandConfiguration, path: Path) -> None:
    from spanhouse_storage.backup.archive import open_archive

    with open_archive(path) as archive:
        archive.verify(report, skips_damaged=True)  # before a database is created or migrated
    with connect(configuration, may_create=True) as responder:
        file = Api(configuration, find=lambda _: responder).follow("/api/v1/restore-settings", {"path": str(path)})
    echo_line(f"Restored the settings of {file['path']}.")
