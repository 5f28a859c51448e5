"""Exponential histograms that can be added and subtracted (docs/adr/0004)."""

import math
from bisect import bisect_right
from collections import Counter
from dataclasses import dataclass, field
from itertools import accumulate

from spanhouse_calls.sketches import RELATIVE_MIDPOINT

SCALE = 5
BUCKETS_PER_OCTAVE = 1 << SCALE
KEY_OFFSET = 40_000
"""Makes the bucket indexes of all floats positive, so that the sign of a key can be that of its values."""


@dataclass(slots=True)
class Histogram:
    """A distribution of values.

    buckets: counts by key. The key is 0 for zeros, otherwise the index of OpenTelemetry's bucket plus KEY_OFFSET, with
    the sign of the value. So keys have the order of their values.
    """

    buckets: Counter[int] = field(default_factory=Counter)
    sum: float = 0.0
    min: float = math.inf
    max: float = -math.inf

    @property
    def count(self) -> int:
        return self.buckets.total()

    def record(self, value: float, count: int = 1) -> None:
        key = math.ceil(math.log2(abs(value)) * BUCKETS_PER_OCTAVE) - 1 + KEY_OFFSET if value else 0
        self.buckets[key if value > 0 else -key] += count
        self.sum, self.min, self.max = self.sum + value * count, min(self.min, value), max(self.max, value)

    def add(self, other: Histogram) -> None:
        self.buckets.update(other.buckets)
        self.sum, self.min, self.max = self.sum + other.sum, min(self.min, other.min), max(self.max, other.max)

    def since(self, earlier: Histogram) -> Histogram | None:
        """Return what must be added to an earlier state to get this one, or None if there are no more values."""
        added = self.count - earlier.count
        if added <= 0:
            return None
        buckets = self.buckets - earlier.buckets
        # A point that was repeated with another value has left its bucket. Deltas cannot take it back there.
        surplus = buckets.total() - added
        for key in sorted(buckets, reverse=True):
            removed = min(surplus, buckets[key])
            buckets[key] -= removed
            surplus -= removed
        return Histogram(+buckets, self.sum - earlier.sum, self.min, self.max)

    def quantile(self, q: float) -> float:
        """Estimate a quantile within 1.1 %, between the two nearest ranks. There must be a value."""
        keys = sorted(self.buckets)
        cumulative = list(accumulate(self.buckets[key] for key in keys))
        rank = q * (cumulative[-1] - 1)
        low, high = (self._middle(keys[bisect_right(cumulative, k)]) for k in (math.floor(rank), math.ceil(rank)))
        return low + (high - low) * (rank % 1)

    def _middle(self, key: int) -> float:
        exponent = min((abs(key) - KEY_OFFSET) / BUCKETS_PER_OCTAVE, 1023)
        middle = math.copysign(2**exponent * RELATIVE_MIDPOINT, key) if key else 0.0
        return min(max(middle, self.min), self.max)
