"""A limited sample of traces, and the map nodes at which they fail or spend their time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from spanhouse_calls.span_sources import NATIVE_SOURCES, OF_TENANT, halves, union
from spanhouse_calls.spans import EXTERNAL, SERVICE, Side
from spanhouse_query.service_map.node_names import display_names
from spanhouse_query.service_map.peer_services import Peer, find_callees
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.span_filter import SpanFilter, build_span_filter
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.analysis.clock_skew import correct_clocks
from spanhouse_query.traces.analysis.critical_path import find_critical_path
from spanhouse_query.traces.analysis.tree import SpanTree, build_tree, read_trees
from spanhouse_query.traces.extent import NO_TRACES, TRACE_ID_IN, TraceExtent
from spanhouse_query.traces.search import locate_recent_traces
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

MAX_TRACES = 200
MAX_SPANS = 20_000

_PEERS_SQL = "SELECT lower(hex(trace_id)) AS trace, ts AS start, service, peer, peer_type FROM " + union(
    source.select(
        ("trace_id", "ts", "service", "peer", "peer_type"), f"{OF_TENANT} AND s.{TRACE_ID_IN} AND s.peer != ''"
    )
    for source in (NATIVE_SOURCES[Side.CALLER], halves([Side.CALLER]))
)


@dataclass(frozen=True, slots=True)
class Trace:
    """A trace. peers: the nodes that its spans call, by service and start of the span."""

    id: str
    tree: SpanTree
    peers: Mapping[tuple[str, int], str]

    def node_of(self, index: int) -> str:
        """Return the service of a span, or the peer that it calls if the peer has sent no span."""
        span = self.tree.spans[index]
        if span.kind not in ("client", "producer") or self.tree.children[index]:
            return span.service
        return self.peers.get((span.service, span.start), span.service)

    def find_origins(self, nodes: Collection[str]) -> set[str]:
        """Return the nodes at which the failures began that reached one of `nodes`.

        A failure begins at a failed span below which nothing failed. Spans in between need not have failed, because
        instrumentations often set the status only of client and server spans.
        """
        spans = self.tree.spans
        failed = [index for index, span in enumerate(spans) if span.is_error]
        affected: set[int] = set()
        involved: set[int] = set()
        for index in failed:
            parent = self.tree.parents[index]
            while parent >= 0 and parent not in affected:
                affected.add(parent)
                parent = self.tree.parents[parent]
            if index not in involved and (spans[index].service in nodes or self.node_of(index) in nodes):
                involved.update(self._subtree(index))
        return {self._origin(index) for index in failed if index in involved and index not in affected}

    def measure_requests(self, services: Collection[str]) -> Iterator[Counter[str]]:
        """Yield the nanoseconds of the critical path in each node, for each outermost span of one of the services."""
        nodes = {span.id: self.node_of(index) for index, span in enumerate(self.tree.spans)}
        pending = list(self.tree.tops)
        while pending:
            index = pending.pop()
            if self.tree.spans[index].service not in services:
                pending += self.tree.children[index]
                continue
            request, _ = correct_clocks(build_tree([self.tree.spans[own] for own in self._subtree(index)]))
            times: Counter[str] = Counter()
            for segment in find_critical_path(request):
                times[nodes[request.spans[segment.span].id]] += segment.end - segment.start
            yield times

    def _origin(self, index: int) -> str:
        """Return the node of a failed span, or the server for which it did not wait: a timeout is the server's."""
        span = self.tree.spans[index]
        children = (self.tree.spans[child] for child in self.tree.children[index])
        late = (child.service for child in children if child.kind == "server" and child.duration >= span.duration)
        return next(late, self.node_of(index))

    def _subtree(self, index: int) -> list[int]:
        indexes = [index]
        for parent in indexes:
            indexes.extend(self.tree.children[parent])
        return indexes


async def read_traces(
    reader: Reader, time_range: TimeRange, services: Collection[str], *, only_failed: bool = False
) -> list[Trace]:
    """Return the latest traces with a span, or a failed span, of one of the services."""
    spans = await build_span_filter(reader, time_range, error=only_failed or None)
    where = SpanFilter(
        f"{spans.sql} AND service IN {{services:Array(String)}}", {**spans.parameters, "services": sorted(services)}
    )
    extent = NO_TRACES
    for own in await locate_recent_traces(reader, time_range, where, MAX_TRACES):
        if extent.spans + own.spans <= MAX_SPANS:
            extent += own
    if not extent.spans:
        return []
    trees, peers = await read_trees(reader, extent), await _read_peers(reader, extent)
    return [Trace(trace_id, tree, peers.get(trace_id, {})) for trace_id, tree in trees.items()]


async def _read_peers(reader: Reader, extent: TraceExtent) -> dict[str, dict[tuple[str, int], str]]:
    """Return `Trace.peers` by trace id, with the names that the service map shows."""
    minutes = TimeRange(extent.first, extent.last + 1).align(MINUTE_NS)
    rows = await reader.rows(
        _PEERS_SQL, extent.parameters, since=minutes.start // SECOND_NS, until=minutes.end // SECOND_NS
    )
    node_names = await reader.fetch_node_names()
    databases = display_names(node_names.databases)
    hosts = {Peer(row["service"], row["peer"]) for row in rows if row["peer_type"] in (SERVICE, EXTERNAL)}
    callees = await find_callees(reader, hosts, minutes, node_names.services)
    peers: dict[str, dict[tuple[str, int], str]] = {}
    for row in rows:
        callee = callees.get(Peer(row["service"], row["peer"]))
        name = callee.service if callee else databases.get(row["peer"], row["peer"])
        peers.setdefault(row["trace"], {})[row["service"], row["start"]] = name
    return peers
