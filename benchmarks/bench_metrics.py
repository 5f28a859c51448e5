"""Measure the CPU time and disk space of metric points, and queries over a day of them.

Ingest: requests of 50 services with counters and histograms are validated and inserted as the collector does.
Transport and log are the same as for spans and not included. Queries: PromQL and the native API, over a day of a
counter with 10,000 series and a point every 15 seconds. If `promtool` is installed, the disk space in Prometheus is
measured as well.

    python -m benchmarks.bench_metrics --data-dir DIRECTORY   # later runs reuse the generated data
    python -m benchmarks.bench_metrics --series 1000          # small data set in a temporary directory
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import time
import uuid
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import anyio
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint, Metric
from spanhouse_collector.signals import METRICS, Arrival
from spanhouse_collector.validation.request import validate_request
from spanhouse_server.process_tuning import tune_allocator
from spanhouse_storage import EmbeddedConfig, Store, StoreConfig, migrate, open_store

from benchmarks.processes import data_directory
from benchmarks.queries.client import Parameters, Query, QueryClient, format_outcome
from benchmarks.queries.metric_data import (
    METRIC,
    PROMETHEUS_NAME,
    TENANT,
    MetricDay,
    prepare_day,
    write_openmetrics,
)
from benchmarks.queries.timed_store import open_timed_store
from benchmarks.reporting import environment, markdown_table, write_result
from tests.support.metrics import counter, histogram, metrics_request, metrics_segment, number
from tests.support.spans import Value, key_values

_PACKAGES = ("spanhouse", "chdb", "clickhouse-connect", "numpy", "promql-parser")
_POINTS_PER_REQUEST = 200
_REQUESTS = 500
_POINTS = _REQUESTS * _POINTS_PER_REQUEST
_INGEST_ROUNDS = 5
_PROMETHEUS_SERIES = 200


def main() -> None:
    options = _parse_options()
    tune_allocator()  # as the server does
    with data_directory(options.data_dir) as directory:
        ingest = _measure_ingest()
        result = {**environment(_PACKAGES), "ingest": ingest, **anyio.run(_measure_queries, options, directory)}
    print(_format_report(result))
    if options.save:
        write_result(options.save, result)


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--series", type=int, default=10_000, help="series of the queried day")
    parser.add_argument("--rounds", type=int, default=15, help="rounds for each query")
    parser.add_argument("--data-dir", type=Path, help="keep the data in this directory")
    parser.add_argument("--save", type=Path, help="save the results to this file")
    return parser.parse_args()


def _measure_ingest() -> dict[str, float]:
    """Return the costs, as medians of the rounds."""
    requests = [_create_request(index) for index in range(_REQUESTS)]
    bodies = [request.SerializeToString() for request in requests]
    with data_directory() as directory:
        segments = [directory / "all", directory / "single"]
        for segment, content in zip(segments, (requests, requests[:1]), strict=True):
            segment.write_bytes(metrics_segment(content))
        with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=directory / "engine")))) as store:
            migrate(store)
            store.command("SYSTEM STOP MERGES")  # their CPU time would count for whichever step runs at the time
            steps = [partial(_validate, bodies), *(partial(_insert, store, segment) for segment in segments)]
            rounds = [[_measure_cpu(step) for step in steps] for _ in range(_INGEST_ROUNDS)]
    return _summarize_ingest(*map(median, zip(*rounds, strict=True)))


def _validate(bodies: list[bytes]) -> None:
    for body in bodies:
        validate_request(METRICS, body, 10**6, Arrival(time.time_ns()))


def _insert(store: Store, segment: Path) -> None:
    """Run the statements that the exporter runs for a segment."""
    store.insert_segment(segment, uuid.uuid4().hex, METRICS.storage_signal)


def _summarize_ingest(validation: float, insert: float, insert_of_one_request: float) -> dict[str, float]:
    return {
        "check_us": round(validation / _POINTS * 1e6, 2),
        "insert_us": round(insert / _POINTS * 1e6, 2),
        "points_per_cpu_second": round(_POINTS / (validation + insert)),
        "insert_of_one_request_ms": round(insert_of_one_request * 1000, 1),
    }


def _measure_cpu(function: Callable[[], object]) -> float:
    """Return seconds of CPU time of this process, including the engine's threads."""
    before = time.process_time()
    function()
    return time.process_time() - before


def _create_request(index: int) -> ExportMetricsServiceRequest:
    """Create a request of one service with 16 counters and 4 histograms of ten series each."""
    now = time.time_ns()
    series: list[dict[str, Value]] = [
        {"http.route": f"/route/{route}", "http.request.method": "GET", "server.port": 80} for route in range(10)
    ]
    points = [number(float(index + offset), attributes, at=now) for offset, attributes in enumerate(series)]
    counters = [counter(f"shop.counter.{metric}", *points) for metric in range(16)]
    histograms = [_create_histogram(f"shop.duration.{metric}", now, series) for metric in range(4)]
    return metrics_request({f"service-{index % 50}": [*counters, *histograms]})


def _create_histogram(name: str, now: int, series: list[dict[str, Value]]) -> Metric:
    points = (
        HistogramDataPoint(
            time_unix_nano=now,
            count=100,
            sum=5.5,
            bucket_counts=[5] * 10 + [50],
            explicit_bounds=[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
            attributes=key_values(attributes),
        )
        for attributes in series
    )
    return histogram(name, *points)


async def _measure_queries(options: argparse.Namespace, directory: Path) -> dict[str, Any]:
    store, pool = open_timed_store(directory / "engine")
    try:
        migrate(store)
        day = await prepare_day(store, options.series)
        client = QueryClient(store, pool)
        rows = [await client.measure(query, options.rounds) for query in _create_queries(day)]
        await client.close()
        sizes = _measure_bytes_per_point(store, day)
    finally:
        store.close()
    return {"series": day.series, "bytes_a_point": sizes, "queries": rows}


def _create_queries(day: MetricDay) -> list[Query]:
    query = partial(Query, tenant=TENANT)
    instant, range_query = ["/prometheus/api/v1/query"], ["/prometheus/api/v1/query_range"]
    rate = f"sum by (job) (rate({PROMETHEUS_NAME}[5m]))"
    daily_rate = f"sum by (job) (rate({PROMETHEUS_NAME}[1d]))"
    by_minute: Parameters = {"query": rate, "start": day.start + 300, "end": day.end, "step": 60}
    single_series: Parameters = {"query": f'{PROMETHEUS_NAME}{{instance="7"}}', "time": day.end}
    window: Parameters = {"from": f"{day.start}000000000", "to": f"{day.end}000000000"}
    by_group: Parameters = {"metric": METRIC, "aggregation": "rate", "group_by": "service", "max_points": 300, **window}
    return [
        query(name=f"{rate}, a day by the minute", paths=range_query, parameters=by_minute, goal=500, is_uncached=True),
        query(name="the same, cached", paths=range_query, parameters=by_minute),
        query(name=f"{rate}, at an instant", paths=instant, parameters={"query": rate, "time": day.end}, goal=50),
        query(
            name=f"{daily_rate}, at an instant", paths=instant, parameters={"query": daily_rate, "time": day.end - 1}
        ),
        query(name="one series, at an instant", paths=instant, parameters=single_series, goal=50),
        query(name="catalogue", paths=["/api/v1/metrics"], parameters=window, goal=50),
        query(
            name="native: rate by service, a day in 300 points",
            paths=["/api/v1/metrics/query_range"],
            parameters=by_group,
        ),
    ]


def _measure_bytes_per_point(store: Store, day: MetricDay) -> dict[str, float]:
    (row,) = store.rows(
        "SELECT sum(bytes_on_disk) / sum(rows) AS bytes FROM system.parts "
        "WHERE active AND database = currentDatabase() AND table = 'metric_numbers'"
    )
    sizes = {"spanhouse": round(row["bytes"], 2)}
    if shutil.which("promtool"):
        sizes["prometheus"] = _measure_prometheus(store, day)
    return sizes


def _measure_prometheus(store: Store, day: MetricDay) -> float:
    """Return the bytes per sample in the blocks that promtool creates from the same series, including the index."""
    with data_directory() as directory:
        text, blocks = directory / "day.txt", directory / "blocks"
        samples = write_openmetrics(store, day, _PROMETHEUS_SERIES, text)
        command = ["promtool", "tsdb", "create-blocks-from", "openmetrics"]
        subprocess.run([*command, text, blocks], check=True, capture_output=True)
        return round(sum(path.stat().st_size for path in blocks.rglob("*") if path.is_file()) / samples, 2)


def _format_report(result: dict[str, Any]) -> str:
    figures = [
        ("points per CPU-second, validation and insert", "≥ 600,000", "points_per_cpu_second"),
        ("µs of CPU per point: validation", "", "check_us"),
        ("µs of CPU per point: insert", "", "insert_us"),
        ("ms of CPU: insert of 200 points", "", "insert_of_one_request_ms"),
    ]
    costs = [(name, goal, result["ingest"][key]) for name, goal, key in figures]
    sizes = ", ".join(f"{size} in {name.capitalize()}" for name, size in result["bytes_a_point"].items())
    columns = ("name", "first_ms", "median_ms", "cpu_ms", "rss_mb", "goal_ms")
    queries = [(*(row[column] for column in columns), format_outcome(row)) for row in result["queries"]]
    header = ("query", "first ms", "median ms", "CPU ms", "peak MB", "goal ms", "met")
    about = f"{result['machine']}; chDB {result['versions']['chdb']}; {result['series']:,} series; {result['date']}"
    ingest = markdown_table(("", "goal", "result"), costs)
    return f"{about}\n\n{ingest}\nBytes per point: {sizes}.\n\n{markdown_table(header, queries)}"


if __name__ == "__main__":
    main()
