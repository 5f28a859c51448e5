"""Measure the CPU usage of `spanhouse up` without any work, and with 20 spans per second and an open page.

Prints percentages of one core as JSON, in total and by thread.

    python -m benchmarks.bench_idle --seconds 120
"""

from __future__ import annotations

import argparse
import json
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from benchmarks.load.requests import Scenario
from benchmarks.reporting import environment
from benchmarks.spanhouse_process import Spanhouse, run_spanhouse

WARM_UP_SECONDS = 130
_SPANS_PER_SECOND = 20
_REQUESTS_PER_SECOND = 4
# As the page Services of the web UI.
_PAGE_PATHS = (
    "/api/v1/services?from=now-15m&compare=true",
    "/api/v1/queues?from=now-15m",
    "/api/v1/latency?from=now-15m&group_by=service&limit=8",
)
_REFRESH_SECONDS = 3.0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=120, help="duration of each measurement")
    parser.add_argument("--warm-up", type=float, default=WARM_UP_SECONDS, help="seconds until the process has settled")
    parser.add_argument("--only", choices=("idle", "open_page"))
    arguments = parser.parse_args()
    result = environment()
    with run_spanhouse("--self-tracing") as target:
        if arguments.only != "open_page":
            result["idle"] = _measure(target, arguments.warm_up, arguments.seconds)
        if arguments.only != "idle":
            with open_page(target):
                result["open_page"] = _measure(target, arguments.warm_up, arguments.seconds)
            result["open_page"]["stored_spans"] = target.get("status")["ingest"]["spans"]["stored"]
    print(json.dumps(result, indent=2))


def _measure(target: Spanhouse, warm_up: float, seconds: float) -> dict[str, Any]:
    time.sleep(warm_up)
    cpu_seconds, ticks = target.cpu_seconds, target.tree.ticks_by_thread
    time.sleep(seconds)
    percent, ticks = 100 * (target.cpu_seconds - cpu_seconds) / seconds, target.tree.ticks_by_thread - ticks
    threads = {name: round(percent * count / ticks.total(), 2) for name, count in ticks.most_common()}
    return {"cpu_percent": round(percent, 2), "threads": threads}


@contextmanager
def open_page(target: Spanhouse) -> Iterator[None]:
    """Send 20 spans per second and keep the page Services open, until the block ends."""
    with _in_thread(_send_spans, target), _in_thread(_show_page, target):
        yield


@contextmanager
def _in_thread(function: Callable[[Spanhouse, threading.Event], None], target: Spanhouse) -> Iterator[None]:
    stopping = threading.Event()
    thread = threading.Thread(target=function, args=(target, stopping))
    thread.start()
    try:
        yield
        if not thread.is_alive():
            raise SystemExit(f"{function.__name__} failed")
    finally:
        stopping.set()
        thread.join()


def _send_spans(target: Spanhouse, stopping: threading.Event) -> None:
    url, headers = f"http://{target.addresses['otlp_http']}/v1/traces", {"Content-Type": "application/x-protobuf"}
    due = time.monotonic()
    for body in small_requests(_SPANS_PER_SECOND // _REQUESTS_PER_SECOND):
        due += 1 / _REQUESTS_PER_SECOND
        if stopping.wait(due - time.monotonic()):
            return
        urllib.request.urlopen(urllib.request.Request(url, body, headers)).close()


def small_requests(spans: int) -> Iterator[bytes]:
    """Generate an endless stream of requests with the same small number of spans."""
    batch = ExportTraceServiceRequest()
    for request in Scenario("shop", "SDK").stream(cycle=1000):
        for resource in ExportTraceServiceRequest.FromString(request.body).resource_spans:
            for span in (span for scope in resource.scope_spans for span in scope.spans):
                duration = span.end_time_unix_nano - span.start_time_unix_nano
                span.end_time_unix_nano = time.time_ns()  # late spans would cause rollups of past minutes
                span.start_time_unix_nano = span.end_time_unix_nano - duration
                batch.resource_spans.add(resource=resource.resource).scope_spans.add(spans=[span])
                if len(batch.resource_spans) == spans:
                    yield batch.SerializeToString()
                    batch.Clear()


def _show_page(target: Spanhouse, stopping: threading.Event) -> None:
    """Follow the stream of live updates, and load the data of the page again after changes."""
    url = f"http://{target.addresses['http']}"
    next_refresh, last_arrivals = 0.0, b""
    with urllib.request.urlopen(f"{url}/api/v1/stream") as stream:
        for line in stream:
            if stopping.is_set():
                return
            arrivals = line.partition(b'"alerts"')[0]  # a change of alerting loads no data
            if line.startswith(b"data:") and arrivals != last_arrivals and time.monotonic() >= next_refresh:
                last_arrivals = arrivals
                for path in _PAGE_PATHS:
                    request = urllib.request.Request(url + path, headers={"X-Spanhouse-Refresh": "1"})
                    with urllib.request.urlopen(request) as response:
                        response.read()
                next_refresh = time.monotonic() + _REFRESH_SECONDS


if __name__ == "__main__":
    main()
