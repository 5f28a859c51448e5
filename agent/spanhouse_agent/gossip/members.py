"""An agent's view of its peers.

Agents share only evidence: whose probes have failed. Each agent concludes by itself that a peer is down, and does not
pass that on. Otherwise the end of a partition would tell each side that its own agents are down.
"""

from __future__ import annotations

import math
import zlib

from spanhouse_agent.gossip.messages import Record

WITNESSES = 3
_FORGET_SECONDS = 24 * 3600
_OVERLAP_SECONDS = 30  # agents with one name that run side by side for longer are different hosts


class Members:
    """The records of all peers. changes: the ids whose record or state has changed, until somebody clears them."""

    def __init__(self) -> None:
        self.records: dict[str, Record] = {}
        self.alive: dict[str, None] = {}  # an ordered set, so that simulations repeat
        self.suspects: dict[str, float] = {}  # this and the next two: since when
        self.down: dict[str, float] = {}
        self.left: dict[str, float] = {}
        self.agreed: dict[str, float] = {}  # since when enough witnesses are known
        self.replaced: set[str] = set()  # those that are down, and whose name a new agent has taken
        self._joined_at: dict[str, float] = {}
        self.checksum = 0  # of the peers that are alive
        self.changes: set[str] = set()

    def state(self, peer: str) -> str:
        if peer in self.replaced:
            return "left"
        states = {"suspect": self.suspects, "down": self.down, "left": self.left}
        return next((state for state, peers in states.items() if peer in peers), "alive")

    def merge(self, record: Record, now: float) -> bool:
        """Add what a record says; return whether that is news."""
        known = self.records.get(record.id)
        if known is None and record.has_left:  # it would never be forgotten by all
            return False
        if known and record.incarnation <= known.incarnation:
            is_same_claim = (record.incarnation, record.session) == (known.incarnation, known.session)
            if not is_same_claim or not record.witnesses or known.has_left or record.id in self.down:
                return False
            witnesses = tuple(dict.fromkeys(known.witnesses + record.witnesses))[:WITNESSES]
            if witnesses == known.witnesses:
                return False
            record = known._replace(witnesses=witnesses)
        elif known and known.session == record.session:
            record = record._replace(address=known.address)  # the other agent may reach it by another route
        self._remove(record.id)
        self.records[record.id] = record
        self._joined_at.setdefault(record.id, now)
        if record.has_left:
            self.left[record.id] = now
        elif record.witnesses:
            self.suspects[record.id] = now
        else:
            self.alive[record.id] = None
            self.checksum ^= fingerprint(record)
        return True

    def refresh(self, sender: Record) -> None:
        """Take the address and the latest measurements from a peer's own message."""
        if (known := self.records.get(sender.id)) and known.session == sender.session:
            self.records[sender.id] = known._replace(address=sender.address, health=sender.health)

    def expire(self, now: float) -> None:
        """Declare suspects down that have not objected in time, and forget peers that are long gone."""
        quorum = max(2, min(WITNESSES, len(self.alive) + 1))
        timeout = max(10.0, 7 * math.log10(len(self.records) + 1))  # an objection needs longer in a large group
        for peer in list(self.suspects):
            if len(self.records[peer].witnesses) >= quorum and now - self.agreed.setdefault(peer, now) >= timeout:
                self.down[peer] = self.suspects.pop(peer)
                self.changes.add(peer)
        for peer, since in [*self.suspects.items(), *self.down.items(), *self.left.items()]:
            if now - since > _FORGET_SECONDS:
                self._remove(peer)
                del self._joined_at[peer]

    def find_replaced(self, own_name: str) -> None:
        """Mark the peers that are down if another agent with their name has joined since about then."""
        if not (candidates := self.down.keys() - self.replaced):
            return
        last_joins = {own_name: 0.0}
        last_joins |= {self.records[peer].name: at for peer, at in self._joined_at.items() if peer in self.alive}
        for peer in candidates:
            if last_joins.get(self.records[peer].name, -math.inf) > self.down[peer] - _OVERLAP_SECONDS:
                self.replaced.add(peer)
                self.changes.add(peer)

    def _remove(self, peer: str) -> None:
        self.changes.add(peer)
        self.replaced.discard(peer)
        if (record := self.records.pop(peer, None)) and peer in self.alive:
            del self.alive[peer]
            self.checksum ^= fingerprint(record)
        for times in (self.suspects, self.down, self.left, self.agreed):
            times.pop(peer, None)


def fingerprint(record: Record) -> int:
    # CRC is linear, so two changes could cancel each other in a checksum without the multiplication.
    return zlib.crc32(f"{record.id} {record.incarnation}".encode()) ** 2 >> 16 & 0xFFFFFFFF
