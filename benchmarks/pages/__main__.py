"""Measure the CPU time and the statements of the first load of each page, with empty caches.

The data set `shop` has two minutes of the demo shop, and `mesh` a day with 100 million spans of 60 services. Pages show
the last hour. Exit status 1: the versions returned different answers.

    python -m benchmarks.pages --work-dir DIRECTORY                    # generates the data (7 GB), or reuses it
    python -m benchmarks.pages --commit 94147316                       # alternates with this or a later commit
    python -m benchmarks.pages --data shop --only Traces Map
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from benchmarks.comparison.queries import is_contained
from benchmarks.comparison.versions import alternate, prepare_versions
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress, markdown_table

_TENANTS = {"shop": "default", "mesh": "mesh"}


class LoaderProcess(NamedTuple):
    titles: list[str]
    load: Callable[[str], dict[str, Any]]


def main() -> None:
    options = _parse_options()
    header, sources = ["page", "CPU, ms", "statements"], [""]
    different_urls: list[str] = []
    with data_directory(options.work_dir) as directory:
        if options.commit:
            earlier, _ = prepare_versions(options.commit, directory.absolute())
            sources.append(earlier.source)
            header += [f"CPU of {options.commit}, ms", "its statements", "ratio of CPU"]
        for name in options.data:
            data = _prepare_data(directory / name, sources[-1], options.spans)
            rows = []
            with ExitStack() as stack:
                loaders = [stack.enter_context(_run_loader(data, source)) for source in sources]
                for title in options.only or loaders[0].titles:
                    row, differences = _measure_page(loaders, title, options.rounds)
                    rows.append(row)
                    different_urls += differences
            print(f"{name}\n\n{markdown_table(header, rows)}\n", flush=True)
    if different_urls:
        raise SystemExit(f"the versions return different answers for {', '.join(different_urls)}")


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commit", help="another version to compare with")
    parser.add_argument("--data", nargs="+", choices=_TENANTS, default=list(_TENANTS), help="the data sets")
    parser.add_argument("--only", nargs="+", metavar="TITLE", help="the pages to load")
    parser.add_argument("--rounds", type=int, default=5, help="loads of each page")
    parser.add_argument("--spans", type=int, default=100_000_000, help="size of `mesh`, if it is not stored yet")
    parser.add_argument("--work-dir", type=Path, help="keep the other version and the data in this directory")
    return parser.parse_args()


def _measure_page(loaders: Sequence[LoaderProcess], title: str, rounds: int) -> tuple[list[Any], list[str]]:
    """Return the row of a page, and the URLs for which the versions have different answers."""
    if title not in loaders[0].titles:
        raise SystemExit(f"this data set has no page {title}, but {', '.join(loaders[0].titles)}")
    log_progress(title)
    results = alternate(loaders, rounds, lambda loader, _: loader.load(title))
    row: list[Any] = [title]
    for loads in zip(*results, strict=True):
        row += [round(median(load[measure] for load in loads)) for measure in ("cpu_ms", "statements")]
    if len(loaders) == 1:
        return row, []
    ratio = median(current["cpu_ms"] / earlier["cpu_ms"] for current, earlier in results)
    answers, earlier_answers = (load["answers"] for load in results[0])
    differences = [url for url in answers if not _agree(url, earlier_answers[url], answers[url])]
    return [*row, f"{ratio:.2f}"], differences


def _agree(url: str, earlier: dict[str, Any], current: dict[str, Any]) -> bool:
    """Return whether two answers are equal, apart from new fields and from how they were computed."""
    if url.startswith("/api/v1/attributes?"):
        return True  # they come from whichever rows the engine reads first
    return is_contained(earlier | {"meta": None}, current | {"meta": None})


def _prepare_data(directory: Path, source: str, spans: int) -> Path:
    if not directory.exists():
        log_progress(f"storing the data set {directory.name}")
        with TemporaryDirectory(dir=directory.parent) as incomplete:
            command = [sys.executable, "-m", "benchmarks.pages.datasets", directory.name, incomplete, str(spans)]
            subprocess.run(command, env=os.environ | {"PYTHONPATH": source}, check=True)
            Path(incomplete).rename(directory)
    return directory


@contextmanager
def _run_loader(data: Path, source: str) -> Iterator[LoaderProcess]:
    """Start a version on a copy of a data set, which it may migrate."""
    with TemporaryDirectory(dir=data.parent) as copy:
        engine = shutil.copytree(data / "engine", f"{copy}/engine", symlinks=True, copy_function=_link_or_copy)
        command = [sys.executable, "-m", "benchmarks.pages.loader", engine, _TENANTS[data.name]]
        variables = os.environ | {"PYTHONPATH": source}
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=variables, text=True
        ) as child:

            def receive() -> Any:
                if child.stdout is None or not (line := child.stdout.readline()):
                    raise SystemExit("a page could not be loaded; see the error above")
                return json.loads(line)

            def load(title: str) -> Any:
                print(title, file=child.stdin, flush=True)
                return receive()

            yield LoaderProcess(receive(), load)


def _link_or_copy(source: str, target: str) -> None:
    is_in_part = Path(source).with_name("checksums.txt").exists()
    if is_in_part:  # parts never change
        os.link(source, target)
    else:
        shutil.copy(source, target)


if __name__ == "__main__":
    main()
