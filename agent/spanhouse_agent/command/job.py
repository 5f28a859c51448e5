"""`spanhouse-agent job`, which runs a command and reports it to a heartbeat. Reporting never keeps it from running."""

from __future__ import annotations

import logging
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPException
from urllib.parse import quote

from spanhouse_instrumentation.export.connection import connect
from spanhouse_instrumentation.export.response import explain_wrong_port

from spanhouse_agent.command.job_output import STDERR, STDOUT, Output
from spanhouse_agent.command.options import CannotStart, Options
from spanhouse_agent.delivery.access import CollectorAccess, visible_url

if sys.platform == "win32":
    _FROM_TERMINAL = _INTERRUPTING = _FORWARDED = (signal.SIGINT, signal.SIGBREAK)
else:
    _FROM_TERMINAL = (signal.SIGINT, signal.SIGQUIT)
    _INTERRUPTING = (*_FROM_TERMINAL, signal.SIGTERM, signal.SIGHUP)
    _FORWARDED = (*_INTERRUPTING, signal.SIGUSR1, signal.SIGUSR2)
_MAX_REPORTED_CODE = 255  # Windows has larger exit codes than a heartbeat accepts
# Long enough for a restart of Spanhouse.
_RETRY_SECONDS, _RETRY_PAUSE = 30.0, 2.0
# As in shells.
_NOT_EXECUTABLE, _NOT_FOUND, _KILLED = 126, 127, 128

logger = logging.getLogger(__name__)


class _Run:
    """A run of a command, which gets the signals of this process. is_interrupted: whether one asked it to end."""

    def __init__(self) -> None:
        self.id = os.urandom(8).hex()
        self.exit_code = 0
        self.last_lines = b""
        self.has_ended = threading.Event()
        self.is_interrupted = False
        self._output = Output()
        self._process: subprocess.Popen[bytes] | None = None
        self._early_signals: list[int] = []
        for number in _FORWARDED:
            if signal.getsignal(number) != signal.SIG_IGN:  # the command inherits what `nohup` ignores
                signal.signal(number, self._forward)

    def execute(self, command: Sequence[str]) -> None:
        stdout, stderr = map(self._output.descriptors.get, (STDOUT, STDERR))
        try:
            self._process = subprocess.Popen(command, stdout=stdout, stderr=stderr, close_fds=False)  # noqa: S603
        except OSError as error:
            logger.error("cannot run %s: %s", command[0], error.strerror)
            self.last_lines = os.fsencode(f"cannot run {command[0]}: {error.strerror}")
            self.exit_code = _NOT_FOUND if isinstance(error, FileNotFoundError) else _NOT_EXECUTABLE
        else:
            for number in self._early_signals:
                self._process.send_signal(number)
            status = self._process.wait()
            self.exit_code = status if status >= 0 else _KILLED - status
            self.last_lines = self._output.finish(lambda: self.is_interrupted)
        self.has_ended.set()

    def _forward(self, number: int, frame: object) -> None:
        self.is_interrupted |= number in _INTERRUPTING
        if sys.platform == "win32":  # the console sends them to both processes
            return
        if self._process is None:
            self._early_signals.append(number)
        elif number not in _FROM_TERMINAL or not _is_in_foreground():  # a terminal sends them to both processes
            self._process.send_signal(number)


def run_job(name: str, command: Sequence[str], read_options: Callable[[], Options]) -> int:
    """Run a command, report its start and its end, and return its exit code."""
    run, threads = _Run(), []
    try:
        options = read_options()
        if not options.collectors:
            raise CannotStart("no collector is set; use --collector https://spanhouse.example:4318, or --config FILE")
        access = CollectorAccess(
            key_file=options.key_file,
            tenant=options.tenant,
            ca_file=options.ca_file,
            tls_cert=options.tls_cert,
            tls_key=options.tls_key,
            timeout=options.collector_timeout,
        )
        for collectors in (options.collectors, *options.copies):
            thread = threading.Thread(target=_report_run, args=(name, run, collectors, access), daemon=True)
            thread.start()
            threads.append(thread)
    except Exception as error:
        logger.error("running the job %s without reports: %s", name, error)
    run.execute(command)
    for thread in threads:
        thread.join()
    return run.exit_code


def run_without_reports(command: Sequence[str]) -> int:
    run = _Run()
    run.execute(command)
    return run.exit_code


def _report_run(name: str, run: _Run, collectors: Sequence[str], access: CollectorAccess) -> None:
    path = f"/heartbeat/{quote(os.fsencode(name), safe='')}"
    _send(f"{path}/start", run.id, b"", collectors, access)  # not repeated, because only the end decides
    run.has_ended.wait()
    end_path = f"{path}/{min(run.exit_code, _MAX_REPORTED_CODE)}"
    output = run.last_lines if run.exit_code else b""
    deadline = time.monotonic() + _RETRY_SECONDS
    while True:
        problem, is_temporary = _send(end_path, run.id, output, collectors, access)
        if not is_temporary or run.is_interrupted or time.monotonic() >= deadline:
            break
        time.sleep(_RETRY_PAUSE)
    if problem:
        logger.error("cannot report the job %s to %s", name, problem)


def _send(
    path: str, run_id: str, output: bytes, collectors: Sequence[str], access: CollectorAccess
) -> tuple[str, bool]:
    """Report to the first collector that accepts it. Return the problems of all, and whether one is temporary."""
    problems, is_temporary = [], False
    for collector in collectors:
        try:
            connection = connect(access.destination(collector + path))
            with closing(connection.http):
                response = connection.request("POST", output, {"x-run-id": run_id}, max_bytes=400)
        except (OSError, HTTPException, ValueError) as error:
            reason, is_temporary = explain_wrong_port(str(error)) or type(error).__name__, True
        else:
            if response.status == HTTPStatus.OK:
                return "", False
            reason = f"HTTP {response.status}: {response.body.decode(errors='replace').strip()}"
            is_temporary |= response.status >= HTTPStatus.TOO_MANY_REQUESTS
        problems.append(f"{visible_url(collector)}: {reason}")
    return "; ".join(problems), is_temporary


def _is_in_foreground() -> bool:
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:  # noqa: PTH123
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False
