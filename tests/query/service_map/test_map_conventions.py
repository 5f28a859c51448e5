import pytest

from tests.support.clock import NOW
from tests.support.reference_peers import operation, peer
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}

PEERS = [
    ({"service.peer.name": "payments", "server.address": "10.0.0.4"}, "external", "payments"),
    ({"peer.service": "payments", "net.peer.name": "10.0.0.4"}, "external", "payments"),
    ({"service.peer.name": "new", "peer.service": "old"}, "external", "new"),
    ({"server.address": "api.example.com", "url.full": "https://cdn.example.com/"}, "external", "api.example.com"),
    ({"net.peer.name": "api.example.com"}, "external", "api.example.com"),
    ({"url.full": "https://user:secret@api.example.com:8443/a?b=http://c"}, "external", "api.example.com"),
    ({"http.url": "http://stock:8080/items"}, "external", "stock"),
    ({"http.url": "http://stock"}, "external", "stock"),
    ({"http.host": "stock:8080"}, "external", "stock"),
    ({"server.address": "stock:50051"}, "external", "stock"),
    ({"server.address": "2001:db8::7"}, "external", "2001:db8::7"),
    ({"server.address": "[2001:db8::7]"}, "external", "2001:db8::7"),
    ({"net.peer.name": "[2001:DB8:0::7]:8080"}, "external", "2001:db8::7"),
    ({"http.url": "http://[2001:db8::7]:8080/items"}, "external", "2001:db8::7"),
    ({"url.full": "http://[2001:db8::7]/"}, "external", "2001:db8::7"),
    ({"server.address": "::ffff:192.0.2.7"}, "external", "192.0.2.7"),
    ({"server.address": "fe80::1%eth0"}, "external", "fe80::1%eth0"),
    ({"server.address": "/run/app.sock"}, "external", "/run/app.sock"),
    ({"rpc.system.name": "grpc", "rpc.method": "shop.v1.Stock/Reserve"}, "external", "shop.v1.Stock"),
    ({"rpc.system": "grpc", "rpc.service": "shop.v1.Stock", "rpc.method": "Reserve"}, "external", "shop.v1.Stock"),
    ({"network.peer.address": "192.0.2.7"}, "external", "192.0.2.7"),
    ({"net.peer.ip": "192.0.2.7"}, "external", "192.0.2.7"),
    ({"peer.hostname": "ledger.internal"}, "external", "ledger.internal"),
    ({"upstream_cluster": "ledger_backend"}, "external", "ledger_backend"),
    ({"gen_ai.request.model": "llama3:8", "server.address": "llm"}, "external", "model:llama3:8"),
    ({"gen_ai.request.model": "small", "service.peer.name": "llm"}, "external", "llm"),
    ({"gen_ai.request.model": "a", "gen_ai.operation.name": "invoke_agent", "http.host": "llm"}, "external", "llm"),
    ({"db.system.name": "postgresql", "db.namespace": "crm", "server.address": "db1"}, "database", "postgresql:crm"),
    ({"db.system": "mysql", "db.name": "crm", "net.peer.name": "db1:3306"}, "database", "mysql:crm"),
    ({"db.system": "redis", "server.address": "cache"}, "database", "redis@cache"),
    ({"db.system": "redis", "server.address": "sessions"}, "database", "redis@sessions"),
    ({"db.system": "redis", "server.address": "localhost"}, "database", "redis"),
    ({"db.system": "redis", "service.peer.name": "tokens", "server.address": "cache"}, "database", "tokens"),
    ({"messaging.destination.name": "jobs", "messaging.operation.type": "send"}, "messaging", "jobs"),
    ({"messaging.destination": "jobs", "messaging.operation": "publish"}, "messaging", "jobs"),
    (
        {"messaging.destination.name": "/customers/17", "messaging.destination.template": "/customers/{id}"},
        "messaging",
        "/customers/{id}",
    ),
    ({"messaging.destination.name": "r17", "messaging.destination.temporary": True}, "messaging", "(temporary)"),
    ({"messaging.destination.name": "r17", "messaging.destination.anonymous": True}, "messaging", "(temporary)"),
    ({"messaging.system": "rabbitmq", "messaging.destination.anonymous": True}, "messaging", "(temporary)"),
    ({"messaging.destination": "r17", "messaging.temp_destination": True}, "messaging", "(temporary)"),
    *(
        ({"messaging.destination.name": name}, "messaging", "(temporary)")
        for name in (
            "amq.gen-JzTY20BRgKO-HjmUJj0wLg",
            "amq.rabbitmq.reply-to.g1h2AA5yZXBseUA",
            "direct_logs:warning:amq.gen-JzTY20BRgKO-HjmUJj0wLg",
            "spring.gen-i7Jc2gWHSTKUE4ZvPEFvTg",
            "prices.anonymous.i7Jc2gWHSTKUE4ZvPEFvTg",
            "ID:client-43105-1710000000000-3:1:1",
            "temp-queue://ID:client-43105-1710000000000-3:1:1",
            "_INBOX.Fhq3mBq1Y7tXkO0PqRr1nV.1",
            "AMQ.5E8F2C6120F3A402",
            "#P2P/QTMP/v:broker/6f0a",
            "reply_0f8fad5bd9cb469fa16570867728950e",
            "0f8fad5b-d9cb-469f-a165-70867728950e",
        )
    ),
    *(({"messaging.destination.name": name}, "messaging", name) for name in ("amq.topic", "generated", "ID")),
]
OPERATIONS = [
    ({"messaging.operation.type": "receive"}, "receive"),
    ({"messaging.operation": "receive"}, "receive"),
    ({"messaging.operation.name": "poll"}, "receive"),
    ({"rpc.system": "aws-api", "rpc.method": "ReceiveMessage"}, "receive"),
    ({"messaging.operation.type": "settle", "messaging.operation.name": "receive"}, "settle"),
    ({"messaging.operation.name": "ack"}, "settle"),
    ({"rpc.system": "aws-api", "rpc.method": "DeleteMessage"}, "settle"),
    ({"messaging.operation.type": "send"}, "send"),
    ({"messaging.operation": "publish"}, "send"),
    ({}, "send"),
    ({"rpc.method": "SendMessageBatch"}, "send"),
    ({"rpc.method": "AmazonSQS/ReceiveMessage"}, "receive"),
    ({"rpc.method": "google.pubsub.v1.Publisher/Publish"}, "send"),
    ({"rpc.method": "ListQueueTags"}, "settle"),
    ({"messaging.operation.name": "basic.publish"}, "send"),
    ({"messaging.operation.name": "queue.declare"}, "settle"),
    ({"messaging.operation.name": "commit"}, "settle"),
]


def caller(attributes, kind=CLIENT):
    return span("call", kind=kind, start=START, parent=b"\1" * 8, attributes=attributes)


@pytest.fixture(scope="module")
def edges(service, shared_tenant):
    """Store the spans of each row and return their service maps."""
    spans = {f"peer-{number}": [caller(attributes)] for number, (attributes, _, _) in enumerate(PEERS)}
    for number, (attributes, _) in enumerate(OPERATIONS):
        spans[f"operation-{number}"] = [caller({"messaging.destination.name": "orders", **attributes})]
    service.feed([request(spans)], tenant=shared_tenant)
    return service.get("/api/v1/service-map", RANGE, tenant=shared_tenant)["edges"]


@pytest.mark.parametrize("number", range(len(PEERS)), ids=lambda number: f"{number}-{'+'.join(PEERS[number][0])}")
def test_old_and_current_attributes_name_the_same_peer(edges, number):
    attributes, server_type, name = PEERS[number]

    calls = [(edge["server_type"], edge["server"]) for edge in edges if edge["client"] == f"peer-{number}"]

    assert calls == [(server_type, name)]
    stored_type, stored_name = peer(caller(attributes))
    assert (stored_type.replace("service", "external"), stored_name.partition("@")[0]) == (
        server_type,
        name.partition("@")[0],
    )


@pytest.mark.parametrize("number", range(len(OPERATIONS)), ids=lambda number: str(OPERATIONS[number]))
def test_operation_decides_the_direction_of_messaging_clients(edges, number):
    attributes, expected = OPERATIONS[number]
    name = f"operation-{number}"

    calls = [(edge["client"], edge["server"]) for edge in edges if name in (edge["client"], edge["server"])]

    assert calls == {"receive": [("orders", name)], "settle": [], "send": [(name, "orders")]}[expected]
    assert operation(caller({"messaging.destination.name": "orders", **attributes})) == expected


def count_calls(service, tenant, spans):
    """Return the number of calls by client and server."""
    service.feed([request(spans)], tenant=tenant)
    calls = service.get("/api/v1/service-map", RANGE, tenant=tenant)
    return {(edge["client"], edge["server"]): edge["calls"] for edge in calls["edges"]}


def at(milliseconds, duration=10, **attributes):
    return {"start": START + milliseconds * MILLISECOND, "duration": duration * MILLISECOND, **attributes}


def message(name, operation_type):
    return {"messaging.system": "kafka", "messaging.destination.name": name, "messaging.operation.type": operation_type}


def add_links(receiver, *others):
    for other in others:
        receiver.links.add(trace_id=other.trace_id, span_id=other.span_id)
    return receiver


@pytest.mark.parametrize("kind", [CLIENT, CONSUMER], ids=["current", "old"])
@pytest.mark.parametrize("relation", ["child", "sibling"])
def test_received_and_processed_message_counts_once(service, tenant, kind, relation):
    send = span("send", kind=PRODUCER, attributes=message("mail", "send"), **at(0))
    receive = span("poll", kind=kind, attributes=message("mail", "receive"), **at(100))
    process = span(
        "process",
        kind=CONSUMER,
        parent=receive if relation == "child" else b"",
        attributes=message("mail", "process"),
        **at(120),
    )
    add_links(receive, send)
    add_links(process, send)
    settle = span("commit", kind=CLIENT, parent=process, attributes=message("mail", "settle"), **at(125, 1))

    calls = count_calls(service, tenant, {"shop": [send], "mailer": [receive, process, settle]})

    assert calls == {("shop", "mail"): 1, ("mail", "mailer"): 1}


def test_empty_poll_is_no_call(service, tenant):
    empty = {**message("mail", "receive"), "messaging.batch.message_count": 0}
    polls = [span("poll", kind=kind, attributes=empty, **at(0)) for kind in (CLIENT, CONSUMER)]
    transport = span("POST", kind=CLIENT, parent=polls[0], attributes={"server.address": "sqs.example.com"}, **at(1, 5))

    assert count_calls(service, tenant, {"mailer": [*polls, transport]}) == {}


@pytest.mark.parametrize("kind", [CLIENT, PRODUCER], ids=["current", "old"])
def test_batched_messages_have_latency_and_error_of_the_send_span(service, tenant, kind):
    messages = [span("create", kind=PRODUCER, attributes=message("mail", "create"), **at(n, 1)) for n in range(3)]
    send = span("send", kind=kind, attributes=message("mail", "send"), error=True, **at(10, 40))
    service.feed([request({"shop": [*messages, add_links(send, *messages)]})], tenant=tenant)

    (edge,) = service.get("/api/v1/service-map", RANGE, tenant=tenant)["edges"]

    assert (edge["client"], edge["server"], edge["calls"], edge["errors"]) == ("shop", "mail", 3, 3)
    assert edge["client_ns"]["max"] == 40 * MILLISECOND


def test_exchange_calls_its_queues(service, tenant):
    send = span("publish", kind=PRODUCER, attributes=message("prices:eu", "send"), **at(0))
    by_parent = span("process", kind=CONSUMER, parent=send, attributes=message("prices:eu:web", "process"), **at(50))
    by_link = add_links(span("process", kind=CONSUMER, attributes=message("prices:eu:mail", "process"), **at(60)), send)

    calls = count_calls(service, tenant, {"shop": [send], "web": [by_parent], "mailer": [by_link]})

    assert calls == {
        ("shop", "prices:eu"): 1,
        ("prices:eu", "prices:eu:web"): 1,
        ("prices:eu:web", "web"): 1,
        ("prices:eu", "prices:eu:mail"): 1,
        ("prices:eu:mail", "mailer"): 1,
    }


@pytest.mark.parametrize("caller_index", [0, 1, 2, None], ids=["outer", "middle", "inner", "none"])
def test_nested_client_spans_count_once(service, tenant, caller_index):
    spans = [span("Get", kind=CLIENT, attributes={"rpc.service": "Cart", "server.address": "cart.local"}, **at(0, 50))]
    for depth in (1, 2):
        host = {"server.address": "10.0.0.4" if depth == 2 else "cart.local"}
        spans.append(span("POST", kind=CLIENT, parent=spans[-1], attributes=host, **at(depth, 50 - depth * 5)))
    server_spans = [] if caller_index is None else [span("Get", kind=SERVER, parent=spans[caller_index], **at(5, 20))]

    calls = count_calls(service, tenant, {"web": spans, "cart": server_spans})

    assert calls == {("web", "cart.local" if caller_index is None else "cart"): 1}


def test_driver_below_orm_counts_once_and_cache_below_request_separately(service, tenant):
    spans = []
    for number in range(10):
        orm = {"db.system": "postgresql", "db.name": "shop"}
        query = span("SELECT", kind=CLIENT, attributes=orm, **at(number * 20, 10))
        driver = {**orm, "net.peer.name": "db1"}
        spans += [query, span("SELECT shop", kind=CLIENT, parent=query, attributes=driver, **at(number * 20 + 1, 8))]
    fetch = span("GET", kind=CLIENT, attributes={"server.address": "api.example.com"}, **at(0))
    cache = span("GET", kind=CLIENT, parent=fetch, attributes={"db.system.name": "redis"}, **at(1, 1))

    calls = count_calls(service, tenant, {"web": [*spans, fetch, cache]})

    assert calls == {("web", "postgresql:shop"): 10, ("web", "api.example.com"): 1, ("web", "redis"): 1}


def test_model_behind_a_gateway_is_called_once_by_the_gateway(service, tenant):
    def call_model(parent, host):
        chat = span(kind=CLIENT, parent=parent, start=START, attributes={"gen_ai.request.model": "small"})
        return [chat, span(kind=CLIENT, parent=chat, start=START, attributes={"server.address": host})]

    web = call_model(b"\1" * 8, "llm.internal")
    answer = span(kind=SERVER, parent=web[-1], start=START)

    calls = count_calls(service, tenant, {"web": web, "gateway": [answer, *call_model(answer, "api.example.com")]})

    assert calls == {("web", "gateway"): 1, ("gateway", "model:small"): 1}
