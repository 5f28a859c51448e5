"""Endpoint for the locations whose agents have coordinates."""

from collections import Counter, defaultdict

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Limit, ListMeta, Parameters, list_meta
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.nodes.node import STATUSES, NodeStatus
from spanhouse_monitors.nodes.nodes import Nodes


class SitesParameters(Parameters):
    limit: Limit = 200


class SiteAnswer(Answer):
    """The agents that have the same location and the same coordinates."""

    location: str
    latitude: float = Field(description="Degrees north of the equator, negative in the south.")
    longitude: float = Field(description="Degrees east of Greenwich, negative in the west.")
    status: NodeStatus = Field(description="The worst status of its nodes.")
    statuses: dict[NodeStatus, int] = Field(description="Number of nodes for each status that occurs, worst first.")


class SitesAnswer(Answer):
    """Locations of the agents that have coordinates, worst first."""

    locations: list[SiteAnswer]
    meta: ListMeta


async def list_locations(nodes: Nodes, context: RequestContext, parameters: SitesParameters) -> SitesAnswer:
    tenant, now = context.reader.tenant, context.reader.now // MILLISECOND_NS
    counts: defaultdict[tuple[str, float, float], Counter[NodeStatus]] = defaultdict(Counter)
    if any(agent.coordinates for agent in await nodes.registry.agents(tenant)):
        for node in await nodes.read(tenant, now):
            if node.agent.coordinates and context.reader.shows([node.agent.environment]):
                counts[node.agent.location, *node.agent.coordinates][node.status] += 1
    sites = [_describe_site(*place, statuses) for place, statuses in sorted(counts.items())]
    sites.sort(key=lambda site: STATUSES.index(site.status))
    return SitesAnswer(locations=sites[: parameters.limit], meta=list_meta(sites, parameters.limit))


def _describe_site(location: str, latitude: float, longitude: float, counts: Counter[NodeStatus]) -> SiteAnswer:
    statuses = {status: counts[status] for status in STATUSES if status in counts}
    worst = next(iter(statuses))
    return SiteAnswer(location=location, latitude=latitude, longitude=longitude, status=worst, statuses=statuses)
