"""The service map and the percentiles match the telemetry of the demo shop and of services in Node.js."""

import sys
from collections import Counter, defaultdict

import numpy as np
import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_demo.third_party import FRAUD_HOST
from spanhouse_demo.topology import CATALOG_SQLITE, QUEUE, SERVICES, expected_calls

from tests.demo.expectations import EDGES, expected_failures, kinds_of
from tests.demo.node_service import FAILS_EVERY, installed_services
from tests.demo.shop_process import shop
from tests.instrumentation.running import environment, run
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import MILLISECOND, request, span
from tests.system.api import get_spans, is_log_empty, list_traces, query_promql

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

JOURNEYS = 20
SEED = 11
RELATIVE_ERROR = 0.011
MIB = 1 << 20
MIN_SEARCH_PAUSE = 350 * MILLISECOND
HTTP_SERVICES = {"storefront", "catalog", "cart", "checkout"}


def wait_for_final_map(server):
    """Return the service map when no more calls can become calls to a service that is still unknown."""

    def get_final_map():
        service_map = server.get_json("/api/v1/service-map")
        return None if service_map["meta"]["waiting"] else service_map

    return eventually(get_final_map)


def test_telemetry_of_the_shop_is_complete_and_accurate(server, tmp_path):
    with shop(tmp_path, server, "--journeys", str(JOURNEYS), "--seed", str(SEED), "--rate", "10") as process:
        assert process.await_exit() == 0, process.output
    eventually(lambda: is_log_empty(server))
    spans = [item for trace in list_traces(server) for item in get_spans(server, trace["trace_id"])]

    check_service_map(wait_for_final_map(server))
    check_percentiles(server, spans)
    check_metrics(server, spans)
    check_analysis(server, spans)


def check_service_map(service_map):
    kinds = kinds_of(SEED, JOURNEYS)
    calls, failures = expected_calls(kinds), expected_failures(kinds)
    edges = {(edge["client"], edge["server"]): edge for edge in service_map["edges"]}
    assert {ends: (edge["connection"], edge["calls"]) for ends, edge in edges.items()} == {
        (edge.client, edge.server): (edge.connection, calls[edge]) for edge in EDGES if calls[edge]
    }
    assert service_map["meta"]["completeness"] == 1
    peers = {(CATALOG_SQLITE.server, "database"), (QUEUE, "messaging"), (FRAUD_HOST, "external")}
    assert {(node["name"], node["type"]) for node in service_map["nodes"]} == peers | {
        (service.name, "service") for service in SERVICES
    }
    (queue_edge,) = (edge for edge in service_map["edges"] if edge["client"] == QUEUE)
    assert queue_edge["gap_ns"]["n"] == queue_edge["calls"]
    assert queue_edge["gap_ns"]["p50"] > 0
    for edge, count in failures.items():
        # The client may count more errors: a 404 is an error only for it.
        assert edges[edge.client, edge.server]["errors"] >= count


def check_percentiles(server, spans):
    durations = defaultdict(list)
    for service, item in spans:
        kind = Span.SpanKind.Name(item.kind).removeprefix("SPAN_KIND_").lower()
        durations[service, item.name, kind].append(item.end_time_unix_nano - item.start_time_unix_nano)
    assert len(durations) > 10
    for service in {service for service, _, _ in durations}:
        for row in server.get_json(f"/api/v1/services/{service}/operations")["operations"]:
            values = durations.pop((service, row["operation"], row["kind"]))
            latency = row["latency_ns"]
            assert row["requests"] == latency["n"] == len(values)
            assert latency["max"] == max(values)
            for level in (50, 95, 99):
                assert latency[f"p{level}"] == pytest.approx(np.percentile(values, level), rel=RELATIVE_ERROR)
    assert durations == {}


def check_metrics(server, spans):
    requests = Counter(
        f"shop/{service}" for service, item in spans if item.kind == Span.SPAN_KIND_SERVER and service in HTTP_SERVICES
    )
    samples = query_promql(server, "sum by (job) (last_over_time(http_server_request_duration_seconds_count[1h]))")
    assert {labels["job"]: value for labels, value in samples} == requests
    memory_query = 'last_over_time(process_memory_usage_bytes{job="shop/catalog"}[1h])'
    ((_, memory),) = query_promql(server, memory_query)
    assert memory > MIB


def check_analysis(server, spans):
    """Check that the analysis finds the services that cause slow and failed requests."""
    slow_searches = {"q": '{service = "catalog" and operation = "GET /search"}', "min_duration": "300ms"}
    operations = server.get_json("/api/v1/select/critical-path", **slow_searches)["operations"]
    # On a busy machine, other operations can take even longer than the pauses of the search.
    (search,) = (row for row in operations if (row["service"], row["operation"]) == ("catalog", "GET /search"))
    pauses = kinds_of(SEED, JOURNEYS).count("deep_search") * MIN_SEARCH_PAUSE
    searches = [item for service, item in spans if (service, item.name) == ("catalog", "GET /search")]
    duration = sum(item.end_time_unix_nano - item.start_time_unix_nano for item in searches)
    assert 0 < pauses <= search["critical_ns"] <= duration
    assert operations == sorted(operations, key=lambda row: -row["critical_ns"])
    traces = server.get_json("/api/v1/traces", q='{service = "payment" and status = error}')["traces"]
    assert traces
    for trace in traces:
        analysis = server.get_json(f"/api/v1/traces/{trace['trace_id']}/analysis")
        assert analysis["failures"][0]["origin"]["service"] == "payment"


def test_calls_between_node_services_are_complete(server, pytestconfig):
    traces = 25
    installed_services(pytestconfig).send(server.http_url, traces)
    eventually(lambda: is_log_empty(server))
    (edge,) = (edge for edge in server.get_json("/api/v1/service-map")["edges"] if edge["client"] == "node-web")
    assert (edge["server"], edge["connection"], edge["calls"]) == ("node-api", "rpc", traces)
    assert edge["errors"] == traces // FAILS_EVERY
    assert Counter(trace["root_service"] for trace in list_traces(server)) == {"node-web": traces}
    for name, job in (("client", "node/node-web"), ("server", "node/node-api")):
        samples = query_promql(server, f"sum by (job) ({{__name__=~'http_{name}_.*duration.*_count'}})")
        assert samples == [({"job": job}, traces)]


def test_system_metrics_are_sent_if_configured(server, tmp_path):
    variables = environment(
        server, OTEL_SERVICE_NAME="machine", OTEL_PYTHON_SYSTEM_METRICS_EXCLUDED_METRICS="process.*"
    )
    program = "from opentelemetry import metrics; metrics.get_meter_provider().force_flush()"
    assert run([sys.executable, "-c", program], tmp_path, variables).returncode == 0
    query = 'sum by (job) (system_cpu_time_seconds_total{state="idle"})'
    ((labels, idle_seconds),) = eventually(lambda: query_promql(server, query))
    assert labels == {"job": "machine"}
    assert idle_seconds > 0


def test_server_stores_its_own_metrics(tmp_path):
    options = ("--self-metrics-interval=1s", "--metrics-segment-age=100ms")
    with running_server("up", tmp_path / "data", *options) as server:
        server.export(request({"web": [span(), span()]}))

        def is_counted():
            samples = query_promql(server, "spanhouse_spans_accepted_total", tenant="_spanhouse")
            return [(labels["tenant"], labels["job"], value) for labels, value in samples] == [
                ("default", "spanhouse", 2)
            ]

        eventually(is_counted)
        assert server.stop() == 0
