"""The same spans give the same answers as OTLP, and in the formats of Zipkin and Jaeger."""

import json
import secrets
import time
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

import pytest

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, group_by_service, request, span

pytestmark = pytest.mark.slow

KINDS = {"server": SERVER, "client": CLIENT, "producer": PRODUCER, "consumer": CONSUMER, None: INTERNAL}


class Record(NamedTuple):
    service: str
    kind: str | None
    tags: dict
    is_child: bool = False


# Each service has a request with these tags, and the number of its errors.
OUTCOMES = {
    "tag": ({"error": "true"}, 1),
    "tag-false": ({"error": "false"}, 0),
    "tag-404": ({"error": "true", "http.status_code": "404"}, 1),
    "500": ({"http.status_code": "500"}, 1),
    "599": ({"http.response.status_code": "599"}, 1),
    "404": ({"http.status_code": "404"}, 0),
    "type": ({"error.type": "Timeout"}, 1),
    "type-404": ({"error.type": "404", "http.response.status_code": "404"}, 0),
    "type-not-found": ({"error.type": "NOT_FOUND", "rpc.grpc.status_code": "5"}, 0),
    "ok-500": ({"otel.status_code": "OK", "http.status_code": "500", "error.type": "500"}, 0),
    "error-200": ({"otel.status_code": "ERROR", "http.status_code": "200"}, 1),
}
# Each service has a request with a child of this kind and these tags, which calls a peer.
PEERS = {
    "ecto": ("client", {"db.type": "sql", "db.name": "posts", "db.statement": "SELECT 1"}, "other_sql:posts"),
    "instance": ("client", {"db.type": "Neo4j", "db.instance": "friends"}, "neo4j:friends"),
    "no-kind": (None, {"db.type": "h2", "db.statement": "SELECT 1"}, "h2"),
    "brave": ("client", {"sql.query": "SELECT 1", "peer.service": "mysql-main"}, "mysql-main"),
    "jdbc": ("client", {"jdbc.query": "SELECT 1", "db.instance": "a"}, "other_sql:a"),
    "jdbc-list": ("client", {"jdbc.query[0]": "SELECT 1", "db.instance": "b"}, "other_sql:b"),
    "cql": ("client", {"cassandra.query": "SELECT 1", "cassandra.keyspace": "shop"}, "cassandra:shop"),
    "documents": ("client", {"mongodb.command": "find"}, "mongodb"),
    "cache": ("client", {"redis.args": "key"}, "redis"),
    "model": (None, {"openinference.span.kind": "LLM", "llm.model_name": "small"}, "model:small"),
    "failed-model": (None, {"llm.invocation_parameters": '{"n": 1, "model": "small"}'}, "model:small"),
    "dated": (
        None,
        {"llm.invocation_parameters": '{"model":"small"}', "llm.model_name": "small-1"},
        "model:small",
    ),
    "vectors": (None, {"openinference.span.kind": "EMBEDDING", "embedding.model_name": "e5"}, "model:e5"),
    "agent": (None, {"openinference.span.kind": "AGENT", "llm.model_name": "small"}, None),
    "mysql": ("client", {"sql.query": "SELECT 1", "peer.service": "mysql"}, None),
    **{
        tag: ("producer", {tag: f"to-{tag}"}, f"to-{tag}")
        for tag in (
            *("kafka.topic", "rabbit.queue", "rabbit.exchange", "rabbit.routing_key", "jms.queue", "jms.topic"),
            *("rocketmq.topic", "pulsar.topic", "message_bus.destination", "channel"),
        )
    },
}
TRACES = [
    *([Record(name, "server", tags)] for name, (tags, _) in OUTCOMES.items()),
    *([Record(name, "server", {}), Record(name, kind, tags, True)] for name, (kind, tags, _) in PEERS.items()),
    [Record("caller", "client", {"http.status_code": "502"}), Record("callee", None, {}, True)],
    [Record("chat", "server", {"http.status_code": "101"})],
    [Record("worker", "consumer", {"kafka.topic": "to-kafka.topic"})],
]


def list_spans():
    """Yield each record with its trace id, its id and that of its parent."""
    for trace in TRACES:
        trace_id, root = secrets.token_hex(16), secrets.token_hex(8)
        for record in trace:
            yield (record, trace_id, *((secrets.token_hex(8), root) if record.is_child else (root, "")))


def as_otlp(start):
    spans = []
    for record, trace_id, span_id, parent in list_spans():
        tags, ids = dict(record.tags), {"trace_id": bytes.fromhex(trace_id), "span_id": bytes.fromhex(span_id)}
        status = ("", "OK", "ERROR").index(tags.pop("otel.status_code", ""))
        item = span(kind=KINDS[record.kind], parent=bytes.fromhex(parent), start=start, attributes=tags, **ids)
        item.status.code = status
        spans.append((record.service, item))
    return "/v1/traces", request(group_by_service(spans)).SerializeToString(), "application/x-protobuf"


def as_zipkin(start):
    spans = [
        {"traceId": trace_id, "id": span_id, "name": "operation", "timestamp": start // 1000, "duration": 1000}
        | {"localEndpoint": {"serviceName": record.service}, "tags": record.tags}
        | ({"kind": record.kind.upper()} if record.kind else {})
        | ({"parentId": parent} if parent else {})
        for record, trace_id, span_id, parent in list_spans()
    ]
    return "/api/v2/spans", json.dumps(spans).encode(), "application/json"


def as_jaeger(start):
    spans = []
    for record, trace_id, span_id, parent in list_spans():
        tags = record.tags | ({"span.kind": record.kind} if record.kind else {})
        spans.append(
            {"traceID": trace_id, "spanID": span_id, "operationName": "operation", "startTime": start // 1000}
            | {"duration": 1000, "process": {"serviceName": record.service}}
            | {"tags": [{"key": key, "type": "string", "value": value} for key, value in tags.items()]}
            | {"references": [{"refType": "CHILD_OF", "traceID": trace_id, "spanID": parent}] if parent else []}
        )
    traces = [
        {"traceID": trace_id, "spans": list(items), "processes": {}}
        for trace_id, items in groupby(spans, itemgetter("traceID"))
    ]
    return "/v1/traces", json.dumps({"data": traces}).encode(), "application/json"


def wait_for_services(server, tenant, count):
    eventually(lambda: len(server.get_json("/api/v1/services", tenant)["services"]) == count)
    eventually(lambda: server.get_json("/api/v1/service-map", tenant)["edges"])


@pytest.fixture(scope="module")
def answers(tmp_path_factory):
    start, answers = time.time_ns() - 120 * SECOND, {}
    with running_server("up", tmp_path_factory.mktemp("formats") / "data", "--no-alerting") as server:
        for encode in (as_otlp, as_zipkin, as_jaeger):
            (path, body, media_type), tenant = encode(start), encode.__name__
            status, text = server.post(path, body, {"content-type": media_type, "x-scope-orgid": tenant})
            assert status in (200, 202), text
            wait_for_services(server, tenant, len({record.service for trace in TRACES for record in trace}))
            # With a filter, the map does not wait for its rollup.
            service_map = server.get_json("/api/v1/service-map", tenant, q="duration > 0ns")
            services = server.get_json("/api/v1/services", tenant)["services"]
            query = 'sum by (service) (increase(traces_spanmetrics_calls_total{status_code="STATUS_CODE_ERROR"}[10m]))'
            as_sent = server.get_json("/prometheus/api/v1/query", tenant, query=query)["data"]["result"]
            answers[tenant] = {
                "services": {row["service"]: (row["requests"], row["errors"], row["latency_ns"]) for row in services},
                "edges": {
                    (edge["client"], edge["server"]): (edge["server_type"], edge["calls"], edge["errors"])
                    for edge in service_map["edges"]
                },
                "failed traces": server.get_json("/api/v1/traces", tenant, error="true")["total"],
                "errors as sent": {row["metric"]["service"] for row in as_sent if float(row["value"][1])},
            }
    return answers


@pytest.mark.parametrize("other", ["as_zipkin", "as_jaeger"])
@pytest.mark.parametrize("part", ["services", "edges", "failed traces"])
def test_formats_give_equal_answers(answers, other, part):
    assert answers[other][part] == answers["as_otlp"][part]


def test_status_decides_the_outcome_and_attributes_only_without_it(answers):
    services, edges = answers["as_otlp"]["services"], answers["as_otlp"]["edges"]

    assert {name: services[name][1] for name in OUTCOMES} == {name: errors for name, (_, errors) in OUTCOMES.items()}
    assert {name: edges["user", name][2] for name in OUTCOMES} == {name: services[name][1] for name in OUTCOMES}
    assert (edges["caller", "callee"], services["callee"][:2]) == (("service", 1, 1), (1, 0))
    assert answers["as_otlp"]["failed traces"] == sum(errors for _, errors in OUTCOMES.values()) + 1


def test_metrics_of_tempo_count_the_status_as_sent(answers):
    assert answers["as_otlp"]["errors as sent"] == {"error-200"}


def test_tags_name_the_peer(answers):
    peers = {client: server for client, server in answers["as_otlp"]["edges"] if client in PEERS}

    assert peers == {name: peer for name, (_, _, peer) in PEERS.items() if peer}
