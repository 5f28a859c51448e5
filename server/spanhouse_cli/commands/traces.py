"""The command `spanhouse traces`, which searches and follows traces."""

import json
import shutil
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

import click
from spanhouse_runtime.units import humanize_duration

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.flags import GroupedCommand, with_time_range
from spanhouse_cli.output import echo_hints, echo_line, echo_meta, format_time
from spanhouse_cli.tables import Cell, Column, echo_table

EXAMPLES = """
spanhouse traces 'service = "cart" and status = error' --follow
spanhouse traces --service checkout --sort duration --from now-1d
spanhouse traces --json 4711
"""
_PATH = "/api/v1/traces"
_MAX_PAGE_SIZE = 1000
_POLL_SECONDS = 2.0
# Spans arrive late and out of order, so each poll searches this time again.
_FOLLOWED_MINUTES = 2
# SDKs export every five seconds. A parent that takes longer may never arrive.
_MAX_WAIT_SECONDS = 10
_WIDE_TERMINAL = 130
_FAILURE_WORDS = ("error", "errors", "fail", "failed", "failing", "failure", "failures")
_COLUMNS = (
    Column("START"),
    Column("TRACE"),
    Column("DURATION", width=8),
    Column("SPANS", width=6),
    Column("ERRORS", width=6),
    Column("REQUEST", overflow="ellipsis"),
)
type Trace = Mapping[str, Any]


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.argument("words", metavar="[FILTER]...", nargs=-1)
@click.option("--service", metavar="NAME", help="Only traces with a matching span of this service.")
@with_time_range
@click.option(
    "--sort",
    type=click.Choice(["recent", "duration", "errors", "spans"]),
    help="Which traces to show: the newest, the longest, or those with the most errors or spans.  [default: recent]",
)
@click.option(
    "--limit", type=click.IntRange(1), default=20, show_default=True, metavar="N", help="Greatest number of traces."
)
@click.option("--follow", "-f", is_flag=True, help="Keep printing new traces.")
@click.option("--json", "as_json", is_flag=True, help="Print each trace as a line of JSON.")
def traces(api: Api, words: Sequence[str], limit: int, follow: bool, as_json: bool, **options: str | None) -> None:
    """Search and follow traces.

    Prints the newest traces with a span that matches a filter or plain text, the oldest of them first.
    """
    parameters = {name.rstrip("_"): value for name, value in options.items() if value is not None}
    parameters |= {"q": " ".join(words), "entry": "true"}
    is_by_time = parameters.get("sort", "recent") == "recent"
    if follow and ("to" in parameters or not is_by_time):
        raise click.UsageError(f"--follow cannot be combined with {'--to' if is_by_time else '--sort'}")
    # The first poll precedes the search, so that no trace falls between them.
    earlier_traces = _poll(api, parameters)["traces"] if follow else []
    results = _search(api, parameters, limit)
    if results:
        _print(results[::-1] if is_by_time else results, as_json, has_header=True)
    elif parameters["q"].strip().lower() in _FAILURE_WORDS:
        message = f"no trace contains the text {parameters['q']}; to find failed spans, compare their status"
        echo_hints([{"parameter": "q", "message": message, "suggestions": ["status = error"]}])
    elif not follow:
        echo_line("No traces match in the time range. Use --from for a longer one.", err=True)
    if follow:
        known_ids = {trace["trace_id"] for trace in (*earlier_traces, *results)}
        with suppress(KeyboardInterrupt):  # Ctrl-C is the usual end
            for number, new_traces in enumerate(_follow(api, parameters, known_ids)):
                _print(new_traces, as_json, has_header=number == 0 and not results)


def _search(api: Api, parameters: Mapping[str, str], limit: int) -> list[Trace]:
    page = first_page = api.request(_PATH, None, **parameters, limit=str(min(limit, _MAX_PAGE_SIZE)))
    results: list[Trace] = list(page["traces"])
    while page["cursor"] and (missing := min(limit - len(results), _MAX_PAGE_SIZE)):
        page = api.request(_PATH, None, **parameters, limit=str(missing), cursor=page["cursor"])
        results += page["traces"]
    echo_meta(first_page["meta"])
    if page["cursor"]:
        count = f"{first_page['total']:,}" if first_page["total_exact"] else "More"
        echo_line(f"{count} traces match. Use --limit to see more.", err=True)
    return results


def _poll(api: Api, parameters: Mapping[str, str]) -> Any:
    recent = {**parameters, "from": f"now-{_FOLLOWED_MINUTES}m"}
    return api.request(_PATH, None, **recent, limit=str(_MAX_PAGE_SIZE))


def _follow(api: Api, parameters: Mapping[str, str], known_ids: set[str]) -> Iterator[list[Trace]]:
    """Yield the traces that begin to match, each once. One that still expects spans waits a little for them."""
    waiting: dict[str, Trace] = {}
    deadlines: dict[str, float] = {}
    has_warned = False
    while True:
        time.sleep(_POLL_SECONDS)
        page, now = _poll(api, parameters), time.monotonic()
        if page["cursor"] and not has_warned:
            count = f"More than {_MAX_PAGE_SIZE:,} traces match within {_FOLLOWED_MINUTES} minutes"
            echo_line(f"{count}, so some may be skipped. Use a narrower filter to see all.", err=True)
            has_warned = True
        matches = {trace["trace_id"]: trace for trace in page["traces"]}
        waiting |= {key: trace for key, trace in matches.items() if key not in known_ids}
        deadlines = {key: deadlines.get(key, now + _MAX_WAIT_SECONDS) for key in waiting}
        due_ids = [key for key, trace in waiting.items() if not trace["arriving"] or now >= deadlines[key]]
        due_traces = [waiting.pop(key) for key in due_ids]
        known_ids = matches.keys() - waiting.keys()
        if due_traces:
            yield sorted(due_traces, key=lambda trace: int(trace["start"]))


def _print(results: Sequence[Trace], as_json: bool, *, has_header: bool) -> None:
    if as_json:
        for trace in results:
            echo_line(json.dumps(trace, ensure_ascii=False))
    else:
        is_narrow = sys.stdout.isatty() and shutil.get_terminal_size().columns < _WIDE_TERMINAL
        echo_table(_COLUMNS, (_format_row(trace, is_narrow) for trace in results), has_header=has_header)


def _format_row(trace: Trace, is_narrow: bool) -> list[str | Cell]:
    start, trace_id = format_time(trace["start"]), trace["trace_id"]
    if is_narrow:
        today = format_time(time.time_ns()).partition("T")[0]
        # Half of an id finds its trace. One of 64 bits begins with zeros.
        start, trace_id = start.removeprefix(f"{today}T"), trace_id.removeprefix("0" * 16)[:16]
    request = f"{trace['root_service']}: {trace['root_operation']}"
    if entry := trace["entry"]:
        served = f"{entry['service']}: {entry['route']}"
        request = served if entry["is_root"] or served == request else f"{request} → {served}"
    style = "red" if trace["errors"] else ""
    return [
        Cell(start, "dim"),
        Cell(trace_id, "cyan"),
        humanize_duration(trace["duration_ns"]),
        f"{trace['spans']:,}",
        Cell(f"{trace['errors']:,}", style),
        Cell(request, style),
    ]
