"""The spans of a trace as a tree, with the fields that its analysis needs."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

import orjson
from anyio import to_thread
from spanhouse_storage.semantics.conventions import (
    DESTINATION,
    HTTP_METHOD,
    HTTP_STATUS,
    MESSAGING_SYSTEM,
    RPC_STATUS,
    RPC_SYSTEM,
)
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.filters.fields import OUTCOME
from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.analysis.span_hosts import RESOURCE_HOSTS_SQL, SPAN_HOSTS, SpanHosts
from spanhouse_query.traces.exception_names import STACK_START, describe_exception
from spanhouse_query.traces.extent import MAX_SPANS, TraceExtent, bind_trace_ids
from spanhouse_query.traces.merged_spans import MAX_MERGED_SPANS
from spanhouse_query.traces.shared_ids import SpanNode, has_shared_ids, resolve_shared_ids

# The end of a long span is plausible, however long it took.
_DURATION = f"if(start < toUnixTimestamp64Nano(ts), duration, least(duration, {MAX_DURATION}))"
TREE_SQL = f"""
SELECT
    hex(trace_id), hex(span_id), hex(parent_span_id), service, name, kind, {OUTCOME},
    {START_NS} AS start, {_DURATION}, resource_id, status_message,
    (arrayFirst(e -> e.name = 'exception', events).attributes AS thrown)['exception.type'],
    thrown['exception.message'], substringUTF8(thrown['exception.stacktrace'], 1, {STACK_START}),
    toUnixTimestamp64Nano(ts) + clock_offset - start
FROM spans_v2
WHERE %s
"""
# What `clock_evidence` and `span_hosts` need. OpenTracing's reference FOLLOWS_FROM is stored as a link.
_CALL_KEYS = (
    *("error.type", "faas.trigger", "network.transport"),
    *(*HTTP_METHOD, *HTTP_STATUS, *RPC_SYSTEM, *RPC_STATUS, *MESSAGING_SYSTEM, *DESTINATION),
)
_CALL_DETAILS_SQL = f"""
SELECT
    lower(hex(trace_id)) AS trace, resource_id, lower(hex(span_id)) AS span, {SPAN_HOSTS} AS hosts,
    mapFilter((key, _) -> kind IN ('client', 'server') AND key IN {_CALL_KEYS}, attributes) AS call_attributes,
    attributes['opentracing.ref_type'] = 'follows_from' OR arrayExists(
        link -> hex(link.span_id) = hex(parent_span_id) AND link.attributes['opentracing.ref_type'] != 'child_of', links
    ) AS follows_parent
FROM spans_v2
WHERE %s AND (kind IN ('client', 'server') OR hosts != ['', ''])
ORDER BY ts
LIMIT %d
"""
_NO_PARENT = "0" * 16


@dataclass(frozen=True, slots=True)
class Span:
    """A span of an analysed trace. parent_id: empty for a root span. start, end: nanoseconds since 1970.

    clock_offset: the start that was sent, minus the stored one. hosts: names and ids of its machine. attributes: those
    that describe a call. follows_parent: its parent does not wait for it. The last three are only read for traces with
    misplaced calls. is_ok: its status is `ok`, and not just unset.
    """

    id: str
    parent_id: str
    service: str
    operation: str
    kind: str
    is_error: bool
    start: int
    end: int
    resource_id: int = 0
    message: str = ""
    clock_offset: int = 0
    hosts: tuple[str, ...] = ()
    attributes: tuple[tuple[str, str], ...] = ()
    follows_parent: bool = False
    is_ok: bool = False

    @property
    def duration(self) -> int:
        return self.end - self.start

    def attribute(self, *keys: str) -> str:
        """Return the value of an attribute that has one of these keys, or an empty text."""
        return next((value for key, value in self.attributes if key in keys), "")


@dataclass(frozen=True, slots=True)
class SpanTree:
    """The spans of a trace as a tree, sorted by start and id.

    parents: index of each span's parent in `spans`, or -1 if the parent is missing.
    children: indexes of each span's children.
    tops: indexes of the spans without a stored parent.
    """

    spans: Sequence[Span]
    parents: Sequence[int]
    children: Sequence[Sequence[int]]
    tops: Sequence[int] = field(default=())

    @property
    def root(self) -> int | None:
        """Index of the earliest root span, or None if the root span is missing."""
        return next((index for index in self.tops if not self.spans[index].parent_id), None)

    def has_misplaced_calls(self) -> bool:
        """Return whether a server or consumer span starts at a time that may be due to a wrong clock."""
        return any(
            _is_misplaced(span, self.spans[parent])
            for span, parent in zip(self.spans, self.parents, strict=True)
            if parent >= 0 and span.kind in ("server", "consumer")
        )

    def shift(self, offsets: Sequence[int]) -> SpanTree:
        """Return a tree in which each span is moved in time by its offset in nanoseconds."""
        spans = [
            replace(span, start=span.start + offset, end=span.end + offset)
            for span, offset in zip(self.spans, offsets, strict=True)
        ]
        return build_tree(spans)


def _is_misplaced(span: Span, parent: Span) -> bool:
    is_late = span.kind == "server" and span.start > parent.end
    has_other_time = span.clock_offset != parent.clock_offset
    return span.resource_id != parent.resource_id and (span.start < parent.start or is_late or has_other_time)


def build_tree(spans: Sequence[Span]) -> SpanTree:
    """Build the tree of a trace from its spans. Duplicates are removed, and cycles of parents are cut at one span."""
    spans = sorted(dict.fromkeys(spans), key=lambda span: (span.start, span.id))
    indexes: dict[str, int] = {}
    for index, span in enumerate(spans):
        indexes.setdefault(span.id, index)
    parents = [indexes.get(span.parent_id, -1) if span.parent_id else -1 for span in spans]
    _cut_cycles(parents)
    children: list[list[int]] = [[] for _ in spans]
    for index, parent in enumerate(parents):
        if parent >= 0:
            children[parent].append(index)
    return SpanTree(spans, parents, children, tuple(index for index, parent in enumerate(parents) if parent < 0))


def _cut_cycles(parents: list[int]) -> None:
    visited_from = [0] * len(parents)
    for first in range(len(parents)):
        index = first
        while index >= 0 and not visited_from[index]:
            visited_from[index] = first + 1
            if parents[index] >= 0 and visited_from[parents[index]] == first + 1:
                parents[index] = -1
            index = parents[index]


async def read_tree(reader: Reader, extent: TraceExtent) -> SpanTree:
    """Read the spans of one trace from the store as a tree. Raises Problem (404) if the spans are deleted."""
    trees = await read_trees(reader, extent)
    if not trees:
        raise not_found(f"there is no trace {extent.trace_ids[0]}")
    return trees[extent.trace_ids[0]]


async def read_trees(reader: Reader, extent: TraceExtent) -> dict[str, SpanTree]:
    """Return a tree of spans for each trace id. For all traces together, at most MAX_SPANS spans are read."""
    sql = f"{extent.with_copies(TREE_SQL % extent.where)} ORDER BY start LIMIT {MAX_SPANS}"
    trees = await to_thread.run_sync(_parse_trees, await reader.json_lines(sql, **extent.parameters))
    if misplaced := await to_thread.run_sync(lambda: {key: t for key, t in trees.items() if t.has_misplaced_calls()}):
        trees |= await _add_call_details(reader, extent, misplaced)
    return {trace_id: trees[trace_id] for trace_id in extent.trace_ids if trace_id in trees}


async def _add_call_details(reader: Reader, extent: TraceExtent, trees: Mapping[str, SpanTree]) -> dict[str, SpanTree]:
    """Return trees whose spans have the fields that tell a wrong clock from a wait."""
    parameters = {**extent.parameters, "trace_ids": bind_trace_ids(trees)}
    lines = await reader.json_lines(extent.with_copies(_CALL_DETAILS_SQL % (extent.where, MAX_SPANS)), **parameters)
    resources = await reader.rows(extent.with_copies(RESOURCE_HOSTS_SQL % extent.where), **parameters)

    def add() -> dict[str, SpanTree]:
        rows = [orjson.loads(line) for line in lines]
        hosts = SpanHosts(resources, (row[:4] for row in rows))
        calls = {
            (trace, span): (tuple(map(tuple, pairs)), bool(follows))
            for trace, _, span, _, pairs, follows in rows
            if pairs or follows
        }

        def complete(trace_id: str, span: Span) -> Span:
            attributes, follows_parent = calls.get((trace_id, span.id), ((), False))
            names = hosts.find(trace_id, span.resource_id, span.id)
            return replace(span, hosts=names, attributes=attributes, follows_parent=follows_parent)

        return {key: replace(tree, spans=[complete(key, span) for span in tree.spans]) for key, tree in trees.items()}

    return await to_thread.run_sync(add)


def _parse_trees(lines: Iterable[bytes]) -> dict[str, SpanTree]:
    spans_by_trace: dict[str, list[Span]] = defaultdict(list)
    for line in lines:
        trace_id, span = _parse_span(*orjson.loads(line))
        spans_by_trace[trace_id].append(span)
    return {trace_id: build_tree(_merge_shared_ids(spans)) for trace_id, spans in spans_by_trace.items()}


def _merge_shared_ids(spans: Sequence[Span]) -> Sequence[Span]:
    """Return the same spans and ids as `read_spans`."""
    if len(spans) > MAX_MERGED_SPANS or not has_shared_ids([span.id for span in spans]):
        return spans
    merged = []
    nodes = [SpanNode(s.id, s.parent_id, s.service, s.kind, s.start + s.clock_offset, s.duration) for s in spans]
    for position, span_id, parent_id, parts in resolve_shared_ids(nodes):
        span, records = spans[position], [spans[other] for other in (position, *parts)]
        end = span.start + next((record.duration for record in records if record.duration), 0)
        is_error = any(record.is_error for record in records)
        merged.append(replace(span, id=span_id, parent_id=parent_id, end=end, is_error=is_error))
    return merged


def _parse_span(
    trace_id: str,
    span_id: str,
    parent_id: str,
    service: str,
    operation: str,
    kind: str,
    status: str,
    start: int,
    duration: int,
    resource_id: int,
    status_message: str,
    exception_type: str,
    exception_message: str,
    stack_start: str,
    clock_offset: int,
) -> tuple[str, Span]:
    parent_id = "" if parent_id == _NO_PARENT else parent_id.lower()
    message = describe_exception(exception_type, exception_message or status_message, stack_start)
    end = start + duration
    span = Span(
        span_id.lower(),
        parent_id,
        service,
        operation,
        kind,
        status == "error",
        start,
        end,
        resource_id,
        message,
        clock_offset,
        is_ok=status == "ok",
    )
    return trace_id.lower(), span
