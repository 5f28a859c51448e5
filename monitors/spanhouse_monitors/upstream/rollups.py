"""The histograms of one minute, and their form in OTLP."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import AGGREGATION_TEMPORALITY_DELTA, ExponentialHistogramDataPoint
from spanhouse_runtime.units import MINUTE_MS, round_up

from spanhouse_monitors.upstream.histogram import KEY_OFFSET, SCALE, Histogram

PREFIX = "rollup."
SERVICE, SENDER, LINK = "spanhouse-upstream", "service.instance.id", "spanhouse.upstream.link"


class Origin(NamedTuple):
    """Who built a histogram. link: its page. at: time of the point, which differs between the revisions of a period.

    length: of the period, in milliseconds.
    """

    sender: str
    link: str
    at: int
    length: int = MINUTE_MS


class Key(NamedTuple):
    """What distinguishes a histogram. metric: without PREFIX. origin: None unless it is from a downstream tier."""

    metric: str
    unit: str
    attributes: tuple[tuple[str, str], ...]
    origin: Origin | None = None


type Rollups = defaultdict[Key, Histogram]


def build_key(metric: str, unit: str, attributes: Mapping[str, str], origin: Origin | None = None) -> Key:
    return Key(metric, unit, tuple(sorted(pair for pair in attributes.items() if pair[1])), origin)


def end_of_minute(at: int) -> int:
    """Return the end of the minute that contains a time. As in queries, a minute includes its end, not its start."""
    return round_up(at, MINUTE_MS)


def build_buckets(zeros: int, positive: tuple[int, Sequence[int]], negative: tuple[int, Sequence[int]]) -> Counter[int]:
    """Return the buckets of a histogram from the offset and the counts of each side."""
    buckets = Counter({0: zeros} if zeros else {})
    for sign, (offset, counts) in ((1, positive), (-1, negative)):
        for key, count in enumerate(counts, offset + KEY_OFFSET):
            if count:
                # A bucket beyond all floats could change its side, and need billions of empty ones in a request.
                buckets[sign * min(max(key, 1), 2 * KEY_OFFSET)] += count
    return buckets


def encode_rollups(rollups: Mapping[Key, Histogram], own: Origin) -> bytes:
    """Return an OTLP request.

    Histograms from downstream tiers keep their series and time. So they count once, on however many ways they arrive.
    """
    grouped: defaultdict[tuple[str, str], defaultdict[tuple[str, str], list[Key]]]
    grouped = defaultdict(lambda: defaultdict(list))
    for key in rollups:
        origin = key.origin or own
        grouped[origin.sender, origin.link][key.metric, key.unit].append(key)
    request = ExportMetricsServiceRequest()
    for (sender, link), keys_by_metric in grouped.items():
        resource_metrics = request.resource_metrics.add()
        for name, text in (("service.name", SERVICE), (SENDER, sender), (LINK, link)):
            resource_metrics.resource.attributes.add(key=name).value.string_value = text
        metrics = resource_metrics.scope_metrics.add().metrics
        for (name, unit), keys in keys_by_metric.items():
            data = metrics.add(name=PREFIX + name, unit=unit).exponential_histogram
            data.aggregation_temporality = AGGREGATION_TEMPORALITY_DELTA
            for key in keys:
                _fill_point(data.data_points.add(), key, rollups[key], key.origin or own)
    return request.SerializeToString()


def decode_rollups(bodies: Iterable[bytes], *, are_forwarded: bool) -> Rollups:
    """Return the sum of requests from `encode_rollups`. Only forwarded histograms have an origin."""
    rollups: Rollups = defaultdict(Histogram)
    for resource_metrics in ExportMetricsServiceRequest.FromString(b"".join(bodies)).resource_metrics:
        _, sender, link = (attribute.value.string_value for attribute in resource_metrics.resource.attributes)
        for metric in resource_metrics.scope_metrics[0].metrics:
            for point in metric.exponential_histogram.data_points:
                start, at = point.start_time_unix_nano // 1_000_000, point.time_unix_nano // 1_000_000
                origin = Origin(sender, link, at, end_of_minute(at) - start) if are_forwarded else None
                attributes = tuple((attribute.key, attribute.value.string_value) for attribute in point.attributes)
                positive, negative = ((side.offset, side.bucket_counts) for side in (point.positive, point.negative))
                histogram = Histogram(
                    build_buckets(point.zero_count, positive, negative), point.sum, point.min, point.max
                )
                rollups[Key(metric.name.removeprefix(PREFIX), metric.unit, attributes, origin)].add(histogram)
    return rollups


def halve_request(body: bytes) -> tuple[bytes, bytes] | None:
    """Return two requests with the points of one, or None if it has only one point."""
    first, second = ExportMetricsServiceRequest.FromString(body), ExportMetricsServiceRequest.FromString(body)
    for first_items, second_items in zip(_outermost_lists(first), _outermost_lists(second), strict=True):
        if middle := len(first_items) // 2:
            del first_items[middle:], second_items[:middle]
            return first.SerializeToString(), second.SerializeToString()
    return None


def _outermost_lists(request: ExportMetricsServiceRequest) -> tuple[Any, ...]:
    """Return the resources, the metrics of the first, and the points of its first metric."""
    metrics = request.resource_metrics[0].scope_metrics[0].metrics
    return request.resource_metrics, metrics, metrics[0].exponential_histogram.data_points


def _fill_point(point: ExponentialHistogramDataPoint, key: Key, histogram: Histogram, origin: Origin) -> None:
    for name, text in key.attributes:
        point.attributes.add(key=name).value.string_value = text
    start = end_of_minute(origin.at) - origin.length
    point.start_time_unix_nano, point.time_unix_nano = start * 1_000_000, origin.at * 1_000_000
    point.count, point.sum, point.min, point.max = histogram.count, histogram.sum, histogram.min, histogram.max
    point.scale, point.zero_count = SCALE, histogram.buckets[0]
    for sign, side in ((1, point.positive), (-1, point.negative)):
        if counts := {sign * bucket: count for bucket, count in histogram.buckets.items() if sign * bucket > 0}:
            side.offset = min(counts) - KEY_OFFSET
            side.bucket_counts.extend([counts.get(bucket, 0) for bucket in range(min(counts), max(counts) + 1)])
