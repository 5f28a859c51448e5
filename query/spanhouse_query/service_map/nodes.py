"""Queries for the nodes of the service map, and for the requests that each node received."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from functools import partial

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.calls import CONNECTIONS
from spanhouse_calls.edges import NO_EDGES
from spanhouse_calls.exemplars import Exemplars
from spanhouse_calls.spans import NODE_TYPES, SERVICE
from spanhouse_runtime.concurrently import run_all
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import NO_LATENCY, Place, build_latencies
from spanhouse_query.service_map.live_spans import SettledSpans
from spanhouse_query.service_map.rollup import read_table
from spanhouse_query.services.minutes import ServiceMinutes, read_service_minutes
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import RED_TABLES, RedSource, select_red_source
from spanhouse_query.store_access.reader import Sampling, summarize_sampling
from spanhouse_query.store_access.tiers import MINUTE_TIER, finest_tier
from spanhouse_query.store_access.time_range import TimeRange

# After this time the spans of a minute have usually arrived, so that its requests are worth caching.
_SETTLE_TIME = 2 * MINUTE_NS


@dataclass(frozen=True, slots=True, kw_only=True)
class ObservedNode:
    """A node of the service map, and the requests that it received.

    For a service these are its SERVER, CONSUMER and root spans. For a node without spans, such as a database, these are
    the calls to it.
    stored_spans: number of stored spans from which the other numbers are estimated.
    period: times of the first and the last request in unix nanoseconds, from which the rate is computed.
    last_seen: time of the last call in unix nanoseconds, only known for nodes without spans.
    """

    place: Place
    stored_spans: float = 0
    requests: float = 0
    errors: float = 0
    latency_ns: Latency = field(default_factory=lambda: NO_LATENCY)
    period: tuple[int, int] = (0, 0)
    last_seen: int | None = None


def list_nodes[NodeT: ObservedNode](
    services: Iterable[NodeT], edges: EdgeTable, create: type[NodeT], is_grouped: bool = False
) -> list[NodeT]:
    """Return all nodes of the service map as objects of the class `create`, services first, sorted by name.

    is_grouped: whether nodes are groups of resources. A callee that is not in `services` then has the calls to it.
    """
    calls = edges.calls
    nodes = {service.place: service for service in services}
    lacks_spans = calls.server_type != SERVICE
    if is_grouped:
        lacks_spans |= ~calls.has_name("server", {place.name for place in nodes})
    for edge in calls.edges():
        for place in (Place(edge.client, edge.client_type), Place(edge.server, edge.server_type)):
            if place not in nodes:
                nodes[place] = create(place=place)
    callees = calls[lacks_spans].merge("server", "server_type")
    periods = _list_periods(callees)
    rows = zip(
        callees.edges(),
        *(callees.counts[name].tolist() for name in ("stored", "calls", "errors")),
        build_latencies(callees.latencies["client_ns"]),
        periods,
        [last for _, last in periods],
        strict=True,
    )
    names = ("stored_spans", "requests", "errors", "latency_ns", "period", "last_seen")
    for (_, _, server, kind, _), *numbers in rows:
        place = Place(server, kind)
        nodes[place] = create(place=place, **dict(zip(names, numbers, strict=True)))
    return [nodes[place] for place in sorted(nodes, key=lambda place: (place.type != "service", place))]


def _list_periods(table: EdgeTable) -> list[tuple[int, int]]:
    times = ((table.exemplars[name].rank.astype(np.int64) * SECOND_NS).tolist() for name in ("first", "last"))
    return list(zip(*times, strict=True))


def summarize_requests(nodes: Iterable[ObservedNode]) -> Sampling | None:
    nodes = list(nodes)
    return summarize_sampling(round(sum(node.stored_spans for node in nodes)), sum(node.requests for node in nodes))


def requests_sql(red: str) -> str:
    """Return an SQL query for the requests to each service. The result has the columns of service map edges.

    red: SQL subquery for request rates, errors and durations, see `RedSource`.
    """
    return f"""
SELECT
    0 AS start, ''::LowCardinality(String) AS client, 'none'::LowCardinality(String) AS client_type,
    service AS server, 'service'::LowCardinality(String) AS server_type,
    'internal'::LowCardinality(String) AS connection,
    count() AS rows,
    sumIf(r.spans, entry) AS stored,
    sumIf(r.requests, entry) AS calls,
    sumIf(r.errors, entry) AS errors,
    (
        sumIf(r.timed_spans, entry),
        least(minIf(duration_min, entry), {MAX_DURATION}), least(maxIf(duration_max, entry), {MAX_DURATION}),
        sumMapIf(r.buckets, entry)
    )::Tuple(UInt64, UInt64, UInt64, Map(Int16, Float64)) AS server_ns,
    (toUnixTimestamp(minIf(r.first_seen, entry)), toFixedString('', 16)) AS first,
    (toUnixTimestamp(maxIf(r.last_seen, entry)), toFixedString('', 16)) AS last
FROM ({red}
) AS r
GROUP BY service
"""


def span_count_sql(red: str) -> str:
    """Return an SQL query for the number of spans, which tells whether cached results are up to date."""
    return f"SELECT sum(r.spans) AS spans FROM ({red}\n) AS r"


async def read_services(
    context: RequestContext, window: TimeRange, settled: SettledSpans | None = None
) -> list[ObservedNode]:
    """Return the services with spans in a time range, and their requests. See `read_requests`."""
    return list_services(await read_requests(context, window, settled))


async def read_view(context: RequestContext, window: TimeRange) -> RequestView:
    return await RequestView.read(context, window, shows_sidecars=context.shows_sidecars)


async def read_requests(context: RequestContext, window: TimeRange, settled: SettledSpans | None = None) -> EdgeTable:
    """Return a row with the requests of each service, which is its server.

    settled: the spans before the live minutes of this range, if they were counted.
    """
    view = await read_view(context, window)

    async def load() -> EdgeTable:
        if minutes := await read_service_minutes(context, window, view):
            return await to_thread.run_sync(_add_up_minutes, minutes)
        return await _read_rollups(context, window, settled, view)

    return await context.cache.read(("requests of services", window, view), load, tables=RED_TABLES)


def _add_up_minutes(minutes: ServiceMinutes) -> EdgeTable:
    """Return the same table as `requests_sql`."""
    services, group = np.unique(minutes.counts.service, return_inverse=True)
    count = len(services)
    sums, sketches = minutes.add_up(group, count)
    no_traces = np.zeros(count, "V16")
    return EdgeTable(
        names=minutes.names,
        start=np.zeros(count, int),
        client=np.full(count, minutes.names.index("")),
        client_type=np.full(count, NODE_TYPES.index("none")),
        server=services,
        server_type=np.full(count, SERVICE),
        connection=np.full(count, CONNECTIONS.index("internal")),
        counts={"stored": sums["spans"].astype(np.float64), "calls": sums["requests"], "errors": sums["errors"]},
        latencies={"server_ns": sketches.with_unique_buckets()},
        exemplars={
            end: Exemplars((sums[f"{end}_request"] // SECOND_NS).astype(np.uint64), no_traces)
            for end in ("first", "last")
        },
    )


async def _read_rollups(
    context: RequestContext, window: TimeRange, settled: SettledSpans | None, view: RequestView
) -> EdgeTable:
    """Read the requests of a range that has too many minutes to keep them. All but the last minutes are cached."""
    settled_until = settled.end if settled else (context.reader.now - _SETTLE_TIME) // MINUTE_NS * MINUTE_NS
    settled_until = min(max(settled_until, window.start), window.end)
    has_minutes = finest_tier(settled_until, context.settings.retention, context.reader.now) is MINUTE_TIER
    if settled_until < window.end and not has_minutes:
        settled_until = window.start  # hours cannot be divided
    tables = []
    if window.start < settled_until:
        tables.append(
            _read_cached(context, TimeRange(window.start, settled_until), view, settled.version if settled else None)
        )
    if settled_until < window.end:
        tables.append(_read(context, _red(context, TimeRange(settled_until, window.end), view)))
    return EdgeTable.concatenate(await run_all(tables)).merge("server")


def list_services(services: EdgeTable) -> list[ObservedNode]:
    """Convert the result of `read_requests` to nodes."""
    rows = zip(
        services.edges(),
        *(services.counts[name].tolist() for name in ("stored", "calls", "errors")),
        build_latencies(services.latencies["server_ns"]),
        _list_periods(services),
        strict=True,
    )
    names = ("stored_spans", "requests", "errors", "latency_ns", "period")
    return [
        ObservedNode(place=Place(edge.server, "service"), **dict(zip(names, numbers, strict=True)))
        for edge, *numbers in rows
    ]


def _red(context: RequestContext, window: TimeRange, view: RequestView) -> RedSource:
    return view.of_rollups(select_red_source(window, context.settings.retention, context.reader.now))


async def _read_cached(
    context: RequestContext, window: TimeRange, view: RequestView, version: Hashable | None
) -> EdgeTable:
    """Read requests that rarely change. version: if known, a value that changes with their spans."""
    red = _red(context, window, view)
    count = partial(context.reader.rows, span_count_sql(red.sql), red.parameters)
    key = "span count", window, view, version is None
    (row,) = await context.cache.read(key, count, tables=RED_TABLES, version=version)
    if not row["spans"]:
        return NO_EDGES
    return await context.cache.read(("requests", window, view), partial(_read, context, red), version=row["spans"])


async def _read(context: RequestContext, red: RedSource) -> EdgeTable:
    return await read_table(context.reader, requests_sql(red.sql), **red.parameters)
