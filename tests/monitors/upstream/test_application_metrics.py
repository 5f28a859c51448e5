"""Cumulative counters and histograms reach the upstream tier with their exact totals."""

import random

import pytest
from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from opentelemetry.sdk.metrics import Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.metrics.view import ExplicitBucketHistogramAggregation, ExponentialBucketHistogramAggregation
from opentelemetry.sdk.resources import Resource
from spanhouse_monitors.upstream.rollups import decode_rollups
from spanhouse_storage.migrations.one_layout.upstream_positions import exclude_running_writers

from tests.migrations.old_records import run_steps
from tests.monitors.upstream.tiers import MINUTE, START
from tests.support.metrics import counter, histogram, metrics_request, number

pytestmark = pytest.mark.anyio

SELECTED = {"metrics": ("shop.*",)}


def after(minutes):
    return START + minutes * MINUTE + 10_000


def nanoseconds(minutes):
    return round(START + minutes * MINUTE) * 1_000_000


def orders(minutes, value, started=-0.5, host="a"):
    point = number(value, {"customer": "secret"}, at=nanoseconds(minutes), started=nanoseconds(started))
    return metrics_request({"cart": [counter("shop.orders", point)]}, resource={"host.name": host})


def total(tier, metric="shop.orders"):
    return {group: amount for group, (_, amount) in tier.totals(metric).items()}


@pytest.mark.slow
async def test_counter_is_sent_as_increases_across_a_gap_and_a_restart(region, top, to_top):
    region.insert(orders(0, 5), orders(0, 1000, started=-60, host="old"))
    await region.start(to_top.url, **SELECTED).step(after(0))
    assert total(top) == {"cart": 5}

    region.insert(orders(30, 12), orders(30, 12), orders(30, 1100, started=-60, host="old"))
    region.insert(orders(30.2, None), orders(31, 20, started=30.5))
    await region.start(to_top.url, **SELECTED).step(after(31))

    assert total(top) == {"cart": 12 + 100 + 20}
    assert b"secret" not in b"".join(to_top.bodies)


@pytest.mark.slow
async def test_running_process_is_not_sent_again_when_an_upgrade_changes_its_id(region, top, to_top):
    region.insert(orders(0, 1000, host="old id"), orders(0, 7, host="same id"))
    await region.start(to_top.url, **SELECTED).step(after(0))

    await run_steps(region.store, exclude_running_writers)

    for minute in (1, 2):
        region.insert(orders(minute, 1000 + minute, host="new id"), orders(minute, 7 + 10 * minute, host="same id"))
        region.insert(orders(minute, 100 * minute, started=0.5, host="new process"))
        await region.start(to_top.url, **SELECTED).step(after(minute))
    region.insert(orders(3, 5000, host="late with a new id"))
    await region.start(to_top.url, **SELECTED).step(after(3))
    assert total(top) == {"cart": 1000 + 1 + 27 + 200}


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.slow
async def test_points_count_once_in_whatever_order_they_arrive(region, top, to_top, seed):
    generator = random.Random(seed)
    await region.start(to_top.url, **SELECTED).step(after(0))
    requests = [orders(step / 2, step * step, host=host) for step in range(1, 9) for host in "abc"]
    generator.shuffle(requests)

    for number_of_round in range(4):
        region.insert(*requests[number_of_round::4])
        await region.start(to_top.url, **SELECTED).step(after(1 + number_of_round))

    assert total(top) == {"cart": 3 * 64}


@pytest.mark.slow
async def test_new_primary_leaves_out_what_the_former_one_may_have_sent(region, top, to_top):
    epoch = 1
    upstream = region.start(to_top.url, epoch=lambda: epoch, **SELECTED)
    await upstream.step(after(0))
    region.insert(orders(1, 10, started=0.5), orders(2, 30, started=0.5))
    await upstream.step(after(1))
    epoch = None
    await upstream.step(after(2))
    epoch = 3
    await upstream.step(after(3))
    region.insert(orders(4, 70, started=0.5), orders(5, 75, started=0.5))

    await upstream.step(after(5))

    assert total(top) == {"cart": 10 + 5}


@pytest.mark.slow
@pytest.mark.parametrize("temporality", [AggregationTemporality.CUMULATIVE, AggregationTemporality.DELTA])
@pytest.mark.parametrize("aggregation", [ExplicitBucketHistogramAggregation, ExponentialBucketHistogramAggregation])
async def test_histogram_of_the_sdk_keeps_count_sum_and_percentiles(region, top, to_top, temporality, aggregation):
    reader = InMemoryMetricReader({Histogram: temporality}, {Histogram: aggregation()})
    provider = MeterProvider([reader], Resource({"service.name": "cart"}), shutdown_on_exit=False)
    instrument = provider.get_meter("test").create_histogram("shop.duration", "ms")
    upstream = region.start(to_top.url, **SELECTED)
    # The second minute has a wider range, which lowers the scale of an exponential histogram.
    for minute, values in enumerate([range(500, 600), [*range(500), *range(600, 1000)], []]):
        for value in values:
            instrument.record(value)
        if data := reader.get_metrics_data():
            request = encode_metrics(data)
            metric = request.resource_metrics[0].scope_metrics[0].metrics[0]
            point = getattr(metric, metric.WhichOneof("data")).data_points[0]
            point.start_time_unix_nano, point.time_unix_nano = nanoseconds(-0.5), nanoseconds(minute)
            region.insert(request)
        await upstream.step(after(minute))

    assert top.totals("shop.duration") == {"cart": (1000, sum(range(1000)))}
    rollups = decode_rollups(to_top.bodies, are_forwarded=False)
    (sent,) = (values for key, values in rollups.items() if key.metric == "shop.duration")
    assert [sent.quantile(q) for q in (0.2, 0.5, 0.95)] == pytest.approx([200, 500, 950], rel=0.03)


@pytest.mark.slow
async def test_histograms_with_open_or_missing_buckets_are_sent(region, top, to_top):
    times = {"start_time_unix_nano": nanoseconds(-0.5), "time_unix_nano": nanoseconds(0)}
    bounds = {"explicit_bounds": [-1, 1, float("inf")], "bucket_counts": [1, 0, 2, 0]}
    open_buckets = histogram("shop.open", HistogramDataPoint(count=3, sum=900, **bounds, **times))
    no_buckets = histogram("shop.plain", HistogramDataPoint(count=4, sum=10, **times))
    region.insert(metrics_request({"cart": [open_buckets, no_buckets]}))

    await region.start(to_top.url, **SELECTED).step(after(0))

    assert (top.totals("shop.open"), top.totals("shop.plain")) == ({"cart": (3, 900)}, {"cart": (4, 10)})


@pytest.mark.slow
async def test_increase_of_too_few_hosts_is_withheld(region, top, to_top):
    upstream = region.start(to_top.url, min_nodes=2, withholds=True, **SELECTED)
    region.insert(orders(0, 1, host="a"), orders(0, 2, host="b"))
    await upstream.step(after(0))
    region.insert(orders(0, 40, host="late"), orders(1, 500, host="a"))

    await upstream.step(after(1))

    assert total(top) == {"cart": 3}
