"""A key with dots can be a path into an attribute that is a map."""

import pytest

from tests.query.compat.traces import START
from tests.support.logs import record
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

TENANT = "map-paths"
FILLER = {"note": "x\n" * 10_000, "text": "y" * 200, "nothing": None}
ATTRIBUTES = {
    "gold": {"order": {**FILLER, "customer": {"tier": "gold", "age": 300}, "tags": ["a", "b"], "paid": True}},
    "decoy": {"order": {"tier": "gold", "seller": {"customer": {"tier": "gold"}}, "customer": {"tier": "tin"}}},
    "dotted": {"order": {"customer": {"age": 1.5}, "customer.tier": "gold"}},
    "outer": {"order.customer": {"tier": "gold"}},
    "flat": {"order.customer.tier": "gold", "order": "text"},
    "list": {"order": ["gold"]},
}


@pytest.fixture(scope="module")
def orders(service):
    requests = []
    for name, attributes in ATTRIBUTES.items():
        pairs = record(attributes=attributes).attributes
        item = span(name, start=START)
        item.attributes.extend(pairs)
        item.events.add(name="placed", attributes=pairs)
        requests.append(request({"web": [item]}))
    requests[0].resource_spans[0].resource.attributes.extend(record(attributes={"site": {"zone": "a"}}).attributes)
    service.feed(requests, tenant=TENANT)
    return service


@pytest.mark.parametrize(
    ("q", "names"),
    [
        ('order.customer.tier = "gold"', {"gold", "dotted", "outer", "flat"}),
        ('order.customer.tier != "gold"', {"decoy"}),
        ("order.customer.age > 2", {"gold"}),
        ("order.customer.age:*", {"gold", "dotted"}),
        ('order.tags in ("b", "c") and order.paid = true', {"gold"}),
        ('event."order.customer.tier" =~ "^t"', {"decoy"}),
        ('site.zone = "a"', {"gold"}),
    ],
)
def test_path_selects_only_its_member(orders, q, names):
    traces = orders.get("/api/v1/traces", {"q": q, "from": "now-3h"}, tenant=TENANT)["traces"]

    assert {trace["root_operation"] for trace in traces} == names
