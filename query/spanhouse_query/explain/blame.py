"""The decision which end of a slow call is its cause."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from spanhouse_query.explain.finding import MIN_FACTOR
from spanhouse_query.explain.parts import Part


class Blame:
    """Compares a slow call with the other calls of its ends. times: of each part, in the baseline and the window."""

    def __init__(self, times: Mapping[Part, tuple[float, float]]) -> None:
        self._times = times
        self._calls: defaultdict[str, list[Part]] = defaultdict(list)
        for part in times:
            if part.target:
                for node in {part.service, part.target}:
                    self._calls[node].append(part)

    def choose(self, part: Part) -> tuple[str, str, bool]:
        """Return the node that a slow part belongs to, the other end of the call, and whether it can be either.

        It is the called node, unless most other edges of the caller are slow too, and a greater share than of the
        called node. The edges to the caller do not count if its other calls are fast, because its requests may queue
        behind this call. It can be either if no other call clears the caller, or speaks against the called node.
        """
        caller, target = part.service, part.target
        if not target or target == caller:
            return caller, "", False
        edges = [other for other in self._calls[caller] if {other.service, other.target} != {caller, target}]
        of_caller = self._vote(part, [other for other in edges if other.type == "gap"])
        outgoing = [other for other in edges if other.service == caller]
        if outgoing and not self._count_slow(part, outgoing):
            of_caller = 0
        of_target = self._vote(part, [other for other in self._calls[target] if other != part])
        if of_caller > max(0.5, of_target):
            return caller, target, False
        # A peer has no spans, so a slow call is all that it can show. A busy caller would have more own time.
        is_cleared = of_caller < 0.5 or (part.type == "peer" and of_caller == 0.5)
        return target, caller, not is_cleared and of_target <= of_caller

    def _vote(self, part: Part, others: Sequence[Part]) -> float:
        """Return the share of the other parts that are slow too. It is a half if there are none."""
        return (self._count_slow(part, others) + 0.5) / (len(others) + 1)

    def _count_slow(self, part: Part, others: Sequence[Part]) -> int:
        growth = self._times[part][1] - self._times[part][0]
        times = [self._times[other] for other in others]
        return sum(after - before >= growth / 10 and after >= MIN_FACTOR * before for before, after in times)
