"""Spans, logs and metrics of a small shop, and of a host that has run out of everything."""

import time

from opentelemetry.proto.metrics.v1.metrics_pb2 import ExponentialHistogramDataPoint, HistogramDataPoint

from tests.support.logs import logs_request, record
from tests.support.metrics import DELTA, counter, exponential_histogram, gauge, histogram, metrics_request, number
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    MILLISECOND,
    PRODUCER,
    SECOND,
    SERVER,
    group_by_service,
    key_values,
    request,
    span,
)

MINUTE, HOUR = 60 * SECOND, 3600 * SECOND
SPANS_PER_ORDER = 6
EDGES = (
    ("user", "shop"),
    ("shop", "billing"),
    ("billing", "postgresql:ledger"),
    ("shop", "receipts"),
    ("receipts", "mailer"),
)


def orders(*starts):
    """Return a request with a trace for each start, in unix nanoseconds. The first one fails."""
    spans = []
    for start in starts:
        failed = start == starts[0]
        queue = {"messaging.system": "kafka", "messaging.destination.name": "receipts"}
        database = {"db.system.name": "postgresql", "db.namespace": "ledger", "db.query.text": "SELECT 7"}
        http = {"http.route": "/order", "http.response.status_code": 500 if failed else 200}
        root = span("POST /order", kind=SERVER, start=start, duration=90 * MILLISECOND, error=failed, attributes=http)
        call = span("charge", parent=root, kind=CLIENT, start=start + MILLISECOND, duration=50 * MILLISECOND)
        charge = span("charge", parent=call, kind=SERVER, start=start + 2 * MILLISECOND, duration=40 * MILLISECOND)
        query = span("SELECT", parent=charge, kind=CLIENT, start=start + 3 * MILLISECOND, attributes=database)
        send = span("send", parent=root, kind=PRODUCER, start=start + 60 * MILLISECOND, attributes=queue)
        process = span("process", kind=CONSUMER, start=start + 70 * MILLISECOND, attributes=queue)
        process.links.add(trace_id=send.trace_id, span_id=send.span_id)
        root.events.add(name="validated", time_unix_nano=start)
        if failed:
            root.events.add(name="exception", attributes=key_values({"exception.type": "CardDeclined"}))
        spans += [("shop", root), ("shop", call), ("billing", charge), ("billing", query), ("shop", send)]
        spans.append(("mailer", process))
    return request(group_by_service(spans), version="1.4")


def order_logs(spans):
    """Return a request with a log record in JSON for each span of the first service in a request."""
    line = '{"level":"warn","msg":"order 4711 is late","card":{"type":"visa"}}'
    records = [
        record(line, at=item.start_time_unix_nano, span=item, attributes={"to": ["eve@shop.example"]})
        for item in spans.resource_spans[0].scope_spans[0].spans
    ]
    return logs_request({"shop": records}, resource={"host.name": "till"})


def shop_metrics(start, end, origin):
    """Return a point each minute. Since `origin`, the counters grow by two a second. Times are unix nanoseconds."""
    times = range(start, end + 1, MINUTE)
    counts = {at: 2 * (at - origin) // SECOND for at in times}
    buckets = ExponentialHistogramDataPoint.Buckets(offset=0, bucket_counts=[120])
    latencies = [
        HistogramDataPoint(
            time_unix_nano=at, start_time_unix_nano=origin, count=n, sum=n, explicit_bounds=[2], bucket_counts=[n, 0]
        )
        for at, n in counts.items()
    ]
    waits = [
        ExponentialHistogramDataPoint(time_unix_nano=at, start_time_unix_nano=at - MINUTE, count=120, positive=buckets)
        for at in times
    ]
    metrics = [
        gauge("stock", *(number(40.0, {"shelf": "a"}, at=at) for at in times), unit=""),
        counter("sales", *(number(n, at=at, started=origin) for at, n in counts.items()), unit=""),
        counter("visits", *(number(120, at=at, started=at - MINUTE) for at in times), unit="", temporality=DELTA),
        histogram("checkout", *latencies),
        exponential_histogram("wait", *waits),
    ]
    return metrics_request({"shop": metrics}, resource={"cloud.region": "north"})


def overloaded_host():
    """Return the metrics of the last five minutes, and of the next ones, so that rules find them for a while."""
    origin = time.time_ns() - HOUR
    times = range(origin + 55 * MINUTE, origin + 70 * MINUTE, 30 * SECOND)

    def usage(name, states, **attributes):
        points = [number(size, {"state": state, **attributes}, at=at) for state, size in states.items() for at in times]
        return counter(name, *points, unit="By", monotonic=False)

    cpu = [
        number(share * (at - origin) / SECOND, {"state": state}, at=at, started=origin)
        for state, share in (("user", 0.97), ("idle", 0.03))
        for at in times
    ]
    metrics = [
        counter("system.cpu.time", *cpu, unit="s"),
        usage("system.memory.usage", {"used": 97, "free": 2, "cached": 1}),
        usage("system.filesystem.usage", {"used": 98, "free": 2}, mountpoint="/srv", mode="rw"),
    ]
    return metrics_request({"node": metrics}, resource={"service.instance.id": "rack-4"})
