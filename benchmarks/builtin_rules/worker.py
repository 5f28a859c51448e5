"""A process that runs alerting on one store, with a simulated clock.

    python -m benchmarks.builtin_rules.worker DATA_DIRECTORY COPIES START

For each line that it reads, it stores the next minute, and prints the cost of its rounds as a line of JSON.
"""

from __future__ import annotations

import json
import sys
import time
from contextlib import closing
from pathlib import Path

import anyio
from prometheus_client import CollectorRegistry
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_server.process_tuning import freeze_imports, tune_allocator
from spanhouse_storage import DataDirectory, EmbeddedConfig, QueryLimits, Store, StoreConfig, open_store

from benchmarks.builtin_rules.copies import copy_minutes

_INTERVAL = 15  # seconds, of the most frequent group
_MERGE_DELAY = 0.3
_ROWS_READ = "SELECT sum(value) AS count FROM system.events WHERE event = 'SelectedRows'"


class Simulation:
    """now: unix seconds."""

    def __init__(self, store: Store, copies: int, now: int) -> None:
        self._store = store
        self._copies = copies
        self._now = now
        options = AlertingOptions(clock=lambda: self._now * 1000, monotonic=lambda: 0)
        self._alerting = Alerting(store, options, CollectorRegistry())

    async def measure_minute(self) -> dict[str, float]:
        self._store_minute()
        rows_before, cpu_before = self._count_rows_read(), time.process_time()
        for _ in range(60 // _INTERVAL):
            self._now += _INTERVAL
            await self._alerting.step()
        cpu_ms = (time.process_time() - cpu_before) * 1000
        self._require_healthy_rules()
        alerts = len(self._alerting.state("default")[Alert])
        return {"cpu_ms": cpu_ms, "rows": self._count_rows_read() - rows_before, "alerts": alerts}

    def _store_minute(self) -> None:
        """Store a minute, and wait for its merges. A statement that stops them would look like an import."""
        copy_minutes(self._store, self._copies, self._now, self._now + 60)
        time.sleep(_MERGE_DELAY)
        while self._store.rows("SELECT 1 FROM system.merges"):
            time.sleep(0.05)

    def _count_rows_read(self) -> int:
        return int(self._store.rows(_ROWS_READ)[0]["count"])

    def _require_healthy_rules(self) -> None:
        rules = [rule for group in self._alerting.group_statuses("default").values() for rule in group.rules]
        failing = [rule for rule in rules if rule.health == "error"]
        if failing or not rules:
            raise SystemExit(f"the rules are not evaluated: {failing}")


async def _serve(directory: Path, copies: int, start: int) -> None:
    limits = QueryLimits(seconds=600, memory=1 << 30)  # 0.5.0 needs more than the default
    config = StoreConfig(engine=EmbeddedConfig(path=DataDirectory(directory).engine), limits=limits)
    with closing(open_store(config)) as store:
        simulation = Simulation(store, copies, start)
        for _ in sys.stdin:
            print(json.dumps(await simulation.measure_minute()), flush=True)


if __name__ == "__main__":
    tune_allocator()  # as the server does
    freeze_imports()
    anyio.run(_serve, Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
