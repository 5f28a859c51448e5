"""Tables with colours that fit a terminal. A pipe gets the same cells as plain text, and none is cut."""

import sys
from collections.abc import Iterable, Sequence
from typing import Literal, NamedTuple

import click
from spanhouse_server.terminal import escape_control_characters
lazy from rich.console import Console
lazy from rich.table import Table
lazy from rich.text import Text

from spanhouse_cli.output import format_table


class Column(NamedTuple):
    """A column of a table.

    width: set for numbers, which are aligned to the right within it.
    overflow: what happens to its text if the terminal is too narrow. By default, other columns give way.
    """

    title: str
    width: int = 0
    overflow: Literal["ellipsis", "fold"] | None = None


class Cell(NamedTuple):
    """style: as Rich writes it, such as `bold red`."""

    text: str
    style: str = ""


def echo_table(columns: Sequence[Column], rows: Iterable[Sequence[str | Cell]], *, has_header: bool = True) -> None:
    """Print a table. Control characters are escaped, and no text is read as markup."""
    header = [[Cell(column.title, "bold") for column in columns]] if has_header else []
    lines = [[_pad(cell, column) for cell, column in zip(row, columns, strict=True)] for row in (*header, *rows)]
    if not sys.stdout.isatty():
        click.echo(format_table([[cell.text for cell in line] for line in lines]))
        return
    table = Table(box=None, pad_edge=False, show_header=False)
    for column in columns:
        table.add_column(no_wrap=column.overflow is None, overflow=column.overflow or "ellipsis")
    for line in lines:
        cells = zip(line, columns, strict=True)
        table.add_row(*(Text(text, style, no_wrap=column.overflow != "fold") for (text, style), column in cells))
    Console().print(table)


def _pad(cell: str | Cell, column: Column) -> Cell:
    text, style = Cell(cell) if isinstance(cell, str) else cell
    return Cell(escape_control_characters(text).rjust(column.width), style)
