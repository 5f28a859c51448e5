"""Spans of each kind of request, and of work that is no request."""

from dataclasses import dataclass

from tests.support.spans import CLIENT, CONSUMER, INTERNAL, MILLISECOND, PRODUCER, SERVER, span

STREAM_DURATION = 9_000 * MILLISECOND
_QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


@dataclass
class Work:
    """role: `request`, `stream`, `library` (a request only without others), or `none`."""

    role: str
    spans: list
    scope: str = ""


def http(start, fails):
    return Work("request", [span("GET /items", kind=SERVER, start=start, error=fails)])


def retried_call(start, fails):
    root = span("GET /retried", kind=SERVER, start=start, error=fails)
    return Work("request", [root, span("GET", kind=CLIENT, parent=root, start=start, error=True)])


def nested_server(start, fails):
    root = span("POST /rpc", kind=SERVER, start=start)
    return Work("request", [root, span("inner", kind=SERVER, parent=root, start=start, error=fails)])


def graphql(start, fails, name="Menu"):
    root = span("POST /graphql", kind=SERVER, start=start, attributes={"http.response.status_code": 200})
    handler = span("request handler", parent=root, start=start)
    described = {"graphql.operation.type": "query", "graphql.operation.name": name}
    operation = span(f"query {name}", parent=handler, start=start, attributes=described)
    resolver = span("resolve", parent=operation, start=start, error=fails, attributes={"graphql.field.name": "opens"})
    return Work("request", [root, handler, operation, resolver])


def message(start, fails):
    attributes = _QUEUE | {"messaging.operation.type": "process"}
    return Work("request", [span("process orders", kind=CONSUMER, start=start, error=fails, attributes=attributes)])


def job(start, fails):
    return Work(
        "request", [span("send reports", kind=INTERNAL, start=start, error=fails)], "io.opentelemetry.quartz-2.0"
    )


def websocket(start, fails):
    attributes = {"url.scheme": "ws"}
    item = span("WS /chat", kind=SERVER, start=start, duration=STREAM_DURATION, error=fails, attributes=attributes)
    return Work("stream", [item])


def empty_poll(start, _):
    attributes = _QUEUE | {"messaging.operation.type": "receive", "messaging.batch.message_count": 0}
    return Work("none", [span("receive orders", kind=CONSUMER, start=start, attributes=attributes)])


def template(start, fails):
    return Work("none", [span("jinja2.render", start=start, error=fails)], "opentelemetry.instrumentation.jinja2")


def query(start, fails):
    return Work("library", [span("SELECT", kind=CLIENT, start=start, error=fails, attributes={"db.system": "mysql"})])


def publication(start, fails):
    return Work("library", [span("send orders", kind=PRODUCER, start=start, error=fails, attributes=_QUEUE)])


REQUESTS = (http, retried_call, nested_server, graphql, message, job, websocket)
OTHERS = (empty_poll, template, query, publication)


def proxy_span(workload, kind, start, *, parent=b"", fails=False, role="sidecar"):
    """Return a span of Istio's proxy."""
    attributes = {"component": "proxy", "istio.canonical_service": workload, "node_id": f"{role}~10.0.0.1~pod~cluster"}
    return span(f"{workload}:80/*", kind=kind, parent=parent, start=start, error=fails, attributes=attributes)
