"""Two days of metrics, of which first only days remain, then hours, then five minutes, and finally points."""

from dataclasses import dataclass

import anyio
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)
from prometheus_client import CollectorRegistry
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.series import Steps
from spanhouse_storage import Retention
from spanhouse_storage.tables import TTLS
from starlette.testclient import TestClient

from tests.query.metrics.ingest import feed, numbers, values
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, roll_up
from tests.query.service import Service, fresh_tenant
from tests.support.metrics import CUMULATIVE, DELTA, counter, exponential_histogram, gauge, histogram, number, summary
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

INTERVAL = 30
END = BEGIN + 2 * DAY
NOW = END + 10 * DAY
# From when each kind of data remains. No such time is the end of a rollup's window.
HOURS_START, MINUTES_START, POINTS_START = BEGIN + DAY - 1234, BEGIN + DAY + 8 * HOUR + 200, END - 8 * HOUR + 100
RETENTION = Retention(hours=NOW - HOURS_START, minutes=NOW - MINUTES_START, shorter_points=NOW - POINTS_START)
AFTERNOONS = {"day": BEGIN + 13 * HOUR, "hour": BEGIN + DAY + 2 * HOUR, "five minutes": BEGIN + DAY + 11 * HOUR}
JOB = AFTERNOONS["hour"] + 600
"""When a series begins that ends ten minutes later."""

# Each has the same value at all times.
EXPRESSIONS = {
    "level": 40,
    "avg(level)": 40,
    "max_over_time(level[1m])": 40,
    "quantile_over_time(0.5, level[2m])": 40,
    "count_over_time(level[10m])": 20,
    "sum_over_time(level[1m])": 80,
    "deriv(jobs_total[5m])": 2,
    "rate(jobs_total[75s])": 2,
    "irate(jobs_total[5m])": 2,
    "sum(rate(jobs_total[2h15s]))": 2,
    "increase(jobs_total[7m])": 840,
    "sum(max_over_time(connections[30s]))": 10,
    "deltas_total": 30,
    "rate(deltas_total[2m])": 1,
    "increase(deltas_total[5m])": 300,
    "rate(wait_seconds_count[2m])": 0.1,
    "histogram_quantile(0.5, sum by (le) (rate(wait_seconds_bucket[2m])))": 0.75,
    "wait_seconds_sum / wait_seconds_count": 1,
    "histogram_count(increase(size_bytes[2m]))": 12,
    "histogram_count(sum(rate(load_bytes[2m])))": 0.1,
    "histogram_avg(load_bytes)": 1.5,
    "max_over_time(rate(jobs_total[100s])[10m:1m])": 2,
}


@dataclass
class OldMetrics:
    service: Service
    tenant: str

    def get(self, path, **parameters):
        return self.service.get(
            path, {name.rstrip("_"): value for name, value in parameters.items()}, tenant=self.tenant
        )

    def promql(self, query, start, end, step):
        """Return the values by time, and the warnings."""
        answer = self.get("/prometheus/api/v1/query_range", query=query, start=start, end=end, step=step)
        points = {at: float(value) for series in answer["data"]["result"] for at, value in series["values"]}
        return points, answer.get("warnings", [])


def create_metrics():
    points = [(index, (BEGIN + index * INTERVAL) * SECOND) for index in range(1, 2 * DAY // INTERVAL + 1)]
    started, interval = BEGIN * SECOND, INTERVAL * SECOND

    def totals(n, at, start=started):
        return {"time_unix_nano": at, "start_time_unix_nano": start, "count": 3 * n}

    def exponential(n, at, start=started):
        return ExponentialHistogramDataPoint(**totals(n, at, start), sum=4.5 * n, positive={"bucket_counts": [3 * n]})

    load = exponential_histogram("load", *(exponential(n, at) for n, at in points), unit="By")
    load.exponential_histogram.aggregation_temporality = CUMULATIVE
    buckets = (
        HistogramDataPoint(**totals(n, at), sum=3 * n, explicit_bounds=[1], bucket_counts=[2 * n, n])
        for n, at in points
    )
    return [
        gauge("level", *(number(40, at=at) for _, at in points), unit=""),
        gauge("brief", *(number(1, at=at * SECOND) for at in range(JOB, JOB + 601, INTERVAL)), unit=""),
        # A new pod follows every two hours.
        gauge("connections", *(number(10, {"pod": str(n // 240)}, at=at) for n, at in points), unit=""),
        counter(
            "crashing", *(number(60 * (n % 4 + 1), at=at, started=at - (n % 4 + 1) * interval) for n, at in points)
        ),
        counter("jobs", *(number(60 * n, at=at, started=started) for n, at in points)),
        counter("deltas", *(number(30, at=at, started=at - interval) for _, at in points), temporality=DELTA),
        histogram("wait", *buckets),
        exponential_histogram("size", *(exponential(1, at, at - interval) for _, at in points), unit="By"),
        load,
        summary("pause", *(SummaryDataPoint(**totals(n, at), sum=n) for n, at in points)),
    ]


@pytest.fixture(scope="module")
def old(service):
    store, tenant = service.store, fresh_tenant()
    feed(service, tenant, {"web": create_metrics()}, received_at=END * SECOND)
    roll_up(service, tenant)
    starts = {"points": POINTS_START, "minutes": MINUTES_START, "hours": HOURS_START}
    for table, ttl in TTLS.items():
        if table.startswith("metric_") and ttl.period in starts:
            is_expired = f"{ttl.time} < toDateTime({starts[ttl.period]})"
            store.command(f"ALTER TABLE {table} DELETE WHERE {is_expired} SETTINGS mutations_sync = 1")
    config = QueryConfig(retention=RETENTION)
    with TestClient(
        create_app(store, settings=config, registry=CollectorRegistry(), clock=lambda: NOW * SECOND)
    ) as client:
        yield OldMetrics(Service(store, client, service.folder), tenant)


@pytest.mark.parametrize("rollup", AFTERNOONS)
@pytest.mark.parametrize("query", EXPRESSIONS)
def test_short_range_is_an_estimate_from_the_finest_rollup(old, query, rollup):
    start = AFTERNOONS[rollup] + 7
    points, warnings = old.promql(query, start, start + 1800, 45)
    assert points == pytest.approx(dict.fromkeys(range(start, start + 1801, 45), EXPRESSIONS[query]), rel=0.02)
    assert warnings[-1].endswith(f"an estimate from rollups by {rollup}")


@pytest.mark.parametrize("step", [77, 2 * HOUR + 1])
@pytest.mark.parametrize("query", EXPRESSIONS)
def test_range_across_all_rollups_has_no_gap(old, query, step):
    start = BEGIN + 3 * HOUR + 7
    points, _ = old.promql(query, start, END, step)
    assert points == pytest.approx(dict.fromkeys(range(start, END + 1, step), EXPRESSIONS[query]), rel=0.02)


def test_long_window_that_begins_in_a_rollup_ends_with_the_points(old):
    end = POINTS_START + HOUR + 20
    points, (warning,) = old.promql("increase(deltas_total[3h])", end, end, 1)
    assert points == {end: pytest.approx(3 * HOUR, abs=300)}
    assert warning.endswith("an estimate from rollups by five minutes")
    assert old.promql("last_over_time(jobs_total[3h])", end, end, 1)[0] == {end: 2 * (end - BEGIN)}


def test_whole_hours_and_recent_points_are_no_estimates(old):
    start = AFTERNOONS["hour"]
    assert old.promql("count_over_time(level[1h])", start, start + HOUR, HOUR) == ({start: 120, start + HOUR: 120}, [])
    assert old.promql("level", END - 7, END - 7, 1) == ({END - 7: 40}, [])


@pytest.mark.parametrize("function", ["changes", "idelta"])
def test_functions_of_neighbouring_points_have_no_estimate_from_hours(old, function):
    start = AFTERNOONS["hour"]
    points, (warning,) = old.promql(f"{function}(jobs_total[1h])", start, start, 1)
    assert points == {}
    assert warning.endswith(f"{function}() has no result where only rollups by hour remain")


def test_irate_of_deltas_has_values_for_whole_windows(old):
    start = AFTERNOONS["hour"]
    assert old.promql("irate(deltas_total[1h])", start, start, 1)[0] == {start: pytest.approx(1)}


def test_counter_with_hundreds_of_resets_is_read_from_minutes(old):
    start = MINUTES_START // HOUR * HOUR + 2 * HOUR
    points, _ = old.promql("rate(crashing_total[10m])", start, start + 5 * HOUR, 60)
    assert points == pytest.approx(dict.fromkeys(range(start, start + 5 * HOUR + 1, 60), 2), rel=0.02)


def test_series_has_values_only_while_it_existed(old):
    points, _ = old.promql("brief", JOB - 2 * HOUR, JOB + 2 * HOUR, 60)
    assert list(points) == list(range(JOB, JOB + 600 + 300, 60))


def test_rule_reads_the_same_rollups(old):
    queries = TenantQueries(old.service.store, old.tenant, QueryConfig(retention=RETENTION))
    expression = f"rate(jobs_total[5m] offset {NOW - AFTERNOONS['hour'] - 7}s)"
    matrix = anyio.run(evaluate_expression, queries, expression, Steps.at(NOW * 1000), NOW * 1000)
    assert matrix.nan_filled.tolist() == [[pytest.approx(2)]]


@pytest.mark.parametrize(("rollup", "step"), [("day", DAY), ("hour", HOUR), ("five minutes", 300)])
@pytest.mark.parametrize(
    ("metric", "aggregation", "expected"),
    [
        ("level", "avg", 40),
        ("level", "last", 40),
        ("jobs", "rate", 2),
        ("deltas", "rate", 1),
        ("wait", "rate", 0.1),
        ("wait", "p50", 0.75),
        ("size", "avg", 1.5),
        ("load", "rate", 0.1),
    ],
)
def test_chart_has_the_steps_of_the_finest_rollup(old, metric, aggregation, expected, rollup, step):
    query = {
        "metric": metric,
        "aggregation": aggregation,
        "from_": AFTERNOONS[rollup] + 7,
        "to": AFTERNOONS[rollup] + 4000,
    }
    chart = old.get("/api/v1/metrics/query_range", **query, step="1m")
    assert chart["step_ns"] == step * SECOND
    assert values(chart)[()] == [pytest.approx(expected, rel=0.01)] * -(-4000 // step)
    assert f"Only rollups by {rollup} remain" in chart["meta"]["warnings"][0]
    assert numbers(old.get("/api/v1/metrics/query", **query)) == {(): pytest.approx(expected, rel=0.01)}


@pytest.mark.parametrize("start", [BEGIN + 7, HOURS_START + 7, MINUTES_START - 7, MINUTES_START + 7, POINTS_START + 7])
@pytest.mark.parametrize("length", [HOUR, 2 * DAY])
def test_total_is_exact_for_its_effective_range(old, start, length):
    end = min(start + length, END - 90)
    query = {"from_": start, "to": end}
    for parameters in ({"metric": "deltas", "aggregation": "increase"}, {"metric": "level", "over_time": "count"}):
        answer = old.get("/api/v1/metrics/query", **query, **parameters)
        effective = answer["meta"]["effective"] or {"from": start * SECOND, "to": end * SECOND}
        first, last = (int(effective[name]) // SECOND for name in ("from", "to"))
        points = last // INTERVAL - first // INTERVAL
        assert numbers(answer) == {(): points * (30 if parameters["metric"] == "deltas" else 1)}
        assert last == end or end < POINTS_START + HOUR


def test_summaries_have_no_rollups_and_say_that_they_have_expired(old):
    start, expired = AFTERNOONS["hour"], "Summary metrics before "
    points, (warning,) = old.promql("pause_seconds_count", start, start + HOUR, 60)
    assert (points, warning.startswith(expired)) == ({}, True)
    meta = old.get("/api/v1/metrics/query", metric="pause", from_=start, to=start + HOUR)["meta"]
    assert meta["kept_from"] == str(MINUTES_START * SECOND)
    later = AFTERNOONS["five minutes"]
    assert old.promql("rate(pause_seconds_count[2m])", later, later, 1) == ({later: pytest.approx(0.1)}, [])
