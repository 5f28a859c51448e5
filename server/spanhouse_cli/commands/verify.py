"""The command `spanhouse verify`, which finds damaged files of the store and sets them aside."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import click

from spanhouse_cli.api import JSON_FLAG
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import COMMON_STORE_OPTIONS, GroupedCommand, with_configuration
from spanhouse_cli.output import echo_line, format_json
from spanhouse_cli.server_url import CommandConfiguration
from spanhouse_cli.store_tasks import STORE_OPTIONS, connect_for_task, report

EXAMPLES = """
spanhouse verify
spanhouse verify --repair --config spanhouse.yaml
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=STORE_OPTIONS, common=COMMON_STORE_OPTIONS)
@click.option("--repair", is_flag=True, help="Set unreadable parts aside, so that queries and jobs work again.")
@click.option("--discard", is_flag=True, help="Repair, delete the damaged parts, and stop reporting them.")
@click.option("--yes", is_flag=True, help="Do not ask for a confirmation.")
@JSON_FLAG
def verify(configuration: CommandConfiguration, repair: bool, discard: bool, yes: bool, as_json: bool) -> None:
    """Find damaged files of the store, and set them aside.

    The command compares all parts with their checksums, also while Spanhouse runs. Without --repair or --discard, exit
    code 1 means that parts are damaged, or depend on the version of ClickHouse. With them, it asks before it deletes
    files or takes access away.
    """
    say = report if as_json else echo_line
    with _connect(configuration) as run:
        answer = run("check")
        _describe(answer, say)
        format_problems = answer["format_problems"]
        for problem in format_problems:
            say(problem)
        if answer["damaged_parts"] and (repair or discard):
            answer = _repair(answer, run, say, discard=discard, asks=not yes)
    if as_json:
        click.echo(format_json(answer))
    if answer["damaged_parts"] and not (repair or discard):
        needs_repair = answer["consequences"] or any(part["state"] == "unreadable" for part in answer["damaged_parts"])
        remedy = "run `spanhouse verify --repair`" if needs_repair else "accept this with `spanhouse verify --discard`"
        raise CommandError(f"the store has damaged parts; check the disk, and restore a backup or {remedy}")
    if format_problems and not (repair or discard):
        raise CommandError("the stored data depends on the version of ClickHouse")


@contextmanager
def _connect(configuration: CommandConfiguration) -> Iterator[Callable[[str], Any]]:
    """Provide a function that carries out an action, and returns the damage afterwards."""
    with connect_for_task(configuration) as api:
        if api:
            yield lambda action: api.follow("/api/v1/verification", {"action": action})
            return
        from spanhouse_server.maintenance.offline import verifying

        with verifying(configuration.settings, report) as run:
            yield run


def _describe(answer: Any, say: Callable[[str], None]) -> None:
    if answer["checked_parts"] is None:
        say("No files were read, because the replicas of a cluster check and fetch their parts themselves.")
    say(f"Checked parts: {answer['checked_parts'] or 0:,}. Damaged parts: {len(answer['damaged_parts']):,}.")
    for part in answer["damaged_parts"]:
        say(f"{part['message'][0].upper()}{part['message'][1:]}.")


def _repair(answer: Any, run: Callable[[str], Any], say: Callable[[str], None], *, discard: bool, asks: bool) -> Any:
    consequences = answer["consequences"] + ["deletes the damaged parts, and stops reporting them"] * discard
    for consequence in consequences:
        say(f"This command {consequence}.")
    if consequences and asks:
        if not sys.stdin.isatty():
            raise CommandError("nothing was changed: there is no terminal for the confirmation, so add --yes")
        click.confirm("Continue? This cannot be undone.", abort=True, err=True)
    result = run("discard" if discard else "repair")
    remaining = len(result["damaged_parts"])
    say(f"Discarded parts: {len(answer['damaged_parts']) - remaining:,}. Parts set aside or missing: {remaining:,}.")
    if answer["consequences"]:
        say("Access is withdrawn. Give it again with `spanhouse users` and `spanhouse tokens`.")
    if remaining:
        say("Spanhouse reports these parts, and marks backups as incomplete, until `spanhouse verify --discard`.")
    return result
