"""Stores in which pods come and go, and the traffic of those that live.

    python -m benchmarks.year.data DATA_DIRECTORY DAYS PODS_PER_DAY

The history is that of tests/support/aged_store.py, with more metrics for each pod. An hour of traffic follows it.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from tempfile import NamedTemporaryFile
from uuid import uuid4

import anyio
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS
from spanhouse_storage import METRICS, TRACES, DataDirectory, EmbeddedConfig, Store, StoreConfig, migrate, open_store
from spanhouse_storage.deletion.files import remove_replaced_parts
from spanhouse_storage.engine.interface import Signal
from spanhouse_storage.tables import TTLS

from benchmarks.queries.timed_store import wait_for_merges
from tests.support import metrics
from tests.support.aged_store import Day, build_aged_store
from tests.support.spans import frame, key_values, request, span

LIVING_PODS = 100
TRAFFIC_AHEAD = 2 * HOUR_NS
"""The measurements advance a simulated clock, and end before the real one. So their traffic begins this long ago."""
# With `jobs`, each pod has ten series.
_MORE_COUNTERS = [
    *("k8s.container.restarts", "k8s.pod.cpu.time", "k8s.pod.network.io", "k8s.pod.network.errors"),
    *("process.cpu.time", "process.disk.io", "process.context_switches", "cache.hits", "cache.misses"),
]
_TABLES = ["metric_series", "metric_numbers", *(f"metric_numbers_{tier}" for tier in ("1m", "5m", "1h", "1d"))]
_COPY_COUNTERS = """
INSERT INTO {table} SELECT * REPLACE ({{name:String}} AS metric, sipHash64(series, {{name:String}}) AS series)
FROM (SELECT * FROM {table} WHERE metric = 'jobs') SETTINGS max_partitions_per_insert_block = 0
"""


def send_traffic(store: Store, at: int, pods_per_day: int) -> None:
    """Store a request and ten points of each pod that lives at a time, in unix nanoseconds."""
    lifetime = DAY_NS // pods_per_day
    newest, day = at // lifetime, Day(at // DAY_NS * DAY_NS, pods_per_day)
    traces, points = [], []
    for pod in range(newest - LIVING_PODS, newest):
        name, started = f"worker-{pod}", (pod + 1) * lifetime
        resource = day.resource("worker") | {"service.instance.id": name, "k8s.pod.name": name, "k8s.pod.uid": name}
        export = request({"worker": [span("job", kind=Span.SPAN_KIND_SERVER, start=at - SECOND_NS)]})
        export.resource_spans[0].resource.attributes.extend(key_values(resource))
        traces.append(frame(export.SerializeToString(), received_at=at))
        counters = [
            metrics.counter(counter, metrics.number(1, at=at, started=started), unit="")
            for counter in ("jobs", *_MORE_COUNTERS)
        ]
        points.append(metrics.metrics_request({"worker": counters}, resource=resource))
    _insert(store, TRACES, traces)
    _insert(store, METRICS, [metrics.metrics_segment(points, received_at=at)])


def _insert(store: Store, signal: Signal, frames: Iterable[bytes]) -> None:
    with NamedTemporaryFile() as segment:
        segment.writelines(frames)
        segment.flush()
        store.insert_segment(Path(segment.name), uuid4().hex, signal)


def _build(directory: Path, days: int, pods_per_day: int) -> None:
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=DataDirectory(directory).engine)))) as store:
        migrate(store)
        build_aged_store(store, days=days, pods_per_day=pods_per_day)
        for table in _TABLES:
            for name in _MORE_COUNTERS:
                store.command(_COPY_COUNTERS.format(table=table), {"name": name})
        end = time.time_ns() - TRAFFIC_AHEAD
        for at in range(end - HOUR_NS, end, 2 * MINUTE_NS):
            send_traffic(store, at, pods_per_day)
        for table in ("resources", "log_resources", *_TABLES):  # old and new rows are mixed, as after any long run
            store.command(f"OPTIMIZE TABLE {table} FINAL")
        wait_for_merges(store)
        anyio.run(remove_replaced_parts, store.queries, TTLS)  # a server does so within minutes; a start loads them


if __name__ == "__main__":
    _build(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
