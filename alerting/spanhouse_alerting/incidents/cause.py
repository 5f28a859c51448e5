"""The search for the map node at which an incident began."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence, Set
from dataclasses import replace

from anyio import to_thread
from spanhouse_query.interface.explanations import Question, begin_at_onset, explain, explain_with_any_baseline
from spanhouse_query.interface.services import read_releases
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, MINUTE_NS

from spanhouse_alerting.alert import Alert
from spanhouse_alerting.incidents.call_graph import CallGraph, Period, Reachability
from spanhouse_alerting.incidents.evidence import MAX_ITEMS, summarize
from spanhouse_alerting.incidents.grouping import nodes_of_alerts
from spanhouse_alerting.incidents.incident import Candidate, Cause, NewEdge, NewVersion

_LIKELY_SHARE = 0.6
_LIKELY_LEAD = 3
_MAX_CALLERS = 200
_MAX_WINDOW = 15 * MINUTE_NS
_NEW_FOR = 30 * 60_000
_TRAFFIC_ALERTS = ("TrafficCollapsed", "ServiceSilent")


def guess_cause(alerts: Sequence[Alert], graph: CallGraph) -> Cause | None:
    """Return the alerting node that most of the others call, or None if there are several and none calls another.

    Alerts with the labels `client` and `server` add to the edges of the service map.
    """
    nodes = set(nodes_of_alerts(alerts))
    nodes = nodes - _find_uncalled_nodes(alerts, graph) or nodes
    if len(nodes) == 1:
        return replace(_rank(dict.fromkeys(nodes, 1), 1), verdict="unclear")
    named_calls = [(alert.labels.get("client", ""), alert.labels.get("server", "")) for alert in alerts]
    calls = Reachability([*graph.first_calls, *filter(all, named_calls)])
    callees = {node: (calls.called_by([node]) & nodes) - {node} for node in nodes}
    callers = Counter(callee for own in callees.values() for callee in own)
    ends = {node: count for node, count in callers.items() if not callees[node]}
    return _rank(ends or callers, len(nodes) - 1) if callers else None


async def find_cause(
    context: RequestContext, alerts: Sequence[Alert], graph: CallGraph, period: Period, other_nodes: Set[str]
) -> Cause | None:
    """Return the cause according to `explain`, or else according to the alerts, with what was new when they began.

    other_nodes: those of the other open incidents.
    """
    nodes = set(nodes_of_alerts(alerts))
    callers = Reachability((server, client) for client, server in graph.first_calls)
    services = _select_services(nodes, graph, other_nodes)
    cause = await _explain_alerts(context, alerts, period, services) if services else None
    if (cause := cause or await to_thread.run_sync(guess_cause, alerts, graph)) is None:
        return None
    affected = sorted(callers.called_by([cause.node]) - {cause.node}, key=lambda node: (node not in nodes, node))
    nodes.update(candidate.node for candidate in cause.candidates)
    since = min(alert.active_at for alert in alerts) - _NEW_FOR
    runs = await read_releases(context.reader, since * MILLISECOND_NS, nodes)
    releases = [
        NewVersion(
            service=run.service, environment=run.environment, version=run.version, since=run.start // MILLISECOND_NS
        )
        for run in runs
    ]
    releases.sort(key=lambda release: release.service != cause.node)
    return replace(
        cause,
        callers=tuple(affected[:_MAX_CALLERS]),
        changes=tuple(releases[:MAX_ITEMS]),
        new_edges=_find_new_edges(graph, nodes, since),
    )


async def _explain_alerts(
    context: RequestContext, alerts: Sequence[Alert], period: Period, services: Set[str]
) -> Cause | None:
    types = {alert.labels.get("type") for alert in alerts}
    question = Question(
        period.recent,
        period.usual,
        frozenset(services),
        limit=MAX_ITEMS,
        needs_baseline=False,
        only_failures=types == {"errors"},
        queues_of=frozenset(nodes_of_alerts(alerts)),
    )
    end = period.recent.end
    from_onset = await begin_at_onset(context, question, TimeRange(end - _MAX_WINDOW, end))
    # A change after the first alert did not cause it, and its baseline would have the problem.
    if from_onset.window.start <= min(alert.active_at for alert in alerts) * MILLISECOND_NS:
        question = from_onset
    explanation = await explain_with_any_baseline(context, question)
    if types & {"errors", "slo"} and not explanation.causes and explanation.errors and explanation.errors.after:
        # Failures that are older than their alerts are in the baseline too.
        baseline = TimeRange(period.usual.start - HOUR_NS, period.usual.start)
        explanation = await explain(context, replace(question, baseline=baseline, only_failures=True))
    return summarize(explanation, services)


def _select_services(nodes: Set[str], graph: CallGraph, other_nodes: Set[str]) -> set[str]:
    """Return the services whose requests show a problem. Clients stand in for a database or a queue.

    The requests of a service that also suffers from another incident would mix two causes, so others are preferred.
    """
    clients = {client for client, server in graph.first_calls if server in nodes and server in graph.peers}
    services = (clients | (graph.nodes & nodes)) - graph.peers
    callers = Reachability((server, client) for client, server in graph.calls_with("failing", "slower"))
    return services - callers.called_by(other_nodes - nodes) or services


def _find_uncalled_nodes(alerts: Sequence[Alert], graph: CallGraph) -> set[str]:
    """Return the nodes that alert only because their clients have stopped calling them.

    Calls to a service that is down fail instead, and the map may show them as calls to its address.
    """
    failing_calls = graph.calls_with("failing")
    clients_of_failing_peers = {client for client, server in failing_calls if server in graph.peers}
    uncalled = {server for client, server in graph.calls_with("quieter") if client not in clients_of_failing_peers}
    other_alerts = [alert for alert in alerts if alert.name not in _TRAFFIC_ALERTS]
    return uncalled - {server for _, server in failing_calls} - set(nodes_of_alerts(other_alerts))


def _rank(scores: Mapping[str, float], total: float) -> Cause:
    nodes = sorted(scores, key=lambda node: (-scores[node], node))[:MAX_ITEMS]
    best, second, *_ = (*(scores[node] for node in nodes), 0)
    is_likely = best >= _LIKELY_SHARE * total and best >= _LIKELY_LEAD * second
    candidates = tuple(Candidate(node=node, share=round(scores[node] / total, 3)) for node in nodes)
    return Cause(node=nodes[0], verdict="likely" if is_likely else "unclear", candidates=candidates)


def _find_new_edges(graph: CallGraph, nodes: set[str], since: int) -> tuple[NewEdge, ...]:
    """Return the new edges of nodes. One end must be older, or everything would be new after an installation."""
    old_nodes = {node for call, first in graph.first_calls.items() if first < since for node in call}
    new_calls = [call for call, first in graph.first_calls.items() if first >= since and not nodes.isdisjoint(call)]
    edges = [NewEdge(client=call[0], server=call[1]) for call in new_calls if not old_nodes.isdisjoint(call)]
    return tuple(edges[:MAX_ITEMS])
