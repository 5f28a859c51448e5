"""The last lines that the command of a job writes, which must still reach their destination unchanged."""

from __future__ import annotations

import os
import select
import shutil
import stat
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

STDOUT, STDERR = 1, 2

# More than a collector keeps, which decides where to cut.
_TAIL_BYTES = 4096
# One read of this size empties a pipe.
_READ_BYTES = 1 << 20


class Output:
    """Watches the output and the errors of a command. descriptors: those that it gets instead of this process's."""

    def __init__(self) -> None:
        self.descriptors: dict[int, int] = {}
        self._streams: list[_File | _Relay] = []
        with suppress(OSError, RuntimeError):  # a stream is closed, or there are no descriptors or threads left
            if os.path.sameopenfile(STDOUT, STDERR):  # two pipes would change the order of their lines
                self._watch(STDOUT, STDERR)
            else:
                self._watch(STDOUT)
                self._watch(STDERR)

    def finish(self, is_interrupted: Callable[[], bool]) -> bytes:
        """Pass on the rest after the command has ended, and return its last lines."""
        return b"\n".join(stream.finish(is_interrupted) for stream in self._streams)

    def _watch(self, *targets: int) -> None:
        status = os.fstat(targets[0])
        is_pipe = stat.S_ISFIFO(status.st_mode) or stat.S_ISSOCK(status.st_mode)
        # Terminals and files are never replaced: programs change their format for them, seek, and notice a full disk.
        if stat.S_ISREG(status.st_mode) and sys.platform == "linux":
            self._streams.append(_File(targets[0], status.st_size))
        elif sys.platform != "win32" and (is_pipe or os.path.samestat(status, Path(os.devnull).stat())):
            relay = _Relay(targets[0])
            self._streams.append(relay)
            self.descriptors |= dict.fromkeys(targets, relay.inlet)


class _File:
    """Reads back what was added to a file."""

    def __init__(self, descriptor: int, size: int) -> None:
        self._path = Path(f"/proc/self/fd/{descriptor}")
        self._start = size

    def finish(self, is_interrupted: Callable[[], bool]) -> bytes:
        with suppress(OSError), self._path.open("rb") as file:
            start = file.seek(max(self._start, self._path.stat().st_size - _READ_BYTES))
            if start > self._start:
                file.readline(_READ_BYTES)
            return _last_lines(file.read(_READ_BYTES))
        return b""


class _Relay:
    """Copies from a pipe to a descriptor."""

    def __init__(self, target: int) -> None:
        self._target = target
        self._tail = b""
        self._outlet, self.inlet = os.pipe()
        self._has_ended, self._announce_end = os.pipe()
        self._thread = threading.Thread(target=self._copy_all, daemon=True)
        self._thread.start()

    def finish(self, is_interrupted: Callable[[], bool]) -> bytes:
        os.close(self.inlet)
        os.close(self._announce_end)
        self._thread.join(1)
        while self._thread.is_alive() and not is_interrupted():  # the reader of the target may be stuck
            self._thread.join(1)
        return self._tail

    def _copy_all(self) -> None:
        with suppress(OSError, EOFError):
            while self._has_ended not in select.select([self._outlet, self._has_ended], [], [])[0]:
                self._copy()
            for _ in range(2):  # one read for the rest, and one for the end of the pipe
                if select.select([self._outlet], [], [], 0)[0]:
                    self._copy()
            # The command has left a process behind, which must neither delay the exit nor lose its output.
            command = shutil.which("cat") or "/bin/cat"
            subprocess.Popen(  # noqa: S603
                command, stdin=self._outlet, stdout=self._target, stderr=subprocess.DEVNULL, start_new_session=True
            )
        os.close(self._outlet)  # if the target is closed, the command now gets its SIGPIPE

    def _copy(self) -> None:
        data = os.read(self._outlet, _READ_BYTES)
        if not data:
            raise EOFError
        self._tail = _last_lines(self._tail + data)
        while data:
            try:
                data = data[os.write(self._target, data) :]
            except BlockingIOError:
                select.select([], [self._target], [])


def _last_lines(output: bytes) -> bytes:
    """Return the end of some output. A long line keeps its beginning, by which privacy rules recognize a secret."""
    output = output.replace(b"\r", b"\n")
    line_start = output.rfind(b"\n", 0, -_TAIL_BYTES) + 1
    first, newline, rest = output[line_start:].partition(b"\n")
    return first[:_TAIL_BYTES] + newline + rest
