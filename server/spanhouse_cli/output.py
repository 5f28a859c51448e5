"""Formatting of tables, JSON, times and ages for output on a terminal."""

import json
import shlex
import time
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

import click
from spanhouse_server.terminal import escape_control_characters

_AGE_UNITS = (("d", 86_400), ("h", 3600), ("min", 60), ("s", 1))


def echo_line(line: str, *, err: bool = False) -> None:
    """Print a line, with `err` to standard error. Control characters are escaped."""
    click.echo(escape_control_characters(line), err=err)


def echo_hints(hints: Iterable[Mapping[str, Any]]) -> None:
    """Print the hints of an answer to standard error."""
    for hint in hints:
        option = "" if hint["parameter"] == "q" else f"--{hint['parameter']} "
        lines = [f"Hint: {hint['message']}.", *(f"  Try: {option}{shlex.quote(text)}" for text in hint["suggestions"])]
        for line in lines:
            echo_line(line, err=True)


def echo_meta(meta: Mapping[str, Any]) -> None:
    """Print to standard error what an answer lacks or estimates, and its hints."""
    notes = list(meta.get("warnings") or [])
    if meta.get("sampling"):
        notes.append("Spans were sampled, so counts and sums are extrapolated.")
    if meta.get("damage"):
        notes.append(meta["damage"]["message"])
    for note in notes:
        echo_line(note, err=True)
    echo_hints(meta.get("hints") or [])


def format_table(rows: Sequence[Sequence[str]]) -> str:
    """Return rows of text as a table with aligned columns. Control characters are escaped."""
    rows = [[escape_control_characters(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    lines = ("  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)) for row in rows)
    return "\n".join(line.rstrip() for line in lines)


def format_json(document: object) -> str:
    """Return a value as indented JSON. Control characters are escaped."""
    return escape_control_characters(json.dumps(document, indent=2, ensure_ascii=False), keep_newlines=True)


def format_time(unix_nanoseconds: str | int) -> str:
    """Return a time as RFC 3339."""
    return f"{datetime.fromtimestamp(int(unix_nanoseconds) // 10**9, UTC):%Y-%m-%dT%H:%M:%SZ}"


def format_age(unix_nanoseconds: str) -> str:
    """Return the age of a time in a response of the API."""
    return humanize_age(time.time() - int(unix_nanoseconds) / 1e9)


def humanize_age(seconds: float) -> str:
    """Return an age in seconds as rounded text, such as `3 min ago`, `now`, or `in 5 s` if it is negative."""
    for unit, length in _AGE_UNITS:
        if abs(seconds) >= length:
            amount = f"{int(abs(seconds) // length)} {unit}"
            return f"{amount} ago" if seconds > 0 else f"in {amount}"
    return "now"
