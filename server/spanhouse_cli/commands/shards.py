"""The command `spanhouse shards`, which lists the servers of a cluster, and sends new data to more of them."""

from contextlib import closing
from typing import TYPE_CHECKING, Any

import click
from spanhouse_runtime.units import humanize_size
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import STORE, options_in

from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, GroupedCommand, with_configuration
from spanhouse_cli.output import format_json, format_table

if TYPE_CHECKING:
    from spanhouse_storage.cluster_admin.overview import ServerState

EXAMPLES = """
spanhouse shards --store http://clickhouse:8123 --store-database spanhouse
spanhouse shards --use 3
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=options_in(STORE), exclude=("store_wait", "store_quorum"), common=COMMON_STORE_OPTIONS)
@click.option("--use", "count", type=click.IntRange(1), metavar="N", help="Send new data to the first N shards.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON.")
def shards(configuration: Configuration, count: int | None, as_json: bool) -> None:
    """List the shards of a cluster, or use more of them.

    A shard that was added with `spanhouse migrate` gets data within ten seconds after --use. Stored data stays where
    it is, and the number of shards in use cannot shrink. Exit code 1 means that a whole shard is down.
    """
    from spanhouse_server.component_config import store_config
    from spanhouse_server.promotion import follow_promotion
    from spanhouse_storage import StoreError, check_schema, open_store
    from spanhouse_storage.cluster_admin.growth import count_used_shards, use_shards
    from spanhouse_storage.cluster_admin.overview import describe_servers

    try:
        settings = follow_promotion(configuration.settings)
        if settings.embedded:
            raise InvalidConfiguration("the embedded engine has no shards; name a server of the cluster with --store")
        with closing(open_store(store_config(settings))) as store:
            if not store.layout.is_cluster:
                raise CommandError(f"the database {settings.store_database!r} is on a single server, without shards")
            if count is not None:
                check_schema(store)
                use_shards(store, count)
            used, servers = count_used_shards(store), describe_servers(store)
    except StoreError as error:
        raise CommandError(str(error)) from error
    names = list(dict.fromkeys(server.shard for server in servers))
    if as_json:
        click.echo(format_json([_describe(name, name in names[:used], servers) for name in names]))
    else:
        head = ("SHARD", "IN USE", "REPLICA", "ADDRESS", "STATE", "SPANS", "SIZE")
        click.echo(format_table([head, *(_format_row(server, server.shard in names[:used]) for server in servers)]))
    running = {server.shard for server in servers if server.responds}
    if down := [name for name in names if name not in running]:
        raise CommandError(f"no server of the shard {', '.join(down)} responds")


def _describe(shard: str, is_used: bool, servers: list[ServerState]) -> dict[str, Any]:
    replicas = [
        {"name": each.replica, "address": each.address, "state": _state(each), "spans": each.spans, "bytes": each.bytes}
        for each in servers
        if each.shard == shard
    ]
    return {"name": shard, "in_use": is_used, "replicas": replicas}


def _format_row(server: ServerState, is_used: bool) -> tuple[str, ...]:
    spans = "" if server.spans is None else f"{server.spans:,}"
    size = "" if server.bytes is None else humanize_size(server.bytes)
    return server.shard, "yes" if is_used else "no", server.replica, server.address, _state(server), spans, size


def _state(server: ServerState) -> str:
    if not server.responds:
        return "down"
    return "lacks tables" if server.missing_tables else "up"
