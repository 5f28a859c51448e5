"""Rules for the health of hosts (docs/reference/hosts.md)."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.node import STATUSES, Node, NodeStatus, Watcher
from spanhouse_monitors.nodes.signals import PeerResults, Usage

_DEGRADED_USAGE, _UNHEALTHY_USAGE = 0.90, 0.97
_DEGRADED_ERRORS, _UNHEALTHY_ERRORS = 0.01, 0.05
# On an idle interface, a single error would exceed the limits.
_MIN_PACKETS = 100


def judge_nodes(agents: Sequence[Agent], usages: Mapping[str, Usage], results: PeerResults, now: int) -> list[Node]:
    """Return the node of each agent.

    Only live agents count as watchers and as peers, so that a dead node does not degrade those that watch it.
    """
    live = {agent.id: agent for agent in agents if agent.is_live(now)}
    watchers: defaultdict[str, list[Watcher]] = defaultdict(list)
    peers: defaultdict[str, dict[str, bool]] = defaultdict(dict)
    for (watcher, watched), (at, is_reachable) in results.items():
        if watcher in live:
            watchers[watched].append(Watcher(live[watcher], is_reachable, at))
            if watched in live and is_reachable is not None:
                peers[watcher][watched] = peers[watched][watcher] = is_reachable or peers[watcher].get(watched, False)
    no_usage = Usage()
    return [_judge(agent, usages.get(agent.id, no_usage), watchers[agent.id], peers[agent.id], now) for agent in agents]


def _judge(agent: Agent, usage: Usage, watchers: Sequence[Watcher], peers: Mapping[str, bool], now: int) -> Node:
    problems: list[tuple[NodeStatus, str]]
    if agent.has_stopped:
        problems = [("stopped", "the agent was shut down")]
    else:
        problems = [*_find_silence(agent, watchers, now), *_find_overload(usage), *_find_lost_peers(peers)]
        problems.sort(key=lambda problem: STATUSES.index(problem[0]))
    return Node(
        agent=agent,
        status=problems[0][0] if problems else "healthy",
        reasons=[reason for _, reason in problems],
        cpu=usage.cpu,
        memory=usage.memory,
        disk=usage.disk,
        watchers=watchers,
    )


def _find_silence(agent: Agent, watchers: Sequence[Watcher], now: int) -> Iterator[tuple[NodeStatus, str]]:
    if agent.is_live(now):
        return
    seconds = (now - agent.last_report) // 1000
    silence = f"no report for {seconds} s" if seconds < 120 else f"no report for {seconds // 60} min"
    # A result from before the last report says nothing about the silence.
    results = [watcher.is_reachable for watcher in watchers if watcher.at >= agent.last_report]
    failures = results.count(False)
    status: NodeStatus = "down" if 2 * failures > len(results) else "not_reporting"
    yield status, silence
    if failures:
        yield status, f"{failures} of {len(results)} watchers cannot reach it"


def _find_overload(usage: Usage) -> Iterator[tuple[NodeStatus, str]]:
    for name, share in (("CPU", usage.cpu), ("memory", usage.memory), (f"file system {usage.mountpoint}", usage.disk)):
        # The mean of equal values can be slightly less than each of them.
        if share is not None and (share := round(share, 9)) >= _DEGRADED_USAGE:
            yield "unhealthy" if share >= _UNHEALTHY_USAGE else "degraded", f"{name} is {share:.1%} used"
    # Linux does not count packets with errors as packets.
    packets = usage.packets + usage.packet_errors
    if packets >= _MIN_PACKETS and (ratio := usage.packet_errors / packets) >= _DEGRADED_ERRORS:
        yield "unhealthy" if ratio >= _UNHEALTHY_ERRORS else "degraded", f"{ratio:.1%} of packets have errors"


def _find_lost_peers(peers: Mapping[str, bool]) -> Iterator[tuple[NodeStatus, str]]:
    if lost := list(peers.values()).count(False):
        yield "unhealthy" if lost == len(peers) else "degraded", f"{lost} of {len(peers)} peers are unreachable"
