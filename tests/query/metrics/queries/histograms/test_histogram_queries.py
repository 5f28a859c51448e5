"""Counts, sums and percentiles of the observations in each step."""

import math

import numpy as np
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogram,
    ExponentialHistogramDataPoint,
    Histogram,
    HistogramDataPoint,
    Metric,
    SummaryDataPoint,
)

from tests.query.metrics.ingest import MINUTE, START, feed, numbers, values
from tests.query.metrics.queries.histograms.buckets import count_by_bucket, index_of
from tests.support.metrics import CUMULATIVE, DELTA, NOT_RECORDED, summary
from tests.support.spans import key_values

RANGE = {"from": START, "to": START + 3 * MINUTE}
RANDOM = np.random.default_rng(11)
OBSERVATIONS = [RANDOM.lognormal(0, 1, size).tolist() for size in (40, 60, 80)]
"""What was observed in each of three minutes."""


def explicit_point(minute, bounds, observations, *, started, extremes=True, host=""):
    point = HistogramDataPoint(
        time_unix_nano=round(START + minute * MINUTE),
        start_time_unix_nano=0 if started is None else round(START + started * MINUTE),
        count=len(observations),
        sum=sum(observations),
        bucket_counts=count_by_bucket(bounds, observations),
        explicit_bounds=bounds,
        attributes=key_values({"host": host} if host else {}),
    )
    if extremes and observations:
        point.min, point.max = min(observations), max(observations)
    return point


def explicit_metric(*points, temporality):
    return Metric(name="h", unit="s", histogram=Histogram(data_points=points, aggregation_temporality=temporality))


def exponential_point(minute, scale, observations, *, started):
    indexes = [index_of(value, scale) for value in observations]
    offset = min(indexes, default=0)
    counts = np.bincount(np.array(indexes, np.int64) - offset).tolist() if indexes else []
    return ExponentialHistogramDataPoint(
        time_unix_nano=round(START + minute * MINUTE),
        start_time_unix_nano=round(START + started * MINUTE),
        count=len(observations),
        sum=sum(observations),
        scale=scale,
        positive=ExponentialHistogramDataPoint.Buckets(offset=offset, bucket_counts=counts),
    )


def exponential_metric(*points, temporality):
    data = ExponentialHistogram(data_points=points, aggregation_temporality=temporality)
    return Metric(name="h", unit="s", exponential_histogram=data)


def query_steps(service, tenant, aggregation, **parameters):
    answer = service.get(
        "/api/v1/metrics/query_range",
        {**RANGE, "metric": "h", "step": "1m", "aggregation": aggregation, **parameters},
        tenant=tenant,
    )
    return values(answer).get((), [None] * 3)


BOUNDS = [0.25, 0.5, 1.0, 2.0, 4.0]
ALL_OBSERVATIONS = [value for minute in OBSERVATIONS for value in minute]
DELTA_POINTS = [
    explicit_point(n + 0.5, BOUNDS, observations, started=n - 0.5) for n, observations in enumerate(OBSERVATIONS)
]
CUMULATIVE_POINTS = [
    explicit_point(n + 0.5, BOUNDS, [value for minute in OBSERVATIONS[: n + 1] for value in minute], started=-0.5)
    for n in range(3)
]
CHANGED_BOUNDS = [
    explicit_point(0.5, BOUNDS, OBSERVATIONS[0], started=-0.5),
    explicit_point(1.5, [0.1, 0.5, 2.0, 3.0], OBSERVATIONS[0] + OBSERVATIONS[1], started=-0.5),
    explicit_point(2.5, [0.1, 0.5, 2.0, 3.0], ALL_OBSERVATIONS, started=-0.5),
]
AFTER_RESET = [
    explicit_point(0.5, BOUNDS, OBSERVATIONS[0], started=-0.5),
    explicit_point(1.5, BOUNDS, OBSERVATIONS[1], started=0.7),
    explicit_point(2.5, BOUNDS, OBSERVATIONS[1] + OBSERVATIONS[2], started=0.7),
]
RESET_WITHOUT_START = [
    explicit_point(-0.5, BOUNDS, [], started=None),
    explicit_point(0.5, BOUNDS, OBSERVATIONS[0], started=None),
    explicit_point(1.5, BOUNDS, OBSERVATIONS[0] + OBSERVATIONS[1], started=None),
    explicit_point(2.5, BOUNDS, OBSERVATIONS[2], started=None),
]
EXPLICIT = {
    "delta": explicit_metric(*DELTA_POINTS, temporality=DELTA),
    "cumulative": explicit_metric(*CUMULATIVE_POINTS, temporality=CUMULATIVE),
    "cumulative, sent twice": explicit_metric(*CUMULATIVE_POINTS, *CUMULATIVE_POINTS, temporality=CUMULATIVE),
    "cumulative, bounds change after first point": explicit_metric(*CHANGED_BOUNDS, temporality=CUMULATIVE),
    "cumulative, reset with start time": explicit_metric(*AFTER_RESET, temporality=CUMULATIVE),
    "cumulative, reset without start time": explicit_metric(*RESET_WITHOUT_START, temporality=CUMULATIVE),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", EXPLICIT)
def test_steps_have_count_and_sum_of_observations(service, tenant, kind):
    feed(service, tenant, {"web": [EXPLICIT[kind]]})
    sizes = [len(minute) for minute in OBSERVATIONS]
    sums = [sum(minute) for minute in OBSERVATIONS]

    assert query_steps(service, tenant, "count") == query_steps(service, tenant, "increase") == sizes
    # Half of the first point's minute is before the range.
    assert sum(query_steps(service, tenant, "rate")) * 60 == pytest.approx(sum(sizes) - sizes[0] / 2)
    assert query_steps(service, tenant, "sum") == pytest.approx(sums)
    assert query_steps(service, tenant, "avg") == pytest.approx([sums[n] / sizes[n] for n in range(3)])


@pytest.mark.slow
@pytest.mark.parametrize("kind", EXPLICIT)
def test_exact_percentile_is_between_bounds(service, tenant, kind):
    feed(service, tenant, {"web": [EXPLICIT[kind]]})
    for percentile in (10, 50, 95, 99):
        parameters = {**RANGE, "metric": "h", "step": "1m", "aggregation": f"p{percentile}"}
        (series,) = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)["series"]
        for point, observations in zip(series["points"], OBSERVATIONS, strict=True):
            exact = sorted(observations)[math.ceil(percentile / 100 * len(observations)) - 1]
            low = -math.inf if point["low"] is None else point["low"]
            assert low <= exact <= (math.inf if point["high"] is None else point["high"]), percentile


@pytest.mark.slow
def test_percentiles_of_different_bounds_use_all_bounds(service, tenant):
    """Host b has an estimated 2/3 of an observation up to 1. The two of host a above its last bound count as 2."""
    first = explicit_point(0.5, [1.0, 2.0], [0.5] * 4 + [1.5] * 4 + [6.0] * 2, started=0, host="a")
    second = explicit_point(0.6, [2.0, 4.0], [1.0] * 2 + [3.0] * 8, started=0, host="b")
    feed(service, tenant, {"web": [explicit_metric(first, second, temporality=DELTA)]})
    expected = {"p25": 1 + (5 - 4 - 2 / 3) / (4 + 4 / 3), "p50": 2, "p75": 2.75, "p100": 6, "min": 0.5, "max": 6}
    result = {name: query_steps(service, tenant, name)[0] for name in expected}
    assert result == pytest.approx(expected)


@pytest.mark.slow
def test_extremes_of_delta_histogram_are_exact(service, tenant):
    feed(service, tenant, {"web": [EXPLICIT["delta"]]})
    assert query_steps(service, tenant, "min") == [min(minute) for minute in OBSERVATIONS]
    assert query_steps(service, tenant, "max") == [max(minute) for minute in OBSERVATIONS]


def test_extremes_of_cumulative_histogram_are_estimated(service, tenant):
    """Its minimum and maximum are of all time, and exact only for the first step."""
    feed(service, tenant, {"web": [EXPLICIT["cumulative"]]})
    first, *later = query_steps(service, tenant, "max")
    assert first == max(OBSERVATIONS[0])
    for maximum, observations in zip(later, OBSERVATIONS[1:], strict=True):
        assert maximum in (4.0, next(bound for bound in [*BOUNDS, math.inf] if bound >= max(observations)))


EXPONENTIAL = {
    "delta": exponential_metric(
        *(
            exponential_point(n + 0.5, 4 - n, observations, started=n - 0.5)
            for n, observations in enumerate(OBSERVATIONS)
        ),
        temporality=DELTA,
    ),
    "cumulative, losing resolution": exponential_metric(
        *(
            exponential_point(
                n + 0.5, 4 - n, [value for minute in OBSERVATIONS[: n + 1] for value in minute], started=-0.5
            )
            for n in range(3)
        ),
        temporality=CUMULATIVE,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", EXPONENTIAL)
def test_error_of_exponential_percentiles_depends_on_scale(service, tenant, kind):
    """At scale 2 the bounds grow by 2^(1/4)."""
    feed(service, tenant, {"web": [EXPONENTIAL[kind]]})
    assert query_steps(service, tenant, "count") == [len(minute) for minute in OBSERVATIONS]
    for percentile in (1, 50, 95):
        whole = query_steps(service, tenant, f"p{percentile}", step="3m")[0]
        each = query_steps(service, tenant, f"p{percentile}")
        for estimate, observations in zip([*each, whole], [*OBSERVATIONS, ALL_OBSERVATIONS], strict=True):
            exact = sorted(observations)[math.ceil(percentile / 100 * len(observations)) - 1]
            assert exact / 2**0.25 <= estimate <= exact * 2**0.25, percentile


@pytest.mark.slow
def test_points_without_buckets_still_count(service, tenant):
    at = START + 30 * 10**9
    plain = HistogramDataPoint(time_unix_nano=at, count=3, sum=6.0, min=1.0, max=3.0)
    nothing = HistogramDataPoint(time_unix_nano=at + 2_000_000, flags=NOT_RECORDED)
    feed(service, tenant, {"web": [explicit_metric(plain, nothing, temporality=DELTA)]})
    assert query_steps(service, tenant, "count") == [3, None, None]
    assert query_steps(service, tenant, "p50") == [None] * 3
    assert query_steps(service, tenant, "avg") == [2, None, None]
    assert query_steps(service, tenant, "max") == [3, None, None]


@pytest.mark.slow
def test_percentile_of_different_bounds_is_within_buckets_with_observations(service, tenant):
    layouts = {"a": [0.05, 0.1, 0.5, 10], "b": [0.04, 0.08, 0.16, 10]}
    points = [
        explicit_point(0.5, bounds, [0.07] * 100, started=0, extremes=False, host=host)
        for host, bounds in layouts.items()
    ]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=DELTA)]})
    (group,) = service.get("/api/v1/metrics/query", {**RANGE, "metric": "h"}, tenant=tenant)["groups"]
    assert (group["low"], group["value"], group["high"]) == pytest.approx((0.05, 0.095, 0.1))


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [[], [math.inf]])
def test_default_is_mean_without_bounds(service, tenant, bounds):
    timer = explicit_point(0.5, bounds, [10.0] * 999 + [5000.0], started=0)
    feed(service, tenant, {"web": [explicit_metric(timer, temporality=DELTA)]})
    parameters = {**RANGE, "metric": "h"}
    for path in ("query_range", "trend", "query"):
        answer = service.get(f"/api/v1/metrics/{path}", parameters, tenant=tenant)
        assert (answer["metric"]["aggregation"], answer["meta"].get("warnings") or []) == ("avg", [])
    assert numbers(answer) == {(): pytest.approx(14.99)}
    assert service.get("/api/v1/metrics/promql", {"metric": "h"}, tenant=tenant)["metric"]["aggregation"] == "avg"

    answer = service.get("/api/v1/metrics/query", {**parameters, "aggregation": "p95"}, tenant=tenant)
    assert numbers(answer) == {(): None}
    assert "without bucket bounds" in answer["meta"]["warnings"][0]


@pytest.mark.slow
def test_percentile_warns_of_observations_without_bounds(service, tenant):
    layouts = {"a": [], "b": [1.0, 2.0]}
    points = [
        explicit_point(0.5, bounds, [1.5] * 10, started=0, extremes=False, host=host)
        for host, bounds in layouts.items()
    ]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=DELTA)]})
    answer = service.get("/api/v1/metrics/query", {**RANGE, "metric": "h"}, tenant=tenant)
    assert (answer["groups"][0]["value"], answer["groups"][0]["high"]) == (pytest.approx(1.95), None)
    assert "without bucket bounds" in answer["meta"]["warnings"][0]


@pytest.mark.slow
def test_histogram_without_sum_has_no_mean(service, tenant):
    point = HistogramDataPoint(time_unix_nano=START + MINUTE // 2, count=2, bucket_counts=[2, 0], explicit_bounds=[1.0])
    feed(service, tenant, {"web": [explicit_metric(point, temporality=DELTA)]})
    assert query_steps(service, tenant, "count") == [2, None, None]
    assert query_steps(service, tenant, "avg") == query_steps(service, tenant, "sum") == [None] * 3


@pytest.mark.slow
def test_step_without_observations_has_count_zero_and_no_percentile(service, tenant):
    points = [explicit_point(0.5, [1.0], [0.5], started=-0.5), explicit_point(1.5, [1.0], [0.5], started=-0.5)]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=CUMULATIVE)]})
    assert query_steps(service, tenant, "count") == [1, 0, None]
    assert query_steps(service, tenant, "p50") == [0.5, None, None]
    assert query_steps(service, tenant, "avg") == [0.5, None, None]


@pytest.mark.slow
def test_summary_has_count_and_sum_but_no_percentiles(service, tenant):
    points = [
        SummaryDataPoint(
            time_unix_nano=START + n * MINUTE, start_time_unix_nano=START - MINUTE, count=2 * n, sum=3.0 * n
        )
        for n in (0, 1, 2)
    ]
    feed(service, tenant, {"web": [summary("h", *points)]})
    assert query_steps(service, tenant, "count") == [2, 2, None]
    assert query_steps(service, tenant, "avg") == [1.5, 1.5, None]
    response = service.response("/api/v1/metrics/query", {"metric": "h", "aggregation": "p95"}, tenant=tenant)
    assert (response.status_code, response.json()["allowed"]) == (400, ["sum", "avg", "count", "increase", "rate"])


@pytest.mark.slow
def test_limit_keeps_groups_with_most_observations(service, tenant):
    points = [
        explicit_point(0.5, BOUNDS, OBSERVATIONS[0][:size], started=0, host=host)
        for host, size in (("a", 2), ("b", 9), ("c", 5))
    ]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=DELTA)]})
    for aggregation in ("count", "p95"):
        parameters = {**RANGE, "metric": "h", "aggregation": aggregation, "group_by": "host", "limit": 2}
        answer = service.get("/api/v1/metrics/query", parameters, tenant=tenant)
        assert list(numbers(answer)) == [("b",), ("c",)]
        assert answer["meta"]["truncated"] is True


@pytest.mark.slow
def test_groups_without_new_observations_have_no_percentiles(service, tenant):
    """Their cumulative points continue with the same counts."""
    points = [
        explicit_point(minute, [1.0], [0.5] * count, started=-1, host=host)
        for host, counts in (("busy", (1, 2)), ("idle", (1, 1)))
        for minute, count in zip((-0.5, 0.5), counts, strict=True)
    ]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=CUMULATIVE)]})

    def groups(aggregation):
        parameters = {**RANGE, "metric": "h", "aggregation": aggregation, "group_by": "host"}
        return list(numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant)))

    assert groups("count") == [("busy",), ("idle",)]
    assert groups("avg") == groups("p95") == groups("min") == groups("max") == [("busy",)]


@pytest.mark.slow
def test_percentiles_of_too_many_steps_are_rejected(service, tenant):
    """The steps that the moving average needs count too: 50 groups of 10,979 steps."""
    points = [explicit_point(0.5, [1.0], [0.5], started=0, host=str(host)) for host in range(50)]
    feed(service, tenant, {"web": [explicit_metric(*points, temporality=DELTA)]})
    parameters = {
        **RANGE,
        "metric": "h",
        "aggregation": "p95",
        "group_by": "host",
        "step": "1s",
        "moving_average": "3h",
    }

    response = service.response("/api/v1/metrics/query_range", parameters, tenant=tenant)

    assert (response.status_code, response.json()["type"]) == (422, "query-too-large")
    fewer = service.get("/api/v1/metrics/query_range", {**parameters, "limit": 10}, tenant=tenant)
    assert len(fewer["series"]) == 10
