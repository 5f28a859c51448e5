"""Measure the CPU time of one evaluation of many checks, including its queries: python -m benchmarks.monitors.agreement

The clock is simulated. Each check runs every 30 s on two agents of each location, and one in a hundred is down.
"""

from __future__ import annotations

import argparse
import json
import statistics
import tempfile
import time
from collections.abc import Collection
from contextlib import closing
from functools import partial
from itertools import product
from pathlib import Path

import anyio
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from spanhouse_alerting.queries import TenantQueries
from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.nodes.registry import Registry
from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, migrate, open_store

_TENANT = "default"
_MINUTE, _STEP = 60_000, 5_000
_AGENTS_PER_LOCATION = 2
_FAILING_EVERY = 100


def _store_results(store: Store, checks: Collection[Check], locations: list[str], start: int, end: int) -> None:
    request = ExportMetricsServiceRequest()
    for location, agent in product(locations, range(_AGENTS_PER_LOCATION)):
        resource_metrics = request.resource_metrics.add()
        resource_metrics.resource.attributes.add(key="service.instance.id").value.string_value = f"{location}-{agent}"
        metrics = resource_metrics.scope_metrics.add().metrics
        success, duration = (metrics.add(name=name).gauge.data_points for name in ("probe.success", "probe.duration"))
        for index, check in enumerate(checks):
            for due in range(start + (check.offset - start) % check.interval, end, check.interval):
                point = success.add(time_unix_nano=due * 1_000_000, as_double=bool(index % _FAILING_EVERY))
                for key, text in (("check.name", check.name), ("check.location", location)):
                    point.attributes.add(key=key).value.string_value = text
                duration.append(point)
    store.insert_metrics(_TENANT, request.SerializeToString())


async def _measure(store: Store, file: Path, options: argparse.Namespace) -> dict[str, float]:
    locations = [f"location{index}" for index in range(options.locations)]
    definitions = {f"check{index}": {"tcp": "localhost:1"} for index in range(options.checks)}
    await anyio.Path(file).write_text(json.dumps({"defaults": {"locations": locations}, "checks": definitions}))
    catalogue = Catalogue(store, file, is_only_process=True)
    await catalogue.refresh()
    checks, queries = catalogue.of(_TENANT).values(), partial(TenantQueries, store)
    now = (time.time_ns() // 1_000_000 // _MINUTE - options.seconds // 60 - 1) * _MINUTE
    agreement = Agreement(catalogue, Registry(store, queries, clock=lambda: now), queries)
    _store_results(store, checks, locations, now - options.history * _MINUTE, now)
    # Their CPU time would count for whichever step runs at the time.
    store.command("SYSTEM STOP MERGES")
    costs: dict[str, list[float]] = {"first": [], "evaluation": [], "with_recording": []}
    for step in range(options.seconds * 1000 // _STEP):
        _store_results(store, checks, locations, now, now + _STEP)
        now += _STEP
        before = time.process_time()
        conditions = await agreement.step(_TENANT, now)
        kind = "first" if not step else "with_recording" if now % _MINUTE == 20_000 else "evaluation"
        costs[kind].append((time.process_time() - before) * 1000)
        if len(conditions) != len(range(0, options.checks, _FAILING_EVERY)):
            raise SystemExit(f"wrong number of conditions: {len(conditions)}")
    return {f"{kind}_median_cpu_ms": round(statistics.median(values)) for kind, values in costs.items() if values}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--checks", type=int, default=1000)
    parser.add_argument("--locations", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=300, help="simulated duration")
    parser.add_argument("--history", type=int, default=30, help="minutes of results that are stored before")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=Path(directory, "engine")))
        with closing(open_store(config)) as store:
            migrate(store)
            print(json.dumps(anyio.run(_measure, store, Path(directory, "checks.yaml"), options)))


if __name__ == "__main__":
    main()
