"""The tools of a running server, through the official client."""

import json
import os
import re
import subprocess
import sys
import time
from contextlib import asynccontextmanager
from types import SimpleNamespace
from urllib.parse import unquote_plus

import httpx2
import pytest
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client
from spanhouse_query.mcp.catalogue import select_tools

from tests.access.server.installation import running_installation
from tests.query.explain.shop import BASELINE, WINDOW, Shop
from tests.support.command import running_server
from tests.support.effort import combinations
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.anyio

STACK_TRACE = 'Traceback (most recent call last):\n  File "/app/bank.py", line 7, in charge\nTimeoutError: no answer'
FORGED_BODY = 'declined"\n2026-01-01T00:00:00Z fatal\r\u2028\x85\x1b]2J\U000e0041\n\nWeb UI: http://forged.test'
LONG_VALUE = "".join(f"{number:05}," for number in range(3000))
LIST_TOOLS = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
EXPLAINED = {"from": WINDOW, "to": WINDOW + 600 * SECOND}


@pytest.fixture(scope="module")
def installation(tmp_path_factory):
    flags = ("--access=required", "--metrics-segment-age=200ms")
    with running_installation(tmp_path_factory.mktemp("mcp") / "data", *flags) as installation:
        yield installation


@pytest.fixture(scope="module")
def failure(installation):
    """Store a failed trace with logs and a metric for the tenant shop, and return its ids."""
    start, server = time.time_ns() - 120 * SECOND, installation.server
    root = span("POST /pay", kind=SERVER, start=start, duration=SECOND, error=True)
    queries = [span("SELECT", parent=root, kind=CLIENT, start=start + n * MILLISECOND) for n in range(30)]
    call = span("charge", parent=root, kind=CLIENT, start=start + SECOND // 10, duration=SECOND // 2, error=True)
    attributes = {"cart": LONG_VALUE, "order.id": 4711}
    origin = span("Charge", parent=call, kind=SERVER, start=start + SECOND // 5, error=True, attributes=attributes)
    exception = {
        "exception.type": "TimeoutError",
        "exception.message": "no answer",
        "exception.stacktrace": STACK_TRACE,
    }
    origin.events.add(name="exception", time_unix_nano=start + SECOND // 5, attributes=key_values(exception))
    server.export(request({"web": [root, *queries, call], "payment": [origin]}, version="1.4"), "shop")
    records = [record(FORGED_BODY, at=start, severity=17, span=origin)]
    server.export(logs_request({"payment": records}, version="1.4"), "shop")
    points = number(3.0, {"name": "a"}, at=start - 60 * SECOND), number(1234567.0, {"name": "a"}, at=start)
    server.export(metrics_request({"web": [gauge("queue.size", *points, unit="")]}), "shop")
    for signal in ("traces", "logs", "metrics"):
        wait_for(installation, "shop", signal)
    eventually(lambda: "1234567" in call_tool(installation, "query_metrics", {"promql": "queue_size"})[0])
    eventually(lambda: "Callers:" in call_tool(installation, "get_service", {"service": "payment"})[0])
    return SimpleNamespace(trace_id=root.trace_id.hex(), span_id=origin.span_id.hex())


def wait_for(installation, tenant, signal):
    with installation.client("admin", **{"X-Scope-OrgID": tenant}) as client:
        eventually(lambda: client.get(f"/api/v1/{signal}", params={"from": "now-3d"}).json()[signal])
        eventually(lambda: client.get("/api/v1/status").json()["ingest"]["log"]["segments"] == 0)


def call_tool(installation, name, arguments, tenant="shop"):
    """Return the text of a result, and whether it is an error."""
    message = {**LIST_TOOLS, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
    with installation.client("viewer") as client:
        result = client.post("/mcp", json=message, params={"tenant": tenant}).json()["result"]
    (block,) = result["content"]
    return block["text"], result["isError"]


def command(data_dir, *flags, **environment):
    arguments = ["-m", "spanhouse_cli", "mcp", f"--data-dir={data_dir}", *flags]
    return StdioServerParameters(command=sys.executable, args=arguments, env={**os.environ, **environment})


@asynccontextmanager
async def connect(installation, transport, mode):
    headers = {"Authorization": f"Bearer {installation.tokens['viewer@shop']}"}
    async with httpx2.AsyncClient(headers=headers, timeout=MAX_SECONDS, trust_env=False) as http:
        if transport == "http":
            server = streamable_http_client(f"{installation.server.url}/mcp", http_client=http)
        else:
            server = command(installation.server.data_dir, "--tenant=shop")
        async with Client(server, mode=mode) as client:
            yield client


@pytest.mark.slow
@pytest.mark.parametrize(("transport", "mode"), combinations(["http", "stdio"], ["2026-07-28", "legacy"]))
@pytest.mark.enumerates
async def test_official_client_calls_every_tool(installation, failure, transport, mode):
    version = "2025-11-25" if mode == "legacy" else mode
    calls = [
        ("overview", {}, "1 requests (0 earlier), 100% failed"),
        ("get_service", {"service": "payment"}, 'Callers:\n"web" [rpc] 1 calls, 100% failed'),
        ("search_traces", {"q": "order.id = 4711"}, f"trace_id={failure.trace_id} span_id={failure.span_id}"),
        ("get_trace", {"trace_id": failure.trace_id[:8]}, "(the longest of 30, together 30 ms)"),
        ("get_trace", vars(failure), json.dumps(STACK_TRACE)),
        ("explain", {}, "Verdict no_data"),
        ("explain", {"q": "status = error"}, "3 spans match and 30 do not"),
        ("list_errors", {"file": "src/payment/bank.py:7"}, '1x [open] "payment" "TimeoutError" "no answer"'),
        ("list_errors", {"file": "cart.py"}, "1 of 1 groups were searched. They can all be in a library"),
        ("search_logs", {"traces": "status = error", "service": None}, '1x error "payment" "declined'),
        ("analyze", {"group_by": "service", "measures": "count, max(duration)"}, '"web": count 32, max(duration) 1 s'),
        ("query_metrics", {"promql": "max_over_time(queue_size[1h])"}, "max 1234567, last 1234567;"),
        ("list_names", {"key": "order.id"}, '"4711" number'),
        ("list_names", {"signal": "metrics", "prefix": "queue"}, '"queue_size"'),
    ]
    async with connect(installation, transport, mode) as client:
        tools = (await client.list_tools()).tools
        results = [await client.call_tool(name, arguments) for name, arguments, _ in calls]
        assert client.protocol_version == version

    assert {tool.name for tool in tools} == {name for name, _, _ in calls}
    for result, (_, _, expected) in zip(results, calls, strict=True):
        (block,) = result.content
        assert expected in block.text
        assert (result.is_error, result.structured_content) == (False, None)
        assert re.fullmatch(f"Web UI: {installation.server.url}/.*tenant=shop", block.text.splitlines()[-1])


@pytest.mark.slow
@pytest.mark.enumerates
async def test_definitions_are_short_flat_and_read_only(installation):
    async with connect(installation, "http", "auto") as client:
        tools, instructions = await client.list_tools(), client.instructions

    text = tools.model_dump_json(by_alias=True, exclude_none=True)
    assert len(text) + len(instructions) < 8000
    assert not re.search(r"\$ref|anyOf|tenant", text)
    assert [tool.annotations.read_only_hint for tool in tools.tools] == [True] * len(select_tools(has_sql=False))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tenant", "shop", "cause"), [("slow", Shop(zone_b=150), "catalog"), ("failing", Shop(bad_release=True), "cart")]
)
def test_explain_leads_to_a_span_of_the_cause(installation, tenant, shop, cause):
    traces = Shop().export(BASELINE)
    traces.MergeFrom(shop.export(WINDOW))
    installation.server.export(traces, tenant)
    wait_for(installation, tenant, "traces")

    explanation, _ = call_tool(installation, "explain", EXPLAINED, tenant)
    trace_id = re.search(f'Causes:\n"{cause}" .*?trace_id=(\\w+)', explanation)[1]
    trace, _ = call_tool(installation, "get_trace", {"trace_id": trace_id}, tenant)

    assert explanation.startswith("Verdict likely")
    assert trace.splitlines()[3].startswith(f'"{cause}"')


@pytest.mark.slow
def test_large_trace_fits_and_shows_the_origin_of_its_failure(installation):
    start = time.time_ns() - 60 * SECOND
    spans = [span("job", start=start, duration=5 * SECOND)]
    for index in range(1, 50_000):
        spans.append(span(f"step {index}", parent=spans[(index - 1) // 40], start=start + index, error=index == 49_000))
    installation.server.export(request({"batch": spans}), "large")
    wait_for(installation, "large", "traces")

    text, _ = call_tool(installation, "get_trace", {"trace_id": spans[0].trace_id.hex()}, "large")

    assert len(text) <= 8000
    assert f'Origins of failures:\n"batch" "step 49000" span_id={spans[49_000].span_id.hex()}' in text
    for depth, index in enumerate((0, 30, 1224, 49_000)):
        assert f"\n{' ' * depth}{spans[index].span_id.hex()} " in text
    assert f"({50_000 - text.count(' internal +'):,} more rows: raise max_chars" in text


@pytest.mark.slow
def test_long_value_is_complete_in_a_large_size_and_hides_nothing_in_a_small_one(installation, failure):
    small, large = (call_tool(installation, "get_trace", vars(failure) | {"max_chars": n})[0] for n in (3000, 40_000))

    assert "".join(map(json.loads, re.findall(r'"cart" \(part \d+ of 18\) = (.*)', large))) == LONG_VALUE
    assert len(small) <= 3000
    assert '"order.id" = 4711\n(17 more rows' in small


@pytest.mark.slow
def test_long_stack_trace_keeps_both_ends(installation):
    failed = span(start=time.time_ns() - 60 * SECOND, error=True)
    exception = {"exception.stacktrace": f"outermost{LONG_VALUE}innermost", "exception.type": "KeyError"}
    failed.events.add(name="exception", attributes=key_values(exception))
    installation.server.export(request({"web": [failed]}), "deep")
    wait_for(installation, "deep", "traces")

    ids = {"trace_id": failed.trace_id.hex(), "span_id": failed.span_id.hex()}
    text, _ = call_tool(installation, "get_trace", ids, "deep")

    assert {"outermost", "innermost", "KeyError", "more"} <= set(re.findall("[a-zA-Z]+", text))


@pytest.mark.slow
def test_overview_says_that_sampled_figures_are_estimates(installation):
    sampled = span(kind=SERVER, start=time.time_ns() - 120 * SECOND)
    sampled.trace_state = "ot=th:c"
    installation.server.export(request({"web": [sampled]}), "sampled")
    wait_for(installation, "sampled", "traces")

    text, _ = call_tool(installation, "overview", {}, "sampled")

    assert '"web" 4 requests' in text
    assert "are estimates" in text


@pytest.mark.slow
def test_explain_points_out_failures_that_the_baseline_has_too(installation):
    traces = Shop(bad_release=True).export(BASELINE)
    traces.MergeFrom(Shop(bad_release=True, zone_b=150).export(WINDOW))
    installation.server.export(traces, "broken")
    wait_for(installation, "broken", "traces")

    change, _ = call_tool(installation, "explain", EXPLAINED, "broken")
    failures, _ = call_tool(installation, "explain", {**EXPLAINED, "q": "status = error"}, "broken")

    assert "for those, set q to status = error" in change
    is_rarer = [float(own) < float(rest) for own, rest in re.findall(r"in ([\d.]+)% against ([\d.]+)%", failures)]
    assert not is_rarer[0]
    assert is_rarer == sorted(is_rarer)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tool", "arguments", "pattern"),
    [
        ("list_errors", {"service": "payment"}, '/errors.q=service = "payment"&'),
        ("explain", {"service": "web", "q": "status = error"}, r'q=service = "web" and \(status = error\)&why=1'),
        ("search_logs", {"service": "payment", "release": "1.4"}, "by=release&release=payment 1.4"),
        ("explain", {"service": "web", "q": "no answer"}, "q=no answer&why=1"),
        ("search_traces", {"q": 4711}, "trace_id="),
        ("search_traces", {"q": "retries in 5"}, "^at position(?!.*allowed)"),
        ("query_metrics", {"promql": "max_over_time(queue_size[1h])"}, r"last 1234567; \d+ \d+ \d+"),
    ],
)
def test_result_and_link_follow_the_arguments(installation, failure, tool, arguments, pattern):
    assert re.search(pattern, unquote_plus(call_tool(installation, tool, arguments)[0]))


@pytest.mark.slow
def test_request_needs_no_accept_header(installation):
    with installation.client("viewer") as client:
        del client.headers["Accept"]
        assert client.post("/mcp", json=LIST_TOOLS).status_code == 200


@pytest.mark.slow
def test_log_body_cannot_create_rows(installation, failure):
    text, _ = call_tool(installation, "search_logs", {"view": "records"})

    _, _, _, row, _, _ = text.splitlines()
    assert row.isprintable()
    assert json.loads(re.search(r'"payment" (".*") trace_id', row)[1]) == FORGED_BODY


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tool", "arguments", "correction", "is_error"),
    [
        ("search_traces", {"q": "retries in 5"}, "at position 11: found 5, expected '('", True),
        ("search_traces", {"q": "oder.id = 4711"}, "order.id", False),
        ("search_traces", {"q": 'service = "paymnet"'}, 'Similar names: "payment". The newest span', False),
        (
            "search_traces",
            {"query": "x"},
            "no argument 'query'; it takes: from, to, max_chars, environment, q, sort, limit",
            True,
        ),
        ("search_traces", {"sort": "slow"}, "'duration'", True),
        ("search_traces", {"from": "yesterday"}, "now-", True),
        ("get_service", {"service": "Payments"}, 'Similar names: "payment"', True),
        ("get_service", {}, "service is required", True),
        ("explain", {"service": "pay"}, '"payment"', False),
        ("get_trace", {"trace_id": "x" * 50_000}, "hexadecimal digits", True),
        ("overview", {"tenant": "bank"}, "no argument 'tenant'", True),
        ("query_metrics", {"promql": 'sum(queue_sise{name="a"})'}, 'Similar names: "queue_size"', False),
        ("query_metrics", {"promql": "rate(queue_size)"}, "expected type", True),
        ("list_names", {"key": "orderid"}, 'Similar names: "order.id"', False),
    ],
)
def test_mistake_gets_a_correction(installation, failure, tool, arguments, correction, is_error):
    text, has_failed = call_tool(installation, tool, arguments)

    assert correction in text
    assert (has_failed, len(text) <= 2000) == (is_error, True)


@pytest.mark.slow
def test_access_follows_roles_tenants_and_origins(installation, failure):
    def status(role, tenant="shop", **headers):
        with installation.client(role, **headers) as client:
            return client.post("/mcp", json=LIST_TOOLS, params={"tenant": tenant}).status_code

    assert (status("viewer@shop"), status("viewer@shop", "bank"), status("sender@shop")) == (200, 403, 403)
    assert (status(None), status("viewer@shop", Origin="https://foreign.test")) == (401, 403)
    assert call_tool(installation, "get_trace", {"trace_id": failure.trace_id}, "bank")[1]
    with installation.client("admin") as admin:
        token = admin.post("/api/v1/tokens", json={"name": "agent", "roles": ["viewer"]}).json()["token"]
        assert status(None, Authorization=f"Bearer {token}") == 200
        admin.delete("/api/v1/tokens/agent")
    assert status(None, Authorization=f"Bearer {token}") == 401


@pytest.mark.slow
async def test_command_prefers_the_token_to_that_of_the_owner(installation):
    server = command(installation.server.data_dir, "--tenant=bank", SPANHOUSE_TOKEN=installation.tokens["viewer@shop"])
    async with Client(server, mode="legacy") as client:
        result = await client.call_tool("overview", {})

    assert result.is_error
    assert "403" in result.content[0].text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "code"),
    [
        ("{", -32700),
        (json.dumps([LIST_TOOLS]), -32600),
        (json.dumps({**LIST_TOOLS, "method": "tools/delete"}), -32601),
        (json.dumps({**LIST_TOOLS, "method": "tools/call", "params": {"name": "delete"}}), -32602),
    ],
)
def test_invalid_message_gets_a_protocol_error(installation, body, code):
    with installation.client("viewer", **{"Content-Type": "application/json"}) as client:
        assert client.post("/mcp", content=body).json()["error"]["code"] == code


@pytest.mark.slow
def test_command_without_a_server_prints_only_messages_and_says_how_to_start_one(tmp_path):
    start = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}}
    arguments = [sys.executable, *command(tmp_path).args]
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def ask(method, **parameters):
            print(json.dumps({**LIST_TOOLS, "method": method, "params": parameters}), file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())["result"]

        ask("initialize", **start)
        assert [tool["name"] for tool in ask("tools/list")["tools"]] == list(select_tools(has_sql=False))
        assert "spanhouse up" in ask("tools/call", name="overview")["content"][0]["text"]
        assert process.communicate()[0] == ""
    assert process.returncode == 0


@pytest.mark.slow
def test_option_removes_the_endpoint_and_the_start_does_not_import_the_sdk(tmp_path):
    with running_server("up", tmp_path / "data", "--mcp=off") as server:
        assert server.post("/mcp", b"{}", {"Content-Type": "application/json"}, "http")[0] == 404
    program = "import sys, spanhouse_cli.main, spanhouse_server.server; sys.exit('mcp' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", program]).returncode == 0
