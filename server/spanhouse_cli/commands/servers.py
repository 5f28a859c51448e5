"""The commands that run a server: `spanhouse up`, `spanhouse collector` and `spanhouse query`."""

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import ALERTING, INGEST, QUERIES, options_in
from spanhouse_server.process_tuning import cheap_imports

from spanhouse_cli.errors import InvalidConfiguration
from spanhouse_cli.flags import COMMON_SERVER_OPTIONS, GroupedCommand, with_configuration

UP_EXAMPLES = """
spanhouse up
spanhouse up --data-dir ./traces --http 0.0.0.0:8080
spanhouse up --store http://clickhouse:8123 --store-user spanhouse
SPANHOUSE_QUERY_TIMEOUT=30s spanhouse up --config spanhouse.yaml
"""
COLLECTOR_EXAMPLES = """
spanhouse collector --store http://clickhouse:8123
spanhouse collector --config /etc/spanhouse.yaml --otlp-grpc 0.0.0.0:4317 --otlp-http 0.0.0.0:4318
"""
QUERY_EXAMPLES = """
spanhouse query --store http://clickhouse:8123
spanhouse query --config /etc/spanhouse.yaml --http 0.0.0.0:8080
"""
_UP_ONLY = ("engine_memory", "default_max_data_size", "local_agent", "member", "members", "members_key_file")
_COLLECTOR_ONLY = ("data_dir", "otlp_grpc", "otlp_http", "zipkin", "sender_access", "keys_file", "cors_origins")


@click.command(cls=GroupedCommand, epilog=UP_EXAMPLES)
@with_configuration(common=COMMON_SERVER_OPTIONS)
def up(configuration: Configuration) -> None:
    """Run all of Spanhouse in one process until Ctrl-C.

    Receives OTLP from applications, stores it and answers queries. Works without options: the ClickHouse engine runs
    inside this process and stores its data in --data-dir.
    """
    with cheap_imports():
        from spanhouse_server import server

    server.run(server.UP, configuration.settings)


@click.command(cls=GroupedCommand, epilog=COLLECTOR_EXAMPLES)
@with_configuration(
    exclude=(*options_in(QUERIES), *options_in(ALERTING), *_UP_ONLY, "jaeger_grpc", "public_otlp_url"),
    common=COMMON_SERVER_OPTIONS,
)
def collector(configuration: Configuration) -> None:
    """Receive OTLP and store it on a ClickHouse server.

    Each collector needs its own data directory for acknowledged data that is not stored yet. The address --http serves
    only probes, metrics and the status. The first collector creates the tables.
    """
    _require_clickhouse_server(configuration, "collector")
    with cheap_imports():
        from spanhouse_server import server

    server.run(server.COLLECTOR, configuration.settings)


def _refuse_statement(ctx: click.Context, _argument: click.Parameter, words: tuple[str, ...]) -> None:
    if words and not ctx.resilient_parsing:
        raise click.UsageError(
            "`spanhouse query` starts a query service, and takes no statement. Run SQL with `spanhouse sql`, or search "
            "with `spanhouse traces` or `spanhouse logs`."
        )


@click.command(cls=GroupedCommand, epilog=QUERY_EXAMPLES)
@click.argument("statement", nargs=-1, metavar="", expose_value=False, callback=_refuse_statement)
@with_configuration(exclude=(*options_in(INGEST), *_COLLECTOR_ONLY, *_UP_ONLY), common=COMMON_SERVER_OPTIONS)
def query(configuration: Configuration) -> None:
    """Answer queries from a ClickHouse server.

    Stores nothing on disk, so any number of query services can run. The tables must exist: a collector or `spanhouse
    migrate` creates them.
    """
    _require_clickhouse_server(configuration, "query")
    with cheap_imports():
        from spanhouse_server import server

    server.run(server.QUERY, configuration.settings)


def _require_clickhouse_server(configuration: Configuration, command: str) -> None:
    """Raise InvalidConfiguration for the embedded engine, which only one process can use."""
    if configuration.settings.embedded:
        raise InvalidConfiguration(
            f"`spanhouse {command}` needs a ClickHouse server, but `store` is `embedded`. Set its URL with --store, "
            "SPANHOUSE_STORE or in the configuration file, such as http://127.0.0.1:8123, or run everything in one "
            "process with `spanhouse up`."
        )
