"""Endpoint that compares a trace with another one, or with recent traces of the same operation."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import accumulate
from statistics import median

from anyio import to_thread
from pydantic import BaseModel, Field

from spanhouse_query.filters.ast import IS_ROOT, And, Compare
from spanhouse_query.filters.ast import Field as SpanField
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters, TraceIdPrefix
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.ownership import ENVIRONMENT_SQL
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.critical_path import compute_self_times
from spanhouse_query.traces.analysis.tree import Span, SpanTree, read_tree, read_trees
from spanhouse_query.traces.diff.answer import RequestChange
from spanhouse_query.traces.diff.comparison import compare
from spanhouse_query.traces.diff.requests import SpanRecord, collect_requests
from spanhouse_query.traces.diff.stored import read_trace_records
from spanhouse_query.traces.extent import MAX_SPANS, NO_TRACES, TraceExtent, locate_trace
from spanhouse_query.traces.search import locate_recent_traces

_MAX_BASE_TRACES = 50
_MAX_DIFFERENCES = 500
# Deeper spans count for their ancestor at this depth.
_MAX_DEPTH = 50
_ENVIRONMENT_SQL = f"""
SELECT {ENVIRONMENT_SQL} AS environment FROM resources
WHERE tenant = {{tenant:String}}
    AND id IN (SELECT resource_id FROM spans_v2 WHERE %s AND span_id = unhex({{span_id:String}})::FixedString(8))
LIMIT 1
"""


class ComparisonParameters(RangeParameters):
    """The traces to compare. The time range limits the search for recent traces."""

    trace: TraceIdPrefix = Field(description="Id of the trace to explain.")
    base: TraceIdPrefix | None = Field(
        None,
        description="Id of the trace to compare with. The default is up to 50 recent traces whose root span has the "
        "same service and operation.",
    )


class PathTotals(BaseModel):
    """Number of spans with the same path, and their time."""

    spans: int = Field(description="Number of spans.")
    errors: int = Field(description="Number of failed spans.")
    self_ns: int = Field(description="Time in which none of their children was running.")


class PathDifference(BaseModel):
    """Difference between the spans with the same path in both traces."""

    path: list[str] = Field(description="Service and name of each span from the root to these; of a call, its step.")
    trace: PathTotals = Field(description="The totals of the examined trace.")
    base: PathTotals = Field(description="Medians, if there are several base traces.")
    present: float = Field(description="Share of the base traces that have such spans.")
    slower_ns: int = Field(description="How much longer these spans took than in the base; negative if less.")


class Comparison(BaseModel):
    """Differences between a trace and one or more base traces."""

    trace_id: str = Field(description="Id of the trace, in hexadecimal.")
    duration_ns: int = Field(description="Duration of the whole trace.")
    base_traces: int = Field(description="Number of base traces.")
    base_duration_ns: int = Field(description="Median duration of the base traces.")
    differences: list[PathDifference] = Field(description="The 500 greatest differences in time, sorted.")
    changes: list[RequestChange] = Field(description="The requests whose steps differ, as in /diff; at most 500.")
    meta: Meta


@stops_at_deadline
async def trace_comparison(context: RequestContext, parameters: ComparisonParameters) -> Comparison:
    extent = await locate_trace(context.reader, parameters.trace, "trace")
    tree, _ = await to_thread.run_sync(correct_clocks, await read_tree(context.reader, extent))
    if parameters.base:
        candidates = [await locate_trace(context.reader, parameters.base, "base")]
    else:
        candidates = await _find_similar_traces(context, parameters, tree, extent)
    # As many of the first base traces as MAX_SPANS allows, but at least one.
    totals = accumulate(extent.spans for extent in candidates)
    base_extents = candidates[: max(1, sum(total <= MAX_SPANS for total in totals))]
    base_extent = sum(base_extents, NO_TRACES)
    trees = await read_trees(context.reader, base_extent)
    if not trees:
        raise not_found(f"there is no other trace of {_root(tree).operation} in the time range")
    records, base_records = [await read_trace_records(context, own) for own in (extent, base_extent)]
    (tree,) = await to_thread.run_sync(_name_steps, {extent.trace_ids[0]: tree}, records)
    corrected = await to_thread.run_sync(lambda: {key: correct_clocks(tree)[0] for key, tree in trees.items()})
    base_trees = await to_thread.run_sync(_name_steps, corrected, base_records)
    differences = await to_thread.run_sync(_compare_trees, tree, base_trees)
    before, after = [await to_thread.run_sync(collect_requests, own) for own in (base_records, records)]
    changes = (await to_thread.run_sync(lambda: compare(before, after, is_live=False))).changes
    return Comparison(
        trace_id=extent.trace_ids[0],
        duration_ns=_duration(tree),
        base_traces=len(base_trees),
        base_duration_ns=round(median(map(_duration, base_trees))),
        differences=[_difference(*difference) for difference in differences[:_MAX_DIFFERENCES]],
        changes=changes[:_MAX_DIFFERENCES],
        meta=await context.reader.meta(
            truncated=max(len(differences), len(changes)) > _MAX_DIFFERENCES
            or len(base_extents) < len(candidates)
            or any(extent.spans > MAX_SPANS for extent in (extent, *base_extents))
        ),
    )


async def _read_environment(reader: Reader, extent: TraceExtent, span_id: str) -> str | None:
    sql = extent.with_copies(_ENVIRONMENT_SQL % extent.where)
    rows = await reader.rows(sql, extent.parameters, span_id=span_id)
    return rows[0]["environment"] if rows else None


async def _find_similar_traces(
    context: RequestContext, parameters: ComparisonParameters, tree: SpanTree, extent: TraceExtent
) -> list[TraceExtent]:
    """Return the latest other traces whose root span has the same service, operation and environment as in `tree`."""
    root = _root(tree)
    context = context.in_environment(await _read_environment(context.reader, extent, root.id))
    is_other_root = And((IS_ROOT, Compare(SpanField("trace_id"), "!=", extent.trace_ids[0])))
    where = await build_span_filter(
        context.reader, parameters.range, is_other_root, service=root.service, operation=root.operation
    )
    return await locate_recent_traces(context.reader, parameters.range, where, _MAX_BASE_TRACES)


def _name_steps(trees: Mapping[str, SpanTree], records: Sequence[SpanRecord]) -> list[SpanTree]:
    """Return trees in which each call has its step as its operation."""
    steps = {(record.trace_id, record.span_id): record.work.step for record in records if record.work.is_call}

    def rename(trace_id: str, span: Span) -> Span:
        if not (step := steps.get((trace_id, span.id))):
            return span
        return replace(span, operation=f"{step.text} at {step.target}" if step.target else step.text)

    return [replace(tree, spans=[rename(key, span) for span in tree.spans]) for key, tree in trees.items()]


def _root(tree: SpanTree) -> Span:
    return tree.spans[tree.root or 0]


def _duration(tree: SpanTree) -> int:
    return max(span.end for span in tree.spans) - tree.spans[0].start


# Services and operations from the root span to a span.
type Path = tuple[tuple[str, str], ...]


# Number of spans and errors, and self time in nanoseconds, as in PathTotals.
type Totals = list[int]


def _compare_trees(tree: SpanTree, base_trees: Sequence[SpanTree]) -> list[tuple[Path, Totals, Totals, float]]:
    """Compare the spans on each path with the medians of all base traces, in which a missing path counts as 0.

    The last values are the shares of base traces with the path. The greatest differences in time come first.
    """
    totals, base_totals = _totals_by_path(tree), [_totals_by_path(base) for base in base_trees]
    differences = []
    for path in dict.fromkeys([*totals, *(path for base in base_totals for path in base)]):
        bases = [base[path] for base in base_totals if path in base]
        missing = [[0, 0, 0]] * (len(base_totals) - len(bases))
        medians = [round(median(values)) for values in zip(*bases, *missing, strict=True)]
        differences.append((path, totals[path], medians, len(bases) / len(base_totals)))
    return sorted(differences, key=lambda difference: (-abs(difference[1][2] - difference[2][2]), difference[0]))


def _totals_by_path(tree: SpanTree) -> defaultdict[Path, Totals]:
    paths: list[Path] = [()] * len(tree.spans)
    totals: defaultdict[Path, Totals] = defaultdict(lambda: [0, 0, 0])
    self_times = compute_self_times(tree)
    pending = list(tree.tops)
    while pending:
        index = pending.pop()
        pending += tree.children[index]
        span, parent = tree.spans[index], tree.parents[index]
        parent_path = paths[parent] if parent >= 0 else ()
        path = parent_path if len(parent_path) >= _MAX_DEPTH else (*parent_path, (span.service, span.operation))
        paths[index] = path
        total = totals[path]
        total[0] += 1
        total[1] += span.is_error
        total[2] += self_times[index]
    return totals


def _difference(path: Path, totals: Totals, medians: Totals, present: float) -> PathDifference:
    trace, base = (PathTotals(spans=spans, errors=errors, self_ns=time) for spans, errors, time in (totals, medians))
    return PathDifference(
        path=[f"{service}: {operation}" for service, operation in path],
        trace=trace,
        base=base,
        present=round(present, 4),
        slower_ns=trace.self_ns - base.self_ns,
    )
