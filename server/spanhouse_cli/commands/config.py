"""The command `spanhouse config`, which prints the configuration options and where each value was set."""

import json
import re

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.flags import COMMON_SERVER_OPTIONS, GroupedCommand, with_configuration
from spanhouse_cli.output import format_json, format_table

_PLAIN_SCALAR = re.compile(r"[A-Za-z0-9/~][\w./:@+~-]*(?<!:)")  # YAML accepts these values without quotes

EXAMPLES = """
spanhouse config
spanhouse config --config spanhouse.yaml --json
SPANHOUSE_HTTP=0.0.0.0:80 spanhouse config --yaml > spanhouse.yaml
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(common=COMMON_SERVER_OPTIONS)
@click.option("--json", "as_json", is_flag=True, help="Print JSON with the value and origin of each option.")
@click.option("--yaml", "as_yaml", is_flag=True, help="Print a configuration file with the origins as comments.")
def config(configuration: Configuration, as_json: bool, as_yaml: bool) -> None:
    """Print the options and where each value comes from.

    Origins are `default`, a line of the configuration file, an environment variable, or a flag. Secrets are hidden. An
    invalid configuration ends the command with exit code 2, so it can also check a file before use.
    """
    if as_json and as_yaml:
        raise click.UsageError("--json and --yaml cannot be used together")
    rows = [(name, configuration.format(name), origin.place) for name, origin in configuration.origins.items()]
    if as_json:
        click.echo(format_json({name: {"value": value, "origin": origin} for name, value, origin in rows}))
    elif as_yaml:
        for name, value, origin in rows:
            click.echo(escape_control_characters(_format_yaml(name, value, origin)))
    else:
        click.echo(format_table([("OPTION", "VALUE", "ORIGIN"), *rows]))


def _format_yaml(name: str, value: str, origin: str) -> str:
    """Return a line of a YAML file that sets an option, commented out if the option is a secret or not set."""
    scalar = value if _PLAIN_SCALAR.fullmatch(value) else json.dumps(value, ensure_ascii=False)
    return f"{'# ' if value in ('', '********') else ''}{name}: {scalar}  # {origin}"
