"""Each peer is one node, and only real calls count."""

import pytest
from spanhouse_calls.qualified_names import BROKER_MARK
from spanhouse_query.service_map.equal_names import name_queues

from tests.query.edge_rollup import roll_up
from tests.query.queues.messages import END, MINUTE, RANGE, START
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, key_values, request, span

AT = START + 10 * MINUTE
POSTGRES = {"db.system.name": "postgresql", "server.address": "pg"}


def client(name, attributes, **options):
    return span(name, kind=CLIENT, start=AT, attributes=attributes, **options)


def message(system, kind=PRODUCER, cluster="", start=AT, **options):
    attributes = {
        "messaging.system": system,
        "messaging.destination.name": "orders",
        "messaging.kafka.cluster.id": cluster,
    }
    return span(kind=kind, start=start, attributes=attributes, **options)


def read_calls(service, tenant, **parameters):
    edges = service.get("/api/v1/service-map", RANGE | parameters, tenant=tenant)["edges"]
    return {(edge["client"], edge["server"]): edge["calls"] for edge in edges if edge["client"] != "user"}


@pytest.fixture
def feed(service, tenant):
    """Return a function that stores spans by service, and returns the calls of each edge."""

    def feed(spans, **options):
        service.feed([request(spans)], tenant=tenant, **options)
        roll_up(service)
        return read_calls(service, tenant)

    return feed


@pytest.mark.parametrize(
    "expected",
    [
        {"kafka/": "q", "kafka/eu": "q", "spring_integration/": "q"},
        {"aws_sqs/": "q", "aws.sqs/": "q", "AmazonSQS/": "q", "jms/": "q"},
        {"aws.sns/": "q@sns", "aws_sqs/": "q@sqs", "jms/": "q"},
        {"kafka/eu": "q@kafka:eu", "kafka/us": "q@kafka:us", "kafka/": "q"},
        {"kafka/eu": "q@kafka", "kafka/": "q@kafka", "RabbitMQ/": "q@rabbitmq"},
    ],
)
def test_queue_has_its_broker_in_the_name_only_if_ambiguous(expected):
    names = {f"q{BROKER_MARK}{broker}": name for broker, name in expected.items()}

    assert name_queues(names) == names


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["", "/", "POST /", "grpc."])
def test_call_without_an_address_belongs_to_the_server_of_its_rpc_service(feed, prefix):
    failed = [client("call", {"rpc.method": method}, error=True) for method in ("a.v1.Books/Put", "a.v1.Mail/Get")]
    earlier = span(f"{prefix}a.v1.Books/Get", kind=SERVER, start=START - MINUTE)

    assert feed({"web": failed, "ledger": [earlier]}) == {("web", "ledger"): 1, ("web", "a.v1.Mail"): 1}


@pytest.mark.slow
def test_rpc_service_with_several_servers_belongs_to_the_one_that_answered_the_client(feed):
    rpc = {"rpc.service": "a.Books"}
    answered = client("call", rpc | {"server.address": "10.0.0.1"})
    spans = {
        "web": [answered, client("call", rpc, error=True)],
        "app": [client("call", rpc, error=True)],
        "ledger": [span("a.Books/Get", kind=SERVER, start=AT, parent=answered)],
        "archive": [span("a.Books/Get", kind=SERVER, start=AT)],
    }

    assert feed(spans) == {("web", "ledger"): 2, ("app", "a.Books"): 1}


@pytest.mark.slow
def test_settlements_and_declarations_are_no_calls(feed):
    broker = {"messaging.system": "rabbitmq", "network.peer.address": "10.0.0.6"}
    spans = [client(name, broker) for name in ("basic.ack", "basic.nack", "basic.qos", "queue.declare", "commit")]
    spans += [
        client("call", broker | {"messaging.operation.name": "basic.reject"}),
        client("ack orders", broker | {"messaging.destination.name": "orders"}),
        client("orders.ack", broker | {"messaging.destination.name": "orders.ack"}),
        client("basic.publish", broker),
    ]

    assert feed({"web": spans}) == {("web", "orders.ack"): 1, ("web", "10.0.0.6"): 1}


@pytest.mark.slow
def test_bookkeeping_of_drivers_is_no_call(service, tenant, feed):
    names = ("sql.rows", "sql.conn.reset_session", "sql.conn.prepare", "sql:rows_next", "db.Connect", "PDO::prepare")
    steps = [client(name, POSTGRES) for name in names]
    steps += [client(name, POSTGRES, error=True) for name in ("sql.conn.reset_session", "sql.conn.exec")]
    steps[-1].status.message = "driver: skip fast-path; continue as if unimplemented"
    calls = [
        client("SELECT db.rows", POSTGRES),
        client("sql.conn.query", POSTGRES, parent=steps[0]),
        client("sql.conn.prepare", POSTGRES, error=True),
    ]

    assert feed({"web": steps + calls}) == {("web", "postgresql"): 3}
    statements = service.get("/api/v1/statements", RANGE | {"database": "postgresql"}, tenant=tenant)["statements"]
    assert {row["statement"]: row["calls"] for row in statements} == {call.name: 1 for call in calls}


@pytest.mark.slow
@pytest.mark.parametrize("address", ["pg", "localhost"])
def test_client_without_a_namespace_calls_the_only_database_at_its_address(service, tenant, feed, address):
    server = POSTGRES | {"server.address": address}

    calls = feed({"go": [client("query", server)], "java": [client("query", server | {"db.name": "shop"})]})

    assert calls == {("go", "postgresql:shop"): 1, ("java", "postgresql:shop"): 1}
    for name in ("postgresql", "postgresql:shop"):
        assert service.get(f"/api/v1/edges/go/{name}", RANGE, tenant=tenant)["series"][0]["calls"] == 1
        answer = service.get("/api/v1/statements", RANGE | {"database": name}, tenant=tenant)
        assert answer["statements"][0]["calls"] == 2


@pytest.mark.slow
def test_namespace_of_a_peer_selects_the_service(service, tenant, feed):
    for name, namespace in (("api", "shop"), ("bank/api", "bank")):
        export = request({name: [span(start=AT)]})
        export.resource_spans[0].resource.attributes.extend(key_values({"service.namespace": namespace}))
        service.feed([export], tenant=tenant)
    nodes = {
        ("shop", "api"): "api",
        ("bank", "api"): "bank/api",
        ("post", "api"): "post/api",
        ("post", "mail"): "mail",
        ("eu", "tax"): "eu/tax",
        ("us", "tax"): "us/tax",
    }
    peers = [{"service.peer.namespace": namespace, "service.peer.name": name} for namespace, name in nodes]
    requests = [span(kind=SERVER, start=AT, attributes=peer) for peer in peers[:2]]

    calls = feed({"web": [client("call", peer, error=True) for peer in peers] + requests})

    assert calls == {("web", node): 1 for node in nodes.values()} | {("api", "web"): 1, ("bank/api", "web"): 1}


@pytest.mark.slow
def test_different_descriptions_of_one_broker_are_one_queue(feed):
    outer = message("spring_integration")
    sent = message("kafka", cluster="eu", parent=outer)
    received = message("kafka", CONSUMER, parent=sent)
    handled = message("spring_integration", CONSUMER, parent=received)
    feed({"web": [message("kafka")]})

    assert feed({"web": [outer, sent], "worker": [received, handled]}) == {
        ("web", "orders"): 2,
        ("orders", "worker"): 1,
    }


@pytest.mark.slow
def test_kafka_clusters_have_their_own_topics(feed):

    calls = feed({"web": [message("kafka", cluster="eu"), message("kafka", cluster="us")]})

    assert calls == {("web", "orders@kafka:eu"): 1, ("web", "orders@kafka:us"): 1}


@pytest.mark.slow
def test_all_endpoints_tell_queues_of_two_brokers_apart(service, tenant, feed):
    sent = message("kafka")
    spans = {"web": [sent, message("rabbitmq", start=START)], "worker": [message("kafka", CONSUMER, parent=sent)]}
    lag = gauge("kafka.consumer_group.lag_sum", number(7, at=END - SECOND, attributes={"topic": "orders"}))
    ready = number(9, at=END - SECOND, attributes={"rabbitmq.queue.name": "orders", "state": "ready"})
    metrics = metrics_request({"brokers": [lag, counter("rabbitmq.message.current", ready, monotonic=False)]})
    service.store.insert_metrics(tenant, metrics.SerializeToString())
    of_kafka = {("web", "orders@kafka"): 1, ("orders@kafka", "worker"): 1}

    assert feed(spans) == of_kafka | {("web", "orders@rabbitmq"): 1}
    assert read_calls(service, tenant, **{"from": AT}) == of_kafka
    assert read_calls(service, tenant, q='service = "worker"', group_by="service.name") == of_kafka
    queues = service.get("/api/v1/queues", RANGE, tenant=tenant)["queues"]
    backlogs = {queue["name"]: queue["backlog"]["messages"] for queue in queues}
    assert backlogs == {"orders@kafka": 7, "orders@rabbitmq": 9}
    for queue in queues:
        assert queue["destination"] == "orders"
        assert service.get(f"/api/v1/queues/{queue['name']}", RANGE, tenant=tenant)["queue"] == queue
    for caller, callee in of_kafka:
        assert service.get(f"/api/v1/edges/{caller}/{callee}", RANGE, tenant=tenant)["series"][0]["calls"] == 1
        query = f'increase(traces_service_graph_request_total{{client="{caller}", server="{callee}"}}[25m])'
        answer = service.get("/prometheus/api/v1/query", {"query": query, "time": END // SECOND}, tenant=tenant)
        assert [series["value"][1] for series in answer["data"]["result"]] == ["1"]


@pytest.mark.slow
def test_explain_names_a_queue_as_the_map_does(service, tenant, feed):
    before, after = (
        [span("POST", kind=SERVER, start=start + second * SECOND) for second in range(60)]
        for start in (AT - 5 * MINUTE, AT)
    )
    sent = [message("kafka", start=root.start_time_unix_nano, parent=root) for root in before]
    received = [message("kafka", CONSUMER, start=item.end_time_unix_nano, parent=item) for item in sent]
    feed({"web": before + after + sent, "worker": received})

    answer = service.response("/api/v1/explain", {"from": AT, "to": AT + MINUTE}, tenant=tenant).text

    assert "at orders" in answer
    assert "broker=" not in answer


@pytest.mark.slow
def test_newest_keys_name_both_ends_of_a_call(service, tenant, feed):
    own = {"server.service.name": "shop", "client.service.name": "partner"}
    calls = [client("call", {"server.service.name": name, "server.address": "10.0.0.1"}) for name in ("bank", "tax")]

    assert feed({"shop": [span(kind=SERVER, start=AT, attributes=own), *calls]}) == {
        ("partner", "shop"): 1,
        ("shop", "bank"): 1,
        ("shop", "tax"): 1,
    }


@pytest.mark.slow
def test_newest_keys_tell_brokers_and_their_parts_apart(feed):
    brokers = {
        "kafka:eu": {"messaging.system.name": "kafka", "kafka.cluster.id": "eu"},
        "kafka:us": {"messaging.system": "kafka", "messaging.kafka.cluster.id": "us"},
        "rabbitmq:/": {"messaging.system.name": "rabbitmq", "rabbitmq.vhost.name": "/", "rabbitmq.cluster.name": "a"},
        "rabbitmq:test": {"messaging.system.name": "rabbitmq", "rabbitmq.vhost.name": "test"},
        "sqs": {"messaging.system.name": "aws.sqs"},
    }
    queue = {"messaging.destination.name": "orders"}
    messages = [span(kind=PRODUCER, start=AT, attributes=queue | broker) for broker in brokers.values()]

    assert feed({"web": messages}) == {("web", f"orders@{broker}"): 1 for broker in brokers}


@pytest.mark.slow
@pytest.mark.parametrize("names_statement", [False, True])
def test_database_with_spans_of_its_own_keeps_its_calls(service, tenant, feed, names_statement):
    statement = {"db.system.name": "clickhouse", "db.namespace": "shop", "db.query.text": "SELECT 1"}
    calls = [client("SELECT", statement) for _ in range(3)]
    answers = [
        span(kind=SERVER, parent=call, start=AT, attributes=statement if names_statement else {}) for call in calls
    ]

    assert feed({"web": calls, "warehouse": answers}) == {("web", "warehouse"): 3}

    (database,) = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    statements = service.get("/api/v1/statements", RANGE | {"database": "clickhouse:shop"}, tenant=tenant)["statements"]
    assert [database["calls"], *(row["calls"] for row in statements)] == [3, 3]
