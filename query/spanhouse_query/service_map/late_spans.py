"""Spans that were stored after the rollup of their minute. The service map lacks their calls until the next one."""

from dataclasses import replace
from functools import partial

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.edges import MapEdges

LATE_SPANS_SQL = """
SELECT toUnixTimestamp(minute) AS start, sum(abs(call_spans)) AS spans FROM arrivals
WHERE tenant = {tenant:String} AND stored >= fromUnixTimestamp64Nano({rolled_up:Int64}, 'UTC')
GROUP BY start
"""


async def count_late_spans(context: RequestContext, edges: MapEdges) -> MapEdges:
    """Return the edges with their number of late spans."""
    uncovered = edges.live or edges.left_out
    first, end = edges.window.start, uncovered.start if uncovered else edges.window.end
    if edges.rolled_up is None or first == end:
        return edges
    # With `settled` as the version, the rows of live minutes can be outdated, but are not used.
    key = "late spans", edges.rolled_up, edges.settled is None
    load = partial(context.reader.rows, LATE_SPANS_SQL, rolled_up=edges.rolled_up)
    rows = await context.cache.read(key, load, tables=["arrivals"], version=edges.settled)
    return replace(edges, late=sum(row["spans"] for row in rows if first <= row["start"] * SECOND_NS < end))
