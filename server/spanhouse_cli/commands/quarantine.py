"""The commands `spanhouse quarantine ...`, which show, retry and delete telemetry that could not be stored."""

import time
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

import click
from spanhouse_runtime.durations import parse_duration_s
from spanhouse_runtime.units import humanize_size
from spanhouse_server import runtime_file
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.terminal import escape_control_characters

from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import CommandGroup, GroupedCommand, with_configuration
from spanhouse_cli.output import format_json, format_table, format_time

if TYPE_CHECKING:
    from spanhouse_collector.quarantine.entries import QuarantineDirectory, QuarantineEntry

_MAX_REASON_LENGTH = 60
_HEX_DUMP_BYTES = 512
_SPLIT_BYTES = 1 << 18  # large requests are printed in parts: as JSON objects they take fifty times the memory
_POLL_SECONDS = 0.1
LIST_EXAMPLES = """
spanhouse quarantine list
spanhouse quarantine list --data-dir ./traces --json
"""
SHOW_EXAMPLES = """
spanhouse quarantine show 01763643000000000000-ab12cd34
"""
RETRY_EXAMPLES = """
spanhouse quarantine retry 01763643000000000000-ab12cd34
spanhouse quarantine retry --all
"""
DROP_EXAMPLES = """
spanhouse quarantine drop 01763643000000000000-ab12cd34
spanhouse quarantine drop --all --yes
"""


def _parse_wait(text: str) -> float:
    try:
        return max(0.0, float(text))
    except ValueError:
        return parse_duration_s(text)


@click.group(cls=CommandGroup)
def quarantine() -> None:
    """Inspect requests that could not be stored.

    Acknowledged data that the database rejects is moved to `quarantine` in --data-dir, so that it does not block other
    data. The commands work on this directory, whether Spanhouse runs or not.
    """


@quarantine.command("list", cls=GroupedCommand, epilog=LIST_EXAMPLES)
@with_configuration(only=("data_dir",))
@click.option("--json", "as_json", is_flag=True, help="Print JSON with the full reasons.")
def list_(configuration: Configuration, as_json: bool) -> None:
    """List the quarantine, oldest entries first.

    REASON begins with the kind of problem: `refused` (invalid data), `memory` (`engine_memory` does not suffice),
    `partial` (the spans are stored, but not their rollups) or `damaged` (the WAL file is corrupt).
    """
    entries = _read_entries(configuration.settings)
    if as_json:
        click.echo(format_json([_describe(entry) for entry in entries]))
    elif entries:
        head = ("ID", "WHEN", "TENANT", "SIGNAL", "ITEMS", "SIZE", "REASON")
        click.echo(format_table([head, *map(_format_row, entries)]))
    else:
        click.echo("The quarantine is empty.")


@quarantine.command(cls=GroupedCommand, epilog=SHOW_EXAMPLES)
@with_configuration(only=("data_dir",))
@click.argument("identity", metavar="ID")
def show(configuration: Configuration, identity: str) -> None:
    """Print the reason and the content of an entry.

    Requests are printed as OTLP/JSON with their tenant and time of arrival. Of invalid data, the first 512 bytes are
    printed in hexadecimal.
    """
    (entry,) = _select(configuration.settings, [identity], select_all=False)
    rows = [(name, str(value)) for name, value in _describe(entry).items() if value is not None]
    click.echo(format_table([*rows, ("file", str(entry.path))]))
    try:
        for text in _format_content(entry):
            click.echo(text)
    except OSError as error:
        raise CommandError(f"cannot read {entry.path}: {error.strerror}") from error


@quarantine.command(cls=GroupedCommand, epilog=RETRY_EXAMPLES)
@with_configuration(only=("data_dir",))
@click.argument("identities", metavar="[ID]...", nargs=-1)
@click.option("--all", "retry_all", is_flag=True, help="Retry all entries that can be stored again.")
@click.option("--wait", type=_parse_wait, default="10s", metavar="DURATION", show_default=True,
              help="How long to wait for the result of a running Spanhouse.")  # fmt: skip
def retry(configuration: Configuration, identities: Sequence[str], retry_all: bool, wait: float) -> None:
    """Try once more to store entries.

    The data returns to the WAL. A Spanhouse that runs on --data-dir stores it within a second, otherwise the next one
    does. Requests are never stored twice. Entries that fail again return to the quarantine, and the exit code is 1.
    Damaged and partially stored entries cannot be retried.
    """
    from spanhouse_collector.quarantine.entries import NotRetryable

    settings = configuration.settings
    entries = _select(settings, identities, select_all=retry_all)
    if retry_all:
        entries = [entry for entry in entries if entry.kind not in ("damaged", "partial")]
    if not entries:
        click.echo("There is nothing to retry.")
        return
    for entry in entries:
        try:
            _open_quarantine(settings).retry(entry)
        except NotRetryable as error:
            raise CommandError(f"cannot retry {entry.id}: {error}") from error
        except OSError as error:
            raise CommandError(f"cannot move {entry.path}: {error.strerror}") from error
    if runtime_file.read(settings.data_dir / "spanhouse.json") is None:
        click.echo(f"{len(entries)} will be retried when Spanhouse starts on {settings.data_dir}.")
        return
    deadline = time.monotonic() + wait
    if failures := [entry for entry in entries if not _wait_until_stored(settings, entry, deadline)]:
        raise CommandError(f"{len(failures)} of {len(entries)} failed again; see `spanhouse quarantine list`")


@quarantine.command(cls=GroupedCommand, epilog=DROP_EXAMPLES)
@with_configuration(only=("data_dir",))
@click.argument("identities", metavar="[ID]...", nargs=-1)
@click.option("--all", "drop_all", is_flag=True, help="Delete all entries.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
def drop(configuration: Configuration, identities: Sequence[str], drop_all: bool, yes: bool) -> None:
    """Delete entries permanently. Their data was acknowledged to the sender and exists nowhere else."""
    entries = _select(configuration.settings, identities, select_all=drop_all)
    if not entries:
        click.echo("The quarantine is empty.")
        return
    if not yes:
        items = sum(entry.items or 0 for entry in entries)
        click.confirm(f"Delete {len(entries)} entries with at least {items} spans, points or records?", abort=True)
    for entry in entries:
        try:
            _open_quarantine(configuration.settings).drop(entry)
        except OSError as error:
            raise CommandError(f"cannot delete {entry.path}: {error.strerror}") from error
        click.echo(f"{entry.id}: deleted")


def _open_quarantine(settings: Settings) -> QuarantineDirectory:
    from spanhouse_collector.quarantine.entries import QuarantineDirectory
    from spanhouse_storage import DataDirectory

    return QuarantineDirectory(DataDirectory(settings.data_dir).quarantine)


def _read_entries(settings: Settings) -> list[QuarantineEntry]:
    try:
        return _open_quarantine(settings).entries()
    except OSError as error:
        raise CommandError(f"cannot read the quarantine of {settings.data_dir}: {error}") from error


def _select(settings: Settings, identities: Sequence[str], *, select_all: bool) -> list[QuarantineEntry]:
    if bool(identities) == select_all:
        raise click.UsageError("give either one or more ids, or --all")
    entries = {entry.id: entry for entry in _read_entries(settings)}
    for identity in identities:
        if identity not in entries:
            raise CommandError(
                f"{identity!r} is not in quarantine on {settings.data_dir}; `spanhouse quarantine list` shows the ids"
            )
    return [entries[identity] for identity in identities or entries]


def _wait_until_stored(settings: Settings, entry: QuarantineEntry, deadline: float) -> bool:
    """Print what becomes of a retried entry, and return False if it failed again before the deadline."""
    from spanhouse_collector.quarantine.entries import is_in_wal
    from spanhouse_storage import DataDirectory

    directory, wal = _open_quarantine(settings), DataDirectory(settings.data_dir).log
    while True:
        current = directory.find(entry.id)
        is_loading = is_in_wal(wal, entry)
        if current is not None and not current.is_retry_pending and not is_loading:
            reason = escape_control_characters(_shorten(current.reason))
            click.echo(f"{entry.id}: failed again ({current.kind}: {reason})")
            return False
        # The entry may have returned to the quarantine between the two checks above.
        if current is None and not is_loading and directory.find(entry.id) is None:
            click.echo(f"{entry.id}: stored")
            return True
        if time.monotonic() >= deadline:
            click.echo(f"{entry.id}: not stored yet")
            return True
        time.sleep(_POLL_SECONDS)


def _format_row(entry: QuarantineEntry) -> tuple[str, ...]:
    return (
        entry.id,
        format_time(entry.quarantined_at),
        entry.tenant or "?",
        entry.signal,
        "?" if entry.items is None else str(entry.items),
        humanize_size(entry.size),
        f"{entry.kind}: {_shorten(entry.reason)}" + (" (retry pending)" if entry.is_retry_pending else ""),
    )


def _describe(entry: QuarantineEntry) -> dict[str, Any]:
    return {
        "id": entry.id,
        "when": format_time(entry.quarantined_at),
        "tenant": entry.tenant,
        "signal": entry.signal,
        "requests": entry.requests,
        "items": entry.items,
        "size": entry.size,
        "kind": entry.kind.value,
        "waits_for_retry": entry.is_retry_pending,
        "reason": entry.reason,
    }


def _shorten(reason: str) -> str:
    line = " ".join(reason.split())
    return line if len(line) <= _MAX_REASON_LENGTH else f"{line[: _MAX_REASON_LENGTH - 1]}…"


def _format_content(entry: QuarantineEntry) -> Iterator[str]:
    from google.protobuf.message import DecodeError
    from spanhouse_collector.errors import RequestError
    from spanhouse_collector.signals import SIGNALS
    from spanhouse_collector.transports.otlp_json import request_to_json
    from spanhouse_collector.validation.splitting import split_request
    from spanhouse_storage.ingest.frame import DamagedRange

    signal = SIGNALS[entry.signal]
    for part, body in entry.parts():
        if isinstance(part, DamagedRange):
            yield f"\nbytes {part.start} to {part.end}: {escape_control_characters(part.reason)}"
            yield _hex_dump(body)
            continue
        yield f"\nrequest of tenant {part.tenant}, received {format_time(part.received_at)}"
        try:
            for request in split_request(signal, body, _SPLIT_BYTES):
                yield format_json(request_to_json(signal.request_type.FromString(request)))
        except (DecodeError, RequestError) as error:
            yield f"not a valid {signal.request_type.DESCRIPTOR.name} ({error}):"
            yield _hex_dump(body)


def _hex_dump(data: bytes) -> str:
    lines = [
        f"{start:08x}  {data[start : start + 16].hex(' ')}" for start in range(0, min(len(data), _HEX_DUMP_BYTES), 16)
    ]
    if len(data) > _HEX_DUMP_BYTES:
        lines.append(f"… {len(data) - _HEX_DUMP_BYTES} more bytes")
    return "\n".join(lines)
