"""The command `spanhouse logs`, which searches and follows log records."""

import json
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import quote

import click

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.flags import GroupedCommand, with_time_range
from spanhouse_cli.output import echo_hints, echo_line, format_time

EXAMPLES = """
spanhouse logs --service checkout 'severity >= warn'
spanhouse logs --from now-1d 4711
spanhouse logs --trace 4bf92f3577b34da6a3ce929d0e0e4736
spanhouse logs --follow timeout
"""
_MAX_PAGE_SIZE = 5000
_POLL_SECONDS = 1.0
_ANSWER_AFTER = "1s"
# A search finds the newest records first, so that it can print them in order only at its end.
_MAX_PREVIEWS = 10
_INTERRUPTED = 130
type Record = Mapping[str, Any]


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("words", metavar="[FILTER]...", nargs=-1)
@click.option("--service", metavar="NAME", help="Only records of this service.")
@with_time_range
@click.option("--traces", metavar="FILTER", help="Only records of traces that match this filter on spans.")
@click.option("--trace", metavar="ID", help="The records of this trace from its start, with corrected clocks.")
@click.option(
    "--limit",
    type=click.IntRange(1),
    default=100,
    show_default=True,
    metavar="NUMBER",
    help="Greatest number of records.",
)
@click.option("--follow", "-f", is_flag=True, help="Keep printing new records.")
@click.option("--json", "as_json", is_flag=True, help="Print each record as a line of JSON.")
def logs(
    api: Api, words: tuple[str, ...], trace: str | None, limit: int, follow: bool, as_json: bool, **options: str | None
) -> None:
    """Search and follow logs.

    Prints the newest records that match a filter or plain text, the oldest of them first.
    """
    parameters = {name.rstrip("_"): value for name, value in options.items() if value is not None}
    if trace is not None and (parameters or follow):
        raise click.UsageError(f"--trace cannot be combined with --{next(iter(parameters), 'follow')}")
    if follow and "to" in parameters:
        raise click.UsageError("--follow cannot be combined with --to")
    parameters["q"] = " ".join(words)
    if trace is not None:
        path = f"/api/v1/traces/{quote(trace, safe='')}/logs"
        _search(api, path, limit, {**parameters, "clocks": "corrected"}, as_json, is_descending=False)
        return
    selection = {name: value for name, value in parameters.items() if name != "from"}
    # The tail begins before the search, so that no record falls between them.
    cursor = api.request("/api/v1/logs/tail", None, **selection, limit="1")["cursor"] if follow else None
    parameters["answer_after"] = _ANSWER_AFTER
    records = _search(api, "/api/v1/logs", limit, parameters, as_json, is_descending=True)
    if cursor:
        with suppress(KeyboardInterrupt):  # Ctrl-C is the usual end
            _follow(api, selection, cursor, {record["id"] for record in records}, as_json)


def _follow(api: Api, selection: dict[str, str], cursor: str, printed: set[str], as_json: bool) -> None:
    while True:
        time.sleep(_POLL_SECONDS)
        tail = api.request("/api/v1/logs/tail", None, **selection, limit=str(_MAX_PAGE_SIZE), cursor=cursor)
        if tail["skipped"]:
            click.echo(f"Skipped {tail['skipped']:,} records. Use a narrower filter to see all.", err=True)
        _print((record for record in tail["logs"] if record["id"] not in printed), as_json)
        cursor = tail["cursor"]


def _search(
    api: Api, path: str, limit: int, parameters: dict[str, str], as_json: bool, *, is_descending: bool
) -> list[Record]:
    """Print the records of a search, the oldest first, and return them. After Ctrl-C, print those so far and exit."""
    records: list[Record] = []
    preview: list[Record] = []  # matches that an index has found ahead of the search
    progress = "It has no result yet"
    is_stopped = False
    try:
        for page in _read_pages(api, path, limit, parameters):
            records += page["logs"]
            preview = (page.get("preview") or preview) if page["searched_until"] else []
            if page.get("preview"):
                progress = f"Looked up the id in the index, {len(preview):,} found so far"
            elif page["cursor"]:
                reached = format_time(page["searched_until"] or records[-1]["time"])
                count = len({record["id"] for record in (*records, *preview)})
                progress = f"Searched {'back' if is_descending else 'up'} to {reached}, {count:,} found so far"
            if page["searched_until"]:
                for record in (page.get("preview") or page["logs"])[:_MAX_PREVIEWS]:
                    echo_line(f"Found: {_format(record)[0]}", err=True)
                echo_line(f"{progress}. Ctrl-C stops.", err=True)
    except KeyboardInterrupt:
        is_stopped = True
        records = list({record["id"]: record for record in (*records, *preview)}.values())
    _print(reversed(records) if is_descending else records, as_json)
    if is_stopped:
        echo_line(f"The search was stopped, and more records may match. {progress}.", err=True)
        raise click.exceptions.Exit(_INTERRUPTED)
    if not records:
        period = "the time range" if parameters.keys() & {"from", "to"} else "the last hour. Use --from for older ones"
        echo_line(f"No records match in {period}." if is_descending else "No records match.", err=True)
    return records


def _read_pages(api: Api, path: str, limit: int, parameters: dict[str, str]) -> Iterator[Record]:
    """Yield pages until they have `limit` records or the search ends, and print each hint once."""
    missing = limit
    hints: list[Record] = []
    while missing:
        page = api.request(path, None, **parameters, limit=str(min(missing, _MAX_PAGE_SIZE)))
        new_hints = [hint for hint in page["meta"].get("hints") or [] if hint not in hints]
        echo_hints(new_hints)
        hints += new_hints
        yield page
        if page["cursor"] is None:
            return
        missing -= len(page["logs"])
        parameters = {**parameters, "cursor": page["cursor"]}
    verb = "may match" if page["searched_until"] else "match"
    click.echo(f"More than {limit:,} records {verb}. Use --limit to see more.", err=True)


def _print(records: Iterable[Record], as_json: bool) -> None:
    for record in records:
        for line in [json.dumps(record, ensure_ascii=False)] if as_json else _format(record):
            echo_line(line)


def _format(record: Record) -> list[str]:
    """Return the lines of a record. All but the first are indented, so that a body cannot imitate a record."""
    instant = int(record["time"]) + record.get("clock_correction_ns", 0)
    clock = f"{format_time(instant)[:-1]}.{instant // 10**6 % 1000:03}Z"
    severity = record["severity"].upper() if record["severity_number"] else "-"
    attributes = {**record["attributes"], **({"trace_id": record["trace_id"]} if record["trace_id"] else {})}
    stack = attributes.pop("exception.stacktrace", "")
    text = f"{record['body'] or record['event']}\n{stack}".replace("\r\n", "\n").rstrip("\n")
    first, *others = text.expandtabs(4).split("\n")
    if reported_time := record.get("reported_time"):
        attributes["reported_time"] = format_time(int(reported_time))
    pairs = [
        f"{key}={json.dumps(value, ensure_ascii=False)}"
        for key, value in attributes.items()
        if not any(f" {key}={quote}{value}{quote} " in f" {first} " for quote in ("", '"'))  # the line shows it
    ]
    heading = "  ".join([f"{clock} {severity:5} {record['service']}", first, *pairs])
    return [heading, *(f"    {line}" for line in others)]
