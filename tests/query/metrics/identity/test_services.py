"""The service of a metric is the one that the spans of its resource have."""

import pytest
from spanhouse_storage.semantics.service_names import find_service

from tests.query.metrics.identity.resources import level, send
from tests.query.metrics.ingest import numbers
from tests.query.metrics.promql_queries import at, query_instant, values_by_labels
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

RANGE = {"from": at(-60) / SECOND, "to": at(120) / SECOND}
RESOURCES = {
    "api": {"service.name": "api", "service.namespace": "prod"},
    "staging/api": {"service.name": "api", "service.namespace": "staging", "deployment.environment": "test"},
    "shop/web": {"service.name": "web", "service.namespace": "shop"},
    "cart": {"k8s.deployment.name": "cart", "k8s.pod.name": "cart-1", "k8s.container.name": "app"},
    "backup": {"k8s.cronjob.name": "backup", "k8s.job.name": "backup-29"},
    "proxy": {"k8s.pod.name": "alone", "k8s.container.name": "proxy"},
    "unknown_service": {"k8s.node.name": "north"},
}
VALUES = {name: value for value, name in enumerate(RESOURCES)}


@pytest.fixture(scope="module")
def tenant(service):
    """`staging/api` has sent no span, and `shop/web` is stored as with `qualify_service_names: always`."""
    service.store.command("INSERT INTO service_claims VALUES ('names', 'api', 'prod', 1, now())")
    send(service, "names", [({"service.name": "shop/web", "service.namespace": "shop"}, [level(1, "other")])])
    send(service, "names", [(resource, [level(VALUES[name])]) for name, resource in RESOURCES.items()])
    return "names"


def test_label_has_the_service(service, tenant):
    result = values_by_labels(query_instant(service, tenant, "sum by (spanhouse_service) (level)", 60))

    assert result == {(("spanhouse_service", name),): value for name, value in VALUES.items()}


@pytest.mark.parametrize("name", RESOURCES)
def test_matcher_filter_and_catalogue_select_the_service(service, tenant, name):
    result = query_instant(service, tenant, f'level{{spanhouse_service="{name}"}}', 60)
    parameters = {**RANGE, "metric": "level", "q": f'service = "{name}"', "group_by": "service"}
    (entry,) = service.get("/api/v1/metrics", {**RANGE, "name": "level", "service": name}, tenant=tenant)["metrics"]

    assert list(values_by_labels(result).values()) == [VALUES[name]]
    assert numbers(service.get("/api/v1/metrics/query", parameters, tenant=tenant)) == {(name,): VALUES[name]}
    assert (entry["services"], entry["series"]) == ([name], 1)


def test_job_and_service_name_stay(service, tenant):
    (series,) = query_instant(service, tenant, 'level{service_name="api", spanhouse_environment="test"}', 60)

    assert (series["metric"]["job"], series["metric"]["service_name"]) == ("staging/api", "api")


def test_promql_for_a_rule_selects_the_same_service(service, tenant):
    parameters = {"metric": "level", "q": 'service = "api"', "group_by": "service"}
    query = service.get("/api/v1/metrics/promql", parameters, tenant=tenant)["query"]

    assert values_by_labels(query_instant(service, tenant, query, 60)) == {(("spanhouse_service", "api"),): 0}


def test_promql_for_a_rule_selects_a_workload(service):
    send(service, "workloads", [(RESOURCES["cart"], [level(7)])])
    parameters = {"metric": "level", "q": 'service = "cart"'}
    query = service.get("/api/v1/metrics/promql", parameters, tenant="workloads")["query"]

    assert values_by_labels(query_instant(service, "workloads", query, 60)) == {(): 7}


def test_native_module_and_python_find_the_same_service(service, tenant):
    rows = service.store.rows("SELECT DISTINCT service, attributes FROM resources WHERE tenant = 'names'")

    assert len(rows) == len(RESOURCES) + 1
    assert [row["service"] for row in rows] == [find_service(row["attributes"]) for row in rows]
