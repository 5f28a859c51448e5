"""Calls that lose their trace context.

A call without a server span proves nothing, because its peer may not be traced. So some of these calls are compared
with the traces that began while they ran.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import orjson
from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.instrumentation.operation import OPERATION_SQL, Operation, parse_operation
from spanhouse_query.instrumentation.sample import MAX_SPANS, OWN_SERVICES, Sample
from spanhouse_query.service_map.peer_services import Callee, Peer, find_callees
from spanhouse_query.store_access.compute_budget import check_deadline
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.analysis.tree import Span
from spanhouse_query.traces.sample_plan import Plan

_MIN_MATCHES, _COMPARED_CALLS, _MAX_GROUPS = 3, 6, 100
_CLOCK_TOLERANCE, _MAX_TRANSIT, _BUCKET = 10 * MILLISECOND_NS, 300 * MILLISECOND_NS, 100 * MILLISECOND_NS
_LOCAL_HOSTS = {"localhost", "127.0.0.1", "::1", "[::1]"}

# A public endpoint starts a new trace on purpose, and links it to the caller.
_ROOTS_SQL = f"""
SELECT {START_NS} AS start, duration, service, lower(hex(trace_id)), {OPERATION_SQL}
FROM spans_v2
WHERE tenant = {{tenant:String}} AND (%s) AND kind = 'server' AND parent_span_id = toFixedString('', 8)
    AND empty(links) AND intDiv(start, {_BUCKET}) IN {{buckets:Array(Int64)}}
ORDER BY start LIMIT {MAX_SPANS}
"""


class _Call(NamedTuple):
    trace_id: str
    span: Span
    operation: Operation

    @property
    def peer(self) -> Peer:
        return Peer(self.span.service, self.operation.peer)

    @property
    def arrival(self) -> tuple[int, int]:
        """The earliest and latest start of its server span."""
        span = self.span
        return span.start - _CLOCK_TOLERANCE, min(span.end, span.start + _MAX_TRANSIT) + _CLOCK_TOLERANCE


class _Root(NamedTuple):
    start: int
    duration: int
    service: str
    trace_id: str
    operation: Operation


async def find_broken_propagation(reader: Reader, sample: Sample, plan: Plan, window: TimeRange) -> list[Occurrence]:
    groups = await to_thread.run_sync(_group_unanswered_calls, sample)
    if not groups:
        return []
    services = (await reader.fetch_node_names()).services
    callees = await find_callees(reader, {calls[0].peer for calls in groups}, window, services)
    arrivals = [call.arrival for calls in groups for call in calls[:_COMPARED_CALLS]]
    buckets = {bucket for first, last in arrivals for bucket in range(first // _BUCKET, last // _BUCKET + 1)}
    periods = replace(plan, slices=[own._replace(ids=None) for own in plan.slices]).requests_sql
    lines = await reader.json_lines(_ROOTS_SQL % periods, buckets=sorted(buckets))
    return await to_thread.run_sync(lambda: list(_match_roots(groups, lines, callees)))


def _group_unanswered_calls(sample: Sample) -> list[list[_Call]]:
    """Group successful calls by client and address. A library that passes the context on once is not at fault."""
    calls, answered = [], set()
    for trace in sample.traces:
        tree = trace.tree
        # A span without its parent may be the answer, behind a proxy.
        is_whole = trace.is_settled and len(tree.tops) == 1
        for span, details, children in zip(tree.spans, trace.details, tree.children, strict=True):
            scope, operation = details.scope, details.operation
            if span.kind != "client" or operation.protocol not in ("", "http", "rpc") or span.service in OWN_SERVICES:
                continue
            route = span.resource_id, scope, operation.peer, operation.port
            if any(tree.spans[own].kind != "internal" or tree.spans[own].service != span.service for own in children):
                answered.add(route)
            elif is_whole and not span.is_error:
                calls.append((route, _Call(trace.id, span, operation)))
    groups = defaultdict(list)
    for route, call in calls:
        if route not in answered:
            groups[call.peer, call.operation.port].append(call)
    return sorted((own for own in groups.values() if len(own) >= _MIN_MATCHES), key=len, reverse=True)[:_MAX_GROUPS]


def _match_roots(
    groups: Sequence[Sequence[_Call]], lines: Sequence[bytes], callees: Mapping[Peer, Callee]
) -> Iterator[Occurrence]:
    roots = [_Root._make([*row[:4], parse_operation(dict(row[4]))]) for row in map(orjson.loads, lines)]
    starts = [root.start for root in roots]
    for calls in groups:
        check_deadline()
        matches: defaultdict[str, dict[str, _Call]] = defaultdict(dict)
        compared, callee = calls[:_COMPARED_CALLS], callees.get(calls[0].peer)
        for call in compared:
            first, last = (bisect_left(starts, time) for time in call.arrival)
            for root in roots[first:last]:
                if root.trace_id not in matches[root.service] and _answers(root, call, callee):
                    matches[root.service][root.trace_id] = call
                    break
        for server, by_root in matches.items():
            if len(by_root) >= max(_MIN_MATCHES, len(compared) - 1):
                trace_id, span, _ = next(iter(by_root.values()))
                text = f"When {span.service} calls {server}, {server} starts a new trace."
                yield Occurrence("broken_propagation", span.service, trace_id, span.id, text, server, spans=len(calls))


def _answers(root: _Root, call: _Call, callee: Callee | None) -> bool:
    """Return whether a root span can be the server span of a call. callee: the service that the map shows for it."""
    sent, received = call.operation, root.operation
    if root.service == call.span.service or root.start + root.duration > call.span.end + _CLOCK_TOLERANCE:
        return False
    if not sent.target or not received.target:
        is_as_long = call.span.duration / 2 <= root.duration <= call.span.duration
        return is_as_long and callee is not None and callee.service == root.service
    if sent.target != received.target:
        return False
    if callee:
        return callee.service == root.service
    if sent.host in _LOCAL_HOSTS:
        return sent.protocol == "rpc" or sent.port == received.port
    return sent.protocol == "rpc" or sent.host == received.host != ""
