"""Queries for the services, operations and calls between services that Jaeger's API returns."""

from collections import Counter
from dataclasses import replace

from spanhouse_runtime.units import DAY_NS, SECOND_NS

from spanhouse_query.compat.jaeger.answers import JaegerDependency, JaegerOperation
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.selection import read_map_edges
from spanhouse_query.store_access.time_range import TimeRange

_COUNTS = EdgeQuery(("stored", "calls", "errors", "last"))
# The daily rollup has the names of all spans, however late they arrived, and is the smallest.
_SINCE = """day >= toDateTime({since:Int64}, 'UTC')
    AND toStartOfMonth(day) >= toStartOfMonth(toDateTime({since:Int64}, 'UTC'))"""
SERVICES_SQL = f"""
SELECT DISTINCT service::String AS name
FROM red_1d
WHERE tenant = {{tenant:String}} AND {_SINCE}
ORDER BY name
"""
OPERATIONS_SQL = f"""
SELECT DISTINCT operation AS name, if(kind = 'unspecified', '', kind::String) AS span_kind
FROM red_1d
WHERE tenant = {{tenant:String}} AND service = {{service:String}} AND {{kind:String}} IN ('', kind::String)
    AND {_SINCE}
ORDER BY name, span_kind
"""


async def service_names(context: RequestContext) -> list[str]:
    """Return the names of all services that have stored spans."""
    context.reader.warn_of_damage()
    return [row["name"] for row in await context.reader.rows(SERVICES_SQL, since=_first_day(context))]


async def service_operations(context: RequestContext, service: str, kind: str = "") -> list[JaegerOperation]:
    """Return the names and kinds of a service's spans. kind: only spans of this kind; empty for all."""
    context.reader.warn_of_damage()
    rows = await context.reader.rows(OPERATIONS_SQL, service=service, kind=kind.lower(), since=_first_day(context))
    return [JaegerOperation(name=row["name"], spanKind=row["span_kind"]) for row in rows]


def _first_day(context: RequestContext) -> int:
    """Return the start of the day of the oldest stored spans, in unix seconds."""
    return context.reader.kept_from("spans") // DAY_NS * DAY_NS // SECOND_NS


async def service_dependencies(context: RequestContext, time_range: TimeRange) -> list[JaegerDependency]:
    """Return the calls between services for Jaeger's API. Calls from a service to itself are left out."""
    context.reader.note_expiry("days", time_range.start)
    context.reader.warn_of_damage(time_range.start, time_range.end)
    context = replace(context, shows_sidecars=True)
    window = align_window(time_range, context.reader.now, context.settings.retention)
    table = (await read_map_edges(context, window, None, with_checks=True, query=_COUNTS)).table.calls
    calls: Counter[tuple[str, str]] = Counter()
    for edge, count in zip(table.edges(), table.counts["calls"].tolist(), strict=True):
        if edge.client != edge.server and round(count):
            calls[edge.client, edge.server] += round(count)
    return [JaegerDependency(parent=parent, child=child, callCount=n) for (parent, child), n in sorted(calls.items())]
