"""Send queries to the HTTP API in this process, and measure them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any, Literal, NamedTuple

import numpy as np
from httpx2 import ASGITransport, AsyncClient, Response
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from spanhouse_storage import Store

from benchmarks.queries.timed_store import Instant, Statement, TimedPool, clear_caches

Parameters = Mapping[str, str | int]


@dataclass(frozen=True, slots=True, kw_only=True)
class Query:
    """A request to the HTTP API.

    paths: used in turn. goal: limit in milliseconds for the `statistic`. is_uncached: use a new service without
    cached responses each time. check: returns an error message for a wrong response, otherwise an empty string.
    prepare: runs before each request, and is not measured.
    """

    name: str
    tenant: str
    paths: Sequence[str]
    parameters: Parameters = field(default_factory=dict)
    goal: float | None = None
    statistic: Literal["median", "p99"] = "median"
    is_uncached: bool = False
    check: Callable[[Any], str] = lambda _: ""
    prepare: Callable[[], None] = lambda: None


class TimedResponse(NamedTuple):
    wall_ms: float
    cpu_ms: float
    response: Response


class QueryClient:
    """Measures queries one at a time."""

    def __init__(self, store: Store, pool: TimedPool) -> None:
        self._store = store
        self._pool = pool
        self._client = self._create_client()

    async def measure(self, query: Query, rounds: int) -> dict[str, Any]:
        """Send a query once with empty caches, then for a number of rounds and at least once for each path.

        Returns the row of the result document.
        """
        clear_caches(self._store)
        reset_peak_memory()
        first = await self._send(query, query.tenant, 0)
        self._pool.statements.clear()
        responses = [await self._send(query, query.tenant, number) for number in range(max(rounds, len(query.paths)))]
        statements = list(self._pool.statements)
        wall_ms = [response.wall_ms for response in responses]
        statistics = {"median": round(median(wall_ms), 1), "p99": round(float(np.percentile(wall_ms, 99)), 1)}
        status, body = first.response.status_code, first.response.json()
        return {
            "name": query.name,
            "first_ms": round(first.wall_ms, 1),
            "median_ms": statistics["median"],
            "p99_ms": statistics["p99"],
            "cpu_ms": round(median(response.cpu_ms for response in responses), 1),
            "rows_read": body.get("meta", {}).get("rows_read", 0),
            "rss_mb": read_memory_mb("VmHWM"),
            "goal_ms": query.goal,
            "judged": query.statistic,
            "wrong": query.check(body) if status == 200 else f"status {status}",
            "statements": _summarize(statements, await self._measure_planning(query), len(responses)),
            "met": None if query.goal is None else statistics[query.statistic] <= query.goal,
        }

    async def get(self, path: str, parameters: Parameters, tenant: str) -> TimedResponse:
        return await _get(self._client, path, parameters, tenant)

    async def restart(self) -> None:
        """Continue with a new service, which has no cached traces."""
        await self.close()
        self._client = self._create_client()

    async def close(self) -> None:
        await self._client.aclose()

    def _create_client(self) -> AsyncClient:
        app = create_app(self._store, registry=CollectorRegistry())
        return AsyncClient(transport=ASGITransport(app=app), base_url="http://spanhouse", timeout=60)

    async def _send(self, query: Query, tenant: str, number: int) -> TimedResponse:
        query.prepare()
        client = self._create_client() if query.is_uncached else self._client
        return await _get(client, query.paths[number % len(query.paths)], query.parameters, tenant)

    async def _measure_planning(self, query: Query, rounds: int = 5) -> dict[str, float]:
        """Return milliseconds for parsing and planning by statement, measured with a tenant that has no data."""
        self._pool.statements.clear()
        for _ in range(rounds):
            await self._send(query, "nobody", 0)
        return {sql: median(times) for sql, times in _group_by_sql(self._pool.statements).items()}


async def _get(client: AsyncClient, path: str, parameters: Parameters, tenant: str) -> TimedResponse:
    start = Instant.now()
    response = await client.get(path, params=parameters, headers={"X-Scope-OrgID": tenant})
    end = Instant.now()
    return TimedResponse((end.wall - start.wall) * 1000, (end.cpu - start.cpu) * 1000, response)


def _group_by_sql(statements: Sequence[Statement]) -> dict[str, list[float]]:
    wall_ms: dict[str, list[float]] = {}
    for statement in statements:
        wall_ms.setdefault(statement.sql, []).append(statement.wall_ms)
    return wall_ms


def _summarize(
    statements: Sequence[Statement], planning_ms: Mapping[str, float], responses: int
) -> list[dict[str, Any]]:
    """Return a row for each distinct statement. times: how often it runs for one response."""
    tables = {statement.sql: statement.tables for statement in statements}
    return [
        {
            "tables": tables[sql],
            "times": round(len(wall_ms) / responses, 1),
            "median_ms": round(median(wall_ms), 1),
            "planning_ms": round(planning_ms[sql], 1) if sql in planning_ms else None,
        }
        for sql, wall_ms in _group_by_sql(statements).items()
    ]


def format_outcome(row: Mapping[str, Any]) -> str:
    """Return the error of a measured query, or whether it met its goal."""
    return str(row["wrong"]) or {True: "yes", False: "**no**", None: ""}[row["met"]]


def reset_peak_memory() -> None:
    """Reset the peak memory of this process, if the system supports it."""
    path = Path("/proc/self/clear_refs")
    if path.exists():
        path.write_text("5", "ascii")


def read_memory_mb(field: str) -> int:
    """Return the current (VmRSS) or the peak (VmHWM) resident memory of this process."""
    status = Path("/proc/self/status").read_text("utf-8")
    return next(int(line.split()[1]) // 1024 for line in status.splitlines() if line.startswith(field))
