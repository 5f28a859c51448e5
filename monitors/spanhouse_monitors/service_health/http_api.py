"""The endpoint for the health of a service.

A direct dependency is judged only by the calls of the requested service, if there are at least `min_calls` of them. Its
status does not change that of the service. Producers and consumers depend on their queue, not on each other.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Duration, Endpoint, Parameters
from spanhouse_query.interface.services import (
    MAX_DEPTH,
    Edge,
    HealthStatus,
    Judgement,
    ObservedNode,
    Place,
    State,
    align_window,
    build_edges,
    check_name,
    judge_errors,
    judge_latency,
    judge_map,
    list_calls,
    list_nodes,
    read_map_edges,
    read_queues,
    read_services,
    with_former_name,
)
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import MILLISECOND_NS, humanize_duration, unix_milliseconds

from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.agreement.answers import CheckSummary
from spanhouse_monitors.agreement.summaries import summarize, worst_first
from spanhouse_monitors.service_health.answers import Dependency, Health, ServiceHealth, ServiceState

_WORST_FIRST: tuple[HealthStatus, ...] = ("unhealthy", "degraded", "unknown", "healthy")
_QUEUE_PROBLEMS: dict[State | None, tuple[HealthStatus, str]] = {
    "stalled": ("unhealthy", "its consumers receive no messages"),
    "behind": ("degraded", "a consumer is behind"),
    "growing": ("degraded", "its backlog grows"),
}


class HealthParameters(Parameters):
    service: str = Field(description="Name of the service.")
    window: Duration = Field("5m", validate_default=True, gt=0, description="How far back requests count.")
    depth: int = Field(MAX_DEPTH, ge=0, le=MAX_DEPTH, description="Maximum number of calls to a dependency.")
    slow: Duration | None = Field(
        None,
        examples=["200ms"],
        description="This p95 or a higher one means degraded. By default, a node is judged as on the service map.",
    )
    min_calls: int = Field(10, ge=1, description="Number of requests from which errors and latency count.")


@dataclass(frozen=True, slots=True)
class HealthApi:
    agreement: Agreement
    clock: Callable[[], int] = unix_milliseconds

    async def show_health(self, context: RequestContext, parameters: HealthParameters) -> ServiceHealth:
        reader, now = context.reader, self.clock()
        end = now * MILLISECOND_NS
        window = align_window(TimeRange(max(0, end - parameters.window), end), reader.now, context.settings.retention)
        map_edges, services = await run_both(
            read_map_edges(context, window, None, with_checks=True), read_services(context, window)
        )
        map_edges = await with_former_name(reader, map_edges, parameters.service)
        nodes = {node.place: node for node in list_nodes(services, map_edges.table, ObservedNode)}
        edges = build_edges(map_edges, reader.now)
        all_checks = self.agreement.catalogue.of(reader.tenant).values()
        checked = {check.service for check in all_checks if check.service}
        await check_name(reader, parameters.service, checked | {place.name for place in nodes})
        # Services come first among the nodes. A database or queue may have checks too.
        center = next((place for place in nodes if place.name == parameters.service), None)
        depths = _find_dependencies(center or Place(parameters.service, "service"), edges, parameters.depth)
        names = {place.name for place in depths} & checked
        states = await self.agreement.states(reader.tenant, now) if names else {}
        checks = await summarize(reader, worst_first((c for c in all_checks if c.service in names), states), states)
        observed = {place: _observe(nodes.get(place) or ObservedNode(place=place), edges) for place in depths}
        calls = _select_own(list_calls(map_edges.table), center)
        calls = {place: node for place, node in calls.items() if node.stored_spans >= parameters.min_calls}
        judgements = await judge_map(context, map_edges)
        by_call = {edge.ends: judgements[edge.key] for edge in sorted(edges, key=lambda edge: edge.calls)}
        judged = {place: (node, judgements.get(place, Judgement())) for place, node in observed.items()}
        judged |= {place: (calls[place], own) for place, own in _select_own(by_call, center).items() if place in calls}
        queue_states = await _read_queue_states(context, window, depths, center)
        own, *others = (
            _judge(node, *judged[place], queue_states.get(place), checks, parameters)
            for place, node in observed.items()
        )
        dependencies = [Dependency(**vars(other), depth=depths[Place(other.name, other.type)]) for other in others]
        dependencies.sort(key=_rank)
        return ServiceHealth(**vars(own), dependencies=dependencies, meta=await reader.meta(**map_edges.meta))


def _rank(dependency: Dependency) -> tuple[int, bool, bool, int, str]:
    """Return a key that sorts the worst first. Usual errors follow all other problems."""
    is_usual = dependency.failure is not None and dependency.failure.usual and len(dependency.reasons) == 1
    status = "degraded" if is_usual else dependency.status
    return _WORST_FIRST.index(status), is_usual, dependency.state != "failing", dependency.depth, dependency.name


def _find_dependencies(start: Place, edges: Iterable[Edge], max_depth: int) -> dict[Place, int]:
    """Return the number of calls from `start` to itself and to everything that it depends on."""
    callees = defaultdict(set)
    for edge in edges:
        # A producer depends on its queue, but not on the consumers. A consumer depends on its queue too.
        client, server = edge.ends
        if edge.connection != "messaging" or server.type == "messaging":
            callees[client].add(server)
        elif client.type == "messaging":
            callees[server].add(client)
    depths, frontier = {start: 0}, {start}
    for depth in range(1, max_depth + 1):
        frontier = {callee for place in frontier for callee in callees[place]} - depths.keys()
        depths |= dict.fromkeys(frontier, depth)
    return depths


async def _read_queue_states(
    context: RequestContext, window: TimeRange, places: Iterable[Place], center: Place | None
) -> dict[Place, State]:
    if all(place.type != "messaging" for place in places):
        return {}
    _, queues = await read_queues(context, window)
    if center and center.type == "messaging" and all(queue.name != center.name for queue in queues):  # a former name
        queues += (await read_queues(context, window, center.name))[1]
    return {Place(queue.name, "messaging"): queue.state for queue in queues}


def _observe(node: ObservedNode, edges: Iterable[Edge]) -> ObservedNode:
    """Add what its callers saw to a service without requests: one that is down sends no spans."""
    if node.requests:
        return node
    incoming = [edge for edge in edges if edge.ends[1] == node.place]
    calls = sum(edge.calls for edge in incoming)
    return replace(node, stored_spans=calls, requests=calls, errors=sum(edge.errors for edge in incoming))


def _select_own[T](by_call: Mapping[tuple[Place, Place], T], caller: Place | None) -> dict[Place, T]:
    return {server: value for (client, server), value in by_call.items() if client == caller and server != caller}


def _judge(
    node: ObservedNode,
    judged: ObservedNode,
    judgement: Judgement,
    queue_state: State | None,
    all_checks: Sequence[CheckSummary],
    parameters: HealthParameters,
) -> Health:
    """Describe a node. judged: the requests whose errors and latency count."""
    checks = [check for check in all_checks if check.service == node.place.name]
    failure, slowdown = judgement if judged.stored_spans >= parameters.min_calls else Judgement()
    errors = list(judge_errors(judged, parameters.min_calls))
    if failure and not errors:
        period = " in the last five minutes" if failure.last_minutes else ""
        comparison = "" if failure.usual else ", more than usual"
        errors = [("degraded", f"{failure.after_ratio:.1%} of the requests failed{period}{comparison}")]
    slowness = list(judge_latency(judged, parameters.slow, None, parameters.min_calls))
    if slowdown and parameters.slow is None:
        p95, usual_p95 = humanize_duration(slowdown.after_ns), humanize_duration(slowdown.before_ns)
        slowness = [("degraded", f"p95 is {p95}, usually {usual_p95}")]
    problems: list[tuple[HealthStatus, str, ServiceState]] = [
        (*problem, "failing") for problem in _check_problems(checks)
    ]
    usual_errors = errors if failure and failure.usual else []
    problems += [(*problem, "failing") for problem in errors if not usual_errors]
    problems += [(*problem, "slower") for problem in slowness]
    if queue_state in _QUEUE_PROBLEMS:
        problems.append((*_QUEUE_PROBLEMS[queue_state], "delayed"))
    if not (problems or node.requests or any(check.state == "up" for check in checks)):
        problems.append(("unknown", "no requests, and no check with a known state", "unknown"))
    problems.sort(key=lambda problem: _WORST_FIRST.index(problem[0]))
    problems += [(status, f"{reason}, as usual", "failing") for status, reason in usual_errors]
    return Health(
        name=node.place.name,
        type=node.place.type,
        status=min((status for status, _, _ in problems), key=_WORST_FIRST.index, default="healthy"),
        state=problems[0][2] if problems else "healthy",
        reasons=[reason for _, reason, _ in problems],
        failure=failure,
        requests=round(node.requests),
        errors=round(node.errors),
        latency_ns=node.latency_ns,
        checks=checks,
    )


def _check_problems(checks: Iterable[CheckSummary]) -> Iterator[tuple[HealthStatus, str]]:
    for check in checks:
        where = ", ".join(location.location for location in check.locations if location.state == "down")
        if check.state == "down":
            yield "unhealthy", f"check {check.name} is down in {where}"
        elif check.state == "partial":
            yield "degraded", f"check {check.name} fails in {where}"


_SUMMARY = "Health of a service, its checks and its dependencies"
ENDPOINTS = [Endpoint("GET /services/{service:path}/health", HealthApi.show_health, _SUMMARY, Action.READ)]
