"""The host of an agent, with its health."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from spanhouse_alerting.analysis.host_capacity import Resource
from spanhouse_runtime.type_aliases import literals

from spanhouse_monitors.nodes.agent import Agent

type NodeStatus = Literal["down", "not_reporting", "unhealthy", "degraded", "healthy", "stopped"]
STATUSES: tuple[NodeStatus, ...] = literals(NodeStatus)
"""All statuses, worst first."""


@dataclass(frozen=True, slots=True)
class Watcher:
    """An agent that checks a node, with its last result. is_reachable: None if unknown. at: unix milliseconds."""

    agent: Agent
    is_reachable: bool | None
    at: int


@dataclass(frozen=True, slots=True)
class Forecast:
    """When a file system or the memory of a node is full, in unix milliseconds."""

    resource: Resource
    mountpoint: str
    full_at: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Node:
    """A node at one time.

    reasons: why it is not healthy, worst first. cpu, memory, disk: used shares from 0 to 1, as means of the last five
    minutes; None without points. disk is that of the fullest file system.
    """

    agent: Agent
    status: NodeStatus
    reasons: Sequence[str] = ()
    cpu: float | None = None
    memory: float | None = None
    disk: float | None = None
    watchers: Sequence[Watcher] = ()
