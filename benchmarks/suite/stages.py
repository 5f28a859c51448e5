"""Measure the CPU time of each step of storing a segment.

`python -m benchmarks.suite.stages SPANS INSERTS` prints the results as JSON. The remaining CPU time of ingest is
spent on receiving and the log.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from statistics import median
from typing import Any

import spanhouse_native
from spanhouse_server.process_tuning import tune_allocator
from spanhouse_storage import TRACES, EmbeddedConfig, Store, StoreConfig, migrate, open_store
from spanhouse_storage.ingest import native

from benchmarks.load.requests import Request, Scenario
from benchmarks.processes import data_directory
from benchmarks.reporting import log_progress
from benchmarks.store_contents import merge_parts
from benchmarks.suite.scale import Scale
from tests.support.spans import frame


def measure_stages(scale: Scale) -> dict[str, Any]:
    """Return microseconds of CPU time per span by step, measured in a process of its own."""
    arguments = map(str, (scale.stage_spans, scale.stage_inserts))
    command = [sys.executable, "-m", "benchmarks.suite.stages", *arguments]
    result: dict[str, Any] = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    log_progress(f"storing a span takes {sum(result['steps'].values()):.1f} microseconds of CPU time")
    return result


def main() -> None:
    spans, inserts = map(int, sys.argv[1:])
    tune_allocator()
    with data_directory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=directory / "engine"))
        with closing(open_store(config)) as store:
            migrate(store)
            result = _measure_steps(store, spans, inserts)
    print(json.dumps(result))


def _measure_steps(store: Store, spans: int, inserts: int) -> dict[str, Any]:
    """Measure each step with the same segment. Merges are paused, and measured at the end."""
    requests = Scenario("mesh", "gateway").requests(cycle=spans, spans=spans)
    spans = sum(request.fingerprint.spans for request in requests)
    segment = _create_segment(requests)

    def measure(function: Callable[[str], object]) -> float:
        # The token differs each time, so that no insert is dropped as a duplicate.
        return round(median(_measure_cpu(partial(function, str(number))) for number in range(inserts)) / spans, 2)

    store.command("SYSTEM STOP MERGES")
    steps = {
        "validation": measure(lambda _: [spanhouse_native.check_traces(request.body, 0, 0) for request in requests]),
        "conversion to blocks": measure(lambda _: native.convert(TRACES, segment)),
    }
    for table, block in native.convert(TRACES, segment)[0]:
        steps[f"insert into `{table}`"] = measure(partial(store.insert_block, table, block))
    store.command("SYSTEM START MERGES")
    steps["one merge of all tables"] = round(_measure_cpu(partial(merge_parts, store)) / spans / inserts, 2)
    store.command("SYSTEM STOP MERGES")
    return {"steps": steps}


def _create_segment(requests: Sequence[Request]) -> bytes:
    return b"".join(frame(request.body) for request in requests)


def _measure_cpu(function: Callable[[], object]) -> float:
    """Return microseconds of CPU time of this process, including the engine's threads."""
    before = time.process_time()
    function()
    return (time.process_time() - before) * 1e6


if __name__ == "__main__":
    main()
