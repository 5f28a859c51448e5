"""The ways in which a tenant overloads the server. Each stores its data, and returns a function that runs the load."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import partial
from socket import socket
from threading import Event
from urllib.parse import urlencode

from benchmarks.tenants.client import Client, create_spans

Run = Callable[[Event], None]


def many_subscriptions(client: Client) -> Run:
    """600 different subscriptions, each over 1,000 series"""
    client.write_series(1000, samples=20)
    queries = (f'max_over_time(queue_length{{queue!="q{number}"}}[5m]) < 0' for number in range(600))
    return partial(_hold, (_subscribe(client, query, "5s") for query in queries))


def growing_labels(client: Client) -> Run:
    """PromQL that doubles a label 30 times"""
    query = 'label_replace(vector(1), "text", "0123456789", "", "")'
    for _ in range(30):
        query = f'label_join({query}, "text", "", "text", "text")'
    return partial(_repeat, partial(client.get, "/prometheus/api/v1/query", query=f"count({query})"), 4)


def unread_results(client: Client) -> Run:
    """150 subscriptions to a result of 6 MB, which nobody reads"""
    client.write_series(20_000, label_length=200)
    return partial(_hold, (_subscribe(client, "queue_length", "2s") for _ in range(150)))


def long_pipelines(client: Client) -> Run:
    """TraceQL with 20 stages, four at a time"""
    client.export(create_spans(1))
    return partial(_repeat, partial(client.get, "/tempo/api/search", q="{}" + 20 * " | count() > 0"), 4)


def stalled_uploads(client: Client) -> Run:
    """1,100 uploads that stall after 100 bytes"""
    rest = "Content-Type: application/x-protobuf\r\nContent-Length: 10000\r\n\r\n" + 100 * "\0"
    return partial(_hold, (client.begin_request("otlp_http", "POST /v1/traces", rest) for _ in range(1100)))


def flood_of_spans(client: Client) -> Run:
    """five million spans at full speed"""
    request = create_spans(20_000)

    def run(stopping: Event) -> None:
        for _ in range(250):
            if stopping.is_set():
                return
            request.resource_spans[0].scope_spans[0].spans[0].span_id = os.urandom(8)  # or it would be a repetition
            with suppress(OSError):
                client.export(request)

    return run


LOADS: dict[str, Callable[[Client], Run]] = {
    "subscriptions": many_subscriptions,
    "labels": growing_labels,
    "unread": unread_results,
    "pipelines": long_pipelines,
    "uploads": stalled_uploads,
    "flood": flood_of_spans,
}


def _subscribe(client: Client, query: str, interval: str) -> socket:
    parameters = urlencode({"query": query, "interval": interval})
    return client.begin_request("http", f"GET /api/v1/metrics/stream?{parameters}")


def _hold(connections: Iterable[socket], stopping: Event) -> None:
    """Open connections, and never read from them."""
    with ExitStack() as stack:
        for connection in connections:
            stack.enter_context(connection)
            stopping.wait(0.002)
        stopping.wait()


def _repeat(send: Callable[[], object], clients: int, stopping: Event) -> None:
    def run() -> None:
        while not stopping.is_set():
            with suppress(OSError):  # the server may refuse this tenant
                send()

    with ThreadPoolExecutor(clients) as threads:
        for future in [threads.submit(run) for _ in range(clients)]:
            future.result()
