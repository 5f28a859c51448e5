"""Patterns that explain the duration or the failure of a trace, such as repeated calls and retries.

docs/reference/results.md defines these patterns for users.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from spanhouse_query.traces.analysis.tree import Span, SpanTree
from spanhouse_query.traces.calls import NO_CALL, Calls
from spanhouse_query.traces.steps import MIN_REPETITIONS, find_step


def find_repeated_calls(tree: SpanTree, calls: Calls) -> list[tuple[Span, list[Span]]]:
    """Return groups of at least MIN_REPETITIONS equal calls with their parent, sorted by total duration.

    A group that only consists of retries is left out.
    """
    groups = [
        (parent, spans)
        for parent, spans in _equal_siblings(tree, calls)
        if len(spans) >= MIN_REPETITIONS and spans not in _find_retries(spans, calls)
    ]
    return sorted(groups, key=lambda group: -sum(call.duration for call in group[1]))


def is_sequential(calls: Sequence[Span]) -> bool:
    return all(first.end <= second.start for first, second in pairwise(calls))


def find_retries(tree: SpanTree, calls: Calls) -> list[list[Span]]:
    """Return series of equal calls, each of which began after the previous one had failed. The last may succeed."""
    return [series for _, spans in _equal_siblings(tree, calls) for series in _find_retries(spans, calls)]


def _find_retries(spans: Sequence[Span], calls: Calls) -> list[list[Span]]:
    series = [[spans[0]]]
    for span in spans[1:]:
        previous = series[-1][-1]
        # Clients and proxies give requests for different paths the same name.
        first, second = calls.get(previous.id, NO_CALL), calls.get(span.id, NO_CALL)
        has_same_path = (first.path, first.served_path) == (second.path, second.served_path)
        if previous.is_error and previous.end <= span.start and has_same_path and previous.operation == span.operation:
            series[-1].append(span)
        else:
            series.append([span])
    return [attempts for attempts in series if len(attempts) > 1]


def _equal_siblings(tree: SpanTree, calls: Calls) -> Iterator[tuple[Span, list[Span]]]:
    """Yield each parent with two or more children that have the same service, kind and step."""
    for parent, children in zip(tree.spans, tree.children, strict=True):
        groups: dict[object, list[Span]] = defaultdict(list)
        for child in children:
            span = tree.spans[child]
            groups[span.service, span.kind, find_step(span.operation, calls.get(span.id, NO_CALL))].append(span)
        for group in groups.values():
            if len(group) > 1:
                yield parent, group


def find_failures(tree: SpanTree, limit: int) -> list[list[Span]]:
    """Return the paths on which failures spread through a trace.

    Each path leads from the deepest failed span up to the last ancestor that failed with it. The longest paths come
    first, and earlier paths before equally long ones.

    limit: maximum number of paths.
    """
    effects = _find_effects(tree)
    lengths = {-1: 0}
    for index, effect in effects.items():
        lengths[index] = lengths[effect] + 1
    origins = sorted(effects.keys() - effects.values(), key=lambda index: (-lengths[index], index))
    return [[tree.spans[index] for index in _follow(effects, origin)] for origin in origins[:limit]]


def _find_effects(tree: SpanTree) -> dict[int, int]:
    """Return for each failed span the next ancestor that failed with it, or -1. Ancestors come first."""
    effects = {}
    pending = [(index, -1) for index in tree.tops]
    while pending:
        index, ancestor = pending.pop()
        if tree.spans[index].is_error:
            effects[index], ancestor = ancestor, index
        elif ancestor >= 0 and not _may_pass_failure(tree.spans[index], tree.spans[tree.parents[index]]):
            ancestor = -1
        pending += [(child, ancestor) for child in tree.children[index]]
    return effects


def _may_pass_failure(span: Span, parent: Span) -> bool:
    """Return whether a failure may have spread through a span that has no error. Many libraries set no status."""
    if span.is_ok or span.kind in ("producer", "consumer"):
        return False
    # A response such as 401 is an error only for the client. A client that ended sooner did not get the response.
    return span.kind != "server" or (parent.is_error and span.duration <= parent.duration)


def _follow(effects: Mapping[int, int], index: int) -> Iterator[int]:
    while index >= 0:
        yield index
        index = effects[index]


def find_queued_messages(tree: SpanTree) -> list[tuple[int, Span, Span]]:
    """Return how many nanoseconds each message spent in a queue, with its producer and consumer. Sort by this time."""
    delays = [
        (max(0, span.start - tree.spans[parent].end), tree.spans[parent], span)
        for parent, span in zip(tree.parents, tree.spans, strict=True)
        if parent >= 0 and (tree.spans[parent].kind, span.kind) == ("producer", "consumer")
    ]
    return sorted(delays, key=lambda delay: -delay[0])
