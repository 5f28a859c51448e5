"""The finding for a service that answers calls, but has stopped sending spans."""

from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.service_map.edges import align_window, assign_nodes, read_edges
from spanhouse_query.service_map.nodes import read_requests
from spanhouse_query.store_access.time_range import TimeRange

_SILENCE = 5 * MINUTE_NS  # as for the state `silent`
_MIN_CALLS = 3


async def find_missing_spans(context: RequestContext, window: TimeRange) -> list[Occurrence]:
    """Find the services without requests in the last minutes of a range, although most calls to them succeeded."""
    reader = context.reader
    end = min(window.end, reader.now)
    if end - _SILENCE < reader.spans_start:
        return []
    minutes = align_window(TimeRange(end - _SILENCE, end), reader.now)
    services = (await reader.fetch_node_names()).services
    silent = services - {edge.server for edge in (await read_requests(context, minutes)).edges()}
    if not silent:
        return []
    edges = await assign_nodes(context, await read_edges(context, minutes, needs_minutes=False), services)
    edges = edges.merge("client", "client_type", "server", "server_type")
    successes = (edges.counts["calls"] - edges.counts["errors"]).tolist()
    rows = zip(
        edges.edges(), successes, edges.counts["errors"], edges.exemplars["slowest"].trace_id.tolist(), strict=True
    )
    return [
        Occurrence(
            "missing_spans",
            edge.server,
            trace_id.hex(),
            None,
            f"{edge.server} answers the calls of {edge.client}, but has sent no spans for at least five minutes.",
            edge.client,
            spans=round(succeeded),
        )
        for edge, succeeded, failed, trace_id in rows
        if edge.server_type == "service" and edge.server in silent and succeeded >= max(_MIN_CALLS, failed)
    ]
