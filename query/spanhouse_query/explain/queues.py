"""The search for queues that lag. It uses rollups, because a consumer can run much later and in another trace."""

from collections import Counter
from collections.abc import Iterator
from typing import Any

from spanhouse_calls.edges import EdgeKey
from spanhouse_runtime.units import MILLISECOND_NS, humanize_duration

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.edge_totals import Edges, EdgeTotals, compare_shares
from spanhouse_query.explain.finding import Finding, format_share, is_among, rate_slowdown, shown
from spanhouse_query.traces.statistics import LIKELY_Z, MIN_Z

_MIN_ADDED_WAIT = 100 * MILLISECOND_NS
# No request waits for a message, so a long wait must not outweigh every other finding.
_MAX_ADDED_SHARE = 7


def find_lagging_queues(before: Edges, after: Edges) -> Iterator[Finding]:
    """Yield the consumers whose messages wait longer, or that receive at most half of their usual share."""
    sent_before, sent_after = _count_sent(before), _count_sent(after)
    for key, usual in before.items():
        if key.client_type != "messaging" or key.server_type != "service":
            continue
        now = after.get(key)
        finding = _find_wait(key, usual, now) if now else None
        if not finding and sent_before[key.client] and sent_after[key.client]:
            finding = _find_backlog(key, usual, now, sent_before[key.client], sent_after[key.client])
        if finding:
            yield finding


def _find_wait(key: EdgeKey, usual: EdgeTotals, now: EdgeTotals) -> Finding | None:
    before, after = round(usual.mean("gap_ns")), round(now.mean("gap_ns"))
    if after < before + _MIN_ADDED_WAIT or not (z := usual.slowdown_z(now, "gap_ns")):
        return None
    text = (
        f"Messages for {shown(key.server)} wait in the queue {shown(key.client)} on average "
        f"{humanize_duration(after)} instead of {humanize_duration(before)}."
    )
    times: dict[str, Any] = {"before_ns": before, "after_ns": after, "added_ns": after - before}
    evidence = Evidence(
        **_describe(key, usual), **times, text=text, z=z, traces=round(now.stored), examples=[now.example]
    )
    share = min(_MAX_ADDED_SHARE, (after - before) / (1 + before + usual.mean("server_ns")))
    return Finding(key.server, evidence, *rate_slowdown(z, share), is_harm=True)


def _find_backlog(
    key: EdgeKey, usual: EdgeTotals, now: EdgeTotals | None, sent_before: float, sent_after: float
) -> Finding | None:
    before = min(1, usual.calls / sent_before)
    after = min(1, (now.calls if now else 0) / sent_after)
    stored_share = usual.stored / usual.calls
    z = -compare_shares(before, stored_share * sent_before, after, stored_share * sent_after)
    if z < MIN_Z or after > before / 2:
        return None
    text = (
        f"{shown(key.server)} receives {format_share(after)} of the messages that are sent to {shown(key.client)}, "
        f"instead of {format_share(before)}."
    )
    evidence = Evidence(**_describe(key, usual), text=text, z=z, before=before, after=after)
    evidence.examples = [now.example] if now else []
    return Finding(key.server, evidence, z, z >= LIKELY_Z, is_harm=True)


def _describe(key: EdgeKey, usual: EdgeTotals) -> dict[str, Any]:
    q = f"{is_among('service', [key.server])} and kind = consumer"
    return {"type": "gap", "peer": key.client, "callee": key.server, "q": q, "baseline_examples": [usual.example]}


def _count_sent(edges: Edges) -> dict[str, float]:
    sent: dict[str, Any] = Counter()
    for key, totals in edges.items():
        sent[key.server] += totals.calls if key.server_type == "messaging" else 0
    return sent
