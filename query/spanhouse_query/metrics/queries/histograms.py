"""Merging of histograms, and estimates of their percentiles.

OpenTelemetry has histograms with explicit bounds and exponential ones. For each kind, a function adds up histograms
with different buckets. It never divides a bucket, so the counts stay exact.

A `Distribution` estimates a percentile from the merged buckets: it finds the bucket with that rank, and interpolates.
With 10 measurements in (0, 100] and 10 in (100, 200], p75 is estimated as 150, and is certainly between 100 and 200.

Buckets of different explicit bounds overlap. With 10 measurements in (0, 100] and 10 in (50, 150], the pieces (0, 50],
(50, 100] and (100, 150] have an estimated 5, 10 and 5. So p75 is 100, and is certainly between 50 and 150.
"""

import math
import sys
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from math import inf
from typing import NamedTuple

_POSITIVE, _NEGATIVE = 1, -1


@dataclass(frozen=True, slots=True, order=True)
class Bucket:
    """A histogram bucket, which counts measurements greater than `low` and not greater than `high`.

    Both bounds can be infinite.
    """

    low: float
    high: float
    count: float

    @property
    def has_bound(self) -> bool:
        return self.low > -inf or self.high < inf


class ExponentialCounts(NamedTuple):
    """The bucket counts of an exponential histogram.

    Negative counts subtract earlier measurements. threshold: greatest magnitude in the zero bucket. zero: count of the
    zero bucket. positive, negative: counts of positive and of negative measurements, by bucket of the magnitude.
    """

    scale: int
    threshold: float
    zero: int
    positive: Mapping[int, int]
    negative: Mapping[int, int]


class Estimate(NamedTuple):
    """An estimated measurement from a histogram. low, high: bounds of the actual measurement, None if unknown."""

    value: float
    low: float | None
    high: float | None


@dataclass(frozen=True, slots=True)
class Distribution:
    """The distribution of measurements, as non-empty histogram buckets in ascending order, which may overlap.

    smallest, largest: the extremes of all measurements, infinite if unknown. geometric: whether the bounds of buckets
    grow by a factor. Values in a bucket are then interpolated by their logarithm.
    """

    buckets: Sequence[Bucket]
    smallest: float = -inf
    largest: float = inf
    geometric: bool = False

    def quantile(self, q: float) -> Estimate | None:
        """Estimate a quantile from 0 to 1 of the measurements, or return None if no bucket with a bound has any."""
        bounded = [bucket for bucket in self.buckets if bucket.has_bound]
        if not bounded:
            return None
        if q == 1 and math.isfinite(self.largest):
            return _exact(self.largest)
        if any(lower.high > upper.low for lower, upper in pairwise(self.buckets)):
            low = _locate(self.buckets, q)[0].low
            high = _locate(sorted(self.buckets, key=lambda bucket: bucket.high), q)[0].high
            piece, fraction = _locate(_separate([self._extent(bucket) for bucket in bounded]), q)
        else:
            bucket, fraction = _locate(self.buckets, q)
            low, high, piece = bucket.low, bucket.high, self._extent(bucket)
        value = self._interpolate(piece.low, piece.high, fraction)
        return Estimate(value, _finite(max(low, self.smallest)), _finite(min(high, self.largest)))

    @property
    def minimum(self) -> Estimate | None:
        """The smallest measurement in the histogram, estimated if the exact value is unknown."""
        if self.buckets and math.isfinite(self.smallest):
            return _exact(self.smallest)
        return self.quantile(0)

    @property
    def maximum(self) -> Estimate | None:
        """The largest measurement in the histogram, estimated if the exact value is unknown."""
        if self.buckets and math.isfinite(self.largest):
            return _exact(self.largest)
        return self.quantile(1)

    def _extent(self, bucket: Bucket) -> Bucket:
        """Return the finite part of a bucket over which its measurements are assumed to be spread.

        The first bucket begins at the smallest measurement, or at 0 if its bound is positive. Measurements above the
        last bound count as the least that they can be, as in Prometheus, because the largest may be a rare outlier.
        """
        low, high = max(bucket.low, self.smallest), min(bucket.high, self.largest)
        if low == -inf:
            low = min(0.0, high)
        return Bucket(low, low if bucket.high == inf else max(low, high), bucket.count)

    def _interpolate(self, low: float, high: float, fraction: float) -> float:
        if low == high:
            return low
        includes_zero = low == 0 or high == 0 or (low < 0) != (high < 0)
        if not self.geometric or includes_zero:  # zero has no logarithm
            return low * (1 - fraction) + high * fraction
        exponent = math.log2(abs(low)) * (1 - fraction) + math.log2(abs(high)) * fraction
        return math.copysign(_power_of_two(exponent), low)


def _locate(buckets: Sequence[Bucket], q: float) -> tuple[Bucket, float]:
    """Return the bucket that contains a quantile, and the fraction of its measurements below the quantile."""
    rank = q * sum(bucket.count for bucket in buckets)
    cumulative = 0.0
    for bucket in buckets:
        cumulative += bucket.count
        if cumulative >= rank:
            break
    fraction = 1 - (cumulative - rank) / bucket.count
    return bucket, min(1.0, max(0.0, fraction))


def _separate(buckets: Sequence[Bucket]) -> list[Bucket]:
    """Cut finite buckets at the bounds of all others, and return the pieces that have measurements, in order."""
    bounds = sorted({bound for bucket in buckets for bound in (bucket.low, bucket.high)})
    counts: defaultdict[tuple[float, float], float] = defaultdict(float)
    for bucket in buckets:
        if bucket.low == bucket.high:
            counts[bucket.low, bucket.high] += bucket.count
        for low, high in pairwise(bounds[bisect_left(bounds, bucket.low) : bisect_right(bounds, bucket.high)]):
            counts[low, high] += bucket.count * ((high - low) / (bucket.high - bucket.low))
    return sorted(Bucket(low, high, count) for (low, high), count in counts.items() if count)


def merge_explicit(parts: Iterable[tuple[Sequence[float], Sequence[int]]]) -> list[Bucket]:
    """Add up histograms with explicit bucket bounds. The result is in ascending order, and its buckets may overlap.

    parts: the bounds of each histogram, and its counts between consecutive bounds and beyond the last bound. Negative
    counts subtract earlier measurements.
    """
    nonempty = [(bounds, counts) for bounds, counts in parts if any(counts)]
    totals: Counter[tuple[float, float]] = Counter()
    for bounds, counts in nonempty:
        for ends, count in zip(pairwise([-inf, *bounds, inf]), counts, strict=True):
            totals[ends] += count
    if min(totals.values(), default=0) < 0:
        return _merge_at_shared_bounds(nonempty)
    return [Bucket(low, high, count) for (low, high), count in sorted(totals.items()) if count]


def _merge_at_shared_bounds(nonempty: Sequence[tuple[Sequence[float], Sequence[int]]]) -> list[Bucket]:
    """Add up histograms between the bounds that all have, as is necessary if those of a cumulative series change."""
    shared_bounds = set.intersection(*(set(bounds) for bounds, _ in nonempty))
    # Each histogram knows how many measurements it has up to a shared bound, so these numbers can be added.
    count_up_to = Counter({-inf: 0})
    for bounds, counts in nonempty:
        count_up_to.update(dict(zip([*bounds, inf], accumulate(counts), strict=True)))
    buckets = []
    for low, high in pairwise([-inf, *sorted(shared_bounds), inf]):
        count = count_up_to[high] - count_up_to[low]
        if count > 0:
            buckets.append(Bucket(low, high, count))
    return buckets


def merge_exponential(parts: Iterable[ExponentialCounts]) -> list[Bucket]:
    """Add up exponential histograms of any scales, as OpenTelemetry's data model defines it.

    At a scale, bucket i holds the magnitudes from base^i to base^(i + 1) with base = 2^(2^-scale). Two neighbouring
    buckets are one bucket at the next lower scale, so merging at the lowest scale only loses resolution. The zero
    bucket is extended to the end of any bucket that it would cut. The result is in ascending order.
    """
    nonempty = [part for part in parts if part.zero or any(part.positive.values()) or any(part.negative.values())]
    if not nonempty:
        return []
    scale = min(part.scale for part in nonempty)
    counts = _add_at_scale(nonempty, scale)
    bounds = {index: (_bound(index, scale), _bound(index + 1, scale)) for _, index in counts}

    widest_threshold = max(part.threshold for part in nonempty)
    overlapped_ends = [high for low, high in bounds.values() if low < widest_threshold]
    threshold = max([widest_threshold, *overlapped_ends])

    zero_count = sum(part.zero for part in nonempty)
    buckets = []
    for (sign, index), count in counts.items():
        low, high = bounds[index]
        if high <= threshold:
            zero_count += count
        elif count > 0:
            if sign == _NEGATIVE:
                low, high = -high, -low
            buckets.append(Bucket(low, high, count))
    if zero_count > 0:
        # Without negative buckets, no estimate should be negative.
        has_negatives = any(bucket.low < 0 for bucket in buckets)
        buckets.append(Bucket(-threshold if has_negatives else 0.0, threshold, zero_count))
    return sorted(buckets)


def _add_at_scale(parts: Iterable[ExponentialCounts], scale: int) -> dict[tuple[int, int], int]:
    """Return the total counts by sign and bucket index at a common scale, without those that are 0."""
    counts: Counter[tuple[int, int]] = Counter()
    for part in parts:
        halvings = part.scale - scale
        for sign, side in ((_POSITIVE, part.positive), (_NEGATIVE, part.negative)):
            for index, count in side.items():
                counts[sign, index >> halvings] += count
    return {key: count for key, count in counts.items() if count}


def _bound(index: int, scale: int) -> float:
    """Return the lower bound of a bucket in an exponential histogram."""
    return _power_of_two(index * 2.0**-scale)


def _power_of_two(exponent: float) -> float:
    """Return the power, or the largest float where Python would raise OverflowError."""
    return 2.0**exponent if exponent < sys.float_info.max_exp else sys.float_info.max


def _finite(bound: float) -> float | None:
    return bound if math.isfinite(bound) else None


def _exact(value: float) -> Estimate:
    return Estimate(value, value, value)
