"""Start Python programs by forking a process that has already imported Spanhouse.

Importing takes two seconds of CPU, forking some milliseconds. The program runs as after `python -m MODULE`: in a
process of its own, with its own command line, environment, files and signals. The engine is imported after the fork,
because its threads would be missing in the child.
"""

from __future__ import annotations

import atexit
import functools
import gc
import importlib
import json
import os
import runpy
import select
import signal
import socket
import struct
import subprocess
import sys
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO, Any

ROOT = Path(__file__).parents[2]
# With these, `spanhouse up` has nothing left to import but the engine.
_PRELOADED = (
    "opentelemetry.sdk.metrics.export",
    "opentelemetry.sdk.trace.export",
    "spanhouse_cli.main",
    "spanhouse_server.server",
    "uvicorn.lifespan.off",
)
_NUMBER = struct.Struct("i")
File = IO[Any] | int | None  # int: subprocess.PIPE
Pipe = IO[bytes] | None


class Process:
    """A started program, with the members of subprocess.Popen that tests use."""

    def __init__(self, control: socket.socket, stdin: Pipe, stdout: Pipe, stderr: Pipe) -> None:
        self._control = control
        self.stdin, self.stdout, self.stderr = stdin, stdout, stderr
        self.pid: int = _receive(control)
        self.returncode: int | None = None

    def poll(self) -> int | None:
        if self.returncode is None and _is_readable(self._control, 0):
            self.returncode = _receive(self._control)
            self._control.close()
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        if self.returncode is None and not _is_readable(self._control, timeout):
            raise subprocess.TimeoutExpired(f"process {self.pid}", timeout or 0)
        status = self.poll()
        assert status is not None
        return status

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            with suppress(ProcessLookupError):  # it may have just ended
                os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


AnyProcess = Process | subprocess.Popen[bytes]


def start_program(
    module: str,
    *arguments: str,
    environment: Mapping[str, str] | None = None,
    directory: Path | None = None,
    stdin: File = None,
    stdout: File = None,
    stderr: File = None,
) -> AnyProcess:
    """Start `python -u -m MODULE ARGUMENTS`; the other parameters are those of subprocess.Popen.

    Only Linux allows the fork: elsewhere libraries of the system do not survive it, and the program is started anew.
    """
    environment = dict(os.environ if environment is None else environment)
    if sys.platform != "linux":
        environment["PYTHONPATH"] = str(ROOT)
        command = [sys.executable, "-u", "-m", module, *arguments]
        return subprocess.Popen(
            command, env=environment, cwd=directory, stdin=stdin, stdout=stdout, stderr=stderr, bufsize=0
        )
    control, remote_control = socket.socketpair()
    with ExitStack() as remote_ends:
        remote_ends.enter_context(remote_control)
        files = [_connect(number, file, remote_ends) for number, file in enumerate((stdin, stdout, stderr))]
        socket.send_fds(_server(), [b"\0"], [remote_control.fileno(), *(descriptor for descriptor, _ in files)])
    request = {
        "module": module,
        "arguments": arguments,
        "environment": environment,
        "directory": str(directory or Path.cwd()),
    }
    control.sendall(json.dumps(request).encode() + b"\n")
    return Process(control, *(pipe for _, pipe in files))


def _connect(number: int, file: File, remote_ends: ExitStack) -> tuple[int, Pipe]:
    """Return what the program gets as its file descriptor `number`, and this end of it where it is a pipe."""
    if file is None:
        return number, None
    if file != subprocess.PIPE:
        return file.fileno(), None
    reader, writer = os.pipe()
    own, remote = (writer, reader) if number == 0 else (reader, writer)
    remote_ends.callback(os.close, remote)
    return remote, os.fdopen(own, "wb" if number == 0 else "rb", buffering=0)


@functools.cache
def _server() -> socket.socket:
    """Return the connection to the fork server, which ends when the connection closes."""
    connection, remote = socket.socketpair()
    # The threads of OpenBLAS would be missing in the child.
    environment = {**os.environ, "OPENBLAS_NUM_THREADS": "1"}
    command = [sys.executable, "-m", "tests.support.fork_server", str(remote.fileno())]
    with remote:
        process = subprocess.Popen(command, pass_fds=[remote.fileno()], env=environment, cwd=ROOT)
    atexit.register(process.wait)
    atexit.register(connection.close)
    return connection


def _is_readable(connection: socket.socket, seconds: float | None) -> bool:
    poll = select.poll()  # select() takes no file descriptor above 1,023
    poll.register(connection, select.POLLIN)
    return bool(poll.poll(None if seconds is None else seconds * 1000))


def _receive(control: socket.socket) -> int:
    number: int
    (number,) = _NUMBER.unpack(control.recv(_NUMBER.size))
    return number


def _serve(connection: socket.socket) -> None:
    """Fork a program for each message until the connection closes."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C in the terminal is for the programs
    gc.freeze()
    while True:
        _, files, _, _ = socket.recv_fds(connection, 1, 4)
        if not files:
            return
        if os.fork() == 0:
            connection.close()
            _supervise(socket.socket(fileno=files[0]), files[1:])
            return
        for file in files:
            os.close(file)
        with suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG) != (0, 0):
                pass


def _supervise(control: socket.socket, files: list[int]) -> None:
    """Report the process id and the exit status of the program, which runs in a child."""
    if (pid := os.fork()) == 0:
        _run_program(control, files)
        return
    for file in files:
        os.close(file)
    with suppress(OSError):  # the test process may have ended
        control.sendall(_NUMBER.pack(pid))
        control.sendall(_NUMBER.pack(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])))
    os._exit(0)


def _run_program(control: socket.socket, files: list[int]) -> None:
    with control, control.makefile("rb") as reader:
        request = json.loads(reader.readline())
    for number, file in enumerate(files):
        os.dup2(file, number)
        os.close(file)
    sys.stdout.reconfigure(write_through=True)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.chdir(request["directory"])
    os.environ.clear()
    os.environ.update(request["environment"])
    sys.argv[1:] = request["arguments"]
    runpy.run_module(request["module"], run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    for name in _PRELOADED:
        importlib.import_module(name)
    _serve(socket.socket(fileno=int(sys.argv[1])))
