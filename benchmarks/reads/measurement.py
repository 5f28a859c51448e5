"""Time requests to a whole server in this process, whose clock stands at the end of the data."""

from __future__ import annotations

import asyncio
import json
import resource
import sys
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import anyio
from httpx2 import AsyncClient
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_server import process_tuning
from spanhouse_server.configuration.loading import load
from spanhouse_server.server import UP, Server
from spanhouse_server.shutdown import Shutdown

from benchmarks.reads.requests import Case

_EVENTS = """
SELECT sumIf(value, event = 'SelectQuery') AS statements, sumIf(value, event = 'SelectedRows') AS rows
FROM system.events
"""
_TIMEOUT = 60


@dataclass(frozen=True)
class Cost:
    """The work for a case. cpu_ms: of the server with its engine, and of the client."""

    cpu_ms: float
    statements: int
    rows: int
    status: int
    answer: bytes


class ReadingServer(Server):
    """A server whose requests all have the time `now`. It has no collector, whose jobs would add to their cost."""

    now: int
    operations: Operations

    async def _start_collector(self) -> None:
        pass

    def _create_operations(self) -> Operations:
        self.operations = super()._create_operations()
        self.operations.clock = lambda: self.now
        return self.operations


@dataclass(frozen=True)
class Timer:
    directory: Path
    operations: Operations
    client: AsyncClient

    async def get(self, url: str) -> Any:
        return (await self.client.get(url)).raise_for_status().json()

    def clear_cache(self) -> None:
        self.operations.cache = QueryCache()

    async def measure(self, case: Case) -> Cost:
        statements, rows = self._count_work()
        start = _cpu_seconds()
        status, answer = await (self._run_command(case.command) if case.command else self._send(case))
        cpu_ms = (_cpu_seconds() - start) * 1000
        all_statements, all_rows = self._count_work()
        return Cost(cpu_ms, all_statements - statements - 1, all_rows - rows, status, answer)

    async def _send(self, case: Case) -> tuple[int, bytes]:
        method = "POST" if case.body else "GET"
        responses = [await self.client.request(method, url, content=case.body) for url in case.urls]
        return max(response.status_code for response in responses), b"\n".join(r.content for r in responses)

    async def _run_command(self, command: str) -> tuple[int, bytes]:
        arguments = [sys.executable, "-m", "spanhouse_cli", *command.split(), f"--data-dir={self.directory}"]
        process = await anyio.run_process(arguments, check=False)
        return process.returncode, process.stdout + process.stderr

    def _count_work(self) -> tuple[int, int]:
        (row,) = self.operations.store.rows(_EVENTS)
        return row["statements"], row["rows"]


@asynccontextmanager
async def open_timer(directory: Path, now: int) -> AsyncIterator[Timer]:
    """Run `spanhouse up` without the work that it does for itself, which would count for whichever case runs."""
    (alerting_file := directory / "alerting.yaml").write_text("builtin_rules: false", "utf-8")
    flags = {"data_dir": str(directory), "alerting_file": str(alerting_file), "query_timeout": f"{_TIMEOUT}s"}
    flags |= dict.fromkeys(("otlp_grpc", "otlp_http", "http"), "127.0.0.1:0")
    flags |= dict.fromkeys(("self_tracing", "self_metrics", "local_agent"), "false")
    process_tuning.tune_allocator()
    process_tuning.freeze_imports()
    shutdown = Shutdown(_TIMEOUT)
    async with AsyncExitStack() as stack:
        server = ReadingServer(UP, load(flags, environment={}).settings, shutdown, stack)
        server.now = now
        task = asyncio.create_task(server.run())
        while not (directory / "spanhouse.json").exists() or not hasattr(server, "operations"):
            if task.done():
                await task
            await asyncio.sleep(0.1)
        address = json.loads((directory / "spanhouse.json").read_text("utf-8"))["http"]
        token = (directory / "owner.token").read_text("utf-8").strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        try:
            async with AsyncClient(
                base_url=f"http://{address}", headers=headers, timeout=None, trust_env=False
            ) as client:
                yield Timer(directory, server.operations, client)
        finally:
            shutdown.request("end of the benchmark")
            await task


def _cpu_seconds() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime
