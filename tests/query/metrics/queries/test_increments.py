"""Increases and rates, by examples of OpenTelemetry's data model for resets and gaps."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.query.metrics.ingest import MINUTE, START, feed, numbers, values
from tests.query.service import fresh_tenant
from tests.support.clock import current_time
from tests.support.effort import examples
from tests.support.metrics import DELTA, counter, histogram, number
from tests.support.spans import SECOND, key_values

pytestmark = pytest.mark.slow

RANGE = {"from": START, "to": START + 6 * MINUTE, "metric": "c"}


def point(minute, value, started=None):
    """Return a point `minute` minutes after START.

    started: start time, also in minutes after START; None for a point without start time.
    """
    since = 0 if started is None else round(START + started * MINUTE)
    return number(value, at=round(START + minute * MINUTE), started=since)


def query_increases(service, tenant, points, **kind):
    """Return the increase in each of six minutes."""
    feed(service, tenant, {"web": [counter("c", *points, **kind)]})
    parameters = {**RANGE, "aggregation": "increase", "step": "1m"}
    result = values(service.get("/api/v1/metrics/query_range", parameters, tenant=tenant))
    return result.get((), [None] * 6)


CUMULATIVE_CASES = {
    "first point counts in full if it started within lookback": (
        [point(0.5, 3, started=-1), point(1.5, 5, started=-1)],
        [3, 2, None, None, None, None],
    ),
    "first point does not count if it started long before": (
        [point(0.5, 300, started=-60), point(1.5, 305, started=-60)],
        [None, 5, None, None, None, None],
    ),
    "first point does not count without start time": (
        [point(0.5, 300), point(1.5, 305)],
        [None, 5, None, None, None, None],
    ),
    "previous point can be before the range": (
        [point(-1, 10, started=-60), point(0.5, 12, started=-60)],
        [2, None, None, None, None, None],
    ),
    "previous point before lookback is ignored": (
        [point(-6, 10, started=-60), point(0.5, 12, started=-60)],
        [None, None, None, None, None, None],
    ),
    "new start is a reset even if the value rises": (
        [point(0.5, 3, started=-1), point(1.5, 8, started=1)],
        [3, 8, None, None, None, None],
    ),
    "new start can equal the time of the previous point": (
        [point(0.5, 3, started=-1), point(1.5, 8, started=0.5)],
        [3, 8, None, None, None, None],
    ),
    "lower value is a reset without start times": (
        [point(0.5, 100), point(1.5, 104), point(2.5, 3), point(3.5, 5)],
        [None, 4, 3, 2, None, None],
    ),
    "start equal to time means unknown start": (
        [point(0.5, 100, started=0.5), point(1.5, 104, started=0.5)],
        [None, 4, None, None, None, None],
    ),
    "unknown start after restart of a scraper is no reset": (
        [point(0.5, 100, started=-9), point(1.5, 104, started=1.5), point(2.5, 109, started=1.5)],
        [None, 4, 5, None, None, None],
    ),
    "lower value with unknown start is a reset": (
        [point(0.5, 100, started=0.5), point(3.5, 90, started=3.5), point(4.5, 97, started=3.5)],
        [None, None, None, 90, 7, None],
    ),
    "increase over a gap counts at its end": (
        [point(0.5, 1, started=-1), point(4.5, 9, started=-1)],
        [1, None, None, None, 8, None],
    ),
    "equal value is zero and missing point is null": (
        [point(0.5, 1, started=-1), point(1.5, 1, started=-1)],
        [1, 0, None, None, None, None],
    ),
    "point without recorded value is skipped": (
        [point(0.5, 1, started=-1), point(1.5, None, started=-1), point(2.5, 4, started=-1)],
        [1, None, 3, None, None, None],
    ),
    "point at the end of a minute belongs to it": (
        [point(0, 1, started=-1), point(1, 3, started=-1), point(6, 10, started=-1)],
        [2, None, None, None, None, 7],
    ),
    "duplicate point counts once": (
        [point(0.5, 3, started=-1), point(1.5, 5, started=-1), point(1.5, 5, started=-1)],
        [3, 2, None, None, None, None],
    ),
    "earlier start is no reset": (
        [point(0.5, 3, started=-1), point(1.5, 5, started=-2)],
        [3, 2, None, None, None, None],
    ),
}


@pytest.mark.parametrize("case", CUMULATIVE_CASES)
def test_increase_of_cumulative_sum(service, tenant, case):
    points, expected = CUMULATIVE_CASES[case]
    assert query_increases(service, tenant, points) == expected


def test_increase_of_delta_sum_is_sum_of_points(service, tenant):
    points = [
        point(0.5, 3, started=0),
        point(0.7, 4, started=0.5),
        point(1.5, 0, started=0.7),
        point(1.5, 0),
        point(3, 2.5),
    ]
    assert query_increases(service, tenant, points, temporality=DELTA) == [7, 0, 2.5, None, None, None]


@pytest.mark.parametrize("pair", [(5, 7), (7, 5)])
def test_greatest_of_points_with_same_time_counts(service, tenant, pair):
    points = [point(0.5, 3, started=-1), *(point(1.5, value, started=-1) for value in pair), point(2.5, 10, started=-1)]
    assert query_increases(service, tenant, points) == [3, 4, 3, None, None, None]


def test_non_monotonic_sum_can_fall_without_reset(service, tenant):
    points = [point(0.5, 3, started=-1), point(1.5, -2, started=-1), point(2.5, 4, started=2)]
    assert query_increases(service, tenant, points, monotonic=False) == [3, -5, 4, None, None, None]


half_minutes = st.lists(st.tuples(st.integers(0, 9), st.booleans()), min_size=1, max_size=12)


@settings(max_examples=examples(20))
@given(events=half_minutes, with_start=st.booleans())
def test_delta_and_cumulative_sums_have_same_increase(service, events, with_start):
    """events: the increase in each half minute, and whether the process was restarted before it."""
    tenant = fresh_tenant()
    deltas, totals, total, start = [], [point(-0.25, 0, started=-0.5)], 0, -0.5
    for index, (increment, is_reset) in enumerate(events):
        minute = index / 2 + 0.25
        if is_reset and (with_start or increment < total):
            total, start = 0, minute - 0.1
        total += increment
        deltas.append(point(minute, increment, started=minute - 0.5))
        totals.append(point(minute, total, started=start if with_start else None))
    if not with_start:
        totals[0] = point(-0.25, 0)
    feed(service, tenant, {"web": [counter("c", *deltas, temporality=DELTA)], "cart": [counter("c", *totals)]})
    parameters = {**RANGE, "aggregation": "increase", "group_by": "service"}
    over_time = values(service.get("/api/v1/metrics/query_range", {**parameters, "step": "1m"}, tenant=tenant))
    whole = numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant))

    total_increase = sum(increment for increment, _ in events)
    assert over_time["web",] == over_time["cart",]
    assert whole == {("web",): total_increase, ("cart",): total_increase}
    assert sum(value or 0 for value in over_time["web",]) == total_increase


def test_rate_uses_elapsed_part_of_window(service, tenant):
    now = current_time()
    feed(service, tenant, {"web": [counter("c", number(60, at=now - 10 * SECOND), temporality=DELTA)]})
    parameters = {"metric": "c", "from": now - 60 * SECOND, "to": now + 3600 * SECOND}
    (rate,) = numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant)).values()
    assert 60 / 120 < rate <= 1.001
    past = {"metric": "c", "from": now - 60 * SECOND, "to": now - 5 * SECOND}
    assert numbers(service.get("/api/v1/metrics/query", past, tenant=tenant)) == {(): pytest.approx(60 / 55, rel=1e-4)}


def test_aggregations_of_groups(service, tenant):
    points = [
        number(total * factor, {"host": host, "path": path}, at=START + minute * MINUTE, started=START - MINUTE)
        for minute, total in ((1, 10), (2, 30))
        for host, path, factor in (("a", "/", 1), ("a", "/x", 2), ("b", "/", 4))
    ]
    feed(service, tenant, {"web": [counter("c", *points)]})

    def query(**parameters):
        return numbers(service.get("/api/v1/metrics/query", {**RANGE, **parameters}, tenant=tenant))

    assert query(aggregation="increase") == query(aggregation="sum") == {(): 210}
    assert query(aggregation="rate") == {(): pytest.approx(175 / 360)}  # half of the first 70 was before the range
    assert query(aggregation="increase", group_by="host") == {("b",): 120, ("a",): 90}
    assert list(query(aggregation="increase", group_by="host")) == [("b",), ("a",)]
    assert query(aggregation="avg") == {(): 70}
    assert query(aggregation="max", group_by="path") == {("/",): 120, ("/x",): 60}
    assert query(aggregation="count", group_by="path") == {("/",): 2, ("/x",): 1}
    assert query(aggregation="p50") == {(): 60}
    assert query(aggregation="max", over_time="rate") == {(): pytest.approx(100 / 360)}
    assert query(aggregation="max", over_time="max") == {(): 120}
    assert query(aggregation="last", group_by="host", q='path = "/"') == {("b",): 120, ("a",): 30}


def test_batches_of_series_add_up(service, tenant):
    """Over weeks, one query reads only a few series."""
    points = [
        number(total * (host + 1), {"host": str(host)}, at=START + minute * MINUTE, started=START)
        for minute, total in ((1, 1), (2, 3))
        for host in range(40)
    ]
    observations = [
        HistogramDataPoint(
            time_unix_nano=START + MINUTE,
            start_time_unix_nano=START,
            count=host + 1,
            bucket_counts=[host + 1, 0],
            explicit_bounds=[1.0],
            attributes=key_values({"host": str(host)}),
        )
        for host in range(40)
    ]
    feed(service, tenant, {"web": [counter("c", *points), histogram("h", *observations)]})
    long = {"from": START - 28 * 24 * 60 * MINUTE, "to": START + 60 * MINUTE}

    def query(metric, **parameters):
        return numbers(service.get("/api/v1/metrics/query", {**long, "metric": metric, **parameters}, tenant=tenant))

    assert query("c", aggregation="increase") == {(): 3 * 820}
    assert query("h", aggregation="count") == {(): 820}
    assert query("h", aggregation="p50") == {(): 0.5}
    by_host = query("c", aggregation="increase", group_by="host")
    assert by_host == {(str(host),): 3 * (host + 1) for host in range(40)}


@pytest.mark.parametrize("aggregation", ["increase", "max", "p50", "last"])
def test_attribute_can_have_the_name_that_promql_reserves(service, tenant, aggregation):
    points = [
        number(value, {"__name__": name}, at=START + 2 * MINUTE, started=START) for name, value in (("a", 1), ("b", 5))
    ]
    feed(service, tenant, {"web": [counter("c", *points)]})
    parameters = {**RANGE, "aggregation": aggregation, "group_by": "__name__"}
    assert numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant)) == {("a",): 1, ("b",): 5}
