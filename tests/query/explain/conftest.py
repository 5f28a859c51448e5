import pytest

from tests.query.explain.shop import BASELINE, RANGES, WINDOW, Shop
from tests.query.explain.traces import Trace
from tests.support.spans import group_by_service, key_values, request


@pytest.fixture
def explain(service, tenant):
    """Return a function that explains the ranges of the shop. Given a shop, it first stores both ranges."""

    def ask(shop=None, *, traces=150, **parameters):
        if shop:
            service.feed([Shop().export(BASELINE, traces), shop.export(WINDOW, traces)], tenant=tenant)
        answer = service.get("/api/v1/explain", RANGES | parameters, tenant=tenant)
        if latency := answer["latency"]:
            parts = sum(latency[f"{part}_ns"] for part in ("self", "gap", "peer", "calls"))
            assert parts == latency["after_ns"] - latency["before_ns"]
        return answer

    return ask


@pytest.fixture
def compare(service, tenant, explain):
    """Return a function that lets `write` fill 80 traces of each range, and explains them.

    intervals: the seconds between the traces of each range. released: a service with the version 2 in the window.
    A service with a name such as `web@a` is the instance of web in the zone a.
    """

    def run(write, *, intervals=(2, 2), released=None, **parameters):
        exports = []
        for is_window, interval in zip((False, True), intervals, strict=True):
            spans = []
            for number in range(80):
                write(Trace(spans, number, is_window, interval))
            exports += [
                request({name: own}, version="2" if is_window and name == released else "1")
                for name, own in group_by_service(spans).items()
            ]
        for export in exports:
            _locate(export.resource_spans[0].resource)
        service.feed(exports, tenant=tenant)
        return explain(**parameters)

    return run


def _locate(resource):
    name = resource.attributes[0].value
    name.string_value, _, zone = name.string_value.partition("@")
    if zone:
        place = {"service.instance.id": f"{name.string_value}-{zone}", "cloud.availability_zone": zone}
        resource.attributes.extend(key_values(place))
