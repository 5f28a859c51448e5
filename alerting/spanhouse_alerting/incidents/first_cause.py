"""The first cause of an incident, which needs no query: the node at which most of its failures or added time begin."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence, Set
from dataclasses import replace

from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.incidents.call_graph import CallGraph, Harm, Reason, Symptom, symptom_of
from spanhouse_alerting.incidents.description import enumerate_names
from spanhouse_alerting.incidents.evidence import MAX_ITEMS
from spanhouse_alerting.incidents.harm_paths import HarmPaths
from spanhouse_alerting.incidents.incident import Candidate, Cause, nodes_of
from spanhouse_alerting.records.alert import Alert

# A cause is likely if it has this share of the scores, and so many times as much as the next best.
_LIKELY_SHARE = 0.6
_LIKELY_LEAD = 3
_MIN_SHARE = 0.02


def estimate_cause(
    alerts: Sequence[Alert], graph: CallGraph, other_nodes: Set[str], origins: Collection[str] = ()
) -> Cause | None:
    """Return the cause according to the rollups, or None if they show no harm.

    other_nodes: those of other incidents. origins: those of this incident, if it has any.
    """
    for queue in sorted(graph.peers & set(origins)):  # only a flood makes it one origin with its consumers
        if len(consumers := sorted(node for node in origins if (queue, node) in graph.first_calls)) > 1:
            return _describe_flood(queue, enumerate_names(consumers), graph)
    reported = set(map(symptom_of, alerts))
    symptoms: list[Symptom] = ["failing", "slower"]
    causes, paths = [], HarmPaths(graph)
    # An origin can have another symptom than its alerts, as a slow database that makes requests time out.
    suspects = {*origins, *(node for node, reason in graph.reasons.items() if reason.culprit in origins)}
    if not origins or any(suspects & graph.harm.get(own, Harm()).affected for own in symptoms if own in reported):
        symptoms = [symptom for symptom in symptoms if symptom in reported] or symptoms
    for symptom in symptoms:
        harm = graph.harm.get(symptom, Harm())
        victims = {
            node
            for alert in alerts
            for node in nodes_of(alert.labels)
            if node in harm.affected or (node in harm.nodes and symptom_of(alert) == symptom)
        }
        amounts = _trace_origins(
            paths, symptom, {node: harm.nodes[node] for node in {*victims, *suspects} & harm.nodes.keys()}
        )
        excluded = amounts.keys() - suspects if origins else other_nodes - victims
        if amounts := {node: amount for node, amount in amounts.items() if node not in excluded and amount > 0}:
            causes.append(_describe(symptom, amounts, graph, paths))
    return max(causes, key=lambda cause: cause.is_likely, default=None)


def rank_nodes(scores: Mapping[str, float], total: float) -> Cause:
    """Return the node with the highest score as the cause, and the best nodes as its candidates."""
    nodes = sorted(scores, key=lambda node: (-scores[node], node))[:MAX_ITEMS]
    best = scores[nodes[0]]
    second = scores[nodes[1]] if len(nodes) > 1 else 0
    is_likely = best >= _LIKELY_SHARE * total and best >= _LIKELY_LEAD * second
    candidates = tuple(Candidate(node=node, share=round(scores[node] / total, 3)) for node in nodes)
    return Cause(node=nodes[0], verdict="likely" if is_likely else "unclear", candidates=candidates)


def _trace_origins(paths: HarmPaths, symptom: Symptom, amounts: Mapping[str, float]) -> dict[str, float]:
    """Return how much of the harm of some nodes begins at each node."""
    origins: defaultdict[str, float] = defaultdict(float)
    for node, amount in sorted(amounts.items()):
        for origin, share in paths.shares(symptom, node).items():
            origins[origin] += amount * share
    return origins


def _describe(symptom: Symptom, origins: Mapping[str, float], graph: CallGraph, paths: HarmPaths) -> Cause:
    cause, harm = rank_nodes(origins, sum(origins.values())), graph.harm[symptom]
    node = cause.node
    own = paths.own_harm(symptom, node)
    cause = replace(
        cause,
        verdict=cause.verdict if node in harm.affected else "unclear",
        candidates=tuple(item for item in cause.candidates if item.share >= _MIN_SHARE or item.node == node),
        is_estimate=True,
    )
    if symptom == "failing":
        return _add_reason(replace(cause, basis="failures"), origins, graph, own)
    added_ms = round(own / graph.requests[node] / MILLISECOND_NS, 3)
    text = f"Requests spend more time in {node} than before."  # only traces give the time of the affected ones
    return replace(cause, basis="latency", added_ms=added_ms, text=text)


def _describe_flood(queue: str, consumers: str, graph: CallGraph) -> Cause:
    amount = f"{graph.floods[queue]:,.0f} times" if queue in graph.floods else "many times"
    return Cause(
        node=queue,
        verdict="likely",
        basis="latency",
        candidates=(Candidate(node=queue, share=1.0),),
        headline=f"The queue {queue} floods {consumers} with messages",
        text=f"{queue} has delivered {amount} as many messages as usual to {consumers}.",
        is_estimate=True,
    )


def _add_reason(cause: Cause, origins: Mapping[str, float], graph: CallGraph, failures: float) -> Cause:
    """Say why the calls to the node fail. The cause gets a headline if that says more than that the node fails."""
    node, reason = cause.node, graph.reasons.get(cause.node, Reason(""))
    count = f"{max(1, round(failures)):,} of {graph.requests[node]:,.0f} recent"
    error = f', with "{reason.error}"' if reason.error else ""
    if reason.culprit:
        candidates = tuple(replace(own, node=reason.culprit) for own in cause.candidates[:1])
        headline = f"{reason.culprit} sends statements that {node} rejects"
        text = f"{node} rejected {count} statements{error}. They came from {reason.culprit}."
        return replace(cause, node=reason.culprit, candidates=candidates, headline=headline, text=text)
    if not (reason.is_unanswered or node in graph.unreached):
        return replace(cause, text=f"{count} requests to {node} began to fail there{error}.")

    group, host = graph.common_reasons.get(node, frozenset([node])), graph.dead_hosts.get(node, "")
    others = sorted(group - {node, host}, key=lambda other: (-origins.get(other, 0), other))
    names, clause = enumerate_names([node, *others]), reason.obstacle.clause if reason.obstacle else ""
    text = f"{count} calls to {node} failed before they reached it{error}."
    if not reason.obstacle:  # a process that hangs or crashes leaves no span either
        text = f"{count} calls to {node} got no answer from it{error}."
    headline = (clause or "Calls to {} get no answer").format(names)
    if host in group:
        headline = f"Host {host} is down, and {names} on it"
        text = f"The host {host} of {names} has stopped sending spans. {text}"
    elif others:
        text += f" Calls to {enumerate_names(others)} fail in the same way."
    is_likely = others and sum(origins.get(own, 0) for own in group) >= _LIKELY_SHARE * sum(origins.values())
    return replace(cause, verdict="likely" if is_likely else cause.verdict, headline=headline, text=text)
