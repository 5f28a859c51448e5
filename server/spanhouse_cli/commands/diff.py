"""The command `spanhouse diff`, which compares the steps of requests, and fails if they do more."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.diff_report import format_markdown, format_text
from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import format_json
lazy from spanhouse_cli.diff_files import compare_files

EXAMPLES = """
spanhouse diff main.otlp branch.otlp
spanhouse diff main.otlp branch.otlp --format markdown --allow 'FROM audit_log' --max-repeats 10
spanhouse diff --versions 1.4 1.5 --service shop --from now-1d
spanhouse diff --ranges now-2h..now-1h now-1h..now
spanhouse diff --filters 'customer.tier = basic' 'customer.tier = contract'
spanhouse diff --traces 4bf92f35 0af76519
"""
_FORMATS = {"text": format_text, "markdown": format_markdown, "json": format_json}
_EXIT_CODES = {"passed": 0, "failed": 1, "no_data": 2}
_PARAMETERS = {"versions": "version", "filters": "q", "traces": "trace"}


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("before")
@click.argument("after")
@click.option("--versions", is_flag=True, help="BEFORE and AFTER are values of service.version.")
@click.option("--ranges", is_flag=True, help="BEFORE and AFTER are time ranges, written as FROM..TO.")
@click.option("--filters", is_flag=True, help="BEFORE and AFTER are filters for spans.")
@click.option("--traces", is_flag=True, help="BEFORE and AFTER are ids of traces.")
@click.option("--service", metavar="NAME", help="Only the requests of this service.")
@click.option("--environment", metavar="NAME", help="Only this environment.  [default: all]")
@click.option("--from", "from_", metavar="TIME", help="Start of the time of versions or filters.  [default: now-1h]")
@click.option("--to", metavar="TIME", help="Its end.  [default: now]")
@click.option(
    "--allow",
    multiple=True,
    metavar="TEXT",
    help="Do not count steps that contain this text. `*` is any text, and `REQUEST: ` before it names a request. "
    "Can be repeated.",
)
@click.option("--max-added", type=click.IntRange(0), default=0, metavar="N", help="Let a request run N more steps.")
@click.option("--max-steps", type=click.IntRange(0), metavar="N", help="Fail if any request runs more than N steps.")
@click.option(
    "--max-repeats", type=click.IntRange(1), metavar="N", help="Fail if any request runs a step more than N times."
)
@click.option("--format", "format_", type=click.Choice(list(_FORMATS)), default="text", help="[default: text]")
@click.option("--json", "as_json", is_flag=True, help="The same as --format json.")
def diff(api: Api, before: str, after: str, format_: str, as_json: bool, allow: Sequence[str], **options: Any) -> None:
    """Show which statements and calls requests make in addition.

    BEFORE and AFTER are trace files, which need no server, or else versions, ranges, filters or traces of a running
    Spanhouse. The exit code is 1 if a request runs more steps or exceeds a limit, and 2 if nothing could be compared.
    """
    modes = [mode for mode in ("versions", "ranges", "filters", "traces") if options.pop(mode)]
    values = {name.rstrip("_"): value for name, value in options.items() if value is not None}
    _check_options(modes, values, allow)
    if before == after:
        raise click.UsageError("BEFORE and AFTER are the same, so nothing could differ")
    try:
        if modes:
            parameters = {name: str(value) for name, value in values.items()} | _name_sides(modes[0], before, after)
            answer = api.request("/api/v1/diff", None, allow=allow, **parameters)
        else:
            answer = compare_files(Path(before), Path(after), allow=allow, **values)
    except CommandError as error:  # the exit code 1 would mean more work
        raise InvalidConfiguration(error.message) from error
    click.echo(_FORMATS["json" if as_json else format_](answer))
    raise SystemExit(_EXIT_CODES[answer["verdict"]])


def _check_options(modes: Sequence[str], values: dict[str, Any], allow: Sequence[str]) -> None:
    if len(modes) > 1:
        raise click.UsageError(f"--{modes[0]} and --{modes[1]} cannot be combined")
    if not all(pattern.strip() for pattern in allow):
        raise click.UsageError("--allow is empty, which would allow every step")
    mode = modes[0] if modes else "files"
    without_effect = {"files": ("environment", "from", "to"), "ranges": ("from", "to"), "traces": ("from", "to")}
    for name in without_effect.get(mode, ()):
        if name in values:
            raise click.UsageError(f"--{name} cannot be used to compare {mode}")


def _name_sides(mode: str, before: str, after: str) -> dict[str, str]:
    if name := _PARAMETERS.get(mode):
        return {f"baseline_{name}": before, name: after}
    times = [time for side in (before, after) for time in side.partition("..")[::2]]
    if not all(times):
        raise click.UsageError("write each range as FROM..TO, such as now-2h..now-1h")
    return dict(zip(("baseline_from", "baseline_to", "from", "to"), times, strict=True))
