"""The rollup of metrics equals a computation in Python, in whatever order points arrive."""

from __future__ import annotations

import math
import random
import secrets
import time
from collections import Counter
from dataclasses import dataclass
from itertools import pairwise

import pytest
from anyio import CapacityLimiter, create_task_group, to_thread
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_storage import QueryTimeout, Retention
from spanhouse_storage.engine.interface import METRICS
from spanhouse_storage.pool import QueryPool

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.support.effort import IS_RELEASE
from tests.support.metrics import CUMULATIVE, DELTA, counter, gauge, metrics_request, metrics_segment, number

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HOUR, DAY, SECOND = 3600, 86_400, 10**9
START = int(time.time()) // DAY * DAY - 2 * DAY  # of the day before yesterday, whose hours are all over
DEFAULT_CONFIG = RollupConfig()


@pytest.fixture
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@dataclass(frozen=True, slots=True)
class Point:
    """A point of a metric. Both times are milliseconds after `START`."""

    metric: str
    time: int
    value: float | None
    start_time: int | None = None


@pytest.fixture
def insert(tmp_path):
    def insert_points(store, points):
        requests = [metrics_request({"web": [to_metric(point)]}) for point in points]
        path = tmp_path / f"{secrets.token_hex(8)}.frames"
        path.write_bytes(metrics_segment(requests, tenant="t"))
        store.insert_segment(path, path.stem, METRICS)

    return insert_points


def to_metric(point):
    start_time = 0 if point.start_time is None else START * SECOND + point.start_time * 10**6
    data_point = number(point.value, {"of": "one"}, at=START * SECOND + point.time * 10**6, started=start_time)
    match point.metric:
        case "counter":
            return counter("counter", data_point, temporality=CUMULATIVE)
        case "delta":
            return counter("delta", data_point, temporality=DELTA)
        case "fluctuating":
            return counter("fluctuating", data_point, monotonic=False)
    return gauge("gauge", data_point)


def random_points(random):
    """Return a day of each metric, with gaps, restarts, special values, and times at the ends of windows."""
    points = []
    for metric in ("counter", "delta", "fluctuating", "gauge"):
        time = total = 0.0
        start_time = None
        while time < DAY * 1000:
            previous_time = int(time)
            time += random.choice([1, 1000, 60_000, 300_000 - time % 300_000, 2 * HOUR * 1000 * random.random()])
            total = 0.0 if random.random() < 0.05 else total + random.choice([0, 1, 2.5, 1e6])
            value = total if metric == "counter" else random.choice([0, 1e-320, 1.5, 7, 1e3, math.inf])
            if metric in ("fluctuating", "gauge"):
                value *= random.choice([1, -1])
            start_time = random.choice([start_time] * 9 + [None, previous_time, previous_time + 1, int(time)])
            points.append(Point(metric, int(time), random.choice([value] * 9 + [math.nan, None]), start_time))
    return [point for point in points if point.time <= DAY * 1000]


def compute_windows(points, seconds):
    """Return the expected rows for windows of this length."""
    windows = {}
    unique_points = {(point.metric, point.time): point for point in points}
    for point in sorted(unique_points.values(), key=lambda point: point.time):
        if point.value is not None and not math.isnan(point.value):
            windows.setdefault((point.metric, -(-point.time // (seconds * 1000)) * seconds), []).append(point)
    return [compute_window(metric, end, points) for (metric, end), points in sorted(windows.items())]


def compute_window(metric, end, points):
    values = [point.value for point in points]
    is_counter = metric in ("counter", "delta")
    native_increases = [native_increase(*pair, is_monotonic=is_counter) for pair in pairwise(points)]
    return {
        "metric": metric,
        "until": end,
        "count": len(values),
        "sum": sum(values),
        "min": min(values),
        "max": max(values),
        "first_time": points[0].time,
        "first_start_time": points[0].start_time,
        "first": values[0],
        "last_time": points[-1].time,
        "last_start_time": points[-1].start_time,
        "last": values[-1],
        "increase": sum(promql_increase(*pair) for pair in pairwise(points)),
        "added": sum(native_increases) if native_increases else None,
        "positive": {} if is_counter else Counter(bucket_index(value) for value in values if value >= 0),
        "negative": {} if is_counter else Counter(bucket_index(-value) for value in values if value < 0),
    }


def has_new_start(previous, point):
    """Return whether the start time of a point shows that the counter restarted since the previous one."""
    is_changed = point.start_time not in (None, previous.start_time)
    return is_changed and previous.time <= point.start_time < point.time


def promql_increase(previous, point):
    """Return the increase by the rule of PromQL: every decrease is a restart."""
    is_reset = point.value < previous.value or has_new_start(previous, point)
    return point.value if is_reset else point.value - previous.value


def native_increase(previous, point, *, is_monotonic):
    """Return the increase by the rule of native queries: only monotonic sums restart when they decrease."""
    is_reset = has_new_start(previous, point) or (is_monotonic and point.value < previous.value)
    return point.value if is_reset else point.value - previous.value


def bucket_index(magnitude):
    if magnitude == 0:
        return -32768
    return 32767 if math.isinf(magnitude) else max(math.ceil(math.log2(magnitude) * 32) - 1, -32767)


WINDOWS = """
SELECT
    metric, toUnixTimestamp(until) - {start:Int64} AS until, count, sum, min, max,
    toUnixTimestamp64Milli(first_ts) - {start:Int64} * 1000 AS first_time, first,
    nullIf(toUnixTimestamp64Milli(first_started), 0) - {start:Int64} * 1000 AS first_start_time,
    toUnixTimestamp64Milli(last_ts) - {start:Int64} * 1000 AS last_time, last,
    nullIf(toUnixTimestamp64Milli(last_started), 0) - {start:Int64} * 1000 AS last_start_time,
    increase, added, positive, negative
FROM {table:Identifier} FINAL WHERE tenant = 't' ORDER BY metric, until
"""


def create_rollup(store, config=DEFAULT_CONFIG, registry=None):
    return MetricRollup(store, config, CapacityLimiter(1), CollectorMetrics(registry or CollectorRegistry()))


def assert_windows(store, points):
    for suffix, seconds in (("5m", 300), ("1h", HOUR), ("1d", DAY)):
        rows = store.rows(WINDOWS, {"start": START, "table": f"metric_numbers_{suffix}"})
        expected_rows = compute_windows(points, seconds)
        assert len(rows) == len(expected_rows), suffix
        for row, expected_row in zip(rows, expected_rows, strict=True):
            for name in [name for name, value in expected_row.items() if not isinstance(value, int | float)]:
                assert row.pop(name) == expected_row.pop(name), (suffix, expected_row)
            assert row == pytest.approx(expected_row, rel=1e-9, nan_ok=True), suffix


@pytest.mark.parametrize("seed", range(3 if IS_RELEASE else 1))
async def test_rollup_equals_a_computation_from_points_in_any_order(store, insert, seed):
    points = random_points(random.Random(seed))
    shuffled_points = random.Random(seed).sample(points, len(points))
    rollup = create_rollup(store)
    third = len(points) // 3
    for batch in (
        shuffled_points[:third],
        shuffled_points[third : 2 * third],
        shuffled_points[2 * third :] + shuffled_points[:10],
    ):
        insert(store, batch)
        await rollup.step()

    assert_windows(store, points)


async def test_single_point_in_the_first_second_of_an_hour_belongs_to_it(store, insert):
    points = [Point("gauge", hour * HOUR * 1000 + time, 1.0) for hour, time in enumerate((1, 500, 999))]
    for point in points:
        insert(store, [point])
    await create_rollup(store).step()
    assert_windows(store, points)


MAKE_ARRIVALS_OLDER = (
    "ALTER TABLE metric_arrivals UPDATE arrived = arrived - INTERVAL 1 HOUR WHERE 1 SETTINGS mutations_sync = 1"
)


async def test_only_hours_with_new_points_are_computed_again(store, insert):
    insert(store, [Point("gauge", time, 1.0) for time in range(1000, 5 * HOUR * 1000, 60_000)])
    assert await create_rollup(store).step() == 5 + 1
    store.command(MAKE_ARRIVALS_OLDER)
    assert await create_rollup(store).step() == 0
    insert(store, [Point("gauge", HOUR * 1000, 2.0)])
    assert await create_rollup(store).step() == 1 + 1


async def test_hours_that_were_rolled_up_with_a_clock_ahead_get_later_points(store, insert, caplog):
    points = [Point("gauge", 1000, 1.0), Point("gauge", 2000, 5.0)]
    insert(store, points[:1])
    await create_rollup(store).step()
    ahead = "+ INTERVAL 9 HOUR"
    store.command(f"INSERT INTO metric_arrivals SELECT * REPLACE (arrived {ahead} AS arrived) FROM metric_arrivals")
    store.command(
        f"INSERT INTO metric_rolled SELECT tenant, seconds, until, seen {ahead}, now() {ahead} FROM metric_rolled"
    )
    for table in ("metric_numbers_5m", "metric_numbers_1h", "metric_numbers_1d"):
        store.command(f"INSERT INTO {table} SELECT * REPLACE (version {ahead} AS version) FROM {table}")

    insert(store, points[1:])
    await create_rollup(store).step()

    assert_windows(store, points)
    assert "the clock was set back: the rollup of metrics" in caplog.text
    store.command(MAKE_ARRIVALS_OLDER)
    assert await create_rollup(store).step() == 0


@pytest.mark.parametrize("days", [100, 365])
async def test_clock_that_is_behind_removes_no_summaries_whose_points_have_expired(store, monkeypatch, caplog, days):
    now, tables = int(time.time()), ("metric_numbers_1h", "metric_numbers_1d")
    old = f"toDateTime({START - 200 * DAY}, 'UTC')"
    for table in tables:
        store.command(f"INSERT INTO {table} (tenant, until, version) SELECT 't', {old}, now()")
    store.command(f"INSERT INTO metric_rolled (tenant, seconds, until, seen) SELECT 't', {HOUR}, {old}, now()")
    store.command(f"INSERT INTO metric_arrivals SELECT 't', toDateTime({now}, 'UTC'), now()")

    async def read_wrong_clock(rollup):
        return (now - days * DAY) * 1000

    monkeypatch.setattr(MetricRollup, "_now", read_wrong_clock)
    rollup = create_rollup(store, RollupConfig(retention=Retention(hours=60 * DAY)))
    for _ in range(2):
        await rollup.step()

    assert [store.rows(f"SELECT count() AS count FROM {table}") for table in tables] == [[{"count": 1}]] * 2
    assert caplog.text.count("the clock was set back") == 1


async def test_current_hour_is_not_rolled_up(store, insert):
    now = int(time.time() - START) * 1000
    insert(store, [Point("gauge", now, 1.0), Point("gauge", now - 2 * HOUR * 1000, 1.0)])
    await create_rollup(store).step()
    assert list(window_counts(store, "1h").values()) == [1]


DELETE_EXPIRED = """
ALTER TABLE {table:Identifier} DELETE WHERE {time:Identifier} <= now() - INTERVAL 1 DAY SETTINGS mutations_sync = 1
"""
ONE_DAY = RollupConfig(retention=Retention(spans=DAY, minutes=DAY, hours=DAY, days=DAY))


def window_counts(store, suffix):
    """Return the number of points in each window."""
    rows = store.rows(f"SELECT toUnixTimestamp(until) AS until, count FROM metric_numbers_{suffix} FINAL")
    return {row["until"]: row["count"] for row in rows}


async def test_windows_keep_expired_points_when_late_points_arrive(store, insert):
    expiry = int(time.time()) - DAY - START
    expiry_hour = expiry // HOUR * HOUR
    insert(store, [Point("gauge", time * 1000, 1.0) for time in range(expiry_hour + 60, expiry_hour + HOUR, 60)])
    later_hours = range(expiry_hour + 3 * HOUR, expiry_hour + 23 * HOUR, HOUR)
    insert(store, [Point("gauge", time * 1000, 1.0) for time in later_hours])
    await create_rollup(store).step()
    days = window_counts(store, "1d")

    for table, column in (("metric_numbers", "ts"), ("metric_numbers_5m", "until"), ("metric_numbers_1h", "until")):
        store.command(DELETE_EXPIRED, {"table": table, "time": column})
    hours = window_counts(store, "1h")
    late_times = ((expiry_hour + HOUR) * 1000, (expiry_hour + 4 * HOUR + 1) * 1000)
    insert(store, [Point("gauge", time, 1.0) for time in late_times])
    await create_rollup(store, ONE_DAY).step()

    assert window_counts(store, "1h") == {**hours, START + expiry_hour + 5 * HOUR: 2}
    assert all(window_counts(store, "1d")[until] >= count for until, count in days.items())


async def test_late_points_are_rolled_up_within_their_retention(store, insert):
    insert(store, [Point("gauge", -20 * DAY * 1000 + 1, 1.0)])
    assert await create_rollup(store).step() == 1 + 1


async def test_point_less_than_a_millisecond_after_an_hour_belongs_to_it(store, tmp_path):
    path = tmp_path / "one.frames"
    point = gauge("gauge", number(1.0, at=START * SECOND + 999_999))
    path.write_bytes(metrics_segment([metrics_request({"web": [point]})], tenant="t"))
    store.insert_segment(path, path.stem, METRICS)

    await create_rollup(store).step()

    assert window_counts(store, "1h") == {START: 1}


async def test_rollup_continues_after_unexpected_exceptions(store, monkeypatch, caplog):
    fail_calls(monkeypatch, QueryPool, "rows", error=RuntimeError("unforeseen"))
    registry = CollectorRegistry()
    rollup = create_rollup(store, registry=registry)
    async with create_task_group() as tasks:
        tasks.start_soon(rollup.run)
        await wait_until(lambda: caplog.records)
        rollup.stop()
    assert [record.getMessage() for record in caplog.records] == ["cannot roll up metrics, retrying: unforeseen"]
    assert registry.get_sample_value("spanhouse_metric_rollup_failures_total") == 1
    assert registry.get_sample_value("spanhouse_metric_rollup_lag_seconds") > 0


async def test_tenant_that_exceeds_a_limit_does_not_block_others(store, insert, monkeypatch):
    original_execute = QueryPool.execute

    async def execute(pool, sql, parameters, **options):
        if parameters["tenant"] == "a" and "metric_numbers" in sql:
            raise QueryTimeout("too slow")
        await original_execute(pool, sql, parameters, **options)

    insert(store, [Point("gauge", 1, 1.0)])
    store.command("INSERT INTO metric_arrivals SELECT 'a', until, arrived FROM metric_arrivals")
    with monkeypatch.context() as patch:
        patch.setattr(QueryPool, "execute", execute)
        with pytest.raises(QueryTimeout):
            await create_rollup(store).step()

    assert window_counts(store, "1h") == {START + HOUR: 1}
    assert window_counts(store, "1d") == {START + DAY: 1}


SERIES = 4000
# An hour of points, one every 15 seconds.
INSERT_SERIES = """
INSERT INTO metric_numbers (tenant, metric, series, ts, value)
SELECT
    't', 'many', cityHash64(intDiv(number, 240)),
    fromUnixTimestamp64Milli(({start:Int64} + number % 240 * 15 + 15) * 1000), 1
FROM numbers({series:UInt64} * 240)
"""
INSERT_ARRIVAL = "INSERT INTO metric_arrivals SELECT 't', toDateTime({until:Int64}, 'UTC'), now64(3)"


@pytest.mark.parametrize("memory", [400 << 20, 24 << 20])
async def test_series_beyond_the_memory_limit_are_rolled_up_in_slices(store, memory):
    await to_thread.run_sync(store.command, INSERT_SERIES, {"start": START, "series": SERIES})
    store.command(INSERT_ARRIVAL, {"until": START + HOUR})

    assert await create_rollup(store, RollupConfig(memory=memory)).step() == 2

    for suffix, windows in (("5m", 12), ("1h", 1), ("1d", 1)):
        rows = store.rows(f"SELECT count() AS n, sum(count) AS points FROM metric_numbers_{suffix} FINAL")
        assert rows == [{"n": SERIES * windows, "points": SERIES * 240}], suffix


async def test_points_are_accepted_only_while_their_hour_can_be_rolled_up_again(store):
    def earliest_point(retention):
        config, metrics = RollupConfig(retention=retention), CollectorMetrics(CollectorRegistry())
        return MetricRollup(store, config, CapacityLimiter(1), metrics).earliest_point(START * 1000)

    assert earliest_point(Retention()) == 0
    assert earliest_point(Retention(shorter_points=DAY)) == START - 22 * HOUR
