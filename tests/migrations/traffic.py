"""Traces with the main kinds of requests and calls, and the answers that a server gives about them."""

import time

from tests.support.spans import (
    CLIENT,
    CONSUMER,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    group_by_service,
    link_to,
    request,
    span,
)

HOUR = 3600 * SECOND
ORDERS = 8
SPANS = 8 * ORDERS
_QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
_DATABASE = {"db.system": "postgresql", "db.name": "shop"}


def create_orders(start):
    """Return a request with orders, of which a quarter fails. The script `cron` has only calls."""
    spans = []
    for number in range(ORDERS):
        times = {"start": start + number * SECOND, "duration": (10 + number) * MILLISECOND}
        fails = number % 4 == 0
        page = span("GET /order", kind=SERVER, error=fails, **times)
        call = span("GET", kind=CLIENT, parent=page, error=fails, **times)
        answer = span("GET /stock", kind=SERVER, parent=call, error=fails, **times)
        statement = span("SELECT", kind=CLIENT, parent=answer, attributes=_DATABASE, **times)
        sending = span("send orders", kind=PRODUCER, parent=page, attributes=_QUEUE, **times)
        receiving = link_to(span("process orders", kind=CONSUMER, attributes=_QUEUE, **times), sending)
        check = span("GET", kind=CLIENT, attributes={"server.address": "example.com"}, **times)
        spans += [("shop", page), ("shop", call), ("shop", sending), ("shop", span("render", parent=page, **times))]
        spans += [("stock", answer), ("stock", statement), ("mail", receiving), ("cron", check)]
    return request(group_by_service(spans), environment="production")


def create_history():
    """Return orders of two days ago, of an hour ago, and of a minute ago."""
    now = time.time_ns()
    return [create_orders(now - age) for age in (48 * HOUR, HOUR, 60 * SECOND)]


def read_answers(server, **parameters):
    """Return the requests, errors and percentiles of each service, and the calls and errors of each edge."""
    selection = {"from": "now-3d", **parameters}
    services = server.get_json("/api/v1/services", **selection)["services"]
    edges = server.get_json("/api/v1/service-map", **selection)["edges"]
    return {
        "services": {
            service["service"]: (service["requests"], service["errors"], service["latency_ns"])
            for service in services
            if service["requests"]
        },
        "edges": {(edge["client"], edge["server"]): (edge["calls"], edge["errors"]) for edge in edges},
    }
