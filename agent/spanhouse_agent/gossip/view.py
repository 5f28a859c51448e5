"""The local view, which a running agent writes to a file for `spanhouse-agent peers`."""

from __future__ import annotations

import logging
import time
from collections import deque
from collections.abc import Iterator, Mapping
from itertools import zip_longest
from typing import Any

from spanhouse_agent.gossip.health import LIMITS, rate_health
from spanhouse_agent.gossip.messages import Address, Record
from spanhouse_agent.gossip.protocol import Protocol

VIEW_FILE = "peers.json"
_HISTORY = 10

logger = logging.getLogger(__name__)


class View:
    """Describes the agents, and keeps the last changes of each."""

    def __init__(self, protocol: Protocol) -> None:
        self._protocol = protocol
        self._histories: dict[str, deque[dict[str, Any]]] = {}

    def record_changes(self) -> bool:
        """Add to the histories, log failures and recoveries, and return whether a peer has changed."""
        members = self._protocol.members
        changes, members.changes = members.changes, set()
        for peer in changes - members.records.keys():
            self._histories.pop(peer, None)
        for record in (self._protocol.record, *(members.records[peer] for peer in changes & members.records.keys())):
            state = "self" if record is self._protocol.record else members.state(record.id)
            status = rate_health(record.health)
            history = self._histories.setdefault(record.id, deque(maxlen=_HISTORY))
            last_state, last_status = (history[-1]["state"], history[-1]["status"]) if history else ("", "")
            if (state, status) != (last_state, last_status):
                history.append({"at": round(time.time(), 1), "state": state, "status": status})
            if state != last_state and "down" in (state, last_state):
                logger.warning("peer %s is %s", record.name, "down" if state == "down" else "no longer down")
        return bool(changes)

    def describe(self) -> list[dict[str, Any]]:
        """Describe this agent, and then its peers. Call `record_changes` first."""
        peers = sorted(self._protocol.members.records.values(), key=lambda record: record.name)
        return [self._describe(record) for record in (self._protocol.record, *peers)]

    def _describe(self, record: Record) -> dict[str, Any]:
        history = self._histories[record.id]
        return {
            "id": record.id,
            "name": record.name,
            "address": format_address(record.address),
            "state": history[-1]["state"],
            "status": rate_health(record.health),
            "checks": dict(zip_longest(LIMITS, record.health)),
            "has_server": record.has_server,
            "version": record.incarnation,
            "history": list(history),
        }


def format_address(address: Address) -> str:
    host, port = address
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def format_view(view: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines of `spanhouse-agent peers`."""
    rows = [["name", "address", "state", "health", *LIMITS, "server", "changed (UTC)"]]
    for agent in view["agents"]:
        checks = ["-" if percentage is None else f"{percentage}%" for percentage in agent["checks"].values()]
        health = [agent["status"], *checks, "yes" if agent["has_server"] else "no"]
        if agent["state"] in ("down", "left"):
            health = ["-"] * len(health)
        moment = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(agent["history"][-1]["at"]))
        rows.append([agent["name"], agent["address"], agent["state"], *health, moment])
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        yield "  ".join(map(str.ljust, row, widths)).rstrip()
    states = [agent["state"] for agent in view["agents"][1:] if agent["state"] != "left"]
    yield f"connected to {states.count('alive')}/{len(states)} peers"
    yield f"notifier: {view['notifier'] or 'none, because no agent has gossip_webhook'}"
    yield from (f"problem: {problem}" for problem in view["problems"])
    yield from (f"rejected: {count:,} datagrams ({reason})" for reason, count in view["rejections"].items())
