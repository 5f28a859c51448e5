"""With `retention_points`, queries of older times read rollups, and say so."""

from dataclasses import dataclass

import anyio
import pytest
from anyio import CapacityLimiter
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_query import QueryConfig, create_app
from spanhouse_storage import Retention
from spanhouse_storage.size_limit.oldest_rows import POINT_TABLES
from starlette.testclient import TestClient

from tests.query.metrics.ingest import feed, numbers, values
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, age_arrivals
from tests.query.service import Service, fresh_tenant
from tests.support.metrics import DELTA, counter, gauge, histogram, number
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

RETENTION = Retention(shorter_points=DAY)
BOUNDARY = BEGIN + 4 * HOUR
"""Points before this time are deleted for the service `short`."""
START = BEGIN + HOUR


@dataclass
class Metrics:
    """A service with the points of one tenant."""

    service: Service
    tenant: str

    def chart(self, metric, start, end, **parameters):
        path = "/api/v1/metrics/query" if parameters.pop("is_total", False) else "/api/v1/metrics/query_range"
        return self.service.response(
            path, {"metric": metric, "from": start, "to": end, **parameters}, tenant=self.tenant
        ).json()

    def promql(self, query, start, end, step):
        parameters = {"query": query, "start": start, "end": end, "step": step}
        answer = self.service.get("/prometheus/api/v1/query_range", parameters, tenant=self.tenant)
        (series,) = answer["data"]["result"]
        return [float(value) for _, value in series["values"]], answer


def create_metrics():
    points = [(index, (BEGIN + index * 30) * SECOND) for index in range(1, 6 * 120)]
    started = BEGIN * SECOND
    buckets = [
        HistogramDataPoint(
            time_unix_nano=at, start_time_unix_nano=started, count=3 * n, explicit_bounds=[1], bucket_counts=[2 * n, n]
        )
        for n, at in points
    ]
    return [
        gauge("level", *(number(n, at=at) for n, at in points), unit=""),
        counter("jobs", *(number(60 * n, at=at, started=started) for n, at in points)),
        counter("deltas", *(number(30, at=at, started=at - 30 * SECOND) for _, at in points), temporality=DELTA),
        histogram("wait", *buckets),
    ]


async def roll_up_after_downtime(store):
    """Roll up hours that are older than `retention_points`."""
    metrics = CollectorMetrics(CollectorRegistry())
    await MetricRollup(store, RollupConfig(retention=RETENTION), CapacityLimiter(1), metrics).step()


@pytest.fixture(scope="module")
def both(service):
    """Return the same metrics with all points, and without those before BOUNDARY."""
    store, tenants = service.store, (fresh_tenant(), fresh_tenant())
    for tenant in tenants:
        feed(service, tenant, {"web": create_metrics()}, received_at=(BEGIN + DAY) * SECOND)
        age_arrivals(service, tenant)
    anyio.run(roll_up_after_downtime, store)
    for table in POINT_TABLES:
        is_old = f"tenant = '{tenants[1]}' AND ts < toDateTime({BOUNDARY})"
        store.command(f"ALTER TABLE {table} DELETE WHERE {is_old} SETTINGS mutations_sync = 1")
    config = QueryConfig(retention=RETENTION)
    app = create_app(store, settings=config, registry=CollectorRegistry(), clock=lambda: (BOUNDARY + DAY) * SECOND)
    with TestClient(app) as client:
        yield Metrics(service, tenants[0]), Metrics(Service(store, client, service.folder), tenants[1])


@pytest.mark.parametrize("start", [START, BOUNDARY - 1800], ids=["before", "across"])
@pytest.mark.parametrize(
    ("metric", "aggregation"),
    [
        *(("level", "avg"), ("level", "last"), ("jobs", "rate"), ("deltas", "increase"), ("deltas", "rate")),
        *(("wait", "count"), ("wait", "rate"), ("wait", "p50")),
    ],
)
def test_charts_have_the_same_values_in_steps_of_five_minutes(both, metric, aggregation, start):
    full, short = both
    answer = short.chart(metric, start, start + HOUR, aggregation=aggregation)
    expected = values(full.chart(metric, start, start + HOUR, aggregation=aggregation, step="5m"))[()]
    assert all(expected)
    assert values(answer)[()] == pytest.approx(expected)
    assert (answer["step_ns"], answer["meta"]["tiers"]) == (300 * SECOND, ["five_minutes"])


def test_ranges_and_steps_are_widened(both):
    _, short = both
    total = short.chart("jobs", START + 10, START + 400, aggregation="increase", is_total=True)
    assert numbers(total) == {(): 1200}
    assert total["meta"]["effective"] == {"from": str(START * SECOND), "to": str((START + 600) * SECOND)}
    widened = short.chart("level", START, START + HOUR, step="1m")
    assert widened["step_ns"] == 300 * SECOND
    assert "Only rollups by five minutes remain" in widened["meta"]["warnings"][0]
    recent = short.chart("level", BOUNDARY + 600, BOUNDARY + HOUR)
    assert (recent["step_ns"], recent["meta"]["tiers"]) == (60 * SECOND, None)


@pytest.mark.parametrize(
    ("query", "step", "tier"),
    [
        ("rate(jobs_total[2m])", 60, "minute"),
        ("max_over_time(level[10m])", 300, "five_minutes"),
        ("rate(wait_seconds_count[10m])", 300, "five_minutes"),
    ],
)
def test_aligned_promql_is_exact(both, query, step, tier):
    (expected, _), (result, answer) = (each.promql(query, BOUNDARY - 1800, BOUNDARY + 1800, step) for each in both)
    assert result == pytest.approx(expected)
    assert (answer["infos"], answer.get("warnings")) == ([f"read from tiers instead of points: {tier}"], None)


@pytest.mark.parametrize(
    "query",
    [
        "level",
        "avg_over_time(level[20m])",
        "quantile_over_time(0.5, level[20m])",
        "deriv(level[20m])",
        "rate(jobs_total[1215s])",
        "rate(deltas_total[20m])",
        "histogram_quantile(0.5, rate(wait_seconds_bucket[1215s]))",
        "wait_seconds_count",
    ],
)
def test_other_promql_is_an_estimate_with_a_warning(both, query):
    (expected, _), (result, answer) = (each.promql(query, START + 7, BOUNDARY + 1800, 77) for each in both)
    assert result == pytest.approx(expected, rel=0.25)
    assert "an estimate from rollups by five minutes" in answer["warnings"][0]
