"""Critical path of a trace, which consists of the spans that determine its duration, and self times of spans.

The path is found backwards from the end of a span. Before its end, the span waited for the child that ended last;
before the start of that child, for the child that ended closest to this start, also if it ended later. A span itself is
on the path only while none of its children runs. Nobody waits for what a child does after the end of its parent. The
web page computes the same path; docs/reference/critical-path-vectors.json tests both.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from spanhouse_query.traces.analysis.tree import SpanTree

_NO_SPAN = -1


class PathSegment(NamedTuple):
    """Part of a trace's critical path, in which the trace waited for one span.

    start, end: nanoseconds since 1970. span: index of the span in the tree.
    """

    start: int
    end: int
    span: int


def find_critical_path(tree: SpanTree) -> list[PathSegment]:
    """Return the critical path in order of time. Without a root span, it covers all spans without a stored parent."""
    if not tree.spans:
        return []
    spans = tree.spans if tree.root is None else [tree.spans[tree.root]]
    start, end = min(span.start for span in spans), max(span.end for span in spans)
    path: list[PathSegment] = []
    pending = [[PathSegment(start, end, _NO_SPAN if tree.root is None else tree.root)]]
    while pending:
        periods = pending.pop()
        parent = periods[0].span
        segments = _divide(tree, periods, tree.tops if parent == _NO_SPAN else tree.children[parent])
        for span, own_periods in segments.items():
            if span == parent or not tree.children[span]:
                path += own_periods
            else:
                pending.append(own_periods)
    return sorted(segment for segment in path if segment.span != _NO_SPAN)


def _divide(tree: SpanTree, periods: Sequence[PathSegment], children: Iterable[int]) -> dict[int, list[PathSegment]]:
    """Divide the periods of a span among it and its children. Periods and results have the latest segment first."""
    first, last = periods[-1].start, periods[0].end
    clipped = (PathSegment(max(first, tree.spans[i].start), min(last, tree.spans[i].end), i) for i in children)
    # In both stacks, the child whose end is closest to `end` is on top.
    ended = sorted((child for child in clipped if child.start < child.end), key=lambda child: (child.end, child.start))
    running: list[PathSegment] = []
    segments = defaultdict(list)
    for period_start, end, parent in periods:
        while end > period_start:
            while ended and ended[-1].end >= end:
                running.append(ended.pop())
            while running and running[-1].start >= end:
                running.pop()
            previous_end = ended[-1].end if ended else first
            if not running:
                span, start = parent, previous_end
            elif running[-1].end - end > end - previous_end:
                # This child runs beside a sequence of others, and gets only the pause between two of them.
                span, start = running[-1].span, max(running[-1].start, previous_end)
            else:
                span, start = running[-1].span, running[-1].start
            start = max(start, period_start)
            segments[span].append(PathSegment(start, end, span))
            end = start
    return segments


def compute_self_times(tree: SpanTree) -> list[int]:
    """Return for each span the time in nanoseconds in which none of its children was running."""
    return [span.duration - _time_of_children(tree, index) for index, span in enumerate(tree.spans)]


def _time_of_children(tree: SpanTree, index: int) -> int:
    parent, total = tree.spans[index], 0
    latest_end = parent.start
    for child in (tree.spans[child] for child in tree.children[index]):  # sorted by start
        start, end = max(child.start, latest_end), min(child.end, parent.end)
        if start < end:
            total += end - start
            latest_end = end
    return total
