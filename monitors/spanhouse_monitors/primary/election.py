"""One member's part in the election, as a state machine without I/O. Times are seconds on the member's own clock."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from math import inf

from spanhouse_monitors.primary.votes import Reply, Request, Timing, Voter

# Lets the votes of the others expire or be returned too.
_GRACE_SECONDS = 0.3


@dataclass(frozen=True, slots=True)
class Primary:
    """The primary as far as a member knows. until: when it is forgotten without further updates."""

    name: str
    epoch: int
    since: float
    until: float


@dataclass(slots=True)
class _Candidacy:
    """This member's campaign for an epoch, and then its time as primary.

    ends_at: of the campaign, then of the lease. grants: when the latest request was sent that each member has granted.
    """

    epoch: int
    ends_at: float
    grants: dict[str, float] = field(default_factory=dict)
    won_at: float | None = None
    requested_at: float = -inf
    successor: str | None = None
    resigns_at: float = inf


class Election:
    """Call `tick` several times a second, pass its requests to `answer` of the others, and their replies to `receive`.

    members: all names in failover order. replies: the last one of each other member, with the time of its arrival.
    """

    def __init__(
        self, name: str, members: Sequence[str], now: float, highest_epoch: int, timing: Timing, *, is_witness: bool
    ) -> None:
        self.name = name
        self.majority = len(members) // 2 + 1
        self.voter = Voter(now, highest_epoch, timing)
        self.replies: dict[str, tuple[float, Reply]] = {}
        self._members = members
        self._timing = timing
        self._is_witness = is_witness
        self._candidacy: _Candidacy | None = None
        self._primary: Primary | None = None
        self._primary_epoch = 0
        self._polled_at = self._retry_at = self._handover_until = -inf
        self._successor: str | None = None

    def seconds_left(self, now: float) -> float:
        """Return for how long this member may act as the primary."""
        own = self._candidacy
        return max(0.0, own.ends_at - now) if own and own.won_at is not None and own.successor is None else 0.0

    def primary(self, now: float) -> Primary | None:
        own = self._candidacy
        if own and own.won_at is not None and now < own.ends_at:
            return Primary(self.name, own.epoch, own.won_at, own.ends_at)
        return self._primary if self._primary and now < self._primary.until else None

    def status_of(self, member: str, now: float) -> Reply | None:
        """Return the last reply of a member, or None if it is not reachable."""
        if member == self.name:
            return self._reply(now, is_granted=False)
        at, reply = self.replies.get(member, (-inf, None))
        return reply if now - at < self._timing.vote else None

    def tick(self, now: float) -> Request | None:
        """Return the request that is due for all other members."""
        if own := self._candidacy:
            if now >= min(own.ends_at, own.resigns_at):
                return self.resign(now)
            is_renewal_due = now >= own.ends_at - self._timing.lease + self._timing.renewal or own.requested_at == -inf
            if own.won_at is not None and is_renewal_due and now >= own.requested_at + self._timing.campaign:
                own.requested_at = now
                return self._ask(Request("renew", self.name, now, own.epoch, held_for=now - own.won_at))
        elif now >= self._campaign_at(now):
            self._candidacy = own = _Candidacy(self.voter.highest_epoch + 1, now + self._timing.campaign)
            return self._ask(Request("campaign", self.name, now, own.epoch))
        if now >= self._polled_at + self._timing.renewal:
            self._polled_at = now
            return Request("status", self.name, now)
        return None

    def resign(self, now: float) -> Request | None:
        """End this member's campaign or time as primary, and return the request that returns its votes."""
        own, self._candidacy = self._candidacy, None
        if own is None:
            return None
        # The pauses of all members differ, so two candidates do not block each other again.
        position = 0 if self._is_successor(now) else self._members.index(self.name)
        self._retry_at = now + self._timing.campaign * (1 + position)
        request = Request("release", self.name, now, own.epoch, successor=own.successor)
        self.answer(request, now)
        return request

    def answer(self, request: Request, now: float) -> Reply:
        is_granted = False
        if request.kind == "hand over":
            self._begin_handover(request.successor, now)
        elif request.kind == "release" and not self.voter.is_late(request):
            self.voter.release(request, now)
            if self._primary and self._primary.name == request.sender:
                self._primary = None
            if request.successor:
                self._successor, self._handover_until = request.successor, now + self._timing.renewal
        elif request.kind == "campaign":
            is_granted = self.voter.vote(request, now)
        elif request.kind == "renew" and not self.voter.is_late(request):
            self._learn_of_primary(request.epoch, now)
            known = self.primary(now)
            if known is None or known.epoch <= request.epoch:
                self._primary = Primary(request.sender, request.epoch, now - request.held_for, now + self._timing.vote)
                self.voter.learn(request.epoch)
                is_granted = self.voter.vote(request, now)
        return self._reply(now, is_granted=is_granted)

    def receive(self, member: str, request: Request, reply: Reply, now: float) -> None:
        """Take the reply of another member to a request of this one."""
        self.replies[member] = now, reply
        self.voter.learn(reply.highest_epoch)
        self._learn_of_primary(reply.primary_epoch, now)
        if reply.is_granted:
            self._count(member, request, now)

    def _learn_of_primary(self, epoch: int, now: float) -> None:
        """End an earlier lease. Only a clock that was paused, as with a virtual machine, has not done so already."""
        self._primary_epoch = max(self._primary_epoch, epoch)
        if (own := self._candidacy) and own.won_at is not None and own.epoch < epoch:
            own.ends_at = min(own.ends_at, now)

    def _ask(self, request: Request) -> Request:
        self._polled_at = request.sent_at
        if self.voter.vote(request, request.sent_at):
            self._count(self.name, request, request.sent_at)
        return request

    def _count(self, member: str, request: Request, now: float) -> None:
        own = self._candidacy
        if own is None or own.epoch != request.epoch or now >= own.ends_at:
            return
        own.grants[member] = max(request.sent_at, own.grants.get(member, -inf))
        if len(own.grants) >= self.majority:
            own.ends_at = sorted(own.grants.values())[-self.majority] + self._timing.lease
            if own.won_at is None:
                own.won_at, self._primary = now, None
                self._learn_of_primary(own.epoch, now)

    def _campaign_at(self, now: float) -> float:
        statuses = {member: status for member in self._members if (status := self.status_of(member, now))}
        if self._is_witness or len(statuses) < self.majority:
            return inf
        free_at = max(self.voter.free_at, self._primary.until if self._primary else -inf)
        if self._is_successor(now):
            return max(free_at + _GRACE_SECONDS, self._retry_at)
        silent_primary = self._primary.name if self._primary else None
        earlier = (name for name in self._members[: self._members.index(self.name)] if name != silent_primary)
        rank = sum(name in statuses and not statuses[name].is_witness for name in earlier)
        return max(max(free_at, self._handover_until) + _GRACE_SECONDS + rank * self._timing.stagger, self._retry_at)

    def _is_successor(self, now: float) -> bool:
        return self._successor == self.name and now < self._handover_until

    def _begin_handover(self, successor: str | None, now: float) -> None:
        if self._candidacy and self.seconds_left(now) and successor in self._members and successor != self.name:
            self._candidacy.successor, self._candidacy.resigns_at = successor, now + self._timing.drain

    def _reply(self, now: float, *, is_granted: bool) -> Reply:
        voter, own, epoch = self.voter, self._candidacy, self.voter.highest_epoch
        # A member that learned the epoch of a campaign before its request would not vote for it.
        if own and own.won_at is None and own.epoch == epoch:
            epoch -= 1
        return Reply(
            is_granted, epoch, voter.is_voting(now), self._is_witness, voter.votes_for(now), self._primary_epoch
        )
