"""Repair of histogram points with a small inconsistency.

Some libraries read the count and the buckets one after the other, while other threads record. A point with the count
101 and the buckets 90 and 10 is stored with the count 100. The buckets stay as they are, because a bucket of a
cumulative series that is raised in one point would fall in the next one, which means a restart.
"""

from itertools import pairwise
from math import inf

from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogramDataPoint, HistogramDataPoint

# A larger difference is no race. The sum would not fit the new count, so the mean would be wrong.
_SMALL_COUNT, _SMALL_SHARE = 10, 0.1
_MAX_COUNT = 2**64 - 1


def repair_count(point: HistogramDataPoint | ExponentialHistogramDataPoint) -> bool:
    """Set the count of a point to the sum of its buckets. Return False if they are too different."""
    if isinstance(point, ExponentialHistogramDataPoint):
        total = point.zero_count + sum(point.positive.bucket_counts) + sum(point.negative.bucket_counts)
    else:
        total = sum(point.bucket_counts)
    if total > _MAX_COUNT or abs(total - point.count) > max(_SMALL_COUNT, _SMALL_SHARE * point.count):
        return False
    point.count = total
    return True


def repair_bounds(point: HistogramDataPoint) -> bool:
    """Add a missing last bucket, and join buckets with the same bound. Return whether the point is valid then."""
    bounds, counts = [*point.explicit_bounds, inf], list(point.bucket_counts)
    if len(counts) == len(bounds) - 1:
        counts.append(max(0, point.count - sum(counts)))
    if len(counts) != len(bounds) or not all(low <= high for low, high in pairwise(bounds)) or sum(counts) > _MAX_COUNT:
        return False
    count_by_bound = dict.fromkeys(bounds, 0)
    for bound, count in zip(bounds, counts, strict=True):
        count_by_bound[bound] += count
    point.explicit_bounds[:] = list(count_by_bound)[:-1]
    point.bucket_counts[:] = count_by_bound.values()
    return repair_count(point)
