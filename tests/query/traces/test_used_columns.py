"""A trace is read with only the columns that it uses, and is still complete."""

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from spanhouse_query.traces.extent import ALL_COLUMNS, TraceExtent
from spanhouse_storage.rows import encode_rows

from tests.support.clock import NOW
from tests.support.spans import SECOND, key_values, request, span

pytestmark = pytest.mark.slow

START = NOW - 60 * SECOND
CHANGES = {
    "nothing": lambda _: None,
    "status message": lambda scope: setattr(scope.spans[0].status, "message", "refused"),
    "event": lambda scope: scope.spans[0].events.add(name="retry", time_unix_nano=START),
    "link": lambda scope: scope.spans[0].links.add(trace_id=b"\xff" * 16, span_id=b"\xfe" * 8),
    "scope attribute": lambda scope: scope.scope.attributes.extend(key_values({"retries": 3})),
    "schema URL": lambda scope: setattr(scope, "schema_url", "https://opentelemetry.io/schemas/1.30.0"),
    "trace state": lambda scope: setattr(scope.spans[0], "trace_state", "vendor=1"),
    "dropped attributes": lambda scope: setattr(scope.spans[0], "dropped_attributes_count", 1),
    "dropped events": lambda scope: setattr(scope.spans[0], "dropped_events_count", 2),
    "dropped links": lambda scope: setattr(scope.spans[0], "dropped_links_count", 3),
    "wrong clock": lambda scope: scope.spans[0].MergeFrom(
        type(scope.spans[0])(start_time_unix_nano=1, end_time_unix_nano=2)
    ),
}


def read_scopes(service, tenant, trace_id):
    response = service.response(f"/api/v1/traces/{trace_id.hex()}", tenant=tenant, accept="application/x-protobuf")
    resources = TracesData.FromString(response.content).resource_spans
    return {resource.resource.attributes[0].value.string_value: resource.scope_spans[0] for resource in resources}


def fields(scope):
    (item,) = scope.spans
    others = {field.name: value for field, value in item.ListFields() if field.name != "status"}
    return scope.scope.attributes, scope.schema_url, item.status.message, others


def test_each_rare_field_of_a_late_span_is_returned(service, tenant):
    roots = {name: span("root", start=START) for name in CHANGES}
    service.feed([request({"web": list(roots.values())})], tenant=tenant)
    exports = {name: request({"cart": [span(parent=root, start=START)]}) for name, root in roots.items()}
    for name, export in exports.items():
        assert read_scopes(service, tenant, roots[name].trace_id).keys() == {"web"}
        CHANGES[name](export.resource_spans[0].scope_spans[0])
    service.feed(exports.values(), tenant=tenant)

    for name, export in exports.items():
        stored = read_scopes(service, tenant, roots[name].trace_id)["cart"]
        assert fields(stored) == fields(export.resource_spans[0].scope_spans[0]), name


def test_span_that_the_index_does_not_count_yet_has_all_fields(service, tenant, monkeypatch):
    root = span("root", start=START)
    child = span(parent=root, start=START)
    child.events.add(name="retry", time_unix_nano=START)
    service.feed([request({"web": [root], "cart": [child]})], tenant=tenant)

    async def read_earlier_extents(_, trace_ids):
        return {trace_id: TraceExtent({trace_id: 1}, START, START, uses=0) for trace_id in trace_ids}

    monkeypatch.setattr("spanhouse_query.traces.extent.read_extents", read_earlier_extents)

    assert read_scopes(service, tenant, root.trace_id)["cart"].spans[0].events == child.events


def test_search_returns_whole_traces_that_are_far_apart(service, tenant):
    roots = [
        span(f"root {age}", start=START // (10 * SECOND) * 10 * SECOND - age * SECOND - 1) for age in (0, 900, 2000)
    ]
    children = [span("child", parent=root, start=root.start_time_unix_nano + 25 * SECOND) for root in roots]
    service.feed([request({"web": roots, "cart": children})], tenant=tenant)

    traces = service.get("/api/traces", {"service": "web"}, tenant=tenant)["data"]

    assert [[item["operationName"] for item in trace["spans"]] for trace in traces] == [
        [root.name, "child"] for root in roots
    ]


def test_index_rows_of_an_earlier_collector_use_all_columns(service, tenant):
    block = encode_rows([{"tenant": tenant, "spans": 1}])
    service.client.portal.call(service.store.queries.insert, "trace_index", (), block)

    rows = service.store.rows("SELECT uses FROM trace_index WHERE tenant = {tenant:String}", {"tenant": tenant})
    assert rows == [{"uses": ALL_COLUMNS}]
