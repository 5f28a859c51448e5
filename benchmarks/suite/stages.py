"""Measure the CPU time of each step of storing a segment.

`python -m benchmarks.suite.stages SPANS INSERTS` prints the steps as JSON. It inserts the same segment again and again:
first without any materialized view, so that the engine only parses the protobuf, then with one more view each time.
Merges are paused and measured at the end. The remaining CPU time of ingest is spent on receiving, validation and the
log.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from importlib.resources import files
from pathlib import Path

import spanhouse_storage
from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, migrate, open_store

from benchmarks.load.requests import Scenario
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress
from benchmarks.store_contents import merge_parts
from benchmarks.suite.scale import Scale
from tests.support.spans import frame

MERGING = "merging into one part"
# Migrations whose views read spans.
_SCHEMA = ("0001_traces.sql", "0002_service_edges.sql", "0007_attribute_keys.sql")
_VIEW = re.compile(r"^CREATE MATERIALIZED VIEW IF NOT EXISTS (\w+)", re.MULTILINE)


def measure_stages(scale: Scale) -> dict[str, float]:
    """Return microseconds of CPU time per span by step, measured in a process of its own."""
    command = [sys.executable, "-m", "benchmarks.suite.stages", str(scale.stage_spans), str(scale.stage_inserts)]
    steps: dict[str, float] = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    log_progress(f"storing a span takes {sum(steps.values()):.1f} microseconds of CPU time")
    return steps


def main() -> None:
    spans, inserts = map(int, sys.argv[1:])
    with data_directory() as directory:
        store = open_store(StoreConfig(engine=EmbeddedConfig(path=directory / "engine")), create_database=True)
        try:
            migrate(store)
            steps = _measure_steps(store, directory / "segment", spans, inserts)
        finally:
            store.close()
    print(json.dumps(steps))


def _measure_steps(store: Store, segment: Path, spans: int, inserts: int) -> dict[str, float]:
    requests = Scenario("mesh", "SDK").requests(cycle=spans, spans=spans)
    spans = sum(request.fingerprint.spans for request in requests)
    segment.write_bytes(b"".join(frame(request.body) for request in requests))
    schema = files(spanhouse_storage) / "schema"
    # In the order of the schema, where each view follows the tables that it reads.
    views = [view for name in _SCHEMA for view in _VIEW.findall((schema / name).read_text("utf-8"))]
    store.command("SYSTEM STOP MERGES")
    for view in views:
        store.command(f"DETACH TABLE {view}")
    steps, previous = {}, 0.0
    for view in ("", *views):
        if view:
            store.command(f"ATTACH TABLE {view}")
        # The token differs each time, so that no insert is dropped as a duplicate.
        cpu = min(_measure_cpu(partial(store.insert_segment, segment, f"{view}{n}")) for n in range(inserts + 1))
        steps[view or "reading protobuf"] = round((cpu - previous) / spans, 3)
        previous = cpu
    store.command("SYSTEM START MERGES")
    stored_spans = int(store.rows("SELECT count() AS n FROM all_spans")[0]["n"])
    steps[MERGING] = round(_measure_cpu(partial(merge_parts, store)) / stored_spans, 3)
    return steps


def _measure_cpu(function: Callable[[], None]) -> float:
    """Return microseconds of CPU time of this process, including the engine's threads."""
    before = time.process_time()
    function()
    return (time.process_time() - before) * 1e6


if __name__ == "__main__":
    main()
