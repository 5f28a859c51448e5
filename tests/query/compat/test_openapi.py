"""Answers of the APIs of Jaeger and Tempo have the schemas of the OpenAPI document."""

from __future__ import annotations

import pytest

from tests.query.compat.traces import TRACE_ID, shop_trace
from tests.query.http_api.schemas import validator
from tests.support.clock import current_time
from tests.support.spans import SECOND, request

RANGE = {"query.startTimeMin": "now-1h", "query.startTimeMax": "now"}
JAEGER = {
    "/api/services": {},
    "/api/services/{service}/operations": {},
    "/api/operations": {"service": "web"},
    "/api/dependencies": {},
    "/api/traces": {"service": "web"},
    "/api/traces/{trace_id}": {},
    "/api/v3/services": {},
    "/api/v3/operations": {"service": "web"},
    "/api/v3/dependencies": {},
    "/api/v3/capabilities": {},
    "/api/v3/traces": RANGE,
    "/api/v3/spans": RANGE,
    "/api/v3/trace-summaries": RANGE,
    "/api/v3/traces/{trace_id}": {},
}
TEMPO = {
    "/tempo/api/echo": {},
    "/tempo/api/status/buildinfo": {},
    "/tempo/api/search": {"q": "{ span.http.response.status_code > 0 } | by(name)"},
    "/tempo/api/search/tags": {},
    "/tempo/api/v2/search/tags": {},
    "/tempo/api/search/tag/{tag}/values": {},
    "/tempo/api/v2/search/tag/{tag}/values": {},
    "/tempo/api/traces/{trace_id}": {},
    "/tempo/api/v2/traces/{trace_id}": {},
    "/tempo/api/metrics/query_range": {"q": "{} | rate() by (span.http.response.status_code)"},
    "/tempo/api/metrics/query": {"q": "{} | quantile_over_time(duration, .5)"},
}
LOKI = {
    "/loki/api/v1/query_range": {"query": "{}"},
    "/loki/api/v1/query": {"query": "vector(1)+vector(1)"},
    "/loki/api/v1/labels": {},
    "/loki/api/v1/label": {},
    "/loki/api/v1/series": {},
    "/loki/api/v1/label/{name}/values": {},
}
FAULTY_REQUESTS = {
    "/loki/api/v1/query_range": {"query": "{"},
    "/api/operations": {},
    "/api/traces": {},
    "/api/traces/{trace_id}": {},
    "/api/v3/traces": {},
    "/api/v3/traces/{trace_id}": {},
    "/tempo/api/search": {"q": "{"},
    "/tempo/api/metrics/query": {},
    "/tempo/api/traces/{trace_id}": {},
}


@pytest.fixture(scope="module")
def tenant(service, shared_tenant):
    service.feed([request(shop_trace(start=current_time() - SECOND))], tenant=shared_tenant)
    return shared_tenant


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "parameters", "trace_id", "status"),
    [
        *((path, parameters, TRACE_ID.hex(), 200) for path, parameters in (JAEGER | TEMPO | LOKI).items()),
        *((path, parameters, "no id", 400) for path, parameters in FAULTY_REQUESTS.items()),
    ],
)
@pytest.mark.enumerates
def test_answer_has_the_documented_schema(service, tenant, path, parameters, trace_id, status):
    document = service.get("/openapi.json")

    response = service.response(
        path.format(service="web", tag="name", name="level", trace_id=trace_id), parameters, tenant=tenant
    )

    assert response.status_code == status
    media_type = response.headers["content-type"].partition(";")[0]
    schema = document["paths"][path]["get"]["responses"][str(status)]["content"][media_type]["schema"]
    body = response.json() if media_type == "application/json" else response.text
    validator(document, schema).validate(body)
