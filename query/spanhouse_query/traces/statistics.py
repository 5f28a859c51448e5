"""Tests that tell a change from chance. Their unit is the trace, because the calls of one trace are not independent."""

import math
from collections.abc import Mapping
from statistics import NormalDist

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.columns import Flags

type Floats = NDArray[np.float64]

MIN_Z = 3.5
LIKELY_Z = 5.0

_CHANCE = 0.005
_OUTLIER_FACTOR = 10
_MAX_OUTLIERS = 5
# Any process pauses for a moment now and then, which makes a very short span many times as long.
_MIN_OUTLIER = 250 * MILLISECOND_NS


def min_z(tests: int) -> float:
    """Return the z that chance rarely reaches in any of several tests."""
    return max(MIN_Z, NormalDist().inv_cdf(1 - _CHANCE / max(tests, 1)))


def share_z(hits_before: float, before: float, hits_after: float, after: float) -> float:
    """Return the signed root of the likelihood ratio of two shares. Unlike a z-test, it holds for small counts."""
    if not before or not after:
        return 0.0
    pooled = (hits_before + hits_after) / (before + after)
    cells = (
        (hits_before, before * pooled),
        (before - hits_before, before * (1 - pooled)),
        (hits_after, after * pooled),
        (after - hits_after, after * (1 - pooled)),
    )
    g = 2 * sum(seen * math.log(seen / expected) for seen, expected in cells if seen > 0 and expected > 0)
    return math.copysign(math.sqrt(max(g, 0)), hits_after / after - hits_before / before)


def count_z(before: int, after: int, scale: float) -> float:
    """Return the size of a rise of random events. The second period is `scale` times as long as the first."""
    return 2 * (math.sqrt(after) - math.sqrt(scale * before)) / math.sqrt(1 + scale)


def select_significant(z_scores: Mapping[int, float], limit: int) -> list[int]:
    """Return the groups whose change is more than chance, the clearest first."""
    groups = [group for group, z in z_scores.items() if z >= MIN_Z]
    return sorted(groups, key=lambda group: -z_scores[group])[:limit]


def has_doubled(before: float, after: float) -> bool:
    """Return whether a share of failures has doubled, or that of the successes has halved."""
    return after >= min(2 * before, (1 + before) / 2)


def rise_z(before: Floats, after: Floats) -> float:
    """Return the greatest z of three tests: ranks, the share above twice the p95, and outliers. Both are sorted."""
    wins = (np.searchsorted(before, after, "left") + np.searchsorted(before, after, "right")).sum() / 2
    n, m = len(before), len(after)
    rank_z = float(wins - n * m / 2) / math.sqrt(n * m * (n + m + 1) / 12)
    limit = 2 * quantile(before, 0.95)
    tail_z = share_z(int((before > limit).sum()), n, int((after > limit).sum()), m)
    return max(rank_z, tail_z, outlier_z(before[-1], n, after, m))


def count_outliers(longest_before: float, durations: Floats) -> int:
    """Return how many durations are far beyond an earlier maximum, or 0 for a single one, which is an accident."""
    count = int((durations >= max(_OUTLIER_FACTOR * longest_before, _MIN_OUTLIER)).sum())
    return count if count > 1 else 0


def outlier_z(longest_before: float, before: int, slowest: Floats, after: int) -> float:
    """Return the z of a few durations far beyond an earlier maximum, which tests of ranks and shares cannot see.

    Let 3 of 18 requests take 8 s, and none of 36 earlier ones over 40 ms. That the three slowest of all are among the
    later third has a chance of (1/3)³, which proves nothing. But even in a tail so heavy that twice the duration is
    only half as frequent, the chance that they exceed the fourth by a factor of 200 is (1/200)³. Together, z is 5.7.

    before, after: the numbers of durations. slowest: the longest of the later ones, ascending.
    """
    if not (count := count_outliers(longest_before, slowest)):
        return 0.0
    chance_of_each = after / (before + after) * max(longest_before, 1) / slowest[-count]
    # Outliers often come from one pause, so more than a few add no certainty.
    return -NormalDist().inv_cdf(chance_of_each ** min(count, _MAX_OUTLIERS))


def quantile(values: Floats, level: float) -> float:
    """Return a quantile of sorted values."""
    return float(np.interp(level * (len(values) - 1), np.arange(len(values)), values))


def _sort_groups(group: Integers) -> Integers:
    """Return the stable order of group numbers, which must not be negative. Small types get a fast radix sort."""
    smallest_type = np.min_scalar_type(group.max(initial=0))
    return np.argsort(group.astype(smallest_type), kind="stable")


class TraceMeans:
    """The mean of a value in each trace, for each group of spans in the baseline and in the window.

    traces, means: a row for each group with the columns baseline and window. Means are weighted for sampling, and the
    highest 2 % of the traces, at least one, are lowered to the next one.
    """

    def __init__(
        self, values: Floats, counts: Floats, trace: Integers, in_window: Flags, group: Integers, groups: int
    ) -> None:
        unit, first = group_rows(group, trace)
        totals = np.bincount(unit, counts, len(first))
        means = np.bincount(unit, values * counts, len(first)) / totals
        weights = totals / np.bincount(unit, minlength=len(first))
        cell = 2 * group[first] + in_window[first]
        by_mean = np.argsort(means)
        order = by_mean[_sort_groups(cell[by_mean])]
        self._values, cell, weights = means[order], cell[order], weights[order]
        sizes = np.bincount(cell, minlength=2 * groups)
        self._starts = np.append(0, np.cumsum(sizes))
        cap_positions = self._starts[:-1] + np.maximum(0, sizes - 2 - sizes // 50)
        caps = self._values[cap_positions[cell]]
        sums = np.bincount(cell, np.minimum(self._values, caps) * weights, 2 * groups)
        self.traces = sizes.reshape(-1, 2)
        self.means = (sums / np.maximum(np.bincount(cell, weights, 2 * groups), 1e-9)).reshape(-1, 2)

    def z(self, group: int, *, of_fall: bool = False) -> float:
        start, middle, end = self._starts[2 * group : 2 * group + 3]
        before, after = self._values[start:middle], self._values[middle:end]
        return rise_z(after, before) if of_fall else rise_z(before, after)


class Members:
    """The rows of each group."""

    def __init__(self, rows: Integers, group: Integers) -> None:
        order = _sort_groups(group)
        self._rows, self._groups = rows[order], group[order]

    def __getitem__(self, group: int) -> Integers:
        start, end = np.searchsorted(self._groups, [group, group + 1])
        return self._rows[start:end]
