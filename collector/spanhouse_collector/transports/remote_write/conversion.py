"""Conversion of a `prometheus.WriteRequest` to OTLP. All labels, also `job`, become attributes of data points."""

from collections import Counter, defaultdict
from functools import lru_cache
from typing import Any

from google.protobuf.message import DecodeError
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.metrics.v1 import metrics_pb2 as otlp
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from spanhouse_runtime.varint import encode_field
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from spanhouse_collector.admission.resource_groups import spellings
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge, too_many_items
from spanhouse_collector.signals import Repairs, ValidationResult
from spanhouse_collector.transports.decompression import too_large
from spanhouse_collector.transports.remote_write import messages
from spanhouse_collector.transports.remote_write.exemplars import Exemplars, WaitingExemplars
from spanhouse_collector.transports.remote_write.families import HelpTexts, is_counter
from spanhouse_collector.validation.splitting import read_field

_NAME = "__name__"
_MAX_SERIES_BYTES = 4 << 20  # a parsed series can take twenty times its size
_MAX_LABELS, _MAX_VALUE_BYTES = 1024, 2 << 20  # the store would leave out the rest
_CACHED_LABELS = 10_000

# A job is no service. Series of an empty resource would not be cached, and any value would become a label.
_NO_SERVICE = Resource(attributes=[KeyValue(key="service.name", value=AnyValue(string_value=""))])
_RESOURCE = otlp.ResourceMetrics(resource=_NO_SERVICE).SerializeToString()
_UNIT = otlp.Metric(unit=REMOTE_WRITE).SerializeToString()
_SUM = otlp.Sum(aggregation_temporality=otlp.AGGREGATION_TEMPORALITY_CUMULATIVE, is_monotonic=True).SerializeToString()
# Tags of OTLP's fields.
_FIRST, _SECOND, _TIME_TAG, _DOUBLE_TAG, _GAUGE_TAG, _SUM_TAG, _ATTRIBUTE_TAG = 0x0A, 0x12, 0x19, 0x21, 0x2A, 0x3A, 0x3A
_pack_sample = messages.TIME_AND_VALUE.pack


class _InvalidLabels(Exception):
    """Error for a series that cannot be stored with its labels."""


class Conversion:
    """Converts one request. repairs: the exemplars that were left out. groups: as in `Request`."""

    def __init__(self, tenant: str, help_texts: HelpTexts, waiting: WaitingExemplars, config: CollectorConfig) -> None:
        self.repairs = Repairs()
        self.groups: dict[str, bytes] = {}
        self._tenant_labels = spellings(config.tenant_attribute) if config.tenant_attribute else ()
        self._point_groups: defaultdict[bytes, list[str]] = defaultdict(list)
        self._exemplars = Exemplars(tenant, waiting, self.repairs)
        self._tenant = tenant
        self._help_texts = help_texts
        self._config = config
        self._convert_label = lru_cache(_CACHED_LABELS)(_convert_label)
        self._points: defaultdict[bytes, list[bytes]] = defaultdict(list)
        self._rejected: Counter[str] = Counter()
        self._examples: dict[str, str] = {}
        self._items = self._size = 0

    def run(self, body: bytes) -> tuple[bytes, ValidationResult]:
        """Return the OTLP request, and the items that it lacks. Raises MalformedRequest or PayloadTooLarge."""
        try:
            self._read_fields(body)
        except (ValueError, DecodeError) as error:
            raise MalformedRequest(f"the body is not a protobuf prometheus.WriteRequest: {error}") from error
        metrics: defaultdict[str, list[bytes]] = defaultdict(list)
        for name in self._points:
            for group, points in self._group_points(name).items():
                metrics[group].append(self._encode_metric(name, points))
        for group, fields in metrics.items():
            self.groups[group] = encode_field(_FIRST, _RESOURCE + encode_field(_SECOND, b"".join(fields)))
        request = b"".join(self.groups.values())
        reasons = (
            f"rejected {count} {reason} (metric {self._examples[reason]!r:.100})"
            for reason, count in self._rejected.items()
        )
        return request, ValidationResult(self._rejected.total(), self._rejected.total(), "; ".join(reasons))

    def _read_fields(self, body: bytes) -> None:
        view, end = memoryview(body), 0
        while end < len(body):
            tag, start, end = read_field(view, end)
            if end - start > _MAX_SERIES_BYTES:
                raise PayloadTooLarge(f"a series has more than {_MAX_SERIES_BYTES} bytes; send smaller batches")
            if tag == messages.SERIES_TAG:
                self._add_series(messages.TimeSeries.FromString(body[start:end]))
                continue
            self._count(1, 0)
            if tag == messages.METADATA_TAG:
                metadata = messages.MetricMetadata.FromString(body[start:end])
                self._help_texts.add(self._tenant, metadata.family, metadata.help)
            elif tag == messages.SERIES_TAG_OF_VERSION_2:
                raise ValueError("it has the series of remote write 2.0")

    def _add_series(self, series: Any) -> None:
        samples, exemplars = series.samples, series.exemplars
        if count := len(series.histograms):
            self._reject(series, count, "native histograms, which need OTLP: set send_native_histograms to false")
        if not (count := len(samples) + len(exemplars)):
            self._count(1, 0)
            return
        try:
            name, attributes, group = self._convert_labels(series.labels)
        except _InvalidLabels as error:
            self._reject(series, count, f"samples {error}")
            return
        self._count(count, count * len(attributes))
        if exemplars:
            self._exemplars.add(name, attributes, exemplars[:])
        points = self._points[name]
        if self._tenant_labels:
            self._point_groups[name] += [group] * len(samples)
        for sample in samples[:]:  # a slice is faster than the iterator
            bits, timestamp = sample.bits, sample.timestamp
            time = timestamp * 10**6 if 0 < timestamp < messages.MAX_TIMESTAMP else 0  # validation rejects 0
            point = attributes + _pack_sample(_TIME_TAG, time, _DOUBLE_TAG, bits)
            points.append(point + messages.NO_VALUE if bits == messages.STALE_MARKER else point)

    def _convert_labels(self, labels: Any) -> tuple[bytes, bytes, str]:
        """Return the name of the metric, the encoded attributes, and the tenant label. Raises _InvalidLabels."""
        if len(labels) > _MAX_LABELS:
            raise _InvalidLabels(f"with more than {_MAX_LABELS} labels")
        attributes = dict(map(self._convert_label, labels[:]))
        if len(attributes) < len(labels):
            raise _InvalidLabels("with a repeated label name")
        if not (name := attributes.pop(_NAME, b"")):
            raise _InvalidLabels(f"without the label {_NAME}")
        for key in self._tenant_labels:
            if label := attributes.get(key):
                return name, b"".join(attributes.values()), _read_value(label)
        return name, b"".join(attributes.values()), ""

    def _reject(self, series: Any, count: int, reason: str) -> None:
        self._count(count, 0)
        self._rejected[reason] += count
        if reason not in self._examples:
            self._examples[reason] = _metric_name(series)

    def _count(self, items: int, size: int) -> None:
        self._items += items
        self._size += size
        if self._items > self._config.max_items:
            raise too_many_items(self._config.max_items, "samples")
        if self._size > self._config.max_body:
            raise too_large(self._config.max_body, " with the labels of each sample")

    def _group_points(self, name: bytes) -> dict[str, list[bytes]]:
        points = self._points[name]
        self._exemplars.attach(name, points)
        if not self._tenant_labels:
            return {"": points} if points else {}
        groups = defaultdict(list)
        for group, point in zip(self._point_groups[name], points, strict=True):
            groups[group].append(point)
        return groups

    def _encode_metric(self, name: bytes, points: list[bytes]) -> bytes:
        tag, properties = (_SUM_TAG, _SUM) if is_counter(name) else (_GAUGE_TAG, b"")
        description = encode_field(_SECOND, self._help_texts.find(self._tenant, name))
        data = encode_field(tag, b"".join([encode_field(_FIRST, point) for point in points]) + properties)
        return encode_field(_SECOND, encode_field(_FIRST, name) + description + _UNIT + data)


def _convert_label(encoded: bytes) -> tuple[str, bytes]:
    """Return the name of a label with its OTLP attribute, or with its value for the name of the metric."""
    try:
        label = messages.Label.FromString(encoded)
    except DecodeError:
        raise _InvalidLabels("with a label that is not UTF-8") from None
    name, value = label.name, label.value.encode()
    if not name:
        raise _InvalidLabels("with an empty label name")
    if len(value) > _MAX_VALUE_BYTES:
        raise _InvalidLabels(f"with a label value of more than {_MAX_VALUE_BYTES} bytes")
    if name == _NAME or not value:  # in Prometheus, an empty label equals a missing one
        return name, value
    attribute = encode_field(_FIRST, name.encode()) + encode_field(_SECOND, encode_field(_FIRST, value))
    return name, encode_field(_ATTRIBUTE_TAG, attribute)


def _read_value(attribute: bytes) -> str:
    return otlp.NumberDataPoint.FromString(attribute).attributes[0].value.string_value


def _metric_name(series: Any) -> str:
    labels = map(messages.Label.FromString, series.labels[:_MAX_LABELS])
    try:
        return next((label.value for label in labels if label.name == _NAME), "")
    except DecodeError:
        return ""
