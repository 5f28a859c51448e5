"""After the corrections, the same spans give the same answers, in any order and batches."""

import random
import time

import pytest
from spanhouse_detection.measure.imports import is_any_minute_imported, is_importing
from spanhouse_query.store_access.reader import Reader

from tests.query.edge_rollup import correct, create_corrections, create_rollup, run_step
from tests.support import related_spans as shapes
from tests.support.effort import IS_RELEASE
from tests.support.field_traces import Trace
from tests.support.request_answers import describe_requests
from tests.support.spans import SECOND, group_by_service, request

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock", "empty_tables")]

MINUTE = 60 * SECOND


def send(service, tenant, *segments):
    for spans in filter(None, segments):
        service.feed([request(group_by_service(spans))], tenant=tenant)


def reader(service, tenant, start):
    time_range = {"from": start - 10 * MINUTE, "to": start + 2 * MINUTE}
    return lambda path, **parameters: service.get(f"/api/v1/{path}", time_range | parameters, tenant=tenant)


@pytest.mark.parametrize("has_flags", [True, False] if IS_RELEASE else [False])
def test_shuffled_and_repeated_spans_give_the_answers_of_one_batch(service, tenant, has_flags):
    generator, start = random.Random(0), time.time_ns() - 20 * SECOND
    spans = shapes.all_shapes(generator, start, has_flags=has_flags)
    job, rollup = create_corrections(service), create_rollup(service)
    send(service, f"{tenant}-whole", spans)

    for batch in shapes.shuffled_batches(generator, spans, 6):
        send(service, tenant, batch)
        if generator.random() < 0.6:
            run_step(service, job)
            run_step(service, rollup)
            reader(service, tenant, start)("services")  # fills the caches
    correct(service, job)
    run_step(service, rollup)

    expected = describe_requests(reader(service, f"{tenant}-whole", start))
    assert {name: expected["services"][name][:2] for name in shapes.REQUESTS} == shapes.REQUESTS
    actual = describe_requests(reader(service, tenant, start))
    for key in expected:
        assert actual[key] == expected[key], key


def test_orm_and_driver_are_one_call_if_the_spans_between_them_arrive_apart(service, tenant):
    shapes.orm(trace := Trace(start := time.time_ns() - 3 * MINUTE))
    rollup = create_rollup(service)
    send(service, tenant, trace[3:], trace[:3])
    run_step(service, rollup)

    correct(service)
    run_step(service, rollup)

    edges = reader(service, tenant, start)("service-map")["edges"]
    assert [edge["calls"] for edge in edges if "postgresql" in str(edge)] == [1]


def test_name_that_all_requests_have_lost_is_not_listed(service, tenant):
    shapes.graphql(trace := Trace(start := time.time_ns()), fails=True)
    get, job = reader(service, tenant, start), create_corrections(service)

    def requests():
        operations = get("services/menu/operations", by="request")["operations"]
        return {row["operation"]: (row["requests"], row["errors"]) for row in operations}

    send(service, tenant, trace[3:], trace[:3])
    assert requests() == {"POST /graphql": (1, 0)}
    correct(service, job)

    assert requests() == {"query Menu": (1, 1)}


def test_copy_is_shown_once_before_and_after_its_deletion(service, tenant):
    shapes.graphql(trace := Trace(time.time_ns()))
    path = f"/api/v1/traces/{trace[0][1].trace_id.hex()}"

    def count_spans():
        resources = service.get(path, tenant=tenant)["resourceSpans"]
        total = sum(len(scope["spans"]) for resource in resources for scope in resource["scopeSpans"])
        assert len(service.get(path, {"view": "columns"}, tenant=tenant)["id"]) == total
        return total

    send(service, tenant, trace[:-1], trace[:1])
    assert count_spans() == len(trace) - 1
    correct(service)
    send(service, tenant, trace[-1:])

    assert count_spans() == len(trace)


def test_metrics_of_rules_and_slos_count_the_corrected_requests(service, tenant):
    start, job = time.time_ns() - 3 * MINUTE, create_corrections(service)
    for number in range(10):
        shapes.graphql(trace := Trace(start), fails=number < 3)
        send(service, tenant, trace[3:], trace[:3], trace[2:3] * (number % 2))
    correct(service, job)

    def increase(selector):
        query = f"sum(increase(spanhouse_service_requests_total{{service='menu', {selector}}}[10m]))"
        (row,) = service.get("/prometheus/api/v1/query", {"query": query}, tenant=tenant)["data"]["result"]
        return float(row["value"][1])

    assert increase("request='query Menu'") == increase("request!=''") == 10
    assert increase("status_code='STATUS_CODE_ERROR'") == 3


def test_series_that_all_spans_have_left_is_not_listed(service, tenant):
    shapes.late_step(trace := Trace(time.time_ns() - 3 * MINUTE))
    send(service, tenant, trace[1:], trace[:1])
    correct(service)

    query = "sum by (span_kind) (increase(traces_spanmetrics_latency_sum{span_name='deliver'}[10m]))"
    rows = service.get("/prometheus/api/v1/query", {"query": query}, tenant=tenant)["data"]["result"]
    assert [row["metric"] for row in rows] == [{"span_kind": "SPAN_KIND_INTERNAL"}]


def test_correction_of_old_minutes_is_no_import(service, tenant):
    """An import holds back alerts about missing traffic."""
    if service.store.layout.is_cluster:
        pytest.skip("a mutation reaches only the first of the test shards")
    shapes.graphql(trace := Trace(time.time_ns() - 20 * MINUTE))
    send(service, tenant, trace[:3], trace[3:])
    correct(service)
    # Only the rows of the correction remain, as if the spans had been stored long ago.
    service.store.command(f"DELETE FROM arrivals WHERE tenant = '{tenant}' AND spans > 0")
    reader_now = Reader(service.store, tenant, time.time_ns())

    assert service.store.rows(f"SELECT count() > 0 AS has_rows FROM arrivals WHERE tenant = '{tenant}'")[0]["has_rows"]
    assert not service.client.portal.call(is_any_minute_imported, reader_now, 0, 2**32)
    assert not service.client.portal.call(is_importing, reader_now, 0)
