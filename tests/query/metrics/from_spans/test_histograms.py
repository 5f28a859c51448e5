import math
from bisect import bisect_left

import numpy as np
import pytest

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import MINUTE, START, query_instant, query_number, query_numbers, query_range
from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.support.spans import CLIENT, SECOND, request, span
from tests.support.spans import SERVER as SERVER_KIND

WEB, CART = Instance("web"), Instance("cart")
DURATIONS = [round(2_000_000 * 1.02**n) for n in range(300)]
"""Nanoseconds from 2 ms to 750 ms, in three minutes."""
SERVER, LATENCY = "traces_service_graph_request_server_seconds", "traces_spanmetrics_latency"
QUANTILES = (0.051, 0.503, 0.901, 0.992)
"""Their ranks are no whole numbers, at which rounding would decide."""


@pytest.fixture(scope="module")
def tenant(service, shared_tenant):
    traffic = Traffic()
    for number, duration in enumerate(DURATIONS):
        traffic.calls(WEB, CART, START + number % 3 * MINUTE + SECOND, took=duration)
    traffic.queries(CART, "postgresql", START, 2)
    service.feed(traffic.exports(), tenant=shared_tenant)
    roll_up(service)
    return shared_tenant


def expected_quantile(quantile):
    """Return a quantile of the durations in seconds, with the rank that PromQL uses."""
    return DURATIONS[math.ceil(quantile * len(DURATIONS)) - 1] / 1e9


@pytest.mark.slow
@pytest.mark.parametrize("quantile", QUANTILES)
def test_quantiles_of_native_histograms_are_within_the_documented_error(service, tenant, quantile):
    for rate in (
        f'sum by (server) (rate({SERVER}{{server="cart"}}[3m]))',
        f'sum by (service) (rate({LATENCY}{{service="cart", span_kind="SPAN_KIND_SERVER"}}[3m]))',
        f'{SERVER}{{server="cart"}}',
    ):
        value = query_number(service, tenant, f"histogram_quantile({quantile}, {rate})", 3)
        assert value == pytest.approx(expected_quantile(quantile), rel=0.014)


@pytest.mark.slow
@pytest.mark.parametrize("quantile", QUANTILES)
def test_quantiles_of_classic_histograms_are_within_their_bucket(service, tenant, quantile):
    query = f'histogram_quantile({quantile}, sum(rate({SERVER}_bucket{{server="cart"}}[3m])) by (le, client, server))'

    value = query_number(service, tenant, query, 3)

    bounds = [2 ** (n / 2) * 1e-9 for n in range(28, 77)]
    above = bisect_left(bounds, expected_quantile(quantile))
    assert bounds[above - 1] * 0.999 <= value <= bounds[above] * 1.001


@pytest.mark.slow
def test_classic_buckets_are_exact(service, tenant):
    for name in (f"{SERVER}_bucket", "traces_service_graph_request_client_seconds_bucket"):
        increases = query_numbers(service, tenant, f'increase({name}{{server="cart"}}[3m])', 3)
        counts = {dict(labels)["le"]: count for labels, count in increases.items()}
        bounds = sorted(counts, key=float)
        assert len(bounds) == 50
        assert bounds[-1] == "+Inf"
        for exponent, bound in zip(range(28, 77), bounds, strict=False):
            assert float(bound) == pytest.approx(2 ** (exponent / 2) * 1e-9, rel=1e-5)
            assert counts[bound] == sum(duration <= 2 ** (exponent / 2) for duration in DURATIONS)
        assert counts["+Inf"] == len(DURATIONS)


def test_matchers_select_bounds(service, tenant):
    of_cart = f'increase({SERVER}_bucket{{server="cart", le=~"0.0335544|.Inf"}}[3m])'

    counts = {dict(labels)["le"]: count for labels, count in query_numbers(service, tenant, of_cart, 3).items()}

    assert counts == {"0.0335544": sum(duration <= 2**25 for duration in DURATIONS), "+Inf": len(DURATIONS)}


@pytest.mark.slow
def test_sums_and_counts_of_durations(service, tenant):
    total = sum(DURATIONS) / 1e9
    of_server = '{service="cart", span_kind="SPAN_KIND_SERVER"}'

    assert query_number(service, tenant, f"increase({LATENCY}_sum{of_server}[3m])", 3) == pytest.approx(total, rel=1e-9)
    assert query_number(service, tenant, f'increase({SERVER}_sum{{server="cart"}}[3m])', 3) == pytest.approx(
        total, rel=0.011
    )
    for query in (
        f"increase({LATENCY}_count{of_server}[3m])",
        f'increase({SERVER}_count{{server="cart"}}[3m])',
        f'histogram_count(increase({SERVER}{{server="cart"}}[3m]))',
        f"histogram_count({LATENCY}{of_server})",
    ):
        assert query_number(service, tenant, query, 3) == len(DURATIONS)
    sums = f'histogram_sum(increase({SERVER}{{server="cart"}}[3m]))'
    assert query_number(service, tenant, sums, 3) == pytest.approx(total, rel=0.011)


@pytest.mark.slow
def test_peers_without_spans_have_the_durations_of_their_clients(service, tenant):
    of_database = '{server="postgresql"}'

    assert query_number(service, tenant, f"increase({SERVER}_count{of_database}[3m])", 3) == 2
    assert query_number(service, tenant, f"increase({SERVER}_sum{of_database}[3m])", 3) == pytest.approx(0.002)


@pytest.mark.slow
def test_quantiles_agree_with_the_native_api(service, tenant):
    time_range = {"from": START, "to": START + 3 * MINUTE}
    edges = service.get("/api/v1/service-map", time_range, tenant=tenant)["edges"]
    (edge,) = [edge for edge in edges if edge["server"] == "cart"]
    operations = service.get("/api/v1/services/cart/operations", time_range, tenant=tenant)["operations"]
    (operation,) = [row for row in operations if row["kind"] == "server"]

    for name, quantile in (("p50", 0.5), ("p90", 0.9), ("p99", 0.99)):
        query = f'histogram_quantile({quantile}, rate({SERVER}{{server="cart"}}[3m]))'
        value = query_number(service, tenant, query, 3)
        # Ranks are counted otherwise here and there, which is one of these durations, 2 %, at most.
        assert value == pytest.approx(edge["server_ns"][name] / 1e9, rel=0.014 + 0.011 + 0.02)
        assert value == pytest.approx(operation["latency_ns"][name] / 1e9, rel=0.014 + 0.011 + 0.02)


@pytest.mark.slow
def test_range_query_returns_a_native_histogram_for_each_minute(service, tenant):
    (series,) = query_range(service, tenant, f'increase({SERVER}{{server="cart"}}[1m])', (1, 3), 60)

    for minute, (_, histogram) in enumerate(series["histograms"]):
        durations = DURATIONS[minute::3]
        assert float(histogram["count"]) == len(durations)
        assert float(histogram["sum"]) == pytest.approx(sum(durations) / 1e9, rel=0.011)
        midpoints = np.repeat(
            [math.sqrt(float(low) * float(high)) for _, low, high, _ in histogram["buckets"]],
            [int(count) for *_, count in histogram["buckets"]],
        )
        assert midpoints == pytest.approx(np.array(durations) / 1e9, rel=0.014)


def test_samples_of_native_histograms_are_cumulative(service, tenant):
    (series,) = query_instant(service, tenant, f'{SERVER}{{server="cart"}}[3m]', 3)

    counts = [float(histogram["count"]) for _, histogram in series["histograms"]]
    assert counts[-1] == len(DURATIONS)
    assert len(counts) == 3


@pytest.mark.slow
def test_sampled_spans_are_weighted(service):
    new_tenant = fresh_tenant()
    client = span(kind=CLIENT, start=START, parent=b"\1" * 8, duration=20_000_000)
    server = span(kind=SERVER_KIND, start=START, parent=client, duration=20_000_000)
    for call in (client, server):
        call.trace_state = "ot=th:c"  # a quarter of all
    service.feed([request({"web": [client], "cart": [server]})], tenant=new_tenant)
    roll_up(service)

    for query in (
        "increase(traces_service_graph_request_total[1m])",
        f"increase({SERVER}_count[1m])",
        f'increase({SERVER}_bucket{{le="+Inf"}}[1m])',
        f"histogram_count(increase({SERVER}[1m]))",
        'increase(traces_spanmetrics_calls_total{service="cart"}[1m])',
        f'increase({LATENCY}_count{{service="cart"}}[1m])',
    ):
        assert query_number(service, new_tenant, query, 1) == 4
