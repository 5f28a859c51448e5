"""Measure queries of the HTTP API, and the rollup of the service map, over generated data.

The data set contains an hour of spans (10 million, 60 services) and 30 days of rollups (500 edges). Each query is sent
to the query service in this process: once with empty caches, then for some rounds. Afterwards, a minute of 150,000
spans arrives; the map is queried with this live minute, and the minute is rolled up. Searches and traces are also
measured under load, and traces of up to 100,000 spans are read.

    python -m benchmarks.bench_queries --data-dir DIRECTORY            # generates data in 10 minutes, or reuses it
    python -m benchmarks.bench_queries --data-dir DIRECTORY --hours 10 # the same hour among 100 million spans
    python -m benchmarks.bench_queries --spans 1000000 --days 3        # small data set in a temporary directory
    python -m benchmarks.bench_queries --data-dir DIRECTORY --profile  # with the duration of each SQL statement

With --hours, the other hours are copies of the first. A second run on the same directory reuses its data.
"planning" in the profile is the duration of a statement for a tenant without data. Exit status 1: a map contains a
wrong number of calls, or a search finds nothing. Missed goals are no failure.
"""

from __future__ import annotations

import argparse
import os
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import anyio
from spanhouse_server.process_tuning import tune_allocator
from spanhouse_storage import Store

from benchmarks.processes import data_directory
from benchmarks.queries.client import Parameters, Query, QueryClient, format_outcome
from benchmarks.queries.dataset import HISTORY, HOUR_MINUTES, MESH, Dataset, create_rollup, prepare_dataset
from benchmarks.queries.generated_data import CALLS_PER_TRACE, MINUTE, SERVICES, SPANS_PER_TRACE, select_trace_ids
from benchmarks.queries.large_traces import measure_large_traces
from benchmarks.queries.timed_store import Statement, TimedPool, open_timed_store, wait_for_merges
from benchmarks.queries.under_load import describe_loads, measure_under_load
from benchmarks.reporting import environment, log_progress, markdown_table, write_result

_PACKAGES = ("spanhouse", "chdb", "clickhouse-connect", "starlette", "pydantic")
_MAP = "/api/v1/service-map"
_TOPOLOGY = "/api/v1/topology"
_UNDER_LOAD = ("trace by id", "search, 1 hour")
_LIVE_SPANS = 150_000
_LIVE_TRACES = _LIVE_SPANS // SPANS_PER_TRACE
_NEW_TRACES = 1000 // SPANS_PER_TRACE
_ROLLUPS = 5
_ROLLUP_GOAL_MS = 150
# Generating the data takes a while, so the rollup may have passed the last minute. This moves it back.
_RESET_PROGRESS = """
INSERT INTO edge_progress (watermark, settled, version)
SELECT watermark, toDateTime({end:Int64}, 'UTC'), version + 1 FROM edge_progress ORDER BY version DESC LIMIT 1
"""


def main() -> None:
    options = _parse_options()
    tune_allocator()  # as the server does
    with data_directory(options.data_dir) as directory:
        result = anyio.run(_run, options, directory)
    print(_format_report(result))
    if options.save:
        write_result(options.save, result)
    if any(row["wrong"] for row in result["queries"]):
        raise SystemExit(1)


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--spans", type=int, default=10_000_000, help="spans in the hour, 1 to 100 million")
    parser.add_argument("--hours", type=int, default=1, help="hours with so many spans; the last one is queried")
    parser.add_argument(
        "--services",
        type=int,
        default=SERVICES,
        choices=range(15, 1001, 5),
        metavar="SERVICES",
        help="services in the hour, a multiple of 5",
    )
    parser.add_argument("--days", type=int, default=30, help="days of rollups")
    parser.add_argument("--edges", type=int, default=500, help="edges of the rollups, at most 3000")
    parser.add_argument("--rounds", type=int, default=30, help="rounds for each query")
    parser.add_argument("--data-dir", type=Path, help="keep the data (6 GB) in this directory")
    parser.add_argument("--profile", action="store_true", help="show the SQL statements of each query")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    return parser.parse_args()


async def _run(options: argparse.Namespace, directory: Path) -> dict[str, Any]:
    store, pool = open_timed_store(directory / "engine")
    try:
        dataset = await prepare_dataset(
            store,
            pool,
            directory,
            spans=options.spans,
            days=options.days,
            edges=options.edges,
            services=options.services,
        )
        dataset.add_earlier_hours(store, options.hours, directory)
        load_before = os.getloadavg()[0]
        client = QueryClient(store, pool)
        queries = [*_create_overview_queries(dataset), *_create_trace_queries(store, dataset)]
        queries += _create_explanations(dataset)
        rows = [await _measure(client, query, options.rounds) for query in queries]
        log_progress("queries under load")
        idle_rows = [(query, row) for query, row in zip(queries, rows, strict=True) if query.name in _UNDER_LOAD]
        rows_under_load, loads = await measure_under_load(store, client, idle_rows, options.rounds)
        log_progress("large traces")
        large_traces = await measure_large_traces(store)
        dataset.add_live_traces(store, _LIVE_TRACES)
        store.command(_RESET_PROGRESS, {"end": dataset.mesh_end})
        wait_for_merges(store)
        rows[1:1] = [await _measure(client, query, options.rounds) for query in _create_live_queries(store, dataset)]
        rollup = await _measure_rollup(store, pool, dataset, directory)
        await client.close()
    finally:
        store.close()
    return {
        **environment(_PACKAGES),
        "load_average": [round(load_before, 1), round(os.getloadavg()[0], 1)],
        "options": {name: getattr(options, name) for name in ("spans", "services", "days", "edges", "rounds")}
        | {"hours": dataset.hours},
        "queries": rows + rows_under_load,
        "loads": loads,
        "large_traces": large_traces,
        "rollup": rollup,
        "tiers": dataset.tier_costs,
        "profile": options.profile,
    }


async def _measure(client: QueryClient, query: Query, rounds: int) -> dict[str, Any]:
    log_progress(query.name)
    return await client.measure(query, rounds)


def _create_overview_queries(dataset: Dataset) -> list[Query]:
    hour = _window(dataset.mesh_end - HOUR_MINUTES * MINUTE, dataset.mesh_end)
    five_minutes = _window(dataset.mesh_end - 5 * MINUTE, dataset.mesh_end)
    history = _window(dataset.history_end - dataset.days * 86_400, dataset.history_end)
    history_hour = _window(dataset.history_end - HOUR_MINUTES * MINUTE, dataset.history_end)
    days, edges = f"{dataset.days} days", f"{dataset.edges} edges"
    edge = ["/api/v1/edges/service-07/service-08"]
    mesh, rollups = partial(Query, tenant=MESH), partial(Query, tenant=HISTORY)
    mesh_map = partial(
        mesh, paths=[_MAP], parameters=hour, goal=100, check=_expect_calls(dataset.mesh_calls(HOUR_MINUTES))
    )
    history_map = partial(
        rollups, paths=[_MAP], parameters=history, goal=300, check=_expect_calls(dataset.history_calls())
    )
    return [
        mesh_map(name="map, 1 hour"),
        mesh_map(name="map, 1 hour, uncached", is_uncached=True),
        history_map(
            name=f"map, 1 hour, {edges}",
            parameters=history_hour,
            goal=100,
            check=_expect_calls(dataset.history_calls(HOUR_MINUTES)),
        ),
        history_map(name=f"map, {days}, {edges}"),
        history_map(name=f"map, {days}, {edges}, uncached", is_uncached=True),
        mesh(
            name="map by namespace, 5 minutes",
            paths=[_MAP],
            parameters={**five_minutes, "group_by": "service.namespace"},
            check=_expect_calls(dataset.mesh_calls(5)),
        ),
        mesh(name="topology, 5 minutes", paths=[_TOPOLOGY], parameters=five_minutes),
        mesh(name="topology, 5 minutes, uncached", paths=[_TOPOLOGY], parameters=five_minutes, is_uncached=True),
        mesh(name="topology, 1 hour", paths=[_TOPOLOGY], parameters=hour),
        mesh(name="topology, 1 hour, uncached", paths=[_TOPOLOGY], parameters=hour, is_uncached=True),
        rollups(name="edge, 1 hour", paths=edge, parameters=history_hour, goal=50),
        rollups(name=f"edge, {days}", paths=edge, parameters=history, goal=50),
        mesh(name="services, 1 hour", paths=["/api/v1/services"], parameters=hour),
        rollups(name=f"services, {days}", paths=["/api/v1/services"], parameters=history),
        mesh(name="latency, 1 hour", paths=["/api/v1/latency"], parameters={**hour, "service": "backend-07"}, goal=50),
        rollups(
            name=f"latency, {days}", paths=["/api/v1/latency"], parameters={**history, "service": "service-07"}, goal=50
        ),
    ]


def _create_explanations(dataset: Dataset) -> list[Query]:
    def explain(name: str, tenant: str, start: int, change: int, end: int) -> Query:
        parameters = {**_window(change, end), "baseline_from": start, "baseline_to": change}
        return Query(
            name=f"explain, {name}", tenant=tenant, paths=["/api/v1/explain"], parameters=parameters, goal=3000
        )

    end, history_end, history = dataset.mesh_end, dataset.history_end, dataset.days * 86_400
    return [
        explain("15 minutes", MESH, end - HOUR_MINUTES * MINUTE, end - 15 * MINUTE, end),
        explain("rollups", HISTORY, history_end - history, history_end - history // 2, history_end),
    ]


def _create_trace_queries(store: Store, dataset: Dataset) -> list[Query]:
    hour = _window(dataset.mesh_end - HOUR_MINUTES * MINUTE, dataset.mesh_end)
    traces = [f"/api/v1/traces/{trace_id}" for trace_id in select_trace_ids(store, sum(dataset.mesh_traces), 200)]
    search = {"service": "backend-07", "q": "duration > 40ms and http.response.status_code >= 500"}
    # The same condition in three APIs. Jaeger's times are microseconds.
    slow_errors = {"service": "backend-07", "status": "error", "q": "duration >= 4ms"}
    traceql = '{resource.service.name = "backend-07" && duration >= 4ms && status = error}'
    jaeger: Parameters = {"service": "backend-07", "minDuration": "4ms", "tags": '{"error":"true"}', "limit": 20}
    jaeger = {**jaeger, "start": f"{hour['from']}000000", "end": f"{hour['to']}000000"}
    mesh = partial(Query, tenant=MESH)
    complete_traces = partial(mesh, paths=["/api/traces"], parameters=jaeger, goal=50, check=_expect_traces("data"))
    return [
        mesh(name="trace by id", paths=traces, goal=20, statistic="p99"),
        mesh(name="search, 1 hour", paths=["/api/v1/traces"], parameters={**hour, **search}, goal=150),
        complete_traces(name="newest 20 complete traces, Jaeger"),
        complete_traces(name="newest 20 complete traces, Jaeger, uncached", is_uncached=True),
        mesh(
            name="newest 20 summaries",
            paths=["/api/v1/traces"],
            parameters={**hour, **slow_errors},
            check=_expect_traces("traces"),
        ),
        mesh(
            name="newest 20 summaries, Tempo",
            paths=["/tempo/api/search"],
            parameters={"start": hour["from"], "end": hour["to"], "q": traceql, "limit": 20},
            check=_expect_traces("traces"),
        ),
    ]


def _create_live_queries(store: Store, dataset: Dataset) -> list[Query]:
    """Return map queries for an hour whose last minute is not rolled up yet."""
    hour = _window(dataset.mesh_end - (HOUR_MINUTES - 1) * MINUTE, dataset.mesh_end + MINUTE)
    name = "map, 1 hour, with a live minute"

    def create_query(name: str, live_traces: int, **options: Any) -> Query:
        check = _expect_calls(dataset.mesh_calls(HOUR_MINUTES - 1) + live_traces * CALLS_PER_TRACE)
        return Query(name=name, tenant=MESH, paths=[_MAP], parameters=hour, goal=100, check=check, **options)

    add_spans = partial(dataset.add_live_traces, store, _NEW_TRACES)
    return [
        create_query(name, _LIVE_TRACES),
        create_query(f"{name}, uncached", _LIVE_TRACES, is_uncached=True),
        create_query(f"{name} and 1,000 new spans", _LIVE_TRACES + _NEW_TRACES, prepare=add_spans),
    ]


def _window(start: int, end: int) -> Parameters:
    return {"from": start, "to": end}


def _expect_calls(expected: int) -> Callable[[Any], str]:
    def check(service_map: Any) -> str:
        calls = sum(edge["calls"] for edge in service_map["edges"])
        return "" if calls == expected else f"{calls} calls instead of {expected}"

    return check


def _expect_traces(member: str) -> Callable[[Any], str]:
    """Return a check that a search finds traces. A small data set has fewer than 20 matches."""
    return lambda answer: "" if answer[member] else "no traces"


async def _measure_rollup(store: Store, pool: TimedPool, dataset: Dataset, directory: Path) -> dict[str, Any]:
    """Roll up the live minute and some more of the same size, and return the median cost of a minute."""
    log_progress("rolling up minutes")
    rollup = create_rollup(store, dataset.mesh_end + _ROLLUPS * MINUTE)
    minutes, step_ms = [], []
    for number in range(_ROLLUPS):
        if number:
            dataset.add_live_traces(store, _LIVE_TRACES)
            wait_for_merges(store)
        pool.statements.clear()
        await rollup.step()
        dataset.end_live_minute()
        dataset.save(directory)
        minutes.append(_combine_edge_statements(pool.statements))
        step_ms.append(sum(statement.wall_ms for statement in pool.statements))
    return {
        "spans": _LIVE_SPANS,
        "minutes": len(minutes),
        "cpu_ms": round(median(minute.cpu_ms for minute in minutes), 1),
        "wall_ms": round(median(minute.wall_ms for minute in minutes), 1),
        "step_wall_ms": round(median(step_ms), 1),
        "goal_cpu_ms": _ROLLUP_GOAL_MS,
    }


def _combine_edge_statements(statements: Sequence[Statement]) -> Statement:
    """Combine the statements of a step, up to the one that stores the edges, into a single one."""
    last = next(statement for statement in statements if statement.target == "service_edges_1m")
    return Statement(last.sql, statements[0].start, last.end)


def _format_report(result: dict[str, Any]) -> str:
    rollup, tiers = result["rollup"], result["tiers"]
    parts = [
        f"{result['machine']}; chDB {result['versions']['chdb']}; load {result['load_average']}; {result['date']}\n",
        _format_queries(result["queries"]),
        *describe_loads(result["loads"]),
        "",
        markdown_table(
            ("spans of a trace", "format", "MB", "first byte ms", "all s", "additional memory MB"),
            [
                (f"{row['spans']:,}", row["form"], row["mb"], row["first_ms"], row["seconds"], row["more_memory_mb"])
                for row in result["large_traces"]
            ],
        ),
        f"rollup of a minute with {rollup['spans']:,} spans: {rollup['cpu_ms']} ms of CPU time (goal "
        f"{rollup['goal_cpu_ms']}), {rollup['wall_ms']} ms; the whole step {rollup['step_wall_ms']} ms",
        f"rollup of an hour: {tiers['cpu_ms_of_hour']} ms of CPU time; of a day: {tiers['cpu_ms_of_day']} ms; of all "
        f"{result['options']['days']} days: {tiers['cpu_s']} s",
    ]
    if result["profile"]:
        parts += [line for row in result["queries"] for line in _format_statements(row)]
    return "\n".join(parts)


def _format_queries(queries: Sequence[dict[str, Any]]) -> str:
    columns = ("first_ms", "median_ms", "p99_ms", "cpu_ms", "rows_read", "rss_mb")
    rows = []
    for row in queries:
        goal = "" if row["goal_ms"] is None else f"{row['goal_ms']:g}{' (p99)' if row['judged'] == 'p99' else ''}"
        rows.append((row["name"], *(row[column] for column in columns), goal, format_outcome(row)))
    header = ("query", "first ms", "median ms", "p99 ms", "CPU ms", "rows read", "peak MB", "goal ms", "met")
    return markdown_table(header, rows)


def _format_statements(row: dict[str, Any]) -> list[str]:
    lines = ["", f"{row['name']} ({row['median_ms']} ms)"]
    for statement in row["statements"]:
        planning = "" if statement["planning_ms"] is None else f", planning {statement['planning_ms']}"
        lines.append(f"  {statement['times']:g} x {statement['median_ms']} ms{planning}: {statement['tables']}")
    return lines


if __name__ == "__main__":
    main()
