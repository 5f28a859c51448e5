"""The command `spanhouse sql`, which runs a statement and prints its rows."""

import csv
import json
import re
import sys

import click
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.api import JSON_FLAG, Api, with_api
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.output import echo_meta, format_json
from spanhouse_cli.tables import Column, echo_table

EXAMPLES = """
spanhouse sql 'SELECT name, quantile(0.95)(duration) FROM spans GROUP BY name'
spanhouse sql --from now-1h "SELECT service, count() FROM logs WHERE severity = 'error' GROUP BY service"
spanhouse sql --json - < report.sql
"""
_NUMBER_TYPE = re.compile(r"(Nullable\()?(U?Int\d|Float|Decimal)")


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("statement")
@click.option("--from", "from_", metavar="TIME", help="Read only data from this time on.  [default: all data]")
@click.option("--to", metavar="TIME", help="Read only data before this time.")
@click.option("--csv", "as_csv", is_flag=True, help="Print CSV. Text that looks like a formula gets a ' before it.")
@JSON_FLAG
def sql(api: Api, statement: str, from_: str | None, to: str | None, as_csv: bool, as_json: bool) -> None:
    """Run a SELECT on spans, logs and metrics.

    The dialect is that of ClickHouse. Durations are nanoseconds, and attributes are a map of texts. With - as the
    statement, it is read from standard input. This needs the role admin.
    """
    if as_csv and as_json:
        raise click.UsageError("give only one of --csv and --json")
    if statement == "-":
        content = sys.stdin.buffer.read()
        statement = content.decode(json.detect_encoding(content), errors="replace")  # Windows saves UTF-16 too
    answer = api.request("/api/v1/sql", {"statement": statement, "from": from_, "to": to})
    if as_json:
        click.echo(format_json(answer))
    elif as_csv:
        names = [column["name"] for column in answer["columns"]]
        csv.writer(sys.stdout, lineterminator="\n").writerows(
            map(_format_cell, row) for row in (names, *answer["rows"])
        )
    else:
        rows = [list(map(_format_value, row)) for row in answer["rows"]]
        columns = [_describe_column(number, rows, **column) for number, column in enumerate(answer["columns"])]
        echo_table(columns, rows)
    echo_meta(answer["meta"])


def _format_value(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def _format_cell(value: object) -> str:
    """Return a value for CSV, where neither a spreadsheet nor a terminal must run it."""
    if not isinstance(value, str):
        return "" if value is None else escape_control_characters(_format_value(value))
    text = escape_control_characters(value, keep_newlines=True)
    return f"'{text}" if text.lstrip().startswith(("=", "+", "-", "@")) else text


def _describe_column(number: int, rows: list[list[str]], name: str, type: str) -> Column:
    width = max([len(name), *(len(row[number]) for row in rows)]) if _NUMBER_TYPE.match(type) else 0
    return Column(name, width, overflow="fold")
