"""Where `backup` and `verify` run: in the server that uses the store, or else in the command, with any schema."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import click
from spanhouse_server.configuration.settings import STORE, options_in
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.admin_api import lock_or_find_server
from spanhouse_cli.api import Api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.running_server import find_server
from spanhouse_cli.server_url import CommandConfiguration

STORE_OPTIONS = [name for name in (*options_in(STORE), "http") if name != "store_wait"]


@contextmanager
def connect_for_task(configuration: CommandConfiguration) -> Iterator[Api | None]:
    """Provide the API of the server, or None if the command may open the store itself."""
    with reporting_errors(), ExitStack() as stack:
        server = None
        if configuration.names_server:
            server = find_server(configuration)
        elif configuration.settings.embedded:
            server = lock_or_find_server(configuration.settings, stack, may_create=False)
        yield Api(configuration, find=lambda _: server) if server else None


def report(sentence: str) -> None:
    click.echo(escape_control_characters(sentence), err=True)


@contextmanager
def reporting_errors() -> Iterator[None]:
    from spanhouse_storage import StoreError

    try:
        yield
    except (StoreError, OSError) as error:
        raise CommandError(str(error)) from error
