"""Faults of instrumentation that show in the relations of spans: missing parents, duplicates and wrong clocks.

Each public function examines a sample of traces, and yields an occurrence for each example of its fault. Healthy
systems produce similar traces: a parent is also missing while it still runs, and a retry looks like a duplicate.
Most of the conditions here rule out such cases.

A trace's tree refers to spans by their index. Its `tops` are the spans without a stored parent, and its `root` is the
earliest top that names no parent either.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from itertools import pairwise

from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, SECOND_NS, humanize_duration
from spanhouse_storage.semantics.span_columns import EARLIEST_TIME

from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.instrumentation.sample import Sample, Trace
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.tree import Span

# Any restart can lose a span.
_MIN_BROKEN_TRACES = 3
_SHORT_SPAN = 10 * SECOND_NS
_MIN_SKEW = 50 * MILLISECOND_NS


def find_missing_parents(sample: Sample) -> Iterator[Occurrence]:
    """Yield the spans whose parent is lost, for the services that have such spans in several traces."""
    with_short_parent = _find_operations_with_short_parents(sample)
    by_service: defaultdict[str, list[Occurrence]] = defaultdict(list)
    for trace in sample.traces:
        if not trace.is_settled:  # the parent may be unread, or on its way
            continue
        sampling_rates = {details.adjusted_count for details in trace.details}
        if len(sampling_rates) != 1:  # services with different rates leave gaps on purpose
            continue
        for span in _find_orphans(trace, with_short_parent):
            text = f'Spans such as "{span.operation}" refer to a parent that has not arrived.'
            by_service[span.service].append(Occurrence("missing_parent", span.service, trace.id, span.id, text))
    for occurrences in by_service.values():
        broken_traces = {occurrence.trace_id for occurrence in occurrences}
        if len(broken_traces) >= _MIN_BROKEN_TRACES:
            yield from occurrences


def _find_operations_with_short_parents(sample: Sample) -> set[tuple[str, str]]:
    """Return the pairs of service and operation that have parents in the sample, and only short ones."""
    longest_parent: Counter[tuple[str, str]] = Counter()
    for trace in sample.traces:
        tree = trace.tree
        for span, parent in zip(tree.spans, tree.parents, strict=True):
            if parent >= 0:
                key = span.service, span.operation
                longest_parent[key] = max(longest_parent[key], tree.spans[parent].duration)
    return {key for key, duration in longest_parent.items() if duration < _SHORT_SPAN}


def _find_orphans(trace: Trace, with_short_parent: Collection[tuple[str, str]]) -> list[Span]:
    """Return the spans whose missing parent should have ended, and so should have been sent."""
    tree = trace.tree
    ids = {span.id for span in tree.spans}
    tops = [tree.spans[index] for index in tree.tops]
    orphans = [span for span in tops if span.parent_id and span.parent_id not in ids]
    if tree.root is not None:
        return _without_background_work(orphans, request=tree.spans[tree.root])

    entries = [
        span
        for index, span in zip(tree.tops, tops, strict=True)
        if span.kind in ("server", "consumer") or trace.details[index].has_remote_parent
    ]
    if entries:
        # A browser or load balancer can start a trace without sending spans.
        outside_callers = {span.parent_id for span in entries}
        orphans = [span for span in orphans if span.parent_id not in outside_callers]
        return _without_background_work(orphans, request=entries[0])

    # A job that is still running has no root either. Only other traces tell how long the parent takes.
    trace_duration = max(span.end for span in tree.spans) - tree.spans[0].start
    parents_are_short = all((span.service, span.operation) in with_short_parent for span in orphans)
    if trace_duration < _SHORT_SPAN and parents_are_short:
        return orphans
    return []


def _without_background_work(orphans: list[Span], request: Span) -> list[Span]:
    """Leave out all children of a parent if one of them outlasts the request. That parent may still be running."""
    background_parents = {span.parent_id for span in orphans if span.end > request.end}
    return [span for span in orphans if span.parent_id not in background_parents]


def find_duplicates(sample: Sample) -> Iterator[Occurrence]:
    """Yield the calls that two different instrumentation libraries (scopes) have both recorded."""
    for trace in sample.traces:
        for first, second in _pair_similar_spans(trace):
            scopes = {trace.details[index].scope or "an unnamed tracer" for index in (first, second)}
            if len(scopes) == 1:
                continue
            if _repeats(trace, first, second) or _repeats(trace, second, first):
                span = trace.tree.spans[second]
                subject = " and ".join(sorted(scopes))
                text = f'Both {subject} record the same calls, such as "{span.operation}".'
                yield Occurrence("duplicate_spans", span.service, trace.id, span.id, text, subject=subject)


def _pair_similar_spans(trace: Trace) -> Iterator[tuple[int, int]]:
    """Yield each span with the next one that has the same resource, kind, protocol and target."""
    groups = defaultdict(list)
    for index, (span, details) in enumerate(zip(trace.tree.spans, trace.details, strict=True)):
        operation = details.operation
        if operation.target:
            groups[span.resource_id, span.kind, operation.protocol, operation.target].append(index)
    for group in groups.values():
        yield from pairwise(group)


def _repeats(trace: Trace, outer: int, inner: int) -> bool:
    """Return whether two spans with the same target describe one call."""
    tree, spans = trace.tree, trace.tree.spans
    if tree.parents[inner] == outer:
        # Several children are retries or redirects.
        return sum(spans[child].kind == spans[inner].kind for child in tree.children[outer]) == 1
    # The span of an ORM is often not the parent of the driver's span. Two server libraries can both read the header.
    is_inside = spans[outer].start <= spans[inner].start < spans[inner].end <= spans[outer].end
    is_sibling = spans[outer].parent_id == spans[inner].parent_id
    can_be_sibling = spans[inner].kind == "server" or trace.details[inner].operation.protocol == "database"
    return is_inside and is_sibling and can_be_sibling


def find_wrong_clocks(sample: Sample) -> Iterator[Occurrence]:
    """Yield the spans with impossible times, and the services whose clock differs from that of their caller."""
    # Nobody can set the clocks of browsers and phones.
    on_devices = {span.service for _, span in sample.spans() if sample.resource(span).is_device}
    yield from _find_impossible_times(sample, on_devices)
    for trace in sample.traces:
        yield from _find_clock_skews(trace, on_devices)


def _find_impossible_times(sample: Sample, ignored_services: set[str]) -> Iterator[Occurrence]:
    for trace, span in sample.spans():
        if span.service in ignored_services:
            continue
        # A span with an implausible start is stored at its arrival, and `clock_offset` keeps the difference.
        sent_start = span.start + span.clock_offset
        if span.clock_offset > HOUR_NS:
            text = "Spans start more than an hour after they arrive."
        elif sent_start < EARLIEST_TIME:
            text = "Spans start before the year 2010."
        else:
            continue
        yield Occurrence("wrong_clock", span.service, trace.id, span.id, text)


def _find_clock_skews(trace: Trace, ignored_services: set[str]) -> Iterator[Occurrence]:
    """Yield the services at which calls seem to arrive before they were made, or after they were answered."""
    # Spans that are stored at their arrival say nothing about the other clock.
    moved_services = {span.service for span in trace.tree.spans if span.clock_offset}
    skews = correct_clocks(trace.tree)[1]
    for skew in skews:
        if {skew.caller, skew.callee} & (ignored_services | moved_services):
            continue
        # Adding any time from `earliest_ns` to `latest_ns` to the callee's clock would make all calls possible.
        behind = skew.earliest_ns
        ahead = -(skew.latest_ns or 0)
        least_difference = max(behind, ahead)
        if least_difference < _MIN_SKEW:
            continue
        direction = "behind" if behind > ahead else "ahead of"
        offset = f"{humanize_duration(least_difference)} {direction}"
        text = f"In the example, the clock of {skew.callee} is about {offset} that of {skew.caller}."
        yield Occurrence("wrong_clock", skew.callee, trace.id, None, text, skew.caller, spans=skew.impossible_calls)
