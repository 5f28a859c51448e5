"""A process that evaluates rules and loads pages on one store, while new pods send data.

    python -m benchmarks.year.worker DATA_DIRECTORY PODS_PER_DAY

For each line that it reads, it simulates three minutes, and prints their milliseconds of CPU time as a line of JSON.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Awaitable
from contextlib import closing
from pathlib import Path

import anyio
from httpx2 import ASGITransport, AsyncClient
from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_monitors.monitors import Monitors
from spanhouse_query import QueryConfig, create_app
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS
from spanhouse_server.process_tuning import freeze_imports, tune_allocator
from spanhouse_storage import DataDirectory, EmbeddedConfig, Store, StoreConfig, open_store

from benchmarks.processes import wait_for
from benchmarks.queries.timed_store import clear_caches
from benchmarks.year.data import send_traffic
from tests.support.page_requests import page_requests

_INTERVAL = 30 * SECOND_NS
_ROUNDS = 6  # in which a new pod appears
_PAGES = {"Overview": "Overview", "Metrics": "list of metrics"}
_RULES = [
    {"alert": "NoJobs", "expr": "sum by (job) (rate(jobs_total[5m])) < 0"},
    {"alert": "ManyMisses", "expr": "increase(cache_misses_total[10m]) > increase(cache_hits_total[10m])"},
]
_NEWEST_POINT = "SELECT toUnixTimestamp64Nano(max(last_seen)) AS time FROM metric_series WHERE tenant = 'default'"


class Simulation:
    """The rules and the API of a server, with a clock that begins at the newest data."""

    def __init__(self, store: Store, directory: Path, pods_per_day: int) -> None:
        self._store = store
        self._pods_per_day = pods_per_day
        self._now: int = store.rows(_NEWEST_POINT)[0]["time"]
        (directory / "rules.yaml").write_text(json.dumps({"groups": [{"name": "pods", "rules": _RULES}]}))
        (directory / "alerting.yaml").write_text(json.dumps({"rule_files": ["rules.yaml"]}))
        configuration = Configuration(directory / "alerting.yaml")
        options = AlertingOptions(configuration=configuration, clock=self._now_ms, monotonic=lambda: 0)
        self._alerting = Alerting(store, options, CollectorRegistry())
        self._client = self._start_service()

    async def measure(self) -> dict[str, float]:
        self._merge()
        rounds = []
        for _ in range(_ROUNDS):
            self._now += _INTERVAL
            send_traffic(self._store, self._now, self._pods_per_day)
            rounds.append(await _cpu_ms(self._alerting.step()))
        self._require_healthy_rules()
        times = {"round of rules": sum(rounds) / _ROUNDS}
        for title, name in _PAGES.items():
            times[name] = await _cpu_ms(_load(self._client, title))
            new_client = self._start_service()
            clear_caches(self._store)
            times[f"{name}, empty caches"] = await _cpu_ms(_load(new_client, title))
        return times

    def _merge(self) -> None:
        """Let the engine merge the new parts between the measurements, for which its CPU time would count."""
        self._store.command("SYSTEM START MERGES")
        time.sleep(1)
        wait_for(lambda: not self._store.rows("SELECT 1 FROM system.merges"), "the merges", interval=0.1)
        self._store.command("SYSTEM STOP MERGES")

    def _require_healthy_rules(self) -> None:
        rules = [rule for group in self._alerting.group_statuses("default").values() for rule in group.rules]
        if len(rules) <= len(_RULES) or any(rule.health == "error" for rule in rules):
            raise SystemExit(f"the rules are not evaluated: {rules}")

    def _start_service(self) -> AsyncClient:
        monitors = Monitors(self._store, QueryConfig(), None, is_only_process=True, clock=self._now_ms)
        endpoints = monitors.endpoints(lambda: None)
        app = create_app(self._store, registry=CollectorRegistry(), more_endpoints=endpoints, clock=lambda: self._now)
        return AsyncClient(transport=ASGITransport(app=app), base_url="http://spanhouse")

    def _now_ms(self) -> int:
        return self._now // MILLISECOND_NS


async def _load(client: AsyncClient, title: str) -> None:
    for url in page_requests(["worker"], "", "", "")[title]:
        (await client.get(url)).raise_for_status()


async def _cpu_ms(work: Awaitable[None]) -> float:
    start = time.process_time()
    await work
    return (time.process_time() - start) * 1000


async def _serve(directory: Path, pods_per_day: int) -> None:
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=DataDirectory(directory).engine)))) as store:
        simulation = Simulation(store, directory, pods_per_day)
        for _ in sys.stdin:
            print(json.dumps(await simulation.measure()), flush=True)


if __name__ == "__main__":
    tune_allocator()  # as the server does
    freeze_imports()
    anyio.run(_serve, Path(sys.argv[1]), int(sys.argv[2]))
