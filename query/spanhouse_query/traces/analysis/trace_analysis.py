"""Endpoint that explains the duration and the failures of one trace."""

from collections import defaultdict
from typing import Any, Literal

from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.concurrently import run_both

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import TraceSpansParameters
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.analysis.clock_skew import ClockCorrection, ClockSkew, correct_clocks, list_corrections
from spanhouse_query.traces.analysis.critical_path import find_critical_path
from spanhouse_query.traces.analysis.outline import OutlineRow, list_rows
from spanhouse_query.traces.analysis.path_analysis import OperationShare, ServiceShare, compute_shares, sum_by_service
from spanhouse_query.traces.analysis.patterns import (
    find_failures,
    find_queued_messages,
    find_repeated_calls,
    find_retries,
    is_sequential,
)
from spanhouse_query.traces.analysis.sentences import describe_findings
from spanhouse_query.traces.analysis.tree import Span, SpanTree, read_tree
from spanhouse_query.traces.calls import NO_CALL, Call, Calls, read_calls
from spanhouse_query.traces.extent import MAX_SPANS, locate_trace
from spanhouse_query.traces.steps import find_step

MAX_ITEMS = 50
_MAX_SEGMENTS = 1_000
_MAX_PATH_LENGTH = 1_000


class AnalysisParameters(TraceSpansParameters):
    calls: Literal["true", "false"] = Field(
        "false", description="true: add the status code, peer, statement and path of each span."
    )
    outline: Literal["false", "folded", "all"] = Field(
        "false", description="folded: add the spans as rows, with one row for equal calls. all: with a row for each."
    )


class SpanName(BaseModel):
    """A span of the trace."""

    span_id: str = Field(description="Id of the span, in hexadecimal.")
    service: str = Field(description="Name of the service.")
    operation: str = Field(description="Name of the span.")


class CriticalSegment(SpanName):
    """A time during which the trace waited for one span."""

    start: str = Field(description="Nanoseconds since 1970.")
    duration_ns: int = Field(description="How long the trace waited.")


class FailurePath(BaseModel):
    """A failure with its origin, and the spans that failed because of it."""

    origin: SpanName = Field(description="The failed span to which no other failure spread.")
    message: str = Field(description="Type and message of its exception, or the description of its status.")
    path: list[SpanName] = Field(description="Failed spans from the origin upwards; at most 1,000.")
    reached_root: bool = Field(description="Whether the failure led up to the root span.")


class CallTarget(BaseModel):
    """What a span called."""

    peer: str = Field(description="The service, host, database or queue, or an empty text.")
    statement: str = Field(description="The statement without its values, or an empty text.")
    target: str = Field(description="The target of the step: the peer, without what differs between two runs.")
    step: str = Field(description="The text of the step: the statement, the route or the name, without values.")


class CallGroup(CallTarget):
    """Spans with the same step, peer, path and status code."""

    status_code: str = Field(description="Such as `HTTP 429` or `gRPC 14`, or an empty text.")
    path: str = Field(description="The path of the called URL without its query, or an empty text.")
    spans: list[str] = Field(description="Span ids.")


class RepeatedCalls(CallTarget):
    """Five or more equal calls of one parent."""

    parent: SpanName = Field(description="The span that made the calls.")
    service: str = Field(description="Name of the service.")
    operation: str = Field(description="Name of the span.")
    calls: int = Field(description="Number of calls.")
    duration_ns: int = Field(description="Total duration of the calls.")
    in_turn: bool = Field(description="true: one after the other (N+1 queries). false: at the same time (fan-out).")


class RetriedCall(CallTarget):
    """A call that was repeated after it had failed."""

    service: str = Field(description="Name of the service.")
    operation: str = Field(description="Name of the span.")
    spans: list[str] = Field(description="Span ids of the attempts in order.")
    succeeded: bool = Field(description="Whether the last attempt succeeded.")


class QueuedMessage(BaseModel):
    """A message and its time in the queue."""

    producer: SpanName = Field(description="The span that sent it.")
    consumer: SpanName = Field(description="The span that received it.")
    waited_ns: int = Field(description="Time in the queue.")


class MissingParent(BaseModel):
    """A span that is missing, but is the parent of others."""

    span_id: str = Field(description="Id of the span, in hexadecimal.")
    children: list[SpanName] = Field(description="Spans that name it as their parent.")


class TraceFindings(BaseModel):
    """What explains the duration and the failures of a trace."""

    trace_id: str = Field(description="Id of the trace, in hexadecimal.")
    duration_ns: int = Field(description="Duration of the whole trace.")
    spans: int = Field(description="Number of spans.")
    roots: int = Field(description="Number of spans without a parent; a complete trace has one.")
    services: list[ServiceShare] = Field(description="Sorted by their share of the critical path.")
    operations: list[OperationShare] = Field(description="The 50 with the greatest share of the critical path, sorted.")
    critical_path: list[CriticalSegment] = Field(description="The 1,000 longest segments, in order of time.")
    failures: list[FailurePath] = Field(description="The 50 longest paths, sorted.")
    repeated: list[RepeatedCalls] = Field(description="The 50 with the longest total duration, sorted.")
    retries: list[RetriedCall] = Field(description="At most 50.")
    queued: list[QueuedMessage] = Field(description="The 50 that waited longest, sorted.")
    missing_parents: list[MissingParent] = Field(description="At most 50.")
    clock_skew: list[ClockSkew] = Field(description="Pairs of services whose clocks disagree.")
    clock_corrections: list[ClockCorrection] = Field(description="The corrections that follow from them.")


class TraceOutline(BaseModel):
    """A trace as lines for people to read."""

    start: str = Field(description="Start of the trace, nanoseconds since 1970.")
    errors: int = Field(description="Number of failed spans.")
    rows: list[OutlineRow] = Field(description="Each before its children, which are sorted by start.")
    findings: list[str] = Field(description="A sentence for each finding, except failures.")


class TraceAnalysis(TraceFindings):
    """What explains the duration and the failures of a stored trace."""

    calls: list[CallGroup] | None = Field(description="Null without the parameter `calls`.")
    outline: TraceOutline | None = Field(default=None, description="Null without the parameter `outline`.")
    meta: Meta


@stops_at_deadline
async def trace_analysis(context: RequestContext, parameters: AnalysisParameters) -> TraceAnalysis:
    """Analyse the spans that have arrived so far, but at most MAX_SPANS."""
    extent = await locate_trace(context.reader, parameters.trace_id)
    tree, calls = await run_both(read_tree(context.reader, extent), read_calls(context, extent))
    analysis = await to_thread.run_sync(analyse_tree, tree, calls)
    groups = await to_thread.run_sync(group_calls, tree, calls) if parameters.calls == "true" else None
    meta = await context.reader.meta(truncated=extent.spans > MAX_SPANS)
    answer = TraceAnalysis(trace_id=extent.trace_ids[0], **analysis, calls=groups, meta=meta)
    if parameters.outline != "false":
        answer.outline = await to_thread.run_sync(_outline, tree, calls, answer, parameters.outline == "folded")
    return answer


def _outline(original: SpanTree, calls: Calls, findings: TraceFindings, folds: bool) -> TraceOutline:
    tree, _ = correct_clocks(original)
    return TraceOutline(
        start=str(tree.spans[0].start),
        errors=sum(span.is_error for span in tree.spans),
        rows=list_rows(tree, calls, {segment.span_id for segment in findings.critical_path}, folds=folds),
        findings=list(describe_findings(findings.model_dump(exclude={"calls", "critical_path", "failures"}))),
    )


def analyse_tree(original: SpanTree, calls: Calls) -> dict[str, Any]:
    """Analyse a trace. Return the fields of the model TraceFindings except `trace_id`."""
    tree, clock_skew = correct_clocks(original)
    critical_path = find_critical_path(tree)
    operations = compute_shares([(tree, critical_path)])
    longest_segments = sorted(critical_path, key=lambda segment: segment.start - segment.end)
    return {
        "duration_ns": max(span.end for span in tree.spans) - tree.spans[0].start,
        "spans": len(tree.spans),
        "roots": sum(not span.parent_id for span in tree.spans),
        "services": sum_by_service(operations),
        "operations": operations[:MAX_ITEMS],
        "critical_path": [
            CriticalSegment(**_names(tree.spans[index]), start=str(start), duration_ns=end - start)
            for start, end, index in sorted(longest_segments[:_MAX_SEGMENTS])
        ],
        "failures": [
            FailurePath(
                origin=SpanName(**_names(path[0])),
                message=path[0].message,
                path=[SpanName(**_names(span)) for span in path[:_MAX_PATH_LENGTH]],
                reached_root=not path[-1].parent_id,
            )
            for path in find_failures(tree, MAX_ITEMS)
        ],
        "repeated": [
            RepeatedCalls(
                parent=SpanName(**_names(parent)),
                **_call_names(spans[0], calls),
                calls=len(spans),
                duration_ns=sum(span.duration for span in spans),
                in_turn=is_sequential(spans),
            )
            for parent, spans in find_repeated_calls(tree, calls)[:MAX_ITEMS]
        ],
        "retries": [
            RetriedCall(
                **_call_names(attempts[0], calls),
                spans=[attempt.id for attempt in attempts],
                succeeded=not attempts[-1].is_error,
            )
            for attempts in find_retries(tree, calls)[:MAX_ITEMS]
        ],
        "queued": [
            QueuedMessage(producer=SpanName(**_names(producer)), consumer=SpanName(**_names(consumer)), waited_ns=delay)
            for delay, producer, consumer in find_queued_messages(tree)[:MAX_ITEMS]
        ],
        "missing_parents": _missing_parents(tree)[:MAX_ITEMS],
        "clock_skew": clock_skew,
        "clock_corrections": list_corrections(original),
    }


def _names(span: Span) -> dict[str, str]:
    return {"span_id": span.id, "service": span.service, "operation": span.operation}


def _call_names(span: Span, calls: Calls) -> dict[str, str]:
    call = calls.get(span.id, NO_CALL)
    return {"service": span.service, "operation": span.operation, **_describe_target(span.operation, call)}


def _describe_target(operation: str, call: Call) -> dict[str, str]:
    step = find_step(operation, call)
    return {"peer": call.peer, "statement": call.statement, "target": step.target, "step": step.text}


def group_calls(tree: SpanTree, calls: Calls) -> list[CallGroup]:
    span_ids: dict[tuple[str, Call], list[str]] = defaultdict(list)
    for span in tree.spans:
        span_ids[span.operation, calls.get(span.id, NO_CALL)._replace(served_path="")].append(span.id)
    return [
        CallGroup(status_code=call.status_code, path=call.path, spans=ids, **_describe_target(operation, call))
        for (operation, call), ids in span_ids.items()
        if call != NO_CALL
    ]


def _missing_parents(tree: SpanTree) -> list[MissingParent]:
    children: dict[str, list[SpanName]] = defaultdict(list)
    for span in (tree.spans[index] for index in tree.tops):
        if span.parent_id:
            children[span.parent_id].append(SpanName(**_names(span)))
    return [MissingParent(span_id=parent_id, children=names) for parent_id, names in children.items()]
