"""Generated traces of a shop with faults of a known cause.

web calls catalog and then cart. catalog reads PostgreSQL, and cart sends a message to shipping. Each service has two
instances in two zones. All durations vary at random.
"""

from __future__ import annotations

import random
from collections import defaultdict
from dataclasses import dataclass, field

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans

from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, key_values, span

MINUTE = 60 * SECOND
LENGTH = 4 * MINUTE
WINDOW = NOW // MINUTE * MINUTE - 10 * MINUTE
BASELINE = WINDOW - 20 * MINUTE
RANGES = {"from": WINDOW, "to": WINDOW + LENGTH, "baseline_from": BASELINE, "baseline_to": BASELINE + LENGTH}
USUAL_STATEMENT, OTHER_STATEMENT = "SELECT * FROM products WHERE id = $1", "SELECT * FROM products WHERE on_sale"


@dataclass
class Shop:
    """Times are milliseconds that are added to the usual ones.

    network: before requests to cart. own: of each service. zone_b: in catalog in that zone. statement: of
    OTHER_STATEMENT. queue: the wait of messages. tail: in cart, for every 25th request. factor: for all own times.
    bad_release: half of cart has a version that fails. refused: cart does not answer. timeout: how long web waits for
    cart. queries: the statements of catalog. skips_cart: web does not call it. reports: the share of a slow operation.
    """

    network: float = 0
    own: dict[str, float] = field(default_factory=dict)
    zone_b: float = 0
    statement: float = 0
    queue: float = 0
    tail: float = 0
    factor: float = 1
    bad_release: bool = False
    refused: bool = False
    timeout: float | None = None
    queries: int = 1
    skips_cart: bool = False
    has_consumer: bool = True
    reports: float = 0

    def export(self, start, traces=150, *, seed=0, length=LENGTH, trace_state=""):
        """Return an export request with traces that begin at even intervals."""
        self._random, self._spans = random.Random(f"{start - WINDOW} {seed}"), defaultdict(list)
        for number in range(traces):
            self._trace(number, start + number * (length - 10 * SECOND) // traces)
        message = ExportTraceServiceRequest()
        for resource, spans in self._spans.items():
            for own in spans:
                own.trace_state = trace_state
            message.resource_spans.append(
                ResourceSpans(
                    resource=Resource(attributes=key_values(dict(resource))), scope_spans=[ScopeSpans(spans=spans)]
                )
            )
        return message

    def _trace(self, number, start):
        if self._random.random() < self.reports:
            self._finish(self._begin("web", "GET /report", SERVER, start), start + self._time(800))
            return
        root = self._begin("web", "GET /checkout", SERVER, start)
        now = self._call(root, "catalog", start + self._own("web", 4), 0, self._catalog)
        if not self.skips_cart:
            slow = self.tail * (number % 25 == 0)
            now = self._call(root, "cart", now, self.network, lambda call, at: self._cart(call, at, slow))
        self._finish(root, now)

    def _call(self, root, service, start, delay, serve):
        call = self._begin("web", "GET", CLIENT, start, root, {"server.address": service})
        if service == "cart" and self.refused:
            return self._finish(call, start + self._time(1), root)
        server = serve(call, start + self._time(1 + delay))
        if service == "cart" and self.timeout:
            return self._finish(call, start + self.timeout * MILLISECOND, root)
        end = server.end_time_unix_nano + self._time(1)
        return self._finish(call, end, root if server.status.code else None)

    def _catalog(self, call, start):
        zone = self._random.choice("ab")
        server = self._begin("catalog", "GET /products", SERVER, start, call, zone=zone)
        now = start + self._own("catalog", 10 + self.zone_b * (zone == "b"))
        for _ in range(self.queries):
            text = self._random.choice((USUAL_STATEMENT, OTHER_STATEMENT))
            attributes = {"db.system.name": "postgresql", "db.query.text": text}
            query = self._begin("catalog", "SELECT products", CLIENT, now, server, attributes, zone)
            now = self._finish(query, now + self._time(5 + self.statement * (text == OTHER_STATEMENT)))
        self._finish(server, now)
        return server

    def _cart(self, call, start, slow):
        fails = self.bad_release and self._random.random() < 0.5
        server = self._begin("cart", "POST /order", SERVER, start, call, version="1.1" if fails else "1.0")
        queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
        message = self._begin("cart", "send orders", PRODUCER, start + self._own("cart", 8 + slow), server, queue)
        sent = self._finish(message, message.start_time_unix_nano + self._time(1))
        if self.has_consumer:
            received = sent + self._time(20 + self.queue)
            consumer = self._begin("shipping", "process orders", CONSUMER, received, message, queue)
            self._finish(consumer, received + self._own("shipping", 15))
        self._finish(server, sent, server if fails else None)
        return server

    def _begin(self, service, name, kind, start, parent=None, attributes=None, zone=None, version="1.0"):
        zone = zone or self._random.choice("ab")
        resource = {
            "service.name": service,
            "service.version": version,
            "service.instance.id": f"{service}-{zone}",
            "cloud.availability_zone": zone,
        }
        ids = {"trace_id": None if parent else self._random.randbytes(16), "span_id": self._random.randbytes(8)}
        own = span(name, kind=kind, start=start, parent=parent or b"", attributes=attributes, **ids)
        self._spans[tuple(resource.items())].append(own)
        return own

    def _finish(self, own, end, fails_with=None):
        """End a span. fails_with: a span that fails together with it."""
        own.end_time_unix_nano = end
        if fails_with:
            own.status.code = fails_with.status.code = 2
        return end

    def _own(self, service, usual):
        return self._time(self.factor * usual + self.own.get(service, 0))

    def _time(self, milliseconds):
        return round(milliseconds * MILLISECOND * self._random.lognormvariate(0, 0.2))
