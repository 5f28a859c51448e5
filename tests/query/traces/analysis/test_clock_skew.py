"""Clocks are corrected only on evidence that no wait explains."""

from __future__ import annotations

import pytest

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    key_values,
    request,
    span,
)

pytestmark = pytest.mark.slow

START = NOW - 60 * SECOND
STATUS = "http.response.status_code"
DAY = 86_400 * SECOND
LATE, EARLY = 3 * SECOND, -3 * SECOND


def call(delay, client=(), server=(), services=("web", "cart")):
    """Return the spans of a call of 100 ms whose server span of 40 ms starts after a delay."""
    parent = span(**{"name": "call", "kind": CLIENT, "start": START, "duration": 100 * MILLISECOND, **dict(client)})
    options = {"kind": SERVER, "start": START + delay, "duration": 40 * MILLISECOND, **dict(server)}
    return [(services[0], parent), (services[1], span("serve", parent=parent, **options))]


def attributes(values):
    return {"attributes": values}


def stream():
    spans = call(LATE)
    return [*spans, ("cart", span("message", parent=spans[0][1], kind=SERVER, start=START + 2 * LATE))]


def two_services_of_one_host():
    spans = call(EARLY, services=("web", "first on a"))
    return [*spans, ("second on a", span("work", parent=spans[1][1], start=START + EARLY))]


def failure_before_success():
    spans = call(LATE, {"error": True})
    retry = span("call", parent=spans[0][1], kind=CLIENT, start=START, duration=100 * MILLISECOND)
    return [*spans, ("web", retry), ("cart", span("serve", parent=retry, kind=SERVER, start=START + LATE))]


def address(ip, **tags):
    """Return the attributes that a Zipkin span has for its local endpoint."""
    return attributes({"network.local.address": ip, **tags})


def linked_to_parent(link_attributes):
    spans = call(LATE)
    parent, server = (item for _, item in spans)
    server.links.add(trace_id=parent.trace_id, span_id=parent.span_id, attributes=key_values(link_attributes))
    return spans


def two_instances():
    """Return calls to a late instance, which has an internal span, and to a correct one."""
    spans = call(EARLY, address("10.1.0.1"), address("10.1.0.2"))
    work = span("work", parent=spans[1][1], start=START + EARLY, **address("10.1.0.2"))
    client = span("call", parent=spans[0][1], kind=CLIENT, start=START, **address("10.1.0.1"))
    server = span("serve", parent=client, kind=SERVER, start=START, **address("10.1.0.3"))
    return [*spans, ("cart", work), ("web", client), ("cart", server)]


def aged(spans):
    for _, item in spans:
        item.start_time_unix_nano -= 100 * DAY
        item.end_time_unix_nano -= 100 * DAY
    return spans


WAITS = {
    "failed": call(LATE, {"error": True}),
    "cancelled": call(LATE, attributes({"rpc.grpc.status_code": 1})),
    "deadline": call(LATE, attributes({"rpc.status_code": "DEADLINE_EXCEEDED"})),
    "error type": call(LATE, attributes({"error.type": "TaskCanceledException"})),
    "gateway timeout": call(LATE, attributes({"http.status_code": 504})),
    "accepted": call(LATE, attributes({STATUS: 202})),
    "websocket": call(LATE, attributes({STATUS: 101})),
    "other response": call(LATE, attributes({STATUS: 200}), attributes({STATUS: 500})),
    "longer than the call": call(LATE, server={"duration": SECOND}),
    "continues after the response": call(90 * MILLISECOND),
    "workflow": call(LATE, {"name": "StartActivity:charge"}),
    "message": call(LATE, attributes({"messaging.system": "nats"})),
    "function": call(LATE, server=attributes({"faas.trigger": "datasource"})),
    "task queue": call(LATE, attributes({"rpc.system": "grpc"}), attributes({"http.request.method": "POST"})),
    "queue": call(LATE, {"kind": PRODUCER}, {"kind": CONSUMER}),
    "long poll": call(EARLY, {"kind": PRODUCER}, {"kind": CONSUMER, "duration": 4 * SECOND}),
    "page load": call(EARLY, {"kind": SERVER}, {"kind": INTERNAL}),
    "stream": stream(),
    "late on one host": call(LATE, services=("first on a", "second on a")),
    "early on one host": call(EARLY, services=("first on a", "second on a")),
    "one node": call(LATE, services=("first on a", "pod on a")),
    "one Jaeger host name": call(LATE, services=("first on a", "jaeger on a")),
    "one Jaeger address": call(LATE, services=("jaeger on c", "jaeger without name")),
    "one Zipkin address": call(LATE, address("10.1.0.1"), address("10.1.0.1")),
    "one Zipkin host name": call(LATE, attributes({"host.name": "z"}), attributes({"host.name": "z"})),
    "only loopback": call(LATE, address("127.0.0.1"), address("::1")),
    "follows from its parent": linked_to_parent({}),
    "follows in a shim": linked_to_parent({"opentracing.ref_type": "follows_from"}),
    "follows by attribute": call(LATE, server=attributes({"opentracing.ref_type": "follows_from"})),
    "old queue": aged(call(LATE, {"kind": PRODUCER}, {"kind": CONSUMER})),
    "old accepted call": aged(call(LATE, attributes({STATUS: 202}))),
}
# The spans, the correction in milliseconds, and the number of spans that it moves.
SKEWS = {
    "ahead": (call(LATE), -2940, 1),
    "ahead with a response": (call(LATE, {"name": "POST /start", **attributes({STATUS: 200})}), -2940, 1),
    **{
        key: (call(LATE, {"name": "SubmitOrder", **attributes({key: ok})}, attributes({key: ok})), -2940, 1)
        for key, ok in (("rpc.grpc.status_code", 0), ("rpc.response.status_code", "OK"), ("rpc.status_code", "OK"))
    },
    "ahead on another host": (call(LATE, services=("first on a", "third on b")), -2940, 1),
    "behind": (call(EARLY), 3000, 1),
    "behind a failed call": (call(EARLY, {"error": True}), 3000, 1),
    "behind a shorter call": (call(EARLY, server={"duration": SECOND}), 3000, 1),
    "behind a producer": (call(EARLY, {"kind": PRODUCER}, {"kind": CONSUMER}), 3000, 1),
    "whole host": (two_services_of_one_host(), 3000, 2),
    "proved by another call": (failure_before_success(), -2901, 2),
    "child in a shim": (linked_to_parent({"opentracing.ref_type": "child_of"}), -2940, 1),
    "loopback on two hosts": (call(LATE, services=("jaeger on a", "jaeger on b")), -2940, 1),
    "loopback of an SDK": (call(LATE, address("127.0.0.1"), address("127.0.0.1"), ("web", "sdk")), -2940, 1),
    "one of two instances": (two_instances(), 3000, 2),
    "old": (aged(call(EARLY)), 3000, 1),
}
OLD_WITHOUT_CLOCK = aged(call(0, server={"start": 100 * DAY + SECOND}))
FUTURE = call(7200 * SECOND)
HOSTS = {
    "first on a": {"host.name": "a"},
    "second on a": {"host.name": "a"},
    "pod on a": {"host.name": "pod-1", "k8s.node.name": "a"},
    "third on b": {"host.name": "b"},
    "jaeger on a": {"hostname": "a", "ip": "127.0.0.1"},
    "jaeger on b": {"hostname": "b", "ip": "127.0.0.1"},
    "jaeger on c": {"hostname": "c", "ip": "10.1.0.9"},
    "jaeger without name": {"ip": "10.1.0.9"},
    "sdk": {"telemetry.sdk.name": "opentelemetry"},
}


@pytest.fixture(scope="module")
def analyse(service):
    tenant, requests = fresh_tenant(), []
    for spans in (*WAITS.values(), *(spans for spans, _, _ in SKEWS.values()), FUTURE, OLD_WITHOUT_CLOCK):
        for name, item in spans:
            requests.append(request({name: [item]}))
            requests[-1].resource_spans[0].resource.attributes.extend(key_values(HOSTS.get(name, {})))
    service.feed(requests, tenant=tenant)
    return lambda spans: service.get(f"/api/v1/traces/{spans[0][1].trace_id.hex()}/analysis", tenant=tenant)


@pytest.mark.parametrize("name", WAITS)
def test_wait_is_not_corrected(analyse, name):
    spans = [item for _, item in WAITS[name]]

    analysis = analyse(WAITS[name])

    assert (analysis["clock_skew"], analysis["clock_corrections"]) == ([], [])
    assert analysis["duration_ns"] == max(s.end_time_unix_nano for s in spans) - min(
        s.start_time_unix_nano for s in spans
    )


@pytest.mark.parametrize("name", SKEWS)
def test_wrong_clock_is_corrected(analyse, name):
    spans, offset, count = SKEWS[name]

    analysis = analyse(spans)

    (skew,), (correction,) = analysis["clock_skew"], analysis["clock_corrections"]
    assert (skew["caller"], skew["callee"], skew["offset_ns"]) == (spans[0][0], spans[1][0], offset * MILLISECOND)
    assert (correction["offset_ns"], len(correction["spans"])) == (offset * MILLISECOND, count)
    assert analysis["duration_ns"] <= SECOND


def test_correction_refers_to_the_time_that_was_sent(analyse):
    (correction,) = analyse(FUTURE)["clock_corrections"]

    assert correction == {"offset_ns": -7200 * SECOND + 60 * MILLISECOND, "spans": [FUTURE[1][1].span_id.hex()]}


def test_span_from_1970_does_not_stretch_an_old_trace(analyse):
    assert analyse(OLD_WITHOUT_CLOCK)["duration_ns"] == 100 * MILLISECOND
