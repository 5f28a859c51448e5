"""Compare `spanhouse up` under the load of a small team: 200 spans and 200 log records a second, in 24 requests.

Both versions run at the same time, because each needs minutes to settle and uses a small part of a core.
"""

from __future__ import annotations

import http.client
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing

import psutil
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest

from benchmarks.bench_idle import WARM_UP_SECONDS, small_requests
from benchmarks.comparison.versions import Comparison, Version, cpu_ms
from benchmarks.spanhouse_process import Spanhouse
from benchmarks.workloads.log_records import generate_log_requests

_SECONDS = 60  # the longest period of a background job
_TICKS_PER_SECOND, _TICKS_PER_SPAN_REQUEST, _TICKS_PER_QUERY = 20, 5, 100
_SPANS_PER_REQUEST, _RECORDS_PER_REQUEST = 50, 10
_QUERIES = ("traces", "services", "logs", "service-map")

Export = tuple[str, bytes]


def compare_team(versions: Sequence[Version]) -> Iterator[Comparison]:
    with ExitStack() as stack:
        servers = [stack.enter_context(version.run("--self-tracing")) for version in versions]
        ticks = _generate_ticks()
        _run(servers, ticks, WARM_UP_SECONDS, has_reader=False)
        for name, has_reader in (("without queries", False), ("with a query every five seconds", True)):
            percents = _run(servers, ticks, _SECONDS, has_reader=has_reader)
            yield Comparison(f"small team, {name}", "% of a core", [percents])
        megabytes = [psutil.Process(server.process.pid).memory_info().rss / 1e6 for server in servers]
        yield Comparison("small team, resident memory", "MB", [megabytes])


def _run(
    servers: Sequence[Spanhouse], ticks: Iterator[list[Export]], seconds: float, *, has_reader: bool
) -> list[float]:
    """Send the requests for some time, and return the percentage of a core that each server has used."""
    with ExitStack() as stack:
        connections = [
            stack.enter_context(closing(http.client.HTTPConnection(server.addresses["otlp_http"])))
            for server in servers
        ]
        start, before = time.monotonic(), [cpu_ms(server) for server in servers]
        for tick in range(round(seconds * _TICKS_PER_SECOND)):
            time.sleep(max(0, start + tick / _TICKS_PER_SECOND - time.monotonic()))
            for export in next(ticks):
                for connection in connections:
                    _post(connection, *export)
            if has_reader and tick % _TICKS_PER_QUERY == 0:
                for server in servers:
                    server.get(_QUERIES[tick // _TICKS_PER_QUERY % len(_QUERIES)], from_="now-15m")
    return [(cpu_ms(server) - used) / seconds / 10 for server, used in zip(servers, before, strict=True)]


def _post(connection: http.client.HTTPConnection, path: str, body: bytes) -> None:
    connection.request("POST", path, body, {"Content-Type": "application/x-protobuf"})
    response = connection.getresponse()
    content = response.read()
    if response.status != 200:
        raise SystemExit(f"{path} returned {response.status}: {content!r}")


def _generate_ticks() -> Iterator[list[Export]]:
    spans = small_requests(_SPANS_PER_REQUEST)
    for tick, logs in enumerate(generate_log_requests(10**7, batch_size=_RECORDS_PER_REQUEST)):
        has_spans = tick % _TICKS_PER_SPAN_REQUEST == 0
        yield [("/v1/logs", _current_records(logs)), *([("/v1/traces", next(spans))] if has_spans else [])]


def _current_records(request: ExportLogsServiceRequest) -> bytes:
    for record in request.resource_logs[0].scope_logs[0].log_records:
        record.time_unix_nano = record.observed_time_unix_nano = time.time_ns()
    return bytes(request.SerializeToString())
