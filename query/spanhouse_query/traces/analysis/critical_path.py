"""Critical path of a trace, which consists of the spans that determine its duration, and self times of spans.

The path is found backwards from the end of a span. Before its end, the span waited for the child that ended last;
before the start of that child, for the child that had ended last by then. Without such a child, the span itself was
working. Nobody waits for what a child does after the end of its parent. The web page computes the same path;
docs/reference/critical-path-vectors.json tests both.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from spanhouse_query.traces.analysis.tree import SpanTree


class PathSegment(NamedTuple):
    """Part of a trace's critical path, in which the trace waited for one span.

    start, end: nanoseconds since 1970. span: index of the span in the tree.
    """

    start: int
    end: int
    span: int


def find_critical_path(tree: SpanTree) -> list[PathSegment]:
    """Return the critical path in order of time. Without a root span, it covers all spans without a stored parent."""
    path: list[PathSegment] = []
    pending = _first_segments(tree)
    while pending:
        start, end, span = pending.pop()
        children, gaps = _waited_for(tree, tree.children[span], start, end)
        path += [PathSegment(*gap, span) for gap in gaps]
        pending += children
    return sorted(path)


def _first_segments(tree: SpanTree) -> list[PathSegment]:
    if not tree.spans:
        return []
    if tree.root is not None:
        return [PathSegment(tree.spans[tree.root].start, tree.spans[tree.root].end, tree.root)]
    start, end = min(span.start for span in tree.spans), max(span.end for span in tree.spans)
    return _waited_for(tree, tree.tops, start, end)[0]


def _waited_for(
    tree: SpanTree, spans: Iterable[int], start: int, end: int
) -> tuple[list[PathSegment], list[tuple[int, int]]]:
    """Find the critical path through sibling spans in a time range.

    Return its segments, and the gaps in which the parent waited for none of the siblings.

    spans: indexes of the siblings in the tree.
    """
    candidates = [
        PathSegment(max(start, tree.spans[span].start), min(end, tree.spans[span].end), span) for span in spans
    ]
    segments: list[PathSegment] = []
    gaps: list[tuple[int, int]] = []
    by_end = sorted(
        (segment for segment in candidates if segment.start < segment.end),
        key=lambda segment: (-segment.end, segment.start),
    )
    for segment in by_end:
        if segment.end > end:
            continue
        if segment.end < end:
            gaps.append((segment.end, end))
        segments.append(segment)
        end = segment.start
    return segments, [*gaps, (start, end)] if end > start else gaps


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
