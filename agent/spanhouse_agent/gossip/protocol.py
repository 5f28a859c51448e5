"""SWIM as a state machine without I/O.

News is pushed to three peers, for at most five hops. That reaches at most 363 agents, and not reliably. So probes also
carry news, and an ack has a page of all records if the two views differ.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from random import Random

from spanhouse_agent.gossip.health import rate_health
from spanhouse_agent.gossip.members import Members, fingerprint
from spanhouse_agent.gossip.messages import Address, Codec, Kind, Message, Record, count_fitting

TICK_SECONDS = 0.25
FAN_OUT, HOP_LIMIT = 3, 5
_PERIOD, _DIRECT_SECONDS, _PROBE_SECONDS = 1.0, 0.5, 2.0
_ISOLATION_SECONDS = 20.0
_VERIFIERS = 6  # agents that probe a suspect in each period, on average
_FAREWELLS = 10
_MAX_RUMOURS = 12  # more never fit into a datagram
_HINT = -1  # instead of hops: the sender considers this peer down, so the recipient should probe it next
_ABSENT = -2  # instead of hops: the sender considers the recipient down


@dataclass(slots=True)
class _Probe:
    record: Record
    started_at: float
    is_indirect: bool = False


class Protocol:
    """One agent's part in the gossip. Call `tick` every TICK_SECONDS, and `receive` for each datagram.

    now: the seconds in which this agent was running. As in Lifeguard, an agent that is slow itself gives its peers more
    time: a pause of its process does not count.
    """

    def __init__(
        self,
        record: Record,
        codec: Codec,
        send: Callable[[bytes, Address], object],
        clock: Callable[[], float],
        random: Random,
    ) -> None:
        self.record = record
        self.members = Members()
        self.bootstrap: Sequence[Address] = ()
        self.now = 0.0
        self._codec, self._transmit, self._clock, self._random = codec, send, clock, random
        self._ticked_at = clock()
        self._next_period = self._heard_at = 0.0
        self._round: list[str] = []
        self._probes: dict[str, _Probe] = {}
        self._hops: dict[str, int] = {}  # of news that waits to be pushed
        self._repetitions: dict[str, int] = {}  # how often probes have carried the news about an agent
        self._cursor = ""

    @property
    def is_isolated(self) -> bool:
        has_peers = bool(self.members.alive or self.members.suspects)
        return has_peers and self.now - self._heard_at > _ISOLATION_SECONDS

    def publish(self, record: Record) -> None:
        """Replace this agent's record. Measurements that leave its status as it is reach only direct contacts."""
        previous, self.record = self.record, record
        is_same_status = rate_health(record.health) == rate_health(previous.health)
        if not is_same_status or record._replace(health=previous.health) != previous:
            self._override(previous)

    def leave(self) -> None:
        self.publish(self.record._replace(has_left=True))
        for peer in self._choose([*self.members.alive, *self.members.suspects], _FAREWELLS):
            self._send(peer, Message(Kind.GOSSIP, self.record, peer.session))

    def tick(self) -> None:
        reading = self._clock()
        self.now += min(reading - self._ticked_at, 2 * TICK_SECONDS)
        self._ticked_at = reading
        self._follow_probes()
        if self.now >= self._next_period:
            self._next_period = self.now + _PERIOD - TICK_SECONDS / 2
            self.members.expire(self.now)
            self.members.find_replaced(self.record.name)
            self._start_probes()
            self._repeat_suspicions()
            self._reconnect()
        self._push_news()

    def receive(self, datagram: bytes, source: Address) -> None:
        message = self._codec.decode(datagram)
        if message is None or message.sender.id == self.record.id:
            return
        sender = message.sender._replace(address=source)
        if message.recipient != self.record.session:
            if message.kind is Kind.PING:
                self._transmit(self._codec.encode(Message(Kind.WELCOME, self.record, sender.session)), source)
            return
        self._heard_at = self.now
        self._probes.pop(sender.id, None)
        for hops, record in message.rumours:
            self._learn(record, hops)
        self._learn(sender, HOP_LIMIT - 1)
        self.members.refresh(sender)
        self._respond(message, sender)

    def _respond(self, message: Message, sender: Record) -> None:
        records = self.members.records
        if message.kind is Kind.WELCOME:
            self._retire_predecessors(sender)
            self._ping(sender)
        elif message.kind is Kind.PING:
            self._acknowledge(message, sender)
        elif message.kind is Kind.PING_REQUEST and message.target in records:
            self._ping(records[message.target], origin=sender.id)
        elif message.kind is Kind.ACK and message.origin in records:
            origin = records[message.origin]
            self._send(origin, Message(Kind.ACK, self.record, origin.session, target=sender.id))
        elif message.kind is Kind.ACK and message.target:
            self._probes.pop(message.target, None)
        elif message.kind is Kind.ACK:
            self._cursor = message.cursor
        elif message.kind is Kind.GOSSIP:
            self._correct(message, sender)

    def _retire_predecessors(self, agent: Record) -> None:
        """Mark earlier ids of an agent as left. It gets a new one if it loses its data, but its host is not down."""
        for record in list(self.members.records.values()):
            is_same_place = (record.name, record.address) == (agent.name, agent.address)
            if is_same_place and record.id != agent.id and not record.has_left:
                self._learn(record._replace(incarnation=record.incarnation + 1, witnesses=(), has_left=True), HOP_LIMIT)

    def _correct(self, gossip: Message, sender: Record) -> None:
        """Answer suspicions with the objections and the witnesses that their sender has missed."""
        corrections = [
            (0, known)
            for _, claim in gossip.rumours
            if claim.witnesses
            and (known := self.members.records.get(claim.id))
            and (known.incarnation, len(known.witnesses)) > (claim.incarnation, len(claim.witnesses))
        ]
        if corrections:
            self._send(sender, Message(Kind.CORRECTION, self.record, sender.session), corrections)

    def _learn(self, record: Record, hops: int) -> None:
        if hops == _HINT:
            if record.id in self.members.alive:
                self._round = [*(peer for peer in self._round if peer != record.id), record.id]
        elif record.id != self.record.id:
            if self.members.merge(record, self.now):
                self._spread(record.id, hops)
            elif record.id in self.members.down and not record.witnesses:  # a partition may have ended
                self._ping(self.members.records[record.id])
        elif record.incarnation >= self.record.incarnation and self._is_wrong(record, self.record):
            if hops == _ABSENT and record.session == self.record.session:
                # This agent may have been paused together with its clocks, so only its next delivery proves a server.
                self.record = self.record._replace(has_server=False)
            self._override(record)

    def _override(self, record: Record) -> None:
        self.record = self.record._replace(incarnation=record.incarnation + 1)
        self._spread(record.id, HOP_LIMIT)

    @staticmethod
    def _is_wrong(claim: Record, agent: Record) -> bool:
        return bool(claim.witnesses) or claim.session != agent.session

    def _spread(self, agent: str, hops: int) -> None:
        self._repetitions[agent] = 0
        if hops > 0:
            self._hops[agent] = hops

    def _start_probes(self) -> None:
        """Probe the next peer of a shuffled round, and sometimes a suspect."""
        alive, suspects = self.members.alive, self.members.suspects
        self._round = [peer for peer in self._round if peer in alive or peer in suspects]
        if not self._round:
            self._round = [*alive, *suspects]
            self._random.shuffle(self._round)
        targets = [self.members.records[self._round.pop()]] if self._round else []
        if self._random.random() * len(alive) < _VERIFIERS * len(suspects):
            unverified = [peer for peer in suspects if self.record.id not in self.members.records[peer].witnesses]
            targets += self._choose(unverified, 1)
        for target in targets:
            self._probes.setdefault(target.id, _Probe(target, self.now))
            self._ping(target)

    def _follow_probes(self) -> None:
        for peer, probe in list(self._probes.items()):
            if self.now - probe.started_at >= _PROBE_SECONDS:
                del self._probes[peer]
                self._learn(probe.record._replace(witnesses=(self.record.id,)), HOP_LIMIT)
            elif self.now - probe.started_at >= _DIRECT_SECONDS and not probe.is_indirect:
                probe.is_indirect = True
                self._ping(probe.record)
                for relay in self._choose((other for other in self.members.alive if other != peer), FAN_OUT):
                    self._send(relay, Message(Kind.PING_REQUEST, self.record, relay.session, target=peer))

    def _repeat_suspicions(self) -> None:
        """Push again what lacks witnesses. In a partition, most news goes to peers that cannot receive it."""
        for peer in self.members.suspects:
            if peer not in self.members.agreed:
                self._hops.setdefault(peer, 1)

    def _reconnect(self) -> None:
        """Ping bootstrap peers and those that are down, so rarely that each gets about one ping from the group."""
        size = len(self.members.alive) + 1
        if self._random.random() * size < len(self.members.down):
            self._ping(self._choose(self.members.down, 1)[0])
        if self._random.random() * size < len(self.bootstrap):
            greeting = self._codec.encode(Message(Kind.PING, self.record, ""))
            self._transmit(greeting, self._random.choice(self.bootstrap))

    def _push_news(self) -> None:
        if not self._hops:
            return
        self._hops = {agent: hops for agent, hops in self._hops.items() if self._is_shared(agent)}
        freshest = heapq.nlargest(_MAX_RUMOURS, self._hops, key=self._hops.__getitem__)
        rumours = [
            (self._hops[agent] - 1, self.members.records[agent]) for agent in freshest if agent != self.record.id
        ]
        count = len(rumours)
        for peer in self._choose(self.members.alive, FAN_OUT):
            count = min(count, self._send(peer, Message(Kind.GOSSIP, self.record, peer.session), rumours))
        self._hops.pop(self.record.id, None)  # each message has the record of its sender
        for _, record in rumours[:count]:
            del self._hops[record.id]

    def _ping(self, peer: Record, origin: str = "") -> None:
        ping = Message(Kind.PING, self.record, peer.session, "", origin, self._checksum(), self._cursor)
        self._send(peer, ping, self._take_news(6))

    def _acknowledge(self, ping: Message, sender: Record) -> None:
        ack = Message(Kind.ACK, self.record, sender.session, origin=ping.origin)
        if ping.origin or ping.checksum == self._checksum():
            self._send(sender, ack, self._take_news(6))
            return
        records, down = self.members.records, self.members.down
        peers = sorted(peer for peer in records if peer > ping.cursor)
        page = [(_HINT if peer in down else 0, records[peer]) for peer in peers[:_MAX_RUMOURS]]
        ack = ack._replace(rumours=self._take_news(1))
        count = count_fitting(self._add_claim(ack, sender), page)
        cursor = peers[count - 1] if 0 < count < len(peers) else ""
        self._send(sender, ack._replace(cursor=cursor), page[:count])

    def _take_news(self, count: int) -> list[tuple[int, Record]]:
        """Return the news that probes have carried least often."""
        limit = 3 * math.log10(len(self.members.records) + 10)
        news = []
        for agent in heapq.nsmallest(count, self._repetitions, key=self._repetitions.__getitem__):
            self._repetitions[agent] += 1
            if is_useful := agent != self.record.id and self._is_shared(agent):
                news.append((0, self.members.records[agent]))
            if not is_useful or self._repetitions[agent] >= limit:
                del self._repetitions[agent]
        return news

    def _send(self, peer: Record, message: Message, rumours: Sequence[tuple[int, Record]] = ()) -> int:
        """Send a message with as many of the rumours as fit, and return their number."""
        message = self._add_claim(message, peer)
        count = count_fitting(message, rumours) if rumours else 0
        self._transmit(self._codec.encode(message._replace(rumours=[*message.rumours, *rumours[:count]])), peer.address)
        return count

    def _add_claim(self, message: Message, peer: Record) -> Message:
        """Tell a peer that it is suspected or that its record is from an earlier start, so that it can object."""
        if (claim := self.members.records.get(peer.id)) and self._is_wrong(claim, peer):
            hops = _ABSENT if peer.id in self.members.down else 0
            return message._replace(rumours=[(hops, claim), *message.rumours])
        return message

    def _is_shared(self, agent: str) -> bool:
        return agent == self.record.id or (agent in self.members.records and agent not in self.members.down)

    def _checksum(self) -> int:
        return self.members.checksum ^ fingerprint(self.record)

    def _choose(self, peers: Iterable[str], count: int) -> list[Record]:
        candidates = list(peers)
        return [self.members.records[peer] for peer in self._random.sample(candidates, min(count, len(candidates)))]
