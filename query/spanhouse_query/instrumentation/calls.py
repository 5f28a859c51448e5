"""The calls of a sample, each with the work of its callee and the call that led to it."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from spanhouse_query.instrumentation.operation import Operation
from spanhouse_query.instrumentation.sample import Sample, Trace
from spanhouse_query.traces.analysis.tree import Span


@dataclass(eq=False, slots=True)
class Call:
    """A client span.

    request: the span of the request or job that made it. outer: the call that sent this request.
    is_stream: whether one of its spans is marked as a stream.
    server: its server span. work: nanoseconds from the start of that span to the last end of a span in its process.
    """

    trace_id: str
    span: Span
    operation: Operation
    request: Span
    outer: Call | None
    server: Span | None = None
    work: int = 0
    is_stream: bool = False

    @property
    def method(self) -> tuple[str, str] | None:
        return (self.server.service, self.server.operation) if self.server else None

    @property
    def callee(self) -> str:
        return self.server.service if self.server else self.operation.peer or self.span.operation

    @property
    def has_failed(self) -> bool:
        return self.span.is_error


def list_calls(sample: Sample, unmarked_streams: Collection[tuple[str, str]]) -> list[Call]:
    """Return the calls, those of each trace in the order of their start.

    Streams are left out, because their deadline is no timeout, and their renewal is no retry.
    """
    calls = (call for trace in sample.traces for call in sorted(_walk(trace), key=lambda call: call.span.start))
    return [call for call in calls if not call.is_stream and call.method not in unmarked_streams]


def _walk(trace: Trace) -> Iterator[Call]:
    tree, calls, wrappers = trace.tree, [], set()
    pending: list[tuple[int, Span, Call | None, Call | None]] = [(i, tree.spans[i], None, None) for i in tree.tops]
    while pending:
        index, request, outer, call = pending.pop()
        span, details = tree.spans[index], trace.details[index]
        if span.kind == "consumer":
            request, outer, call = span, None, None
        elif call and (span.kind == "server" or span.service != call.span.service) and span.kind != "client":
            call.server = call.server or span
            call.is_stream |= details.is_stream
            request, outer, call = span, call, None
        elif span.kind == "client":
            wrappers.add(call)
            call = Call(trace.id, span, details.operation, request, outer, is_stream=details.is_stream)
            calls.append(call)
        # Some servers end their span when the connection closes, while the handler goes on.
        if outer and outer.server is request and span.resource_id == request.resource_id:
            outer.work = max(outer.work, span.end - request.start)
        pending += ((child, request, outer, call) for child in tree.children[index])
    # The span of an SDK around its HTTP requests is no further call.
    return (call for call in calls if call.server or call not in wrappers)
