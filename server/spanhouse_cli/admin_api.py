"""The API for the commands that manage access and data. It needs no running server."""

import os
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

import click
from spanhouse_server.configuration.settings import STORE, Settings, options_in

from spanhouse_cli.api import Api, Responder
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, with_configuration
from spanhouse_cli.running_server import Server, find_local_server, find_server
from spanhouse_cli.server_url import CommandConfiguration

if TYPE_CHECKING:
    from spanhouse_storage import Store

ROLES_FLAG = click.option(
    "--role",
    "roles",
    multiple=True,
    required=True,
    metavar="ROLE",
    callback=lambda _context, _flag, texts: [role for text in texts for role in text.split(",")],
    help="viewer, editor, admin or sender, with @TENANT for one tenant. Can be repeated.",
)
_BUSY_SECONDS = 30


def with_admin_api(*options: str, may_create: bool = False) -> Callable[[Callable[..., None]], Any]:
    """Return a decorator that adds the flags which select a store or server. The command gets an Api first.

    options: more options that get a flag. may_create: whether the command may create or migrate an embedded database.
    """

    def decorate(function: Callable[..., None]) -> Any:
        @wraps(function)
        def command(configuration: CommandConfiguration, **values: Any) -> None:
            with connect(configuration, may_create=may_create) as responder:
                function(Api(configuration, find=lambda _: responder), **values)

        names = (*options_in(STORE), "http", *options)
        common = (*COMMON_STORE_OPTIONS, *options)
        return with_configuration(only=names, exclude=("store_wait",), common=common, takes_url=True)(command)

    return decorate


def path_of(collection: str, name: str) -> str:
    """Return the path of a user or token."""
    if not name.strip() or "/" in name:
        raise CommandError(f"invalid name {name!r}: it cannot be empty or contain a slash")
    return f"/api/v1/{collection}/{quote(name, errors='replace')}"


@contextmanager
def connect(configuration: CommandConfiguration, *, may_create: bool) -> Iterator[Responder]:
    """Provide the server that the user names, or the one whose engine has the data, or else answer in this process."""
    if configuration.names_server:
        yield find_server(configuration)
        return
    from spanhouse_storage import DataDirectory, StoreError

    settings = configuration.settings
    try:
        with ExitStack() as stack:
            server = lock_or_find_server(settings, stack, may_create=may_create) if settings.embedded else None
            if server:
                yield server
                return
            from spanhouse_server.promotion import follow_promotion

            from spanhouse_cli.in_process import InProcess

            data = DataDirectory(settings.data_dir) if settings.embedded else None
            settings = follow_promotion(settings)
            yield InProcess(_open_store(settings, stack, may_create=may_create), settings, data)
    except StoreError as error:
        raise CommandError(str(error)) from error


def lock_or_find_server(settings: Settings, stack: ExitStack, *, may_create: bool) -> Server | None:
    """Lock the data directory until `stack` closes, or return the server that has locked it. Raises StoreError."""
    from spanhouse_storage import DataDirectory, DataDirectoryBusy

    directory = DataDirectory(settings.data_dir)
    if not os.path.exists(directory.path):  # noqa: PTH110 - Path.exists raises if a permission is missing
        if not may_create:
            raise _no_data(directory.path)
    elif _is_foreign_to_root(directory.path) and (server := find_local_server(directory.path)):
        return server
    refuse_root(directory.path)
    deadline = time.monotonic() + _BUSY_SECONDS
    while True:
        try:
            directory.lock()
        except DataDirectoryBusy:
            if server := find_local_server(directory.path):
                return server
            if time.monotonic() >= deadline:
                raise
            time.sleep(0.1)  # a server is starting or stopping, or another command runs
        else:
            break
    stack.callback(directory.unlock)
    directory.require_access()
    directory.require_database()
    # Next to the WAL of a collector, a new database would be one that no server reads.
    if not (directory.engine.is_dir() or directory.promotion.is_dir()) and (directory.log.is_dir() or not may_create):
        raise _no_data(directory.path)
    return None


def refuse_root(data_dir: Path) -> None:
    """Raise CommandError if the server could not open the files that this command would create."""
    if _is_foreign_to_root(data_dir):
        raise CommandError(f"{data_dir} belongs to another user: run this command as that user, not as root")


def _is_foreign_to_root(path: Path) -> bool:
    return os.geteuid() == 0 and path.exists() and path.stat().st_uid != 0


def _no_data(path: Path) -> CommandError:
    return CommandError(f"{path} has no embedded database: select a Spanhouse with --data-dir, --store or --http")


def _open_store(settings: Settings, stack: ExitStack, *, may_create: bool) -> Store:
    from spanhouse_server.component_config import store_config
    from spanhouse_storage import check_schema, migrate, open_store

    store = stack.enter_context(closing(open_store(store_config(settings))))
    if not (settings.embedded and may_create):
        check_schema(store, checks_views=False)
    elif not migrate(store, report=lambda line: click.echo(f"{settings.data_dir}: {line}", err=True)):
        advice = "If Spanhouse uses another one, repeat this command with its --data-dir, --store or --config."
        click.echo(f"Created a new database in {settings.data_dir}. {advice}", err=True)
    return store
