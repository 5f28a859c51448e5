"""Endpoints for all databases with their callers, and for one database over time."""

from collections.abc import Mapping
from typing import Literal

from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_calls import EdgeTable
from spanhouse_runtime.concurrently import run_both

from spanhouse_query.databases.calls import no_calls, read_calls
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import NO_LATENCY, Place, build_latencies, round_all
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.peer_calls import (
    CallTotals,
    PeerListParameters,
    PeerParameters,
    Timeline,
    build_meta,
    build_totals,
    group_by_name,
)
from spanhouse_query.service_map.samples import measure_callees
from spanhouse_query.services.judgement import SampleSource, read_judgements, usual_period
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Failure, Judgement, Sample, Slowdown

type State = Literal["failing", "slower", "ok"]


class DatabaseCalls(CallTotals):
    """Calls to a database, as the callers measured them."""

    latency_ns: Latency
    total_ns: int = Field(description="Sum of the durations.")


class Caller(DatabaseCalls):
    """A service that calls a database."""

    service: str


class Database(DatabaseCalls):
    """A database on the service map."""

    name: str
    state: State = Field(description="As on the service map. A slowdown counts more than usual errors.")
    failure: Failure | None
    slowdown: Slowdown | None
    previous_latency_ns: Latency = Field(description="Latency in the period of the same length before the range.")
    callers: list[Caller] = Field(description="Sorted by calls.")


class DatabasesAnswer(BaseModel):
    """Databases, sorted by state and then by total time. Those with only their usual errors follow the slower ones."""

    databases: list[Database]
    meta: Meta


class DatabasePoint(BaseModel):
    """The calls in one step."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    calls: int
    errors: int
    latency_ns: Latency


class DatabaseAnswer(BaseModel):
    """One database, in total and for each step."""

    database: Database
    points: list[DatabasePoint]
    step_ns: int
    meta: Meta


async def list_databases(context: RequestContext, parameters: PeerListParameters) -> DatabasesAnswer:
    """Return the databases that were called in the range, which is extended to whole minutes."""
    window = align_window(parameters.range, context.reader.now, context.settings.retention)
    edges, databases = await _read_databases(context, window)
    databases.sort(key=lambda database: (*_rank(database), -database.total_ns, database.name))
    return DatabasesAnswer(databases=databases, meta=await build_meta(context, edges))


async def get_database(context: RequestContext, parameters: PeerParameters) -> DatabaseAnswer:
    """Return the calls to a database over time. The range is extended to whole steps."""
    timeline = Timeline.of(context, parameters.range, parameters.step)
    edges, databases = await _read_databases(context, timeline.window, parameters.name, timeline.step)
    if not databases:
        raise no_calls(parameters.name)
    points = await to_thread.run_sync(_build_points, edges.table, timeline)
    del points[timeline.count_steps(edges.covered_range.end) :]
    return DatabaseAnswer(
        database=databases[0], points=points, step_ns=timeline.step, meta=await build_meta(context, edges)
    )


async def _read_databases(
    context: RequestContext, window: TimeRange, name: str | None = None, step: int | None = None
) -> tuple[MapEdges, list[Database]]:
    now, node_names = context.reader.now, await context.reader.fetch_node_names()
    before = align_window(TimeRange(2 * window.start - window.end, window.start), now, context.settings.retention)
    (edges, _), (previous, _) = await run_both(
        read_calls(context, window, node_names, name, step), read_calls(context, before, node_names, name)
    )

    async def read(period: TimeRange) -> dict[Place, Sample]:
        return measure_callees((await read_calls(context, period, node_names, name)).edges.table)

    source = SampleSource(context, ("databases", name), read)
    usual = await source.read_past(align_window(usual_period(context, window), now))
    judgements = await read_judgements(source, window, measure_callees(edges.table), usual)
    return edges, await to_thread.run_sync(_build_databases, edges, previous.table.merge("server"), judgements, now)


def _build_databases(
    edges: MapEdges, previous: EdgeTable, judgements: Mapping[Place, Judgement], now: int
) -> list[Database]:
    def summarize(table: EdgeTable) -> list[DatabaseCalls]:
        sketches = table.latencies["client_ns"]
        columns = build_totals(table, edges.covered_range, now), build_latencies(sketches), sketches.sums().tolist()
        return [
            DatabaseCalls(**totals, latency_ns=latency, total_ns=round(total))
            for totals, latency, total in zip(*columns, strict=True)
        ]

    by_caller = edges.table.merge("server", "client")
    callers = [
        Caller(service=edge.client, **dict(calls))
        for edge, calls in zip(by_caller.edges(), summarize(by_caller), strict=True)
    ]
    rows = group_by_name(by_caller, by_caller.server)
    previous_latencies = dict(
        zip((edge.server for edge in previous.edges()), build_latencies(previous.latencies["client_ns"]), strict=True)
    )
    totals = by_caller.merge("server")
    return [
        Database(
            name=edge.server,
            state=_state(judgement),
            **judgement._asdict(),
            previous_latency_ns=previous_latencies.get(edge.server, NO_LATENCY),
            callers=sorted((callers[row] for row in rows[edge.server]), key=lambda c: (-c.calls, c.service)),
            **dict(calls),
        )
        for edge, calls in zip(totals.edges(), summarize(totals), strict=True)
        for judgement in [judgements[Place(edge.server, edge.server_type)]]
    ]


def _state(judgement: Judgement) -> State:
    if judgement.slowdown and not judgement.has_new_errors:
        return "slower"
    return "failing" if judgement.failure else "ok"


def _rank(database: Database) -> tuple[bool, bool, bool, float]:
    has_new_errors = Judgement(database.failure).has_new_errors
    errors = database.errors if database.state == "failing" else 0
    return not has_new_errors, database.state != "slower", database.state == "ok", -errors


def _build_points(edges: EdgeTable, timeline: Timeline) -> list[DatabasePoint]:
    steps = timeline.number_steps(edges)
    counts = (round_all(timeline.sums(steps, name)) for name in ("calls", "errors"))
    rows = zip(timeline.starts, *counts, build_latencies(timeline.sketches(steps, "client_ns")), strict=True)
    return [
        DatabasePoint(t=str(start), calls=calls, errors=errors, latency_ns=latency)
        for start, calls, errors, latency in rows
    ]
