"""What `spanhouse promote` does for the embedded engine: ask for the move, show its progress, delete the old data."""

import asyncio
import logging
import os
import shutil
import time
from collections.abc import Sequence
from contextlib import AsyncExitStack
from datetime import UTC, datetime

import click
from spanhouse_server.component_config import store_config
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.promotion import moving_without_server
from spanhouse_storage import DataDirectory, DataDirectoryBusy, ServerConfig
from spanhouse_storage.promotion.files import Progress, PromotionFiles
from spanhouse_storage.promotion.target import create_target

from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.output import echo_line

_POLL_SECONDS = 0.1
_REPORT_SECONDS = 2.0
_SILENCE_SECONDS = 30.0
_INTERRUPTED = 130


class EnginePromotion:
    """The move of a data directory. Methods raise StoreError, OSError and CommandError."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._data = DataDirectory(settings.data_dir)
        self._files = PromotionFiles(self._data)
        if self._data.path.exists() and self._data.path.stat().st_uid != 0 and os.geteuid() == 0:
            # The server could not open the files that root would create.
            raise CommandError(f"{self._data.path} belongs to another user: run this command as that user, not as root")

    def request(self, urls: Sequence[str]) -> None:
        """Check the target in the settings, create its schema, and name it in the data directory."""
        self._data.require_database()
        target, known = store_config(self._settings).engine, self._files.read_target()
        if not isinstance(target, ServerConfig):
            if known is None:
                raise InvalidConfiguration("name the ClickHouse server that gets the data with --store")
        elif known is not None:
            if known.url not in urls or known.database != target.database:
                raise CommandError(f"{self._data.path} is already promoted to {_describe(known)}")
        elif not self._data.engine.is_dir():
            raise CommandError(f"{self._data.path} has no embedded database: select another one with --data-dir")
        elif self._data.promoted_engine.exists():
            raise CommandError(f"delete {self._data.promoted_engine} first, which is left from an earlier move")
        else:
            click.echo(f"Checking {_describe(target)}, and creating the schema.")
            create_target(target, urls, echo_line)
            self._files.write_target(target)

    def follow(self) -> None:
        """Show the progress until the move ends. If no server runs on the data directory, this process does it."""
        progress = self._files.read_progress()
        if progress is None or not self._has_ended(progress):
            progress = self._run_or_watch()
        self._require_equal(progress)
        self._print_next_steps()

    def finish(self) -> None:
        """Delete the files of the embedded engine."""
        progress = self._files.read_progress()
        if progress is None or not self._has_ended(progress):
            raise CommandError(f"no move of {self._data.path} has ended; `spanhouse promote` shows its progress")
        self._require_equal(progress)
        if self._data.promoted_engine.exists():
            shutil.rmtree(self._data.promoted_engine)
        click.echo(f"Deleted {self._data.promoted_engine}.")

    def _run_or_watch(self) -> Progress:
        try:
            self._data.lock()
        except DataDirectoryBusy:
            is_moving_here = False
            click.echo("The running Spanhouse moves the data. It continues after Ctrl-C, and after a restart.")
        else:
            is_moving_here = True
            logging.getLogger("spanhouse_storage.promotion").setLevel(logging.CRITICAL)  # the progress has its errors
            click.echo("No Spanhouse runs on the data directory, so this command moves the data.")
        try:
            return asyncio.run(self._wait_for_end(is_moving_here=is_moving_here))
        except KeyboardInterrupt:
            state = "waits for the next `spanhouse promote` or `spanhouse up`" if is_moving_here else "continues"
            click.echo(f"\nThe move {state}.")
            raise click.exceptions.Exit(_INTERRUPTED) from None
        finally:
            self._data.unlock()

    async def _wait_for_end(self, *, is_moving_here: bool) -> Progress:
        async with AsyncExitStack() as stack:
            if is_moving_here:
                await stack.enter_async_context(moving_without_server(self._settings))
            shown, line, shown_at = Progress(), "", time.monotonic()
            while (progress := self._files.read_progress()) is None or not self._has_ended(progress):
                waited = time.monotonic() - shown_at
                if progress is None and waited > _SILENCE_SECONDS and not is_moving_here:
                    raise CommandError(
                        f"the process on {self._data.path} has not begun the move; restart it with this version of "
                        "Spanhouse and the embedded engine"
                    )
                is_due = progress and (progress.phase != shown.phase or progress.error or waited > _REPORT_SECONDS)
                if progress and is_due and _format_progress(progress) != line:
                    shown, line, shown_at = progress, _format_progress(progress), time.monotonic()
                    echo_line(line)
                await asyncio.sleep(_POLL_SECONDS)
            return progress

    def _has_ended(self, progress: Progress) -> bool:
        return progress.phase == "different" or (progress.phase == "done" and not self._data.engine.exists())

    def _require_equal(self, progress: Progress) -> None:
        if progress.differences:
            lines = "".join(f"\n  {difference}" for difference in progress.differences)
            raise CommandError(f"the copied history differs, so {self._data.engine} is kept:{lines}")

    def _print_next_steps(self) -> None:
        target = self._files.read_target()
        assert target is not None  # noqa: S101 - `request` has checked it
        options = {"store": target.url, "store_database": target.database, "store_user": target.user}
        if target.is_replicated:
            options |= {"store": f"{target.url}  # better: a load balancer for all servers", "store_replicated": "true"}
        click.echo(f"All data is in {_describe(target)}, and each table and day was compared. Next:\n")
        click.echo("1. Add these options to the configuration, with the password and any other `store_...` options:")
        click.echo("".join(f"     {name}: {value}\n" for name, value in options.items()), nl=False)
        click.echo("2. Restart Spanhouse. Only then start further collectors or query services.")
        click.echo(f"3. Delete {self._data.promoted_engine} with `spanhouse promote --finish`.")


def _describe(target: ServerConfig) -> str:
    return f"the database {target.database!r} at {target.url}"


def _format_progress(progress: Progress) -> str:
    if progress.error:
        return f"Retrying: {progress.error}"
    if not progress.has_switched:
        return "Switching: finishing inserts and rollups, then copying users, alerts and documents."
    if progress.phase != "copying":
        return "Comparing the rows of each table and day."
    since = f"{datetime.fromtimestamp(progress.history_since, UTC):%Y-%m-%d %H:%M} UTC"
    return f"Copied {progress.rows:,} of {progress.total_rows:,} rows. Data from before {since} is still incomplete."
