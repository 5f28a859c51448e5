"""Findings about the relations of spans within a trace: missing parents, duplicates and clocks."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from itertools import pairwise

from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS, SECOND_NS, humanize_duration

from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.instrumentation.sample import Sample, Trace
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.tree import Span, SpanTree

# Any restart can lose a span.
_MIN_BROKEN_TRACES = 3
_SHORT_SPAN = 10 * SECOND_NS
_MIN_SKEW = 50 * MILLISECOND_NS
# Spans from before 2000 cannot be from an imported file.
_EARLIEST_TIME = 30 * 365 * DAY_NS


def find_missing_parents(sample: Sample) -> Iterator[Occurrence]:
    longest_parent: Counter[tuple[str, str]] = Counter()
    for tree in (trace.tree for trace in sample.traces):
        for span, parent in zip(tree.spans, tree.parents, strict=True):
            if parent >= 0:
                key = span.service, span.operation
                longest_parent[key] = max(longest_parent[key], tree.spans[parent].duration)
    with_short_parent = {key for key, duration in longest_parent.items() if duration < _SHORT_SPAN}
    by_service: defaultdict[str, list[Occurrence]] = defaultdict(list)
    for trace in sample.traces:
        # Services with different sampling rates leave gaps on purpose.
        if trace.is_settled and len({own.adjusted_count for own in trace.details}) == 1:
            for span in _find_orphans(trace.tree, with_short_parent):
                text = f'Spans such as "{span.operation}" refer to a parent that has not arrived.'
                by_service[span.service].append(Occurrence("missing_parent", span.service, trace.id, span.id, text))
    for orphans in by_service.values():
        if len({own.trace_id for own in orphans}) >= _MIN_BROKEN_TRACES:
            yield from orphans


def _find_orphans(tree: SpanTree, with_short_parent: Collection[tuple[str, str]]) -> list[Span]:
    """Return the spans whose missing parent should have ended. with_short_parent: services and operations."""
    ids, tops = {span.id for span in tree.spans}, [tree.spans[index] for index in tree.tops]
    orphans = [span for span in tops if span.parent_id and span.parent_id not in ids]
    if tree.root is not None:
        request = tree.spans[tree.root]
    elif entries := [span for span in tops if span.kind in ("server", "consumer")]:
        # A browser or load balancer can start a trace without sending spans.
        request, callers = entries[0], {span.parent_id for span in entries}
        orphans = [span for span in orphans if span.parent_id not in callers]
    else:
        # A job that is still running has no root either. Only other traces tell how long the parent takes.
        is_short = max(span.end for span in tree.spans) - tree.spans[0].start < _SHORT_SPAN
        return orphans if is_short and all((s.service, s.operation) in with_short_parent for s in orphans) else []
    in_background = {span.parent_id for span in orphans if span.end > request.end}
    return [span for span in orphans if span.parent_id not in in_background]


def find_duplicates(sample: Sample) -> Iterator[Occurrence]:
    for trace in sample.traces:
        spans, groups = trace.tree.spans, defaultdict(list)
        for index, (span, details) in enumerate(zip(spans, trace.details, strict=True)):
            if details.operation.target:
                groups[span.resource_id, span.kind, details.operation.protocol, details.operation.target].append(index)
        for first, second in (pair for group in groups.values() for pair in pairwise(group)):
            scopes = sorted({trace.details[index].scope or "an unnamed tracer" for index in (first, second)})
            if len(scopes) == 2 and (_repeats(trace, first, second) or _repeats(trace, second, first)):
                span, subject = spans[second], " and ".join(scopes)
                text = f'Both {subject} record the same calls, such as "{span.operation}".'
                yield Occurrence("duplicate_spans", span.service, trace.id, span.id, text, subject=subject)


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
    # Nobody can set the clocks of browsers and phones.
    ignored = {span.service for _, span in sample.spans() if sample.resource(span).is_device}
    for trace, span in sample.spans():
        is_ahead = span.clock_offset > HOUR_NS
        if span.service not in ignored and (is_ahead or span.start + span.clock_offset < _EARLIEST_TIME):
            text = f"Spans start {'more than an hour after they arrive' if is_ahead else 'before the year 2000'}."
            yield Occurrence("wrong_clock", span.service, trace.id, span.id, text)
    for trace in sample.traces:
        # Spans that are stored at their arrival say nothing about the other clock.
        moved = {span.service for span in trace.tree.spans if span.clock_offset}
        for skew in correct_clocks(trace.tree)[1]:
            behind, ahead = skew.earliest_ns, -(skew.latest_ns or 0)
            if max(behind, ahead) >= _MIN_SKEW and (ignored | moved).isdisjoint((skew.caller, skew.callee)):
                offset = f"{humanize_duration(max(behind, ahead))} {'behind' if behind > ahead else 'ahead of'}"
                text = f"In the example, the clock of {skew.callee} is about {offset} that of {skew.caller}."
                calls = skew.impossible_calls
                yield Occurrence("wrong_clock", skew.callee, trace.id, None, text, skew.caller, spans=calls)
