"""Simulated gossip in a large group: python -m benchmarks.monitors.gossip_simulation --agents 30 100 1000

The agents run the real protocol with signed datagrams, but time and the network are simulated. They know each other at
the start. One is killed while 10 % of the datagrams are lost.
"""

from __future__ import annotations

import argparse
import heapq
import itertools
import json
from collections import Counter
from collections.abc import Callable
from functools import partial
from random import Random
from typing import Any

from spanhouse_agent.gossip.messages import MAX_BYTES, Address, Codec, Record
from spanhouse_agent.gossip.notifier import Notification, Notifier
from spanhouse_agent.gossip.protocol import TICK_SECONDS, Protocol

KEY = b"k" * 32


class SimulatedAgent:
    """An agent whose clock is wrong by up to a year and 1 % too fast or slow."""

    def __init__(self, network: Network, number: int, name: str) -> None:
        random = network.random
        offset, rate = random.uniform(-3e7, 3e7), random.uniform(0.99, 1.01)
        session = f"{random.getrandbits(48):012x}"
        record = Record(f"{number:012}", session, name, int(offset), address=("agent", number), has_webhook=True)
        self.number = number
        self.codec = Codec([KEY])
        send = partial(network.send, number)
        self.protocol = Protocol(record, self.codec, send, lambda: offset + rate * network.now, random)
        self.protocol.bootstrap = [("agent", 0), ("agent", 1)]
        self.members = self.protocol.members
        self.notifier = Notifier(self.protocol)
        self.is_paused = self.has_server = False
        self.reaches_webhook = True


class Network:
    """Agents by number. side: those that a partition separates from the others."""

    def __init__(self, size: int, seed: int, name: str = "host-{}") -> None:
        self.random = Random(seed)
        self.now = self.loss = 0.0
        self.side: set[int] = set()
        self.agents: dict[int, SimulatedAgent] = {}
        self.notifications: list[tuple[int, Notification]] = []
        self.declared_down: set[int] = set()
        self.sent_bytes: Counter[int] = Counter()
        self.received_bytes: Counter[int] = Counter()
        self.capture: list[tuple[int, int, bytes]] | None = None
        self._name = name
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._order = itertools.count()
        for number in range(size):
            self.start(number)

    def start(self, number: int) -> None:
        agent = self.agents[number] = SimulatedAgent(self, number, self._name.format(number))
        self._schedule(self.random.random(), partial(self._tick, agent, 0))

    def introduce(self) -> None:
        """Let all agents know each other, without messages."""
        for agent, peer in itertools.permutations(self.agents.values(), 2):
            agent.members.merge(peer.protocol.record, 0)
            agent.members.changes.clear()

    def run(self, seconds: float) -> None:
        end = self.now + seconds
        while self._events and self._events[0][0] <= end:
            self.now, _, action = heapq.heappop(self._events)
            action()
        self.now = end

    def run_until(self, condition: Callable[[SimulatedAgent], object], limit: int) -> int:
        """Return the seconds until a condition holds for all agents."""
        for seconds in range(limit + 1):
            if all(map(condition, self.agents.values())):
                return seconds
            self.run(1)
        raise TimeoutError(f"the condition does not hold after {limit} s")

    def send(self, source: int, datagram: bytes, address: Address) -> None:
        if len(datagram) > MAX_BYTES:
            raise ValueError(f"a datagram has {len(datagram)} bytes")
        target = address[1]
        self.sent_bytes[source] += len(datagram)
        if self.capture is not None:
            self.capture.append((source, target, datagram))
        if (source in self.side) == (target in self.side) and self.random.random() >= self.loss:
            self._schedule(self.random.uniform(0.02, 0.03), partial(self._deliver, source, target, datagram))

    def _deliver(self, source: int, target: int, datagram: bytes) -> None:
        self.received_bytes[target] += len(datagram)
        if (agent := self.agents.get(target)) and not agent.is_paused:
            agent.protocol.receive(datagram, ("agent", source))

    def _tick(self, agent: SimulatedAgent, count: int) -> None:
        if self.agents.get(agent.number) is not agent:
            return
        self._schedule(TICK_SECONDS, partial(self._tick, agent, count + 1))
        if agent.is_paused:
            return
        agent.protocol.tick()
        if count % 4 == 0:
            self.declared_down.update(map(int, agent.members.down))
            agent.protocol.publish(agent.protocol.record._replace(has_server=agent.has_server))
            is_overdue = not agent.has_server and agent.protocol.now > 20
            if notification := agent.notifier.poll(is_server_overdue=is_overdue):
                agent.notifier.record_attempt(notification, is_delivered=agent.reaches_webhook)
                if agent.reaches_webhook:
                    self.notifications.append((agent.number, notification))

    def _schedule(self, delay: float, action: Callable[[], None]) -> None:
        heapq.heappush(self._events, (self.now + delay, next(self._order), action))


def measure(size: int, seconds: int) -> dict[str, Any]:
    network = Network(size, seed=1)
    network.introduce()
    network.loss = 0.1
    del network.agents[size - 1]
    detection = network.run_until(lambda agent: agent.members.down, seconds)
    network.run(seconds - detection)
    return {
        "agents": size,
        "seconds_until_all_know": detection,
        "wrongly_down": len(network.declared_down - {size - 1}),
        "mean_sent_bytes_per_second": round(network.sent_bytes.total() / size / seconds),
        "most_sent_bytes_per_second": round(max(network.sent_bytes.values()) / seconds),
        "most_received_bytes_per_second": round(max(network.received_bytes.values()) / seconds),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, nargs="+", default=[30, 100, 1000])
    parser.add_argument("--seconds", type=int, default=60, help="simulated time")
    options = parser.parse_args()
    for size in options.agents:
        print(json.dumps(measure(size, options.seconds)), flush=True)


if __name__ == "__main__":
    main()
