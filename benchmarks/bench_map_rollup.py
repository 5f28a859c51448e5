"""Measure the step in which the collector rolls up a minute of the service map, at a given rate of spans.

    python -m benchmarks.bench_map_rollup --rate 27000 --data-dir DIRECTORY

The store has the spans of the whole lookback, and those of the last minute are new. So the step includes the search for
changed minutes, and the rollup by resource. Each run works on a copy of the data. To compare two installations, let the
older one generate the data, and then run this module with the Python of each in turn.

Exit status 1: the minute has a wrong number of calls.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

import anyio
from spanhouse_calls.rollup_tables import MINUTE_COLUMNS, encode_minutes
from spanhouse_storage import Store, migrate

from benchmarks.queries.dataset import MESH, create_rollup
from benchmarks.queries.generated_data import CALLS_PER_TRACE, MINUTE, SPANS_PER_TRACE, add_mesh_minute
from benchmarks.queries.timed_store import Instant, open_timed_store, wait_for_merges

_EARLIER_MINUTES = 16
# Matching reads no attributes, and the copy is ten times faster without them.
_COPY_MINUTE = """
INSERT INTO spans_v2
SELECT * REPLACE (
    ts - toIntervalMinute({minutes:UInt32}) AS ts, arrived - toIntervalMinute({minutes:UInt32}) AS arrived,
    sipHash128(trace_id, {minutes:UInt32}) AS trace_id, map() AS attributes)
FROM (SELECT * FROM spans_v2 WHERE ts >= {start:UInt32})
SETTINGS min_insert_block_size_rows = 400000, min_insert_block_size_bytes = 0, max_threads = 1
"""
_SAVE_PROGRESS = """
INSERT INTO edge_progress (watermark, settled, version) SELECT now64(3), toDateTime({start:UInt32}), 1
"""
_CALLS = "SELECT sum(stored) AS calls FROM service_edges_1m WHERE minute = toDateTime({start:UInt32})"
_SPANS = "SELECT count() AS spans FROM spans_v2 WHERE toStartOfMinute(ts) = toDateTime({start:UInt32})"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rate", type=int, default=27_000, help="spans per second")
    parser.add_argument("--data-dir", type=Path, required=True, help="keep the data in this directory")
    parser.add_argument("--profile", action="store_true", help="show the CPU time of the statements")
    parser.add_argument("--generate", action="store_true", help="only generate the data")
    options = parser.parse_args()
    directory = options.data_dir / str(options.rate)
    if options.generate:
        anyio.run(_generate, directory, options.rate)
        return 0
    if not (directory / "start").exists():
        # Another process keeps its memory out of the result.
        subprocess.run([sys.executable, "-m", __spec__.name, *sys.argv[1:], "--generate"], check=True)
    with TemporaryDirectory(dir=options.data_dir) as copy:
        engine = shutil.copytree(directory / "engine", Path(copy) / "engine", symlinks=True, copy_function=_link_data)
        return anyio.run(_measure, engine, int((directory / "start").read_text("utf-8")), options.profile)


def _link_data(source: str, target: str) -> None:
    (os.link if source.endswith(".bin") else shutil.copy2)(source, target)


async def _generate(directory: Path, rate: int) -> None:
    """Store the spans until 30 s after a minute. Its time is in the future, so that no span counts as late."""
    shutil.rmtree(directory, ignore_errors=True)
    store, _ = open_timed_store(directory / "engine")
    try:
        migrate(store)
        start = (int(time.time()) // MINUTE + _EARLIER_MINUTES + 30) * MINUTE
        traces = rate * MINUTE // SPANS_PER_TRACE
        add_mesh_minute(store, MESH, start - MINUTE // 2, offset=0, traces=traces)
        await _add_earlier_minutes(store, start)
        store.command(_SAVE_PROGRESS, {"start": start})
        add_mesh_minute(store, MESH, start + MINUTE // 2, offset=traces, traces=traces)
        wait_for_merges(store)
    finally:
        store.close()
    (directory / "start").write_text(str(start), "utf-8")


async def _add_earlier_minutes(store: Store, start: int) -> None:
    numbers = range(1, _EARLIER_MINUTES + 1)
    for minutes in numbers:
        store.command(_COPY_MINUTE, {"start": start - MINUTE // 2, "minutes": minutes})
    published = encode_minutes([], [start - minutes * MINUTE for minutes in numbers], MESH, version=1)
    await store.queries.insert("service_edges_1m", MINUTE_COLUMNS, published)


async def _measure(engine: Path, start: int, has_profile: bool) -> int:
    store, pool = open_timed_store(engine)
    try:
        migrate(store)
        store.command("SYSTEM STOP MERGES spans_v2")
        pool.statements.clear()
        before = Instant.now()
        minutes = await create_rollup(store, start + MINUTE).step()
        after = Instant.now()
        spans = store.rows(_SPANS, {"start": start})[0]["spans"]
        calls = store.rows(_CALLS, {"start": start})[0]["calls"]
    finally:
        store.close()
    result = {
        "minutes": len(minutes),
        "spans": spans,
        "calls": calls,
        "cpu_s": round(after.cpu - before.cpu, 2),
        "wall_s": round(after.wall - before.wall, 2),
        "peak_mb": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1000,
    }
    print(json.dumps(result))
    if has_profile:
        milliseconds = Counter[str]()
        for statement in pool.statements:
            milliseconds[_outline(statement.sql)] += round(statement.cpu_ms)
        print(*(f"{total:7} ms  {sql}" for sql, total in milliseconds.most_common(15)), sep="\n")
    # Some traces cross the bounds of the minute.
    return int(abs(calls / (spans / SPANS_PER_TRACE * CALLS_PER_TRACE) - 1) > 0.001)


def _outline(sql: str) -> str:
    """Return the start and the end of a statement, without the values that differ between its repetitions."""
    text = " ".join(re.sub(r"'[^']*'|\d{3,}", "…", sql).split())
    return text if len(text) < 120 else f"{text[:40]} … {text[-80:]}"


if __name__ == "__main__":
    sys.exit(main())
