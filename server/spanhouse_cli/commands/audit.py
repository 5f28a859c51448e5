"""The commands `spanhouse audit ...`, which list and verify the audit log."""

from collections.abc import Sequence

import click

from spanhouse_cli.admin_api import with_admin_api
from spanhouse_cli.api import JSON_FLAG, Api
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import CommandGroup, GroupedCommand
from spanhouse_cli.output import echo_line, format_json, format_table, format_time

LIST_EXAMPLES = """
spanhouse audit list --from now-7d
spanhouse audit list --actor alice --json
"""
VERIFY_EXAMPLES = """
spanhouse audit verify
spanhouse audit verify --head HASH
"""
_COLUMNS = ("actor", "method", "address", "action", "tenant", "outcome", "count", "target")


@click.group(cls=CommandGroup)
def audit() -> None:
    """List the audit log, and verify that it was not edited.

    The commands find Spanhouse in the same way as `spanhouse users`.
    """


@audit.command(name="list", cls=GroupedCommand, epilog=LIST_EXAMPLES)
@with_admin_api()
@click.option("--from", "start", default="now-1d", show_default=True, metavar="TIME", help="Start of the time range.")
@click.option("--to", "end", default="now", show_default=True, metavar="TIME", help="End of the time range.")
@click.option("--actor", default="", metavar="NAME", help="Only the records of this user or token.")
@click.option("--limit", default=1000, show_default=True, metavar="NUMBER", help="Greatest number of records.")
@JSON_FLAG
def list_(api: Api, start: str, end: str, actor: str, limit: int, as_json: bool) -> None:
    """List records, the newest first."""
    answer = api.request("/api/v1/audit", None, **{"from": start, "to": end, "actor": actor, "limit": str(limit)})
    rows = [(format_time(record["at"]), *(str(record[name]) for name in _COLUMNS)) for record in answer["records"]]
    table = format_table([("TIME", *map(str.upper, _COLUMNS)), *rows]) if rows else "no records"
    click.echo(format_json(answer) if as_json else table)
    if answer["truncated"]:
        click.echo(f"these are the newest {len(rows):,} records; --limit and --to show more", err=True)


@audit.command(cls=GroupedCommand, epilog=VERIFY_EXAMPLES)
@with_admin_api("retention_audit")
@click.option(
    "--head", "heads", multiple=True, metavar="HASH", help="Hash of a log message `audit log head`. Can be repeated."
)
def verify(api: Api, heads: Sequence[str]) -> None:
    """Find edited, missing and moved records.

    With --head, this also finds a cut end, and a log whose hashes were all computed again. Exit code 1 means that there
    is a fault, or that the log could not be read.
    """
    answer = api.request("/api/v1/audit/verify", head=heads)
    for fault in answer["faults"]:
        echo_line(fault)
    summary = f"records: {answer['records']:,}, chains: {answer['chains']:,}"
    if answer["faults"]:
        raise CommandError(f"the audit log was changed; faults: {len(answer['faults']):,}, {summary}")
    click.echo(f"no faults; {summary}")
