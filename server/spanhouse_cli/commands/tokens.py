"""The commands `spanhouse tokens ...`, which create, list and revoke API tokens."""

import time
from collections.abc import Sequence

import click

from spanhouse_cli.admin_api import ROLES_FLAG, path_of, with_admin_api
from spanhouse_cli.api import JSON_FLAG, Api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line, format_age, format_json, format_table

ADD_EXAMPLES = """
spanhouse tokens add grafana --role viewer@shop --expires 365d
spanhouse tokens add checkout --role sender@shop
"""


@click.group(cls=CommandGroup)
def tokens() -> None:
    """Create, list and revoke API tokens for programs.

    The commands find Spanhouse in the same way as `spanhouse users`.
    """


@tokens.command(cls=GroupedCommand, epilog=ADD_EXAMPLES)
@with_admin_api(may_create=True)
@ROLES_FLAG
@click.option("--expires", metavar="DURATION", help="How long the token is valid, such as 365d.  [default: forever]")
@click.argument("name")
def add(api: Api, roles: Sequence[str], expires: str | None, name: str) -> None:
    """Create a token, print it, and store its hash."""
    echo_line(api.request("/api/v1/tokens", {"name": name, "roles": roles, "expires": expires})["token"])
    click.echo("Programs send it as `Authorization: Bearer TOKEN`. Save it now: it cannot be shown again.", err=True)


@tokens.command(name="list", cls=GroupedCommand, epilog="spanhouse tokens list")
@with_admin_api()
@JSON_FLAG
def list_(api: Api, as_json: bool) -> None:
    """List the tokens that are not revoked."""
    answer = api.request("/api/v1/tokens")
    rows = [
        (
            token["name"],
            " ".join(token["roles"]),
            f"{format_age(token['created_at'])} by {token['created_by']}",
            _format_expiry(token["expires_at"]),
            format_age(token["last_used"]) if token["last_used"] else "never",
        )
        for token in answer["tokens"]
    ]
    table = format_table([("TOKEN", "ROLES", "CREATED", "EXPIRES", "LAST USED"), *rows]) if rows else "no tokens"
    click.echo(format_json(answer) if as_json else table)


@tokens.command(cls=GroupedCommand, epilog="spanhouse tokens revoke grafana")
@with_admin_api()
@click.argument("name")
def revoke(api: Api, name: str) -> None:
    """Revoke a token. All services refuse it within 5 seconds."""
    from spanhouse_access.tokens import is_secret

    if is_secret(name):  # it must not become part of a URL, which proxies log
        raise CommandError("this is the token itself: pass its name, which `spanhouse tokens list` shows")
    api.send("DELETE", path_of("tokens", name))
    echo_line(f"revoked {name}")


def _format_expiry(expires_at: str | None) -> str:
    if expires_at is None:
        return "never"
    return format_age(expires_at) if int(expires_at) > time.time_ns() else "expired"
