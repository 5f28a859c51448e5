"""Start, observe and stop the processes under test."""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

_PROC = Path("/proc")
_TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
_WAIT_TIMEOUT = 600.0
_STOP_TIMEOUT = 60.0
# Share of one core that an idle process may use.
_IDLE_CPU = 0.06


class ProcessTree:
    """CPU time, memory and file descriptors of a process and its descendants, read from /proc.

    The CPU time of a process that has exited is included in that of its parent.
    """

    def __init__(self, pid: int) -> None:
        self._pid = pid

    @property
    def pids(self) -> list[int]:
        children: dict[int, list[int]] = {}
        for directory in _PROC.iterdir():
            if directory.name.isdigit() and (stat := _read_stat(directory)):
                children.setdefault(int(stat[1]), []).append(int(directory.name))
        pids = [self._pid]
        for pid in pids:
            pids += children.get(pid, [])
        return pids

    @property
    def cpu_seconds(self) -> float:
        stats = [stat for pid in self.pids if (stat := _read_stat(_PROC / str(pid)))]
        return sum(int(ticks) for stat in stats for ticks in stat[11:15]) / _TICKS_PER_SECOND

    @property
    def memory(self) -> int:
        """Resident memory in bytes."""
        return self._sum_status("VmRSS") * 1024

    @property
    def anonymous_memory(self) -> int:
        """Resident memory without mapped files, in bytes."""
        return self._sum_status("RssAnon") * 1024

    @property
    def peak_memory(self) -> int:
        """Sum of the peak resident memory of each process, in bytes."""
        return self._sum_status("VmHWM") * 1024

    @property
    def threads(self) -> int:
        return self._sum_status("Threads")

    @property
    def descriptors(self) -> int:
        return sum(len(list((_PROC / str(pid) / "fd").iterdir())) for pid in self.pids)

    @property
    def ticks_by_thread(self) -> Counter[str]:
        """CPU ticks of the first process by thread name; exited threads are combined as "ended"."""
        process = _PROC / str(self._pid)
        ticks = Counter(ended=_own_ticks(_read_stat(process)))
        for task in (process / "task").iterdir():
            if stat := _read_stat(task):
                ticks["main" if task.name == str(self._pid) else _thread_name(task)] += _own_ticks(stat)
                ticks["ended"] -= _own_ticks(stat)
        return ticks

    def _sum_status(self, field: str) -> int:
        return sum(_read_status(pid, field) for pid in self.pids)


def _own_ticks(stat: list[str]) -> int:
    return int(stat[11]) + int(stat[12])


def _read_stat(directory: Path) -> list[str]:
    """Return the fields after the process name, or an empty list if the process has exited."""
    try:
        return (directory / "stat").read_text("utf-8").rpartition(")")[2].split()
    except (FileNotFoundError, ProcessLookupError):
        return []


def _thread_name(task: Path) -> str:
    try:
        return (task / "comm").read_text("utf-8").strip()
    except (FileNotFoundError, ProcessLookupError):
        return "ended"


def _read_status(pid: int, field: str) -> int:
    try:
        lines = (_PROC / str(pid) / "status").read_text("utf-8").splitlines()
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return next((int(line.split()[1]) for line in lines if line.startswith(f"{field}:")), 0)


class Sampler(threading.Thread):
    """Record a sample at a fixed interval until stopped."""

    def __init__(self, take_sample: Callable[[], dict[str, Any]], interval: float = 1.0) -> None:
        super().__init__(name="sampler")
        self.samples: list[dict[str, Any]] = []
        self._take_sample = take_sample
        self._interval = interval
        self._stopping = threading.Event()
        self._started_at = time.perf_counter()
        self.start()

    @property
    def seconds(self) -> float:
        """Time since the start."""
        return round(time.perf_counter() - self._started_at, 1)

    def run(self) -> None:
        while not self._stopping.wait(self._interval):
            self.samples.append({"seconds": self.seconds, **self._take_sample()})

    def stop(self) -> list[dict[str, Any]]:
        self._stopping.set()
        self.join()
        return self.samples


def wait_for(
    condition: Callable[[], bool],
    description: str,
    *,
    interval: float,
    timeout: float = _WAIT_TIMEOUT,
    process: subprocess.Popen[Any] | None = None,
) -> None:
    """Poll a condition; raise SystemExit after the timeout or when `process` exits."""
    deadline = time.monotonic() + timeout
    while not condition():
        if process is not None and process.poll() is not None:
            raise SystemExit(f"process exited with status {process.returncode} while waiting for {description}")
        if time.monotonic() > deadline:
            raise SystemExit(f"timed out after {timeout:g} s while waiting for {description}")
        time.sleep(interval)


def wait_until_idle(cpu_seconds: Callable[[], float], seconds: float) -> None:
    """Wait until almost no CPU time is used for a number of seconds, so that nothing is loaded or merged any more."""

    def is_idle() -> bool:
        before = cpu_seconds()
        time.sleep(seconds)
        return cpu_seconds() - before < _IDLE_CPU * seconds

    wait_for(is_idle, "the process to become idle", interval=0)


def stop(process: subprocess.Popen[Any]) -> None:
    """Send SIGTERM, and SIGKILL if the process does not exit in time."""
    process.send_signal(signal.SIGTERM)
    try:
        process.wait(_STOP_TIMEOUT)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


@contextmanager
def data_directory(path: Path | None = None) -> Iterator[Path]:
    """Create `path` and keep it afterwards, or use a temporary directory without it."""
    if path is not None:
        path.mkdir(parents=True, exist_ok=True)
        yield path
    else:
        with tempfile.TemporaryDirectory(prefix="spanhouse-bench-", ignore_cleanup_errors=True) as name:
            yield Path(name)
