"""The requests of services and the calls on edges in a time range, in a form that is cheap for large maps."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import LATENCIES, NO_EDGES
from spanhouse_calls.spans import SERVICE
from spanhouse_query.interface.services import (
    EdgeQuery,
    Sample,
    measure_callees,
    measure_edges,
    read_map_edges,
    read_requests,
    select_requests,
)
from spanhouse_query.interface.tenant_data import MINUTE_TIER, RequestContext, TimeRange

from spanhouse_alerting.incidents.call_graph import Call

type Subject = Call | str
"""An edge, or a service with its requests."""

_COUNTS = EdgeQuery(("stored", "calls", "errors", "first", "last"))
_CALLS = EdgeQuery((*_COUNTS.measures, *LATENCIES))


class Load(NamedTuple):
    """Requests or calls.

    stored, requests, errors: as in `Sample`.
    mean: of their durations, as the client sees them if that is known.
    first, last: their times in unix seconds.
    served: how many have a span of the server.
    """

    stored: float
    requests: float
    errors: float
    mean: float
    first: int
    last: int
    served: float

    @property
    def sample(self) -> Sample:
        """The sample without percentiles."""
        return Sample(self.stored, self.requests, self.errors, None, ())


@dataclass(frozen=True, slots=True)
class Loads:
    """The loads in a time range. seconds: its length. peers: the nodes that are no services.

    weight: see `MapEdges.mean_weight`.
    """

    by_subject: Mapping[Subject, Load]
    seconds: float
    peers: set[str]
    calls: EdgeTable
    requests: EdgeTable
    weight: float = 1

    def measure(self, subjects: Collection[Subject]) -> dict[Subject, Sample]:
        """Return samples with percentiles, which would cost too much for all subjects."""
        calls = self.calls[np.array([call in subjects for call in _list_calls(self.calls)], bool)]
        services = {subject for subject in subjects if isinstance(subject, str)}
        requests = self.requests[self.requests.has_name("server", services)]
        samples: dict[Subject, Sample] = {(key.client, key.server): own for key, own in measure_edges(calls).items()}
        samples.update((place.name, own) for place, own in measure_callees(requests, "server_ns").items())
        return samples


async def read_calls(context: RequestContext, window: TimeRange) -> Loads:
    """Read only the edges, without durations."""
    edges = await read_map_edges(context, window, None, query=_COUNTS)
    return await to_thread.run_sync(_build, edges.table, NO_EDGES, window.seconds)


async def read_loads(context: RequestContext, window: TimeRange) -> Loads:
    edges = await read_map_edges(context, window, None, query=_CALLS)
    requests = await read_requests(context, window, edges.settled)
    seconds = edges.covered_range.elapsed(context.reader.now).seconds
    loads = await to_thread.run_sync(_build, edges.table, requests, seconds)
    return replace(loads, weight=edges.mean_weight(context.reader.now))


async def read_failing_routes(context: RequestContext, window: TimeRange) -> set[tuple[str, str]]:
    red = await select_requests(context.reader, MINUTE_TIER, window)
    sql = f"SELECT DISTINCT service::String AS name, request::String AS route FROM ({red.sql}) WHERE errors > 0"
    return {(row["name"], row["route"]) for row in await context.reader.rows(sql, red.parameters)}


def _build(edges: EdgeTable, requests: EdgeTable, seconds: float) -> Loads:
    calls, requests = edges.calls.merge("client", "server"), requests.merge("server")
    services = [requests.names[index] for index in requests.server.tolist()]
    subjects: list[Subject] = [*_list_calls(calls), *services]
    loads = dict(zip(subjects, _list_loads(calls) + _list_loads(requests), strict=True))
    peers = np.union1d(calls.client[calls.client_type != SERVICE], calls.server[calls.server_type != SERVICE])
    return Loads(loads, seconds, {calls.names[index] for index in peers.tolist()} - set(services), calls, requests)


def _list_calls(table: EdgeTable) -> list[Call]:
    names = np.array(table.names, object)
    return list(zip(names[table.client].tolist(), names[table.server].tolist(), strict=True))


def _list_loads(table: EdgeTable) -> list[Load]:
    means = np.zeros(len(table))
    for side in ("server_ns", "client_ns"):
        if sketches := table.latencies.get(side):
            weights = sketches.weights()
            np.divide(sketches.sums(), weights, out=means, where=weights > 0)
    counts = (table.counts[name].tolist() for name in ("stored", "calls", "errors"))
    first, last = (table.exemplars[end].rank.tolist() for end in ("first", "last"))
    served = table.latencies["server_ns"].weights() if "server_ns" in table.latencies else np.zeros(len(table))
    return list(map(Load, *counts, means.tolist(), first, last, served.tolist(), strict=True))
