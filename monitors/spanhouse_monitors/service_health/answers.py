"""Response models for the health of a service."""

from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer
from spanhouse_query.interface.services import Failure, HealthStatus, Latency, NodeType
from spanhouse_query.interface.tenant_data import Meta

from spanhouse_monitors.agreement.answers import CheckSummary

type ServiceState = Literal["failing", "delayed", "slower", "unknown", "healthy"]


class Health(Answer):
    """The health of a service, database, queue or external host, from its requests and its checks."""

    name: str = Field(description="Name of the node.")
    type: NodeType = Field(description="What the node stands for.")
    status: HealthStatus = Field(description="unknown if it has neither requests nor a check with a known state.")
    state: ServiceState = Field(description="The worst problem, in the words of the list of services.")
    reasons: list[str] = Field(description="Why it is not healthy, worst first.")
    failure: Failure | None = Field(description="Set if its requests are failing.")
    requests: int = Field(description="Number of requests.")
    errors: int = Field(description="Number of failed requests.")
    latency_ns: Latency = Field(description="Durations of the requests.")
    checks: list[CheckSummary] = Field(description="Its checks, worst first.")


class Dependency(Health):
    """Something that the service calls, directly or through others.

    A direct one is judged by the calls of this service, if there are enough. Its numbers are those of all callers.
    """

    depth: int = Field(description="Number of calls on the shortest path from the service to it.")


class ServiceHealth(Health):
    """The health of a service and of what it depends on."""

    dependencies: list[Dependency] = Field(description="Worst first, then nearest first.")
    meta: Meta
