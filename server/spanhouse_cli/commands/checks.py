"""The commands that list checks and hosts, and those that start the agent."""

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from difflib import get_close_matches
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import format_age, format_json, format_table

_LIMIT = "10000"


@click.group(cls=CommandGroup)
def checks() -> None:
    """List checks, and try those of a file."""


@checks.command(name="list", cls=GroupedCommand, epilog="spanhouse checks list")
@with_api
@JSON_FLAG
def list_(api: Api, as_json: bool) -> None:
    """List the checks with their states, worst first."""
    answer = api.request("/api/v1/checks", limit=_LIMIT)
    if as_json:
        click.echo(format_json(answer))
        return
    rows = [
        (
            check["name"],
            check["state"],
            format_age(check["since"]) if check["since"] else "",
            f"{check['locations_up']}/{check['locations_total']}",
            _format_share(check["uptime"]["1d"], digits=2),
            f"{check['type']} {check['target']}",
            ", ".join(filter(None, map(_describe_problem, check["locations"]))),
        )
        for check in answer["checks"]
    ]
    header = ("CHECK", "STATE", "SINCE", "UP", "UPTIME 1D", "TARGET", "FAILURES")
    _echo_list(header, rows, answer["meta"], "no checks; add them on the page Checks, or to --checks-file")
    if answer["meta"]["error"]:
        raise CommandError(
            f"the checks file is invalid, so its last valid version is in use:\n{answer['meta']['error']}"
        )


@checks.command(name="try", cls=GroupedCommand, epilog="spanhouse checks try checks.yaml shop")
@click.option("--tenant", default="default", show_default=True, metavar="NAME", help="Tenant of the check.")
@click.argument("file", type=click.Path(path_type=Path))
@click.argument("name")
def try_(tenant: str, file: Path, name: str) -> None:
    """Validate a checks file, run one check from this machine, and show each phase.

    Nothing is stored. Exit code 1 means that the check is down, and 2 that its result is unknown, or that the file or
    the name is invalid.
    """
    from spanhouse_monitors.checks.checks_file import ChecksFile
    from spanhouse_runtime.config_file import InvalidFile, read_document

    try:
        section = read_document(file, ChecksFile).sections.get(tenant)
    except InvalidFile as error:
        raise InvalidConfiguration(str(error)) from error
    defined = section.define_checks() if section else {}
    if name not in defined:
        similar = ", ".join(get_close_matches(name, defined, 10, cutoff=0)) or "none"
        raise InvalidConfiguration(f"{file} has no check {name!r} for the tenant {tenant}; it has: {similar}")
    if defined[name].schedule:
        raise InvalidConfiguration(f"{name!r} is a valid heartbeat, which cannot be tried: its job reports to it")
    # The standard input keeps secrets out of the list of processes.
    document = json.dumps(defined[name].for_agent()).encode()
    sys.exit(subprocess.run([*_agent_command(), "try"], input=document, check=False).returncode)  # noqa: S603


@click.command(cls=GroupedCommand, epilog="spanhouse nodes\nspanhouse nodes --json")
@with_api
@JSON_FLAG
def nodes(api: Api, as_json: bool) -> None:
    """List the hosts that run an agent, worst first."""
    answer = api.request("/api/v1/nodes", limit=_LIMIT)
    if as_json:
        click.echo(format_json(answer))
        return
    rows = [
        (
            node["name"],
            node["status"],
            node["location"],
            *(_format_share(node[key], digits=0) for key in ("cpu", "memory", "disk")),
            format_age(node["last_report"]),
            node["version"],
            "; ".join([*node["reasons"], *map(_describe_forecast, node["forecasts"])]),
        )
        for node in answer["nodes"]
    ]
    header = ("NODE", "STATUS", "LOCATION", "CPU", "MEMORY", "DISK", "REPORTED", "VERSION", "REASONS")
    _echo_list(header, rows, answer["meta"], "no nodes; start `spanhouse agent` on them")


@click.command(
    add_help_option=False, context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False}
)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def agent(arguments: Sequence[str]) -> None:
    """Run the agent, which sends host metrics and runs checks."""
    command = [*_agent_command(), *arguments]
    os.execv(command[0], command)  # noqa: S606


def _agent_command() -> list[str]:
    if find_spec("spanhouse_agent") is None:
        raise CommandError("the agent is not installed; run `pip install ./instrumentation ./agent` in the checkout")
    # -P: without it, modules in the working directory would replace installed ones.
    return [sys.executable, "-P", "-m", "spanhouse_agent"]


def _echo_list(header: Sequence[str], rows: Sequence[Sequence[str]], meta: dict[str, Any], if_empty: str) -> None:
    click.echo(format_table([header, *rows]) if rows else if_empty)
    if meta["truncated"]:
        click.echo(f"these are the first {len(rows):,} of {meta['total']:,}", err=True)


def _format_share(share: float | None, digits: int) -> str:
    return "" if share is None else f"{share:.{digits}%}"


def _describe_forecast(forecast: dict[str, Any]) -> str:
    space = "Memory" if forecast["resource"] == "memory" else f"Disk {forecast['mountpoint']}"
    hours = round(forecast["remaining_ns"] / 3600e9)
    return f"{space} full in " + (f"{round(hours / 24)} days" if hours >= 48 else f"{max(hours, 1)} h")


def _describe_problem(result: dict[str, Any]) -> str:
    if result["at"] is None and result["message"]:
        return f"{result['location']}: {result['message']}"
    if result["state"] != "down":
        return ""
    return f"{result['location']}: {result['error']}" if result["error"] else str(result["location"])
