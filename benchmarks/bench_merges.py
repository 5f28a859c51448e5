"""Count how often merges rewrite a span within a day, and how many parts the day has meanwhile.

It inserts the segments of yesterday into the table of spans, as fast as merges allow. Each covers 20 seconds, as in
`spanhouse up` while nothing reads. ClickHouse selects merges by the sizes of parts, not by their rows. So a segment has
only a few spans, whose random attribute makes its part as large as at the given rate.

    python -m benchmarks.bench_merges --rate 2000
"""

import argparse
import json
import os
import time
from base64 import b64encode
from contextlib import closing
from pathlib import Path
from statistics import mean
from typing import Any

from spanhouse_runtime.units import DAY_NS
from spanhouse_storage import TRACES, EmbeddedConfig, Store, StoreConfig, migrate, open_store
from spanhouse_storage.ingest import native
from spanhouse_storage.ingest.frame import encode_frame

from benchmarks.processes import data_directory
from benchmarks.reporting import environment, log_progress, write_result
from tests.support.spans import SECOND, request, span

_SEGMENT_SECONDS = 20
_SPANS_OF_SEGMENT = 200
_STORED_BYTES_OF_SPAN = 41
# The level of a part is the greatest number of merges that any of its rows has passed.
_STATE = """
SELECT
    (SELECT sum(value) FROM system.metrics WHERE metric = 'BackgroundMergesAndMutationsPoolTask') AS merges,
    (SELECT sum(value) FROM system.events WHERE event = 'MergedRows') AS merged_rows,
    count() AS parts, sum(rows) AS spans, sum(bytes_on_disk) AS bytes, max(level) AS level
FROM system.parts WHERE database = currentDatabase() AND table = 'spans_v2' AND active
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rate", type=int, default=2000, help="spans per second")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    options = parser.parse_args()
    with (
        data_directory() as directory,
        closing(open_store(StoreConfig(engine=EmbeddedConfig(path=directory / "engine")))) as store,
    ):
        migrate(store)
        first, *states = [_wait_for_merges(store), *_insert_day(store, options.rate)]
    last, parts = states[-1], [state["parts"] for state in states]
    result = {
        **environment(),
        "spans_per_second": options.rate,
        "gigabytes": round(last["bytes"] / 1e9, 1),
        "mean_rewrites": round((last["merged_rows"] - first["merged_rows"]) / last["spans"], 2),
        "most_rewrites": last["level"],
        "mean_parts": round(mean(parts), 1),
        "most_parts": max(parts),
    }
    print(json.dumps(result, indent=2))
    if options.save:
        write_result(options.save, result)


def _insert_day(store: Store, rate: int) -> list[dict[str, Any]]:
    """Return the state of the table after each segment."""
    size = rate * _SEGMENT_SECONDS * _STORED_BYTES_OF_SPAN // _SPANS_OF_SEGMENT
    today, period, states = time.time_ns() // DAY_NS * DAY_NS, _SEGMENT_SECONDS * SECOND, []
    for start in range(today - DAY_NS, today, period):
        spans = [
            span(start=start, attributes={"padding": b64encode(os.urandom(size))}) for _ in range(_SPANS_OF_SEGMENT)
        ]
        segment = encode_frame("default", start + period, request({"web": spans}).SerializeToString())
        store.insert_block("spans_v2", dict(native.convert(TRACES, segment)[0])["spans_v2"], str(start))
        states.append(_wait_for_merges(store))
        if len(states) % 500 == 0:
            log_progress(f"{len(states):,} segments: {states[-1]}")
    return states


def _wait_for_merges(store: Store) -> dict[str, Any]:
    """Let merges finish, as they do between the inserts of a running collector."""
    while (state := store.rows(_STATE)[0])["merges"]:
        time.sleep(0.05)
    return state


if __name__ == "__main__":
    main()
