import pytest

from tests.query.metrics.ingest import feed_requests
from tests.support.clock import current_time
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow


def test_service_with_a_namespace_in_its_name_is_separate(service, tenant):
    start = current_time() - 60 * SECOND
    call = span(kind=CLIENT, start=start)
    export = request({"billing": [call], "wholesale/billing": [span(kind=SERVER, parent=call, start=start)]})
    for part, namespace in zip(export.resource_spans, ("retail", "wholesale"), strict=True):
        part.resource.attributes.extend(key_values({"service.namespace": namespace}))
    service.feed([export], tenant=tenant)
    resource = {"service.namespace": "wholesale", "team": "accounts"}
    feed_requests(service, tenant, [metrics_request({"billing": [gauge("invoices", number(1))]}, resource=resource)])

    services = service.get("/api/v1/services", {"compare": "true"}, tenant=tenant)["services"]
    (series,) = service.get("/api/v1/edges/billing/wholesale%2Fbilling", tenant=tenant)["series"]

    assert {row["service"]: row["team"] for row in services} == {"billing": "retail", "wholesale/billing": "wholesale"}
    assert series["calls"] == 1
