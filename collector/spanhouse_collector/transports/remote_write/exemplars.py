"""Exemplars of remote write. Senders put them into separate entries, but OTLP keeps them within data points.

Prometheus sends the exemplars of a scrape after all its samples, and so often in a later request:

    request 1   sample at 12:00:00
    request 2   exemplar at 11:59:58    waits in memory
    request 3   sample at 12:00:15      is stored with the exemplar
"""

import re
import threading
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence

from google.protobuf.message import DecodeError
from opentelemetry.proto.metrics.v1 import metrics_pb2 as otlp

from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.remote_write import messages

_MAX_BYTES = 4096  # Prometheus allows 128 characters for all labels of an exemplar
_MAX_WAITING_BYTES = 32 << 20
_ENTRY_BYTES = 600  # what Python needs for an exemplar with a series and a metric of its own
_TRACE_LABELS = ("trace_id", "traceID", "traceId")
_TRACE_ID, _SPAN_ID = re.compile("[0-9a-f]{32}"), re.compile("[0-9a-f]{16}")
_STALE_END = messages.STALE_MARKER.to_bytes(8, "little") + messages.NO_VALUE

type _Metric = tuple[str, bytes]
"""Tenant and name."""
type _Entry = tuple[bytes, bytes]
"""The encoded attributes of a series, and one of its exemplars."""
type _Samples = Mapping[bytes, Sequence[tuple[int, int]]]
"""The time and the index of each point, in this order, by the attributes of its series."""


class WaitingExemplars:
    """Exemplars that wait for the next sample of their series. Thread-safe."""

    def __init__(self) -> None:
        # By metric, attributes and exemplar: the time of the sample that has got it, or None.
        self._metrics: dict[_Metric, dict[bytes, dict[bytes, int | None]]] = {}
        self._sizes: Counter[str] = Counter()  # by tenant
        self._lock = threading.Lock()

    def __contains__(self, metric: _Metric) -> bool:
        return metric in self._metrics

    def add(self, metric: _Metric, attributes: bytes, exemplar: bytes, repairs: Repairs) -> None:
        """Let an exemplar wait. If there is no room, the tenant with the most loses them, as `repairs` counts."""
        with self._lock:
            if self._sizes.total() > _MAX_WAITING_BYTES:
                self._clear(max(self._sizes, key=self._sizes.__getitem__), repairs)
            exemplars = self._metrics.setdefault(metric, {}).setdefault(attributes, {})
            if exemplar not in exemplars:
                exemplars[exemplar] = None
                self._sizes[metric[0]] += _size_of(metric, attributes, exemplar)

    def take(self, metric: _Metric, samples: _Samples) -> list[_Entry]:
        """Return the exemplars for some samples. They stay until a later sample, because a request can be retried."""
        entries = []
        with self._lock:
            series = self._metrics.get(metric, {})
            for attributes in series.keys() & samples.keys():
                exemplars, (time, _) = series[attributes], samples[attributes][0]
                for exemplar, taken_at in list(exemplars.items()):
                    if taken_at in (None, time):
                        exemplars[exemplar] = time
                        entries.append((attributes, exemplar))
                    else:
                        del exemplars[exemplar]
                        self._sizes[metric[0]] -= _size_of(metric, attributes, exemplar)
                if not exemplars:
                    del series[attributes]
            if not series:
                self._metrics.pop(metric, None)
        return entries

    def _clear(self, tenant: str, repairs: Repairs) -> None:
        for metric in [metric for metric in self._metrics if metric[0] == tenant]:
            for exemplars in self._metrics.pop(metric).values():
                for taken_at in exemplars.values():
                    if taken_at is None:  # the sender may be another tenant, so this names no metric
                        repairs.add("an exemplar that waited for a sample, beyond these bytes:", _MAX_WAITING_BYTES)
        del self._sizes[tenant]


class Exemplars:
    """Collects the exemplars of one request. Those that cannot be stored are counted in `repairs`."""

    def __init__(self, tenant: str, waiting: WaitingExemplars, repairs: Repairs) -> None:
        self._tenant = tenant
        self._waiting = waiting
        self._repairs = repairs
        self._by_metric: defaultdict[bytes, list[_Entry]] = defaultdict(list)

    def add(self, name: bytes, attributes: bytes, exemplars: list[bytes]) -> None:
        self._by_metric[name].extend((attributes, exemplar) for exemplar in exemplars)

    def attach(self, name: bytes, points: list[bytes]) -> None:
        """Add each exemplar of a metric to the next point of its series, or else to the last one, or let it wait.

        points: each has the encoded attributes, followed by its time and value.
        """
        metric = self._tenant, name
        if name not in self._by_metric and metric not in self._waiting:
            return
        series = _group_by_series(points)
        fields: defaultdict[int, list[bytes]] = defaultdict(list)
        for attributes, encoded in self._waiting.take(metric, series) + self._by_metric[name]:
            if (exemplar := _convert(encoded)) is None:
                self._repairs.add("an invalid exemplar of the metric", name.decode())
            elif not (samples := series.get(attributes)):
                self._waiting.add(metric, attributes, encoded, self._repairs)
            else:
                time, index = samples[bisect_left(samples, (exemplar.time_unix_nano, 0), hi=len(samples) - 1)]
                exemplar.time_unix_nano = exemplar.time_unix_nano or time
                fields[index].append(otlp.NumberDataPoint(exemplars=[exemplar]).SerializeToString())
        for index, exemplars in fields.items():
            points[index] += b"".join(exemplars)


def _size_of(metric: _Metric, attributes: bytes, exemplar: bytes) -> int:
    return _ENTRY_BYTES + len(metric[1]) + len(attributes) + len(exemplar)


def _group_by_series(points: Iterable[bytes]) -> _Samples:
    size = messages.TIME_AND_VALUE.size
    series = defaultdict(list)
    for index, point in enumerate(points):
        sample = point.removesuffix(messages.NO_VALUE) if point.endswith(_STALE_END) else point
        series[sample[:-size]].append((messages.TIME_AND_VALUE.unpack(sample[-size:])[1], index))
    return {attributes: sorted(samples) for attributes, samples in series.items()}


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
