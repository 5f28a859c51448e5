"""A process that stores a data set. It runs with the source of the earlier version, so that both can open the data.

python -m benchmarks.pages.datasets shop|mesh DIRECTORY SPANS
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

import anyio
from spanhouse_collector.edges.tiers import EdgeTiers
from spanhouse_runtime.units import DAY_S
from spanhouse_storage import QueryLimits, Store, migrate

from benchmarks.queries.dataset import MESH, Dataset, prepare_dataset
from benchmarks.queries.generated_data import SERVICES
from benchmarks.queries.timed_store import open_timed_store, wait_for_merges

_JOURNEYS = 600  # two minutes
_HOURS = 24
# Merging a day of spans into large parts would take longer than generating them.
_LIMIT_MERGES = "ALTER TABLE spans_v2 MODIFY SETTING max_bytes_to_merge_at_max_space_in_pool = 30000000"
_COPY_EDGES = """
INSERT INTO service_edges_1m
SELECT * REPLACE (minute - toIntervalHour({hours:UInt32}) AS minute)
FROM (SELECT * FROM service_edges_1m WHERE tenant = {tenant:String} AND minute >= {start:UInt32})
"""


def _store_shop(directory: Path) -> None:
    addresses = [f"--{listener}=127.0.0.1:0" for listener in ("otlp-grpc", "otlp-http", "http")]
    options = ["--up", f"--data-dir={directory}", f"--journeys={_JOURNEYS}", *addresses]
    subprocess.run([sys.executable, "-m", "spanhouse_cli", "demo", *options], stdout=subprocess.DEVNULL, check=True)


async def _store_mesh(directory: Path, spans: int) -> None:
    store, pool = open_timed_store(directory / "engine")
    try:
        migrate(store)
        store.command(_LIMIT_MERGES)
        hour = await prepare_dataset(store, pool, directory, spans=spans // _HOURS, days=1, edges=1, services=SERVICES)
        hour.add_earlier_hours(store, _HOURS, directory)
        await _add_earlier_edges(store, hour)
    finally:
        store.close()


async def _add_earlier_edges(store: Store, dataset: Dataset) -> None:
    """Give the copied hours a service map, with which pages compare the last one."""
    for hours in range(1, dataset.hours):
        store.command(_COPY_EDGES, {"tenant": MESH, "start": dataset.mesh_start, "hours": hours})
    first_day = (dataset.mesh_start // DAY_S - 1) * DAY_S
    tiers = EdgeTiers(store, QueryLimits(seconds=300, threads=1))
    await tiers.step(time.time_ns() // 1000, settled_until=dataset.mesh_end, since=first_day)
    wait_for_merges(store)


if __name__ == "__main__":
    if sys.argv[1] == MESH:
        anyio.run(_store_mesh, Path(sys.argv[2]), int(sys.argv[3]))
    else:
        _store_shop(Path(sys.argv[2]))
