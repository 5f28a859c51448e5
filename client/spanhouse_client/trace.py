"""Traces as trees of spans, and comparison of a trace with an expected tree."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from spanhouse_client.otlp import list_spans, read_attributes

_KINDS = ("unspecified", "internal", "server", "client", "producer", "consumer")
_STATUSES = ("unset", "ok", "error")
_INDENT = "  "
_COUNT = re.compile(r"(exactly|at most) (\d+) ?x (.*)")


@dataclass(frozen=True, slots=True)
class Event:
    """Something that happened during a span, such as an exception. time: nanoseconds since 1970."""

    name: str
    time: int
    attributes: dict[str, Any]


@dataclass(slots=True)
class Span:
    """A span with its child spans, sorted by start.

    start: nanoseconds since 1970. step: the statement or route of a call, if `expect_trace` has read it.
    resource: the attributes of the process that sent the span.
    """

    id: str
    service: str
    name: str
    kind: str
    status: str
    start: int
    duration_ns: int
    children: list[Span] = field(default_factory=list)
    step: str = ""
    status_message: str = ""
    attributes: dict[str, Any] = field(default_factory=dict)
    events: list[Event] = field(default_factory=list)
    resource: dict[str, Any] = field(default_factory=dict)

    @property
    def title(self) -> str:
        """Service and name of the span, written as `service: name`."""
        return _collapse_whitespace(f"{self.service}: {self.name}")

    def below(self) -> Iterator[Span]:
        """Yield all descendants of the span, each before its own children."""
        return (span for _, span in _walk(self.children))


@dataclass(frozen=True, slots=True)
class Trace:
    """A trace as a tree of spans. roots: spans without a parent, or whose parent is not stored."""

    trace_id: str
    roots: Sequence[Span]

    @classmethod
    def of(cls, trace_id: str, columns: Mapping[str, Sequence[Any]]) -> Trace:
        """Build a trace from the JSON of `/api/v1/traces/{trace_id}?view=columns`."""
        names = ("id", "service", "name", "kind", "status", "start", "duration_ns")
        rows = zip(*(columns[name] for name in names), strict=True)
        spans = [
            Span(id_, service, name, _KINDS[kind], _STATUSES[status], int(start), duration)
            for id_, service, name, kind, status, start, duration in rows
        ]
        by_id = {span.id: span for span in spans}
        parents = _cut_cycles(dict(zip(columns["id"], columns["parent"], strict=True)))
        roots: list[Span] = []
        for span in spans:
            parent = parents[span.id]
            siblings = by_id[parent].children if parent in by_id else roots
            siblings.append(span)
        return cls(trace_id, roots)

    def add_details(self, otlp: Mapping[str, Any]) -> None:
        """Give the spans their attributes and events, from the JSON of `/api/v1/traces/{trace_id}`."""
        spans = {(span.id, span.start): span for span in self.spans}
        for details, resource in list_spans(otlp):
            if span := spans.get((details["spanId"], int(details["startTimeUnixNano"]))):
                span.status_message = details["status"].get("message", "")
                span.attributes = read_attributes(details)
                span.resource = resource
                span.events = [
                    Event(event.get("name", ""), int(event["timeUnixNano"]), read_attributes(event))
                    for event in details.get("events", ())
                ]

    @property
    def spans(self) -> list[Span]:
        """All spans of the trace, each before its children."""
        return [span for _, span in _walk(self.roots)]

    @property
    def shape(self) -> str:
        """The tree of spans as text, with a line `service: name` for each span, indented below its parent."""
        return "\n".join(_INDENT * depth + span.title for depth, span in _walk(self.roots))

    def has_shape(self, shape: str) -> bool:
        """Return whether the trace contains an expected tree of spans.

        shape: a line `service: name` for each expected span, indented below its parent or another ancestor.

        Spans of the trace that have no line are ignored. Each line must match a different span. `exactly 1 x` or
        `at most 3 x` before a line also limits the number of such spans below the span of its parent line.
        """
        return _contains(list(_walk(self.roots)), _parse_shape(shape))


def _cut_cycles(parents: dict[str, str]) -> dict[str, str]:
    """Remove the parent of one span in each cycle, so that all spans form trees. parents: parent's id by span id."""
    visited_ids: set[str] = set()
    for span in parents:
        path: set[str] = set()
        while span in parents and span not in visited_ids:
            path.add(span)
            if parents[span] in path:
                parents[parents[span]] = ""
                break
            span = parents[span]
        visited_ids |= path
    return parents


def _walk(spans: Sequence[Span]) -> Iterator[tuple[int, Span]]:
    """Yield the spans and all their descendants with their depth, each span before its children."""
    pending = [(0, span) for span in reversed(spans)]
    while pending:
        depth, span = pending.pop()
        yield depth, span
        pending += [(depth + 1, child) for child in reversed(span.children)]


def _collapse_whitespace(text: str) -> str:
    return " ".join(text.split())


@dataclass(slots=True)
class _Line:
    """A line of an expected tree of spans, with the lines that are indented below it."""

    title: str
    counts: range | None = None
    children: list[_Line] = field(default_factory=list)


def limits_counts(shape: str) -> bool:
    return any(line.counts for line in _parse_shape(shape))


def _parse_line(text: str) -> _Line:
    if match := _COUNT.fullmatch(text):
        return _Line(match[3], range(int(match[2]) if match[1] == "exactly" else 0, int(match[2]) + 1))
    return _Line(text)


def _parse_shape(shape: str) -> list[_Line]:
    """Parse the text of an expected tree of spans. The first line of the result is an additional root above them."""
    lines = [_Line("")]
    ancestors = [(-1, lines[0])]
    for text in filter(str.strip, shape.splitlines()):
        depth = len(text) - len(text.lstrip())
        while ancestors[-1][0] >= depth:
            ancestors.pop()
        line = _parse_line(_collapse_whitespace(text))
        ancestors[-1][1].children.append(line)
        ancestors.append((depth, line))
        lines.append(line)
    return lines


def _contains(spans: Sequence[tuple[int, Span]], lines: Sequence[_Line]) -> bool:
    """Return whether the spans of a trace contain an expected tree, with a different span for each line.

    spans: depths and spans in the order of `_walk`, in which the descendants of a span directly follow it.
    lines: lines of the expected tree, as returned by `_parse_shape`.
    """
    indexes_by_title: dict[str, list[int]] = {}
    for index, (_, span) in enumerate(spans):
        for title in {span.title, _collapse_whitespace(f"{span.service}: {span.step or span.name}")}:
            indexes_by_title.setdefault(title, []).append(index)
    ends = _subtree_ends([depth for depth, _ in spans])
    candidates: dict[int, list[int]] = {}  # indexes of spans, by the id of the line

    def has_children(line: _Line, first: int, end: int) -> bool:
        options = []
        for child in line.children:
            indexes = indexes_by_title.get(child.title, [])
            count = bisect_left(indexes, end) - bisect_left(indexes, first)
            if child.counts and count not in child.counts:
                return False
            if count or not child.counts:
                options.append(candidates[id(child)])
        return _can_assign_between(options, first, end)

    for line in reversed(lines[1:]):
        indexes = indexes_by_title.get(line.title, [])
        candidates[id(line)] = [index for index in indexes if has_children(line, index + 1, ends[index])]
    return has_children(lines[0], 0, len(spans))


def _subtree_ends(depths: Sequence[int]) -> list[int]:
    """Return for each span of a trace the index after its last descendant. depths: in the order of `_walk`."""
    ends = [len(depths)] * len(depths)
    ancestors: list[int] = []
    for index, depth in enumerate(depths):
        while ancestors and depths[ancestors[-1]] >= depth:
            ends[ancestors.pop()] = index
        ancestors.append(index)
    return ends


def _can_assign_between(options: Sequence[Sequence[int]], first: int, end: int) -> bool:
    """Return whether each expected span can be matched to a different span of the trace, within a range of indexes.

    options: for each expected span, the sorted indexes of the spans that match it.
    first, end: range of allowed indexes, without `end`.
    """
    if len(options) == 1:  # much faster, and the usual case in a long chain of calls
        start = bisect_left(options[0], first)
        return start < len(options[0]) and options[0][start] < end
    return _can_assign([indexes[bisect_left(indexes, first) : bisect_left(indexes, end)] for indexes in options])


def _can_assign(options: Sequence[Sequence[int]]) -> bool:
    """Return whether each expected span can be matched to a different one of its options (bipartite matching)."""
    if len(set().union(*options)) < len(options):
        return False
    items: dict[int, int] = {}  # by assigned option

    def assign(item: int, tried_options: set[int]) -> bool:
        free = next((option for option in options[item] if option not in items), None)
        if free is not None:
            items[free] = item
            return True
        for option in options[item]:
            if option not in tried_options:
                tried_options.add(option)
                if assign(items[option], tried_options):
                    items[option] = item
                    return True
        return False

    return all(assign(item, set()) for item in range(len(options)))
