"""A SERVER span within another request of its service is part of that request."""

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 5) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}


def chain(*kinds, failing=(), parent=b""):
    """Return spans that are each the parent of the next one. failing: positions of those with an error."""
    spans = []
    for position, kind in enumerate(kinds):
        parent = span(f"level {position}", kind=kind, parent=parent, start=START, error=position in failing)
        spans.append(parent)
    return spans


def batch():
    outer = span(kind=SERVER, start=START)
    return [outer, *(span(kind=SERVER, parent=outer, start=START, error=True) for _ in range(3))]


# Spans, requests and errors of each service.
CASES = {
    "inner-fails": (chain(SERVER, SERVER, failing=[1]), 1, 1),
    "outer-fails": (chain(SERVER, SERVER, failing=[0]), 1, 1),
    "both-fail": (chain(SERVER, SERVER, failing=[0, 1]), 1, 1),
    "three-levels": (chain(SERVER, SERVER, SERVER, failing=[2]), 1, 1),
    "middleware": (chain(SERVER, INTERNAL, INTERNAL, SERVER, failing=[3]), 1, 1),
    "handled-error": (chain(SERVER, INTERNAL, SERVER, failing=[1]), 1, 0),
    "batch": (batch(), 1, 1),
    "message": (chain(CONSUMER, SERVER, failing=[1]), 1, 1),
    "calls-itself": (chain(SERVER, CLIENT, SERVER, failing=[2]), 2, 1),
    "wrapper": (chain(INTERNAL, SERVER, parent=b"upstream"), 1, 0),
}
EXPECTED = {name: (requests, errors) for name, (_, requests, errors) in CASES.items()}


@pytest.fixture(scope="module")
def get(service):
    tenant = "nested-spans"
    service.feed([create_request()], tenant=tenant)
    return lambda path, parameters: service.get(path, parameters, tenant=tenant)


def create_request():
    return request({name: spans for name, (spans, _, _) in CASES.items()})


def test_services_count_each_request_once(get):
    services = get("/api/v1/services", RANGE)["services"]

    assert {row["service"]: (row["requests"], row["errors"]) for row in services} == EXPECTED


@pytest.mark.parametrize("selection", [{}, {"q": "duration > 0ns"}], ids=["rollups", "spans"])
def test_map_has_the_same_counts(get, selection):
    service_map = get("/api/v1/service-map", RANGE | selection)

    nodes = {node["name"]: (node["requests"], node["errors"]) for node in service_map["nodes"]}
    edges = {edge["server"]: (edge["calls"], edge["errors"]) for edge in service_map["edges"]}
    assert {name: nodes[name] for name in CASES} == EXPECTED
    assert edges["inner-fails"] == edges["three-levels"] == edges["batch"] == (1, 1)


def test_metrics_have_the_same_counts(get):
    def count(matcher):
        selector = f'traces_spanmetrics_calls_total{{span_kind=~"SPAN_KIND_(SERVER|CONSUMER)"{matcher}}}'
        parameters = {"query": f"sum by (service) (increase({selector}[1m]))", "time": START // SECOND + 60}
        series = get("/prometheus/api/v1/query", parameters)["data"]["result"]
        return {row["metric"]["service"]: float(row["value"][1]) for row in series}

    requests, errors = count(""), count(', status_code="STATUS_CODE_ERROR"')

    assert {name: (requests[name], errors.get(name, 0)) for name in CASES} == EXPECTED


def test_nested_span_keeps_its_kind(get):
    parameters = {"service": "inner-fails", "operation": "level 1", "kind": "server", "error": "true"}

    assert get("/api/v1/traces", RANGE | parameters)["total"] == 1
