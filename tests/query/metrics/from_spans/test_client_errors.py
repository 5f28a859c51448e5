"""The counter of responses with a status from 400 to 499."""

import pytest

from tests.query.metrics.from_spans.asking import API, START, at, query_number, query_numbers
from tests.support.spans import CLIENT, SERVER, request, span

METRIC = "traces_spanmetrics_client_errors_total"


def answered(attributes, kind=SERVER):
    return span("GET /", kind=kind, start=START, attributes=attributes)


@pytest.fixture(scope="module")
def tenant(service, shared_tenant):
    web = [answered({"http.response.status_code": code}) for code in (200, 302, 401, 401, 404, 500)]
    web += [answered({"http.status_code": "404"}), answered({"http.response.status_code": 429}, CLIENT)]
    web[2].trace_state = "ot=th:8"  # sampled at one half
    stock = [answered({"rpc.grpc.status_code": code, "http.status_code": 200}) for code in (0, 8, 14, 16)]
    stock.append(answered({"rpc.response.status_code": "UNAUTHENTICATED"}))
    service.feed([request({"web": web, "stock": stock})], tenant=shared_tenant)
    return shared_tenant


def test_server_spans_count_by_their_status(service, tenant):
    counts = query_numbers(service, tenant, f"sum by (service, code) (increase({METRIC}[1m]))", 1)

    assert {(service[1], code[1]): count for (code, service), count in counts.items()} == {
        ("web", "401"): 3,
        ("web", "404"): 2,
        ("stock", "401"): 2,
        ("stock", "429"): 1,
    }
    assert query_number(service, tenant, f'sum(increase({METRIC}{{code=~"404|429"}}[2d]))', 5) == 3


def test_codes_are_listed_and_have_exemplars(service, tenant):
    times = {"start": at(-1), "end": at(1)}
    exemplars = service.get(f"{API}/query_exemplars", {"query": f'{METRIC}{{service="web"}}', **times}, tenant=tenant)

    assert service.get(f"{API}/label/code/values", times, tenant=tenant)["data"] == ["401", "404", "429"]
    assert sorted(series["seriesLabels"]["code"] for series in exemplars["data"]) == ["401", "404"]
