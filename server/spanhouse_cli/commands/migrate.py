"""The command `spanhouse migrate`, which updates the database schema."""

from contextlib import ExitStack, closing

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import STORE, options_in

from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, GroupedCommand, with_configuration

EXAMPLES = """
spanhouse migrate --store http://clickhouse:8123 --store-database spanhouse
spanhouse migrate --store-replicated --store-database spanhouse --store http://ch-1:8123 --store http://ch-2:8123
spanhouse migrate --check && echo up to date
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(
    only=options_in(STORE),
    exclude=("store_wait", "store_quorum"),
    common=(*COMMON_STORE_OPTIONS, "store_replicated"),
    repeatable="store",
)
@click.option("--check", is_flag=True, help="Change nothing; exit with code 1 if migrations are pending.")
@click.option("--replace-lost", is_flag=True, help="Let a server take the place of one whose disk is lost.")
def migrate(configuration: Configuration, *others: Configuration, check: bool, replace_lost: bool) -> None:
    """Update the database schema to this version of Spanhouse.

    Stop all processes of the earlier version first. After an interruption, run the command again. `spanhouse up` and
    `spanhouse collector` do the same when they start, except on a cluster. To create a cluster or add
    servers to it, set --store-replicated and repeat --store for each server.
    """
    from spanhouse_server.component_config import store_config
    from spanhouse_server.promotion import follow_promotion
    from spanhouse_storage import DataDirectory, ServerConfig, StoreError, check_schema, open_store
    from spanhouse_storage import migrate as apply_migrations
    from spanhouse_storage.cluster_admin.servers import join_servers, require_shared_tables
    from spanhouse_storage.versions import SCHEMA_VERSION

    settings = configuration.settings
    urls = [each.settings.store for each in (configuration, *others)]
    if others and not settings.store_replicated:
        raise InvalidConfiguration("several servers need --store-replicated, or each would have a part of the data")
    if replace_lost and not settings.store_replicated:
        raise InvalidConfiguration("--replace-lost needs --store-replicated")
    if settings.store_replicated and "embedded" in urls:
        raise InvalidConfiguration("--store-replicated needs a --store with the URL of each ClickHouse server")
    directory = DataDirectory(settings.data_dir)
    try:
        if check and follow_promotion(settings).embedded and not directory.engine.is_dir():  # opening would create it
            raise CommandError(f"there is no Spanhouse schema yet: {settings.data_dir} has no data")
        with ExitStack() as stack:
            if settings.embedded:
                directory.lock()
                stack.callback(directory.unlock)
                directory.require_access()
                directory.require_database()
            config = store_config(follow_promotion(settings))
            if isinstance(config.engine, ServerConfig) and settings.store_replicated and not check:
                join_servers(config.engine, urls, click.echo, replace_lost=replace_lost)
            store = stack.enter_context(closing(open_store(config, create_database=not check)))
            if check:
                check_schema(store)
            else:
                apply_migrations(store, report=lambda line: click.echo(f"{line[0].upper()}{line[1:]}."))
                if store.layout.is_cluster:
                    require_shared_tables(store)
    except StoreError as error:
        raise CommandError(str(error)) from error
    click.echo(f"The schema is up to date (version {SCHEMA_VERSION}).")
