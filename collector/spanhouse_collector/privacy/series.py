"""Merging of a metric's points whose attributes have become equal, of which the store would count only one."""

from collections import Counter
from collections.abc import Hashable, Sequence
from typing import Any

_NO_RECORDED_VALUE = 1
_MAX_BUCKETS = 160  # the default of SDKs
_MAX_COUNT = 2**63 - 1


def merge_points(metric: Any) -> bool:
    """Merge the points that have equal attributes and times, and return whether there were any."""
    kind = metric.WhichOneof("data")
    points = getattr(metric, kind).data_points
    groups: dict[Hashable, list[Any]] = {}
    for point in points:
        attributes = frozenset(attribute.SerializeToString() for attribute in point.attributes)
        bounds = tuple(point.explicit_bounds) if kind == "histogram" else ()
        groups.setdefault((attributes, point.time_unix_nano, bounds), []).append(point)
    if len(groups) == len(points):
        return False
    merged_points = [_merge(kind, group) for group in groups.values()]
    del points[:]
    points.extend(merged_points)
    return True


def _merge(kind: str, group: Sequence[Any]) -> Any:
    """Return the first point, changed as if it had all measurements. Gauges cannot be added."""
    points = [point for point in group if not point.flags & _NO_RECORDED_VALUE] or group[:1]
    merged = points[0]
    if kind == "gauge" or len(points) == 1:
        return merged
    merged.start_time_unix_nano = min(point.start_time_unix_nano for point in points)
    if kind != "summary":
        merged.exemplars.extend(exemplar for point in points[1:] for exemplar in point.exemplars)
    if kind == "sum":
        total = sum(point.as_double if point.HasField("as_double") else point.as_int for point in points)
        setattr(merged, "as_int" if isinstance(total, int) and abs(total) <= _MAX_COUNT else "as_double", total)
        return merged
    count = sum(point.count for point in points)
    if count > _MAX_COUNT:
        return merged
    merged.count = count
    if kind == "summary":
        merged.sum = sum(point.sum for point in points)
        merged.ClearField("quantile_values")  # they cannot be combined
        return merged
    for name, combine in (("sum", sum), ("min", min), ("max", max)):
        if values := [getattr(point, name) for point in points if point.HasField(name)]:
            setattr(merged, name, combine(values))
    if kind == "histogram":
        merged.bucket_counts[:] = map(sum, zip(*(point.bucket_counts for point in points), strict=False))
    else:
        _merge_exponential_buckets(points)
    return merged


def _merge_exponential_buckets(points: Sequence[Any]) -> None:
    """Give the first point all buckets, at the lowest scale, or a lower one to limit their number."""
    scale = min(point.scale for point in points)
    while True:
        sides = {side: _rescale(points, side, scale) for side in ("positive", "negative")}
        if all(not counts or max(counts) - min(counts) < _MAX_BUCKETS for counts in sides.values()):
            break
        scale -= 1
    merged = points[0]
    merged.scale = max(scale, -(2**31))
    merged.zero_count = sum(point.zero_count for point in points)
    merged.zero_threshold = max(point.zero_threshold for point in points)
    for side, counts in sides.items():
        buckets = getattr(merged, side)
        buckets.offset = min(min(counts, default=0), 2**31 - 1)
        buckets.bucket_counts[:] = [counts[index] for index in range(buckets.offset, max(counts, default=-1) + 1)]


def _rescale(points: Sequence[Any], side: str, scale: int) -> Counter[int]:
    counts: Counter[int] = Counter()
    for point in points:
        buckets = getattr(point, side)
        for index, count in enumerate(buckets.bucket_counts, buckets.offset):
            if count:
                counts[index >> (point.scale - scale)] += count
    return counts
