"""Two tenants have the same ids and names, and marked values. No response to one contains a mark of the other."""

import re
import time

import grpc
import httpx2
import pytest
from spanhouse_query.compat.jaeger.grpc_methods import METHODS
from spanhouse_query.compat.jaeger.messages import SERVICE, message_type

from tests.support.command import invoke_command, running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

# Each name is also the mark of its tenant.
TENANTS = ("quokka", "wombat")
TRACE_ID = b"\xab" * 16
START = time.time_ns() - 300 * SECOND
SECONDS = {"start": START // SECOND - 600, "end": START // SECOND + 300}
VALUES = {
    **dict.fromkeys(("trace_id", "trace", "with"), TRACE_ID.hex()),
    **dict.fromkeys(("service", "services", "server"), "cart"),
    **dict.fromkeys(("metric", "query"), "stock"),
    **dict.fromkeys(("key", "name"), "owner"),
    **dict.fromkeys(("id", "queue"), "orders"),
    "client": "web",
    "tag": "span.owner",
    "database": "postgresql:shop",
    "q": 'service = "cart"',
    "step": "60",
    **SECONDS,
}
TIMES = {"query.start_time_min": "2020-01-01T00:00:00Z", "query.start_time_max": "2100-01-01T00:00:00Z"}
# What the required parameters alone do not cover.
PARAMETERS = {
    "/api/v1/stream": {"lasting": "1ms"},
    "/api/v1/metrics/stream": {"query": "last_over_time(stock[1d])", "lasting": "1ms"},
    "/api/v1/databases/{name}": {"name": "postgresql:shop"},
    "/api/v1/queues/{name}": {"name": "orders"},
    "/api/v1/metrics/query": {"group_by": "owner", "aggregation": "max"},
    "/api/v1/metrics/query_range": {"group_by": "owner"},
    "/api/v1/export": {"format": "otlp"},
    "/api/traces": {"service": "cart"},
    "/api/v3/traces": {"query.service_name": "cart", **TIMES},
    "/api/v3/spans": TIMES,
    "/api/v3/trace-summaries": {"query.service_name": "cart", **TIMES},
    "/prometheus/api/v1/query": {"query": "last_over_time(stock[1d])"},
    "/prometheus/api/v1/series": {"match[]": "stock"},
    "/loki/api/v1/query_range": {"query": "{}", **SECONDS},
    "/loki/api/v1/query": {"query": "sum by (owner) (count_over_time({}[1d]))"},
    "/loki/api/v1/labels": SECONDS,
    "/loki/api/v1/label": SECONDS,
    "/loki/api/v1/series": SECONDS,
    "/loki/api/v1/label/{name}/values": SECONDS,
    "/loki/api/v1/index/volume": {"query": '{owner=~".+"}', **SECONDS},
    "/loki/api/v1/detected_field/{name}/values": SECONDS,
    "/loki/api/v1/patterns": SECONDS,
    "/tempo/api/search": {"q": "{}", **SECONDS},
    "/tempo/api/metrics/query": {"q": "{} | rate() by (name)", **SECONDS},
    "/tempo/api/metrics/query_range": {"q": "{} | rate() by (name)", **SECONDS},
}
# Responses that must contain data, so that the test cannot pass with empty ones.
WITH_MARKS = {
    *(f"/api/v1/{path}" for path in ("services", "service-map", "statements", "queues", "traces", "traces/{trace_id}")),
    *(f"/api/v1/{path}" for path in ("metrics/query_range", "metrics/stream")),
    *(f"/api/v1/{path}" for path in ("dashboards", "views", "users", "audit", "export")),
    *("/prometheus/api/v1/query", "/alertmanager/api/v2/silences", "/api/services"),
    *(f"/loki/api/v1/{path}" for path in ("query_range", "query", "label/{name}/values")),
    *(f"/loki/api/v1/{path}" for path in ("index/volume", "detected_field/{name}/values", "patterns")),
}


def send_marked_data(server, mark):
    def marked(number, kind, parent=b"", **attributes):
        attributes = {"owner": mark, mark: "yes", **{key.replace("_", "."): text for key, text in attributes.items()}}
        ids = {"trace_id": TRACE_ID, "span_id": bytes([number]) * 8, "parent": parent}
        return span(f"{mark} {number}", kind=kind, start=START, error=True, attributes=attributes, **ids)

    queue = {"messaging_system": "kafka", "messaging_destination_name": "orders"}
    call = marked(1, CLIENT)
    answer = marked(2, SERVER, call)
    answer.events.add(name="exception").attributes.add(key="exception.type").value.string_value = mark
    query = marked(3, CLIENT, answer, db_system="postgresql", db_name="shop", db_statement=f"SELECT * FROM {mark}")
    message = marked(4, PRODUCER, answer, **queue)
    spans = {"web": [call], "cart": [answer, query, message], mark: [marked(5, CONSUMER, message, **queue)]}
    server.export(request(spans, version=mark), mark)
    metrics = [gauge(name, number(1, {"owner": mark, mark: "yes"}, at=START)) for name in ("stock", mark)]
    server.export(metrics_request({"cart": metrics}), mark)
    server.export(logs_request({"cart": [record(mark, at=START, span=answer, attributes={"owner": mark})]}), mark)


def create_marked_documents(client, mark):
    silence = {
        "matchers": [{"name": "owner", "value": mark, "isRegex": False}],
        **{"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": mark, "comment": mark},
    }
    for method, path, body in (
        ("PUT", "/api/v1/dashboards/orders", {"name": mark}),
        ("POST", "/api/v1/views", {"name": mark, "url": "/errors"}),
        ("POST", "/api/v1/users", {"name": mark, "roles": [f"viewer@{mark}"]}),
        ("POST", "/alertmanager/api/v2/silences", silence),
        ("POST", "/alertmanager/api/v2/alerts", [{"labels": {"alertname": mark}}]),
    ):
        response = client.request(method, path, json=body)
        assert response.is_success, response.text


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    flags = ("--access=required", "--jaeger-grpc=127.0.0.1:0", "--no-self-tracing")
    with running_server("up", tmp_path_factory.mktemp("tenants") / "data", *flags) as server:
        yield server


@pytest.fixture(scope="module")
def clients(server):
    """Return a client for the admin of each tenant."""
    clients = {}
    for tenant in TENANTS:
        send_marked_data(server, tenant)
        token = invoke_command("tokens", "add", tenant, f"--role=admin@{tenant}", f"--data-dir={server.data_dir}")
        headers = {"authorization": f"Bearer {token.stdout.strip()}"}
        clients[tenant] = httpx2.Client(base_url=server.url, headers=headers, timeout=MAX_SECONDS, trust_env=False)
        create_marked_documents(clients[tenant], tenant)
    for tenant, client in clients.items():
        for name in ("services", "metrics", "queues", "logs"):
            url = f"/api/v1/{name}?from={SECONDS['start']}"
            eventually(lambda tenant=tenant, client=client, url=url: tenant in client.get(url).text)
    yield clients
    for client in clients.values():
        client.close()


def marks_in(content):
    return {tenant for tenant in TENANTS if tenant.encode() in content}


def get(client, path, operation):
    required = [parameter["name"] for parameter in operation["parameters"] if parameter.get("required")]
    values = {name: VALUES.get(name, "1") for name in required} | PARAMETERS.get(path, {})
    if any(parameter["name"] == "from" for parameter in operation["parameters"]):
        values.setdefault("from", SECONDS["start"])
    url = re.sub(r"{(\w+)}", lambda match: values.pop(match[1]), path)
    return client.get(url, params=values)


def test_no_http_response_has_a_mark_of_another_tenant(clients):
    paths = clients[TENANTS[0]].get("/openapi.json").json()["paths"]
    with_marks = set()
    for path, operation in ((path, item["get"]) for path, item in paths.items() if "get" in item):
        for tenant, client in clients.items():  # the second one finds the caches filled by the first
            response = get(client, path, operation)
            assert response.status_code < 500, response.text
            assert marks_in(response.content) <= {tenant}, path
            if marks_in(response.content):
                with_marks.add(path)

    assert with_marks >= WITH_MARKS


def test_no_grpc_response_has_a_mark_of_another_tenant(server, clients):
    start, end = ({"seconds": SECONDS[name]} for name in ("start", "end"))
    search = {"query": {"service_name": "cart", "start_time_min": start, "start_time_max": end}}
    requests = {
        "GetServices": {},
        "GetOperations": {"service": "cart"},
        "GetDependencies": {"start_time": start, "end_time": end},
        "GetTrace": {"trace_id": TRACE_ID.hex()},
        "FindTraces": search,
        "FindTraceSummaries": search,
    }
    with grpc.insecure_channel(server.addresses["jaeger_grpc"]) as channel:
        for method in METHODS:
            message = message_type(f"{method}Request")(**requests[method]).SerializeToString()
            for tenant, client in clients.items():
                metadata = [("authorization", client.headers["authorization"])]
                parts = channel.unary_stream(f"/{SERVICE}/{method}")(message, metadata=metadata)
                assert marks_in(b"".join(parts)) == {tenant}, method
