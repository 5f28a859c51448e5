"""The command `spanhouse delete`, which removes selected data for good."""

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import click

from spanhouse_cli.admin_api import with_admin_api
from spanhouse_cli.api import JSON_FLAG, Api, parse_tenant
from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import format_json, format_table

EXAMPLES = """
spanhouse delete --where alice@example.com
spanhouse delete --tenant shop --where 'user.id = 4711' --dry-run
spanhouse delete --trace 4bf92f3577b34da6a3ce929d0e0e4736 --yes
"""
_COUNTS = {
    "spans": "spans",
    "log_records": "log records",
    "important_copies": "important copies",
    "metric_series": "metric series",
    "operations": "rollups of operations",
    "quarantine_entries": "quarantine entries",
    "damaged_parts": "damaged parts",
}


def _reject_empty(_context: click.Context, flag: click.Parameter, texts: Sequence[str]) -> Sequence[str]:
    """Refuse the result of an unset shell variable, and a repeated flag of which only one would count."""
    if not all(text.strip() and not text.startswith("--") for text in texts):
        raise click.BadParameter("the value is missing or empty")
    if len(texts) > 1 and flag.name != "traces":
        raise click.BadParameter("give it only once")
    return texts


def _selector(*names: str, metavar: str, text: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    return click.option(*names, multiple=True, metavar=metavar, callback=_reject_empty, help=text)


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_admin_api()
@_selector("--trace", "traces", metavar="ID", text="A trace with its log records. Can be repeated.")
@_selector("--where", metavar="FILTER", text="The spans and log records that match a filter or contain a text.")
@_selector("--service", metavar="NAME", text="A service with its spans, log records, metrics and rollups.")
@_selector("--tenant", metavar="NAME", text="Alone: all data of a tenant. Otherwise: the tenant to delete from.")
@click.option(
    "--lost-collector",
    "lost",
    multiple=True,
    metavar="NAME",
    help="Stop waiting for a collector whose data directory is gone. Can be repeated.",
)
@click.option("--dry-run", is_flag=True, help="Only show what would be deleted.")
@click.option("--yes", is_flag=True, help="Do not ask for a confirmation.")
@JSON_FLAG
def delete(
    api: Api,
    tenant: Sequence[str],
    *,
    lost: Sequence[str],
    dry_run: bool,
    yes: bool,
    as_json: bool,
    **flags: Sequence[str],
) -> None:
    """Delete traces, personal data, a service or a tenant.

    The command shows what it would delete, and asks first. It finds Spanhouse in the same way as `spanhouse users`. If
    it is interrupted, run it again.
    """
    body = {name: values if name == "traces" else values[0] for name, values in flags.items() if values}
    if len(body) > 1 or not (body or tenant):
        raise click.UsageError("give one of --trace, --where and --service, or --tenant alone")
    api = replace(api, tenant=parse_tenant(tenant[0]) if tenant else "")
    question = "Delete this data" if body else f"Delete ALL data of the tenant {api.tenant}"
    body = body or {"tenant": api.tenant}
    if lost:
        body["lost_collectors"] = lost
    answer = api.follow("/api/v1/deletions/preview", body)
    click.echo(_describe(answer, api.configuration.url), err=as_json)
    if not dry_run:
        if not yes and not sys.stdin.isatty():
            raise CommandError("nothing was deleted: there is no terminal for the confirmation, so add --yes")
        if not yes:
            click.confirm(f"{question}? This cannot be undone.", abort=True, err=True)
        answer = api.follow("/api/v1/deletions", body)
        counts = ", ".join(f"{label}: {answer[name]:,}" for name, label in _COUNTS.items() if answer.get(name))
        click.echo(f"Deleted {counts}." if counts else f"The tenant {answer['tenant']} has no such data.", err=as_json)
    if as_json:
        click.echo(format_json(answer))


def _describe(answer: dict[str, Any], url: str) -> str:
    rows = [("server", url)] if url else []
    rows += [("tenant", answer["tenant"]), ("services", ", ".join(answer["services"]) or "none")]
    rows += [(label, f"{answer[name]:,}") for name, label in _COUNTS.items() if name != "damaged_parts"]
    return format_table([*rows, *(("note", note) for note in answer["notes"])])
