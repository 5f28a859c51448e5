"""An exception counts once, however many nested spans it passes."""

import traceback
from collections import Counter

import pytest
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import MILLISECOND, SECOND, key_values, request, span

START = NOW - 600 * SECOND
SINCE = {"from": str(START - 60 * SECOND)}
CLOSED = ("Error", "closed", "take")


def tree(exception, *children, parent=b"", start=START):
    """Return a span and its descendants. exception: type, message and innermost function, or None."""
    item = span(f"level {(start - START) // MILLISECOND}", parent=parent, start=start, error=True)
    if exception:
        kind, message, function = exception
        stack = f"{kind}: {message}\n    at {function} (/app/a.js:1:2)"
        attributes = {"exception.type": kind, "exception.message": message, "exception.stacktrace": stack}
        item.events.append(Span.Event(name="exception", attributes=key_values(attributes)))
    return [item, *(own for child in children for own in tree(*child, parent=item, start=start + MILLISECOND))]


CASES = {
    "nested": ([CLOSED, [CLOSED, [CLOSED]]], 1),
    "through other spans": ([CLOSED, [None, [None, [None, [CLOSED]]]]], 1),
    "siblings": ([None, [CLOSED], [CLOSED]], 2),
    "cousins": ([None, [None, [CLOSED]], [None, [CLOSED]]], 2),
    "nephew": ([None, [CLOSED], [None, [CLOSED]]], 2),
    "retries": ([CLOSED, [CLOSED, [CLOSED]], [CLOSED], [CLOSED]], 3),
    "other type": ([("TypeError", "closed", "take"), [CLOSED]], 2),
    "other message": ([("Error", "closed 2", "take"), [("Error", "closed 1", "take")]], 2),
    "other origin": ([("Error", "closed", "give"), [CLOSED]], 2),
}


@pytest.fixture(scope="module")
def groups(service):
    """Return the tenant and the groups of all cases, each of which is a service with two traces."""
    tenant = fresh_tenant()
    spans = {name: tree(*shape) + tree(*shape) for name, (shape, _) in CASES.items()}
    caller, callee = tree(CLOSED, [CLOSED])
    service.feed([request(spans | {"caller": [caller], "callee": [callee]})], tenant=tenant)
    return tenant, service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]


def test_exception_counts_only_at_its_innermost_span(groups):
    counts = dict.fromkeys([*CASES, "caller", "callee"], 0)
    for group in groups[1]:
        counts[group["service"]] += group["count"]
        assert sum(step["count"] for step in group["counts"]) == group["count"]
        assert len(group["traces"]) == len(set(group["traces"]))

    assert counts == {name: 2 * count for name, (_, count) in CASES.items()} | {"caller": 1, "callee": 1}


@pytest.mark.slow
def test_details_and_filters_count_an_exception_once(service, groups):
    tenant, rows = groups
    (group,) = (row for row in rows if row["service"] == "nested")

    details = service.get(f"/api/v1/errors/{group['id']}", SINCE, tenant=tenant)["group"]

    assert (details["count"], details["operations"]) == (2, ["level 0", "level 1", "level 2"])
    for q in ('operation = "level 0"', 'operation != "level 1"', 'root.operation = "level 0"'):
        assert service.get("/api/v1/errors", SINCE | {"service": "nested", "q": q}, tenant=tenant)["exceptions"] == 2


@pytest.mark.slow
def test_exception_whose_stack_trace_grows_is_one_group(service, tenant):
    exporter, provider = InMemorySpanExporter(), TracerProvider(resource=Resource({"service.name": "web"}))
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer = provider.get_tracer("test")

    def load():
        with tracer.start_as_current_span("load", start_time=START):
            raise KeyError("cart")

    with pytest.raises(KeyError), tracer.start_as_current_span("request", start_time=START):  # noqa: SIM117
        with tracer.start_as_current_span("handler", start_time=START):
            load()
    export = encode_spans(exporter.get_finished_spans())
    for item in export.resource_spans[0].scope_spans[0].spans:
        item.end_time_unix_nano = START + MILLISECOND
    service.feed([export], tenant=tenant)

    (inner,) = service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]
    (outer,) = service.get("/api/v1/errors", SINCE | {"q": "operation = request"}, tenant=tenant)["groups"]

    assert (inner["count"], inner["operations"]) == (1, ["load"])
    assert outer["id"] != inner["id"]
    assert service.get(f"/api/v1/errors/{outer['id']}", SINCE, tenant=tenant)["group"]["count"] == 1


def move_to_records(spans):
    """Remove the exceptions from spans, and return them as log records."""
    records = []
    for item in spans:
        for event in item.events:
            attributes = {attribute.key: attribute.value.string_value for attribute in event.attributes}
            records.append(record("", span=item, at=item.end_time_unix_nano, attributes=attributes))
        del item.events[:]
    return records


def count_by_service(service, tenant, /, **parameters):
    counts = Counter()
    for group in service.get("/api/v1/errors", SINCE | parameters, tenant=tenant)["groups"]:
        counts[group["service"]] += group["count"]
    return counts


@pytest.mark.slow
def test_log_records_count_like_events_in_any_order(service, tenant):
    spans = {name: tree(*shape) for name, (shape, _) in CASES.items()}
    records = {name: move_to_records(trace) for name, trace in spans.items()}
    spans["unfinished"] = tree(CLOSED, [CLOSED])
    records["unfinished"] = move_to_records(spans["unfinished"])
    del spans["unfinished"][0]
    for name, logged in {"outer record": 0, "inner record": 1}.items():
        spans[name] = tree(CLOSED, [CLOSED])
        records[name] = move_to_records([spans[name][logged]])
    for half in (0, 1):
        store_logs(service.store, logs_request({name: own[half::2] for name, own in records.items()}), tenant=tenant)
        service.feed([request({name: trace[1 - half :: 2] for name, trace in spans.items()})], tenant=tenant)

    expected = dict.fromkeys(spans, 1) | {name: count for name, (_, count) in CASES.items()}
    assert count_by_service(service, tenant) == expected
    assert count_by_service(service, tenant, q='service = nested and operation != "level 2"') == {"nested": 1}


@pytest.mark.slow
@pytest.mark.parametrize("is_on_spans", [(True, True), (False, True), (True, False)], ids=["both", "outer", "inner"])
@pytest.mark.parametrize(("is_cause", "count"), [(True, 1), (False, 2)], ids=["cause", "failed handler"])
def test_exception_and_its_wrapper_are_one_failure_in_spans_and_logs(service, tenant, is_on_spans, is_cause, count):
    def describe(error):
        texts = type(error).__name__, str(error), "".join(traceback.format_exception(error))
        return dict(zip(("exception.type", "exception.message", "exception.stacktrace"), texts, strict=True))

    try:
        try:
            raise ConnectionError("refused\nIs the server running?")
        except ConnectionError as error:
            inner = describe(error)
            if is_cause:
                raise RuntimeError("no storage") from error
            raise RuntimeError("no storage")  # noqa: B904
    except RuntimeError as error:
        outer = describe(error)
    server, client = tree(None, [None])
    for item, attributes, is_on_span in zip((client, server), (inner, outer), is_on_spans, strict=True):
        if is_on_span:
            item.events.append(Span.Event(name="exception", attributes=key_values(attributes)))
    service.feed([request({"web": [server, client]})], tenant=tenant)
    records = [record("failed", at=START, span=server, attributes=attributes) for attributes in (inner, outer)]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    assert [group["count"] for group in service.get("/api/v1/errors", SINCE, tenant=tenant)["groups"]] == [1] * count
