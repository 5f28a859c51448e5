"""Response models of the endpoints for hosts."""

from pydantic import Field
from spanhouse_alerting.analysis.host_capacity import Resource
from spanhouse_query.interface.endpoints import Answer, ListMeta, Time

from spanhouse_monitors.nodes.node import NodeStatus


class WatcherAnswer(Answer):
    """An agent that checks a node, with its last result."""

    id: str
    name: str
    location: str
    reachable: bool | None = Field(description="Whether it reached the node; null if it could not find out.")
    at: Time


class ForecastAnswer(Answer):
    """When a file system or the memory is full, if it continues to grow."""

    resource: Resource
    mountpoint: str = Field(description="Empty for memory.")
    full_at: Time
    remaining_ns: int


class NodeAnswer(Answer):
    """An agent and its host. Texts that the agent does not report are empty."""

    id: str = Field(description="service.instance.id of the agent, which is the label `instance` in PromQL.")
    name: str = Field(description="The host name, or else the id.")
    status: NodeStatus
    reasons: list[str] = Field(description="Why the node is not healthy, worst first.")
    location: str
    region: str
    zone: str
    address: str = Field(description="Address at which watchers check the node.")
    os: str
    version: str = Field(description="Version of the agent.")
    capabilities: list[str] = Field(
        description="Types of checks that the agent can run, and `secrets`; none if it is too old."
    )
    checks_version: str = Field(description="Version of the checks that the agent runs.")
    collector: str = Field(description="URL to which the agent sends.")
    last_report: Time
    interval_ns: int = Field(description="Time between two reports.")
    cpu: float | None = Field(description="Used share from 0 to 1, as the mean of five minutes; null without points.")
    memory: float | None = Field(description="Used share, as for `cpu`.")
    disk: float | None = Field(description="Used share of the fullest file system, as for `cpu`.")
    forecasts: list[ForecastAnswer] = Field(description="What will be full within 30 days, earliest first.")
    watchers: list[WatcherAnswer]


class NodesAnswer(Answer):
    """Nodes that have reported in the last day, worst first."""

    nodes: list[NodeAnswer]
    statuses: dict[NodeStatus, int] = Field(description="Number of nodes that match all filters except `status`.")
    meta: ListMeta


class UsageAnswer(Answer):
    """Mean used shares in the minute that begins `at`."""

    at: Time
    cpu: float | None
    memory: float | None
    disk: float | None


class NodeDetailAnswer(NodeAnswer):
    """A node with its recent history."""

    history: list[UsageAnswer] = Field(description="The minutes of the last hour that have points, oldest first.")
