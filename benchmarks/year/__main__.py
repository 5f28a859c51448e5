"""Compare the CPU time of a start, a round of rules, the Overview and the list of metrics after a week and a year.

    python -m benchmarks.year
    python -m benchmarks.year --work-dir DIRECTORY --rounds 5     # generates the data, or reuses it

Both stores have got 500 new pods a day, with ten series each, and have the default retention. 100 pods are alive. The
runs alternate between the stores. Exit status 1: the year costs more than 1.5 times as much as the week.
"""

from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar

from benchmarks.comparison.versions import Comparison, alternate, cpu_ms
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress, markdown_table
from benchmarks.spanhouse_process import run_spanhouse

_DAYS = (7, 365)
_MAX_RATIO = 1.5
T = TypeVar("T")
Times = dict[str, float]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pods-per-day", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=9, help="runs on each store, at most 30")
    parser.add_argument("--work-dir", type=Path, help="keep the stores in this directory")
    options = parser.parse_args()
    with data_directory(options.work_dir) as directory, ExitStack() as stack:
        stores = [_prepare_store(directory, days, options.pods_per_day) for days in _DAYS]
        log_progress("starts")
        copies = [stack.enter_context(_copy(store)) for store in stores]
        comparisons = _compare(copies, options.rounds, _start)
        log_progress("rules and pages")
        workers = [stack.enter_context(_run_worker(store, options.pods_per_day)) for store in stores]
        comparisons += _compare(workers, options.rounds, lambda measure: measure())
    results = [comparison.summarize() for comparison in comparisons]
    rows = [[result[key] for key in ("name", "earlier", "current", "ratio", "quartiles")] for result in results]
    print(markdown_table(["CPU time of", "week, ms", "year, ms", "ratio", "quartiles of the ratio"], rows))
    if misses := [result["name"] for result in results if result["ratio"] > _MAX_RATIO]:
        raise SystemExit(f"the ratio exceeds {_MAX_RATIO} for: {'; '.join(misses)}")


def _compare(subjects: Sequence[T], rounds: int, measure: Callable[[T], Times]) -> list[Comparison]:
    # In the first run, Python compiles its modules, and a process fills its caches.
    pairs = alternate(subjects, rounds + 1, lambda subject, _: measure(subject))[1:]
    return [Comparison(name, "ms", [[times[name] for times in pair] for pair in pairs]) for name in pairs[0][0]]


def _start(data: Path) -> Times:
    with run_spanhouse("--no-self-metrics", directory=data) as server:
        return {"start": cpu_ms(server)}


def _prepare_store(directory: Path, days: int, pods_per_day: int) -> Path:
    store = directory / f"{days}-days-of-{pods_per_day}-pods"
    if not store.exists():
        log_progress(f"storing {days} days")
        with TemporaryDirectory(dir=directory) as incomplete:
            data = Path(incomplete, "data")
            command = [sys.executable, "-m", "benchmarks.year.data", str(data), str(days), str(pods_per_day)]
            subprocess.run(command, check=True)
            data.rename(store)
    return store


@contextmanager
def _copy(store: Path) -> Iterator[Path]:
    with TemporaryDirectory(dir=store.parent) as directory:
        yield shutil.copytree(store, Path(directory, "data"), symlinks=True)


@contextmanager
def _run_worker(store: Path, pods_per_day: int) -> Iterator[Callable[[], Times]]:
    with _copy(store) as data:
        command = [sys.executable, "-m", "benchmarks.year.worker", str(data), str(pods_per_day)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:

            def measure() -> Times:
                print(file=child.stdin, flush=True)
                if child.stdout is None or not (line := child.stdout.readline()):
                    raise SystemExit("a measurement has failed; see the error above")
                return dict(json.loads(line))

            yield measure


if __name__ == "__main__":
    main()
