"""The search for changes in the calls between services, for ranges whose spans are deleted."""

from collections import defaultdict
from collections.abc import Collection, Iterator

from spanhouse_calls.edges import EdgeKey

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.blame import Blame
from spanhouse_query.explain.edge_totals import Edges, EdgeTotals, compare_shares
from spanhouse_query.explain.finding import MIN_ADDED_SHARE, Finding, format_share, rate_slowdown, shown
from spanhouse_query.explain.parts import Part
from spanhouse_query.explain.slow_parts import describe_slowdown
from spanhouse_query.traces.statistics import MIN_Z, has_doubled


def select_below(edges: Edges, services: Collection[str]) -> Edges:
    """Return the edges to some services, and all that they call, directly or not. No services select all edges."""
    nodes = set(services)
    while callees := {key.server for key in edges if key.client in nodes} - nodes:
        nodes |= callees
    return {key: totals for key, totals in edges.items() if key.server in nodes or not services}


def find_edge_changes(before: Edges, after: Edges) -> Iterator[Finding]:
    """Yield the slower and failing edges that the calls of their server do not explain. No finding is strong."""
    pairs = {key: (before[key], now) for key, now in after.items() if key in before}
    # What the calls of each node have added to the time and to the errors of the window.
    added_time: defaultdict[str, float] = defaultdict(float)
    added_errors: defaultdict[str, float] = defaultdict(float)
    for key, (usual, now) in pairs.items():
        added_time[key.client] += now.calls * max(0, now.mean("client_ns") - usual.mean("client_ns"))
        added_errors[key.client] += max(0, now.errors - now.calls * usual.errors / usual.calls)
    calls = {key: _call_part(key) for key in pairs if key.client_type == "service"}
    times = {part: (before[key].mean(latency), after[key].mean(latency)) for key, (part, latency) in calls.items()}
    blame = Blame(times)
    for key, (usual, now) in pairs.items():
        if key in calls:
            part, latency = calls[key]
            yield from _find_slowdown(part, latency, usual, now, *blame.choose(part)[:2])
        if now.calls * (now.mean("server_ns") - usual.mean("server_ns")) >= 2 * added_time[key.server]:
            yield from _find_slowdown(Part("self", key.server), "server_ns", usual, now, key.server)
        ratios = usual.errors / usual.calls, now.errors / now.calls
        z = compare_shares(ratios[0], usual.stored, ratios[1], now.stored)
        if z >= MIN_Z and has_doubled(*ratios) and now.errors >= 2 * added_errors[key.server]:
            text = (
                f"{format_share(ratios[1])} of the calls from {shown(key.client)} to {shown(key.server)} fail, "
                f"instead of {format_share(ratios[0])}."
            )
            ends = {"caller": key.client, "callee" if key.server_type == "service" else "peer": key.server}
            evidence = Evidence.model_validate(
                {"type": "errors", "text": text, "z": z, "before": ratios[0], "after": ratios[1], **ends}
            )
            yield Finding(key.server, evidence, z, is_strong=False)


def _call_part(key: EdgeKey) -> tuple[Part, str]:
    """Return the part for the time of a call outside of services, and the name of that latency."""
    if key.server_type == "service":
        return Part("gap", key.client, target=key.server), "gap_ns"
    return Part("peer", key.client, target=key.server, is_database=key.server_type == "database"), "client_ns"


def _find_slowdown(
    part: Part, latency: str, usual: EdgeTotals, now: EdgeTotals, node: str, other: str = ""
) -> Iterator[Finding]:
    added = now.mean(latency) - usual.mean(latency)
    share = added / max(1, usual.mean("client_ns"), usual.mean("server_ns"))
    if share >= MIN_ADDED_SHARE and (z := usual.slowdown_z(now, latency)):
        fields = describe_slowdown(part, usual.mean(latency), now.mean(latency))
        score, _ = rate_slowdown(z, share)
        yield Finding(node, Evidence(**fields, z=z, added_ns=round(added)), score, is_strong=False, other=other)
