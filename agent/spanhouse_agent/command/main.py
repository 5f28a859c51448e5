"""The command `spanhouse-agent`."""

from __future__ import annotations

import json
import logging
import os
import sys
import time
from argparse import SUPPRESS, ArgumentParser
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from spanhouse_agent import __version__
from spanhouse_agent.command.gossip import describe_peers
from spanhouse_agent.command.options import OPTIONS, PREFIX, CannotStart, Options, flag, read_options
from spanhouse_agent.command.status import describe_status

_INVALID_USE = 2
_SINGULAR_FLAGS = {"collectors": "--collector", "copies": "--copy"}
_REPEATABLE = ("collectors", "copies", "scrapers", "processes", "targets", "gossip_peers")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser, words = _create_parser(), list(sys.argv[1:] if arguments is None else arguments)
    separator = words.index("--") if "--" in words else len(words)
    own_words, job_command = words[:separator], words[separator + 1 :]
    try:
        flags = vars(parser.parse_intermixed_args(own_words))
        job_name = flags.pop("job_name")
        if not (flags["command"] == "job") == bool(job_name) == bool(job_command):
            parser.error("only `job` has arguments, and it needs both: spanhouse-agent job NAME [options] -- COMMAND")
    except SystemExit as error:
        if error.code != _INVALID_USE or "job" not in own_words or not job_command:
            raise
        from spanhouse_agent.command.job import run_without_reports

        sys.stderr.write("spanhouse-agent: running the command without reports\n")
        return run_without_reports(job_command)
    is_local = flags.pop("started_by_server")
    command, stop_with_stdin, as_json = flags.pop("command"), flags.pop("stop_with_stdin"), flags.pop("json")
    file = flags.pop("config") or os.environ.get(f"{PREFIX}CONFIG")
    handler = logging.StreamHandler()
    handler.setFormatter(_LineFormatter("%(asctime)s %(levelname)s %(message)s", "%Y-%m-%dT%H:%M:%S%z"))
    logging.basicConfig(level=logging.WARNING, handlers=[handler])
    logging.getLogger("spanhouse_agent").setLevel(logging.INFO)
    load_options = partial(read_options, flags, os.environ, Path(file) if file else None)
    if command == "job":
        from spanhouse_agent.command.job import run_job

        return run_job(job_name, job_command, load_options)
    try:
        options = load_options()
        if command == "status":
            return _print_status(options)
        if command == "peers":
            return _print_peers(options, as_json=as_json)
        if command == "try":
            return _try_check(options, as_json=as_json)
        from spanhouse_agent.command.process import run_agent  # slow to import, and `status` runs often

        run_agent(options, stop_with_stdin=stop_with_stdin, is_local=is_local)
    except CannotStart as error:
        sys.stderr.write(f"spanhouse-agent: {_printable(str(error))}\n")
        return _INVALID_USE


def _create_parser() -> ArgumentParser:
    parser = ArgumentParser(
        "spanhouse-agent",
        usage="%(prog)s [run | status | peers | try] [options]\n       %(prog)s job NAME [options] -- COMMAND",
        description="Report the metrics of this host, and run the checks that a collector assigns.",
        epilog=f"Each option can also be set in the file, or as a variable such as {PREFIX}KEY_FILE.",
        allow_abbrev=False,
    )
    parser.add_argument(
        "command",
        nargs="?",
        choices=("run", "status", "peers", "try", "job"),
        help="run the agent (default), print its status or peers, or run the check in JSON on the standard input once",
    )
    parser.add_argument("job_name", nargs="?", metavar="NAME", help="with `job`: the heartbeat that COMMAND reports to")
    parser.add_argument("--version", action="version", version=f"%(prog)s {__version__}")
    parser.add_argument("--config", metavar="FILE", help="YAML file with options")
    for name, option in OPTIONS.items():
        parser.add_argument(
            *filter(None, (_SINGULAR_FLAGS.get(name), flag(name))),
            dest=name,
            action="append" if name in _REPEATABLE else "store",
            metavar=option["metavar"],
            help=option["description"],
        )
    parser.add_argument("--started-by-server", action="store_true", help=SUPPRESS)
    parser.add_argument("--stop-with-stdin", action="store_true", help="stop when the standard input is closed")
    parser.add_argument("--json", action="store_true", help="with `try` or `peers`: print the result as JSON")
    return parser


def _print_status(options: Options) -> int:
    try:
        exit_code, lines = describe_status(options.data_dir, time.time())
    except OSError as error:
        raise CannotStart(f"cannot read {error.filename}: {error.strerror}") from None
    sys.stdout.writelines(f"{_printable(line)}\n" for line in lines)
    return exit_code


def _print_peers(options: Options, *, as_json: bool) -> int:
    exit_code, lines = describe_peers(options, as_json=as_json)
    sys.stdout.writelines(f"{_printable(line)}\n" for line in lines)
    return exit_code


def _try_check(options: Options, *, as_json: bool) -> int:
    from spanhouse_agent.checks.trial import try_check

    try:
        check = None if sys.stdin.isatty() else json.load(sys.stdin)
    except ValueError:
        check = None
    if not isinstance(check, dict):
        raise CannotStart("expected a check in JSON on the standard input; `spanhouse checks try` reads checks.yaml")
    return try_check(check, options.targets, as_json=as_json)


class _LineFormatter(logging.Formatter):
    def formatMessage(self, record: logging.LogRecord) -> str:
        record.message = _printable(record.message.removeprefix("spanhouse instrumentation: "))
        return super().formatMessage(record)


def _printable(text: str) -> str:
    """Replace control characters, because messages can quote what a server has sent."""
    return "".join(character if character.isprintable() else " " for character in text)
