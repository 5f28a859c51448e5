"""Calls whose two spans are stored far apart, because a clock is wrong or a span is long."""

import secrets
import time
from typing import NamedTuple

from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_storage.semantics.span_columns import LONG_DURATIONS

from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, frame, request, span

MINUTE, HOUR, DAY = 60 * SECOND, 3600 * SECOND, 86_400 * SECOND
HOST = {"server.address": "shop.example"}
QUEUE = {"messaging.destination.name": "exports"}


class Case(NamedTuple):
    """Spans of the service `front` and of the service `back`.

    edges: client and server of each call, with the span in whose minute it counts.
    is_punctual: whether the side that is stored first arrives when it ends. Otherwise both arrive now.
    """

    front: list[Span]
    back: list[Span]
    edges: list[tuple[str, str, Span]]
    is_punctual: bool = False

    def minute_of(self, item):
        """Return the minute in which a span counts, in unix seconds."""
        now = time.time_ns()
        start, end = item.start_time_unix_nano, item.end_time_unix_nano
        counted = max(start, min(end, now)) if end - start in LONG_DURATIONS else start
        return counted // MINUTE * 60

    @property
    def expected(self):
        return sorted((client, server, self.minute_of(item), 1) for client, server, item in self.edges)


def wrong_clocks(now):
    def call(front, back, kind=CLIENT, called_kind=SERVER):
        caller = span(
            kind=kind, parent=secrets.token_bytes(8), start=now + front, attributes=HOST if kind == CLIENT else {}
        )
        callee = span(kind=called_kind, parent=caller, start=now + back)
        return Case([caller], [callee], [("front", "back", callee)])

    outer = span(kind=CLIENT, start=(now - 2 * HOUR) // MINUTE * MINUTE - 1000, attributes=HOST)
    inner = span(kind=CLIENT, parent=outer, start=outer.start_time_unix_nano + 2000, attributes=HOST)
    below_nested = span(kind=SERVER, parent=inner, start=now)
    producer = span(kind=PRODUCER, start=now - 5 * HOUR, attributes=HOST)
    consumer = linked(span(kind=CONSUMER, start=now), producer)
    return {
        "client 7 minutes ahead": call(7 * MINUTE, 0),
        "client 18 minutes behind": call(-18 * MINUTE, 0),
        "client 3 days behind": call(-3 * DAY, 0),
        "server 25 minutes ahead": call(0, 25 * MINUTE),
        "server 8 minutes behind": call(0, -8 * MINUTE),
        "both wrong": call(40 * MINUTE, -DAY),
        "internal parent behind": call(-4 * HOUR, 0, INTERNAL),
        "page load ahead of its server span": call(0, 30 * MINUTE, SERVER, INTERNAL),
        "nested clients behind": Case([outer, inner], [below_nested], [("front", "back", below_nested)]),
        "linked producer behind": Case([producer], [consumer], [("front", "back", consumer)]),
    }


def long_spans(now):
    end = now // MINUTE * MINUTE - 40 * MINUTE

    def lasting(start, stop, kind, **arguments):
        return span(kind=kind, start=end - start, duration=start - stop, **arguments)

    def short(start, kind, **arguments):
        return span(kind=kind, start=end - start, **arguments)

    def call(caller, callee):
        callee.trace_id, callee.parent_span_id = caller.trace_id, caller.span_id
        return Case([caller], [callee], [("front", "back", callee)], is_punctual=True)

    def workflow(kind):
        root = lasting(2 * DAY, 0, kind, parent=secrets.token_bytes(8))
        steps = [short(start, SERVER, parent=root) for start in (2 * DAY, 30 * HOUR, 10 * MINUTE)]
        return Case([root], steps, [("front", "back", step) for step in steps], is_punctual=True)

    producer = short(3 * HOUR, PRODUCER, attributes=HOST)
    consumer = linked(lasting(3 * HOUR, 0, CONSUMER), producer)
    sender = short(3 * HOUR, PRODUCER, attributes=QUEUE)
    return {
        "client starts a job": call(short(3 * HOUR, CLIENT, attributes=HOST), lasting(3 * HOUR, 0, SERVER)),
        "producer starts a job": call(
            short(3 * HOUR, PRODUCER, attributes=HOST), lasting(3 * HOUR - 9 * MINUTE, 0, CONSUMER)
        ),
        "producer is linked by a job": Case([producer], [consumer], [("front", "back", consumer)], is_punctual=True),
        "queue starts a job": call(sender, job := lasting(3 * HOUR, 0, CONSUMER))._replace(
            edges=[("front", "exports", sender), ("exports", "back", job)]
        ),
        "long client": call(lasting(20 * MINUTE, 0, CLIENT, attributes=HOST), short(20 * MINUTE, SERVER)),
        "stream": call(lasting(5 * HOUR, 0, CLIENT, attributes=HOST), short(2 * HOUR, SERVER)),
        "client ends first": call(lasting(4 * HOUR, 2 * HOUR, CLIENT, attributes=HOST), lasting(4 * HOUR, 0, SERVER)),
        "server ends first": call(lasting(4 * HOUR, 0, CLIENT, attributes=HOST), lasting(4 * HOUR, HOUR, SERVER)),
        "start at the end of the lookback": call(
            short(15 * MINUTE + SECOND, CLIENT, attributes=HOST), lasting(5 * SECOND, -15 * SECOND, SERVER)
        ),
        "internal workflow": workflow(INTERNAL),
        "server workflow": workflow(SERVER),
    }


def cases():
    """Return new cases by their names."""
    now = time.time_ns() - 30 * SECOND
    return wrong_clocks(now) | long_spans(now)


def linked(item, target):
    item.links.add(trace_id=target.trace_id, span_id=target.span_id)
    return item


def store_side(store, folder, cases_by_tenant, side, *, is_first):
    """Store the spans of the service `side` of all cases."""
    segments = {}
    for tenant, case in cases_by_tenant.items():
        spans = getattr(case, side)
        arrival = max(item.end_time_unix_nano for item in spans) if is_first and case.is_punctual else None
        body = request({side: spans}).SerializeToString()
        segments.setdefault(arrival, []).append(frame(body, tenant=tenant, received_at=arrival))
    for frames in segments.values():
        path = folder / secrets.token_hex(8)
        path.write_bytes(b"".join(frames))
        store.insert_segment(path, path.name)
