"""The command `spanhouse-run`, which runs a Python program with telemetry."""

from __future__ import annotations

import os
import sys
import sysconfig
from argparse import REMAINDER, ArgumentParser, BooleanOptionalAction, RawDescriptionHelpFormatter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from errno import ENOEXEC
from io import TextIOWrapper
from pathlib import Path

from spanhouse_instrumentation.launcher.target import (
    NotFoundError,
    create_environment,
    find_default_python,
    find_isolating_option,
    find_python,
    hand_over,
    resolve_command,
)

_EXAMPLES = """\
examples:
  spanhouse-run python app.py
  spanhouse-run --logs python app.py
  spanhouse-run --spans-file branch.otlp pytest
  spanhouse-run gunicorn --workers 4 shop.wsgi
  spanhouse-run uvicorn shop.main:app
  spanhouse-run celery -A shop worker
  spanhouse-run -m shop.worker
  OTEL_SERVICE_NAME=checkout OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4318 spanhouse-run python app.py
"""
# Python runs the code in .pth files at each start. `zz_` puts this one after those that extend `sys.path`.
_PTH_FILE = Path(sysconfig.get_path("purelib")) / "zz_spanhouse_instrumentation.pth"
# Programs without the variable run this too, so it has to be fast.
_PTH_LINE = (
    "import os; os.environ.get('SPANHOUSE_OTEL_ENABLED', '').strip('\\'\" ').lower() in ('true', '1', 'on') "
    "and __import__('spanhouse_instrumentation.startup.begin', fromlist=['begin']).begin()\n"
)
# If the package is not available, `sitecustomize` has said why.
_CHECK_PROGRAM = """\
import sys
try:
    from spanhouse_instrumentation.launcher.command import check_this_python
except ImportError:
    sys.exit(1)
sys.exit(check_this_python(sys.argv[1:]))
"""


def _check(command: Sequence[str]) -> int:
    python = find_python(command)
    if Path(python).parent == Path(sys.executable).parent:
        return check_this_python(command)
    os.environ["SPANHOUSE_OTEL_BEGINNING"] = "1"  # `sitecustomize` then provides the packages, but starts no telemetry
    return _execute([python, "-c", _CHECK_PROGRAM, *command])


def check_this_python(command: Sequence[str]) -> int:
    """Print the report of `--check` for the packages of this Python, and return the exit code."""
    from spanhouse_instrumentation.startup.packages import describe_conflict, find_conflict, prepare_packages

    if not (conflict := find_conflict()):
        try:
            prepare_packages()
            from spanhouse_instrumentation.launcher.check import check

            return check(command)
        except ImportError as error:
            conflict = describe_conflict(error)
    print(f"spanhouse-run: {sys.executable} runs without instrumentation: {conflict}", file=sys.stderr)
    return 1


def _install_pth(_command: Sequence[str]) -> int:
    _PTH_FILE.write_text(_PTH_LINE, "utf-8")
    print(f"{_PTH_FILE} written: {sys.executable} instruments programs if SPANHOUSE_OTEL_ENABLED=true")
    return 0


def _remove_pth(_command: Sequence[str]) -> int:
    print(f"{_PTH_FILE} removed" if _PTH_FILE.exists() else "nothing to remove")
    _PTH_FILE.unlink(missing_ok=True)
    return 0


def _report_privacy(files: Sequence[str]) -> int:
    from spanhouse_instrumentation.privacy.report import EXAMPLES, attributes_of, comparison, report
    from spanhouse_instrumentation.privacy.setup import create_censor
    from spanhouse_instrumentation.settings import Settings

    censor = create_censor(Settings.read(os.environ))
    try:
        attributes = attributes_of(Path(files[0])) if files else EXAMPLES
    except ValueError as error:
        print(f"spanhouse-run: {error}", file=sys.stderr)
        return 2
    print(comparison(censor, attributes))
    print(report(censor), end="")
    return 0


def _print_version(_command: Sequence[str]) -> int:
    from importlib.metadata import version

    print(f"spanhouse-run {version('spanhouse-instrumentation')}")
    return 0


# Options that replace running a program. Each function gets the remaining arguments, and returns an exit code.
_ACTIONS: Mapping[str, tuple[Callable[[Sequence[str]], int], str]] = {
    "--check": (_check, "print what is instrumented, what is not and why, and whether the endpoints work"),
    "--privacy-report": (
        _report_privacy,
        "print the effect of the privacy rules on examples, or on the attributes in a JSON file",
    ),
    "--install-pth": (
        _install_pth,
        "let this Python instrument programs without this command, if SPANHOUSE_OTEL_ENABLED=true",
    ),
    "--remove-pth": (_remove_pth, "undo --install-pth"),
    "--version": (_print_version, "print the version"),
}


def main(arguments: Sequence[str] | None = None) -> int:
    """Replace this process with the instrumented program, unless an option performs an action instead.

    Return the exit code: 2 without a program, 126 if it cannot be executed, and 127 if it does not exist.
    """
    _escape_unprintable_characters()
    parser = _create_parser()
    options = parser.parse_args(arguments)
    command = ["-m", *options.module] if options.module is not None else options.command
    if options.logs:
        os.environ["SPANHOUSE_OTEL_LOGS_EXPORTER"] = "otlp"
    if options.profile and not os.environ.get("SPANHOUSE_OTEL_PROFILE_AFTER", "").strip():
        os.environ["SPANHOUSE_OTEL_PROFILE_AFTER"] = "100ms"
    if options.find_jobs is not None:
        os.environ["SPANHOUSE_OTEL_FIND_JOBS"] = str(options.find_jobs).lower()
    if spans_file := options.spans_file or os.environ.get("SPANHOUSE_OTEL_SPANS_FILE"):
        os.environ["SPANHOUSE_OTEL_SPANS_FILE"] = str(Path(spans_file).absolute())  # for processes in any directory
    try:
        if options.action:
            return _ACTIONS[options.action][0](command)
        if not command or command == ["-m"]:
            parser.error("no command given. Example: spanhouse-run python app.py")
        resolved_command = resolve_command(command)
        if spans_file:
            _prepare_spans_file(Path(spans_file), is_new=bool(options.spans_file))
    except NotFoundError as error:
        print(f"spanhouse-run: {error}: there is no such command or script", file=sys.stderr)
        return 127
    except OSError as error:
        print(f"spanhouse-run: {error}", file=sys.stderr)
        return 1
    if option := find_isolating_option(resolved_command):
        print(f"spanhouse-run: with {option}, Python runs the program without instrumentation", file=sys.stderr)
    sys.stdout.flush()
    return _execute(resolved_command)


def _prepare_spans_file(path: Path, *, is_new: bool) -> None:
    """Create a file that only its owner can read."""
    path.touch(0o600)
    if path.is_file():
        path.chmod(0o600)
        if is_new:  # the spans of an earlier run would hide a change, or outlast its repair
            os.truncate(path, 0)


def _escape_unprintable_characters() -> None:
    """Make output escape characters that the terminal's encoding lacks, such as umlauts in an ASCII locale."""
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def _execute(command: list[str]) -> int:
    """Run the instrumented program; return an exit code unless it has replaced this process."""
    program = command[0]
    with suppress(OSError):
        os.environ["_SPANHOUSE_RUN_STDERR"] = str(os.fstat(2).st_ino)  # for `sitecustomize`
    try:
        return hand_over(command, create_environment(os.environ))
    except OSError as error:
        if error.errno == ENOEXEC and program.endswith(".py"):  # a script without a `#!` line
            return _execute([find_default_python(), *command])
        print(f"spanhouse-run: {program} cannot be run: {error.strerror}", file=sys.stderr)
        return 126


def _create_parser() -> ArgumentParser:
    parser = ArgumentParser(
        prog="spanhouse-run",
        usage="spanhouse-run [option] command [argument ...]\n       spanhouse-run [option] -m module [argument ...]",
        description="Run a Python program with OpenTelemetry. Its requests carry trace context, and its spans go\n"
        "to http://localhost:4318, or to OTEL_EXPORTER_OTLP_ENDPOINT.",
        epilog=_EXAMPLES,
        formatter_class=RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    parser.add_argument("command", nargs=REMAINDER, help="the usual command of the program, or a script")
    parser.add_argument("-m", dest="module", nargs=REMAINDER, help="a module, as in python -m")
    parser.add_argument("--logs", action="store_true", help="also send the records of Python's logging")
    parser.add_argument("--spans-file", metavar="FILE", help="write all spans to a new file, for `spanhouse diff`")
    parser.add_argument("--profile", action="store_true", help="record which functions take the time of slow spans")
    parser.add_argument(
        "--find-jobs", action=BooleanOptionalAction, help="trace what any library calls as jobs, not only workers"
    )
    for option, (_, description) in _ACTIONS.items():
        parser.add_argument(option, dest="action", action="store_const", const=option, help=description)
    return parser
