"""The command `spanhouse export`, which writes spans or log records to a file."""

import json
import os
import re
import shutil
import signal
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO

import click
from spanhouse_runtime.units import humanize_size

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.errors import InvalidConfiguration
from spanhouse_cli.flags import GroupedCommand, with_time_range
from spanhouse_cli.output import echo_line

EXAMPLES = """
spanhouse export --from now-1d spans.parquet
spanhouse export --signal logs --service cart logs.parquet 'severity >= warn'
spanhouse export --traces 'status = error' failed.jsonl
"""
_FORMATS = {".parquet": "parquet", ".jsonl": "otlp", ".ndjson": "otlp", ".json": "otlp", ".otlp": "otlp"}
_WARNING = re.compile(r'299 - ("(?:[^"\\]|\\.)*")')
_PROGRESS_SECONDS = 2


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("file", type=click.Path(dir_okay=False, allow_dash=True, path_type=Path))
@click.argument("words", metavar="[FILTER]...", nargs=-1)
@click.option("--signal", type=click.Choice(["spans", "logs"]), default="spans", help="What to export.")
@click.option("--format", type=click.Choice(["parquet", "otlp"]), help="[default: by the name of the file]")
@with_time_range
@click.option("--service", metavar="NAME", help="Only spans or records of this service.")
@click.option("--traces", metavar="FILTER", help="Only those of traces that match this filter on spans.")
def export(api: Api, file: Path, words: Sequence[str], **options: str | None) -> None:
    """Save spans or logs as Parquet or OTLP.

    FILE ends with .parquet, or with .jsonl for OTLP as JSON lines. It appears only when it is complete. With - as its
    name, the data goes to standard output.
    """
    options |= {"q": " ".join(words), "format": options["format"] or _FORMATS.get(file.suffix.lower())}
    if not options["format"]:
        raise InvalidConfiguration(f"cannot tell the format of {file}: end it with .parquet or .jsonl, or use --format")
    parameters = {name.rstrip("_"): value for name, value in options.items() if value}
    with _open_output(file) as output, api.stream("/api/v1/export", None, **parameters) as (headers, chunks):
        for warning in _WARNING.findall(headers.get("Warning", "")):
            echo_line(json.loads(warning), err=True)
        size, tail = _copy(chunks, output, int(headers.get("X-Spanhouse-Estimated-Bytes", 0)))
    time_range = f"from {parameters.get('from', 'now-1h')} to {parameters.get('to', 'now')}"
    # A Parquet file without rows has only its footer, whose length precedes the last of its two marks.
    if size == 0 or (tail.endswith(b"PAR1") and size == int.from_bytes(tail[:4], "little") + 12):
        echo_line(f"The file has no rows, because no {parameters['signal']} match {time_range}.", err=True)
    else:
        echo_line(f"Wrote {humanize_size(size)} of {parameters['signal']} {time_range}.", err=True)


@contextmanager
def _open_output(path: Path) -> Iterator[IO[bytes]]:
    """Provide a file that gets its name if the block succeeds. A pipe or a device is written directly."""
    if str(path) == "-" or (path.exists() and not path.is_file()):
        with click.open_file(path, "wb") as stream:
            yield stream
        return
    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) == signal.SIG_DFL:  # nohup ignores SIGHUP
            signal.signal(number, signal.default_int_handler)
    path = path.resolve()
    if not path.parent.is_dir():
        raise InvalidConfiguration(f"the directory {path.parent} does not exist")
    partial = path.with_name(f".{path.name}.{os.getpid()}.partial")
    try:
        with partial.open("wb") as file:
            if path.exists():
                shutil.copymode(path, partial)
            yield file
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)


def _copy(chunks: Iterable[bytes], output: IO[bytes], estimated_size: int) -> tuple[int, bytes]:
    """Write the chunks, print the progress, and return their size and their last eight bytes."""
    size, tail, reported_at = 0, b"", time.monotonic()
    for chunk in chunks:
        size += output.write(chunk)
        tail = (tail + chunk[-8:])[-8:]
        if time.monotonic() - reported_at >= _PROGRESS_SECONDS:
            reported_at = time.monotonic()
            total = f" of about {humanize_size(estimated_size)}" if estimated_size > size else ""
            # On a terminal, the next line overwrites this one.
            end = "\r" if sys.stderr.isatty() else "\n"
            click.echo(f"{humanize_size(size)}{total}".ljust(30) + end, nl=False, err=True)
    return size, tail
