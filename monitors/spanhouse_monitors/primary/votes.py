"""The messages between members, and the rules by which a member votes. Times are seconds on the member's own clock."""

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class Timing:
    """Durations in seconds.

    vote: how long a vote lasts. quiet: how long a member does not vote after its start, because it has forgotten its
    last vote. lease: how long a primary acts, from before its request; shorter than a vote, because clocks differ in
    rate. campaign: how long a candidate waits for a majority. stagger: delay between candidates in the failover order.
    drain: how long a primary keeps its votes after it has stopped acting for a handover, so that its requests end.
    """

    vote: float = 15.0
    quiet: float = 15.0
    lease: float = 14.0
    renewal: float = 5.0
    campaign: float = 1.0
    stagger: float = 2.0
    drain: float = 6.0


@dataclass(frozen=True, slots=True)
class Request:
    """A message to all other members.

    kind: `campaign` asks for a vote, `renew` does so for the primary, `release` returns the votes of an epoch for good.
    held_for: for how long the sender has been primary. successor: who is to be the next primary.
    """

    kind: Literal["status", "campaign", "renew", "release", "hand over"]
    sender: str
    sent_at: float
    epoch: int = 0
    held_for: float = 0.0
    successor: str | None = None


@dataclass(frozen=True, slots=True)
class Reply:
    """primary_epoch: that of the latest primary of which the member knows, also if that has ended."""

    is_granted: bool
    highest_epoch: int
    is_voting: bool
    is_witness: bool
    votes_for: str | None
    primary_epoch: int


class Voter:
    """Votes for one candidate at a time. That alone prevents two primaries; epochs only put them in order."""

    def __init__(self, now: float, highest_epoch: int, timing: Timing) -> None:
        self.highest_epoch = highest_epoch
        self.free_at = now + timing.quiet
        self._timing = timing
        self._voting_from = self.free_at
        self._candidate: str | None = None
        self._lowest_epochs: dict[str, int] = {}  # by sender; requests for lower ones are late

    def is_voting(self, now: float) -> bool:
        return now >= self._voting_from

    def votes_for(self, now: float) -> str | None:
        return self._candidate if now < self.free_at else None

    def is_late(self, request: Request) -> bool:
        return request.epoch < self._lowest_epochs.get(request.sender, 0)

    def vote(self, request: Request, now: float) -> bool:
        """Return whether a candidate or primary gets the vote."""
        if self.is_late(request) or not self.is_voting(now) or self.votes_for(now) not in (None, request.sender):
            return False
        # A primary has won its epoch already. Campaigns that failed since then must not cost it a vote.
        if request.kind == "campaign" and request.epoch <= self.highest_epoch:
            return False
        self._candidate, self.free_at = request.sender, now + self._timing.vote
        self._lowest_epochs[request.sender] = request.epoch
        self.learn(request.epoch)
        return True

    def release(self, request: Request, now: float) -> None:
        if not self.is_late(request):
            self._lowest_epochs[request.sender] = request.epoch + 1
            self.learn(request.epoch)
            if self.votes_for(now) == request.sender:
                self.free_at = now

    def learn(self, epoch: int) -> None:
        self.highest_epoch = max(self.highest_epoch, epoch)
