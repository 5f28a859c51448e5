"""Replicas with equal resources write one series, and the upstream tier gets their total."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.monitors.upstream.test_application_metrics import SELECTED, after, nanoseconds, orders, total
from tests.monitors.upstream.tiers import MINUTE, START
from tests.support.metrics import DELTA, counter, histogram, metrics_request, number

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

SECOND = 1 / 60


def durations(minutes, count, started):
    times = {"start_time_unix_nano": nanoseconds(started), "time_unix_nano": nanoseconds(minutes)}
    point = HistogramDataPoint(count=count, sum=count, explicit_bounds=[2], bucket_counts=[count, 0], **times)
    return metrics_request({"cart": [histogram("shop.orders", point)]})


def as_delta(request):
    metric = request.resource_metrics[0].scope_metrics[0].metrics[0]
    getattr(metric, metric.WhichOneof("data")).aggregation_temporality = DELTA
    return request


async def send(region, to_top, rounds, build=orders):
    """Store the points of each minute twice, and let a new leader send them. A point is (time, value, start)."""
    for minute, points in enumerate(rounds):
        if points:
            region.insert(*(build(*point) for point in points * 2))
        await region.start(to_top.url, **SELECTED).step(after(minute))


REPLICAS = {
    "old": (40, [[(m - 0.5, 5000 + 10 * m, -30), (m, 100_000 + 10 * m, -60)] for m in range(3)]),
    "at equal times": (40, [[(m, 5000 + 10 * m, -30), (m, 100_000 + 10 * m, -60)] for m in range(3)]),
    "new": (
        300 + 360 + 30,
        [[(m - 0.4, 100 * (m + 1), -0.9), (m - 0.2, 120 * (m + 1), -0.7), (m, 10 * (m + 1), -0.5)] for m in range(3)],
    ),
    "started together": (
        300 + 360,
        [[(m - SECOND, 100 * (m + 1), -0.5 - SECOND), (m, 120 * (m + 1), -0.5)] for m in range(3)],
    ),
    "started together, at equal times": (
        36,
        [[(m, 5 * (m + 1), -0.5 - SECOND), (m, 7 * (m + 1), -0.5)] for m in range(3)],
    ),
    "replaced": (
        30 + 9 + 4,
        [
            [(0, 1000, -60)],
            [(0.2, 1010, -60), (1, 5, 0.5)],
            [(1.2, 1030, -60), (2, 7, 0.5)],
            [(2.5, 9, 0.5), (3, 4, 2.6)],
        ],
    ),
    "paused and late": (
        50 + 8,
        [
            [(-0.5, 10, -0.9), (0, 20, -0.9)],
            [(0.5, 30, -0.9), (1, 3, -0.2)],
            [(2, 40, -0.9)],
            [(3, 50, -0.9)],
            [(1.5, 8, -0.2)],
        ],
    ),
}


@pytest.mark.parametrize(
    ("case", "build"), [*((case, orders) for case in REPLICAS), ("old", durations), ("new", durations)]
)
async def test_each_start_time_has_its_own_increase(region, top, to_top, case, build):
    expected, rounds = REPLICAS[case]

    await send(region, to_top, rounds, build)

    assert total(top) == {"cart": expected}


@pytest.mark.parametrize(
    "start",
    [
        lambda step: -60 + [0, 2, 2, 1, 0, 0][step] * SECOND,
        lambda step: (step - 1) / 2,
        lambda step: (step - 1) / 2 - 5,
        lambda step: -START / MINUTE,
    ],
    ids=["jitters", "is the time", "slides", "is missing"],
)
async def test_writer_without_a_steady_start_time_stays_one(region, top, to_top, start):
    points = [((step - 1) / 2, 1000 + 10 * step, start(step)) for step in range(6)]

    await send(region, to_top, [points[:2], points[2:4], points[4:]])

    assert total(top) == {"cart": 50}


def sold(minutes, value, started):
    point = number(value, at=nanoseconds(minutes), started=nanoseconds(started))
    return metrics_request({"cart": [counter("shop.orders", point)]})


@pytest.mark.parametrize("build", [sold, durations])
async def test_different_deltas_of_one_interval_are_added(region, top, to_top, build):
    upstream = region.start(to_top.url, **SELECTED)
    region.insert(*(as_delta(build(0, *point)) for point in [(3, -1), (3, -1), (4, -1), (4, -0.5)]))
    await upstream.step(after(0))
    assert sum(total(top).values()) == 11

    region.insert(as_delta(build(0, 2, -1)), as_delta(build(0, 4, -1)))
    await upstream.step(after(1))

    assert sum(total(top).values()) == 13
