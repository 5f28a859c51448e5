"""The OTLP signal "metrics", and the validation of metric points.

Without spanhouse-native, the points of many metrics are checked together by loops that run in C. Python looks at single
points only if some are invalid, to report them and to remove them from the request, because ClickHouse stores every
point it gets.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, MutableSequence, Sequence
from dataclasses import replace
from itertools import pairwise
from operator import attrgetter, lt, methodcaller
from typing import Any, NamedTuple

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceRequest,
    ExportMetricsServiceResponse,
)
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
from spanhouse_storage import engine, native

from spanhouse_collector.signals.signal import (
    TRUSTED_FUTURE,
    TRUSTED_PAST,
    Arrival,
    NativeValidation,
    OtlpSignal,
    ValidationResult,
)

NO_NAME = "of a metric without a name"
INVALID_TIME = (
    "with a time that is older than 30 days or than retention_minutes, retention_points and max_data_size allow, or "
    "more than one hour ahead"
)
NO_VALUE = "without a value and without the flag that says so"
INVALID_BOUNDS = "with bounds that are not numbers in ascending order, or not one less than bucket counts"
INVALID_COUNT = "whose bucket counts do not add up to their count"

_NO_RECORDED_VALUE = 1  # DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK
_BATCH_POINTS = 4096
_MAX_ITEM_BYTES = 16 << 20  # a bucket count of one byte takes eight bytes in memory, and as many in ClickHouse

_time = attrgetter("time_unix_nano")
_count = attrgetter("count")
_bucket_counts = attrgetter("bucket_counts")
_explicit_bounds = attrgetter("explicit_bounds")
_has_double = methodcaller("HasField", "as_double")


def validate_points(request: ExportMetricsServiceRequest, _: bytes, arrival: Arrival) -> ValidationResult:
    """Remove invalid points. The message for the sender has each reason, with an example of a metric."""
    metrics = [
        metric
        for resource_metrics in request.resource_metrics
        for scope_metrics in resource_metrics.scope_metrics
        for metric in scope_metrics.metrics
    ]
    valid_times = _valid_times(arrival)
    count = _count_if_valid(metrics, valid_times)
    if count is not None:
        return ValidationResult(count)
    result = _remove_invalid_points(metrics, valid_times)
    return replace(result, body=request.SerializeToString()) if result.rejected else result


def validate_points_natively(body: bytes, arrival: Arrival) -> NativeValidation | None:
    """Count the points with spanhouse-native. Return None if it is missing, or if anything may be invalid."""
    counts = native.check_metrics(body, _valid_times(arrival)) if len(body) <= _MAX_ITEM_BYTES else None
    if counts is None or counts.invalid:
        return None
    return NativeValidation(ValidationResult(counts.points), counts.messages, counts.values)


def _valid_times(arrival: Arrival) -> range:
    return range(max(arrival.time - TRUSTED_PAST, arrival.retention_start), arrival.time + TRUSTED_FUTURE + 1)


def _count_if_valid(metrics: Sequence[Metric], valid_times: range) -> int | None:
    """Return the number of points of all metrics, or None if any point is invalid."""
    count = 0
    batches: dict[str, list[Any]] = defaultdict(list)
    for metric in metrics:
        if kind := metric.WhichOneof("data"):
            batch = batches[kind]
            batch += getattr(metric, kind).data_points
            if not metric.name or (len(batch) >= _BATCH_POINTS and not _are_valid(kind, batch, valid_times)):
                return None
            if len(batch) >= _BATCH_POINTS:
                count += len(batches.pop(kind))
    if not all(_are_valid(kind, batch, valid_times) for kind, batch in batches.items()):
        return None
    return count + sum(map(len, batches.values()))


def _are_valid(kind: str, points: Sequence[Any], valid_times: range) -> bool:
    return not points or (_have_valid_times(points, valid_times) and _RULES.get(kind, _NO_RULE).are_valid(points))


def _remove_invalid_points(metrics: Sequence[Metric], valid_times: range) -> ValidationResult:
    total = 0
    counts: Counter[str] = Counter()
    examples: dict[str, str] = {}
    for metric in metrics:
        kind, points = _points_of(metric)
        total += len(points)
        if errors := _find_errors(metric, kind, points, valid_times):
            valid_points = [point for index, point in enumerate(points) if index not in errors]
            del points[:]
            points.extend(valid_points)
            counts.update(errors.values())
            for error in errors.values():
                examples.setdefault(error, metric.name)
    if not counts:
        return ValidationResult(total)
    reasons = "; ".join(f"{count} {error} (metric {examples[error]!r:.100})" for error, count in counts.items())
    return ValidationResult(total, counts.total(), f"points rejected: {counts.total()} of {total}: {reasons}")


def _points_of(metric: Metric) -> tuple[str, MutableSequence[Any]]:
    kind = metric.WhichOneof("data")
    return (kind, getattr(metric, kind).data_points) if kind else ("", [])


def _find_errors(metric: Metric, kind: str, points: Sequence[Any], valid_times: range) -> dict[int, str]:
    """Return an error message for each invalid point of a metric, by the index of the point."""
    if not metric.name:
        return dict.fromkeys(range(len(points)), NO_NAME)
    errors: dict[int, str] = {}
    rule = _RULES.get(kind, _NO_RULE)
    for start in range(0, len(points), _BATCH_POINTS):
        batch = points[start : start + _BATCH_POINTS]
        if not _have_valid_times(batch, valid_times) or not rule.are_valid(batch):
            for index, point in enumerate(batch, start):
                error = rule.find_error(point) if point.time_unix_nano in valid_times else INVALID_TIME
                if error:
                    errors[index] = error
    return errors


def _have_valid_times(points: Sequence[Any], valid_times: range) -> bool:
    times: set[int] = set(map(_time, points))
    return min(times) in valid_times and max(times) in valid_times


def _are_valid_numbers(points: Sequence[Any]) -> bool:
    return all(map(_has_double, points)) or all(point.WhichOneof("value") for point in points)


def _find_number_error(point: Any) -> str | None:
    return None if point.WhichOneof("value") or point.flags & _NO_RECORDED_VALUE else NO_VALUE


def _are_valid_histograms(points: Sequence[Any]) -> bool:
    counts = list(map(_bucket_counts, points))
    bounds = list(map(_explicit_bounds, points))
    return (
        list(map(sum, counts)) == list(map(_count, points))
        and {len(buckets) - len(limits) for buckets, limits in zip(counts, bounds, strict=True)} == {1}
        and all(map(_are_ascending, set(map(tuple, bounds))))
    )


def _find_histogram_error(point: Any) -> str | None:
    # A histogram may have neither bounds nor buckets, only a count and a sum.
    if point.flags & _NO_RECORDED_VALUE or not (point.bucket_counts or point.explicit_bounds):
        return None
    if len(point.bucket_counts) != len(point.explicit_bounds) + 1 or not _are_ascending(point.explicit_bounds):
        return INVALID_BOUNDS
    return None if sum(point.bucket_counts) == point.count else INVALID_COUNT


def _are_ascending(bounds: Sequence[float]) -> bool:
    return all(lt(*pair) for pair in pairwise(bounds)) and not any(map(math.isnan, bounds))


def _are_valid_exponential_histograms(points: Sequence[Any]) -> bool:
    return not any(map(_find_exponential_histogram_error, points))


def _find_exponential_histogram_error(point: Any) -> str | None:
    total = point.zero_count + sum(point.positive.bucket_counts) + sum(point.negative.bucket_counts)
    return None if total == point.count or point.flags & _NO_RECORDED_VALUE else INVALID_COUNT


class _Rule(NamedTuple):
    """Validation of a type of metric. `are_valid` checks many points quickly, and may return False for valid ones."""

    are_valid: Callable[[Sequence[Any]], bool]
    find_error: Callable[[Any], str | None]


_NO_RULE = _Rule(lambda _: True, lambda _: None)
_RULES = {
    "gauge": _Rule(_are_valid_numbers, _find_number_error),
    "sum": _Rule(_are_valid_numbers, _find_number_error),
    "histogram": _Rule(_are_valid_histograms, _find_histogram_error),
    "exponential_histogram": _Rule(_are_valid_exponential_histograms, _find_exponential_histogram_error),
}


METRICS = OtlpSignal(
    name="metrics",
    item_name="points",
    storage_signal=engine.METRICS,
    request_type=ExportMetricsServiceRequest,
    response_type=ExportMetricsServiceResponse,
    rejected_field="rejected_data_points",
    grpc_service="opentelemetry.proto.collector.metrics.v1.MetricsService",
    item_tags=(
        frozenset({0x0A}),
        frozenset({0x12}),
        frozenset({0x12}),
        frozenset({0x2A, 0x3A, 0x4A, 0x52, 0x5A}),
        frozenset({0x0A}),
    ),
    retention_field="minutes",
    max_item_bytes=_MAX_ITEM_BYTES,
    validate=validate_points,
    validate_natively=validate_points_natively,
    tables=None,
    segment_age_field="metrics_segment_age",
)
