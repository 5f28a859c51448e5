"""One piece of work counts once, with its own name and outcome."""

import pytest
import spanhouse_native

from tests.query.metrics.from_spans.asking import START
from tests.query.service_map.deployments import get
from tests.support.field_traces import POST, QUEUE, Trace
from tests.support.spans import (
    CLIENT,
    CONSUMER,
    INTERNAL,
    PRODUCER,
    SERVER,
    group_by_service,
    link_to,
    request,
    segment,
)

pytestmark = pytest.mark.slow

MCP, MCP_ROUTE = {"mcp.method.name": "tools/call"}, POST | {"http.route": "/mcp"}
TOOL = "tools/call forecast"


@pytest.fixture(params=[True, False], ids=["flags", "no flags"])
def trace(request):
    return Trace(START, has_flags=request.param)


@pytest.fixture
def requests_of(service, tenant, trace):
    """Send the trace, and return the requests and errors of a service by their name."""

    def requests_of(name):
        service.feed([request(group_by_service(trace))], tenant=tenant)
        operations = get(service, tenant, f"services/{name}/operations", by="request")["operations"]
        return {row["operation"]: (row["requests"], row["errors"]) for row in operations}

    return requests_of


def edges_to(service, tenant, name):
    edges = get(service, tenant)["edges"]
    return {edge["client"]: (edge["calls"], edge["errors"]) for edge in edges if edge["server"] == name}


def operation(name, queue="orders"):
    return QUEUE | {"messaging.operation.type": name, "messaging.destination.name": queue}


@pytest.mark.parametrize("relation", ["same trace", "other trace", "link", "child", "no context"])
def test_mcp_operation_and_its_http_request_count_once(service, tenant, trace, requests_of, relation):
    client = trace.add("assistant", TOOL, CLIENT, attributes=MCP)
    post = trace.add("assistant", "POST", CLIENT, client if relation == "same trace" else None, attributes=POST)
    transport = trace.add("weather", "POST /mcp", SERVER, post, attributes=POST if relation == "link" else MCP_ROUTE)
    parent = {"child": transport, "no context": None}.get(relation, client)
    links = [transport] * (relation == "link")
    trace.add("weather", TOOL, SERVER, parent, at=2, ms=90, error=True, links=links, attributes=MCP)

    assert requests_of("weather") == {TOOL: (1, 1)}
    assert edges_to(service, tenant, "weather") == {"assistant": (1, 1)}


def test_http_requests_without_an_mcp_operation_still_count(trace, requests_of):
    for at in (0, 1, 2, 1000):
        trace.add("weather", "POST /mcp", SERVER, at=at, attributes=MCP_ROUTE)
    trace.add("weather", "POST /login", SERVER, at=3, attributes=POST | {"http.route": "/login"})
    for at in (3, 4):
        trace.add("weather", TOOL, SERVER, at=at, attributes=MCP)

    assert requests_of("weather") == {TOOL: (2, 0), "POST /mcp": (2, 0), "POST /login": (1, 0)}


def test_request_of_an_agent_is_not_the_transport_of_its_own_tool(trace, requests_of):
    chat = trace.add("agent", "POST /chat", SERVER, attributes=POST | {"url.path": "/api/messages"})
    tool = trace.add("agent", TOOL, SERVER, trace.add("agent", TOOL, CLIENT, chat, attributes=MCP), attributes=MCP)
    tool.flags |= 0x200 * trace.has_flags

    assert requests_of("agent") == {"POST /chat": (1, 0), TOOL: (1, 0)}


@pytest.mark.parametrize("relation", ["child", "link", "same message"])
@pytest.mark.parametrize(("batch_fails", "failing", "errors"), [(False, 0, 0), (True, 1, 1), (True, 0, 4)])
def test_batch_and_its_messages_count_once(trace, requests_of, relation, batch_fails, failing, errors):
    sent = [trace.add("shop", "send orders", PRODUCER, attributes=QUEUE) for _ in range(4)]
    process = operation("process")
    batch = trace.add("packer", "batch", CONSUMER, at=200, error=batch_fails, links=sent, attributes=process)
    for number, message in enumerate(sent):
        parent, links = {"child": (batch, [message]), "link": (None, [batch]), "same message": (message, [])}[relation]
        trace.add("packer", "one", CONSUMER, parent, at=210, error=number < failing, links=links, attributes=process)

    assert requests_of("packer") == {"one": (4, errors)}


@pytest.mark.parametrize("fails", [False, True])
def test_root_span_around_a_consumer_counts_once(trace, requests_of, fails):
    root = trace.add("accounting", "order-consumed", INTERNAL, error=fails)
    trace.add("accounting", "orders receive", CONSUMER, root, at=1, ms=80, attributes=operation("receive"))

    assert requests_of("accounting") == {"orders receive": (1, int(fails))}


@pytest.mark.parametrize(
    ("inner", "at", "requests"),
    [
        (operation("process", "mails"), 10, 2),
        (operation("process"), 500, 2),
        (operation("receive"), 10, 2),
        (operation("settle"), 10, 1),
        (operation("process"), 98, 2),
    ],
    ids=["other queue", "later", "poll", "acknowledgement", "short task"],
)
def test_message_is_not_replaced_by_other_work_below_it(trace, requests_of, inner, at, requests):
    outer = trace.add("packer", "outer", CONSUMER, attributes=operation("process"))
    trace.add("packer", "inner", CONSUMER, outer, at=at, ms=abs(100 - at), attributes=inner)

    assert requests_of("packer") == dict.fromkeys(["outer", "inner"][:requests], (1, 0))


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(("failing", "errors"), [(0, 4), (1, 1)])
def test_failure_of_a_job_passes_through_its_batch(trace, requests_of, order, failing, errors):
    batch = trace.add("packer", "batch", CONSUMER, trace.add("packer", "run", INTERNAL, error=True), attributes=QUEUE)
    for number in range(4):
        trace.add("packer", "one", CONSUMER, batch, error=number < failing, attributes=QUEUE)
    trace[:] = trace[::order]

    assert requests_of("packer") == {"one": (4, errors)}


def test_failure_of_a_job_fails_only_its_last_message(trace, requests_of):
    main = trace.add("packer", "main", INTERNAL, error=True)
    for at in range(5):
        trace.add("packer", f"message {at // 4}", CONSUMER, main, at=at, ms=1, attributes=QUEUE)

    assert requests_of("packer") == {"message 0": (4, 0), "message 1": (1, 1)}


def test_consumers_that_refer_to_each_other_both_count(trace, requests_of):
    first = trace.add("packer", "one", CONSUMER, attributes=QUEUE)
    link_to(first, trace.add("packer", "one", CONSUMER, links=[first], attributes=QUEUE))

    assert requests_of("packer") == {"one": (2, 0)}


@pytest.mark.parametrize(("ms", "errors"), [(0.01, 1), (100, 0)])
def test_consumer_that_only_marks_the_receipt_fails_with_its_work(trace, requests_of, ms, errors):
    poll = trace.add("packer", "poll", CONSUMER, ms=ms, attributes=QUEUE)
    trace.add("packer", "on-message", INTERNAL, poll, at=1, ms=5, error=True)

    assert requests_of("packer") == {"poll": (1, errors)}


def test_filter_that_names_a_repeated_span_still_finds_it(service, tenant, trace, requests_of):
    trace.add("weather", "POST /mcp", SERVER, attributes=MCP_ROUTE)
    trace.add("weather", TOOL, SERVER, attributes=MCP)
    assert requests_of("weather") == {TOOL: (1, 0)}

    for condition in ('operation = "POST /mcp"', 'http.route = "/mcp"', "service = weather"):
        assert get(service, tenant, "traces", q=f"kind = request and {condition}")["total"] == 1


def test_pairs_in_two_traces_count_once_on_shards(trace):
    for at in range(0, 20_000, 1000):
        trace.add("weather", "POST /mcp", SERVER, at=at, attributes=MCP_ROUTE)
        trace.add("weather", TOOL, SERVER, at=at, attributes=MCP)
    data = segment([request(group_by_service(trace)).SerializeToString()])

    blocks = [dict(blocks)["spans_v2"] for blocks in spanhouse_native.convert_traces(data, 4)]

    # `entry_type` precedes `client_error`, and 7 is `repeated`.
    entry_types = [block.rpartition(b"'repeated' = 7)")[2].partition(b"client_error")[0] for block in blocks]
    assert sum(column.count(7) for column in entry_types) == 20


def test_equal_copies_in_one_export_count_once_and_other_spans_with_their_id_stay(trace, requests_of):
    original = trace.add("web", "GET /", SERVER)
    other = trace.add("web", "GET /other", SERVER, ms=99)
    other.trace_id, other.span_id = original.trace_id, original.span_id
    trace += [("web", original)] * 2

    assert requests_of("web") == {"GET /": (1, 0), "GET /other": (1, 0)}


@pytest.mark.slow
@pytest.mark.parametrize("key", ["jaeger.warnings", "@jaeger@warnings", "internal.span.format"])
def test_copy_with_an_addition_of_jaeger_counts_once(trace, requests_of, key):
    original = trace.add("web", "GET /", SERVER)
    copy = type(original).FromString(original.SerializeToString())
    copy.attributes.add(key=key).value.string_value = "duplicate span id"
    trace += [("web", copy)]

    assert requests_of("web") == {"GET /": (1, 0)}
