"""Relations between stored spans that had the same id in Zipkin.

A part of a span that arrives in another request is an INTERNAL span with the same id, which is its own parent or has no
duration. Spans from before schema 43, archived spans, and spans that wait for a correction can also be unlinked:

- The children of a shared server span refer to the id that it shares with its client.
- A server span has the id of its client.

Copies of a span have equal ids too, until a correction deletes them.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

lazy from spanhouse_native import derive_server_id

_PREFIX = "5e7be7"  # of derived ids, as in native/src/traces/shared_ids.rs
_MAX_SPANS_PER_ID = 32

HAS_SHARED_IDS = f"count() > uniqExact(trace_id, span_id) OR max(startsWith(span_id, unhex('{_PREFIX}')))"
"""`has_shared_ids` as an SQL expression."""


class SpanNode(NamedTuple):
    """A span of a trace. Ids are hexadecimal. kind: such as `server`. start: nanoseconds since 1970."""

    id: str
    parent_id: str
    service: str
    kind: str
    start: int
    duration: int

    @property
    def is_part(self) -> bool:
        return self.kind == "internal" and (self.id == self.parent_id or not self.duration)


class ResolvedSpan(NamedTuple):
    """A span with its final ids. position, parts: positions of the span and its parts among the stored spans."""

    position: int
    id: str
    parent_id: str
    parts: list[int]


def has_shared_ids(span_ids: Sequence[str]) -> bool:
    """Return whether `resolve_shared_ids` may change the spans with these ids."""
    return len(set(span_ids)) < len(span_ids) or f" {_PREFIX}" in " " + " ".join(span_ids)


def resolve_shared_ids(nodes: Sequence[SpanNode]) -> list[ResolvedSpan]:
    """Return the spans of one trace in their order, without copies and the parts that belong to one of them."""
    client_ids = {node.id for node in nodes if node.kind in ("client", "producer")}
    spans = [ResolvedSpan(position, *_ids(node, client_ids), []) for position, node in enumerate(nodes)]
    by_id: defaultdict[str, list[ResolvedSpan]] = defaultdict(list)
    for span, node in zip(spans, nodes, strict=True):
        same_id = by_id[span.parent_id if span.id.startswith(_PREFIX) else span.id]
        if not node.is_part and len(same_id) < _MAX_SPANS_PER_ID:
            same_id.append(span)

    def find_nearest(node: SpanNode, candidates: Sequence[ResolvedSpan]) -> ResolvedSpan | None:
        in_service = [span for span in candidates if nodes[span.position].service == node.service]
        return min(in_service, key=lambda span: abs(node.start - nodes[span.position].start), default=None)

    resolved, seen = [], set()
    for span, node in zip(spans, nodes, strict=True):
        if node in seen and not node.is_part:
            continue
        seen.add(node)
        if node.is_part:
            related = by_id.get(node.id, [])
            main = find_nearest(node, related) or (related[0] if related and _lacks_service(node) else None)
            if main:
                main.parts.append(span.position)
                continue
        parents = [] if span.id.startswith(_PREFIX) else by_id.get(node.parent_id, [])
        server = find_nearest(node, [parent for parent in parents if parent.id != node.parent_id])
        resolved.append(span._replace(parent_id=server.id) if server else span)
    return resolved


def _ids(node: SpanNode, client_ids: set[str]) -> tuple[str, str]:
    if node.id in client_ids and node.kind in ("server", "consumer"):
        return derive_server_id(bytes.fromhex(node.id), node.service, node.start // 1000).hex(), node.id
    return node.id, node.parent_id


def _lacks_service(node: SpanNode) -> bool:
    return node.service in ("", "unknown_service")
