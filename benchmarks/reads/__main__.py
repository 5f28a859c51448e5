"""Time each route, page and command that reads, and rank them by their distance from what the answer needs.

Each minute of the store has 20,000 spans with 30 attributes, 30,000 log records and 200,000 points. Requests are for
the last hour. An answer needs 10 ms for each request and 50 ms for each MB. If no rollup has it, it also needs 1 µs for
each span, 0.2 µs for each record and 0.1 µs for each point that it must look at. A command needs 100 ms to start. The
distance is the CPU time with an empty query cache, divided by this need.

    python -m benchmarks.reads --minutes 2                     # a small store
    python -m benchmarks.reads --data-dir DIRECTORY            # stores 100 million items, or reuses them
    python -m benchmarks.reads --data-dir DIRECTORY --only '^(page|logs)' --answers before/
"""

from __future__ import annotations

import argparse
import asyncio
import math
import re
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS

from benchmarks.processes import data_directory
from benchmarks.reads.filling import Contents, fill
from benchmarks.reads.measurement import Cost, open_timer
from benchmarks.reads.requests import Case, find_values, list_cases
from benchmarks.reporting import Cell, log_progress, markdown_table

_HEADER = ("case", "distance", "CPU, ms", "again", "statements", "rows", "kB", "status")


def main() -> None:
    options = _parse_options()
    with data_directory(options.data_dir) as directory:
        contents = Contents.load(directory, options.minutes)
        if contents.filled < contents.end:
            fill(directory, contents, options.fill_seconds)
        if contents.filled < contents.end:
            raise SystemExit("the store is not full yet; run the same command again")
        rows = asyncio.run(_measure(directory, contents, options))
    print(markdown_table(_HEADER, sorted(rows, key=lambda row: row[1] or 0, reverse=True)))


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=int, default=400, help="size of a new store")
    parser.add_argument("--data-dir", type=Path, help="keep the store in this directory")
    parser.add_argument("--fill-seconds", type=float, default=math.inf, help="interrupt filling after this time")
    parser.add_argument("--only", default="", metavar="REGEX", help="the names of the cases to time")
    parser.add_argument("--rounds", type=int, default=3, help="requests with empty caches, of which the fastest counts")
    parser.add_argument("--answers", type=Path, help="save the answers in this directory, to compare two versions")
    return parser.parse_args()


async def _measure(directory: Path, contents: Contents, options: argparse.Namespace) -> list[list[Cell]]:
    start, end = contents.end - HOUR_NS, contents.end
    minutes = (end - max(start, contents.start)) // MINUTE_NS
    times = {
        name: f"{datetime.fromtimestamp(instant // SECOND_NS, UTC):%FT%TZ}"
        for name, instant in (("start", start), ("end", end))
    }
    rows: list[list[Cell]] = []
    async with open_timer(directory, end) as timer:
        cases = list_cases((await timer.get("/openapi.json"))["paths"], await find_values(timer.get) | times)
        for case in (case for case in cases if re.search(options.only, case.name)):
            costs = []
            for _ in range(options.rounds):
                timer.clear_cache()
                costs.append(await timer.measure(case))
            cost, again = min(costs, key=lambda cost: cost.cpu_ms), await timer.measure(case)
            distance = round(cost.cpu_ms / _needed_ms(case, cost, minutes), 1)
            figures = [round(cost.cpu_ms), round(again.cpu_ms), cost.statements, cost.rows, len(cost.answer) // 1000]
            rows.append([case.name.replace("|", r"\|"), distance, *figures, cost.status])
            log_progress(" ".join(map(str, rows[-1])))
            if options.answers:
                options.answers.mkdir(exist_ok=True)
                (options.answers / quote(case.name, safe=" ")[:200]).write_bytes(cost.answer)
    return rows


def _needed_ms(case: Case, cost: Cost, minutes: int) -> float:
    fixed = 110 if case.command else 10 * len(case.urls)
    return fixed + 50 * len(cost.answer) / 1e6 + case.scan_us * minutes / 1000


if __name__ == "__main__":
    main()
