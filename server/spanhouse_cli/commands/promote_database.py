"""The command `spanhouse promote --from-database`, which moves a single server's database to a cluster."""

from contextlib import closing

import click
from spanhouse_server.configuration.settings import Settings

from spanhouse_cli.errors import CommandError


def promote_database(settings: Settings, old: str) -> None:
    from spanhouse_server.component_config import store_config
    from spanhouse_storage import StoreError, open_store
    from spanhouse_storage.database_move import move_database

    try:
        with closing(open_store(store_config(settings))) as store:
            move_database(store, old, click.echo)
    except StoreError as error:
        raise CommandError(str(error)) from error
    click.echo(f"All data of {old} is in {settings.store_database}. Drop {old} when you no longer need it.")
