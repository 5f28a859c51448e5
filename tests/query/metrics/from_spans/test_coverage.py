"""Received span metrics hide the computed ones only for the services and times that they cover."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint

from tests.query.metrics.from_spans.asking import (
    API,
    MINUTE,
    START,
    at,
    query_instant,
    query_number,
    query_numbers,
    query_range,
)
from tests.query.metrics.ingest import feed
from tests.support.metrics import counter, histogram, number
from tests.support.spans import MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

CALLS = "traces_spanmetrics_calls_total"
CART = {"service": "cart", "span_name": "GET /", "span_kind": "SPAN_KIND_SERVER", "status_code": "STATUS_CODE_UNSET"}


@pytest.fixture
def tenant(service, tenant):
    """Send a span of cart and one of web in each of the 120 minutes before START, and the 20 after it."""
    spans = {
        name: [
            span("GET /", kind=SERVER, start=START + minute * MINUTE + SECOND, duration=took * MILLISECOND)
            for minute in range(-120, 20)
        ]
        for name, took in (("cart", 30), ("web", 300))
    }
    service.feed([request(spans)], tenant=tenant)
    return tenant


def receive(service, tenant, minutes, labels=CART, name="traces_spanmetrics_calls", sender="generator"):
    """Send a counter that rises by 100 a minute, so that a result shows which source has counted."""
    points = [number(100.0 * (minute - minutes[0]), labels, at=START + minute * MINUTE) for minute in minutes]
    feed(service, tenant, {sender: [counter(name, *points, unit="")]})


def by_service(service, tenant, window, minute, selector=CALLS, label="service"):
    numbers = query_numbers(service, tenant, f"sum by ({label}) (increase({selector}[{window}]))", minute)
    return {dict(labels)[label]: pytest.approx(value) for labels, value in numbers.items()}


def test_other_services_are_computed(service, tenant):
    receive(service, tenant, range(-60, 1))

    assert by_service(service, tenant, "10m", -10) == {"cart": 1000, "web": 10}
    assert by_service(service, tenant, "10m", -10, f'{CALLS}{{service="web"}}') == {"web": 10}


def test_times_before_between_and_after_are_computed(service, tenant):
    receive(service, tenant, range(-100, -79))
    receive(service, tenant, range(-40, -19))

    (series,) = query_range(service, tenant, f'sum(rate({CALLS}{{service="cart"}}[5m])) * 60', (-110, 10), "20m")

    assert [float(value) for _, value in series["values"]] == pytest.approx([1, 100, 1, 1, 100, 1, 1])


def test_window_across_the_end_of_a_sender_counts_each_span_once(service, tenant):
    receive(service, tenant, range(-100, -29))
    received = by_service(service, tenant, "1h", 0, f'{CALLS}{{job="generator"}}')["cart"].expected

    assert received == pytest.approx(3000, rel=0.02)  # PromQL extrapolates
    assert by_service(service, tenant, "1h", 0)["cart"] == received + 30


def test_short_pause_and_newest_minutes_of_a_running_sender_are_covered(service, tenant):
    receive(service, tenant, [*range(-30, 0), *range(10, 19)])

    assert query_numbers(service, tenant, f'increase({CALLS}{{service="cart", job!="generator"}}[40m])', 20) == {}


def test_matcher_that_excludes_the_received_series_uncovers_nothing(service, tenant):
    receive(service, tenant, range(-60, 1), CART | {"span_name": "other"})

    assert by_service(service, tenant, "10m", -10, f'{CALLS}{{span_name="GET /"}}') == {"web": 10}


def test_connector_covers_the_service_of_its_resource(service, tenant):
    receive(service, tenant, range(-60, 1), {}, "traces.span.metrics.calls", sender="cart")

    counts = by_service(service, tenant, "10m", -10, "traces_span_metrics_calls_total", "service_name")

    assert counts == {"cart": 1000, "web": 10}


def test_series_with_equal_labels_are_joined(service, tenant):
    labels = {"service.name": "cart", "span.name": "GET /", "span.kind": CART["span_kind"]}
    labels |= {"status.code": CART["status_code"]}
    receive(service, tenant, range(-100, -29), labels, "traces.span.metrics.calls", sender="cart")
    selector = 'traces_span_metrics_calls_total{service_name="cart"}'

    assert query_number(service, tenant, f"increase({selector}[1h])", 0) == pytest.approx(3030, rel=0.02)
    assert query_number(service, tenant, selector, -28) == 7000
    (series,) = query_instant(service, tenant, f"{selector}[1h]", 0)
    assert [time for time, _ in series["values"]] == [at(minute) for minute in range(-59, 1)]


def test_computed_buckets_have_the_bounds_of_the_received_ones(service, tenant):
    points = [
        HistogramDataPoint(
            time_unix_nano=START + (count - 60) * MINUTE,
            attributes=key_values({"service": "cart"}),
            count=count,
            explicit_bounds=[0.064, 0.512],
            bucket_counts=[count, 0, 0],
        )
        for count in range(61)
    ]
    feed(service, tenant, {"generator": [histogram("traces_spanmetrics_latency", *points, unit="")]})

    buckets = by_service(service, tenant, "10m", -10, "traces_spanmetrics_latency_bucket", "le")

    assert buckets == {"0.064": 10, "0.512": 20, "+Inf": 20}


def test_lists_and_exemplars_leave_out_what_is_covered(service, tenant):
    receive(service, tenant, range(-60, 1))

    def get_data(path, **parameters):
        return service.get(f"{API}{path}", {"start": at(-30), "end": at(-10), **parameters}, tenant=tenant)["data"]

    listed = get_data("/series", **{"match[]": CALLS})
    assert {(series["service"], series.get("job")) for series in listed} == {("cart", "generator"), ("web", None)}
    assert {series["seriesLabels"]["service"] for series in get_data("/query_exemplars", query=CALLS)} == {"web"}


@pytest.mark.parametrize("window", ["1d", "30d", "400d"])
def test_long_windows_count_the_other_services_completely(service, tenant, window):
    receive(service, tenant, range(-60, 1))

    counts = by_service(service, tenant, window, 20)

    assert counts["web"] == 140
    assert counts["cart"].expected == pytest.approx(6000, rel=0.03)
