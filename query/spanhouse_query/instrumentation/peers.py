"""The finding for a service that calls more external peers than the service map keeps apart."""

from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import MAX_PEERS, OTHER_PEERS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.rare_peers import is_other
from spanhouse_query.service_map.rollup import EdgeQuery, read_rollup
from spanhouse_query.service_map.scope import join_sidecars, read_workloads, select_rows
from spanhouse_query.store_access.time_range import TimeRange

_RARE_PEERS = EdgeQuery(("stored", "last"), where=f"server = '{OTHER_PEERS}'")
_TEXT = f"It calls more than {MAX_PEERS} external peers. The map and metrics show the rare ones as {OTHER_PEERS}."


async def find_too_many_peers(context: RequestContext, window: TimeRange) -> list[Occurrence]:
    minutes = align_window(window, context.reader.now, context.settings.retention)
    tables, _ = await read_rollup(context, minutes, _RARE_PEERS, lambda *_: True, use_cache=True)
    edges, _ = await select_rows(context, EdgeTable.concatenate(tables), minutes)
    if not len(edges := edges[is_other(edges)]):
        return []
    edges = join_sidecars(edges, await read_workloads(context, minutes)).merge("client")
    rows = zip(edges.edges(), edges.exemplars["last"].trace_id.tolist(), edges.counts["stored"].tolist(), strict=True)
    return [
        Occurrence("too_many_peers", edge.client, trace_id.hex(), None, _TEXT, spans=round(calls))
        for edge, trace_id, calls in rows
    ]
