from __future__ import annotations

import pytest

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.slow

START = NOW - SECOND
FIRST, TWIN, OTHER = (bytes.fromhex(text + "00" * 11) for text in ("d9ed5abf01", "d9ed5abf02", "ffffffff03"))
PATH = "/api/v1/traces"


@pytest.fixture(scope="module")
def tenant(service):
    """Feed three traces, two of which have ids with the same prefix."""
    tenant = fresh_tenant()
    spans = [span("GET", trace_id=trace_id, start=START) for trace_id in (FIRST, TWIN, OTHER)]
    service.feed([request({"web": spans})], tenant=tenant)
    return tenant


@pytest.mark.parametrize(("prefix", "trace_id"), [("D9ED5ABF01", FIRST), ("ffffffff", OTHER), ("f" * 8 + "03", OTHER)])
def test_unique_prefix_of_id_is_enough(service, tenant, prefix, trace_id):
    (sender,) = service.get(f"{PATH}/{prefix}", tenant=tenant)["resourceSpans"]
    analysis = service.get(f"{PATH}/{prefix}/analysis", tenant=tenant)
    comparison = service.get(f"{PATH}/compare", {"trace": prefix, "base": TWIN.hex()}, tenant=tenant)

    assert sender["scopeSpans"][0]["spans"][0]["traceId"] == trace_id.hex()
    assert (analysis["trace_id"], comparison["trace_id"]) == (trace_id.hex(), trace_id.hex())


def test_ambiguous_prefix_is_rejected_with_candidates(service, tenant):
    response = service.response(f"{PATH}/compare", {"trace": OTHER.hex(), "base": "d9ed5abf"}, tenant=tenant)

    problem = response.json()
    assert (response.status_code, problem["parameter"]) == (400, "base")
    assert (problem["detail"], problem["allowed"]) == (
        "2 traces begin with d9ed5abf: use more digits",
        [FIRST.hex(), TWIN.hex()],
    )


def test_64_bit_id_takes_precedence_over_prefix(service):
    tenant, short = fresh_tenant(), "48485a3953bb6124"
    ids = [bytes(8) + bytes.fromhex(short), bytes.fromhex(short) + b"\1" * 8]
    service.feed([request({"web": [span("GET", trace_id=trace_id, start=START) for trace_id in ids]})], tenant=tenant)

    (sender,) = service.get(f"{PATH}/{short}", tenant=tenant)["resourceSpans"]
    assert sender["scopeSpans"][0]["spans"][0]["traceId"] == ids[0].hex()


def test_unknown_prefix_is_not_found(service, tenant):
    response = service.response(f"{PATH}/d9ed5abf03", tenant=tenant)

    assert (response.status_code, response.json()["detail"]) == (404, "there is no trace d9ed5abf03…")


def test_trace_names_its_service_before_the_resource_is_stored(service):
    tenant = fresh_tenant()
    service.feed([request({"web": [span("GET", trace_id=FIRST, start=START)]}, version="1")], tenant=tenant)
    service.store.command("DELETE FROM resources WHERE tenant = {tenant:String}", {"tenant": tenant})

    def read_processes():
        (trace,) = service.get(f"/api/traces/{FIRST.hex()}", tenant=tenant)["data"]
        return [(process["serviceName"], len(process["tags"])) for process in trace["processes"].values()]

    (sender,) = service.get(f"{PATH}/{FIRST.hex()}", tenant=tenant)["resourceSpans"]
    assert sender["resource"] == {"attributes": [{"key": "service.name", "value": {"stringValue": "web"}}]}
    assert read_processes() == [("web", 0)]

    service.feed([request({"web": [span("GET", start=START)]}, version="1")], tenant=tenant)
    assert read_processes() == [("web", 1)]
