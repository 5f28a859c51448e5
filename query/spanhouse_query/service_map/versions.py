"""Query for the versions of services that sent spans in two time ranges."""

from collections.abc import Iterable, Mapping
from typing import Literal

from pydantic import BaseModel, Field
from spanhouse_runtime.units import HOUR_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import Edge
from spanhouse_query.store_access.time_range import TimeRange

MAX_SPAN_RANGE = 2 * HOUR_NS
"""Longer windows are answered from the times at which resources sent data, because reading their spans is slow."""
_BEFORE = "(ts >= before_from AND ts < before_to)"
_AFTER = "(ts >= after_from AND ts < after_to)"
_BOUNDS = ", ".join(
    f"fromUnixTimestamp64Nano({{{name}:Int64}}, 'UTC') AS {name}"
    for name in ("before_from", "before_to", "after_from", "after_to")
)
_VERSIONS = "any(attributes)['service.version'] AS version"
SENT_SQL = f"""
WITH {_BOUNDS}
SELECT
    service,
    arraySort(groupUniqArrayIf(version, earlier)) AS before,
    arraySort(groupUniqArrayIf(version, NOT earlier)) AS after
FROM
(
    SELECT service::String AS service, resource_id, ts < after_from AS earlier
    FROM spans_v2
    WHERE tenant = {{tenant:String}} AND service IN {{services:Array(String)}} AND ({_BEFORE} OR {_AFTER})
    GROUP BY service, resource_id, earlier
) AS sent
INNER JOIN
(
    SELECT id, {_VERSIONS} FROM resources WHERE tenant = {{tenant:String}}
    GROUP BY id HAVING version != ''
) AS known ON sent.resource_id = known.id
GROUP BY service
"""
ARRIVED_SQL = f"""
WITH {_BOUNDS}
SELECT
    service,
    arraySort(groupUniqArrayIf(version, first < before_to AND last >= before_from)) AS before,
    arraySort(groupUniqArrayIf(version, first < after_to AND last >= after_from)) AS after
FROM
(
    SELECT any(r.service) AS service, {_VERSIONS}, min(first_seen) AS first, max(last_seen) AS last
    FROM resources AS r
    WHERE tenant = {{tenant:String}}
    GROUP BY id
    HAVING version != '' AND min(only_metrics) = 0 AND service IN {{services:Array(String)}}
)
GROUP BY service
"""


class Versions(BaseModel):
    """Values of service.version in a window, sorted. There are several during a rollout, and none without spans."""

    client: list[str] = Field(description="Versions of the client.")
    server: list[str] = Field(description="Versions of the server.")


# By service and window.
type ServiceVersions = Mapping[str, Mapping[str, list[str]]]


def versions_of(edge: Edge, versions: ServiceVersions, window: Literal["before", "after"]) -> Versions:
    client, server = (
        versions.get(place.name, {}).get(window, []) if place.type == "service" else [] for place in edge.ends
    )
    return Versions(client=client, server=server)


async def read_versions(
    context: RequestContext, edges: Iterable[Edge], before: TimeRange, after: TimeRange
) -> ServiceVersions:
    """Return the versions of all services on the given edges in two time ranges, which must not overlap."""
    services = {place.name for edge in edges for place in edge.ends if place.type == "service"}
    if not services:
        return {}
    is_short = max(window.end - window.start for window in (before, after)) <= MAX_SPAN_RANGE
    has_spans = before.start >= context.reader.spans_start
    rows = await context.reader.rows(
        SENT_SQL if is_short and has_spans else ARRIVED_SQL,
        {"before_from": before.start, "before_to": before.end, "after_from": after.start, "after_to": after.end},
        services=sorted(services),
    )
    return {row["service"]: row for row in rows}
