"""The command `spanhouse promote`, which moves data to a ClickHouse server or cluster."""

from collections.abc import Sequence

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import STORE, Settings, options_in

from spanhouse_cli.commands.promote_database import promote_database
from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, GroupedCommand, with_configuration

EXAMPLES = """
spanhouse promote --store http://clickhouse:8123 --store-database spanhouse
spanhouse promote --store-replicated --store-database spanhouse --store http://ch-1:8123 --store http://ch-2:8123
spanhouse promote --finish
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(
    only=options_in(STORE),
    exclude=("store_wait",),
    common=(*COMMON_STORE_OPTIONS, "store_replicated"),
    repeatable="store",
)
@click.option("--from-database", metavar="NAME", help="Move this database of the server at --store to its cluster.")
@click.option("--finish", is_flag=True, help="Delete the files of the embedded engine after its data has moved.")
def promote(configuration: Configuration, *others: Configuration, from_database: str | None, finish: bool) -> None:
    """Move data to a ClickHouse server or cluster.

    Moves the embedded engine in --data-dir. Spanhouse keeps running, and loses nothing if it is killed meanwhile. For
    a cluster, set --store-replicated and repeat --store for each server. Without --store, this shows the progress.

    With --from-database, this moves a database of a single server to its cluster instead.
    """
    settings = configuration.settings
    urls = [each.settings.store for each in (configuration, *others)]
    if (others or from_database is not None) and "embedded" in urls:
        raise InvalidConfiguration("name the ClickHouse server that gets the data with --store")
    if from_database is not None:
        if finish:
            raise InvalidConfiguration(
                "--finish is for the embedded engine; drop the old database in ClickHouse instead"
            )
        if others:
            raise InvalidConfiguration("--from-database needs one --store: the server that has this database")
        promote_database(settings, from_database)
        return
    if others and not settings.store_replicated:
        raise InvalidConfiguration("several servers need --store-replicated, or each would have a part of the data")
    _promote_engine(settings, urls, finish=finish)


def _promote_engine(settings: Settings, urls: Sequence[str], *, finish: bool) -> None:
    from spanhouse_storage import StoreError

    from spanhouse_cli.commands.promote_engine import EnginePromotion

    try:
        promotion = EnginePromotion(settings)
        if finish:
            promotion.finish()
        else:
            promotion.request(urls)
            promotion.follow()
    except (StoreError, OSError) as error:
        raise CommandError(str(error)) from error
