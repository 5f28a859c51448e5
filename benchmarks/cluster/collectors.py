"""A collector with its share of the load, which can be killed and started again."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from benchmarks.load.requests import Scenario
from benchmarks.load.sending import BackgroundLoad, LoadResult
from benchmarks.processes import ProcessTree
from benchmarks.spanhouse_process import measure_backlog
from tests.cluster.services import is_leader, running_collector
from tests.support.command import RunningServer

_SCENARIO = Scenario("mesh", "SDK")
# The spans of a trace arrive within one cycle. Its length is limited, so that they do not spread with low rates.
_MAX_CYCLE, _MAX_CYCLE_SECONDS = 100_000, 5
_seeds = itertools.count(1)  # each load has its own ids


class LoadedCollector:
    """rate: spans per second. loads: the results of the loads that have stopped. warnings: of killed processes too."""

    def __init__(self, data_dir: Path, flags: Sequence[str], rate: float) -> None:
        self.loads: list[LoadResult] = []
        self._data_dir = data_dir
        self._flags = flags
        self._rate = rate
        self._cycle = min(_MAX_CYCLE, int(rate * _MAX_CYCLE_SECONDS))
        self._stack = ExitStack()
        self._processes: list[RunningServer] = []
        self._load: BackgroundLoad | None = None
        self._cpu_seconds_of_killed = 0.0

    @property
    def backlog(self) -> int:
        return measure_backlog(self._data_dir)

    @property
    def cpu_seconds(self) -> float:
        running = [each.process.pid for each in self._processes if each.process.poll() is None]
        return self._cpu_seconds_of_killed + sum(ProcessTree(pid).cpu_seconds for pid in running)

    @property
    def is_leader(self) -> bool:
        with suppress(ConnectionError):
            return self._processes[-1].process.poll() is None and is_leader(self._processes[-1])
        return False

    @property
    def warnings(self) -> list[str]:
        lines = [line.split(" ", 2) for process in self._processes for line in process.log.splitlines()]
        return [words[2].strip() for words in lines if len(words) == 3 and words[1] in ("WARNING", "ERROR")]

    def start(self) -> None:
        _SCENARIO.templates(self._cycle)  # takes some seconds, which should not count as time under load
        collector = running_collector(self._data_dir, *self._flags, cold=True)
        self._processes.append(self._stack.enter_context(collector))

    def start_load(self) -> None:
        self._load = BackgroundLoad(self._processes[-1], _SCENARIO, self._rate, cycle=self._cycle, seed=next(_seeds))

    def stop_load(self) -> None:
        if self._load is not None:
            self.loads.append(self._load.stop())
            self._load = None

    def kill(self) -> None:
        """Send SIGKILL right after the last response, so that it is known which spans were accepted."""
        self.stop_load()
        self._cpu_seconds_of_killed = self.cpu_seconds
        self._stack.close()
