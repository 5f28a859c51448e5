"""Exponential histograms are native histograms in PromQL."""

import asyncio
import math

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogram, ExponentialHistogramDataPoint, Metric
from spanhouse_query.metrics.series import raw_samples
from spanhouse_query.metrics.series.native_histograms.functions import as_matrix

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at, query_instant, query_range, query_value, values_by_labels
from tests.support.metrics import CUMULATIVE, DELTA, NOT_RECORDED, gauge, number
from tests.support.spans import SECOND, key_values

Buckets = ExponentialHistogramDataPoint.Buckets


def point(
    seconds,
    positive=(),
    *,
    scale=0,
    offset=0,
    negative=(),
    zero=0,
    threshold=0.0,
    total=0.0,
    who="",
    started=None,
):
    return ExponentialHistogramDataPoint(
        time_unix_nano=at(seconds),
        start_time_unix_nano=0 if started is None else at(started),
        attributes=key_values({"who": who} if who else {}),
        count=sum(positive) + sum(negative) + zero,
        sum=total,
        scale=scale,
        zero_count=zero,
        zero_threshold=threshold,
        positive=Buckets(offset=offset, bucket_counts=positive),
        negative=Buckets(bucket_counts=negative),
    )


def latency_metric(*points, deltas=False):
    data = ExponentialHistogram(data_points=points, aggregation_temporality=DELTA if deltas else CUMULATIVE)
    return Metric(name="latency", unit="s", exponential_histogram=data)


@pytest.mark.slow
def test_histogram_has_buckets_of_prometheus(service, tenant):
    histogram_point = point(0, [1, 0, 2], negative=[3], zero=4, threshold=0.5, total=2.5)
    feed(service, tenant, {"web": [latency_metric(histogram_point)]})

    (series,) = query_instant(service, tenant, "latency_seconds", 60)

    assert series["metric"] == {"__name__": "latency_seconds", "job": "web"}
    assert series["histogram"][1] == {
        "count": "10",
        "sum": "2.5",
        "buckets": [[1, "-2", "-1", "3"], [3, "-0.5", "0.5", "4"], [0, "1", "2", "1"], [0, "4", "8", "2"]],
    }


@pytest.mark.slow
def test_count_sum_and_mean_are_numbers(service, tenant):
    feed(service, tenant, {"web": [latency_metric(point(0, [1, 3], total=6.0))]})

    assert query_value(service, tenant, "histogram_count(latency_seconds)", 60) == 4
    assert query_value(service, tenant, "histogram_sum(latency_seconds)", 60) == 6
    assert query_value(service, tenant, "histogram_avg(latency_seconds)", 60) == 1.5
    assert query_value(service, tenant, "latency_seconds_count", 60) == 4
    assert query_value(service, tenant, "latency_seconds_sum", 60) == 6


@pytest.mark.slow
@pytest.mark.parametrize(
    ("quantile", "expected"),
    [
        (0.0, 1.0),
        (0.125, math.sqrt(2)),  # halfway through the first of (1, 2]
        (0.25, 2.0),
        (0.625, 2 * math.sqrt(2)),  # halfway through the two of (2, 4]
        (1.0, 4.0),
        (-1.0, -math.inf),
        (1.5, math.inf),
    ],
)
def test_quantile_is_interpolated_exponentially(service, quantile, expected):
    tenant = "native-quantiles"
    if not query_instant(service, tenant, "latency_seconds", 60):
        feed(service, tenant, {"web": [latency_metric(point(0, [1, 3]))]})

    result = query_value(service, tenant, f"histogram_quantile({quantile}, latency_seconds)", 60)

    assert result == pytest.approx(expected) if math.isfinite(expected) else result == expected


@pytest.mark.slow
def test_histograms_are_merged_at_lower_scale(service, tenant):
    # At scale 1 the buckets from 2 on end at 2·√2 and 4; both lie in (2, 4] of scale 0.
    fine = point(0, [5, 7], scale=1, offset=2, who="fine")
    coarse = point(0, [1, 2], scale=0, offset=0, who="coarse")
    feed(service, tenant, {"web": [latency_metric(fine, coarse)]})

    (series,) = query_instant(service, tenant, "sum(latency_seconds)", 60)

    assert series["histogram"][1]["buckets"] == [[0, "1", "2", "1"], [0, "2", "4", "14"]]


@pytest.mark.slow
def test_zero_buckets_are_merged_at_higher_threshold(service, tenant):
    narrow = point(0, [1, 2, 4], zero=1, threshold=0.5, who="narrow")
    wide = point(0, [], zero=8, threshold=2.0, who="wide")
    feed(service, tenant, {"web": [latency_metric(narrow, wide)]})

    (series,) = query_instant(service, tenant, "sum(latency_seconds)", 60)

    assert series["histogram"][1]["buckets"] == [[3, "-2", "2", "10"], [0, "2", "4", "2"], [0, "4", "8", "4"]]


def test_increase_adds_buckets_after_resets(service, tenant):
    points = [
        point(0, [10, 10], total=10.0),
        point(60, [20, 30], total=30.0),
        point(120, [1, 2], total=1.0),
        point(180, [3, 4], total=3.0),
    ]
    feed(service, tenant, {"web": [latency_metric(*points)]})

    # All four lie in (-60, 180], a minute apart: 20 + 1 … 3 of the first bucket, stretched from 180 s to 240 s.
    (series,) = query_instant(service, tenant, "increase(latency_seconds[240s])", 180)

    # Backwards it cannot go beyond zero: the count was 20 of the 37 that it grew by, 97 s before the first point.
    stretched = (180 + 60 / 2 * 2) / 180
    first, second = 13 * stretched, 24 * stretched
    buckets = series["histogram"][1]["buckets"]
    assert [float(bucket[3]) for bucket in buckets] == pytest.approx([first, second])
    assert float(series["histogram"][1]["count"]) == pytest.approx(first + second)
    assert float(series["histogram"][1]["sum"]) == pytest.approx(23 * stretched)


@pytest.mark.slow
def test_increase_of_delta_histogram_is_sum_of_points(service, tenant):
    points = [point(0, [1, 2]), point(60, [3, 4]), point(120, [5, 6])]
    feed(service, tenant, {"web": [latency_metric(*points, deltas=True)]})

    assert query_value(service, tenant, "histogram_count(increase(latency_seconds[2m]))", 120) == 18
    assert query_value(service, tenant, "histogram_count(rate(latency_seconds[2m]))", 120) == pytest.approx(18 / 120)
    assert query_value(service, tenant, "increase(latency_seconds_count[2m])", 120) == 18


@pytest.mark.slow
def test_histograms_support_arithmetic(service, tenant):
    feed(service, tenant, {"web": [latency_metric(point(0, [4, 6], who="a"), point(0, [1, 2], who="b"))]})

    (half,) = query_instant(service, tenant, 'latency_seconds{who="a"} / 2', 60)
    (less,) = query_instant(service, tenant, 'latency_seconds{who="a"} - on (job) latency_seconds{who="b"}', 60)
    (mean,) = query_instant(service, tenant, "avg(latency_seconds)", 60)

    assert [bucket[3] for bucket in half["histogram"][1]["buckets"]] == ["2", "3"]
    assert [bucket[3] for bucket in less["histogram"][1]["buckets"]] == ["3", "4"]
    assert [bucket[3] for bucket in mean["histogram"][1]["buckets"]] == ["2.5", "4"]


@pytest.mark.slow
def test_histograms_keep_buckets_in_vector_matching(service, tenant):
    """A pod replaces another, so first two series match one histogram, and later one series matches it."""
    first = [number(value, {"pod": "a"}, at=at(seconds)) for seconds, value in ((0, 1), (30, 1), (60, None))]
    second = [number(1, {"pod": "b"}, at=at(seconds)) for seconds in (60, 90)]
    histograms = latency_metric(*(point(seconds, [1, 3]) for seconds in (0, 30, 60, 90)))
    feed(service, tenant, {"web": [histograms, gauge("pods", *first, *second, unit="")]})

    (largest,) = query_range(service, tenant, "histogram_quantile(1, latency_seconds * on (job) pods)", 0, 90, 30)
    products = query_range(service, tenant, "(pods + 1) * on (job) group_left latency_seconds", 0, 90, 30)

    assert [text for _, text in largest["values"]] == ["4"] * 4
    buckets = {one["metric"]["pod"]: [each["buckets"] for _, each in one["histograms"]] for one in products}
    assert buckets == dict.fromkeys("ab", [[[0, "1", "2", "2"], [0, "2", "4", "6"]]] * 2)


@pytest.mark.slow
def test_functions_of_numbers_ignore_histograms(service, tenant):
    feed(service, tenant, {"web": [latency_metric(point(0, [4, 6]), point(30, [5, 6]))]})

    assert query_instant(service, tenant, "abs(latency_seconds)", 60) == []
    assert query_instant(service, tenant, "max_over_time(latency_seconds[1m])", 45) == []
    assert query_value(service, tenant, "count_over_time(latency_seconds[1m])", 45) == 2
    assert query_value(service, tenant, "count(latency_seconds)", 60) == 1


@pytest.mark.slow
def test_point_without_recorded_value_ends_series(service, tenant):
    not_recorded = point(60)
    not_recorded.flags = NOT_RECORDED
    feed(service, tenant, {"web": [latency_metric(point(0, [1]), not_recorded)]})

    (series,) = query_range(service, tenant, "latency_seconds", 0, 90, 30)

    assert [(stamp - at(0) // SECOND) for stamp, _ in series["histograms"]] == [0, 30]


@pytest.mark.slow
def test_fraction_between_bounds(service, tenant):
    feed(service, tenant, {"web": [latency_metric(point(0, [2, 2]))]})

    assert query_value(service, tenant, "histogram_fraction(0, 2, latency_seconds)", 60) == 0.5
    assert query_value(service, tenant, "histogram_fraction(2, 4, latency_seconds)", 60) == 0.5
    assert query_value(service, tenant, f"histogram_fraction(1, {math.sqrt(2)}, latency_seconds)", 60) == pytest.approx(
        0.25
    )


@pytest.mark.slow
def test_range_selector_returns_histograms(service, tenant):
    feed(service, tenant, {"web": [latency_metric(point(0, [1]), point(30, [2], total=1.5))]})

    (series,) = query_instant(service, tenant, "latency_seconds[1m]", 45)

    assert [one["count"] for _, one in series["histograms"]] == ["1", "2"]
    assert service.get(f"{API}/labels", tenant=tenant)["status"] == "success"
    assert values_by_labels(query_instant(service, tenant, "sum by (who) (latency_seconds_count)", 45)) == {(): 2}


@pytest.mark.slow
def test_histograms_of_range_selector_are_decoded_in_worker_thread(service, tenant, monkeypatch):
    feed(service, tenant, {"web": [latency_metric(*(point(0, [n + 1], who=str(n)) for n in range(3)))]})
    on_loop = []

    def decode(histograms):
        on_loop.append(asyncio._get_running_loop() is not None)
        return as_matrix(histograms)

    monkeypatch.setattr(raw_samples, "as_matrix", decode)

    result = query_instant(service, tenant, "latency_seconds[1m]", 45)

    assert {one["metric"]["who"]: one["histograms"][0][1]["count"] for one in result} == {"0": "1", "1": "2", "2": "3"}
    assert on_loop == [False] * 3


@pytest.mark.slow
def test_resets_and_changes_compare_histograms(service, tenant):
    points = [point(0, [6]), point(30, [8]), point(60, [8]), point(90, [3], total=1.0), point(120, [3, 1])]
    feed(service, tenant, {"web": [latency_metric(*points)]})

    for window in ("5m", "5m:30s"):
        assert query_value(service, tenant, f"resets(latency_seconds[{window}])", 120) == 1
        assert query_value(service, tenant, f"changes(latency_seconds[{window}])", 120) == 3


@pytest.mark.slow
def test_count_values_counts_equal_histograms(service, tenant):
    points = [point(0, [1, 2], negative=[4], zero=1, threshold=0.5, total=6, who=who) for who in "ab"]
    feed(service, tenant, {"web": [latency_metric(*points, point(0, [1], who="c"))]})

    counts = values_by_labels(query_instant(service, tenant, 'count_values("text", latency_seconds)', 0))

    assert counts == {
        (("text", "{count:8, sum:6, [-2,-1):4, [-0.5,0.5]:1, (1,2]:1, (2,4]:2}"),): 2,
        (("text", "{count:1, sum:0, (1,2]:1}"),): 1,
    }


@pytest.mark.slow
@pytest.mark.parametrize(("quantile", "expected"), [(0.25, 4), (0.5, 32), (0.75, 128)])
def test_quantile_between_buckets_is_outer_bound(service, tenant, quantile, expected):
    feed(service, tenant, {"web": [latency_metric(point(0, [0, 2, 0, 2, 0, 2, 0, 2], total=99))]})

    assert query_value(service, tenant, f"histogram_quantile({quantile}, latency_seconds)", 0) == pytest.approx(
        expected
    )
