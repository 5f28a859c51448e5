"""The command `spanhouse trace`, which shows a trace as a waterfall, with its errors, findings and logs."""

from collections.abc import Mapping, Sequence
from itertools import cycle
from typing import Any
from urllib.parse import quote

import click
from spanhouse_runtime.units import ceil_div, humanize_duration, humanize_measure

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import echo_line, echo_meta, format_json, format_time
from spanhouse_cli.span_details import add_details, echo_details
from spanhouse_cli.tables import Cell, Column, echo_table

EXAMPLES = """
spanhouse trace 4bf92f3577b34da6a3ce929d0e0e4736
spanhouse trace 4bf92f35 --all | less -S
spanhouse trace 4bf92f35 --attributes
"""
_MAX_ROWS = 200
_MAX_LOGS = 100
_MAX_INDENT = 40
_BAR_WIDTH = 20
_SERVICE_COLOURS = ("cyan", "green", "blue", "magenta", "yellow")
_SEVERITY_STYLES = {"warn": "yellow", "error": "red", "fatal": "red"}
_SPAN_COLUMNS = (
    Column("SERVICE", overflow="ellipsis"),
    Column("DURATION", width=8),
    Column("TIME"),
    Column("SPAN", overflow="ellipsis"),
)
_LOG_COLUMNS = (Column("", width=9), Column(""), Column("", overflow="ellipsis"), Column("", overflow="fold"))
type Json = Mapping[str, Any]


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("trace_id", metavar="ID")
@click.option("--all", "shows_all", is_flag=True, help="Show a row for each span, however many there are.")
@click.option("--attributes", "has_details", is_flag=True, help="Also show attributes, events and stack traces.")
@click.option("--json", "as_json", is_flag=True, help="Print the analysis of the trace, with its outline and logs.")
def trace(api: Api, trace_id: str, shows_all: bool, has_details: bool, as_json: bool) -> None:
    """Show a trace with its errors, findings and logs.

    ID is the id of the trace, or its beginning. Equal calls share a row, which has their number and total duration.
    """
    path = f"/api/v1/traces/{quote(trace_id, safe='', errors='replace')}"
    analysis = api.request(f"{path}/analysis", outline="all" if shows_all else "folded")
    logs = api.request(f"{path}/logs", clocks="corrected", limit=str(_MAX_LOGS))
    outline = analysis["outline"]
    if has_details:
        outline["rows"] = add_details(outline["rows"], api.request(f"/api/v1/traces/{analysis['trace_id']}"))
    if as_json:
        click.echo(format_json(analysis | {"logs": logs["logs"]}))
    else:
        rows = [row for row in outline["rows"] if shows_all or row["rank"] < _MAX_ROWS]
        _print_waterfall(analysis, rows)
        if omitted := len(outline["rows"]) - len(rows):
            echo_line(f"{omitted:,} less important rows are left out. Use --all to see them.", err=True)
        _print_sentences("Errors", [_describe_failure(failure) for failure in analysis["failures"]])
        _print_sentences("Findings", outline["findings"])
        _print_logs(logs["logs"], int(outline["start"]))
        if has_details:
            echo_details(rows)
    if logs["cursor"]:
        echo_line(f"There are more logs. Run `spanhouse logs --trace {analysis['trace_id']} --limit 1000`.", err=True)
    if analysis["meta"]["truncated"]:
        echo_line(f"The trace is too large, so only its first {analysis['spans']:,} spans were read.", err=True)
    echo_meta(analysis["meta"])


def _print_waterfall(analysis: Json, rows: Sequence[Json]) -> None:
    outline, duration = analysis["outline"], analysis["duration_ns"]
    click.secho(f"Trace {analysis['trace_id']}", bold=True)
    spans = f"{analysis['spans']:,} {'span' if analysis['spans'] == 1 else 'spans'}"
    echo_line(f"{format_time(outline['start'])}, {humanize_duration(duration)}, {spans}, {outline['errors']:,} failed")
    click.echo()
    colours = dict(zip(dict.fromkeys(row["service"] for row in rows), cycle(_SERVICE_COLOURS), strict=False))
    echo_table(_SPAN_COLUMNS, (_format_span(row, duration, colours[row["service"]]) for row in rows))


def _format_span(row: Json, trace_ns: int, colour: str) -> list[str | Cell]:
    indent = " " * min(row["depth"], _MAX_INDENT)
    count = f"{row['count']:,} \N{MULTIPLICATION SIGN} " if row["count"] > 1 else ""
    label = f"{indent}{'FAILED ' if row['failed'] else ''}{count}{row['label']}"
    start, end = row["extent_ns"]
    bar = _draw_bar(start, end, max(trace_ns, 1), is_folded=row["count"] > 1)
    return [
        Cell(row["service"], colour),
        humanize_duration(row["total_ns"]),
        Cell(bar, "red" if row["failed"] else colour),
        Cell(label, "red" if row["failed"] else ""),
    ]


def _draw_bar(start: int, end: int, trace_ns: int, *, is_folded: bool) -> str:
    """Return a bar of at least one character. In a trace of 20 ms, that from 2 to 4.5 ms has 2 spaces and 3 blocks."""
    first = min(start * _BAR_WIDTH // trace_ns, _BAR_WIDTH - 1)
    length = max(ceil_div(end * _BAR_WIDTH, trace_ns) - first, 1)
    return (" " * first + ("┅" if is_folded else "━") * length).ljust(_BAR_WIDTH)


def _describe_failure(failure: Json) -> str:
    origin = f"{failure['origin']['service']} {failure['origin']['operation']}"
    return f"{origin}: {_first_line(failure['message'])}" if failure["message"] else origin


def _print_sentences(title: str, sentences: Sequence[str]) -> None:
    if sentences:
        click.secho(f"\n{title}", bold=True)
        echo_table((Column(""), Column("", overflow="fold")), (("-", text) for text in sentences), has_header=False)


def _print_logs(records: Sequence[Json], start: int) -> None:
    if records:
        click.secho("\nLogs", bold=True)
        echo_table(_LOG_COLUMNS, (_format_record(record, start) for record in records), has_header=False)


def _format_record(record: Json, start: int) -> list[str | Cell]:
    offset = int(record["time"]) + record["clock_correction_ns"] - start
    severity = record["severity"].upper() if record["severity_number"] else "-"
    return [
        Cell(("+" if offset >= 0 else "") + humanize_measure(offset, "ns"), "dim"),
        Cell(severity, _SEVERITY_STYLES.get(record["severity"], "")),
        record["service"],
        _first_line(record["body"] or record["event"]),
    ]


def _first_line(text: str) -> str:
    line, _, rest = text.strip().partition("\n")
    return f"{line.rstrip()} …" if rest else line
