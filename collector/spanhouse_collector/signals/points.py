"""The OTLP signal "metrics". Invalid points are repaired or removed in their request, because all are stored."""

from collections import Counter
from itertools import chain, islice, repeat

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceRequest,
    ExportMetricsServiceResponse,
)
from spanhouse_storage.engine import interface
lazy from spanhouse_native import ItemCounts, check_metrics

from spanhouse_collector.signals.histogram_repair import repair_bounds, repair_count
from spanhouse_collector.signals.signal import (
    MAX_DELAY,
    TRUSTED_FUTURE,
    Arrival,
    OtlpSignal,
    Repairs,
    ValidationResult,
)

NO_NAME = "of a metric without a name"
INVALID_TIME = (
    "with a time that is older than 30 days or than retention_minutes, retention_points and max_data_size allow, or "
    "more than one hour ahead"
)
NO_VALUE = "without a value and without the flag that says so"
INVALID_BOUNDS = "with bounds that are not numbers in ascending order, or not one less than bucket counts"
INVALID_COUNT = "whose bucket counts add up to far more or less than their count"
_ERRORS = ("", NO_NAME, INVALID_TIME, NO_VALUE, INVALID_BOUNDS, INVALID_COUNT)  # by the verdict of the module
_REPAIRS = {INVALID_BOUNDS: repair_bounds, INVALID_COUNT: repair_count}

_MAX_ITEM_BYTES = 16 << 20  # a bucket count of one byte takes eight bytes in memory, and as many in ClickHouse


def _check(body: bytes, arrival: Arrival) -> ItemCounts:
    earliest = max(0, arrival.time - MAX_DELAY, arrival.retention_start)
    return check_metrics(body, earliest, arrival.time + TRUSTED_FUTURE + 1)


def _conclude(body: bytes, counts: ItemCounts, _: Arrival) -> ValidationResult:
    """Repair or remove invalid points. The message for the sender has each reason, with an example of a metric."""
    if not counts.verdicts:
        return ValidationResult(counts.items)
    request, verdicts = ExportMetricsServiceRequest.FromString(body), chain(counts.verdicts, repeat(0))
    scopes = (scope for resource in request.resource_metrics for scope in resource.scope_metrics)
    errors: Counter[int] = Counter()
    examples: dict[int, str] = {}
    repairs = Repairs()
    for metric in (metric for scope in scopes for metric in scope.metrics):
        kind = metric.WhichOneof("data")
        points = getattr(metric, kind).data_points if kind else []
        own_verdicts = list(islice(verdicts, len(points)))
        for place, verdict in enumerate(own_verdicts):
            if (repair := _REPAIRS.get(_ERRORS[verdict])) and repair(points[place]):
                repairs.add("the count or the bounds of the histogram", metric.name)
                own_verdicts[place] = 0
        if any(own_verdicts):
            valid_points = [point for point, verdict in zip(points, own_verdicts, strict=True) if not verdict]
            del points[:]
            points.extend(valid_points)
            errors.update(filter(None, own_verdicts))
            examples = dict.fromkeys(errors, metric.name) | examples
    reasons = "; ".join(
        f"{count} {_ERRORS[error]} (metric {examples[error]!r:.100})" for error, count in errors.items()
    )
    message = f"points rejected: {errors.total()} of {counts.items}: {reasons}" if errors else ""
    return ValidationResult(counts.items, errors.total(), message, body=request.SerializeToString()).with_repairs(
        repairs
    )


METRICS = OtlpSignal(
    name="metrics",
    item_name="points",
    storage_signal=interface.METRICS,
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
    check=_check,
    conclude=_conclude,
    tables=None,
    segment_age_field="metrics_segment_age",
)
