"""The command `spanhouse compliance`, which lists what an auditor asks."""

import click

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import format_json, format_table

EXAMPLES = """
spanhouse compliance
spanhouse compliance --all --tenant shop --json
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.option("--all", "requires_all", is_flag=True, help="Count all items as required.")
@JSON_FLAG
def compliance(api: Api, requires_all: bool, as_json: bool) -> None:
    """List what an auditor asks, such as login, TLS and personal data.

    An admin selects the required items under Settings, Privacy. Exit code 1 means that one of them has not passed, or
    that the server did not answer.
    """
    answer = api.request("/api/v1/compliance")
    required = [item for item in answer["items"] if requires_all or item["id"] in answer["policy"]["required"]]
    rows = [("ITEM", "REQUIRED", "STATE", "REASON")]
    for item in answer["items"]:
        rows.append((item["id"], "yes" if item in required else "no", item["state"], item["summary"]))
        rows += [("", "", "", f"- {detail}") for detail in item["details"]]
    click.echo(format_json(answer) if as_json else format_table(rows))
    for warning in answer["warnings"]:
        click.echo(warning, err=True)
    if not required:
        click.echo("No item is required. Select some under Settings, Privacy, or add --all.", err=True)
    if violations := [item["id"] for item in required if item["state"] != "passed"]:
        raise CommandError(f"required items that have not passed: {', '.join(violations)}")
