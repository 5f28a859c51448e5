"""Exemplars of remote write. Senders put them into separate entries, but OTLP keeps them within data points."""

import re
from bisect import bisect_left
from collections import defaultdict

from google.protobuf.message import DecodeError
from opentelemetry.proto.metrics.v1 import metrics_pb2 as otlp

from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.remote_write import messages

_MAX_BYTES = 4096  # Prometheus allows 128 characters for all labels of an exemplar
_TRACE_LABELS = ("trace_id", "traceID", "traceId")
_TRACE_ID, _SPAN_ID = re.compile("[0-9a-f]{32}"), re.compile("[0-9a-f]{16}")


class Exemplars:
    """Collects the exemplars of one request. Those that cannot be stored are counted in `repairs`."""

    def __init__(self, repairs: Repairs) -> None:
        self._repairs = repairs
        self._by_metric: defaultdict[bytes, list[tuple[bytes, bytes]]] = defaultdict(list)

    def add(self, name: bytes, attributes: bytes, exemplars: list[bytes]) -> None:
        self._by_metric[name].extend((attributes, exemplar) for exemplar in exemplars)

    def attach(self, name: bytes, points: list[bytes]) -> None:
        """Add each exemplar of a metric to the next point of its series, or else to the last one.

        points: each has the encoded attributes, followed by its time and value. Stale markers match no series.
        """
        if name not in self._by_metric:
            return
        series: defaultdict[bytes, list[tuple[int, int]]] = defaultdict(list)
        size = messages.TIME_AND_VALUE.size
        times = (messages.TIME_AND_VALUE.unpack(point[-size:])[1] for point in points)
        for time, index in sorted((time, index) for index, time in enumerate(times)):
            series[points[index][:-size]].append((time, index))
        fields: defaultdict[int, list[bytes]] = defaultdict(list)
        for attributes, encoded in self._by_metric[name]:
            if not (samples := series.get(attributes)):
                self._repairs.add("an exemplar without a sample in its request, of the metric", name.decode())
            elif (exemplar := _convert(encoded)) is None:
                self._repairs.add("an invalid exemplar of the metric", name.decode())
            else:
                time, index = samples[bisect_left(samples, (exemplar.time_unix_nano, 0), hi=len(samples) - 1)]
                exemplar.time_unix_nano = exemplar.time_unix_nano or time
                fields[index].append(otlp.NumberDataPoint(exemplars=[exemplar]).SerializeToString())
        for index, exemplars in fields.items():
            points[index] += b"".join(exemplars)


def _convert(encoded: bytes) -> otlp.Exemplar | None:
    if len(encoded) > _MAX_BYTES:
        return None
    try:
        source = messages.Exemplar.FromString(encoded)
    except DecodeError:
        return None
    if not 0 <= source.timestamp < messages.MAX_TIMESTAMP:
        return None
    exemplar = otlp.Exemplar(time_unix_nano=source.timestamp * 10**6, as_double=source.value)
    for label in source.labels:
        if label.name == "span_id" and _SPAN_ID.fullmatch(label.value):
            exemplar.span_id = bytes.fromhex(label.value)
            continue
        if label.name in _TRACE_LABELS and _TRACE_ID.fullmatch(label.value):
            exemplar.trace_id = bytes.fromhex(label.value)
            if label.name == "trace_id":  # other names stay too, because the links of dashboards use them
                continue
        exemplar.filtered_attributes.add(key=label.name).value.string_value = label.value
    return exemplar
