"""What a point of a counter or histogram adds, and the histogram that many such increases form."""

import math
from collections import Counter
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from spanhouse_monitors.upstream.histogram import SCALE, Histogram

type Row = dict[str, Any]
"""A point, with the columns that samples.py selects for its type."""
type Bucket = tuple[float | None, float | None]
"""The lower and the upper bound. None stands for an open end."""

_MAX_VALUES_OF_BUCKET = 32


@dataclass(slots=True)
class Increase:
    """Observations and their sum. The increase of a counter is one observation, in a bucket without a width."""

    buckets: Counter[Bucket] = field(default_factory=Counter)
    sum: float = 0.0

    def add(self, other: Increase) -> None:
        self.buckets.update(other.buckets)
        self.sum += other.sum

    def to_histogram(self) -> Histogram:
        """Spread the observations of each bucket evenly, as queries assume when they interpolate a percentile."""
        histogram, mean = Histogram(), self.sum / self.buckets.total()
        for bucket, count in self.buckets.items():
            low, high = _close(bucket, mean)
            values = min(count, _MAX_VALUES_OF_BUCKET) if low < high else 1
            for number in range(values):
                share = (number + 0.5) / values
                histogram.record(low * (1 - share) + high * share, (count + number) // values)
            histogram.min, histogram.max = min(histogram.min, low, mean), max(histogram.max, high, mean)
        histogram.sum = self.sum
        return histogram


def compute_increase(point: Row, previous: Row | None = None) -> Increase:
    """Return what a point adds to the previous one. Without one, or after a restart, that is its whole value."""
    if previous is not None and previous["at"] <= point["started_at"] != point["at"]:
        previous = None
    if "amount" in point:
        has_grown = previous is not None and point["amount"] >= previous["amount"]
        amount = point["amount"] - (previous["amount"] if previous and has_grown else 0)
        return Increase(Counter({(amount, amount): 1}), amount)
    # Senders lower the scale of an exponential histogram when its values spread.
    scale = min(SCALE, *(row.get("scale", SCALE) for row in (point, previous or point)))
    buckets = _read_buckets(point, scale)
    if previous is None or not (earlier := _read_buckets(previous, scale)) <= buckets:
        return Increase(buckets, point["total"])
    return Increase(buckets - earlier, point["total"] - previous["total"])


def _read_buckets(point: Row, scale: int) -> Counter[Bucket]:
    buckets: Counter[Bucket] = Counter()
    if "scale" in point:
        buckets[0, 0] = point["zero_count"]
        for side in ("positive", "negative"):
            for index, count in enumerate(point[f"{side}_counts"], point[f"{side}_offset"]):
                merged_index = index >> (point["scale"] - scale)
                low, high = _bound(merged_index, scale), _bound(merged_index + 1, scale)
                buckets[(low, high) if side == "positive" else (-high, -low)] += count
    else:
        for bucket, count in zip(pairwise([None, *point["edges"], None]), point["counts"], strict=False):
            buckets[bucket] += count
    if not buckets.total():  # it may have only a count and a sum
        buckets[None, None] = point["count"]
    return +buckets


def _bound(index: int, scale: int) -> float:
    exponent = math.ldexp(index, min(-scale, 32))
    return math.pow(2, min(exponent, 1023))


def _close(bucket: Bucket, mean: float) -> tuple[float, float]:
    """Return bounds for a bucket with an open end. As in Prometheus, the first one begins at 0 if it can."""
    low, high = bucket
    if low is None:
        return (mean, mean) if high is None else (min(high, 0), high)
    return low, low if high is None else high
