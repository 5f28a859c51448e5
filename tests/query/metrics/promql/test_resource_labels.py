"""Common resource attributes are labels of the series for which a query names them."""

import pytest

from tests.query.metrics.ingest import feed_requests
from tests.query.metrics.promql_queries import API, at, query_instant, values_by_labels
from tests.query.service import fresh_tenant
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

CART_1, CART_2 = {"job": "shop/cart", "instance": "1"}, {"job": "shop/cart", "instance": "2"}
MAIL = {"job": "mail"}
A, B = {"host_name": "a"}, {"host_name": "b"}


@pytest.fixture(scope="module")
def tenant(service):
    def send(name, resource, used, attributes=None):
        metrics = [
            gauge(metric, number(value, attributes or {}, at=at(0)), unit="")
            for metric, value in (("pool.used", used), ("pool.size", 10))
        ]
        return metrics_request({name: metrics}, resource=resource)

    cart = {"service.namespace": "shop", "deployment.environment.name": "prod"}
    requests = [
        send("cart", cart | {"service.instance.id": "1", "host.name": "a"}, 1),
        send("cart", cart | {"service.instance.id": "2", "host.name": "b"}, 2),
        send("mail", {}, 4),
        metrics_request(
            {"probe": [gauge("ping", number(7, {"host.name": "far"}, at=at(0)), unit="")]}, resource={"host.name": "a"}
        ),
        *(
            metrics_request(
                {"": [gauge("load", number(value, {}, at=at(0)), unit="")]}, resource={"k8s.node.name": node}
            )
            for node, value in (("n1", 3), ("n2", 5))
        ),
    ]
    tenant = fresh_tenant()
    feed_requests(service, tenant, requests)
    return tenant


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ('pool_used{service_name="mail"}', [(MAIL | {"service_name": "mail"}, 4)]),
        ('{"pool.used", "host.name"="b"}', [(CART_2 | {"host.name": "b"}, 2)]),
        ('pool_used{host_name!~"a|b"}', [(MAIL, 4)]),
        ("sum by (service_namespace) (pool_used)", [({"service_namespace": "shop"}, 3), ({}, 4)]),
        ('sum by (host_name) (pool_used{instance="1" or job=~"m\\\\w+"})', [(A, 1), ({}, 4)]),
        ('max by (host_name) (abs(last_over_time(pool_used{job="shop/cart"}[5m:1m] offset 1s)))', [(A, 1), (B, 2)]),
        ('topk by (host_name) (1, pool_used{job="shop/cart"})', [(CART_1 | A, 1), (CART_2 | B, 2)]),
        ('pool_used{host_name="b"} / pool_size', [(CART_2 | B, 0.2)]),
        ('pool_size - sum without () (pool_used{host_name="b"})', [(CART_2 | B, 8)]),
        ("pool_used / on (host_name) pool_size", [(A, 0.1), (B, 0.2), ({}, 0.4)]),
        ("sum by (host_name) (pool_used / pool_size)", [(A, 0.1), (B, 0.2), ({}, 0.4)]),
        (
            'sum by (h) (label_join(pool_used{instance="1"}, "h", "-", "service_name", "host_name"))',
            [({"h": "cart-a"}, 1)],
        ),
        (
            'pool_used{job="mail"} * on (job) group_left (service_name) target_info{job="mail"}',
            [(MAIL | {"service_name": "mail"}, 4)],
        ),
        ('count by (service_name) (target_info{service_namespace="shop"})', [({"service_name": "cart"}, 2)]),
        ("sum by (k8s_node_name) (load)", [({"k8s_node_name": "n1"}, 3), ({"k8s_node_name": "n2"}, 5)]),
        ('ping{host_name="far"}', [({"job": "probe", "host_name": "far"}, 7)]),
        ('ping{host_name="a"}', []),
        # These do not depend on resource labels.
        ("pool_used", [(CART_1, 1), (CART_2, 2), (MAIL, 4)]),
        ('target_info{instance="1"}', [(CART_1 | A | {"deployment_environment_name": "prod"}, 1)]),
        ('pool_used * on (job, instance) group_left () target_info{host_name="b"}', [(CART_2, 2)]),
        (
            'sum by (host_name) (pool_used * on (job, instance) group_left (host_name) target_info{job!=""})',
            [(A, 1), (B, 2)],
        ),
        (
            'sum by (host_name) (label_replace(pool_used, "host_name", "x", "instance", "1"))',
            [({"host_name": "x"}, 1), ({}, 6)],
        ),
    ],
)
def test_query_gets_the_labels_that_it_names(service, tenant, expression, expected):
    result = values_by_labels(query_instant(service, tenant, expression, 120))

    assert result == {tuple(sorted(labels.items())): value for labels, value in expected}


@pytest.mark.parametrize(
    ("path", "selector", "expected"),
    [
        ("label/service_name/values", None, ["cart", "mail", "probe"]),
        ("label/service_namespace/values", 'target_info{deployment_environment_name=~"prod"}', ["shop"]),
        ("label/host.name/values", 'pool_used{service_name="cart"}', ["a", "b"]),
        ("labels", 'pool_used{job="mail"}', ["__name__", "job", "service_name"]),
        ("series", 'pool_used{job="mail"}', [{"__name__": "pool_used", "job": "mail"}]),
    ],
)
def test_labels_are_listed(service, tenant, path, selector, expected):
    parameters = {"start": at(-60) / SECOND} | ({"match[]": selector} if selector else {})

    assert service.get(f"{API}/{path}", parameters, tenant=tenant)["data"] == expected
