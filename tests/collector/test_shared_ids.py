"""Zipkin's spans with shared ids give the same rows and the same map, in whatever order they arrive."""

import json
import random
import time

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from prometheus_client import CollectorRegistry
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.zipkin_json import request_from_zipkin
from spanhouse_collector.transports.zipkin_records import RecentSpans
from spanhouse_query import create_app
from starlette.testclient import TestClient

from tests.collector.test_corrections import OF_TENANT, Tenants, create_job
from tests.support.cluster_stores import truncate_cluster_tables

pytestmark = pytest.mark.slow

PARENTS = f"SELECT hex(trace_id), name, hex(span_id), hex(parent_span_id) FROM spans_v2 {OF_TENANT} ORDER BY ALL"
SHARED = {"shared": True}
DATABASE = {"tags": {"sql.query": "SELECT 1"}, "remoteEndpoint": {"serviceName": "stock"}}
# The id, the parent, the service, the kind, the start and the duration in microseconds, and other members.
CHILDREN = [("c3", "b2", "cart", "SERVER", 300, 500, {}), ("d4", "b2", "cart", "CLIENT", 900, 50, DATABASE)]
SHAPES = [
    [
        ("a1", None, "web", "SERVER", 0, 9000, {}),
        ("b2", "a1", "web", "CLIENT", 100, 8000, {}),
        ("b2", "a1", "cart", "SERVER", 200, 7000, SHARED),
        *CHILDREN,
    ],
    [("b2", None, "job", "CLIENT", 100, 8000, {}), ("b2", None, "cart", "SERVER", 200, 7000, SHARED), *CHILDREN],
    # Older reporters have no flag, and a message can be delivered twice.
    [
        ("b2", None, "job", "PRODUCER", 0, 10, {}),
        *(("b2", None, "cart", "CONSUMER", start, 700, {}) for start in (200, 5000)),
        *((f"e{start}", "b2", "cart", "CLIENT", start + 10, 50, DATABASE) for start in (200, 5000)),
    ],
]


def create_records(start):
    return [
        {
            **{"traceId": f"{number + 1:032x}", "id": span_id, "parentId": parent_id, "kind": kind},
            **{"name": f"{kind} {offset}", "localEndpoint": {"serviceName": service}},
            **{"timestamp": start + offset, "duration": duration, **members},
        }
        for number, shape in enumerate(SHAPES * 6)
        for span_id, parent_id, service, kind, offset, duration, members in shape
    ]


def to_spans(records, recent):
    body = request_from_zipkin(json.dumps(records).encode(), Repairs(), recent)
    return [
        (resource.resource.attributes[0].value.string_value, span)
        for resource in ExportTraceServiceRequest.FromString(body).resource_spans
        for span in resource.scope_spans[0].spans
    ]


@pytest.mark.parametrize("age", [20, 1800], ids=["timely", "late"])
def test_shuffled_and_repeated_records_give_the_rows_and_the_map_of_one_request(store, tmp_path, age):
    if store.layout.is_cluster:
        truncate_cluster_tables(store)
    tenants, recent = Tenants(store, tmp_path), RecentSpans()
    generator, records = random.Random(age), create_records((int(time.time()) - age) * 10**6)
    tenants.send("whole", to_spans(records, RecentSpans()))
    sent = [*records, *generator.sample(records, len(records) // 2)]
    generator.shuffle(sent)

    with TestClient(create_app(store, registry=CollectorRegistry())) as client:
        job = client.portal.call(create_job, store)
        for position in range(5):
            tenants.send("parts", to_spans(sent[position::5], recent))
            read_edges(client, tenants.name("parts"))  # this caches what a correction must outdate
            client.portal.call(job.step)
        whole, parts = (read_edges(client, tenants.name(tenant)) for tenant in ("whole", "parts"))

    tenants.assert_equal()
    assert tenants.rows(PARENTS) == tenants.rows(PARENTS, "whole")
    assert parts == whole
    callers = {client: calls for (client, server), calls in whole.items() if server == "cart"}
    assert callers == {"web": 6, "job": 6, "(queue of job)": 12}
    if not store.layout.is_cluster:
        tenants.forget_segments()


def read_edges(client, tenant):
    edges = client.get("/api/v1/service-map", headers={"X-Scope-OrgID": tenant}).json()["edges"]
    calls = dict.fromkeys(((edge["client"], edge["server"]) for edge in edges), 0)
    for edge in edges:
        calls[edge["client"], edge["server"]] += edge["calls"]
    return calls
