from __future__ import annotations

import pytest
from spanhouse_query.internal_telemetry import endpoints as process
from spanhouse_query.services import endpoints as services
from spanhouse_query.traces import endpoints as traces
from spanhouse_storage import QueryCancelled


def problem(service, path, *, status=400, **parameters):
    response = service.response(path, {name.rstrip("_"): value for name, value in parameters.items()})
    assert (response.status_code, response.headers["content-type"]) == (status, "application/problem+json")
    body = response.json()
    assert (body["status"], body["instance"]) == (status, path)
    return body


def test_unknown_parameter_is_rejected_with_known_ones(service):
    body = problem(service, "/api/v1/services", form="x")

    assert (body["type"], body["parameter"]) == ("unknown-parameter", "form")
    assert " ".join(body["allowed"]) == "from to sidecars compare apdex_t steps trends checks environment"


def test_path_parameter_is_rejected_in_query(service):
    response = service.response("/api/v1/services/web/operations", {"service": "cart"})

    body = response.json()
    assert (body["type"], body["parameter"]) == ("unknown-parameter", "service")


@pytest.mark.parametrize(
    ("path", "parameter", "value", "explanation"),
    [
        ("/api/v1/services", "from", "yesterday", "RFC 3339"),
        ("/api/v1/services", "to", "now-1x", "not a duration"),
        ("/api/v1/services", "apdex_t", "5", "not a duration"),
        ("/api/v1/service-map", "format", "png", "'json', 'dot' or 'mermaid'"),
        ("/api/v1/service-map", "depth", "0", "greater than or equal to 1"),
        ("/api/v1/service-map", "min_calls", "many", "integer"),
        ("/api/v1/traces", "limit", "1001", "less than or equal to 1000"),
        ("/api/v1/traces", "min_duration", "-1s", "not a duration"),
        ("/api/v1/traces", "q", "service = ", "a string in double quotes"),
        ("/api/v1/traces", "q", 'x =~ "("', "RE2"),
        ("/api/v1/traces", "q", 'x =~ "a)"', "RE2"),
        ("/api/v1/latency", "q", "duration > 5", "a duration such as 250ms"),
        ("/api/v1/latency", "step", "0s", "longer than 0"),
        ("/api/v1/latency", "percentiles", "\u0665", "numbers from 0 to 100"),
        ("/api/v1/latency", "percentiles", "101", "numbers from 0 to 100"),
        ("/api/v1/latency", "percentiles", "50,,9", "numbers from 0 to 100"),
    ],
)
def test_invalid_parameter_is_rejected_with_explanation(service, path, parameter, value, explanation):
    body = problem(service, path, **{parameter: value})

    assert (body["type"], body["parameter"]) == ("invalid-parameter", parameter)
    assert explanation in body["detail"]


def test_invalid_filter_is_rejected_with_position(service):
    body = problem(service, "/api/v1/traces", q="kind = server and x in 5")

    assert (body["position"], body["allowed"]) == (23, ["("])


@pytest.mark.parametrize(
    ("q", "position"),
    [('service =~ "web" and operation =~ "("', 34), ('{ a = "(" } >> { a !~ "(" }', 22)],
)
def test_invalid_pattern_is_rejected_with_position(service, q, position):
    assert problem(service, "/api/v1/traces", q=q)["position"] == position


def test_cancelled_check_of_pattern_is_no_invalid_parameter(service, monkeypatch):
    async def cancel_query(*_, **__):
        raise QueryCancelled("stopped")

    monkeypatch.setattr(service.store.queries, "rows", cancel_query)

    assert problem(service, "/api/v1/traces", status=503, q='operation =~ "a"')["type"] == "query-cancelled"


def test_range_in_wrong_order_is_rejected(service):
    body = problem(service, "/api/v1/services", from_="now", to="now-1h")

    assert (body["parameter"], body["detail"]) == ("from", "from must be earlier than to")


def test_repeated_parameter_is_rejected(service):
    response = service.client.get("/api/v1/services?from=now-1h&from=now-2h")

    assert (response.status_code, response.json()["parameter"]) == (400, "from")
    assert "twice" in response.json()["detail"]


def test_unknown_path_is_not_found(service):
    assert problem(service, "/api/v2/services", status=404)["type"] == "not-found"


@pytest.mark.parametrize(
    ("path", "hint"),
    [
        ("/v1/traces", "send OTLP/HTTP to"),
        ("/v1/logs", "send OTLP/HTTP to"),
        ("/heartbeat/backup/0", "report runs to this path at"),
        ("/v1/prometheus/write", "send remote write to /v1/prometheus/write at"),
        ("/prometheus/api/v1/write", "send remote write to /v1/prometheus/write at"),
        ("/api/v1/push", "send remote write to /v1/prometheus/write at"),
    ],
)
def test_export_to_query_port_is_explained(service, path, hint):
    response = service.client.post(path)

    assert response.status_code == 404
    assert hint in response.json()["detail"]


def test_unsupported_method_is_rejected(service):
    response = service.client.post("/api/v1/services")

    assert (response.status_code, response.json()["type"]) == (405, "method-not-allowed")
    assert sorted(response.headers["allow"].split(", ")) == response.json()["allowed"] == ["GET", "HEAD"]
    assert service.client.head("/api/v1/services").status_code == 200


def test_unsupported_method_is_rejected_with_supported_ones(service):
    response = service.client.delete("/prometheus/api/v1/query")

    assert (response.status_code, response.json()["allowed"]) == (405, ["GET", "HEAD", "POST"])


def test_hints_name_parameters_of_the_endpoint():
    endpoints = {endpoint.name: endpoint for endpoint in (*services.ENDPOINTS, *traces.ENDPOINTS, *process.ENDPOINTS)}
    hints = [endpoints[name].hint for name in ("services", "operations", "search", "trace", "status")]

    assert hints == [
        "narrow the time range (from, to)",
        "narrow the time range (from, to)",
        "narrow the time range (from, to), or name a service, or add conditions to q",
        endpoints["trace"].narrowing_hint,
        "try again later",
    ]
