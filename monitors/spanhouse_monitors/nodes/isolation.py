"""Hosts that report, but reach none of their peers and are reached by none."""

from collections.abc import Collection

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.nodes.signals import PeerResults, read_peer_results

# This excludes single failed checks, and a peer that has died but does not count as silent yet.
_MIN_DURATION = 2 * MINUTE_MS


async def read_isolated(reader: Reader, live: Collection[str], now: int, window: int) -> dict[str, int]:
    """Return the live agents that are isolated now and were so two minutes ago, with the time of that earlier check."""
    isolated = await to_thread.run_sync(_find_isolated, live, await read_peer_results(reader, now, window))
    if not isolated:
        return {}
    earlier_results = await read_peer_results(reader, now - _MIN_DURATION, window)
    earlier = await to_thread.run_sync(_find_isolated, live, earlier_results)
    return {agent_id: at for agent_id, at in earlier.items() if agent_id in isolated}


def _find_isolated(live: Collection[str], results: PeerResults) -> dict[str, int]:
    failed_at: dict[str, int] = {}
    connected: set[str] = set()
    for pair, (at, is_reachable) in results.items():
        if is_reachable:
            connected.update(pair)
        elif is_reachable is not None and all(agent_id in live for agent_id in pair):
            failed_at |= {agent_id: max(at, failed_at.get(agent_id, 0)) for agent_id in pair}
    return {agent_id: at for agent_id, at in failed_at.items() if agent_id not in connected}
