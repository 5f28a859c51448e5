"""The samples that a running Spanhouse gets, and the webhook that it calls."""

from __future__ import annotations

import json
import threading
import time
import urllib.request
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import AGGREGATION_TEMPORALITY_CUMULATIVE

from benchmarks.alerting.rules import JOBS
from benchmarks.spanhouse_process import Spanhouse

PROBE = "probe"
"""Name of a gauge, and of its label that has a new value in each sample."""
_PROBE_SECONDS = 7
"""Has no common divisor with the interval of the rules, so that probes arrive in all of its seconds."""
_HISTORY_SECONDS = 300


class Sender:
    """Sends the counters of one job each second. probes: when each of them was sent."""

    def __init__(self, targets: Sequence[Spanhouse], metrics: int) -> None:
        self._targets = targets
        self._metrics = metrics
        self._start = int(time.time()) - _HISTORY_SECONDS
        self.probes: dict[str, float] = {}
        self.sends_probes = True

    def run(self, stopping: threading.Event) -> None:
        second = self._start + _HISTORY_SECONDS
        for job in range(JOBS):
            self._send(self._counters(job, (at for at in range(self._start, second) if at % JOBS == job)))
        while not stopping.wait(second - time.time()):
            self._send(self._counters(second % JOBS, [second]))
            if self.sends_probes and second % _PROBE_SECONDS == 0:
                self._send_probe(str(second))
            second += 1

    def _counters(self, job: int, seconds: Iterable[int]) -> ExportMetricsServiceRequest:
        request = _request_of(f"job-{job}")
        metrics, start = request.resource_metrics[0].scope_metrics[0].metrics, self._start - 1
        counter = metrics.add(name="requests_0").sum
        counter.is_monotonic, counter.aggregation_temporality = True, AGGREGATION_TEMPORALITY_CUMULATIVE
        for at in seconds:
            counter.data_points.add(start_time_unix_nano=start * 10**9, time_unix_nano=at * 10**9, as_int=at - start)
        for number in range(1, self._metrics):
            metrics.add(name=f"requests_{number}", sum=counter)
        return request

    def _send_probe(self, name: str) -> None:
        request = _request_of("prober")
        gauge = request.resource_metrics[0].scope_metrics[0].metrics.add(name=PROBE).gauge
        point = gauge.data_points.add(time_unix_nano=time.time_ns(), as_int=1)
        point.attributes.add(key=PROBE).value.string_value = name
        self.probes[name] = time.time()
        self._send(request)

    def _send(self, request: ExportMetricsServiceRequest) -> None:
        body, headers = request.SerializeToString(), {"Content-Type": "application/x-protobuf"}
        for target in self._targets:
            url = f"http://{target.addresses['otlp_http']}/v1/metrics"
            urllib.request.urlopen(urllib.request.Request(url, body, headers)).close()


def _request_of(service: str) -> ExportMetricsServiceRequest:
    request = ExportMetricsServiceRequest()
    resource_metrics = request.resource_metrics.add()
    resource_metrics.resource.attributes.add(key="service.name").value.string_value = service
    resource_metrics.scope_metrics.add()
    return request


@contextmanager
def run_webhook() -> Iterator[tuple[str, dict[str, float]]]:
    """Provide the URL of a webhook, and when it first heard of each probe."""
    arrivals: dict[str, float] = {}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
                if PROBE in alert["labels"]:
                    arrivals.setdefault(alert["labels"][PROBE], time.time())
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/", arrivals
        finally:
            server.shutdown()
