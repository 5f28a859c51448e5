"""Existing series of a full metric continue, and points of new ones are refused and counted."""

import time

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_collector.admission.series_limits import SeriesLimits
from spanhouse_collector.signals import METRICS, Arrival
from spanhouse_collector.validation.request import validate_request
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.pool import QueryPool

from tests.collector.fault_injection import fail_calls
from tests.support.metrics import counter, gauge, histogram, metrics_request, number
from tests.support.past_series import move_series_to_past
from tests.support.spans import key_values

pytestmark = [pytest.mark.slow, pytest.mark.anyio]
MAX_SERIES = 10


@pytest.fixture
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
async def limits(store):
    return SeriesLimits(store, MAX_SERIES)


@pytest.fixture
def insert(store, limits, tmp_path):
    """Return a function that sends points of a gauge `a`, a counter `b` and a histogram `h`, and counts the refused."""
    counts = iter(range(100))

    def insert_points(*, first=0, series, tenant="t", service="web", namespace=""):
        values = range(first, first + series)
        metrics = [
            gauge("a", *(number(1, {"i": value}, at=time.time_ns()) for value in values)),
            counter("b", *(number(1, {"i": value}, at=time.time_ns()) for value in values)),
            histogram("h", *(HistogramDataPoint(**point_fields(value), count=1, sum=1) for value in values)),
        ]
        request = metrics_request({service: metrics}, resource={"service.namespace": namespace})
        path = tmp_path / f"{next(counts)}.frames"
        valid_request = validate_request(METRICS, request.SerializeToString(), 1000, Arrival(time.time_ns()))
        [(body, _)], result = limits.apply(tenant, valid_request)
        path.write_bytes(encode_frame(tenant, time.time_ns(), body))
        store.insert_segment(path, path.stem, METRICS.storage_signal)
        return result.rejected

    return insert_points


def point_fields(value):
    return {"attributes": key_values({"i": value}), "time_unix_nano": time.time_ns()}


STORED_POINTS = """
SELECT metric, count() AS points FROM
    (SELECT metric FROM metric_numbers WHERE tenant = {tenant:String}
        UNION ALL SELECT metric FROM metric_histograms WHERE tenant = {tenant:String})
GROUP BY metric ORDER BY metric
"""
REFUSED_POINTS = "SELECT metric, sum(points) AS points FROM metric_refused GROUP BY metric ORDER BY metric"


def count_points(store, sql, tenant="t"):
    return {row["metric"]: row["points"] for row in store.rows(sql, {"tenant": tenant})}


async def test_only_new_series_of_a_full_metric_are_dropped(store, limits, insert):
    insert(series=MAX_SERIES)
    insert(series=MAX_SERIES - 1, tenant="other")
    await limits.attempt()
    insert(series=MAX_SERIES + 3)
    insert(series=MAX_SERIES + 3, tenant="other")
    await limits.attempt()

    assert count_points(store, STORED_POINTS) == dict.fromkeys("abh", 2 * MAX_SERIES)
    assert count_points(store, STORED_POINTS, "other") == dict.fromkeys("abh", 2 * MAX_SERIES + 2)
    assert count_points(store, REFUSED_POINTS) == dict.fromkeys("abh", 3)
    rows = store.rows("SELECT uniqExact(series) AS n FROM metric_series WHERE tenant = 't'")
    assert rows == [{"n": 3 * MAX_SERIES}]


async def test_equal_numbers_of_refused_points_add_up(store, limits, insert):
    insert(series=MAX_SERIES)
    await limits.attempt()
    for _ in range(2):
        assert insert(series=MAX_SERIES + 3) == 3 * 3
        await limits.attempt()

    assert count_points(store, REFUSED_POINTS) == dict.fromkeys("abh", 6)


async def test_limit_from_a_clock_that_was_ahead_ends(store, limits, insert):
    store.command(
        "INSERT INTO metric_limits (tenant, metric, is_full, at) SELECT 't', 'a', true, now() + INTERVAL 3 DAY"
    )
    await limits.step()
    insert(series=2)

    assert count_points(store, STORED_POINTS)["a"] == 2


async def test_metric_accepts_new_series_after_others_have_ended(store, limits, insert):
    insert(series=MAX_SERIES)
    await limits.attempt()
    move_series_to_past(store, "t", 1)
    await limits.attempt()
    insert(first=MAX_SERIES, series=2)
    await limits.attempt()

    assert count_points(store, STORED_POINTS) == dict.fromkeys("abh", MAX_SERIES + 2)
    assert count_points(store, REFUSED_POINTS) == {}


@pytest.mark.parametrize(("hours", "refused_points"), [(0, 0), (24 * 8, 2)])
async def test_series_that_has_ended_long_ago_counts_as_new(store, limits, insert, hours, refused_points):
    insert(series=2)
    move_series_to_past(store, "t", hours)
    insert(first=2, series=MAX_SERIES)
    await limits.attempt()
    insert(series=2)
    await limits.attempt()

    assert count_points(store, REFUSED_POINTS) == (dict.fromkeys("abh", refused_points) if refused_points else {})


async def test_series_continue_after_an_outage_of_the_store(store, limits, insert):
    insert(series=MAX_SERIES)
    await limits.attempt()
    move_series_to_past(store, "t", 5)
    await limits._read_limits()
    insert(series=MAX_SERIES)
    await limits.attempt()

    assert count_points(store, REFUSED_POINTS) == {}


@pytest.mark.parametrize(
    ("series", "limited"),
    [
        ({"large": 9, "small": 1}, {"large"}),
        ({"large": 6, "medium": 3, "small": 1}, {"large"}),
        ({"large": 9, "medium": 5, "small": 1}, {"large", "medium"}),
        ({"large": 5, "small": 4}, set()),
        (dict.fromkeys("abcdefghij", 1), {*"abcdefghij", "new"}),
    ],
)
async def test_services_with_the_most_series_lose_first(store, limits, insert, series, limited):
    for service, count in series.items():
        insert(series=count, service=service)
    await limits.attempt()
    for service in (*series, "new"):
        insert(first=100, series=1, service=service)

    rows = store.rows("SELECT DISTINCT service FROM metric_series WHERE attributes['i'] = '100'")
    assert {*series, "new"} - {row["service"] for row in rows} == limited


async def test_service_of_another_namespace_is_not_limited(store, limits, insert):
    insert(series=MAX_SERIES, namespace="staging")
    await limits.attempt()
    insert(first=100, series=1, namespace="staging")
    insert(first=100, series=2, namespace="production")
    await limits.attempt()

    assert count_points(store, REFUSED_POINTS) == dict.fromkeys("abh", 1)


async def test_limit_follows_the_service_that_grows(store, limits, insert):
    insert(series=MAX_SERIES, service="first")
    await limits.attempt()
    insert(series=MAX_SERIES, tenant="other")
    others = "SELECT * FROM metric_series WHERE tenant = 'other'"
    store.command(f"INSERT INTO metric_series SELECT * REPLACE ('t' AS tenant) FROM ({others})")
    await limits.attempt()

    rows = store.rows("SELECT DISTINCT services FROM metric_limits FINAL WHERE tenant = 't'")
    assert rows == [{"services": ["first", "web"]}]


async def test_only_changes_are_written(store, limits, insert):
    insert(series=MAX_SERIES)
    for _ in range(3):
        await limits.attempt()
    assert store.rows("SELECT count() AS n FROM metric_limits") == [{"n": 3}]


@pytest.mark.parametrize("error", [StoreUnavailable("down"), RuntimeError("down")])
async def test_repeated_failure_is_logged_once(limits, monkeypatch, caplog, error):
    fail_calls(monkeypatch, QueryPool, "rows", error=error)
    await limits.attempt()
    await limits.attempt()
    assert [record.getMessage() for record in caplog.records] == [
        "cannot limit metrics that reach max_series, retrying: down"
    ]
