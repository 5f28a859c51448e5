"""Values of gauges and non-monotonic sums, over time and over series."""

import math

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.query.metrics.ingest import MINUTE, START, feed, numbers, values
from tests.query.service import fresh_tenant
from tests.support.clock import current_time
from tests.support.effort import examples
from tests.support.metrics import counter, gauge, number
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

RANGE = {"from": START, "to": START + 6 * MINUTE, "metric": "g"}


def query_steps(service, tenant, **parameters):
    return values(service.get("/api/v1/metrics/query_range", {**RANGE, "step": "1m", **parameters}, tenant=tenant))


def query_range_value(service, tenant, **parameters):
    return numbers(service.get("/api/v1/metrics/query", {**RANGE, **parameters}, tenant=tenant))


def test_last_value_is_valid_until_stale_or_not_recorded(service, tenant):
    points = [
        number(1.0, {"host": "a"}, at=START - 30 * SECOND),
        number(2.0, {"host": "a"}, at=START + 90 * SECOND),
        number(10.0, {"host": "b"}, at=START + 10 * SECOND),
        number(None, {"host": "b"}, at=START + 150 * SECOND),
    ]
    feed(service, tenant, {"web": [gauge("g", *points)]})

    assert query_steps(service, tenant, aggregation="sum", staleness="2m") == {(): [11, 12, 2, None, None, None]}
    assert query_steps(service, tenant, aggregation="sum") == {(): [11, 12, 2, 2, 2, 2]}
    assert query_steps(service, tenant, aggregation="count") == {(): [2, 2, 1, 1, 1, 1]}
    assert query_range_value(service, tenant, aggregation="sum", group_by="host") == {("a",): 2}
    assert query_range_value(service, tenant, aggregation="sum", staleness="1m") == {}


def test_last_value_can_arrive_long_before_range(service, tenant):
    """For example of a job that runs once a day."""
    sent_at = START - 180 * MINUTE
    feed(service, tenant, {"job": [gauge("g", number(5.0, at=sent_at))]}, received_at=sent_at)
    feed(service, tenant, {"web": [gauge("g", number(1.0, at=START + 90 * SECOND))]})

    assert query_range_value(service, tenant, aggregation="sum", staleness="4h") == {(): 6}
    assert query_steps(service, tenant, aggregation="sum", staleness="4h") == {(): [5, 6, 6, 6, 6, 6]}
    assert query_range_value(service, tenant, aggregation="sum") == {(): 1}


def test_functions_use_points_in_step_except_last(service, tenant):
    points = [number(value, at=START + second * SECOND) for second, value in ((1, 4.0), (60, 2.0), (61, 9.0))]
    points.append(number(None, at=START + 30 * SECOND))
    feed(service, tenant, {"web": [gauge("g", *points)]})
    nothing = [None] * 4

    for function, expected in {
        "avg": [3, 9],
        "min": [2, 9],
        "max": [4, 9],
        "sum": [6, 9],
        "count": [2, 1],
        "p50": [3, 9],
    }.items():
        assert query_steps(service, tenant, aggregation="max", over_time=function) == {(): [*expected, *nothing]}
    assert query_steps(service, tenant) == query_steps(service, tenant, aggregation="avg") == {(): [3, 9, *nothing]}
    assert query_steps(service, tenant, aggregation="last") == {(): [2, 9, 9, 9, 9, 9]}


def test_non_monotonic_sum_has_values_of_gauge(service, tenant):
    points = [number(value, {"host": host}, at=START + 90 * SECOND) for host, value in (("a", 5), ("b", -2))]
    feed(service, tenant, {"web": [counter("g", *points, monotonic=False)]})
    assert query_range_value(service, tenant) == {(): 3}


def test_last_of_group_is_newest_value(service, tenant):
    points = [
        number(7.0, {"host": "a"}, at=START + 100 * SECOND),
        number(8.0, {"host": "b"}, at=START + 110 * SECOND),
        number(9.0, {"host": "a"}, at=START + 170 * SECOND),
    ]
    feed(service, tenant, {"web": [gauge("g", *points)]})
    assert query_steps(service, tenant, aggregation="last") == {(): [None, 8, 9, 9, 9, 9]}


values_of_hosts = st.lists(
    st.lists(st.floats(-1e6, 1e6, allow_subnormal=False), min_size=1, max_size=4), min_size=1, max_size=8
)


@settings(max_examples=examples(20))
@given(hosts=values_of_hosts, percentile=st.sampled_from([0, 25, 50, 95, 99.9, 100]))
def test_aggregations_equal_numpy(service, hosts, percentile):
    tenant = fresh_tenant()
    points = [
        number(value, {"host": str(host)}, at=START + (90 + index) * SECOND)
        for host, values in enumerate(hosts)
        for index, value in enumerate(values)
    ]
    feed(service, tenant, {"web": [gauge("g", *points)]})
    means, last = [float(np.mean(values)) for values in hosts], [values[-1] for values in hosts]

    expected = {
        ("avg", None): np.mean(means),
        ("sum", None): np.sum(last),
        ("min", None): min(map(min, hosts)),
        ("max", None): max(map(max, hosts)),
        ("count", None): len(hosts),
        (f"p{percentile}", None): np.percentile(last, percentile),
        (f"p{percentile}", "avg"): np.percentile(means, percentile),
        ("sum", "count"): sum(map(len, hosts)),
        ("min", "max"): min(map(max, hosts)),
    }
    for (aggregation, function), value in expected.items():
        parameters = {"aggregation": aggregation, **({"over_time": function} if function else {})}
        result = query_range_value(service, tenant, **parameters)[()]
        assert result == pytest.approx(float(value), rel=1e-9, abs=1e-6), (aggregation, function)


def test_nan_and_infinity_differ_from_missing_values(service, tenant):
    value_by_host = {"nan": math.nan, "up": math.inf, "down": -math.inf, "zero": 0.0}
    points = [number(value, {"host": host}, at=START + 61 * SECOND) for host, value in value_by_host.items()]
    feed(service, tenant, {"web": [gauge("g", *points)]})

    values_by_host = query_steps(service, tenant, group_by="host")

    assert {host: series[:2] for (host,), series in values_by_host.items()} == {
        "nan": [None, "NaN"],
        "up": [None, "Infinity"],
        "down": [None, "-Infinity"],
        "zero": [None, 0],
    }
    assert query_range_value(service, tenant, aggregation="sum") == {(): "NaN"}
    assert query_range_value(service, tenant, aggregation="p50") == {(): "NaN"}
    assert query_range_value(service, tenant, aggregation="max", q='host in ("up", "zero")') == {(): "Infinity"}


def test_current_step_has_current_value(service, tenant):
    now = current_time()
    feed(service, tenant, {"web": [gauge("g", number(5.0, at=now - 2 * SECOND))]})
    parameters = {"from": now, "to": now + 2 * 86_400 * SECOND, "step": "1d", "aggregation": "last"}
    ((first, *later),) = query_steps(service, tenant, **parameters).values()
    assert (first, set(later)) == (5, {None})


def test_groups_by_service_point_and_resource_attributes(service, tenant):
    timestamp = START + 90 * SECOND
    feed(
        service,
        tenant,
        {"web": [gauge("g", number(1.0, {"host.name": "p", "a,b": ""}, at=timestamp), number(2.0, at=timestamp))]},
        resource={"host.name": "r"},
    )
    feed(service, tenant, {"cart": [gauge("g", number(4.0, at=timestamp))]})

    def by(names):
        return query_range_value(service, tenant, aggregation="sum", group_by=names)

    assert by("service") == {("cart",): 4, ("web",): 3}
    assert by("host.name") == {(None,): 4, ("r",): 2, ("p",): 1}
    assert by("point.host.name") == {(None,): 6, ("p",): 1}
    assert by("resource.host.name") == by('resource."host.name"') == {(None,): 4, ("r",): 3}
    assert by('service, point."a,b"') == {("cart", None): 4, ("web", None): 2, ("web", ""): 1}
    names = service.get("/api/v1/metrics/query", {**RANGE, "group_by": 'service,resource.x,point."a,b"'}, tenant=tenant)
    assert list(names["groups"][0]["group"]) == ["service", "resource.x", "point.a,b"]


def test_filter_selects_series(service, tenant):
    points = [number(2.0**bit, {"host": f"h{bit}", "n": bit}, at=START + 90 * SECOND) for bit in range(4)]
    feed(service, tenant, {"web": [gauge("g", *points)]}, resource={"zone": "a"})
    feed(service, tenant, {"cart": [gauge("g", number(64.0, at=START + 90 * SECOND))]})

    def where(q):
        return query_range_value(service, tenant, aggregation="sum", q=q).get(())

    assert where('host = "h1" or n = 3') == 10
    assert where("n >= 2") == 12
    assert where('not host =~ "^h[01]$"') == 76
    assert where('service = "cart"') == 64
    assert where('zone = "a" and host != "h0"') == 14
    assert where('resource."zone" exists and point."n" in (0, 1)') == 3
    assert where("n = 99") is None
