"""Requests with the steps that they run, from the spans of a file or of the store."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from spanhouse_query.store_access.compute_budget import checked
from spanhouse_query.traces.calls import Call
from spanhouse_query.traces.steps import Step, find_step, is_call, mask_ids


@dataclass(slots=True)
class Calls:
    """The calls of one step in one request. is_specific: whether they have a statement or a path."""

    is_specific: bool
    count: int = 0
    duration_ns: int = 0
    failed: int = 0


@dataclass(eq=False, slots=True)
class Request:
    """A request with the calls of its own service.

    attributes, resource: those of its span and of its sender. weight: the requests that it represents.
    """

    service: str
    name: str
    trace_id: str
    start: int
    duration: int
    attributes: Mapping[str, str]
    resource: Mapping[str, str]
    weight: float = 1.0
    steps: dict[Step, Calls] = field(default_factory=dict)

    @property
    def version(self) -> str:
        return self.resource.get("service.version", "")

    @property
    def total(self) -> int:
        return sum(calls.count for calls in self.steps.values())


@dataclass(slots=True)
class RequestSet:
    """One side of a comparison. outside: the calls that belong to no request, as in a fixture, by service and step."""

    requests: list[Request] = field(default_factory=list)
    outside: Counter[tuple[str, Step]] = field(default_factory=Counter)
    is_sample: bool = False

    def by_name(self) -> dict[tuple[str, str], list[Request]]:
        groups: dict[tuple[str, str], list[Request]] = {}
        for request in self.requests:
            groups.setdefault((request.service, request.name), []).append(request)
        return groups


class Work(NamedTuple):
    """What a span does. is_specific: whether it has a statement or a path."""

    step: Step
    is_call: bool
    is_specific: bool


class SpanRecord(NamedTuple):
    """A span. request: set for one that is a request or a SERVER span. is_selected: whether it matches a filter."""

    trace_id: str
    span_id: str
    parent_id: str
    service: str
    kind: str
    duration: int
    has_failed: bool
    work: Work
    is_request: bool
    request: Request | None
    is_selected: bool = True


def describe_work(kind: str, name: str, call: Call) -> Work:
    return Work(find_step(name, call), is_call(kind, name, call), bool(call.statement or call.path))


def name_request(span_name: str, request_name: str) -> str:
    return mask_ids(request_name or span_name)


def collect_requests(records: Iterable[SpanRecord]) -> RequestSet:
    """Give each call to the nearest request above it. Return the requests that have a selected span."""
    traces: dict[str, dict[str, SpanRecord]] = {}
    for record in checked(records):
        traces.setdefault(record.trace_id, {})[record.span_id] = record
    result = RequestSet()
    for spans in checked(traces.values()):
        _collect_trace(spans, result)
    return result


def _collect_trace(spans: Mapping[str, SpanRecord], result: RequestSet) -> None:
    children: dict[str, list[SpanRecord]] = {}
    for span in spans.values():
        children.setdefault(span.parent_id if span.parent_id in spans else "", []).append(span)
    selected: dict[Request, None] = {}
    # Each item has a span, the span of its request, and whether its parent is a call.
    pending: list[tuple[SpanRecord, SpanRecord | None, bool]] = [(span, None, False) for span in children.get("", ())]
    while pending:
        span, owner, is_in_call = pending.pop()
        below = children.get(span.span_id, ())
        # Ingest decides by their durations whether a SERVER span is a part of a job, such as the span of a test.
        is_in_job = span.kind == "server" and owner is not None and owner.kind not in ("server", "consumer")
        if span.is_request or is_in_job:
            owner = span
        elif span.work.is_call and _counts(span, below, is_in_call):
            if owner and owner.request:
                _add_call(owner.request, span)
            elif span.is_selected:
                result.outside[span.service, span.work.step] += 1
        if span.is_selected and owner and owner.request:
            selected[owner.request] = None
        pending += [(child, owner, span.work.is_call) for child in below]
    result.requests += selected


def _counts(call: SpanRecord, children: Iterable[SpanRecord], is_in_call: bool) -> bool:
    """Return whether a span stands for its call. An ORM or an SDK has a span around those of its driver."""
    if is_in_call and not call.work.is_specific:
        return False
    return not any(child.work.is_call and child.work.is_specific for child in children)


def _add_call(request: Request, span: SpanRecord) -> None:
    calls = request.steps.get(span.work.step) or request.steps.setdefault(span.work.step, Calls(span.work.is_specific))
    calls.count += 1
    calls.duration_ns += span.duration
    calls.failed += span.has_failed
