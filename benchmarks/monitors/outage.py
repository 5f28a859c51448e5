"""Agents during an outage of their collector: are all points that they have written stored once?

Each agent is killed twice. After the second time, it finds what the worst moments for a kill leave behind: a claim on
each file in its spool, and a merged copy of all of them. The collector starts last.
"""

from __future__ import annotations

import argparse
import gzip
import json
import math
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import Request, urlopen

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from spanhouse_instrumentation.export.spool_file import SpoolFile, list_files, write_file

from benchmarks.processes import data_directory, stop, wait_for
from benchmarks.spanhouse_process import run_spanhouse

_TENANT = "outage"
_COUNTER = "system.cpu.time"
_BLOCK = 512  # the unit of st_blocks


@dataclass(frozen=True)
class WrittenPoint:
    agent: str
    metric: str
    attributes: bytes
    at: int  # unix milliseconds
    value: float
    is_counter: bool


@dataclass(frozen=True)
class Result:
    """counter_error: by how much the stored increase of a counter differs from that of the written points."""

    reports: int
    points: int
    missing: int
    counted_twice: int
    counter_error: float
    disk_bytes_per_report: int


@dataclass(frozen=True)
class Server:
    directory: Path
    address: str  # of the HTTP API

    def get(self, path: str, parameters: Mapping[str, object]) -> Any:
        url = f"http://{self.address}{path}?{urlencode(parameters)}"
        with urlopen(Request(url, headers={"X-Scope-OrgID": _TENANT})) as response:
            return json.load(response)


def run(
    collector: AbstractContextManager[Server], port: int, *, duration: float, agents: int, interval: float
) -> Result:
    """Let agents report to a port for `duration` seconds, start the collector, and compare spools and store."""
    with data_directory() as root:
        directories = [root / f"agent-{number}" for number in range(agents)]
        for _ in range(2):
            _run_and_kill(directories, duration / 2, interval, port)
        files = [file for directory in directories for file in _list_spool(directory)]
        written = {point for file in files for point in _read_points(file)}
        disk_bytes = sum(file.path.stat().st_blocks * _BLOCK for file in files)
        for directory in directories:
            _duplicate_and_claim(directory)
        processes = [_start_agent(directory, interval, port) for directory in directories]
        try:
            with collector as server:
                wait_for(lambda: not any(map(_list_spool, directories)), "empty spools", interval=0.2)
                for process in processes:
                    stop(process)
                _wait_until_stored(server)
                missing, counted_twice = _compare_gauges(server, written)
                counter_error = _compare_counter(server, written)
        finally:
            for process in processes:
                stop(process)
    reports = len({(point.agent, point.at) for point in written})
    return Result(reports, len(written), missing, counted_twice, counter_error, disk_bytes // reports)


def _start_agent(directory: Path, interval: float, port: int) -> subprocess.Popen[bytes]:
    options = [f"--collector=http://127.0.0.1:{port}", f"--data-dir={directory}", f"--interval={interval}s"]
    return subprocess.Popen([sys.executable, "-m", "spanhouse_agent", *options, f"--tenant={_TENANT}"])


def _run_and_kill(directories: Sequence[Path], seconds: float, interval: float, port: int) -> None:
    started_at = time.time() * 1000
    processes = [_start_agent(directory, interval, port) for directory in directories]

    def has_written_counters(directory: Path) -> bool:
        points = (point for file in _list_spool(directory) for point in _read_points(file))
        return any(point.metric == _COUNTER and point.at > started_at for point in points)

    try:
        time.sleep(seconds)
        wait_for(lambda: all(map(has_written_counters, directories)), "the agents' second report", interval=0.2)
    finally:
        for process in processes:
            process.kill()
            process.wait()


def _list_spool(directory: Path) -> list[SpoolFile]:
    spool = directory / "spool"
    return list(list_files(spool, abandoned_before=0)) if spool.exists() else []


def _read_points(file: SpoolFile) -> list[WrittenPoint]:
    try:
        request = ExportMetricsServiceRequest.FromString(gzip.decompress(file.path.read_bytes()))
    except FileNotFoundError:  # a running agent has claimed it
        return []
    return [
        WrittenPoint(
            file.directory.parent.name,
            metric.name,
            b"".join(attribute.SerializeToString() for attribute in point.attributes),
            point.time_unix_nano // 1_000_000,
            point.as_double,
            metric.sum.is_monotonic,
        )
        for resource in request.resource_metrics
        for metric in resource.scope_metrics[0].metrics
        for point in (*metric.gauge.data_points, *metric.sum.data_points)
        if not point.flags
    ]


def _duplicate_and_claim(directory: Path) -> None:
    files = _list_spool(directory)
    merged = gzip.compress(b"".join(gzip.decompress(file.path.read_bytes()) for file in files))
    points = sum(file.spans for file in files)
    write_file(directory / "spool", merged, destination_key=files[0].destination_key, spans=points, now=time.time())
    for file in _list_spool(directory):
        file.claim(time.time())


def _wait_until_stored(server: Server) -> None:
    """Wait until the log is empty, without looking at the points that are expected."""
    server.get("/api/v1/metrics", {})  # a query closes the open segment
    wait_for(lambda: not _log_bytes(server), "the log to be stored", interval=0.1)


def _log_bytes(server: Server) -> int:
    try:
        return sum(path.stat().st_size for path in (server.directory / "log/metrics").iterdir())
    except FileNotFoundError:
        return 1


def _compare_gauges(server: Server, written: set[WrittenPoint]) -> tuple[int, int]:
    """Return how many points are missing in PromQL, and how many are too many. Counters have their own test."""
    expected = Counter(point.at for point in written if not point.is_counter)
    seconds = math.ceil((max(expected) - min(expected)) / 1000) + 1
    query = f'{{__name__=~"system_.+|container_.+|spanhouse_agent_.+", __name__!~".+_total"}}[{seconds}s]'
    response = server.get("/prometheus/api/v1/query", {"query": query, "time": max(expected) / 1000})
    stored = Counter(round(at * 1000) for series in response["data"]["result"] for at, _ in series["values"])
    return (expected - stored).total(), (stored - expected).total()


def _compare_counter(server: Server, written: set[WrittenPoint]) -> float:
    times = [point.at for point in written]
    window = {"from": (min(times) - 1) * 1_000_000, "to": (max(times) + 1) * 1_000_000}
    response = server.get("/api/v1/metrics/query", {"metric": _COUNTER, "aggregation": "increase", **window})
    (group,) = response["groups"]
    return float(group["value"]) - math.fsum(point.value for point in written if point.metric == _COUNTER)


@contextmanager
def _run_collector(port: int) -> Iterator[Server]:
    with run_spanhouse(f"--otlp-http=127.0.0.1:{port}") as spanhouse:
        yield Server(spanhouse.directory, spanhouse.addresses["http"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--duration", type=float, default=3600, help="seconds of the outage")
    parser.add_argument("--agents", type=int, default=3)
    parser.add_argument("--interval", type=float, default=30, help="seconds between reports")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    result = run(_run_collector(port), port, **vars(parser.parse_args()))
    print(json.dumps(asdict(result), indent=2))
    if result.missing or result.counted_twice or abs(result.counter_error) > 1e-6:
        raise SystemExit("the store differs from what the agents had written")


if __name__ == "__main__":
    main()
