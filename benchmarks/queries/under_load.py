"""Repeat queries while spans are inserted, and while an expensive query runs. They may take three times as long."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import replace
from functools import partial
from string import ascii_lowercase
from typing import Any

import anyio
from anyio import to_thread
from spanhouse_storage import Store

from benchmarks.queries.client import Query, QueryClient
from benchmarks.queries.generated_data import MINUTE, SPANS_PER_TRACE, TRACES_PER_SEGMENT, add_mesh_minute
from benchmarks.queries.timed_store import wait_for_merges

_ALLOWED_SLOWDOWN = 3
_TENANT = "arriving"
_DAY = 86_400
_YEAR = 365 * _DAY
_FIELDS = ("operation", "http.route", "url.path", "user_agent.original")
Row = dict[str, Any]


async def measure_under_load(
    store: Store, client: QueryClient, queries: Sequence[tuple[Query, Row]], rounds: int
) -> tuple[list[Row], dict[str, Any]]:
    """Return the measurements under both loads, and a description of the loads.

    queries: with their measurements without load, from which the goals are derived.
    """
    totals: dict[str, Any] = {"spans": 0, "seconds": 0.0}
    responses: list[dict[str, Any]] = []
    rows = await _repeat(client, queries, rounds, _insert_spans(store, totals), "while spans arrive")
    wait_for_merges(store)
    expensive_query = _send_expensive_queries(client, queries[0][0].tenant, responses)
    rows += await _repeat(client, queries, rounds, expensive_query, "beside an expensive query")
    return rows, {"arrived": totals, "hostile": responses}


def describe_loads(loads: dict[str, Any]) -> list[str]:
    totals = loads["arrived"]
    responses = {f"{row['status']} after {row['seconds']} s: {row['detail']}" for row in loads["hostile"]}
    return [
        f"{totals['spans']:,} spans arrived in {totals['seconds']} s",
        *(f"expensive query: {response}" for response in sorted(responses)),
    ]


async def _repeat(
    client: QueryClient,
    queries: Sequence[tuple[Query, Row]],
    rounds: int,
    load: AbstractAsyncContextManager[None],
    condition: str,
) -> list[Row]:
    rows = []
    await client.restart()
    async with load:
        for query, idle in queries:
            goal = round(_ALLOWED_SLOWDOWN * idle[f"{query.statistic}_ms"], 1)
            rows.append(await client.measure(replace(query, name=f"{query.name}, {condition}", goal=goal), rounds))
    return rows


@asynccontextmanager
async def _insert_spans(store: Store, totals: dict[str, Any]) -> AsyncIterator[None]:
    """Insert spans of another tenant at half of the maximum rate: each insert is followed by an equal pause.

    The spans start tomorrow, so that no rollup reads them.
    """

    async def insert_repeatedly() -> None:
        while True:
            minute, start = int(time.time()) // MINUTE * MINUTE + _DAY, time.perf_counter()
            offset = totals["spans"] // SPANS_PER_TRACE
            add = partial(add_mesh_minute, store, _TENANT, minute, offset=offset, traces=TRACES_PER_SEGMENT)
            await to_thread.run_sync(add)
            seconds = time.perf_counter() - start
            totals["spans"] += TRACES_PER_SEGMENT * SPANS_PER_TRACE
            totals["seconds"] = round(totals["seconds"] + 2 * seconds, 1)
            await anyio.sleep(seconds)

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(insert_repeatedly)
        yield
        tasks.cancel_scope.cancel()


@asynccontextmanager
async def _send_expensive_queries(
    client: QueryClient, tenant: str, responses: list[dict[str, Any]]
) -> AsyncIterator[None]:
    """Search a year for many regular expressions, in an order that requires reading all spans."""
    patterns = " or ".join(f'{name} =~ "(x+x+)+{letter}$"' for name in _FIELDS for letter in ascii_lowercase)
    now = int(time.time())
    parameters: dict[str, str | int] = {"from": now - _YEAR, "to": now, "sort": "duration", "q": f"not ({patterns})"}

    async def search_repeatedly() -> None:
        while True:
            wall_ms, _, response = await client.get("/api/v1/traces", parameters, tenant)
            detail = response.json().get("detail", "")
            responses.append({"status": response.status_code, "seconds": round(wall_ms / 1000, 1), "detail": detail})

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(search_repeatedly)
        await anyio.sleep(0.5)  # the search starts with cheap statements
        yield
        tasks.cancel_scope.cancel()
