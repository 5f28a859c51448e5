"""A steady counter has a steady rate, for any interval of export and any step."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import Histogram, HistogramDataPoint, Metric

from tests.query.metrics.ingest import MINUTE, START, feed, numbers, values
from tests.support.clock import current_time
from tests.support.metrics import CUMULATIVE, DELTA, counter, number
from tests.support.spans import SECOND, key_values

KINDS = ["cumulative", "without start", "delta", "delta without start", "histogram", "delta histogram"]


def steady_counter(kind, first, last, interval, host="a"):
    """Return a metric that rises by 10 a second. It starts at `first`, and its last point is not after `last`."""
    is_delta, points = "delta" in kind, []
    for at in range(first + interval * SECOND, last + 1, interval * SECOND):
        start = at - interval * SECOND if is_delta else first
        value, start = 10 * (at - start) // SECOND, 0 if "without start" in kind else start
        if "histogram" in kind:
            times = {"time_unix_nano": at, "start_time_unix_nano": start}
            points.append(HistogramDataPoint(**times, count=value, attributes=key_values({"host": host})))
        else:
            points.append(number(value, {"host": host}, at=at, started=start))
    temporality = DELTA if is_delta else CUMULATIVE
    if "histogram" in kind:
        return Metric(name=kind, histogram=Histogram(data_points=points, aggregation_temporality=temporality))
    return counter(kind, *points, temporality=temporality)


def rates(service, tenant, metric, start, end, step):
    parameters = {"metric": metric, "aggregation": "rate", "from": start, "to": end, "step": step}
    return values(service.get("/api/v1/metrics/query_range", parameters, tenant=tenant))[()]


@pytest.mark.slow
@pytest.mark.parametrize("interval", [7, 45, 60, 170])
def test_rate_is_steady_in_past_steps(service, tenant, interval):
    metrics = [steady_counter(kind, START - 13 * MINUTE - SECOND, START + 40 * MINUTE, interval) for kind in KINDS]
    feed(service, tenant, {"web": [*metrics, *metrics]})
    for kind in KINDS:
        for step, count in (("10s", 180), ("1m", 30), ("15m", 2)):
            assert rates(service, tenant, kind, START, START + 30 * MINUTE, step) == pytest.approx([10] * count), kind


@pytest.mark.parametrize("kind", [KINDS[0], *(pytest.param(kind, marks=pytest.mark.slow) for kind in KINDS[1:])])
def test_rate_is_steady_in_newest_step(service, tenant, kind):
    """The step is ten seconds old. One host has just exported, and the point of another one is on its way."""
    now = current_time()
    metrics = [
        steady_counter(kind, now - 20 * MINUTE - age * SECOND, now - age * SECOND, 60, str(age)) for age in (2, 35, 63)
    ]
    feed(service, tenant, {"web": [*metrics, *metrics]})
    assert rates(service, tenant, kind, now - 10 * MINUTE, now, "1m") == pytest.approx([30] * 11)
    answer = service.get(
        "/api/v1/metrics/query", {"metric": kind, "aggregation": "rate", "from": "now-1m"}, tenant=tenant
    )
    assert numbers(answer) == {(): pytest.approx(30)}


@pytest.mark.slow
def test_rate_is_steady_if_points_are_further_apart_than_staleness(service, tenant):
    metric = steady_counter("cumulative", START - 56 * MINUTE - 30 * SECOND, START + 90 * MINUTE, 600)
    feed(service, tenant, {"web": [metric]})
    result = rates(service, tenant, "cumulative", START, START + 36 * MINUTE, "1m")
    assert result == [pytest.approx(10)] * 34 + [None] * 2


@pytest.mark.slow
def test_step_that_no_point_covers_has_no_rate(service, tenant):
    now = current_time()
    feed(service, tenant, {"web": [steady_counter("delta", now - 10 * MINUTE - 20 * SECOND, now, 60)]})
    assert rates(service, tenant, "delta", now - 2 * MINUTE, now, "1m") == [pytest.approx(10), pytest.approx(10), None]


@pytest.mark.slow
def test_ended_series_adds_only_what_it_counted(service, tenant):
    """Host b replaces host a in the middle of a step, and ends in the middle of another."""
    handover = START + 90 * SECOND
    hosts = [("a", START, handover), ("b", handover, handover + 2 * MINUTE)]
    feed(service, tenant, {"web": [steady_counter("cumulative", first, last, 30, host) for host, first, last in hosts]})
    result = rates(service, tenant, "cumulative", START, START + 5 * MINUTE, "1m")
    assert result == [*map(pytest.approx, (10, 10, 10, 5)), None]
