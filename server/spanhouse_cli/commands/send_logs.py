"""The command `spanhouse send-logs`, which sends the lines of standard input or of files."""

import os
import signal
import socket
import time
from collections.abc import Sequence
from pathlib import Path

import click
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.process_tuning import raise_file_limit

from spanhouse_cli.errors import CommandError
from spanhouse_cli.flags import GroupedCommand, with_configuration
from spanhouse_cli.line_positions import PositionStore, default_directory
from spanhouse_cli.line_sources import CHUNK_BYTES, FLUSH_SECONDS, LineSource
from spanhouse_cli.running_server import find_collector
lazy from spanhouse_cli.file_follower import COMPRESSED_SUFFIXES, FileFollower, expand_patterns
lazy from spanhouse_cli.line_forwarder import LineForwarder
lazy from spanhouse_cli.line_sender import LineSender, report

EXAMPLES = """
journalctl --follow --all --output json | spanhouse send-logs
./backup.sh 2>&1 | spanhouse send-logs --service backup
spanhouse send-logs --follow --service nginx '/var/log/nginx/*.log'
"""
_STDIN, _STDIN_DESCRIPTOR = Path("-"), 0


@click.command("send-logs", cls=GroupedCommand, epilog=EXAMPLES)
@with_configuration(only=("data_dir", "otlp_http"))
@click.argument("files", metavar="[FILE]...", nargs=-1, type=click.Path(dir_okay=False, readable=False, path_type=Path))
@click.option("--service", metavar="NAME", help="Service of all lines.  [default: the line's, or the file's name]")
@click.option("--resource", metavar="KEY=VALUE", multiple=True, help="Attribute of the resource. Can be repeated.")
@click.option("--tenant", metavar="NAME", help="Tenant of the data.  [default: that of the token, or `default`]")
@click.option("--follow", "-f", is_flag=True, help="Keep sending what is appended to the files, also after a rotation.")
@click.option("--skip-existing", is_flag=True, help="With --follow, begin at the end of files without a position.")
@click.option(
    "--positions",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Where --follow saves its positions.  [default: in ~/.local/state]",
)
@click.option("--no-positions", is_flag=True, help="Neither use nor save positions.")
@click.option("--no-join-lines", is_flag=True, help="Keep the lines of stack traces apart.")
@click.option(
    "--retry-for",
    type=click.FloatRange(0),
    default=30,
    show_default=True,
    metavar="SECONDS",
    help="Give up if the server accepts nothing for this long, once the input has ended.",
)
def send_logs(
    configuration: Configuration,
    files: tuple[Path, ...],
    service: str | None,
    resource: tuple[str, ...],
    tenant: str | None,
    follow: bool,
    skip_existing: bool,
    positions: Path | None,
    no_positions: bool,
    no_join_lines: bool,
    retry_for: float,
) -> None:
    """Send lines of text or JSON as logs.

    Reads the files, or else standard input. With --follow, a quoted pattern also finds later files. SPANHOUSE_TOKEN is
    the API key or token. The exit code is 1 if a line was refused or could not be sent.
    """
    if skip_existing and not (follow and files):
        raise click.UsageError("--skip-existing needs --follow and a file")
    if positions and (no_positions or not (follow and files)):
        raise click.UsageError("--positions needs --follow and a file, and excludes --no-positions")
    _check_files(files, follow)
    labels = {"host.name": socket.gethostname(), **dict(map(_parse_attribute, resource)), "service": service or ""}
    if no_join_lines:
        labels["join_lines"] = "false"
    sender = LineSender(find_collector(configuration), tenant or "", labels, retry_for)
    _stop_on_signals(sender)
    paths = expand_patterns(files) if files else [_STDIN]
    if follow and files:
        raise_file_limit()  # each followed file stays open
        paths = [path.absolute() for path in paths]
        destination = (configuration.settings.otlp_http.main, configuration.settings.data_dir, tenant, service)
        store = None if no_positions else _open_store(positions, destination, paths)
        _forward(FileFollower(files, sender, store, skips_existing=skip_existing), sender)
    else:
        _send_files(paths, sender)
    if sender.refused_lines:
        raise CommandError(f"lines that the server refused: {sender.refused_lines:,}")


def _check_files(files: Sequence[Path], follow: bool) -> None:
    for path in files:
        if path.suffix in COMPRESSED_SUFFIXES:
            raise click.UsageError(f"{path} is compressed; use a pipe, such as `zcat FILE | spanhouse send-logs`")
        if path == _STDIN or os.access(path, os.F_OK):
            if follow and not path.is_file():
                raise click.UsageError(f"--follow needs regular files, but {path} is none; leave it out for a pipe")
        elif not all(map(_is_missing, expand_patterns([path]))):
            continue
        elif follow:
            click.echo(f"Waiting for {path} to be created.", err=True)
        else:
            raise click.UsageError(f"{path} does not exist")


def _is_missing(path: Path) -> bool:
    try:
        path.stat()
    except OSError as error:
        return isinstance(error, FileNotFoundError)
    return False


def _parse_attribute(text: str) -> tuple[str, str]:
    key, separator, value = text.partition("=")
    if not key or not separator:
        raise click.BadParameter("use KEY=VALUE, such as deployment.environment.name=test", param_hint="--resource")
    return key, value


def _stop_on_signals(sender: LineSender) -> None:
    """Let the first signal end the command after the lines that it has read, and the second one at once."""

    def stop(number: int, _: object) -> None:
        sender.is_stopping = True
        signal.signal(number, signal.SIG_DFL)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, stop)


def _open_store(directory: Path | None, destination: Sequence[object], paths: Sequence[Path]) -> PositionStore | None:
    try:
        return PositionStore(directory or default_directory(*destination), paths)
    except (OSError, RuntimeError) as error:  # the latter if the user has no home directory
        if directory:
            raise CommandError(f"cannot save positions in {directory}: {error}") from error
        click.echo(f"Positions are not saved: {error}. Select a directory with --positions.", err=True)
        return None


def _send_files(paths: Sequence[Path], sender: LineSender) -> None:
    unreadable_count = 0
    for path in paths:
        try:
            _send_file(path, sender)
        except OSError as error:
            report(f"Cannot read {'the input' if path == _STDIN else path}: {error.strerror or error}.")
            unreadable_count += 1
    if unreadable_count:
        raise CommandError(f"files that could not be read: {unreadable_count:,}")


def _send_file(path: Path, sender: LineSender) -> None:
    if sender.is_stopping:
        raise CommandError(f"stopped before {path} was sent")
    if path == _STDIN:
        if os.isatty(_STDIN_DESCRIPTOR):
            click.echo("Reading lines from the terminal. End with Ctrl-D.", err=True)
        _forward(LineForwarder(LineSource(_STDIN_DESCRIPTOR), sender), sender)
        return
    with path.open("rb") as file:
        source = LineSource(file.fileno(), path.absolute() if path.is_file() else None)
        _forward(LineForwarder(source, sender), sender)
    if not source.has_ended:
        raise CommandError(f"stopped before the end of {path}")


def _forward(forwarder: LineForwarder | FileFollower, sender: LineSender) -> None:
    """Send lines until the sources end. After a signal, read once more, for what was written just before it."""
    is_last_round = False
    while not is_last_round and not forwarder.has_ended:
        is_last_round = sender.is_stopping
        next_round = time.monotonic() + FLUSH_SECONDS
        size = forwarder.forward(is_last_round=is_last_round)
        if size < CHUNK_BYTES // 4 and not is_last_round and not forwarder.has_ended:
            time.sleep(max(0.0, next_round - time.monotonic()))
