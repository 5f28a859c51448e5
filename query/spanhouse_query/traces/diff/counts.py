"""Whether requests run a step more often, although two sets differ in the number and the order of their requests.

Each row has the number of calls in each request of one name:

    before   after          excess
    2 2 9    2 9 2          0   the same requests in another order
    2 2 9    2 2 9 9 9      0   more requests, like those before
    3 0 0    1 1 1          0   other requests fill a cache
    2 2 9    2 5 9          3   one request does more, although another always did even more
    2 2 9    0 2 2 9 12     3   a request does more than any did before

Means would report the second row, maxima would miss the fourth, and totals would do both. So requests are matched in
the way that is most favourable for the later side, and only the calls that remain are an excess.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from statistics import fmean

from spanhouse_query.traces.statistics import share_z
from spanhouse_query.traces.steps import MIN_REPETITIONS

# In live traffic, a mean that changes less comes from what users happen to request.
_MIN_GROWTH = 1.1
# So many requests with the highest count show that it is a limit of the code, and not of the sample.
_REQUESTS_AT_LIMIT = 5
_FAR_BEYOND = 3


@dataclass(frozen=True)
class Counts:
    """A number for each of `size` requests. values: by the index of a request, without zeros."""

    values: Mapping[int, int]
    size: int

    @cached_property
    def descending(self) -> list[int]:
        return sorted(self.values.values(), reverse=True)

    @cached_property
    def total(self) -> int:
        return sum(self.descending)

    @cached_property
    def histogram(self) -> Counter[int]:
        return Counter(self.descending) + Counter({0: self.size - len(self.values)})

    @property
    def mean(self) -> float:
        return self.total / self.size

    @property
    def highest(self) -> int:
        return self.at_rank(0)

    @property
    def is_rare(self) -> bool:
        """Whether so few of the requests have a number that another sample could lack them."""
        return 0 < len(self.values) < min(_REQUESTS_AT_LIMIT, self.size)

    def at_rank(self, rank: int) -> int:
        return self.descending[rank] if rank < len(self.descending) else 0


def measure_excess(before: Counts, after: Counts) -> float:
    """Return the calls that the later requests make in addition, or 0."""
    pairs = min(before.size, after.size)
    beyond = sum(count - before.highest for count in after.descending if count > before.highest)
    growth = after.total - before.total * pairs / before.size
    return max(0, match_requests(before, after), min(beyond, growth))


def match_requests(before: Counts, after: Counts) -> int:
    """Return the calls of the cheapest later requests, minus those of as many of the costliest earlier ones."""
    pairs = min(before.size, after.size)
    return sum(after.descending[after.size - pairs :]) - sum(before.descending[:pairs])


def exceeds(before: Counts, after: Counts, tolerance: int = 0) -> bool:
    """Return whether some later request has more than its counterpart, however the requests are matched."""
    return any(after.values[index] - tolerance > count for index, count in _find_counterparts(before, after).items())


def _find_counterparts(before: Counts, after: Counts) -> dict[int, int]:
    """Return the earlier count for each later request. Additional requests get the highest one."""
    unmatched = max(0, after.size - before.size)
    ranked = enumerate(sorted(after.values, key=after.values.__getitem__, reverse=True))
    return {index: before.at_rank(max(0, rank - unmatched)) for rank, index in ranked}


def rise_z(before: Counts, after: Counts) -> float:
    """Return the z of the count that the later requests exceed most clearly more often."""
    z, above_before, above_after = 0.0, 0, 0
    for count in sorted(before.histogram | after.histogram, reverse=True)[:-1]:
        above_before += before.histogram[count]
        above_after += after.histogram[count]
        z = max(z, share_z(above_before, before.size, above_after, after.size))
    return z


def measure_live_excess(before: Counts, after: Counts, min_z: float, *, has_rare_steps: bool) -> float:
    """Return the excess in live traffic, where counts vary by chance.

    has_rare_steps: whether the earlier requests take so many paths that some are rare.
    """
    if after.mean >= _MIN_GROWTH * before.mean and rise_z(before, after) >= min_z:
        return max(measure_excess(before, after), (after.mean - before.mean) * min(before.size, after.size))
    at_limit = before.histogram[before.highest]
    is_limit = at_limit >= _REQUESTS_AT_LIMIT and not has_rare_steps
    have_all_risen = at_limit == before.size and min(after.histogram) > before.highest
    limit = before.highest if is_limit or have_all_risen else _FAR_BEYOND * before.highest + MIN_REPETITIONS - 1
    return measure_excess(before, after) if after.highest > limit else 0


def find_affected(before: Counts, after: Counts) -> tuple[list[int], float]:
    """Return the later requests that have more, and the mean count of the earlier ones that they replace.

    If 0 0 0 3 becomes 0 0 3 5, then one request has 5 instead of 0. The later side must have more in some request.
    """
    shifts = {
        count: after.histogram[count] * before.size - before.histogram[count] * after.size
        for count in before.histogram | after.histogram
    }
    lost = {count: -shift for count, shift in shifts.items() if shift < 0}
    usual = sum(count * weight for count, weight in lost.items()) / sum(lost.values())
    # If only some requests beyond the earlier maximum show the change, other shifts come from added requests.
    is_only_beyond = after.highest > before.highest and match_requests(before, after) <= 0
    limit = before.highest if is_only_beyond else min(lost)
    affected = {index: count for index, count in after.values.items() if count > limit and shifts[count] > 0}
    if fmean(affected.values()) > usual:
        return list(affected), usual
    # Most requests have less, as when 1 4 9 becomes 2 2 2.
    lower = {index: count for index, count in _find_counterparts(before, after).items() if after.values[index] > count}
    return (list(lower), fmean(lower.values())) if lower else (list(affected), usual)
