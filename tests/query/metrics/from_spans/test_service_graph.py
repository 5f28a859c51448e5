import random

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import API, MINUTE
from tests.query.service import fresh_tenant
from tests.support.call_graphs import call_graph, segments
from tests.support.clock import NOW
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

RANGE = 9000
"""Seconds before `END`: what `$__range` is replaced by."""
END = NOW // MINUTE * MINUTE + 70 * MINUTE


@pytest.fixture(scope="module")
def tenant(service):
    tenant = fresh_tenant()
    for bodies in segments(random.Random(5), call_graph(random.Random(6), traces=60)):
        service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)
    roll_up(service)
    return tenant


def evaluate(service, tenant, query):
    """Return values at END by the values of the labels, in the order of the label names."""
    parameters = {"query": query.replace("$__range", f"{RANGE}s"), "time": END / SECOND}
    result = service.get(f"{API}/query", parameters, tenant=tenant)["data"]["result"]
    return {tuple(text for _, text in sorted(series["metric"].items())): float(series["value"][1]) for series in result}


def test_rates_by_client_and_server_equal_the_map(service, tenant):
    edges = service.get("/api/v1/service-map", {"from": END - RANGE * SECOND, "to": END}, tenant=tenant)["edges"]
    calls = {}
    errors = {}
    for edge in edges:
        ends = (edge["client"], edge["server"])
        calls[ends] = calls.get(ends, 0) + edge["calls"]
        errors[ends] = errors.get(ends, 0) + edge["errors"]

    rates = evaluate(service, tenant, "sum by (client, server) (rate(traces_service_graph_request_total{}[$__range]))")
    error_rates = evaluate(
        service,
        tenant,
        "sum by (client, server) (rate(traces_service_graph_request_failed_total{}[$__range]))",
    )

    assert len(calls) > 5
    assert {ends: rate * RANGE for ends, rate in rates.items()} == pytest.approx(calls, abs=1e-6)
    assert {ends: rate * RANGE for ends, rate in error_rates.items()} == pytest.approx(errors, abs=1e-6)


def test_mean_durations_are_below_the_maximum_on_the_map(service, tenant):
    edges = service.get("/api/v1/service-map", {"from": END - RANGE * SECOND, "to": END}, tenant=tenant)["edges"]
    seconds = evaluate(
        service,
        tenant,
        "sum by (client, server) (rate(traces_service_graph_request_server_seconds_sum{}[$__range]))",
    )
    count = "sum by (client, server) (rate(traces_service_graph_request_server_seconds_count{}[$__range]))"
    counts = evaluate(service, tenant, count)

    for edge in edges:
        view = edge["server_ns"] if edge["server_type"] == "service" else edge["client_ns"]
        ends = (edge["client"], edge["server"])
        if view["n"] and sum((other["client"], other["server"]) == ends for other in edges) == 1:
            assert round(counts[ends] * RANGE, 6) == view["n"]
            assert 0 < seconds[ends] / counts[ends] <= view["max"] / SECOND * 1.011


def test_quantiles_of_classic_and_native_histograms_agree(service, tenant):
    classic = evaluate(
        service,
        tenant,
        "histogram_quantile(0.901, sum(rate(traces_service_graph_request_server_seconds_bucket{}[$__range])) "
        "by (le, client, server))",
    )
    native = evaluate(
        service,
        tenant,
        "histogram_quantile(0.901, sum(rate(traces_service_graph_request_server_seconds{}[$__range])) "
        "by (client, server))",
    )

    assert classic.keys() == native.keys() != set()
    for ends, quantile in classic.items():
        assert native[ends] / 1.5 <= quantile <= native[ends] * 1.5 or quantile <= 2**14 * 1e-9


def test_group_lists_connection_types(service, tenant):
    parameters = {
        "query": "group by (client, connection_type, server) "
        "(last_over_time(traces_service_graph_request_total{}[2h]))",
        "time": END / SECOND,
    }
    result = service.get(f"{API}/query", parameters, tenant=tenant)["data"]["result"]

    kinds = {series["metric"].get("connection_type", "") for series in result}
    assert kinds == {"", "database", "messaging_system", "virtual_node"}


def test_queries_of_the_span_table(service, tenant):
    rate = 'topk(5, sum(rate(traces_spanmetrics_calls_total{span_kind="SPAN_KIND_SERVER"}[$__range])) by (span_name))'
    busiest = evaluate(service, tenant, rate)
    names = "|".join(name for (name,) in busiest)
    errors = evaluate(
        service,
        tenant,
        f'topk(5, sum(rate(traces_spanmetrics_calls_total{{status_code="STATUS_CODE_ERROR",span_name=~"{names}"}}'
        "[$__range])) by (span_name))",
    )
    ((name,), _) = next(iter(busiest.items()))
    of_name = f'traces_spanmetrics_latency_bucket{{span_name=~"{name}"}}'
    duration = evaluate(service, tenant, f"histogram_quantile(.9, sum(rate({of_name}[$__range])) by (le))")

    assert 0 < len(busiest) <= 5
    assert set(errors) <= set(busiest)
    assert duration[()] > 0


def test_queries_of_the_focused_service_graph(service, tenant):
    both = (
        'sum by (client, server) (rate(traces_service_graph_request_total{client="web"}[$__range])) OR '
        'sum by (client, server) (rate(traces_service_graph_request_total{server="web"}[$__range]))'
    )

    rates = evaluate(service, tenant, both)

    assert rates
    assert all("web" in ends for ends in rates)
