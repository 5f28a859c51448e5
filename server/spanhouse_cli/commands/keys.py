"""The commands `spanhouse keys ...`, which create, list and revoke API keys."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import CommandGroup, GroupedCommand, with_configuration
from spanhouse_cli.output import format_table

ADD_EXAMPLES = """
spanhouse keys add --keys-file /etc/spanhouse/keys checkout-team
spanhouse keys add --tenant shop checkout-team
"""
LIST_EXAMPLES = """
spanhouse keys list --keys-file /etc/spanhouse/keys
"""
REVOKE_EXAMPLES = """
spanhouse keys revoke --keys-file /etc/spanhouse/keys checkout-team
"""


@click.group(cls=CommandGroup)
def keys() -> None:
    """Create, list and revoke API keys for senders.

    With --keys-file, `up` and `collector` accept data only with one of its keys or the API token of a sender. A key
    determines the tenant. Running services reload the file within seconds.
    """


@keys.command(cls=GroupedCommand, epilog=ADD_EXAMPLES)
@with_configuration(only=("keys_file",))
@click.option(
    "--tenant", default="default", show_default=True, metavar="NAME", help="Tenant of data sent with the key."
)
@click.argument("name")
def add(configuration: Configuration, tenant: str, name: str) -> None:
    """Create a key, print it, and store its hash.

    The key cannot be shown again. NAME identifies its holder.
    """
    from spanhouse_collector.admission.api_keys import add_key

    with _report_key_errors():
        click.echo(add_key(_keys_file(configuration), name, tenant))
    click.echo("Senders present it as `Authorization: Bearer KEY`. Save it now: it cannot be shown again.", err=True)


@keys.command(name="list", cls=GroupedCommand, epilog=LIST_EXAMPLES)
@with_configuration(only=("keys_file",))
def list_(configuration: Configuration) -> None:
    """List the names and tenants of all keys."""
    from spanhouse_collector.admission.api_keys import read_keys

    with _report_key_errors():
        rows = [(key.name, key.tenant) for key in read_keys(_keys_file(configuration))]
    click.echo(format_table(rows) if rows else "no keys")


@keys.command(cls=GroupedCommand, epilog=REVOKE_EXAMPLES)
@with_configuration(only=("keys_file",))
@click.argument("name")
def revoke(configuration: Configuration, name: str) -> None:
    """Delete a key. Requests with it are then rejected."""
    from spanhouse_collector.admission.api_keys import revoke_key

    with _report_key_errors():
        revoke_key(_keys_file(configuration), name)
    click.echo(f"revoked {escape_control_characters(name)}")


def _keys_file(configuration: Configuration) -> Path:
    if configuration.settings.keys_file is None:
        raise InvalidConfiguration(
            "no keys file is set: use --keys-file, SPANHOUSE_KEYS_FILE or `keys_file` in the configuration file"
        )
    return configuration.settings.keys_file


@contextmanager
def _report_key_errors() -> Iterator[None]:
    from spanhouse_collector.admission.api_keys import ApiKeyError

    try:
        yield
    except ApiKeyError as error:
        raise CommandError(str(error)) from error
