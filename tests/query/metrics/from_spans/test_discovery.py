import pytest
from spanhouse_query.metrics.from_spans import exemplars

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import API, MINUTE, START, at, query_instant, query_number
from tests.query.metrics.ingest import feed
from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.support.metrics import counter, number
from tests.support.spans import MILLISECOND, SECOND

WEB, CART = Instance("web"), Instance("cart")
TOTAL = "traces_service_graph_request_total"


@pytest.fixture
def tenant(service, tenant):
    traffic = Traffic()
    for minute in range(3):
        for milliseconds in (10, 20, 30):
            traffic.calls(
                WEB, CART, START + minute * MINUTE, took=milliseconds * MILLISECOND, failed=milliseconds == 20
            )
    service.feed(traffic.exports(), tenant=tenant)
    roll_up(service)
    return tenant


def get_data(service, tenant, path, **parameters):
    return service.get(f"{API}{path}", {"start": at(0), "end": at(3), **parameters}, tenant=tenant)["data"]


@pytest.mark.slow
def test_series_and_labels_are_listed(service, tenant):
    series = {"__name__": TOTAL, "client": "web", "server": "cart"}

    assert get_data(service, tenant, "/series", **{"match[]": TOTAL}) == [series]
    assert get_data(
        service, tenant, "/series", **{"match[]": '{__name__=~".+graph_request_total", server="cart"}'}
    ) == [series]
    assert get_data(service, tenant, "/labels", **{"match[]": TOTAL}) == ["__name__", "client", "server"]
    assert get_data(service, tenant, "/label/server/values") == ["cart"]
    assert get_data(service, tenant, "/label/span_kind/values", **{"match[]": '{service="cart"}'}) == [
        "SPAN_KIND_SERVER"
    ]
    les = get_data(service, tenant, "/label/le/values", **{"match[]": "traces_spanmetrics_latency_bucket"})
    assert len(les) == 50


@pytest.mark.slow
def test_series_of_another_time_are_not_listed(service, tenant):
    assert get_data(service, tenant, "/series", start=at(-30), end=at(-10), **{"match[]": TOTAL}) == []


@pytest.mark.slow
def test_empty_store_has_no_metrics(service):
    new_tenant = fresh_tenant()
    assert get_data(service, new_tenant, "/labels") == []
    assert service.get(f"{API}/metadata", tenant=new_tenant)["data"] == {}


@pytest.mark.slow
def test_metadata_has_types_and_units(service, tenant):
    metadata = service.get(f"{API}/metadata", tenant=tenant)["data"]

    assert {name: (entry["type"], entry["unit"]) for name, (entry,) in metadata.items()} == {
        TOTAL: ("counter", ""),
        "traces_service_graph_request_failed_total": ("counter", ""),
        "traces_service_graph_request_server_seconds": ("histogram", "s"),
        "traces_service_graph_request_client_seconds": ("histogram", "s"),
        "traces_service_graph_request_messaging_system_seconds": ("histogram", "s"),
        "traces_spanmetrics_calls_total": ("counter", ""),
        "traces_spanmetrics_client_errors_total": ("counter", ""),
        "traces_spanmetrics_latency": ("histogram", "s"),
        "traces_span_metrics_calls_total": ("counter", ""),
        "traces_span_metrics_duration_milliseconds": ("histogram", "ms"),
        "traces_span_metrics_duration_seconds": ("histogram", "s"),
        "spanhouse_service_requests_total": ("counter", ""),
        "spanhouse_service_request_client_errors_total": ("counter", ""),
        "spanhouse_service_request_seconds": ("histogram", "s"),
        "spanhouse_service_request_failed_seconds": ("histogram", "s"),
        "spanhouse_service_spans_total": ("counter", ""),
        "spanhouse_service_span_seconds": ("histogram", "s"),
        "spanhouse_service_calls_total": ("counter", ""),
        "spanhouse_service_calls_failed_total": ("counter", ""),
        "spanhouse_service_message_wait_seconds": ("histogram", "s"),
    }


@pytest.mark.slow
def test_exemplars_of_calls_are_traces_of_each_minute(service, tenant):
    bucket = "traces_service_graph_request_server_seconds_bucket"
    query = f"histogram_quantile(0.9, sum(rate({bucket}[5m])) by (le, server))"
    edge = service.get("/api/v1/service-map", {"from": START, "to": START + 3 * MINUTE}, tenant=tenant)["edges"][0]

    (series,) = get_data(service, tenant, "/query_exemplars", query=query)

    assert series["seriesLabels"] == {"__name__": bucket, "client": "web", "server": "cart"}
    assert {exemplar["timestamp"] for exemplar in series["exemplars"]} == {
        START // SECOND + 60 * minute for minute in range(3)
    }
    assert {exemplar["value"] for exemplar in series["exemplars"]} == {"0.02", "0.03"}
    assert set(edge["exemplars"]) <= {exemplar["labels"]["trace_id"] for exemplar in series["exemplars"]}
    (errors,) = get_data(service, tenant, "/query_exemplars", query="traces_service_graph_request_failed_total")
    assert len(errors["exemplars"]) == 3


@pytest.mark.slow
def test_limit_of_exemplars_counts_only_matching_series(service, tenant, monkeypatch):
    traffic = Traffic()
    for minute in range(3):
        traffic.queries(Instance("api"), "redis", START + minute * MINUTE)
    service.feed(traffic.exports(), tenant=tenant)
    roll_up(service)
    query = f'{TOTAL}{{connection_type!="database"}}'
    (expected,) = get_data(service, tenant, "/query_exemplars", query=query)

    monkeypatch.setattr(exemplars, "_MAX_ROWS", 3)
    assert get_data(service, tenant, "/query_exemplars", query=query) == [expected]

    monkeypatch.setattr(exemplars, "_MAX_ROWS", 1)
    (series,) = get_data(service, tenant, "/query_exemplars", query=query)
    assert 0 < len(series["exemplars"]) <= 3


@pytest.mark.slow
def test_exemplars_of_spans_are_the_slowest_of_each_minute(service, tenant):
    query = 'traces_spanmetrics_latency_bucket{service="cart"}'

    (series,) = get_data(service, tenant, "/query_exemplars", query=query)

    assert [exemplar["value"] for exemplar in series["exemplars"]] == ["0.03"] * 3
    for exemplar in series["exemplars"]:
        assert service.response(f"/api/v1/traces/{exemplar['labels']['trace_id']}", tenant=tenant).status_code == 200


@pytest.mark.slow
def test_received_metrics_replace_the_calls_of_their_clients(service, tenant):
    def receive(client):
        points = [number(7.0, {"client": client, "server": "b"}, at=START + minute * MINUTE) for minute in (1, 3)]
        feed(service, tenant, {"generator": [counter("traces_service_graph_request", *points, unit="")]})

    receive("a")
    assert query_number(service, tenant, f'{TOTAL}{{client="web"}}', 3) == 9

    receive("web")
    assert query_number(service, tenant, f'{TOTAL}{{client="web"}}', 3) == 7
    assert {series["server"] for series in get_data(service, tenant, "/series", **{"match[]": TOTAL})} == {"b"}
    both = query_instant(service, tenant, '{__name__=~"traces_service_graph_request(_failed)?_total"}', 3)
    assert {(series["metric"]["__name__"], series["metric"]["client"]) for series in both} == {
        (TOTAL, "a"),
        (TOTAL, "web"),
        ("traces_service_graph_request_failed_total", "web"),
    }
    sums = '{__name__=~"traces_service_graph_request(_failed)?_total"}'
    assert query_number(service, tenant, f"sum(last_over_time({sums}[5m]))", 3) >= 7
