"""Lists of label names and values are made from a few series, but agree with the list of all series."""

import pytest

from tests.query.metrics.ingest import MINUTE, START, feed
from tests.query.service import fresh_tenant
from tests.support.metrics import counter, gauge, number
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

RANGE = {"start": START // SECOND, "end": (START + 60 * MINUTE) // SECOND}
ROOMS = [{"room": f"room-{room}"} for room in range(8)]


def points(attributes):
    return [number(1, own, at=START + minute * MINUTE) for own in attributes for minute in (1, 2)]


@pytest.fixture(scope="module")
def house(service):
    """Return a tenant in which single series have labels that all others lack."""
    tenant = fresh_tenant()
    odd = [{"a.b": "1", "a_b": "2"}, {"2nd": "x"}, {"shard": "own"}, {"job": "own"}, {"host.name": "own"}, {"none": ""}]
    for shard in "xyz":
        metrics = [gauge("load", *points(ROOMS + odd), unit=""), counter("visits", *points(ROOMS))]
        feed(service, tenant, {"web": metrics, "": metrics[:1]}, resource={"shard": shard, "host.name": "node"})
    feed(service, tenant, {"cart": [gauge("heat", *points(ROOMS), unit="")]})
    feed(service, tenant, {"cart": [gauge("heat", *points(ROOMS[5:6]), unit="")]}, scope="other")
    feed(service, tenant, {"cart": [gauge("visits_total", *points(ROOMS[3:4]), unit="")]})
    feed(service, tenant, {"cart": [counter("visits", *points(ROOMS))]})
    return tenant


@pytest.mark.parametrize("selector", ['{__name__=~".+"}', '{room="room-2"}', '{job="web"}', "heat", "visits_total"])
def test_listed_labels_are_those_of_all_series(service, house, selector):
    def get(path, match=selector):
        return service.get(f"/prometheus/api/v1/{path}", {"match[]": match, **RANGE}, tenant=house)["data"]

    series = get("series")
    names = {name for labels in series for name in labels}

    assert names <= set(get("labels")) <= names | {"host_name", "service_name"}
    for name in names - {"host_name"}:  # a request for this label adds it from the resource
        assert get(f"label/{name}/values") == sorted({labels[name] for labels in series if name in labels}), name


def test_rare_labels_are_listed(service, house):
    names = service.get("/prometheus/api/v1/labels", RANGE, tenant=house)["data"]
    hosts = service.get("/prometheus/api/v1/label/host_name/values", RANGE, tenant=house)["data"]

    assert {"a_b", "key_2nd", "resource_shard", "otel_scope_name", "otel_metric_type"} <= set(names)
    assert hosts == ["node", "own"]
