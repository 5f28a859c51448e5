"""Measure how much pods that have ended add to a query over the living ones.

    python -m benchmarks.bench_ended_pods
    python -m benchmarks.bench_ended_pods --hours 0.5 --ended-minutes-ago 10

Two tenants have the same living pods, of which one is replaced in each round. One also has many pods that have ended
within a day. Their rounds alternate. In each, points arrive, and the query runs three times.
"""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Iterable
from contextlib import closing
from functools import partial
from pathlib import Path
from uuid import uuid4

import anyio
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.clickhouse.matchers import match_groups
from spanhouse_query.metrics.from_spans import metrics_of
from spanhouse_query.metrics.promql import parse, run_query
from spanhouse_query.metrics.series import Steps
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS, MINUTE_MS
from spanhouse_storage import METRICS, EmbeddedConfig, QueryLimits, Store, StoreConfig, migrate, open_store
from spanhouse_storage.ingest.frame import encode_frame

from benchmarks.processes import data_directory
from benchmarks.queries.timed_store import wait_for_merges
from benchmarks.reporting import compare_with_goals

_TENANTS = ("new", "with-ended")
_QUERY = "sum by (job) (rate(http_requests_total[5m]))"
_INTERVAL = 30_000
_QUERIES_PER_ROUND = 3
_SERVICES = 50
_BATCHES = 50


def _store_points(store: Store, directory: Path, tenant: str, pods: Iterable[int], at: int) -> None:
    """Store two series of each pod, at a time in unix milliseconds."""
    export = ExportMetricsServiceRequest()
    for pod in pods:
        resource = export.resource_metrics.add()
        service = f"app-{pod % _SERVICES}"
        attributes = {"service.name": service, "service.instance.id": str(pod), "k8s.pod.name": f"{service}-{pod}"}
        attributes |= {"k8s.namespace.name": "shop", "k8s.node.name": f"node-{pod % 20}", "telemetry.sdk.name": "sdk"}
        for key, value in attributes.items():
            resource.resource.attributes.add(key=key).value.string_value = value
        counter = resource.scope_metrics.add().metrics.add(name="http.requests").sum
        counter.is_monotonic, counter.aggregation_temporality = True, "AGGREGATION_TEMPORALITY_CUMULATIVE"
        for route in ("/", "/cart"):
            point = counter.data_points.add(time_unix_nano=at * MILLISECOND_NS, as_int=at // 1000)
            point.attributes.add(key="http.route").value.string_value = route
    segment = directory / "segment"
    segment.write_bytes(encode_frame(tenant, at * MILLISECOND_NS, export.SerializeToString()))
    store.insert_segment(segment, uuid4().hex, METRICS)


async def _query(queries: TenantQueries, now: int) -> None:
    with queries.context(now) as context:
        source, match = metrics_of(context), partial(match_groups, context.reader)
        steps = Steps.at(now)
        result = await run_query(source, match, steps, lambda own: own.evaluate(parse(_QUERY), steps), max_seconds=60)
    if len(result.labels) != _SERVICES:
        raise RuntimeError(f"the query has returned {len(result.labels)} series")


async def _measure(store: Store, directory: Path, options: argparse.Namespace, first: int) -> dict[str, float]:
    queries = {
        tenant: TenantQueries(store, tenant, QueryConfig(computed_metrics=COMPUTED_METRICS)) for tenant in _TENANTS
    }
    seconds: dict[str, list[float]] = {tenant: [] for tenant in _TENANTS}
    for index in range(options.rounds):
        now = first + index * _INTERVAL
        for tenant in _TENANTS:
            _store_points(store, directory, tenant, range(index, index + options.living), now)
            before = time.process_time()
            for _ in range(_QUERIES_PER_ROUND):
                await _query(queries[tenant], now)
            seconds[tenant].append(time.process_time() - before)
    new, with_ended = (sum(values[1:]) / len(values[1:]) / _QUERIES_PER_ROUND for values in seconds.values())
    first_rounds = {f"first_round_{tenant}": round(values[0], 3) for tenant, values in seconds.items()}
    return {"query_cpu_seconds": round(new, 4), "ratio": round(with_ended / new, 2), **first_rounds}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--living", type=int, default=200)
    parser.add_argument("--ended", type=int, default=50_000)
    parser.add_argument("--ended-minutes-ago", type=int, default=0, help="when the last of them has ended")
    parser.add_argument("--hours", type=float, default=24, help="the time within which they have ended")
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    first = time.time_ns() // MILLISECOND_NS - options.rounds * _INTERVAL
    last_end, length = first - options.ended_minutes_ago * MINUTE_MS, round(options.hours * DAY_MS / 24)
    with data_directory() as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=directory / "engine"), limits=QueryLimits(seconds=600))
        with closing(open_store(config)) as store:
            migrate(store)
            for batch in range(_BATCHES):
                pods = range(10**6 + batch, 10**6 + options.ended, _BATCHES)
                _store_points(store, directory, "with-ended", pods, last_end - length + length * batch // _BATCHES)
            for tenant in _TENANTS:
                _store_points(store, directory, tenant, range(options.living), first - _INTERVAL)
            for table in ("resources", "metric_series"):  # old and new rows are mixed, as after any long run
                store.command(f"OPTIMIZE TABLE {table} FINAL")
            wait_for_merges(store)
            store.command("SYSTEM STOP MERGES")  # their CPU time would count for whichever round runs at the time
            result = anyio.run(_measure, store, directory, options, first)
    print(json.dumps(compare_with_goals(result, {"ratio": 2}), indent=1))


if __name__ == "__main__":
    main()
