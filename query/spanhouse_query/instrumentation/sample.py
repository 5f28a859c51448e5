"""A sample of traces as trees, with the fields that show how their spans were made."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import NamedTuple

import orjson
from anyio import to_thread
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL, IS_ERROR

from spanhouse_query.instrumentation.operation import OPERATION_SQL, Operation, parse_operation
from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.store_access.compute_budget import charge
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.analysis.tree import Span, SpanTree, read_trees
from spanhouse_query.traces.extent import TraceExtent, read_extents
from spanhouse_query.traces.sample_plan import Plan, Slice

MAX_TRACES, MAX_SPANS = 500, 20_000
OWN_SERVICES = (AGENT_SERVICE, "test-page", "test-service")
"""Users cannot change the spans of checks and of the test trace."""

_MAX_DISTANT_PERIODS = 10
_OPERATIONS_PER_SPAN = 100_000

# Each combination of services takes its turn, so that a busy service does not displace the others. So do
# its traces with a failed call, which may be rare.
_TRACES_SQL = f"""
SELECT lower(hex(trace_id)) AS id, count() OVER () AS total FROM
(
    SELECT trace_id, sumDistinct(cityHash64(service)) AS combination,
        max(kind = 'client' AND {IS_ERROR}) AS has_failed_call
    FROM spans_v2 WHERE tenant = {{tenant:String}} AND (%s) AND service NOT IN {{own:Array(String)}}
    GROUP BY trace_id HAVING max({{service:String}} = '' OR service = {{service:String}})
)
ORDER BY row_number() OVER (PARTITION BY combination, has_failed_call ORDER BY cityHash64(trace_id)),
    cityHash64(trace_id)
LIMIT {{most:UInt32}}
"""
_DETAILS_SQL = f"""
SELECT
    lower(hex(trace_id)), lower(hex(span_id)), kind, scope_name, adjusted_count,
    toUnixTimestamp64Nano(arrived), {OPERATION_SQL},
    entry_type = 'remote', bitTest(sides, 5)
FROM spans_v2 WHERE %s LIMIT {2 * MAX_SPANS}
"""
_RESOURCES_SQL = f"""
SELECT
    id, max(attributes['service.version'] != '') AS has_version,
    max({ENVIRONMENT_SQL} != '') AS has_environment,
    max(attributes['telemetry.sdk.language'] = 'webjs'
        OR arrayExists(key -> match(key, '^(browser|device|android)[.]'), mapKeys(attributes))) AS is_device
FROM resources WHERE tenant = {{tenant:String}} AND id IN (SELECT resource_id FROM spans_v2 WHERE %s)
GROUP BY id
"""


class Resource(NamedTuple):
    """The sender of spans. is_device: whether it is a browser or a phone."""

    has_version: bool = True
    has_environment: bool = True
    is_device: bool = False


class Details(NamedTuple):
    """More fields of a span. scope: the name of its instrumentation library. arrived: nanoseconds since 1970.

    has_remote_parent: whether work enters its service here, and its parent is elsewhere.
    is_stream: whether its attributes or events say so, or a user.
    """

    scope: str = ""
    adjusted_count: float = 1
    arrived: int = 0
    operation: Operation = Operation()
    has_remote_parent: bool = False
    is_stream: bool = False


class Trace(NamedTuple):
    """A trace of the sample.

    details: for each span of the tree.
    is_settled: all stored spans were read, and none came in the last minute.
    """

    id: str
    tree: SpanTree
    details: Sequence[Details]
    is_settled: bool


@dataclass(frozen=True, slots=True)
class Sample:
    """The traces that are examined for faults of their instrumentation.

    is_partial: whether the range has more traces.
    """

    traces: Sequence[Trace]
    resources: Mapping[int, Resource]
    is_partial: bool

    def spans(self) -> Iterator[tuple[Trace, Span]]:
        return ((trace, span) for trace in self.traces for span in trace.tree.spans)

    def resource(self, span: Span) -> Resource:
        return self.resources.get(span.resource_id, Resource())


@dataclass(frozen=True)
class _PlannedExtent(TraceExtent):
    """Traces of which only some periods are read."""

    periods_sql: str = "true"

    @property
    def where(self) -> str:
        return f"{super().where} AND ({self.periods_sql})"


async def read_sample(reader: Reader, plan: Plan, service: str) -> Sample:
    """Return traces with a span of a service, or of any service if its name is empty."""
    if not plan.slices:
        return Sample([], {}, False)
    rows = await reader.rows(_TRACES_SQL % plan.requests_sql, own=list(OWN_SERVICES), service=service, most=MAX_TRACES)
    stored = await read_extents(reader, [row["id"] for row in rows])
    extents = [own for row in rows if (own := stored.get(row["id"])) and own.spans <= MAX_SPANS // 4]
    extents = extents[: sum(total <= MAX_SPANS for total in accumulate(own.spans for own in extents))]
    is_partial = plan.share < 1 or len(extents) < (rows[0]["total"] if rows else 0)
    if not extents:
        return Sample([], {}, is_partial)
    extent = _join_extents(extents, plan)
    await to_thread.run_sync(charge, extent.spans, _OPERATIONS_PER_SPAN, f"{extent.spans:,} spans")
    trees = await read_trees(reader, extent)
    lines = await reader.json_lines(_DETAILS_SQL % extent.where, **extent.parameters)
    resources = {
        row["id"]: Resource(row["has_version"], row["has_environment"], row["is_device"])
        for row in await reader.rows(_RESOURCES_SQL % extent.where, extent.parameters)
    }
    return Sample(await to_thread.run_sync(_add_details, trees, lines, extent, reader.now), resources, is_partial)


def _join_extents(extents: Sequence[TraceExtent], plan: Plan) -> TraceExtent:
    """Read the periods of the plan, and a few others, because a wrong clock puts spans far from their trace."""
    ends, slices = [time for own in extents for time in (own.first, own.last)], list(plan.slices)
    for time in ends:
        is_read = any(own.reach.start <= time < own.reach.end for own in slices)
        if not is_read and len(slices) < len(plan.slices) + _MAX_DISTANT_PERIODS:
            period = TimeRange(max(0, time - 10 * SECOND_NS), time + 10 * SECOND_NS)
            slices.append(Slice(period, period))
    sizes = {own.trace_ids[0]: own.spans for own in extents}
    return _PlannedExtent(sizes, min(ends), max(ends), periods_sql=Plan(slices, plan.share, plan.rows).reach_sql)


def _add_details(trees: Mapping[str, SpanTree], lines: Sequence[bytes], extent: TraceExtent, now: int) -> list[Trace]:
    by_span, unread = {}, dict(extent.sizes)
    for trace_id, span_id, kind, scope, count, arrived, attributes, *flags in map(orjson.loads, lines):
        operation = parse_operation(dict(attributes))
        by_span[trace_id, span_id, kind] = Details(scope, count, arrived, operation, *map(bool, flags))
        unread[trace_id] -= 1
    traces = []
    for trace_id, tree in trees.items():
        details = [by_span.get((trace_id, span.id, span.kind), Details()) for span in tree.spans]
        is_quiet = max(own.arrived for own in details) < now - MINUTE_NS
        traces.append(Trace(trace_id, tree, details, is_quiet and not unread[trace_id]))
    return traces
