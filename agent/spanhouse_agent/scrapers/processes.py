"""The scraper of selected programs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import psutil

from spanhouse_agent.scrapers.deltas import Deltas
from spanhouse_agent.telemetry import Metric, Point

_COUNT = Metric("process.count", "{process}", "Number of running processes of the program", "up_down_counter")
_CPU_TIME = Metric("process.cpu.time", "s", "CPU time of all processes of the program", "counter")
_MEMORY = Metric("process.memory.usage", "By", "Resident memory of all processes of the program", "up_down_counter")


@dataclass(frozen=True, slots=True)
class _Process:
    """A process. started: distinguishes it from an earlier one with the same id."""

    name: str
    pid: int
    started: float


class ProcessScraper:
    """Adds up the processes of each name, because a series for each process would never stop creating new ones."""

    def __init__(self, names: Sequence[str], root: Path) -> None:
        self._names = names
        self._root = root
        self._deltas = Deltas[_Process]()

    def __call__(self, now: int) -> Iterator[Point]:
        processes = self._read()
        start, deltas = self._deltas.update({process: [cpu] for process, (cpu, _) in processes.items()}, now)
        for name in self._names:
            attributes = {"process.executable.name": name}
            sizes = [size for process, (_, size) in processes.items() if process.name == name]
            yield Point(_COUNT, now, len(sizes), attributes)
            yield Point(_MEMORY, now, sum(sizes), attributes)
            if start:
                seconds = sum(growth[0] for process, growth in deltas.items() if process.name == name)
                yield Point(_CPU_TIME, now, round(seconds, 3), attributes, start)

    def _read(self) -> dict[_Process, tuple[float, int]]:
        """Return the CPU time and the resident memory of the selected processes."""
        if self._root != Path("/"):
            # This is global. The other files that scrapers read through psutil are the same in both places.
            psutil.PROCFS_PATH = str(self._root / "proc")
        processes = {}
        for pid in psutil.pids():
            with suppress(psutil.NoSuchProcess, psutil.AccessDenied):
                process = psutil.Process(pid)
                with process.oneshot():
                    if (name := process.name()) in self._names and process.status() != psutil.STATUS_ZOMBIE:
                        times, key = process.cpu_times(), _Process(name, pid, process.create_time())
                        processes[key] = times.user + times.system, process.memory_info().rss
        return processes
