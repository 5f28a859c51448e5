"""The commands `spanhouse primary` and `spanhouse witness`, for instances that elect a primary."""

import time
from typing import Any

import click

from spanhouse_cli.api import JSON_FLAG, Api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import GroupedCommand, with_configuration
from spanhouse_cli.output import format_age, format_json, format_table
from spanhouse_cli.server_url import CommandConfiguration

_PATH = "/api/v1/primary"
_HANDOVER_SECONDS = 40
_WITNESS_OPTIONS = (
    *("otlp_http", "tls_cert", "tls_key", "tls_client_ca", "data_dir"),
    *("member", "members", "members_key_file", "log_level", "log_format", "shutdown_timeout"),
)
WITNESS_EXAMPLES = """
spanhouse witness --config /etc/spanhouse.yaml --member tie --otlp-http 0.0.0.0:4318
"""


@click.command(cls=GroupedCommand, epilog="spanhouse primary\nspanhouse primary --to us-1")
@with_configuration(only=("data_dir", "http"), takes_url=True)
@click.option("--to", "successor", metavar="NAME", help="Hand over to this member, and wait until it is the primary.")
@JSON_FLAG
def primary(configuration: CommandConfiguration, successor: str | None, as_json: bool) -> None:
    """Show or change the instance that sends notifications.

    Exit code 1 means that there is no primary, or that the handover has failed.
    """
    api = Api(configuration)
    answer = api.request(_PATH) if successor is None else _hand_over(api, successor)
    click.echo(format_json(answer) if as_json else _describe(answer))
    if answer["state"] == "no primary":
        raise CommandError(f"there is no primary; an election needs the votes of {answer['majority']} members")
    if successor not in (None, answer["primary"]):
        raise CommandError(f"{successor} has not become the primary within {_HANDOVER_SECONDS} s")


@click.command(cls=GroupedCommand, epilog=WITNESS_EXAMPLES)
@with_configuration(only=_WITNESS_OPTIONS)
def witness(configuration: CommandConfiguration) -> None:
    """Vote for a primary, without storing data.

    With a witness in a third place, two instances survive the loss of either. It answers at --otlp-http.
    """
    from spanhouse_server import witness

    witness.run(configuration.settings)


def _hand_over(api: Api, successor: str) -> Any:
    answer = api.request(_PATH, {"to": successor})
    deadline = time.monotonic() + _HANDOVER_SECONDS
    while answer["primary"] != successor and time.monotonic() < deadline:
        time.sleep(0.5)
        answer = api.request(_PATH)
    return answer


def _describe(answer: dict[str, Any]) -> str:
    if answer["state"] == "single":
        return "This instance has no `members`. It sends notifications itself."
    age = format_age(answer["since"])
    summary = f"{answer['primary']}, elected {age} in epoch {answer['epoch']}" if answer["primary"] else "none"
    heading = format_table([("this member", answer["member"]), ("primary", summary)])
    rows = [
        (
            member["name"],
            member["role"],
            member["votes_for"] or ("nobody" if member["voting"] else "not yet" if member["reachable"] else "-"),
            format_age(member["last_seen"]) if member["last_seen"] else "never",
            member["version"] or "-",
            member["error"] or "",
        )
        for member in answer["members"]
    ]
    columns = "MEMBER", "ROLE", "VOTES FOR", "LAST SEEN", "VERSION", "PROBLEM"
    return f"{heading}\n\n{format_table([columns, *rows])}"
