"""Cached hours give the same results as reading the data points."""

import random
import time

import pytest
from httpx2 import ASGITransport, AsyncClient
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API
from tests.query.metrics.rollup import BEGIN, HOUR, age_arrivals
from tests.support.metrics import counter, gauge, histogram, number
from tests.support.past_series import move_series_to_past
from tests.support.spans import SECOND, key_values

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

HOURS = 7
BOUNDS = [0.1, 1.0]
EXPRESSIONS = (
    "sum by (host) (rate(hits_total[5m]))",
    "level",
    "max_over_time(level[2h]) - level offset 30m",
    "sum(rate(took_bucket[10m]))",
    "histogram_quantile(0.9, sum by (le) (rate(took_bucket[10m])))",
)


def random_metrics(rng, count):
    """Return a counter, a gauge and a histogram with so many points at random times of HOURS."""
    times = sorted(BEGIN * SECOND + rng.randrange(HOURS * HOUR) * SECOND for _ in range(count))
    attributes = [{"host": rng.choice("abc")} for _ in times]
    rising = list(zip(times, attributes, range(count), strict=True))
    took = [
        HistogramDataPoint(
            time_unix_nano=ts,
            count=3 * rank,
            bucket_counts=[rank, rank, rank],
            explicit_bounds=BOUNDS,
            attributes=key_values(own),
        )
        for ts, own, rank in rising
    ]
    return [
        counter("hits", *(number(rank, own, at=ts) for ts, own, rank in rising)),
        gauge("level", *(number(rng.random(), own, at=ts) for ts, own, _ in rising)),
        histogram("took", *took),
    ]


def query(service, parameters, tenant):
    return series_by_labels(service.get(f"{API}/query_range", parameters, tenant=tenant))


def query_without_cache(service, parameters, tenant):
    """Query a new service over the same store."""
    app = create_app(service.store, registry=CollectorRegistry())

    async def get():
        async with AsyncClient(transport=ASGITransport(app=app), base_url="http://spanhouse") as client:
            response = await client.get(f"{API}/query_range", params=parameters, headers={"X-Scope-OrgID": tenant})
        assert response.status_code == 200, response.text
        return response.json()

    return series_by_labels(service.client.portal.call(get))


def series_by_labels(answer):
    return {
        tuple(sorted(series["metric"].items())): {ts: pytest.approx(float(value)) for ts, value in series["values"]}
        for series in answer["data"]["result"]
    }


def test_cached_hours_equal_new_reads(service, tenant):
    rng = random.Random(7)
    ranges = [(1800, 5 * HOUR + 60, 60), (1860, 6 * HOUR + 900, 60), (0, 5 * HOUR, 450)]
    for _ in range(2):
        feed(service, tenant, {"web": random_metrics(rng, 400)})
        age_arrivals(service, tenant)
        for expression in EXPRESSIONS:
            for start, end, step in ranges:
                parameters = {"query": expression, "start": BEGIN + start, "end": BEGIN + end, "step": step}
                result = query(service, parameters, tenant)
                assert result
                assert result == query_without_cache(service, parameters, tenant)


def test_hour_is_cached_until_point_arrives(service, tenant):
    levels = [number(at // HOUR, at=(BEGIN + at) * SECOND) for at in range(60, HOURS * HOUR, 60)]
    feed(service, tenant, {"web": [gauge("level", *levels)]})
    age_arrivals(service, tenant)
    parameters = {"query": "level", "start": BEGIN + HOUR, "end": BEGIN + 6 * HOUR, "step": 60}
    later_start = BEGIN + HOUR + 120
    first = query(service, parameters, tenant)

    delete = "ALTER TABLE metric_numbers DELETE WHERE tenant = {tenant:String} SETTINGS mutations_sync = 1"
    service.store.command(delete, {"tenant": tenant})
    assert query(service, parameters, tenant) == first
    ((labels, values),) = first.items()
    later = query(service, {**parameters, "start": later_start}, tenant)
    assert later == {labels: {ts: value for ts, value in values.items() if ts >= later_start}}

    late = BEGIN + 3 * HOUR + 90
    feed(service, tenant, {"web": [gauge("level", number(9, at=late * SECOND))]})
    ((_, updated),) = query(service, parameters, tenant).items()
    # The lookback of the next hour extends into the hour of the late point.
    read_again = range(late // HOUR * HOUR + 60, late // HOUR * HOUR + 2 * HOUR + 1, 60)
    cached = {ts: value for ts, value in values.items() if ts not in read_again}
    assert updated == cached | dict.fromkeys(range(late + 30, late + 300, 60), 9)


def test_target_info_covers_gap_when_resource_returns(service, tenant):
    metrics, resource = {"web": [gauge("level", number(1))]}, {"service.version": "1.2"}
    feed(service, tenant, metrics, resource=resource)
    move_series_to_past(service.store, tenant, 5)
    age_arrivals(service, tenant)
    end = int(time.time()) // HOUR * HOUR - HOUR
    parameters = {"query": "target_info", "start": end - 5 * HOUR, "end": end, "step": 60}
    assert query(service, parameters, tenant)

    feed(service, tenant, metrics, resource=resource)

    result = query(service, parameters, tenant)
    ((_, values),) = result.items()
    assert end in values
    assert result == query_without_cache(service, parameters, tenant)
