"""The counters of log records."""

import anyio
import pytest
from spanhouse_alerting.evaluation.catalogue import Catalogue
from spanhouse_query.http_api.tenant_queries import TenantQueries

from tests.query.metrics.from_spans.asking import API, MINUTE, START, at, query_number, query_numbers
from tests.support.logs import ERROR, INFO, logs_request, record, store_logs


@pytest.fixture(scope="module")
def with_logs(service, shared_tenant):
    web = [record("failed", at=START + n * MINUTE // 2, severity=ERROR + n % 4) for n in range(-1, 11)]
    db = [record("ü", at=START, severity=INFO, attributes={"key": "value"}), record("", at=START)]
    store_logs(service.store, logs_request({"web": web, "db": db}), tenant=shared_tenant)
    return shared_tenant


def test_increase_equals_count_of_search(service, with_logs):
    found = service.get("/api/v1/logs", {"from": START, "to": START + 5 * MINUTE}, tenant=with_logs)["logs"]

    assert query_number(service, with_logs, "sum(increase(logs_records_total[5m]))", 5) == len(found) == 12
    assert query_numbers(service, with_logs, 'increase(logs_records_total{severity!~"i.*"}[5m])', 5) == {
        (("service", "web"), ("severity", "error")): 10,
        (("service", "db"), ("severity", "unspecified")): 1,
    }


def test_bytes_are_those_of_bodies_and_attributes(service, with_logs):
    assert query_number(service, with_logs, 'sum(increase(logs_bytes_total{service="db"}[1m]))', 1) == 10


@pytest.mark.slow
def test_metrics_exist_only_for_tenant_with_logs(service, with_logs, tenant):
    async def is_known_to_rules(name):
        with TenantQueries(service.store, name).context(START // 10**6) as context:
            return "logs_records_total" in await Catalogue.read(context, {"logs_records_total"})

    times = {"start": at(0), "end": at(5)}
    for name, expected in [(with_logs, ["logs_bytes_total", "logs_records_total"]), (tenant, [])]:
        assert sorted(service.get(f"{API}/metadata", tenant=name)["data"]) == expected
        assert service.get(f"{API}/label/__name__/values", times, tenant=name)["data"] == expected
        assert anyio.run(is_known_to_rules, name) == bool(expected)
    assert query_numbers(service, tenant, "increase(logs_records_total[5m])", 5) == {}
    assert service.get(f"{API}/label/service/values", times, tenant=with_logs)["data"] == ["db", "web"]
    assert (
        service.get(f"{API}/query_exemplars", {"query": "logs_records_total", **times}, tenant=with_logs)["data"] == []
    )
