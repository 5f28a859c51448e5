"""Rollups on a cluster have the same rows as on the embedded engine, also after late data has replaced some."""

import random
import secrets
import time

import pytest
from anyio import CapacityLimiter
from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogramDataPoint, HistogramDataPoint
from prometheus_client import CollectorRegistry
from spanhouse_calls.rollup_tables import DAYS, HOURS, MINUTES
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.sweep import EdgeSweep
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_storage import METRICS, TRACES, QueryLimits

from tests.cluster.cluster import DATABASE, SHARD_DATABASE
from tests.collector.tier_rollups import create_rollup
from tests.support.call_graphs import call_graph
from tests.support.edge_rollup_rows import DAY_TIER, HOUR_TIER, MINUTE_ROWS
from tests.support.metrics import (
    counter,
    exponential_histogram,
    gauge,
    histogram,
    metrics_request,
    metrics_segment,
    number,
)
from tests.support.polling import eventually
from tests.support.spans import SECOND, group_by_service, key_values, request, segment

pytestmark = pytest.mark.anyio

HOUR, DAY = 3600, 86_400
START = int(time.time()) // DAY * DAY - 2 * DAY + 5 * HOUR
METRIC_TIERS = [
    "metric_numbers_1m",
    *(
        f"metric_{kind}_{tier}"
        for kind in ("numbers", "histograms", "exponential_histograms")
        for tier in ("5m", "1h", "1d")
    ),
]


@pytest.fixture
def stores(cluster, embedded_stores, tmp_path):
    with cluster.open() as on_cluster, embedded_stores.open(tmp_path / "engine") as embedded:
        yield on_cluster, embedded


@pytest.fixture
def insert(cluster, stores, tmp_path):
    def insert_into_both(data, signal):
        path = tmp_path / secrets.token_hex(8)
        path.write_bytes(data)
        for store in stores:
            store.insert_segment(path, path.name, signal)
        cluster.sync()

    return insert_into_both


def assert_same_rows(stores, sql, tenant):
    on_cluster, embedded = (store.rows(sql, {"tenant": tenant}) for store in stores)
    assert embedded, sql
    assert on_cluster == embedded, sql


def old_call_graph():
    """Return pairs of service and span in the three hours after START, with links between traces."""
    spans = call_graph(random.Random(1), traces=400, minutes=140, skew=10)
    shift = min(item.start_time_unix_nano for _, item in spans) - START * SECOND
    for _, item in spans:
        item.start_time_unix_nano -= shift
        item.end_time_unix_nano -= shift
    return random.Random(2).sample(spans, len(spans))


def points(seconds):
    """Create a request with 20 series of each type, with a point at each of these times after START."""
    metrics = []
    for host in range(20):
        for second in seconds:
            at, labels, count = (START + second) * SECOND, {"host": host}, second + host
            common = {"time_unix_nano": at, "attributes": key_values(labels), "count": count, "sum": count / 2}
            buckets = {"offset": host, "bucket_counts": [count]}
            metrics += [
                gauge("load", number(count % 7, labels, at=at)),
                counter("requests", number(count % 5000, labels, at=at)),
                histogram("latency", HistogramDataPoint(**common, explicit_bounds=[1], bucket_counts=[second, host])),
                exponential_histogram("size", ExponentialHistogramDataPoint(**common, positive=buckets)),
            ]
    return metrics_request({"web": metrics})


async def test_edges_by_minute_hour_and_day(cluster, stores, insert, tenant):
    spans = old_call_graph()
    for part in (spans[100:], spans[:100]):
        insert(segment([request(group_by_service(part)).SerializeToString()], tenant=tenant), TRACES)
        for store in stores:
            await create_rollup(store).step()
        cluster.sync()
        for sql in (MINUTE_ROWS, HOUR_TIER.stored_rows, DAY_TIER.stored_rows):
            assert_same_rows(stores, sql, tenant)

    for tier in (MINUTES, HOURS, DAYS):
        replaced = f"""
            SELECT uniqExact({tier.column}, version) - uniqExact({tier.column}) FROM {DATABASE}.{tier.edges}
            WHERE tenant = '{tenant}'"""
        assert cluster.servers["s1r1"].number(replaced)
        await EdgeSweep(stores[0], QueryLimits(seconds=300)).delete_edges(tier, version=1 << 62)
        eventually(lambda sql=replaced: not any(server.number(sql) for server in cluster.servers.values()))
    for sql in (MINUTE_ROWS, HOUR_TIER.stored_rows, DAY_TIER.stored_rows):
        assert_same_rows(stores, sql, tenant)


async def test_metrics_by_five_minutes_hour_and_day(cluster, stores, insert, tenant):
    # The late points become the last ones of their windows, so rows of the first rollup must be deleted.
    for seconds in (range(30, 2 * HOUR, 100), (299, HOUR - 1, 2 * HOUR - 1)):
        insert(metrics_segment([points(seconds)], tenant=tenant), METRICS)
        for store in stores:
            await MetricRollup(store, RollupConfig(), CapacityLimiter(1), CollectorMetrics(CollectorRegistry())).step()
        for table in METRIC_TIERS:
            order = "until" if "numbers" in table else "ts"
            rows = f"SELECT * EXCEPT version FROM {table} FINAL WHERE tenant = {{tenant:String}}"
            assert_same_rows(stores, f"{rows} ORDER BY series, {order}", tenant)

    versions = f"SELECT uniqExact(version) FROM {SHARD_DATABASE}.metric_histograms_1d WHERE tenant = '{tenant}'"
    assert [server.number(versions) for server in cluster.servers.values()] == [1] * 4
