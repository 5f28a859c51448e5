"""Processes with equal resources write one series. Every API gives their true total."""

import random
from dataclasses import dataclass
from itertools import accumulate, pairwise
from unittest.mock import AsyncMock, patch

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)
from prometheus_client import CollectorRegistry
from spanhouse_collector.metric_rollup import writers
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_query import QueryConfig, create_app
from spanhouse_storage import Retention, StoreError
from spanhouse_storage.tables import TTLS
from starlette.testclient import TestClient

from tests.query.metrics.ingest import feed, numbers
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, roll_up, roll_up_again
from tests.query.service import Service
from tests.support.effort import examples
from tests.support.metrics import CUMULATIVE, DELTA, counter, exponential_histogram, gauge, histogram, number, summary
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

FIRST, END = BEGIN + 2 * HOUR, BEGIN + DAY
RANGE = {"from": BEGIN * SECOND, "to": END * SECOND}


@dataclass
class Export:
    """What a process reports: observations of 0.5 and of 3. Times are unix milliseconds."""

    start: int
    at: int
    small: int
    large: int


def create_exports(rng, *, is_delta):
    """Return the exports of one to five writers that restart now and then, and the true numbers of observations."""
    exports, small_total, large_total = [], 0, 0
    for writer in range(rng.randint(1, 5)):
        interval, start = rng.choice([15, 30, 60, 60, 170]) * 1000, FIRST * 1000 + rng.randrange(600_000)
        for _ in range(rng.randint(1, 3)):
            offset = rng.choice([-start % interval, rng.randrange(interval)])  # Micrometer aligns its exports
            times = [start + 1000 + offset - 1000 * (offset > 0) + n * interval for n in range(rng.randint(2, 60))]
            # Deltas with equal times and values could be those of a retry.
            small, large = [writer + 5 * rng.randrange(4) for _ in times], [rng.randrange(3) * 5 for _ in times]
            small_total, large_total = small_total + sum(small), large_total + sum(large)
            if is_delta:
                exports += map(Export, [start, *times], times, small, large)
            else:
                exports += map(Export, [start] * len(times), times, accumulate(small), accumulate(large))
            start = times[-1] + rng.randrange(1, 300_000)
    return exports + rng.sample(exports, len(exports) // 10), small_total, large_total


def create_metrics(export, temporality):
    small, large, start, at = export.small, export.large, export.start * 10**6, export.at * 10**6
    totals = {"start_time_unix_nano": start, "time_unix_nano": at, "count": small + large, "sum": small / 2 + 3 * large}
    explicit = histogram("wait", HistogramDataPoint(**totals, explicit_bounds=[1, 5], bucket_counts=[small, large, 0]))
    explicit.histogram.aggregation_temporality = temporality
    # As an SDK does, a writer lowers the scale when its values spread.
    scale, buckets = (
        (0, {"offset": -2, "bucket_counts": [small, 0, 0, large]})
        if large
        else (1, {"offset": -3, "bucket_counts": [small]})
    )
    exponential = exponential_histogram("size", ExponentialHistogramDataPoint(**totals, scale=scale, positive=buckets))
    exponential.exponential_histogram.aggregation_temporality = temporality
    orders = counter("orders", number(small + large, at=at, started=start), temporality=temporality)
    return [orders, explicit, exponential, *([summary("pause", SummaryDataPoint(**totals))] * (temporality != DELTA))]


def query(service, tenant, metric, aggregation, **more):
    parameters = {"metric": metric, "aggregation": aggregation, **RANGE, **more}
    return numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant))[()]


def promql(service, tenant, expression, at=END):
    answer = service.get("/prometheus/api/v1/query", {"query": expression, "time": at}, tenant=tenant)
    (result,) = answer["data"]["result"]
    return float(result["value"][1])


def assert_totals(service, tenant, small, large):
    total = small + large
    assert query(service, tenant, "orders", "increase") == total
    for name in ("wait", "size"):
        assert query(service, tenant, name, "count") == total
        assert query(service, tenant, name, "sum") == small / 2 + 3 * large
        below, above = (query(service, tenant, name, f"p{100 * small / total + sign / 2:.1f}") for sign in (-1, 1))
        assert below <= 1 < above, name
    # PromQL leaves out the first point, and extrapolates.
    for expression in ("orders_total", "wait_seconds_count", 'wait_seconds_bucket{le="5"}'):
        assert promql(service, tenant, f"increase({expression}[1d])") == pytest.approx(total, rel=0.1), expression
    assert promql(service, tenant, "histogram_count(increase(size_seconds[1d]))") == pytest.approx(total, rel=0.1)


def without_points(service, tenant, period):
    """Return a client of the store after the finer data has expired. period: the first one that remains."""
    expired = ("points", "minutes", "hours")[: ("minutes", "hours", "days").index(period) + 1]
    for table, ttl in TTLS.items():
        if table.startswith("metric_") and ttl.period in expired and table != "metric_arrivals":
            service.store.command(f"ALTER TABLE {table} DELETE WHERE tenant = '{tenant}' SETTINGS mutations_sync = 1")
    points, minutes, hours = (DAY if name in expired else 20 * DAY for name in ("points", "minutes", "hours"))
    config = QueryConfig(retention=Retention(spans=DAY, shorter_points=points, minutes=minutes, hours=hours))
    return TestClient(
        create_app(service.store, settings=config, registry=CollectorRegistry(), clock=lambda: (END + 5 * DAY) * SECOND)
    )


@pytest.mark.parametrize("temporality", [CUMULATIVE, DELTA], ids=["cumulative", "delta"])
@pytest.mark.parametrize("seed", range(examples(12)))
def test_totals_are_true_in_points_and_in_each_rollup(service, tenant, seed, temporality):
    rng = random.Random(seed)
    exports, small, large = create_exports(rng, is_delta=temporality == DELTA)
    rng.shuffle(exports)
    for part in (exports[::2], exports[1::2]):
        metrics = [metric for export in part for metric in create_metrics(export, temporality)]
        feed(service, tenant, {"shop": metrics}, received_at=END * SECOND)

    assert_totals(service, tenant, small, large)
    if temporality == CUMULATIVE:
        assert query(service, tenant, "pause", "count") == small + large
    roll_up(service, tenant)
    assert_totals(service, tenant, small, large)
    assert query(service, tenant, "orders", "increase", to=(FIRST + 10 * HOUR + 7) * SECOND) == small + large
    for period in ("minutes", "hours", "days"):
        with without_points(service, tenant, period) as client:
            assert_totals(Service(service.store, client, service.folder), tenant, small, large)


def replicas(name, minutes, create=counter, **options):
    """Return a metric of two old processes, each of which counts 10 a minute."""
    points = (
        number(total + 10 * minute, at=(FIRST + 60 * minute + offset) * SECOND, started=(FIRST - age) * SECOND)
        for minute in minutes
        for age, total, offset in ((DAY, 100_000, 1), (HOUR, 5_000, 21))
    )
    return create(name, *points, **options)


def test_values_from_before_the_first_export_do_not_count(service, tenant):
    metrics = [
        replicas("orders", range(11)),
        replicas("open", range(11), monotonic=False),
        replicas("heap", range(11), gauge),
    ]
    feed(service, tenant, {"shop": metrics}, received_at=(FIRST + 660) * SECOND)
    end = FIRST + 660
    window = {"from": (end - 1800) * SECOND, "to": end * SECOND}

    assert query(service, tenant, "orders", "increase", **window) == 200
    assert promql(service, tenant, "increase(orders_total[30m])", end) == 200
    assert promql(service, tenant, "orders_total", end) == query(service, tenant, "open", "sum", **window) == 105_200
    (warning,) = service.get("/api/v1/metrics/query", {"metric": "heap", **window}, tenant=tenant)["meta"]["warnings"]
    assert "service.instance.id" in warning
    assert (
        service.get("/api/v1/metrics/query", {"metric": "orders", **window}, tenant=tenant)["meta"]["warnings"] is None
    )
    (finding,) = service.get("/api/v1/instrumentation", window, tenant=tenant)["findings"]
    assert (finding["type"], finding["service"]) == ("missing_instance_id", "shop")


@pytest.mark.parametrize(
    ("offsets", "jitter", "is_shared"), [([1, 400], 5, True), ([1, 2000, 7000], 30, True), ([1], 3000, False)]
)
def test_rhythm_shows_several_writers_of_a_gauge(service, tenant, offsets, jitter, is_shared):
    rng = random.Random(1)
    times = [FIRST * 1000 + 10_000 * n + offset + rng.randrange(jitter) for n in range(15) for offset in offsets]
    heap = gauge("heap", *(number(10, at=at * 10**6) for at in times))
    feed(service, tenant, {"shop": [heap]}, received_at=(FIRST + 160) * SECOND)
    window = {"from": FIRST * SECOND, "to": (FIRST + 160) * SECOND}

    warnings = service.get("/api/v1/metrics/query", {"metric": "heap", **window}, tenant=tenant)["meta"]["warnings"]

    assert ["service.instance.id" in warning for warning in warnings or []] == [True] * is_shared


def test_writers_with_one_start_time_have_a_finding(service, tenant):
    times = [(FIRST + 60 * n + offset) * SECOND for n in range(1, 9) for offset in (0, 7)]
    points = [number(n * (1 + n % 2), at=at, started=FIRST * SECOND) for n, at in enumerate(times)]
    feed(service, tenant, {"shop": [counter("orders", *points)]}, received_at=(FIRST + 500) * SECOND)

    window = {"from": FIRST * SECOND, "to": (FIRST + 500) * SECOND}
    (finding,) = service.get("/api/v1/instrumentation", window, tenant=tenant)["findings"]

    assert finding["type"] == "missing_instance_id"


def test_writers_that_start_together_and_count_alike_add_up(service, tenant):
    starts = [FIRST * SECOND + lag * 10**6 for lag in (3, 5, 40)]
    points = [number(20 * n, at=start + 60 * n * SECOND, started=start) for start in starts for n in range(1, 5)]
    feed(service, tenant, {"shop": [counter("orders", *points)]}, received_at=END * SECOND)

    assert query(service, tenant, "orders", "increase") == 3 * 80


@pytest.mark.parametrize("temporality", [CUMULATIVE, DELTA], ids=["cumulative", "delta"])
@pytest.mark.parametrize(("length", "step", "error"), [(1200, "25s", 1e-6), (DAY, "30m", 0.03)])
def test_steady_writers_have_a_steady_rate(service, tenant, temporality, length, step, error):
    now, points = END + HOUR + 1867, []
    for rate, interval, offset, delay in ((1, 60, 0, 0), (2, 60, 0, 0), (4, 45, 2, 25)):
        times = range(END - 2 * HOUR + offset, now - delay, interval)
        for previous, at in pairwise(times):
            start = previous if temporality == DELTA else times[0] - 10 * rate
            points.append(number(rate * (at - start), at=at * SECOND, started=start * SECOND))
    feed(service, tenant, {"shop": [counter("orders", *points, temporality=temporality)]}, received_at=now * SECOND)
    earlier = (END + HOUR + 600) * SECOND
    with patch.object(MetricRollup, "_now", AsyncMock(return_value=earlier // 10**6)):
        roll_up(service, tenant)

    with TestClient(create_app(service.store, registry=CollectorRegistry(), clock=lambda: now * SECOND)) as client:
        parameters = {"metric": "orders", "from": (now - length) * SECOND, "to": now * SECOND, "step": step}
        answer = Service(service.store, client, service.folder).get(
            "/api/v1/metrics/query_range", parameters, tenant=tenant
        )

    assert [point["value"] for point in answer["series"][0]["points"][-6:]] == pytest.approx([7] * 6, rel=error)


def test_mark_of_a_shared_series_stays_as_long_as_its_last_rollup(service, tenant):
    feed(service, tenant, {"shop": [replicas("orders", range(11))]}, received_at=END * SECOND)
    roll_up(service, tenant)

    marks = f"SELECT since, toUnixTimestamp(rolled) AS until FROM metric_writers FINAL WHERE tenant = '{tenant}'"
    assert service.store.rows(marks) == [{"since": FIRST * 1000, "until": END}]


def test_late_writer_makes_later_hours_roll_up_again(service, tenant):
    orders = replicas("orders", range(180))
    first, second = (counter("orders", *orders.sum.data_points[offset::2]) for offset in (0, 1))
    feed(service, tenant, {"shop": [first]}, received_at=END * SECOND)
    roll_up(service, tenant)
    feed(service, tenant, {"shop": [counter("orders", *second.sum.data_points[:11])]}, received_at=END * SECOND)
    roll_up_again(service, tenant, steps=2)

    assert query(service, tenant, "orders", "increase") == 1790 + 100


def test_late_writer_replaces_the_rollup_of_a_first_point(service, tenant):
    points = replicas("orders", range(30)).sum.data_points
    # The first writer begins with the only point of the minutes 10 to 14.
    first, second = points[28::2], [*points[1:18:2], *points[33::2]]
    feed(service, tenant, {"shop": [counter("orders", *first)]}, received_at=END * SECOND)
    roll_up(service, tenant)
    feed(service, tenant, {"shop": [counter("orders", *second)]}, received_at=END * SECOND)
    roll_up_again(service, tenant, steps=2)

    assert query(service, tenant, "orders", "increase") == 150 + 290


@pytest.mark.parametrize(
    "start_of",
    [
        lambda at: 0,
        lambda at: at,
        lambda at: at - 90_000,
        lambda at: BEGIN * 1000 + at % 7 // 4 * 1000,
        lambda at: BEGIN * 1000 + (at > (FIRST + 900) * 1000) * 1000,
        lambda at: BEGIN * 1000 + at % 997,
        lambda at: BEGIN * 1000 + random.Random(at - FIRST * 1000).randrange(20),
    ],
    ids=["missing", "unknown", "sliding", "boot time that flips", "boot time that moves", "jitter", "small jitter"],
)
def test_one_writer_with_unsteady_start_times_is_not_shared(service, tenant, start_of):
    times = [(FIRST + 30 * n) * 1000 for n in range(100)]
    points = [number(500 + n, at=at * 10**6, started=start_of(at) * 10**6) for n, at in enumerate(times)]
    feed(service, tenant, {"shop": [counter("orders", *points)]}, received_at=END * SECOND)
    window = {"from": FIRST * SECOND, "to": (FIRST + HOUR) * SECOND}

    assert query(service, tenant, "orders", "increase", **window) == 99
    roll_up(service, tenant)
    assert service.store.rows(f"SELECT 1 FROM metric_writers WHERE tenant = '{tenant}'") == []


def test_summaries_add_up_long_after_their_writers_have_started(service, tenant):
    points = (
        SummaryDataPoint(
            start_time_unix_nano=(FIRST - age) * SECOND,
            time_unix_nano=(FIRST + 60 * minute + offset) * SECOND,
            count=total + 10 * minute,
        )
        for minute in range(11)
        for age, total, offset in ((DAY, 100_000, 1), (HOUR, 5_000, 21))
    )
    feed(service, tenant, {"shop": [summary("pause", *points)]}, received_at=(FIRST + 660) * SECOND)
    roll_up(service, tenant)

    assert query(service, tenant, "pause", "count") == 200


def test_irate_and_resets_do_not_compare_the_points_of_different_writers(service, tenant):
    feed(service, tenant, {"shop": [replicas("orders", range(11))]}, received_at=(FIRST + 660) * SECOND)

    for end in (FIRST + 610, FIRST + 630):
        assert promql(service, tenant, "irate(orders_total[5m])", end) == pytest.approx(20 / 60)
        assert promql(service, tenant, "resets(orders_total[5m])", end) == 0


def test_thousands_of_short_processes_are_rolled_up(service, tenant):
    starts = [FIRST * SECOND + n * SECOND // 2 for n in range(7000)]
    points = [number(n, at=start + n * SECOND // 10, started=start) for start in starts for n in (1, 2)]
    feed(service, tenant, {"shop": [counter("orders", *points)]}, received_at=END * SECOND)

    assert query(service, tenant, "orders", "increase") == 14_000
    roll_up(service, tenant)
    assert query(service, tenant, "orders", "increase") == 14_000


def test_later_hours_roll_up_again_after_a_failure(service, tenant, monkeypatch):
    orders = replicas("orders", range(180))
    first, second = (counter("orders", *orders.sum.data_points[offset::2]) for offset in (0, 1))
    feed(service, tenant, {"shop": [first]}, received_at=END * SECOND)
    roll_up(service, tenant)
    feed(service, tenant, {"shop": [counter("orders", *second.sum.data_points[:11])]}, received_at=END * SECOND)
    with monkeypatch.context() as patch:
        patch.setattr(writers, "REPEAT_LATER_HOURS", "SELECT throwIf(true)")
        with pytest.raises(StoreError):
            roll_up_again(service, tenant)
    roll_up_again(service, tenant, steps=2)
    last_hour = {"from": (FIRST + 2 * HOUR) * SECOND, "to": END * SECOND}

    assert query(service, tenant, "orders", "increase", **last_hour) == 600
    assert service.store.rows(f"SELECT max(last) AS top FROM metric_numbers_5m FINAL WHERE tenant = '{tenant}'") == [
        {"top": 10}
    ]


@pytest.mark.parametrize("pause", [2 * HOUR, 15 * HOUR])
def test_what_a_writer_counts_during_a_long_pause_is_added(service, tenant, pause):
    first, second, resumed = FIRST * 1000, (FIRST + 20) * 1000, (FIRST + pause) * 1000
    steady = [Export(first, first + 60_000 * n, n, n) for n in range(1, 6)]
    paused = [Export(second, second + 60_000 * n, n, n) for n in range(1, 6)]
    paused += [Export(second, resumed + 60_000 * n, 100 + n, 100 + n) for n in range(1, 6)]
    metrics = [metric for export in steady + paused for metric in create_metrics(export, CUMULATIVE)]
    feed(service, tenant, {"shop": metrics}, received_at=END * SECOND)

    roll_up(service, tenant)

    after_pause = {"from": (FIRST + pause - 7) * SECOND, "to": (FIRST + pause + 607) * SECOND}
    assert query(service, tenant, "orders", "increase", **after_pause) == 200
    with without_points(service, tenant, "hours") as client:
        rollups = Service(service.store, client, service.folder)
        assert query(rollups, tenant, "orders", "increase") == 220
        assert [query(rollups, tenant, name, "count") for name in ("wait", "size")] == [220, 220]
