"""A process that loads pages from one store. It runs with the source of either version.

    python -m benchmarks.pages.loader ENGINE_DIRECTORY TENANT

It prints the titles of the pages, and then a measurement for each title that it reads, as lines of JSON.
"""

from __future__ import annotations

import json
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import anyio
from httpx2 import ASGITransport, AsyncClient
from prometheus_client import CollectorRegistry
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.service_health import http_api as health_api
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_server.process_tuning import freeze_imports, tune_allocator
from spanhouse_storage import Store, migrate

from benchmarks.queries.timed_store import clear_caches, open_timed_store
from tests.support.page_requests import page_requests

_NEWEST_SPAN = "SELECT toUnixTimestamp64Milli(max(last_seen)) + 1 AS time FROM red_1d WHERE tenant = {tenant:String}"
# The engine's counter includes the statements of all pools.
_STATEMENTS = "SELECT value FROM system.events WHERE event = 'SelectQuery'"


@dataclass(frozen=True, slots=True)
class Loader:
    """Loads pages at the time `now_ms`, so that the age of a data set does not matter."""

    store: Store
    tenant: str
    now_ms: int

    async def list_pages(self) -> dict[str, list[str]]:
        """Return the URLs of each page, with names and ids from the store."""
        async with await self._start_service() as client:

            async def values(path: str, items: str, field: str) -> list[str]:
                response = await client.get(f"/api/v1/{path}?from=now-1h")
                return sorted(item[field] for item in response.raise_for_status().json()[items])

            pages = page_requests(
                services=await values("services", "services", "service"),
                trace_id=min(await values("traces", "traces", "trace_id")),
                database=min(await values("databases", "databases", "name")),
                queue=min(await values("queues", "queues", "name")),
                error_ids=await values("errors", "groups", "id"),
            )
            # Version 0.5.0 refuses this parameter, which only shortens the steps of sparklines.
            return {title: [url.replace("&steps=data", "") for url in urls] for title, urls in pages.items()}

    async def load(self, urls: list[str]) -> dict[str, Any]:
        """Measure requests to a new service. They run in turn, so that the number of statements is repeatable."""
        async with await self._start_service() as client:
            clear_caches(self.store)
            earlier_statements = self._count_statements() + 1  # counting is a statement too
            start = time.process_time()
            responses = {url: await client.get(url) for url in urls}
            return {
                "cpu_ms": (time.process_time() - start) * 1000,
                "statements": self._count_statements() - earlier_statements,
                "answers": {url: response.raise_for_status().json() for url, response in responses.items()},
            }

    def _count_statements(self) -> int:
        return int(self.store.rows(_STATEMENTS)[0]["value"])

    async def _start_service(self) -> AsyncClient:
        monitors = Monitors(self.store, QueryConfig(), None, is_only_process=True, clock=lambda: self.now_ms)
        await monitors.catalogue.refresh()
        # The endpoint for the health of a service has a clock of its own.
        health = bind(health_api.ENDPOINTS, health_api.HealthApi(monitors.agreement, lambda: self.now_ms))
        app = create_app(
            self.store,
            registry=CollectorRegistry(),
            more_endpoints=[*monitors.endpoints(lambda: None), *health],
            clock=lambda: self.now_ms * MILLISECOND_NS,
        )
        headers = {"X-Scope-OrgID": self.tenant}
        return AsyncClient(transport=ASGITransport(app=app), base_url="http://spanhouse", headers=headers)


async def _serve(directory: Path, tenant: str) -> None:
    store, _ = open_timed_store(directory)
    try:
        migrate(store)
        store.command("SYSTEM STOP MERGES")  # their CPU time would count
        (newest,) = store.rows(_NEWEST_SPAN, {"tenant": tenant})
        loader = Loader(store, tenant, newest["time"])
        pages = await loader.list_pages()
        print(json.dumps(list(pages)), flush=True)
        for title in sys.stdin:
            print(json.dumps(await loader.load(pages[title.strip()])), flush=True)
    finally:
        store.close()


if __name__ == "__main__":
    tune_allocator()  # as the server does
    freeze_imports()
    anyio.run(_serve, Path(sys.argv[1]), sys.argv[2])
