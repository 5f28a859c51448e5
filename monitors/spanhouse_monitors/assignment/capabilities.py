"""Whether agents can run a check, according to the capabilities that they report."""

from collections import defaultdict
from collections.abc import Collection, Iterable

from spanhouse_monitors.checks.check import SECRETS
from spanhouse_monitors.nodes.agent import OLDEST_AGENT, Agent, Capabilities

_REMEDIES = {
    SECRETS: "enrol an agent of this version, or write ${file:…} instead of the secret",
    "ping": "add the agent's group to net.ipv4.ping_group_range, or give it CAP_NET_RAW",
    "kafka_producer": "install the agent's extra `kafka`",
    "kafka_consumer": "install the agent's extra `kafka`",
}


def capabilities_by_location(agents: Iterable[Agent], now: int) -> dict[str, set[Capabilities]]:
    """Return the different capabilities of the live agents of each location."""
    locations: defaultdict[str, set[Capabilities]] = defaultdict(set)
    for agent in agents:
        if agent.is_live(now):
            locations[agent.location].add(agent.capabilities)
    return locations


def explain_unsupported(available: Collection[Capabilities], needs: frozenset[str]) -> str | None:
    """Return why the agents of a location cannot run a check, or None if one can or if there are none."""
    if not available or any(needs <= capabilities for capabilities in available):
        return None
    if not any(available):
        return f"no running agent of this location can run checks: upgrade them to {OLDEST_AGENT} or newer"
    gaps = [sorted(needs - capabilities) for capabilities in available]
    missing = min(sorted(gaps), key=len)
    remedy = _REMEDIES.get(missing[0], "upgrade or reinstall the agent")
    return f"no running agent of this location supports {' and '.join(missing)}: {remedy}"
