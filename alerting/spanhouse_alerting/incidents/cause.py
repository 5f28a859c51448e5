"""The search for the map node at which an incident began."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from anyio import to_thread
from spanhouse_query.services.releases import read_releases
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS

from spanhouse_alerting.alert import Alert
from spanhouse_alerting.incidents.call_graph import CallGraph, Period, Reachability, Symptom
from spanhouse_alerting.incidents.grouping import nodes_of_alerts
from spanhouse_alerting.incidents.incident import Basis, Candidate, Cause, NewEdge, NewVersion
from spanhouse_alerting.incidents.trace_sample import Trace, read_traces

_LIKELY_SHARE = 0.6
_LIKELY_LEAD = 3
_MIN_TRACES = 3
_MAX_ITEMS = 5
_NEW_FOR = 30 * 60_000
# Two samples of equal requests can differ by chance, but rarely by this part of their duration.
_MIN_SLOWDOWN = 0.25
# Until the server's span has arrived, a failed call looks as if the failure began at the client.
_SPAN_DELAY = 10 * SECOND_NS


def guess_cause(alerts: Sequence[Alert], graph: CallGraph) -> Cause | None:
    """Return the alerting node that most of the others call, or None if there are several and none calls another.

    Alerts with the labels `client` and `server` add to the edges of the service map.
    """
    nodes = set(nodes_of_alerts(alerts))
    if len(nodes) == 1:
        return replace(_rank(dict.fromkeys(nodes, 1), 1, "alerts"), verdict="unclear")
    named_calls = [(alert.labels.get("client", ""), alert.labels.get("server", "")) for alert in alerts]
    calls = Reachability([*graph.first_calls, *filter(all, named_calls)])
    callees = {node: (calls.called_by([node]) & nodes) - {node} for node in nodes}
    callers = Counter(callee for own in callees.values() for callee in own)
    ends = {node: count for node, count in callers.items() if not callees[node]}
    return _rank(ends or callers, len(nodes) - 1, "alerts") if callers else None


async def find_cause(reader: Reader, alerts: Sequence[Alert], graph: CallGraph, period: Period) -> Cause | None:
    """Return the cause according to traces, or else according to the alerts, with what was new when they began.

    Traces count only if an edge of the incident has their symptom. Otherwise the failures that a service always has
    would explain each of its alerts.
    """
    nodes = set(nodes_of_alerts(alerts))
    recent = TimeRange(period.recent.start, reader.now - _SPAN_DELAY)
    cause = None
    if services := _services_with("failing", nodes, graph):
        traces = await read_traces(reader, recent, services, only_failed=True)
        cause = await to_thread.run_sync(_explain_failures, traces, nodes)
    if cause is None and (services := _services_with("slower", nodes, graph)):
        before, after = await read_traces(reader, period.usual, services), await read_traces(reader, recent, services)
        cause = await to_thread.run_sync(_explain_latency, before, after, services)
    if (cause := cause or guess_cause(alerts, graph)) is None:
        return None
    nodes.update(candidate.node for candidate in cause.candidates)
    since = min(alert.active_at for alert in alerts) - _NEW_FOR
    runs = await read_releases(reader, since * MILLISECOND_NS, nodes)
    releases = [NewVersion(service=run.service, version=run.version, since=run.start // MILLISECOND_NS) for run in runs]
    releases.sort(key=lambda release: release.service != cause.node)
    return replace(cause, changes=tuple(releases[:_MAX_ITEMS]), new_edges=_find_new_edges(graph, nodes, since))


def _services_with(symptom: Symptom, nodes: set[str], graph: CallGraph) -> set[str]:
    """Return the nodes on an edge with a symptom. Its clients stand in for a node that has no spans or no callees."""
    calls = graph.calls_with(symptom)
    callers = {client for client, _ in graph.first_calls}
    affected_nodes = nodes.intersection(node for call in calls for node in call)
    return affected_nodes | {client for client, server in calls if server in affected_nodes and server not in callers}


def _explain_failures(traces: Sequence[Trace], nodes: Collection[str]) -> Cause | None:
    origins = {trace.id: own for trace in traces if (own := trace.find_origins(nodes))}
    if len(origins) < _MIN_TRACES:
        return None
    counts = Counter(node for own in origins.values() for node in own)
    cause = _rank(counts, len(origins), "failures")
    examples = tuple(trace_id for trace_id, own in origins.items() if cause.node in own)
    return replace(cause, failed_traces=len(origins), began_here=len(examples), traces=examples[:_MAX_ITEMS])


def _explain_latency(before: Sequence[Trace], after: Sequence[Trace], services: Collection[str]) -> Cause | None:
    usual, recent = (
        [(trace.id, times) for trace in traces for times in trace.measure_requests(services)]
        for traces in (before, after)
    )
    if min(len(usual), len(recent)) < _MIN_TRACES:
        return None
    usual_times, recent_times = (_average([times for _, times in requests]) for requests in (usual, recent))
    added = {node: extra for node, time in recent_times.items() if (extra := time - usual_times.get(node, 0)) > 0}
    if sum(added.values()) <= _MIN_SLOWDOWN * sum(usual_times.values()):
        return None
    cause = _rank(added, sum(added.values()), "latency")
    slowest = dict.fromkeys(trace_id for trace_id, _ in sorted(recent, key=lambda request: -request[1][cause.node]))
    return replace(cause, added_ms=round(added[cause.node] / MILLISECOND_NS, 3), traces=tuple(slowest)[:_MAX_ITEMS])


def _average(requests: Sequence[Counter[str]]) -> dict[str, float]:
    total: Counter[str] = Counter()
    for times in requests:
        total.update(times)
    return {node: time / len(requests) for node, time in total.items()}


def _rank(scores: Mapping[str, float], total: float, basis: Basis) -> Cause:
    nodes = sorted(scores, key=lambda node: (-scores[node], node))[:_MAX_ITEMS]
    best, second, *_ = (*(scores[node] for node in nodes), 0)
    is_likely = best >= _LIKELY_SHARE * total and best >= _LIKELY_LEAD * second
    candidates = tuple(Candidate(node=node, share=round(scores[node] / total, 3)) for node in nodes)
    return Cause(node=nodes[0], verdict="likely" if is_likely else "unclear", basis=basis, candidates=candidates)


def _find_new_edges(graph: CallGraph, nodes: set[str], since: int) -> tuple[NewEdge, ...]:
    """Return the new edges of nodes. One end must be older, or everything would be new after an installation."""
    old_nodes = {node for call, first in graph.first_calls.items() if first < since for node in call}
    new_calls = [call for call, first in graph.first_calls.items() if first >= since and not nodes.isdisjoint(call)]
    edges = [NewEdge(client=call[0], server=call[1]) for call in new_calls if not old_nodes.isdisjoint(call)]
    return tuple(edges[:_MAX_ITEMS])
