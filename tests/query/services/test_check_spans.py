from __future__ import annotations

import pytest

from tests.support.clock import current_time
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

AGENT = "spanhouse-agent"


@pytest.fixture(scope="module")
def get(service, shared_tenant):
    """Store two checks of web by two versions of the agent, and a check of a service that sends no spans."""
    for version, age in [("1", 200), ("2", 100)]:
        start = current_time() - age * SECOND
        check = span("check web", kind=CLIENT, start=start, error=True, attributes={"peer.service": "web"})
        other = span("check mail", kind=CLIENT, start=start, attributes={"peer.service": "mail"})
        answer = span("GET /", kind=SERVER, parent=check, start=start)
        service.feed(
            [request({AGENT: [check, other]}, version=version), request({"web": [answer]})], tenant=shared_tenant
        )
    return lambda path, **parameters: service.get(f"/api/v1/{path}", parameters, tenant=shared_tenant)


@pytest.mark.parametrize(
    ("path", "parameters", "including"),
    [
        ("services", {"compare": "true"}, {"checks": "true"}),
        ("latency", {"group_by": "service"}, {"checks": "true"}),
        ("latency", {"group_by": "service,operation"}, {"service": AGENT}),
        ("latency", {"group_by": "service", "exact": "true"}, {"q": "status = error"}),
        ("releases", {}, {"services": AGENT}),
        ("service-map", {}, {"service": AGENT}),
        ("service-map", {"group_by": "service.name"}, {"checks": "true"}),
        ("service-map/diff", {}, {"q": "status = error"}),
    ],
)
def test_checks_count_only_on_request(get, path, parameters, including):
    assert AGENT not in str(get(path, **parameters))
    assert AGENT in str(get(path, **parameters, **including))


def test_checked_service_keeps_its_requests(get):
    for parameters in ({}, {"group_by": "service.name"}):
        service_map = get("service-map", **parameters)
        assert [(node["name"], node["requests"]) for node in service_map["nodes"]] == [("web", 2)]
    assert AGENT not in str(get("topology"))


def test_traces_of_checks_stay_available(get):
    assert {trace["root_service"] for trace in get("traces")["traces"]} == {AGENT}
    assert len(get(f"services/{AGENT}/operations")["operations"]) == 2
