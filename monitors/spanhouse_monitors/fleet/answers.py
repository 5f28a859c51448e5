"""Response models of the endpoint for regions and zones."""

from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Time

from spanhouse_monitors.checks.state import State
from spanhouse_monitors.nodes.node import NodeStatus

type Level = Literal["region", "zone"]
type GroupStatus = Literal["critical", "degraded", "unknown", "healthy"]


class DistributionAnswer(Answer):
    """The used shares of the nodes of a group, from 0 to 1. Percentiles are within 1.1 % of the exact values."""

    count: int = Field(description="Number of nodes that report the value.")
    avg: float
    min: float
    max: float
    p50: float
    p90: float
    p99: float


class PlaceAnswer(Answer):
    """A region or a zone."""

    region: str = Field(description="Empty for nodes without a region, and for regions that are too small to be sent.")
    zone: str = Field(description="Empty at the level `region`, and otherwise as for `region`.")


class SummaryAnswer(Answer):
    """The nodes and checks of a group, or of all groups."""

    status: GroupStatus = Field(description="By the rules for regions of the topology; `unknown` without nodes.")
    nodes_total: int
    nodes: dict[NodeStatus, int] = Field(description="Number of nodes with each status.")
    connectivity: float = Field(description="Share of the watchers inside the group that reach their node; 1 if none.")
    cpu: DistributionAnswer | None
    memory: DistributionAnswer | None
    disk: DistributionAnswer | None = Field(description="Of the fullest file system of each node.")
    checks: dict[State, int] = Field(description="Number of checks with each agreed state.")


class GroupAnswer(SummaryAnswer, PlaceAnswer):
    """A region or a zone. A check counts in each group from which it runs."""

    is_local: bool = Field(description="Whether `nodes` of this instance lists nodes of the group.")
    at: Time = Field(description="Time of the oldest part of the data.")
    age_ns: int
    is_old: bool = Field(description="Whether a sender of this group has stopped sending. Its last data is shown.")
    url: str | None = Field(description="Page of the instance that has the nodes; null if local or not configured.")


class LinkAnswer(Answer):
    """The checks that nodes of one group run on nodes of another."""

    source: PlaceAnswer
    target: PlaceAnswer
    watchers: int = Field(description="Number of pairs of a watcher and a node with a known result.")
    reachable: int = Field(description="Number of these pairs whose last check succeeded.")
    duration_ns: int | None = Field(description="Mean duration of those that succeeded.")


class FleetAnswer(Answer):
    """All groups, sorted by region and zone."""

    level: Level
    total: SummaryAnswer
    groups: list[GroupAnswer]
    links: list[LinkAnswer]
