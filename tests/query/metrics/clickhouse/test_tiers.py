"""Tiers replace data points of past windows, late points are included, and deleted points are not necessary."""

import random
from dataclasses import dataclass
from itertools import product

import anyio
import pytest
from spanhouse_query.metrics.clickhouse.tier_coverage import TIERS, TierSlice, split_by_tier
from spanhouse_query.metrics.series import Steps
from spanhouse_query.store_access.reader import Reader

from tests.query.metrics.ingest import feed
from tests.query.metrics.rollup import BEGIN, DAY, DELETE_POINTS, HOUR, roll_up
from tests.query.service import Service
from tests.support.metrics import counter, gauge, number
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

AGGREGATES = {
    "sum": sum,
    "count": len,
    "avg": lambda values: sum(values) / len(values),
    "min": min,
    "max": max,
    "last": lambda values: values[-1],
}
WINDOWS = [(HOUR, HOUR, "hour"), (6 * HOUR, 3 * HOUR, "hour"), (600, 300, "five_minutes"), (DAY, DAY, "day")]
"""Window and step in seconds, and the tier that is used."""


@dataclass
class Gauge:
    """A gauge with two series over a day and a half. points: (seconds after BEGIN, value) by host."""

    service: Service
    tenant: str
    points: dict[str, list[tuple[float, float]]]

    def add(self, host, *points):
        numbers = [number(value, {"host": host}, at=BEGIN * SECOND + round(ts * SECOND)) for ts, value in points]
        feed(self.service, self.tenant, {"web": [gauge("level", *numbers)]})
        self.points[host] = sorted([*self.points.get(host, []), *points])

    def query(self, aggregate, window, *, step):
        """Return the values by host and second after BEGIN, and the infos."""
        parameters = {
            "query": f"{aggregate}_over_time(level[{window}s])",
            "start": BEGIN,
            "end": BEGIN + DAY + DAY // 2,
            "step": step,
        }
        answer = self.service.get("/prometheus/api/v1/query_range", parameters, tenant=self.tenant)
        values = {
            (series["metric"]["host"], ts - BEGIN): float(value)
            for series in answer["data"]["result"]
            for ts, value in series["values"]
        }
        return values, answer.get("infos", [])

    def expected(self, aggregate, window, *, step):
        """Compute the values from the points."""
        return {
            (host, end): AGGREGATES[aggregate](values)
            for host, points in self.points.items()
            for end in range(0, DAY + DAY // 2 + 1, step)
            if (values := [value for ts, value in points if end - window < ts <= end])
        }


def random_gauge(service, tenant):
    level = Gauge(service, tenant, {})
    rng = random.Random(7)
    for host in ("a", "b"):
        ts, points = 0.0, []
        while ts < DAY + DAY // 2:
            ts += rng.choice([1, 60, 300 - ts % 300, 1800, 3 * HOUR])
            points.append((round(ts, 3), rng.choice([0.0, -1.5, 2.0, 1e6])))
        level.add(host, *[point for point in points if point[0] <= DAY + DAY // 2])
    return level


@pytest.fixture
def level(service, tenant):
    return random_gauge(service, tenant)


def test_result_includes_tiers_points_and_late_points(level):
    for state in ("not rolled up", "rolled up", "with late points"):
        if state == "rolled up":
            roll_up(level.service, level.tenant)
        if state == "with late points":
            level.add("a", (5 * HOUR + 10, 3.0), (5 * HOUR + 10.5, 4.0))
        for aggregate, (window, step, tier) in product(AGGREGATES, WINDOWS):
            values, infos = level.query(aggregate, window, step=step)
            assert values == pytest.approx(level.expected(aggregate, window, step=step)), (state, aggregate, window)
            assert state != "rolled up" or any(tier in info for info in infos), infos


def test_tiers_remain_when_points_are_deleted(level):
    roll_up(level.service, level.tenant)
    level.service.store.command(DELETE_POINTS, {"tenant": level.tenant})
    for window, step, _ in WINDOWS:
        values, _ = level.query("avg", window, step=step)
        expected = level.expected("avg", window, step=step)
        first_day, expected_first_day = (
            {key: value for key, value in result.items() if key[1] <= DAY} for result in (values, expected)
        )
        assert first_day == pytest.approx(expected_first_day), window


def test_restarted_process_is_one_series_in_tiers(service, tenant):
    restart = 5 * HOUR + HOUR // 2
    for pid, minutes in ((1, range(60, restart, 60)), (2, range(restart, DAY, 60))):
        times = [(second, (BEGIN + second) * SECOND) for second in minutes]
        start = (BEGIN + minutes.start) * SECOND - 1_000_000
        hits = counter("hits", *(number(second - minutes.start + 9, at=ts, started=start) for second, ts in times))
        level = gauge("level", *(number(second % 1000, at=ts) for second, ts in times))
        feed(service, tenant, {"web": [hits, level]}, resource={"process.pid": pid})

    def query(expression):
        parameters = {"query": expression, "start": BEGIN + HOUR, "end": BEGIN + DAY, "step": HOUR}
        answer = service.get("/prometheus/api/v1/query_range", parameters, tenant=tenant)
        (series,) = answer["data"]["result"]
        return {ts: float(value) for ts, value in series["values"]}, answer.get("infos", [])

    functions = [f"{aggregate}_over_time(level[1h])" for aggregate in AGGREGATES]
    expected = {
        expression: query(expression)[0]
        for expression in [*functions, "rate(hits_total[1h])", "increase(hits_total[6h])"]
    }
    roll_up(service, tenant)
    service.store.command(DELETE_POINTS, {"tenant": tenant})
    for expression, from_points in expected.items():
        from_tiers, infos = query(expression)
        assert from_tiers == pytest.approx(from_points), expression
        assert any("hour" in info for info in infos), expression


def test_late_points_are_read_unless_points_of_their_hour_are_deleted(service, tenant):
    after, until, points_start = ((BEGIN + seconds) * 1000 for seconds in (0, DAY, 2 * HOUR))
    day, hour, _ = TIERS

    def slices_after_point_at(second, *, points_start):
        feed(service, tenant, {"web": [gauge("level", number(1, at=(BEGIN + second) * SECOND))]})
        reader = Reader(service.store, tenant, BEGIN * SECOND)
        reader.points_start = points_start
        return anyio.run(lambda: split_by_tier(reader, Steps.at(until), until - after))

    # Its hour ends less than two hours after the oldest remaining points, so it is not rolled up again.
    assert slices_after_point_at(3 * HOUR + 60, points_start=points_start) == [TierSlice(day, after, until)]
    rolled_up_until = after + 5 * HOUR * 1000
    expected = [TierSlice(hour, after, rolled_up_until), TierSlice(None, rolled_up_until, until)]
    assert slices_after_point_at(5 * HOUR + 60, points_start=points_start) == expected
    assert slices_after_point_at(5 * HOUR + 60, points_start=0) == []


@pytest.fixture(scope="module")
def level_with_tiers(service, shared_tenant):
    level = random_gauge(service, shared_tenant)
    roll_up(service, shared_tenant)
    return level


@pytest.mark.parametrize(("window", "step"), [(HOUR + 1, HOUR), (HOUR, 61)])
def test_unaligned_windows_are_read_from_points(level_with_tiers, window, step):
    values, infos = level_with_tiers.query("max", window, step=step)

    assert values == pytest.approx(level_with_tiers.expected("max", window, step=step))
    assert infos == []


def test_native_query_names_its_tier(level_with_tiers):
    parameters = {
        "metric": "level",
        "aggregation": "max",
        "from": BEGIN * SECOND,
        "to": (BEGIN + DAY) * SECOND,
        "step": "1h",
    }

    answer = level_with_tiers.service.get("/api/v1/metrics/query_range", parameters, tenant=level_with_tiers.tenant)

    assert answer["meta"]["tier"] == "hour"
