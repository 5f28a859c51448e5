"""The search for the node of the service map at which an incident began: a service, database, queue or host.

There are three methods:

- `estimate_cause` in `first_cause.py` follows the failures or the added time that the call graph shows.
- `guess_cause` needs only the alerts. Problems spread from a server to its clients, so it names the alerting node at
  the end of the calls. If `web` calls `checkout`, which calls `payments`, and all three alert, that is `payments`.
- `find_cause` refines their result. It lets `explain` compare recent traces with a baseline before the incident, and
  adds the releases and calls that are new.

In the call graph, the keys of `first_calls` are the edges as (client, server), and peers are the nodes that are no
services. Alerts and the graph have times in milliseconds, and queries in nanoseconds.

The search calls Explain for the 20 alerting services with the most harm. Its window begins with a change in the last 15
minutes that precedes the first alert, or else covers up to five minutes. It ends with the harm. The baseline is an
earlier hour. The alerts narrow the search:

- A service whose failing or slow calls lead to another incident is left out, unless no other remains.
- If all alerts have the `type` `errors`, only changes that explain failures count.
- If failures have no cause, the baseline may have them too, so the hour before it is tried.
- A lagging queue counts only if it or its consumer has an alert.
"""

from collections import Counter
from collections.abc import Collection, Sequence, Set
from dataclasses import replace

from anyio import to_thread
from spanhouse_query.interface.explanations import Question, begin_at_onset, explain, explain_with_any_baseline
from spanhouse_query.interface.services import read_recent_ownership, read_releases
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, MINUTE_MS, MINUTE_NS

from spanhouse_alerting.incidents.call_graph import TRAFFIC_ALERTS, CallGraph, Reachability, call_of
from spanhouse_alerting.incidents.case import Case
from spanhouse_alerting.incidents.evidence import MAX_ITEMS, summarize
from spanhouse_alerting.incidents.first_cause import estimate_cause, rank_nodes
from spanhouse_alerting.incidents.graph_reading import Period
from spanhouse_alerting.incidents.grouping import environments_of, nodes_of_alerts
from spanhouse_alerting.incidents.incident import Candidate, Cause, NewEdge, NewVersion
from spanhouse_alerting.records.alert import Alert

_MAX_SERVICES = 20
_MAX_WINDOW = 15 * MINUTE_NS
"""How far back the onset of a problem is searched."""
_NEW_FOR = 30 * MINUTE_MS
"""How long before the first alert a release or a call counts as new."""


def find_first_cause(
    alerts: Sequence[Alert], graph: CallGraph, other_nodes: Set[str], origins: Collection[str] = ()
) -> Cause | None:
    """Return the cause from the rollups. An incident with origins keeps its cause when their harm has passed."""
    if lost_traffic := _describe_lost_traffic(alerts, graph):
        return lost_traffic
    return estimate_cause(alerts, graph, other_nodes, origins) or (None if origins else guess_cause(alerts, graph))


def guess_cause(alerts: Sequence[Alert], graph: CallGraph) -> Cause | None:
    """Return the alerting node that most of the others call, or None if there are several and none calls another.

    Alerts with the labels `client` and `server` add to the edges of the service map.
    """
    nodes = set(nodes_of_alerts(alerts))
    if suspects := nodes - _find_uncalled_nodes(alerts, graph):
        nodes = suspects
    if len(nodes) == 1:
        (node,) = nodes
        return Cause(node=node, verdict="unclear", candidates=(Candidate(node=node, share=1.0),))

    calls = Reachability([*graph.first_calls, *filter(None, map(call_of, alerts))])
    callees = {node: (calls.called_by([node]) & nodes) - {node} for node in nodes}
    caller_counts = Counter(callee for node in nodes for callee in callees[node])
    if not caller_counts:
        return None
    # Prefer the nodes that call no other alerting node. Calls in a cycle have no such end.
    counts_of_ends = {node: count for node, count in caller_counts.items() if not callees[node]}
    return rank_nodes(counts_of_ends or caller_counts, total=len(nodes) - 1)


async def find_cause(
    context: RequestContext, case: Case, graph: CallGraph, period: Period, other_nodes: Set[str]
) -> Cause | None:
    """Return the cause according to `explain`, or else the first one, with what was new when the alerts began.

    other_nodes: those of the other open incidents.
    """
    alerts, origins = case.harm_alerts, case.incident.origins
    nodes = {*case.incident.services, *origins}
    services = _select_services(nodes, graph, other_nodes)
    environment = await _select_environment(context, alerts, services)
    has_traces = services and not _describe_lost_traffic(alerts, graph)
    explained = (
        await _explain_alerts(context.in_environment(environment), case, period, services) if has_traces else None
    )
    if explained and origins and not _belongs_to(explained.node, origins, graph, other_nodes):
        explained = None
    first = await to_thread.run_sync(find_first_cause, alerts, graph, other_nodes, origins)
    # Traces name the called node, also if its client, its host or an error of all calls is the reason.
    if first and first.headline and explained and (len(origins) > 1 or explained.node in graph.common_reasons):
        explained = replace(first, traces=explained.traces, comparison=explained.comparison, onset=explained.onset)
    cause = _refine(first, explained)
    if cause is None:
        return None

    involved = nodes | {candidate.node for candidate in cause.candidates}
    since = case.incident.noticed_at - _NEW_FOR
    releases = await _read_new_versions(context, involved, since)
    releases = [release for release in releases if not environment or release.environment in (environment, "")]
    releases.sort(key=lambda release: release.service != cause.node)
    return replace(cause, changes=tuple(releases[:MAX_ITEMS]), new_edges=_find_new_edges(graph, involved, since))


def _describe_lost_traffic(alerts: Sequence[Alert], graph: CallGraph) -> Cause | None:
    """Return the cause if requests are only missing where they enter the system. The remaining traces would mislead."""
    nodes = nodes_of_alerts(alerts)
    if any(alert.name not in TRAFFIC_ALERTS for alert in alerts) or graph.with_callers(nodes) - graph.peers - {*nodes}:
        return None
    if not graph.unreached.isdisjoint(nodes) or not nodes:
        return None
    has_requests = any(alert.name == "TrafficCollapsed" and alert.value for alert in alerts)
    return replace(
        rank_nodes(dict.fromkeys(nodes, 1), len(nodes)),
        verdict="unclear",
        text="Fewer requests arrive, or their sampling has changed."
        if has_requests
        else "Requests no longer arrive, or their spans are lost on the way to Spanhouse.",
    )


def _belongs_to(node: str, origins: Collection[str], graph: CallGraph, other_nodes: Set[str]) -> bool:
    """Return whether a node can be the cause of some origins. The requests of a caller also show unrelated faults."""
    is_below = not graph.with_callers([node]).isdisjoint(origins)
    is_caller = node in graph.with_callers(origins) - graph.peers  # a queue only passes the work on
    return node not in other_nodes and (is_below or is_caller or node not in graph.nodes)


def _refine(first: Cause | None, explained: Cause | None) -> Cause | None:
    """Prefer the evidence of traces, unless it is unclear. They are only a sample of what the rollups have counted."""
    if not (first and explained):
        return explained or first
    if explained.is_likely or not (first.is_estimate and first.is_likely):
        return explained
    is_confirmed = (explained.node, explained.basis) == (first.node, first.basis)
    return replace(explained, verdict="likely") if is_confirmed else first


async def _select_environment(context: RequestContext, alerts: Sequence[Alert], services: Set[str]) -> str | None:
    """Return the only environment of the alerts. A user's label may name one that the spans do not have."""
    environments = environments_of(alerts)
    if len(environments) != 1:
        return None
    (environment,) = environments
    owners = await read_recent_ownership(context.reader, may_be_old=True)
    is_in_spans = any(environment in owners[name].environments for name in services & owners.keys())
    return environment if is_in_spans else None


async def _read_new_versions(context: RequestContext, services: set[str], since: int) -> list[NewVersion]:
    runs = await read_releases(context.reader, since * MILLISECOND_NS, services)
    return [
        NewVersion(
            service=run.service, environment=run.environment, version=run.version, since=run.start // MILLISECOND_NS
        )
        for run in runs
    ]


async def _explain_alerts(context: RequestContext, case: Case, period: Period, services: Set[str]) -> Cause | None:
    """Compare the requests of services with their baseline, if possible from the moment at which they changed."""
    alerts, onset = case.harm_alerts, None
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
    # An earlier change belongs to another fault.
    start = max(end - _MAX_WINDOW, ((case.incident.began_at or 0) - MINUTE_MS) * MILLISECOND_NS)
    from_onset = await begin_at_onset(context, question, TimeRange(start, end))
    # A change after the first alert did not cause it, and its baseline would have the problem.
    if from_onset.window != question.window and from_onset.window.start <= case.incident.noticed_at * MILLISECOND_NS:
        question, onset = from_onset, from_onset.window.start // MILLISECOND_NS
    explanation = await explain_with_any_baseline(context, question)
    alerts_report_failures = "errors" in types or "slo" in types
    has_failures = explanation.errors and explanation.errors.after
    if alerts_report_failures and has_failures and not explanation.causes:
        # Failures that are older than their alerts are in the baseline too.
        baseline = TimeRange(period.usual.start - HOUR_NS, period.usual.start)
        explanation = await explain(context, replace(question, baseline=baseline, only_failures=True))
    cause = summarize(explanation, services)
    return cause and replace(cause, onset=onset)


def _select_services(nodes: Set[str], graph: CallGraph, other_nodes: Set[str]) -> set[str]:
    """Return the services whose requests show a problem. Clients stand in for a database or a queue.

    The requests of a service that also suffers from another incident would mix two causes, so others are preferred.
    Of many services, those with the most harm are enough.
    """
    clients = {client for client, server in graph.first_calls if server in nodes and server in graph.peers}
    services = (clients | ((graph.nodes & nodes) or nodes)) - graph.peers  # the graph may have been unreadable
    callers = Reachability((server, client) for client, server in graph.calls_with("failing", "slower"))
    services = (services - callers.called_by(other_nodes - nodes)) or services

    def rank(service: str) -> tuple[list[float], str]:
        return [-harm.nodes.get(service, 0) for harm in graph.harm.values()], service

    return set(sorted(services, key=rank)[:_MAX_SERVICES])


def _find_uncalled_nodes(alerts: Sequence[Alert], graph: CallGraph) -> set[str]:
    """Return the nodes that alert only because their clients have stopped calling them.

    Calls to a service that is down fail instead, and the map may show them as calls to its address.
    """
    failing_calls = graph.calls_with("failing")
    clients_of_failing_peers = {client for client, server in failing_calls if server in graph.peers}
    uncalled = {server for client, server in graph.calls_with("quieter") if client not in clients_of_failing_peers}
    other_alerts = [alert for alert in alerts if alert.name not in TRAFFIC_ALERTS]
    failing_servers = {server for _, server in failing_calls}
    return uncalled - failing_servers - set(nodes_of_alerts(other_alerts))


def _find_new_edges(graph: CallGraph, nodes: set[str], since: int) -> tuple[NewEdge, ...]:
    """Return the new edges of nodes. One end must be older, or everything would be new after an installation."""
    old_nodes = {node for call, first in graph.first_calls.items() if first < since for node in call}
    edges = []
    for (client, server), first_seen in graph.first_calls.items():
        if first_seen < since:
            continue
        ends = {client, server}
        if ends & nodes and ends & old_nodes:
            edges.append(NewEdge(client=client, server=server))
    return tuple(edges[:MAX_ITEMS])
