"""Compare the CPU time of analyses with that of a search that reads the same 10 million spans.

    python -m benchmarks.bench_analyze
    python -m benchmarks.bench_analyze --data-dir DIRECTORY  # keeps the data, or reuses it

Exit status 1: a request failed, or the ten most frequent of a million values are wrong.
"""

from __future__ import annotations

import argparse
import time
from pathlib import Path
from statistics import median
from typing import Any

import anyio
from spanhouse_server.process_tuning import tune_allocator
from spanhouse_storage import Store, migrate

from benchmarks.processes import data_directory
from benchmarks.queries.client import QueryClient
from benchmarks.queries.generated_data import MINUTE, SPANS_PER_TRACE, add_mesh_minute
from benchmarks.queries.timed_store import open_timed_store, wait_for_merges
from benchmarks.reporting import log_progress, markdown_table

_TENANT = "mesh"
_MINUTES = 60
_ANALYZE = "/api/v1/analyze"
_MANY_VALUES = "a million values, with series"
_CASES: dict[str, tuple[str, dict[str, Any]]] = {
    "search for a pattern that no span has": ("/api/v1/traces", {"q": "http.route =~ '^x'", "total": "exact"}),
    "count by an attribute": (_ANALYZE, {"group_by": "http.route"}),
    "p99 by an attribute, with series": (_ANALYZE, {"group_by": "http.route", "measure": "p99", "series": "true"}),
    "count by service": (_ANALYZE, {"group_by": "service"}),
    "count by version": (_ANALYZE, {"group_by": "resource.service.version"}),
    "time by an attribute of the root": (_ANALYZE, {"group_by": "root.http.route", "measure": "sum(duration)"}),
    "own time by service": (_ANALYZE, {"group_by": "service", "measure": "sum(own_time)"}),
    _MANY_VALUES: (_ANALYZE, {"group_by": "url.path", "series": "true"}),
}
_RANGE = "SELECT toUnixTimestamp(min(ts)) AS first, toUnixTimestamp(max(ts)) + 1 AS end FROM spans_v2"
_TOP_COUNTS = "SELECT count() AS n FROM spans_v2 GROUP BY attributes['url.path'] ORDER BY n DESC LIMIT 10"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--spans", type=int, default=10_000_000, help="spans in the hour")
    parser.add_argument("--rounds", type=int, default=3, help="rounds, each with all requests")
    parser.add_argument("--data-dir", type=Path, help="keep the data in this directory")
    options = parser.parse_args()
    tune_allocator()  # as the server does
    with data_directory(options.data_dir) as directory:
        samples = anyio.run(_run, options, directory)
    search = next(iter(samples.values()))
    rows = [
        [name, round(median(times)), round(median(a / b for a, b in zip(times, search, strict=True)), 2)]
        for name, times in samples.items()
    ]
    print(markdown_table(["request", "CPU ms", "ratio to the search"], rows))


async def _run(options: argparse.Namespace, directory: Path) -> dict[str, list[float]]:
    store, pool = open_timed_store(directory / "engine")
    try:
        migrate(store)
        if not store.rows("SELECT 1 FROM spans_v2 LIMIT 1"):
            _add_spans(store, options.spans)
        (bounds,) = store.rows(_RANGE)
        client, samples = QueryClient(store, pool), {name: list[float]() for name in _CASES}
        for _ in range(options.rounds):
            for name, (path, parameters) in _CASES.items():
                timed = await client.get(path, {"from": bounds["first"], "to": bounds["end"], **parameters}, _TENANT)
                log_progress(f"{name}: {timed.cpu_ms:.0f} ms")
                samples[name].append(timed.cpu_ms)
                if timed.response.status_code != 200:
                    raise SystemExit(f"{name}: {timed.response.text}")
                if name == _MANY_VALUES:
                    _check_top(store, timed.response.json())
        await client.close()
        return samples
    finally:
        store.close()


def _add_spans(store: Store, spans: int) -> None:
    start, traces = (int(time.time()) // MINUTE - _MINUTES) * MINUTE, spans // SPANS_PER_TRACE // _MINUTES
    log_progress("generating spans")
    for number in range(_MINUTES):
        add_mesh_minute(store, _TENANT, start + number * MINUTE, offset=number * traces, traces=traces)
    wait_for_merges(store)


def _check_top(store: Store, answer: dict[str, Any]) -> None:
    if [group["n"] for group in answer["groups"]] != [row["n"] for row in store.rows(_TOP_COUNTS)]:
        raise SystemExit("the largest groups are wrong")


if __name__ == "__main__":
    main()
