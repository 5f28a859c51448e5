"""Histograms have the same results from the points that tiers keep and from all data points."""

import math
import random

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogram,
    ExponentialHistogramDataPoint,
    Histogram,
    HistogramDataPoint,
    Metric,
)

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, roll_up, roll_up_again
from tests.support.effort import IS_RELEASE
from tests.support.metrics import CUMULATIVE, DELTA, counter, exponential_histogram, number
from tests.support.spans import SECOND, key_values

pytestmark = pytest.mark.usefixtures("real_clock")

Buckets = ExponentialHistogramDataPoint.Buckets
BOUNDS = ([0.1, 1.0, 10.0], [0.5, 1.0])


def random_times(rng):
    """Yield timestamp and start time, milliseconds after BEGIN, and whether the histogram was reset."""
    ts, start, is_reset = 0, 1, True
    while (ts := ts + rng.choice([1000, 60_000, 60_000, 600_000, 3 * HOUR * 1000])) < (DAY + HOUR) * 1000:
        yield ts, start, is_reset
        is_reset = rng.random() < 0.05
        start = ts + 1 if is_reset and rng.random() < 0.8 else start


def explicit_points(rng, host, *, delta):
    for ts, start, is_reset in random_times(rng):
        if is_reset or delta:
            bounds = rng.choice(BOUNDS)
            counts = [0] * (len(bounds) + 1)
        counts = [count + rng.choice([0, 1, 5]) for count in counts]
        yield explicit_point(ts, counts, bounds, start=start, host=host)


def exponential_points(rng, host, *, delta):
    for ts, start, is_reset in random_times(rng):
        if is_reset or delta:
            scale, offset = rng.choice([(1, -3), (1, 0), (2, -3), (2, 0), (20, -8_000_000), (20, 3_000_000)])
            counts, zeros = [0] * 4, 0
        counts, zeros = [count + rng.choice([0, 1, 5]) for count in counts], zeros + rng.choice([0, 1])
        yield ExponentialHistogramDataPoint(
            **common_fields(ts, start, host, sum(counts) + zeros),
            scale=scale,
            zero_count=zeros,
            positive=Buckets(offset=offset, bucket_counts=counts),
        )


def explicit_point(ts, counts, bounds, *, start=1, host="a"):
    return HistogramDataPoint(
        **common_fields(ts, start, host, sum(counts)), bucket_counts=counts, explicit_bounds=bounds
    )


def common_fields(ts, start, host, count):
    return {
        "time_unix_nano": (BEGIN * 1000 + ts) * 10**6,
        "start_time_unix_nano": (BEGIN * 1000 + start) * 10**6,
        "attributes": key_values({"host": host}),
        "count": count,
        "sum": count * 1.5,
    }


def random_metrics(rng):
    for name, delta in (("cumulative", False), ("delta", True)):
        temporality = DELTA if delta else CUMULATIVE
        points = [point for host in "ab" for point in explicit_points(rng, host, delta=delta)]
        yield Metric(name=name, unit="s", histogram=Histogram(data_points=points, aggregation_temporality=temporality))
        points = [point for host in "ab" for point in exponential_points(rng, host, delta=delta)]
        data = ExponentialHistogram(data_points=points, aggregation_temporality=temporality)
        yield Metric(name=f"{name}.native", unit="s", exponential_histogram=data)


EXPRESSIONS = [
    expression
    for name in ("cumulative", "delta")
    for expression in (
        f"rate({name}_seconds_bucket[1h])",
        f"increase({name}_seconds_sum[6h])",
        f"histogram_quantile(0.9, sum by (le) (rate({name}_seconds_bucket[1h])))",
        f"histogram_count(increase({name}_native_seconds[1h]))",
        f"histogram_quantile(0.9, sum(rate({name}_native_seconds[6h])))",
    )
]
QUANTILES = "histogram_quantile(0.9, sum by (le) (rate(cumulative_seconds_bucket[1h])))"
NATIVE_QUERIES = [
    (name, aggregation)
    for name in ("cumulative", "delta", "cumulative.native", "delta.native")
    for aggregation in ("count", "avg", "p90")
]


def query_promql(service, tenant, expression):
    """Return the values by labels and timestamp, and the infos."""
    parameters = {"query": expression, "start": BEGIN, "end": BEGIN + DAY, "step": HOUR}
    answer = service.get(f"{API}/query_range", parameters, tenant=tenant)
    values = {
        (*sorted(series["metric"].items()), ts): float(value)
        for series in answer["data"]["result"]
        for ts, value in series["values"]
    }
    return values, answer.get("infos", [])


def query_native(service, tenant, metric, aggregation):
    """Return the rounded points of each group, and the tier."""
    parameters = {"metric": metric, "aggregation": aggregation, "group_by": "host", "step": "1h"}
    parameters |= {"from": BEGIN * SECOND, "to": (BEGIN + DAY) * SECOND}
    answer = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)
    points = [
        (
            series["group"],
            [
                {key: round(value, 9) if isinstance(value, float) else value for key, value in point.items()}
                for point in series["points"]
            ],
        )
        for series in answer["series"]
    ]
    return points, answer["meta"]["tier"]


def approximately(values):
    return pytest.approx(values, rel=1e-9, nan_ok=True)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2 if IS_RELEASE else 1))
def test_tiers_give_same_result_as_points(service, tenant, seed):
    feed(service, tenant, {"web": list(random_metrics(random.Random(seed)))})
    expected = {expression: query_promql(service, tenant, expression)[0] for expression in EXPRESSIONS}
    expected_native = {query: query_native(service, tenant, *query)[0] for query in NATIVE_QUERIES}

    roll_up(service, tenant)

    rows = "SELECT count() AS n FROM metric_histograms_1h WHERE tenant = {t:String}"
    assert service.store.rows(rows, {"t": tenant})[0]["n"]
    for expression, from_points in expected.items():
        from_tiers, infos = query_promql(service, tenant, expression)
        assert from_points
        assert from_tiers == approximately(from_points), expression
        assert any("hour" in info for info in infos), expression
    for query, from_points in expected_native.items():
        assert query_native(service, tenant, *query) == (from_points, "hour"), query

    delete = "ALTER TABLE metric_histograms DELETE WHERE tenant = {tenant:String} SETTINGS mutations_sync = 1"
    service.store.command(delete, {"tenant": tenant})
    without_points, _ = query_promql(service, tenant, QUANTILES)
    in_tiers = {key: value for key, value in expected[QUANTILES].items() if BEGIN < key[-1] <= BEGIN + DAY}
    assert len(in_tiers) > 5
    assert without_points == approximately(in_tiers)
    assert not any(math.isinf(value) for value in without_points.values())


@pytest.mark.slow
def test_late_point_at_end_of_window_counts_once(service, tenant):
    def metrics(minutes):
        points = [explicit_point(minute * 60_000, [minute, 0], [1.0]) for minute in minutes]
        data = Histogram(data_points=points, aggregation_temporality=CUMULATIVE)
        return {"web": [Metric(name="late", unit="s", histogram=data)]}

    late = 300
    feed(service, tenant, metrics(range(1, late)))
    feed(service, tenant, metrics(range(late + 1, 8 * 60)))
    roll_up(service, tenant)
    feed(service, tenant, metrics([late]))
    expected, _ = query_promql(service, tenant, "rate(late_seconds_count[1h])")

    roll_up_again(service, tenant)

    rates, infos = query_promql(service, tenant, "rate(late_seconds_count[1h])")
    assert rates == approximately(expected)
    assert any("hour" in info for info in infos)
    for tier in ("5m", "1h"):
        points_in_hour = f"""
        SELECT sum(points) AS points FROM metric_histograms_{tier} FINAL
        WHERE tenant = {{t:String}} AND ts > toDateTime({{at:Int64}} - 3600) AND ts <= toDateTime({{at:Int64}})"""
        (row,) = service.store.rows(points_in_hour, {"t": tenant, "at": BEGIN + 5 * HOUR})
        assert row["points"] == 60


@pytest.mark.slow
def test_duplicate_points_count_once_in_each_tier(service, tenant):
    minutes = range(1, 121)
    counts = [1, 2]
    explicit = [explicit_point(minute * 60_000, counts, [1.0]) for minute in minutes]
    exponential = [
        ExponentialHistogramDataPoint(
            **common_fields(minute * 60_000, 1, "a", 3), scale=1, positive=Buckets(bucket_counts=counts)
        )
        for minute in minutes
    ]
    numbers = [number(3, at=(BEGIN + minute * 60) * SECOND) for minute in minutes]
    metrics = {
        "web": [
            Metric(name="explicit", histogram=Histogram(data_points=explicit, aggregation_temporality=DELTA)),
            exponential_histogram("exponential", *exponential),
            counter("sum", *numbers, temporality=DELTA),
        ]
    }
    feed(service, tenant, metrics)
    feed(service, tenant, metrics)

    roll_up(service, tenant)

    for tier in ("5m", "1h", "1d"):
        for table, total in (
            (f"metric_histograms_{tier}", "sum(count)"),
            (f"metric_exponential_histograms_{tier}", "sum(count)"),
            (f"metric_numbers_{tier}", "sum(sum)"),
        ):
            rows = f"SELECT {total} AS total FROM {table} FINAL WHERE tenant = {{t:String}}"
            assert service.store.rows(rows, {"t": tenant}) == [{"total": 360}], table
