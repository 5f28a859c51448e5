"""What the map reads beside its rollup gives the same on either engine.

In a module of its own: a process holds one embedded engine at a time, and the other tests share theirs.
"""

import random

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.query.service import running_service
from tests.query.service_map.reference_map import check_map, whole_range
from tests.query.traces.reference_traces import FILTERS, matching_trace_ids
from tests.support.call_graphs import call_graph, segments
from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, key_values, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
MAP = "/api/v1/service-map"


@pytest.fixture
def query_service(store, tmp_path):
    """Start the query service with an empty store on each engine."""
    with running_service(store, tmp_path) as service:
        yield service


@pytest.mark.slow
def test_map_of_filtered_traces(query_service, tenant):
    spans = call_graph(random.Random(3), traces=30)
    for bodies in segments(random.Random(4), spans):
        query_service.feed([ExportTraceServiceRequest.FromString(body) for body in bodies], tenant=tenant)

    for q in FILTERS:
        service_map = query_service.get(MAP, {**whole_range(), "q": q}, tenant=tenant)
        grouped_map = query_service.get(MAP, {**whole_range(), "q": q, "group_by": "service.name"}, tenant=tenant)

        check_map(spans, service_map, traces=matching_trace_ids(spans, q))
        ends = [
            [(edge["client"], edge["server"], edge["calls"]) for edge in graph["edges"]]
            for graph in (service_map, grouped_map)
        ]
        assert ends[0] == ends[1]


@pytest.mark.slow
@pytest.mark.parametrize("minutes", [5, 200])
def test_versions_in_diff(query_service, tenant, minutes):
    for start, version in ((START - MINUTE, "1"), (START, "2")):
        export = request({"web" + version: [span(kind=SERVER, start=start)]})
        export.resource_spans[0].resource.attributes.extend(key_values({"service.version": version}))
        query_service.feed([export], tenant=tenant, received_at=start)

    service_map = query_service.get(f"{MAP}/diff", {"from": START, "to": START + minutes * MINUTE}, tenant=tenant)

    versions = [
        [(edge["edge"]["server"], edge["versions"]["server"]) for edge in service_map[which]]
        for which in ("new", "gone")
    ]
    assert versions == [[("web2", ["2"])], [("web1", ["1"])]]
