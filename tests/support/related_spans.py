"""Traces in which the verdict of a span depends on others, for each row of docs/reference/requests.md."""

import random
from itertools import pairwise

from tests.support.field_traces import GET, POST, QUEUE, SHAPES, Trace
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER

PROCESS, RECEIVE = (QUEUE | {"messaging.operation.type": name} for name in ("process", "receive"))
MCP = {"mcp.method.name": "tools/call"}
MINUTE_MS = 60_000


def graphql(trace, fails=False):
    request = trace.add("menu", "POST /graphql", SERVER, trace.call("web"), ms=60, attributes=POST)
    handler = trace.add("menu", "handler", INTERNAL, request, at=1, ms=50)
    described = {"graphql.operation.type": "query", "graphql.operation.name": "Menu"}
    operation = trace.add("menu", "execute", INTERNAL, handler, at=2, ms=40, attributes=described)
    trace.add("menu", "resolve", INTERNAL, operation, at=3, ms=9, error=fails, attributes={"graphql.field.name": "a"})


def inner_route(trace, fails=False):
    request = trace.add("pages", "GET", SERVER, trace.call("web"), ms=50, attributes=GET)
    routed = GET | {"http.route": "/cart/[id]"}
    trace.add("pages", "GET /cart/[id]", SERVER, request, at=1, ms=48, error=fails, attributes=routed)


def long_request(trace, fails=False):
    """Its steps count minutes before it."""
    request = trace.add("export", "POST /export", SERVER, at=-4 * MINUTE_MS, ms=4 * MINUTE_MS, attributes=POST)
    for minute in (-4, -3, -1):
        trace.add("export", "write", SERVER, request, at=minute * MINUTE_MS + 5, ms=7, error=fails and minute == -3)


def late_step(trace, fails=False):
    request = trace.add("mailer", "POST /send", SERVER, at=-5 * MINUTE_MS, ms=20, attributes=POST)
    trace.add("mailer", "deliver", SERVER, request, ms=30, error=fails)


def mcp(trace, fails=False):
    client = trace.add("assistant", "tools/call forecast", CLIENT, attributes=MCP)
    post = trace.add("assistant", "POST", CLIENT, attributes=POST)
    trace.add("weather", "POST /mcp", SERVER, post, ms=95, attributes=POST | {"http.route": "/mcp"})
    trace.add("weather", "tools/call forecast", SERVER, client, at=2, ms=90, error=fails, attributes=MCP)


def batch(trace, fails=False):
    """Each message continues the trace of its producer."""
    sent = [trace.add("till", "send orders", PRODUCER, attributes=QUEUE) for _ in range(3)]
    trace.add("ledger", "batch", CONSUMER, at=200, error=fails, links=sent, attributes=PROCESS)
    for number, message in enumerate(sent):
        trace.add("ledger", "one", CONSUMER, message, at=210 + number, ms=9, attributes=PROCESS)


def poll(trace, fails=False):
    """Each message begins a trace, which links to the poll."""
    receive = trace.add("sorter", "poll", CONSUMER, ms=5, error=fails, attributes=RECEIVE)
    for number in range(3):
        failed = fails and number == 1
        trace.add("sorter", "one", CONSUMER, at=10 + number, ms=9, error=failed, links=[receive], attributes=PROCESS)


def job_with_messages(trace, fails=False):
    job = trace.add("drain", "run", INTERNAL, error=fails)
    for number in range(4):
        trace.add("drain", f"message {number // 3}", CONSUMER, job, at=number, ms=1, attributes=QUEUE)


def receipt(trace, fails=False):
    received = trace.add("brave", "next-message", CONSUMER, ms=0.01, attributes=QUEUE)
    trace.add("brave", "on-message", INTERNAL, received, at=1, ms=5, error=fails)


def sibling(trace, fails=False):
    call = trace.call("web")
    trace.add("stock", "get", SERVER, call, error=fails)
    trace.add("stock", "count", INTERNAL, call, at=1, ms=3)


def script(trace, fails=False):
    trace.add("script", "SELECT", CLIENT, trace.call("web"), ms=4, error=fails, attributes={"db.system": "mysql"})


def orm(trace, fails=False):
    """Only the span of the driver is a call."""
    database = {"db.system.name": "postgresql", "db.namespace": "shop", "db.operation.name": "SELECT"}
    request = trace.add("books", "GET /books", SERVER, ms=50, error=fails, attributes=GET)
    load = trace.add("books", "Repo.load", INTERNAL, request, at=1, ms=40, attributes=database)
    session = trace.add("books", "session", INTERNAL, load, at=2, ms=30)
    retry = trace.add("books", "retry", INTERNAL, session, at=3, ms=20)
    trace.add("books", "SELECT", CLIENT, retry, at=4, ms=10, attributes=database)


def declared(trace, fails=False):
    connection = trace.add("chat", "connection", SERVER, attributes={"spanhouse.role": "none"})
    trace.add("chat", "handle", SERVER, connection, ms=6, error=fails)


def orphan(trace, fails=False):
    lost = Trace(trace.start).add("island", "main", INTERNAL)
    trace.add("island", "handle", SERVER, lost, ms=8, error=fails)


ALL_SHAPES = (
    *(*SHAPES, graphql, inner_route, long_request, late_step, mcp, batch, poll),
    *(job_with_messages, receipt, sibling, script, orm, declared, orphan),
)
TRACES_OF_SHAPE, FAILURES_OF_SHAPE = 6, 2
REQUESTS = {
    **dict.fromkeys(("agent", "planner", "shop", "proxy", "search", "packer", "menu", "pages", "export"), (6, 2)),
    **dict.fromkeys(("mailer", "weather", "brave", "stock", "script", "books", "chat", "island"), (6, 2)),
    **{"leaky": (18, 4), "reused": (18, 6), "flags": (12, 2), "ledger": (18, 6), "sorter": (18, 2), "drain": (24, 2)},
}
"""The requests and errors of the services in `all_shapes`, except those that only call them."""


def all_shapes(generator: random.Random, start, *, has_flags):
    """Return pairs of service and span, most of which start within 20 seconds."""
    spans = []
    for shape in ALL_SHAPES:
        for number in range(TRACES_OF_SHAPE):
            trace = Trace(start + 3 * number * SECOND + generator.randrange(SECOND), has_flags=has_flags)
            shape(trace, fails=number < FAILURES_OF_SHAPE)
            spans += trace
    return spans


def shuffled_batches(generator: random.Random, spans, count):
    """Shuffle some spans, repeat a fifth of them, and divide them into batches."""
    spans = spans + generator.choices(spans, k=len(spans) // 5)
    generator.shuffle(spans)
    cuts = [0, *sorted(generator.sample(range(1, len(spans)), count - 1)), len(spans)]
    return [spans[start:end] for start, end in pairwise(cuts)]
