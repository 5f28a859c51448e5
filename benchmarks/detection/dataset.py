"""Data directories with simulated history, which can be kept and used again."""

from __future__ import annotations

import hashlib
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from multiprocessing import get_context
from pathlib import Path
from typing import Any, TypeVar

from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, open_store

from benchmarks.detection.model import DAY, HOUR, WEEK
from benchmarks.detection.rollups import Placement, write_rollups
from benchmarks.detection.simulation import simulate
from benchmarks.detection.spans import encode, export, to_spans
from benchmarks.load.history import wait_until_rolled_up
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse

T = TypeVar("T")

# Hours and days of the rollups begin at the same point of the simulation, whenever the benchmark runs.
ORIGIN_IN_DAY = 14 * HOUR + 23
SWITCH = "without"
_FIRST_MONDAY = 4 * DAY  # in unix minutes
_MINUTES_PER_EXPORT = 10
_ENGINE_MEMORY = 3 << 30
_LIST_MIGRATIONS = """
import importlib.util, pathlib
package = pathlib.Path(importlib.util.find_spec("spanhouse_storage").origin).parent
print(sorted(path.name for path in package.glob("**/[0-9]*.sql")))
"""
# A replay of hours takes longer than a round of the rules. Data that is kept must not expire.
_OPTIONS = (
    *(f"--retention-{name}=365d" for name in ("spans", "minutes")),
    "--query-timeout=30m",
    f"--engine-memory={_ENGINE_MEMORY >> 30}GiB",
    "--query-memory=2GiB",
    "--no-local-agent",
)


@dataclass(frozen=True)
class Target:
    """The version under test.

    python: that of its venv.
    directory: where data is kept; None to keep none.
    without: the excuses that are turned off, one at a time.
    """

    python: str
    directory: Path | None = None
    without: Sequence[str] = ()

    def run(self, directory: Path, *options: str) -> AbstractContextManager[Spanhouse]:
        module = "benchmarks.detection.ablation" if self.without else "spanhouse_cli"
        return run_spanhouse(*_OPTIONS, *options, directory=directory, python=self.python, module=module)

    def vary(self, server: Spanhouse, measure: Callable[[], T]) -> dict[str, T]:
        """Return a result with all excuses under the empty name, and one without each excuse under its name."""
        results = {}
        for name in ("", *self.without):
            (server.directory / SWITCH).write_text(name, "utf-8")
            results[name] = measure()
        return results

    def settle(self, directory: Path) -> None:
        """Complete the rollups of edges and the merges. A server does this at its start, and otherwise waits."""
        log_progress("waiting for rollups and merges")
        started = time.time_ns()
        with self.run(directory, "--no-alerting") as server:
            wait_until_rolled_up(server, started)
            server.wait_until_idle()

    def prepare(self, parent: Path, key: object, fill: Callable[[Path, int], None]) -> tuple[Path, int]:
        """Return a data directory in `parent`, and the time at which it was filled, in unix seconds.

        key: describes the data. fill: gets the directory and that time, unless data with this key was kept.
        """
        digest = self._digest(key)
        directory, marker = parent / digest, parent / f"{digest}.filled"
        if not marker.exists():
            shutil.rmtree(directory, ignore_errors=True)  # of an interrupted run
            now = int(time.time())
            fill(directory, now)
            marker.write_text(str(now), "utf-8")
        return directory, int(marker.read_text("utf-8"))

    @contextmanager
    def serve(self, key: object, fill: Callable[[Path, int], None]) -> Iterator[tuple[Spanhouse, int]]:
        """Provide a server with data, and the time at which that was filled. See `prepare`."""
        with data_directory(self.directory) as parent:
            directory, filled_at = self.prepare(parent, key, fill)
            with self.run(directory) as server:
                yield server, filled_at

    def _digest(self, *description: object) -> str:
        """Return the name of some data. Versions with the same migrations share it."""
        migrations = subprocess.check_output([self.python, "-c", _LIST_MIGRATIONS])
        return hashlib.sha256(repr((migrations, description)).encode()).hexdigest()[:12]


def past_origin(now: int, minutes: int, minute_of_week: int | None = None) -> int:
    """Return the last origin after which `minutes` and another hour have passed, in unix seconds.

    minute_of_week: its time after Monday 00:00 UTC. By default, it is at `ORIGIN_IN_DAY` of any day.
    """
    latest = now // 60 - minutes - HOUR
    phase, period = (ORIGIN_IN_DAY, DAY) if minute_of_week is None else (_FIRST_MONDAY + minute_of_week, WEEK)
    return (latest - (latest - phase) % period) * 60


def split_into_days(first: int, last: int) -> list[range]:
    """Return periods from the minute `first` until before `last`, so that few requests are in memory at a time."""
    return [range(start, min(start + DAY, last)) for start in range(first, last, DAY)]


def fill(
    target: Target, directory: Path, placements: Sequence[Placement], periods: Sequence[range], window: range = range(0)
) -> None:
    """Store the periods of some cases. window: the minutes of the last period that are sent as spans."""
    with target.run(directory, "--no-alerting"):
        log_progress("writing rollups")
    in_engine(directory, write_rollups, placements, periods, window)
    if window:
        with target.run(directory, "--no-alerting") as server:
            log_progress("sending spans")
            send_spans(server, placements, periods[-1], window)
    target.settle(directory)


def send_spans(server: Spanhouse, placements: Sequence[Placement], period: range, window: range) -> None:
    """Simulate a period as `write_rollups` does, and send the spans that count in a window of it."""
    pieces = [window[start : start + _MINUTES_PER_EXPORT] for start in range(0, len(window), _MINUTES_PER_EXPORT)]
    bodies: dict[range, list[tuple[bytes, str]]] = {piece: [] for piece in pieces}
    for placement in placements:
        case, origin = placement.case, placement.origin
        for spans in to_spans(case, simulate(case, origin, period.start, period.stop)):
            times = spans.times
            for piece in pieces:
                bodies[piece].append((encode(case, spans[placement.is_in(piece, times)], origin), placement.tenant))
    for piece in pieces:
        for body, tenant in bodies[piece]:
            export(server, body, tenant)
    server.wait_until_stored()


def in_engine(directory: Path, function: Callable[..., T], *arguments: Any) -> T:
    """Call a function with the store of a stopped server, in another process, whose end releases the engine."""
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        return pool.submit(_call_with_store, directory, function, *arguments).result()


def _call_with_store(directory: Path, function: Callable[..., T], *arguments: Any) -> T:
    store: Store = open_store(StoreConfig(engine=EmbeddedConfig(path=directory / "engine", memory=_ENGINE_MEMORY)))
    try:
        return function(store, *arguments)
    finally:
        store.close()
