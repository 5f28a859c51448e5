"""Random call graphs for property tests."""

from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.support.clock import current_time
from tests.support.field_traces import LOCAL_PARENT
from tests.support.reference_requests import find_nested_servers, is_idle, span_key
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    PRODUCER,
    SECOND,
    SERVER,
    group_by_service,
    key_values,
    request,
    span,
)

SERVICES = ("web", "cart", "pay", "mail")
PEERS = (
    {},
    {"db.system.name": "postgresql", "db.namespace": "shop"},
    {"db.system": "redis"},
    {"server.address": "api.example.com"},
    {"net.peer.name": "old.example.com"},
    {"peer.service": "billing"},
    {"messaging.destination.name": "orders"},
    {"messaging.destination": "invoices"},
    {"url.full": "https://maps.example.com:8443/route?to=1", "network.peer.address": "203.0.113.7"},
    {"http.url": "http://older.example.com/a"},
    {"http.host": "oldest.example.com:8080"},
    {"rpc.system.name": "grpc", "rpc.method": "shop.v1.Stock/Reserve"},
    {"rpc.system": "grpc", "rpc.service": "shop.v1.Ledger", "rpc.method": "Book"},
    {"net.peer.ip": "203.0.113.9"},
    {"service.peer.name": "billing", "server.address": "10.0.0.4"},
    {"http.url": "http://stock:8080/items"},
    {"server.address": "[2001:db8:0::7]:443"},
    {"db.system.name": "mysql", "db.namespace": "crm", "server.address": "db-2.internal:3306"},
    {"messaging.destination.name": "orders", "messaging.operation.type": "create"},
    {"messaging.destination.name": "orders", "messaging.operation.type": "send"},
    {"messaging.destination.name": "orders:mail", "messaging.operation.type": "receive"},
    {"messaging.destination.name": "orders:mail", "messaging.operation.type": "process"},
    {"messaging.destination.name": "orders", "messaging.operation.name": "ack"},
    {"messaging.system": "kafka", "messaging.operation": "receive", "messaging.batch.message_count": 0},
    {"messaging.destination.name": "amq.gen-JzTY20BRgKO", "messaging.operation.type": "send"},
)
# Otherwise the native module guesses a queue (see test_inferred_queues.py).
DIRECT_MESSAGE = {"spanhouse.channel": "events"}
KINDS = (SERVER, CLIENT, INTERNAL, PRODUCER, CONSUMER, Span.SPAN_KIND_UNSPECIFIED)


def call_graph(rnd, traces=6, minutes=40, skew=20, at_least=1):
    """Return pairs of service and span of the last `minutes`, with clocks off by up to `skew` minutes.

    Spans of any kind have parents of any kind, and some are missing. Some have links to producers of other traces.
    """
    spans = [item for _ in range(rnd.randint(at_least, traces)) for item in _trace(rnd, minutes, skew)]
    producers = [item for _, item in spans if item.kind == PRODUCER]
    for _, item in spans:
        if item.kind in (CONSUMER, CLIENT, PRODUCER) and producers and rnd.random() < 0.5:
            for target in rnd.choices(producers, k=rnd.randint(1, 3)):
                item.links.add(trace_id=target.trace_id, span_id=target.span_id)
    return [item for item in spans if rnd.random() > 0.1]


def segments(rnd, spans):
    """Yield the spans in random order as segments of several requests.

    A nested SERVER span is only recognized in the segment of its request, so they stay together.
    """
    requests = {span_key(item): span_key(chain[-1]) for chain in find_nested_servers(spans) for item in chain}
    groups = {}
    for service, item in spans:
        groups.setdefault(requests.get(span_key(item), span_key(item)), []).append((service, item))
    shuffled = rnd.sample(list(groups.values()), len(groups))
    bodies = []
    while shuffled:
        size = rnd.randint(1, len(shuffled))
        batch, shuffled = shuffled[:size], shuffled[size:]
        bodies.append(request(group_by_service(pair for group in batch for pair in group)).SerializeToString())
        if rnd.random() < 0.3:
            yield bodies
            bodies = []
    if bodies:
        yield bodies


def _not_now(start):
    """Move times close to now to the past. Calls that ended just now may still wait for their callee."""
    is_close = -SECOND * 60 < start - current_time() < SECOND * 600
    return start - SECOND * 720 if is_close else start


def _trace(rnd, minutes, skew):
    start = current_time() - rnd.randrange(60, 60 + minutes * 60) * SECOND
    spans = []
    for _ in range(rnd.randint(1, 9)):
        parent = rnd.choice(spans)[1] if spans and rnd.random() < 0.9 else None
        skew_ns = rnd.choice((0, 0, 0, 0, rnd.randint(-skew * 60, skew * 60))) * SECOND
        item = span(
            "op",
            trace_id=spans[0][1].trace_id if spans else None,
            parent=parent if parent is not None else b"",
            kind=rnd.choice(KINDS),
            start=_not_now(start + rnd.randrange(SECOND) + skew_ns),
            duration=min(int(rnd.lognormvariate(16, 2)), 10 * SECOND),
            error=rnd.random() < 0.2,
            attributes=rnd.choice(PEERS),
        )
        if item.kind in (INTERNAL, Span.SPAN_KIND_UNSPECIFIED) and any("db." in pair.key for pair in item.attributes):
            # Only the native module lets these call a database (see test_calls_of_any_kind.py).
            item.ClearField("attributes")
        if item.kind == PRODUCER:
            item.attributes.extend(key_values(DIRECT_MESSAGE))
        # The segments would decide whether these are requests (see test_entries.py and test_repeats.py).
        if item.kind not in (SERVER, CONSUMER):
            item.flags = LOCAL_PARENT
        elif item.kind == CONSUMER and not is_idle(item):
            item.attributes.extend(key_values({"spanhouse.role": "request"}))
        spans.append((rnd.choice(SERVICES), item))
    return spans
