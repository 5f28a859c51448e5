"""The command `spanhouse services`, which lists the services with their requests."""

from collections.abc import Mapping
from typing import Any

import click
from spanhouse_runtime.units import humanize_duration, humanize_measure

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.flags import GroupedCommand, with_time_range
from spanhouse_cli.output import echo_line, echo_meta, format_json
from spanhouse_cli.tables import Cell, Column, echo_table

EXAMPLES = """
spanhouse services
spanhouse services --from now-1d --environment production
spanhouse services --url https://spanhouse.example --json
"""
_PERCENTILES = ("p50", "p95", "p99")
_COLUMNS = (
    Column("SERVICE", overflow="fold"),
    Column("STATE"),
    Column("REQUESTS", width=11),
    Column("ERRORS", width=7),
    *(Column(name.upper(), width=8) for name in _PERCENTILES),
)
_STYLES = {"failing": "red", "silent": "red", "slower": "yellow", "new": "cyan"}


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@with_time_range
@JSON_FLAG
def services(api: Api, as_json: bool, **options: str | None) -> None:
    """List the services, the worst first.

    The state says whether a service is failing, silent, slower or new.
    """
    parameters = {name.rstrip("_"): value for name, value in options.items() if value is not None}
    answer = api.request("/api/v1/services", None, **parameters, compare="true")
    if as_json:
        click.echo(format_json(answer))
    elif answer["services"]:
        echo_table(_COLUMNS, map(_format_row, answer["services"]))
    else:
        echo_line("No service has sent spans in the time range. Use --from for a longer one.", err=True)
    echo_meta(answer["meta"])


def _format_row(service: Mapping[str, Any]) -> list[str | Cell]:
    marks, has_requests = service["marks"], service["requests"] > 0
    error_ratio = service["error_ratio"] if has_requests else None
    return [
        service["service"],
        Cell(", ".join(marks), _STYLES.get(marks[0], "")) if marks else "-",
        f"{service['requests']:,}",
        Cell(humanize_measure(error_ratio, "ratio"), "red" if error_ratio else ""),
        *(humanize_duration(service["latency_ns"][name] if has_requests else None) for name in _PERCENTILES),
    ]
