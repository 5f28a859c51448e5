"""The metrics of the travel agency's pods and hosts: about 50,000 series of counters, gauges and histograms."""

from __future__ import annotations

import itertools
import re

import numpy as np
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint, Metric

from benchmarks.workloads.otlp import Attributes
from benchmarks.workloads.travel import SPANS_PER_CYCLE, travel
from benchmarks.workloads.workload import SECOND
from tests.support.metrics import counter, gauge, histogram, metrics_request, number
from tests.support.spans import key_values

# Each point is found by this time. The field after it has a value that tells the kind of the point.
_TIME = 0x1122_3344_5566_7788
_GAUGE, _COUNTER, _HISTOGRAM = 1.0, 2.0, 3
_BOUNDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10)
# Offsets from the time of a point, after the tags of their fields.
_VALUE, _COUNT, _SUM, _BUCKETS = 9, 9, 18, 28
_ROUTES = ("/offers", "/trips", "/guests", "/quotes", "/tickets")
_PARTS = ("search", "cache", "pool", "queue", "client", "worker")


class MetricScrape:
    """Requests with one point of each series. started: when all counters were zero, in unix nanoseconds."""

    def __init__(self, started: int) -> None:
        self._started = started
        pods = travel(1, SPANS_PER_CYCLE).resources
        requests = [_create_request(pod, _pod_metrics(started)) for pod in pods]
        requests += [_create_request(_describe_agent(host), _host_metrics()) for host in range(8)]
        # Concatenated messages are one message with all resources.
        self._body = np.frombuffer(b"".join(request.SerializeToString() for request in requests), np.uint8)
        times = np.array([match.start() for match in re.finditer(re.escape(_TIME.to_bytes(8, "little")), self._body)])
        kinds = self._body[_positions(times + _VALUE)]
        self._times = times
        self._gauges, self._counters = (times[kinds.view("<f8")[:, 0] == kind] for kind in (_GAUGE, _COUNTER))
        self._histograms = times[kinds.view("<u8")[:, 0] == _HISTOGRAM]
        rng = np.random.default_rng(3)
        self._levels = rng.uniform(0.1, 0.7, len(self._gauges))
        self._rates = rng.lognormal(0, 2, len(self._counters))
        self._bucket_rates = rng.lognormal(-3, 1.5, (len(self._histograms), len(_BOUNDS) + 1))

    @property
    def points(self) -> int:
        return len(self._times)

    def render(self, at: int) -> bytes:
        body, rng = self._body.copy(), np.random.default_rng(at)
        # Counters advance with a speed that varies, but never stop.
        seconds = (at - self._started) / SECOND + rng.uniform(0, 5)
        buckets = (self._bucket_rates * seconds).astype("<u8")
        for offsets, values in (
            (self._times, np.full(self.points, at, "<u8")),
            (self._gauges + _VALUE, np.round(self._levels * rng.uniform(0.9, 1.1, len(self._levels)), 3)),
            (self._counters + _VALUE, np.floor(self._rates * seconds)),
            (self._histograms + _COUNT, buckets.sum(axis=1)),
            (self._histograms + _SUM, buckets @ np.array([*_BOUNDS, 20]) * 0.7),
            ((self._histograms[:, None] + _BUCKETS + 8 * np.arange(buckets.shape[1])).ravel(), buckets.ravel()),
        ):
            body[_positions(offsets)] = values.view(np.uint8).reshape(-1, 8)
        return body.tobytes()


def _positions(offsets: np.ndarray) -> np.ndarray:
    return offsets[:, None] + np.arange(8)


def _create_request(resource: Attributes, metrics: list[Metric]) -> ExportMetricsServiceRequest:
    others = {key: value for key, value in resource.items() if key != "service.name"}
    return metrics_request({str(resource["service.name"]): metrics}, resource=others)


def _pod_metrics(started: int) -> list[Metric]:
    labels = [{"partner": f"partner-{partner}", "result": result} for partner in range(6) for result in ("ok", "late")]
    routes = itertools.product(
        ("/offers", "/trips", "/guests", "/quotes", "/tickets"), ("GET", "POST"), (200, 404, 500)
    )
    durations = [
        HistogramDataPoint(
            start_time_unix_nano=started,
            time_unix_nano=_TIME,
            count=_HISTOGRAM,
            sum=1,
            bucket_counts=[0] * (len(_BOUNDS) + 1),
            explicit_bounds=_BOUNDS,
            attributes=key_values({"http.route": route, "http.request.method": method, "status": status}),
        )
        for route, method, status in routes
    ]
    counters = [number(_COUNTER, label, at=_TIME, started=started) for label in labels]
    gauges = [number(_GAUGE, label, at=_TIME) for label in labels]
    return [
        histogram("http.server.request.duration", *durations),
        *(
            counter(f"travel.{part}.{name}", *counters)
            for part, name in itertools.product(_PARTS, ("requests", "retries", "failures", "items"))
        ),
        *(
            gauge(f"travel.{part}.{name}", *gauges, unit="")
            for part, name in itertools.product(_PARTS, ("load", "usage", "backlog"))
        ),
        *(gauge(f"travel.budget.{name}", *gauges, unit="") for name in ("left", "spent")),
    ]


def _describe_agent(host: int) -> Attributes:
    return {"service.name": "spanhouse-agent", "service.instance.id": f"node-{host}", "host.name": f"node-{host}"}


def _host_metrics() -> list[Metric]:
    names = ("spanhouse.agent.uptime", *(f"system.{part}.utilization" for part in ("cpu", "memory", "filesystem")))
    return [gauge(name, number(_GAUGE, at=_TIME)) for name in names]
