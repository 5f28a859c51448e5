"""The endpoint that shows regions and zones."""

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Endpoint, Parameters
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.fleet.answers import FleetAnswer, Level
from spanhouse_monitors.fleet.lower_tiers import read_lower_tiers
from spanhouse_monitors.fleet.snapshot import read_snapshot
from spanhouse_monitors.fleet.summary import summarize
from spanhouse_monitors.nodes.nodes import Nodes


class FleetParameters(Parameters):
    level: Level = Field("region", description="Whether the groups are regions or zones.")


async def get_fleet(
    nodes: Nodes, agreement: Agreement, context: RequestContext, parameters: FleetParameters
) -> FleetAnswer:
    now = context.reader.now // MILLISECOND_NS
    own = await read_snapshot(nodes, agreement, context.reader, 1)
    received = await read_lower_tiers(context.reader, now)
    return summarize([*own.items(), *received.items()], parameters.level, now)


_SUMMARY = "Nodes and checks by region or zone, of this instance and of the tiers below it"
ENDPOINTS = [Endpoint("GET /fleet", get_fleet, _SUMMARY, Action.READ)]
