"""Members that elect a primary over a simulated network, each with a clock of its own."""

import heapq
import itertools
import random

from spanhouse_monitors.primary.election import Election
from spanhouse_monitors.primary.votes import Request, Timing

TICK = 0.25


class Simulation:
    """drift: by how much the fastest clock outruns the slowest. blocked: pairs of sender and recipient."""

    def __init__(self, names="abc", *, seed=0, timing=None, drift=0.05, witnesses="", is_unreliable=False):
        self.random = random.Random(seed)
        self.names, self.witnesses = list(names), witnesses
        self.timing, self.is_unreliable = timing or Timing(), is_unreliable
        self.rates = {name: 1 + drift * (index % 2) for index, name in enumerate(names)}
        self.offsets = {name: self.random.uniform(0, 1e6) for name in names}
        self.now = 0.0
        self.members, self.disks, self.blocked = {}, dict.fromkeys(names, 0), set()
        self.overlaps, self.terms = 0, []
        self._events, self._order = [], itertools.count()
        for name in names:
            self.start(name)

    def clock(self, name):
        return self.offsets[name] + self.now * self.rates[name]

    def start(self, name):
        self.kill(name)
        self.members[name] = Election(
            name, self.names, self.clock(name), self.disks[name], self.timing, is_witness=name in self.witnesses
        )

    def kill(self, name):
        if member := self.members.pop(name, None):
            self.disks[name] = member.voter.highest_epoch

    def split(self, side):
        self.blocked = {(a, b) for a in self.names for b in self.names if (a in side) != (b in side)}

    def primaries(self):
        return [name for name, member in self.members.items() if member.seconds_left(self.clock(name))]

    def run(self, seconds):
        for _ in range(round(seconds / TICK)):
            end = self.now + TICK
            while self._events and self._events[0][0] <= end:
                self.now, _, action, arguments = heapq.heappop(self._events)
                action(*arguments)
            self.now = end
            for name, member in self.members.items():
                if request := member.tick(self.clock(name)):
                    self.broadcast(request)
            self._observe()

    def seconds_until_primary(self, other_than=None):
        start = self.now
        while self.primaries() in ([], [other_than]):
            assert self.now - start < 120
            self.run(TICK)
        return self.now - start

    def broadcast(self, request):
        for name in self.names:
            if name != request.sender:
                self._send(request.sender, name, self._answer, name, self.members[request.sender], request)

    def disturb(self):
        """Restart a member, begin a handover, or change the partitions, which may have one direction."""
        name, choice = self.random.choice(self.names), self.random.random()
        if choice < 0.3:
            self.start(name)
        elif choice < 0.55:
            self.split(self.primaries() or [name])
        elif choice < 0.75:
            self.blocked = {pair for pair in itertools.permutations(self.names, 2) if self.random.random() < 0.35}
        elif choice < 0.8:
            self.hand_over(self.random.choice(self.names), name)
        else:
            self.blocked = set()

    def hand_over(self, sender, successor):
        request = Request("hand over", sender, self.clock(sender), successor=successor)
        self.members[sender].answer(request, request.sent_at)
        self.broadcast(request)

    def _send(self, sender, recipient, action, *arguments):
        copies = self.random.choices((0, 1, 2), (1, 8, 1))[0] if self.is_unreliable else 1
        for _ in range(0 if (sender, recipient) in self.blocked else copies):
            is_late = self.is_unreliable and self.random.random() < 0.1
            at = self.now + self.random.uniform(0.001, 30 if is_late else 0.1)
            heapq.heappush(self._events, (at, next(self._order), action, arguments))

    def _answer(self, name, sender, request):
        if name in self.members:
            reply = self.members[name].answer(request, self.clock(name))
            self._send(name, sender.name, self._receive, sender, name, request, reply)

    def _receive(self, sender, name, request, reply):
        if self.members.get(sender.name) is sender:  # a restart closes the connections
            sender.receive(name, request, reply, self.clock(sender.name))
            self._observe()

    def _observe(self):
        primaries = self.primaries()
        self.overlaps += len(primaries) > 1
        for name in primaries:
            term = self.members[name].primary(self.clock(name)).epoch, name
            if term not in self.terms[-1:]:
                self.terms.append(term)
