"""The calls of a sample, each with the work of its callee and the call that led to it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from spanhouse_query.instrumentation.operation import Operation
from spanhouse_query.instrumentation.sample import Sample, Trace
from spanhouse_query.traces.analysis.tree import Span


@dataclass(eq=False, slots=True)
class Call:
    """A client span.

    request: the span of the request or job that made it. outer: the call that sent this request.
    server: its server span. work: nanoseconds from the start of that span to the last end of a span in its process.
    """

    trace_id: str
    span: Span
    operation: Operation
    request: Span
    outer: Call | None
    server: Span | None = None
    work: int = 0

    @property
    def callee(self) -> str:
        return self.server.service if self.server else self.operation.peer or self.span.operation

    @property
    def has_failed(self) -> bool:
        return self.span.is_error or self.operation.has_failed


def list_calls(sample: Sample) -> list[Call]:
    """Return the calls, those of each trace in the order of their start."""
    return [call for trace in sample.traces for call in sorted(_walk(trace), key=lambda call: call.span.start)]


def _walk(trace: Trace) -> Iterator[Call]:
    tree, calls, wrappers = trace.tree, [], set()
    pending: list[tuple[int, Span, Call | None, Call | None]] = [(i, tree.spans[i], None, None) for i in tree.tops]
    while pending:
        index, request, outer, call = pending.pop()
        span = tree.spans[index]
        if span.kind == "consumer":
            request, outer, call = span, None, None
        elif span.kind == "server" and call:
            call.server = call.server or span
            request, outer, call = span, call, None
        elif span.kind == "client":
            wrappers.add(call)
            call = Call(trace.id, span, trace.details[index].operation, request, outer)
            calls.append(call)
        # Some servers end their span when the connection closes, while the handler goes on.
        if outer and outer.server is request and span.resource_id == request.resource_id:
            outer.work = max(outer.work, span.end - request.start)
        pending += ((child, request, outer, call) for child in tree.children[index])
    # The span of an SDK around its HTTP requests is no further call.
    return (call for call in calls if call.server or call not in wrappers)
