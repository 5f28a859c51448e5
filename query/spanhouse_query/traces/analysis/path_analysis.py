"""Endpoint that finds the services and operations that determine the duration of traces."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence

from anyio import to_thread
from pydantic import BaseModel, Field

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.critical_path import PathSegment, compute_self_times, find_critical_path
from spanhouse_query.traces.analysis.tree import SpanTree, read_trees
from spanhouse_query.traces.extent import MAX_SPANS, NO_TRACES, locate_traces
from spanhouse_query.traces.search import SearchParameters, find_traces

_MAX_OPERATIONS = 100


class OperationShare(BaseModel):
    """Share of an operation in the critical paths of one or more traces."""

    service: str = Field(description="Name of the service.")
    operation: str = Field(description="Name of the span.")
    kind: str = Field(description="Kind of the span.")
    critical_ns: int = Field(description="Time in which the trace waited for this operation, not for its children.")
    share: float = Field(description="Share of the critical paths: the possible gain.")
    self_ns: int = Field(description="Time in which none of the children of its spans was running.")
    spans: int = Field(description="Number of spans.")
    traces: int = Field(description="Number of traces with the operation on their critical path.")


class ServiceShare(BaseModel):
    """Share of a service in the critical paths of one or more traces."""

    service: str = Field(description="Name of the service.")
    critical_ns: int = Field(description="Time in which the trace waited for this service.")
    share: float = Field(description="Share of the critical paths, from 0 to 1.")


class PathParameters(SearchParameters):
    """Parameters of the trace search, whose first page is analysed."""

    limit: int = Field(100, ge=1, le=1000, description="Maximum number of traces to analyse.")


class CriticalPaths(BaseModel):
    """Shares of services and operations in the critical paths of all traces together."""

    traces: int
    duration_ns: int = Field(description="Total duration of the critical paths.")
    services: list[ServiceShare] = Field(description="Sorted by their share.")
    operations: list[OperationShare] = Field(description="The 100 with the greatest share, sorted.")
    meta: Meta


@stops_at_deadline
async def critical_paths(context: RequestContext, parameters: PathParameters) -> CriticalPaths:
    page, *_ = await find_traces(context.reader, parameters)
    trace_ids = [position.trace_id for position in page.positions[: parameters.limit]]
    extent = sum(await locate_traces(context.reader, trace_ids), NO_TRACES)
    trees = (await read_trees(context.reader, extent)).values()
    corrected = (correct_clocks(tree)[0] for tree in trees)
    operations = await to_thread.run_sync(compute_shares, ((tree, find_critical_path(tree)) for tree in corrected))
    return CriticalPaths(
        traces=len(trees),
        duration_ns=sum(operation.critical_ns for operation in operations),
        services=sum_by_service(operations),
        operations=operations[:_MAX_OPERATIONS],
        meta=await context.reader.meta(truncated=extent.spans > MAX_SPANS),
    )


class _Totals:
    def __init__(self) -> None:
        self.critical = self.self_time = self.spans = self.traces = 0


def compute_shares(paths: Iterable[tuple[SpanTree, Sequence[PathSegment]]]) -> list[OperationShare]:
    """Return the share of each operation in the critical paths of all traces, the greatest first."""
    totals: dict[tuple[str, str, str], _Totals] = defaultdict(_Totals)
    for tree, path in paths:
        names = [(span.service, span.operation, span.kind) for span in tree.spans]
        for name, self_time in zip(names, compute_self_times(tree), strict=True):
            total = totals[name]
            total.self_time += self_time
            total.spans += 1
        for segment in path:
            totals[names[segment.span]].critical += segment.end - segment.start
        for name in {names[segment.span] for segment in path}:
            totals[name].traces += 1
    total_critical = sum(total.critical for total in totals.values()) or 1
    operations = [
        OperationShare(
            service=service,
            operation=operation,
            kind=kind,
            critical_ns=total.critical,
            share=round(total.critical / total_critical, 4),
            self_ns=total.self_time,
            spans=total.spans,
            traces=total.traces,
        )
        for (service, operation, kind), total in totals.items()
    ]
    return sorted(operations, key=lambda share: (-share.critical_ns, -share.self_ns, share.service, share.operation))


def sum_by_service(operations: Iterable[OperationShare]) -> list[ServiceShare]:
    """Add up the shares of operations in critical paths by service. Return the greatest first."""
    critical: Counter[str] = Counter()
    for operation in operations:
        critical[operation.service] += operation.critical_ns
    total_critical = sum(critical.values()) or 1
    return [
        ServiceShare(service=service, critical_ns=time, share=round(time / total_critical, 4))
        for service, time in sorted(critical.items(), key=lambda item: (-item[1], item[0]))
    ]
