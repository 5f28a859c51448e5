"""The commands `spanhouse users ...`, which manage who can sign in."""

from collections.abc import Sequence
from typing import Any

import click
from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address

from spanhouse_cli.admin_api import ROLES_FLAG, path_of, with_admin_api
from spanhouse_cli.api import JSON_FLAG, Api
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line, format_age, format_json, format_table

ADD_EXAMPLES = """
spanhouse users add alice --role admin
spanhouse users add bob --role editor@shop --role viewer@bank
"""
_NAME = click.argument("name")


@click.group(cls=CommandGroup)
def users() -> None:
    """Manage users and their roles.

    The commands use the ClickHouse server of --store, otherwise --data-dir, whether Spanhouse runs on it or not. With
    --url, they use that server and the token of an admin in SPANHOUSE_TOKEN.
    """


@users.command(cls=GroupedCommand, epilog=ADD_EXAMPLES)
@with_admin_api("public_url", may_create=True)
@ROLES_FLAG
@_NAME
def add(api: Api, roles: Sequence[str], name: str) -> None:
    """Create a user, and print a link to set the password."""
    _echo_invitation(api, api.request("/api/v1/users", {"name": name, "roles": roles}))


@users.command(name="list", cls=GroupedCommand, epilog="spanhouse users list")
@with_admin_api()
@JSON_FLAG
def list_(api: Api, as_json: bool) -> None:
    """List the users. Those of a provider are not stored."""
    answer = api.request("/api/v1/users")
    rows = [
        (user["name"], " ".join(user["roles"]), _state(user), format_age(user["changed_at"]))
        for user in answer["users"]
    ]
    table = format_table([("USER", "ROLES", "STATE", "CHANGED"), *rows]) if rows else "no users"
    click.echo(format_json(answer) if as_json else table)


@users.command(cls=GroupedCommand, epilog="spanhouse users invite alice")
@with_admin_api("public_url")
@_NAME
def invite(api: Api, name: str) -> None:
    """Print a new link, for a user who has lost the password.

    It replaces earlier links. The old password works until the link is used.
    """
    _echo_invitation(api, api.request(f"{path_of('users', name)}/invitation", {}))


@users.command(name="roles", cls=GroupedCommand, epilog="spanhouse users roles bob --role admin@shop")
@with_admin_api()
@ROLES_FLAG
@_NAME
def set_roles(api: Api, roles: Sequence[str], name: str) -> None:
    """Replace all roles of a user."""
    api.send("PATCH", path_of("users", name), {"roles": roles})
    echo_line(f"{name} has the roles {' '.join(roles)}")


@users.command(cls=GroupedCommand, epilog="spanhouse users disable bob")
@with_admin_api()
@_NAME
def disable(api: Api, name: str) -> None:
    """End the sessions of a user, and refuse new ones."""
    api.send("PATCH", path_of("users", name), {"is_disabled": True})
    echo_line(f"disabled {name}")


@users.command(cls=GroupedCommand, epilog="spanhouse users enable bob")
@with_admin_api()
@_NAME
def enable(api: Api, name: str) -> None:
    """Let a disabled user sign in again."""
    api.send("PATCH", path_of("users", name), {"is_disabled": False})
    echo_line(f"enabled {name}")


@users.command(cls=GroupedCommand, epilog="spanhouse users remove bob")
@with_admin_api()
@_NAME
def remove(api: Api, name: str) -> None:
    """Delete a user. Tokens that the user created stay valid."""
    api.send("DELETE", path_of("users", name))
    echo_line(f"removed {name}")


@users.command(name="sign-out", cls=GroupedCommand, epilog="spanhouse users sign-out bob")
@with_admin_api()
@_NAME
def sign_out(api: Api, name: str) -> None:
    """End all sessions of a user, also of one of a provider."""
    answer = api.request(f"{path_of('users', name)}/sign-out", {})
    echo_line(f"signed out {name}; sessions: {answer['sessions']}")


def _echo_invitation(api: Api, answer: dict[str, str]) -> None:
    echo_line(_find_url(api).rstrip("/") + answer["invitation"])
    click.echo("The user sets a password at this link. It works once, within a day.", err=True)


def _find_url(api: Api) -> str:
    """Return the address at which users open Spanhouse. A running server knows it better than the defaults."""
    settings = api.configuration.settings
    if api.configuration.names_server:
        return api.configuration.url or settings.public_url or api.find(api.configuration).url
    running = runtime_file.read(settings.data_dir / "spanhouse.json") or {}
    scheme = "https" if running.get("tls_cert", settings.tls_cert) else "http"
    address = Address.parse(running.get("http", str(settings.http))).reachable
    return settings.public_url or running.get("public_url") or f"{scheme}://{address}"


def _state(user: dict[str, Any]) -> str:
    return "disabled" if user["is_disabled"] else "active" if user["has_password"] else "no password"
