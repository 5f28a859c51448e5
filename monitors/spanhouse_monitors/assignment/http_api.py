"""The endpoint that compares the checks that an agent should run with those that it reports."""

from collections import Counter
from typing import Literal

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Answer, Endpoint, Limit, ListMeta, Parameters, Time, list_meta
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.assignment.agent_state import AgentState, read_agent_state
from spanhouse_monitors.assignment.assignments import Assignments
from spanhouse_monitors.nodes.http_api import find_node
from spanhouse_monitors.nodes.nodes import Nodes

type SyncStatus = Literal["failed", "pending", "unknown", "synchronized"]
_STATUSES: tuple[SyncStatus, ...] = literals(SyncStatus)


class AgentParameters(Parameters):
    id: str
    limit: Limit = 200


class AgentCheckAnswer(Answer):
    """Whether an agent has the present definition of a check, and can run it."""

    name: str
    status: SyncStatus
    reason: str = Field(description="Why the check is not synchronized.")


class AgentAnswer(Answer):
    """The state of an agent at its last report. Its fields are null if it has reported none."""

    runtime: str | None
    platform: str | None
    last_sync: Time | None = Field(description="When it last got or confirmed its checks; null if not since its start.")
    errors: int | None = Field(description="Problems with collectors, enrolment and scrape targets since its start.")
    last_error: str | None
    last_error_at: Time | None
    checks: list[AgentCheckAnswer] = Field(description="Its checks, and those that its location cannot run.")
    statuses: dict[SyncStatus, int] = Field(description="Number of checks before the limit.")
    meta: ListMeta


async def get_agent(
    nodes: Nodes, assignments: Assignments, context: RequestContext, parameters: AgentParameters
) -> AgentAnswer:
    tenant, now = context.reader.tenant, context.reader.now // MILLISECOND_NS
    agent = (await find_node(nodes, tenant, parameters.id, now)).agent
    state = await read_agent_state(context.reader, agent)
    share = await assignments.share_of(tenant, agent, now)
    checks = [AgentCheckAnswer(name=name, status="failed", reason=reason) for name, reason in share.unsupported.items()]
    for name, digest in share.digests.items():
        status, reason = _compare(name, digest, state) if agent.is_live(now) else ("unknown", "the agent is silent")
        checks.append(AgentCheckAnswer(name=name, status=status, reason=reason))
    checks.sort(key=lambda check: (_STATUSES.index(check.status), check.name))
    counts = Counter(check.status for check in checks)
    return AgentAnswer(
        runtime=state.runtime,
        platform=state.platform,
        last_sync=state.last_sync,
        errors=state.errors,
        last_error=state.last_error,
        last_error_at=state.last_error_at,
        checks=checks[: parameters.limit],
        statuses={status: counts[status] for status in _STATUSES},
        meta=list_meta(checks, parameters.limit),
    )


def _compare(name: str, digest: int, state: AgentState) -> tuple[SyncStatus, str]:
    reported = state.checks.get(name)
    if reported is None:
        return "pending", "the agent has not confirmed this check yet"
    if reported.digest != digest:
        return "pending", "the agent still has another definition"
    return ("failed", reported.problem) if reported.problem else ("synchronized", "")


ENDPOINTS = [
    Endpoint(
        "GET /agents/{id:path}",
        get_agent,
        "The state of an agent and of its checks, worst first",
        Action.READ,
        has_environments=False,
    )
]
