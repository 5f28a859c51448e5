"""Limits and failures of the tools. tests/system/test_mcp.py tests them through the official client."""

import json
import re
from itertools import count

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_query.app import assemble_app
from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_query.logs import search
from spanhouse_query.logs.records import LogPosition
from spanhouse_query.logs.windows import LogPage
from spanhouse_query.mcp.endpoints import ENDPOINTS
from spanhouse_query.mcp.tools import metrics
from spanhouse_query.store_access.reader import Reader
from spanhouse_storage import QueryTimeout
from starlette.testclient import TestClient

from tests.query.metrics.ingest import feed
from tests.query.service import Service
from tests.support.clock import current_time, simulated_clock, using_clock
from tests.support.customers import customer_requests
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, number
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span
from tests.support.stacks import BLOCKED, RETRY, sampled_request, sampled_span

FAILURES = "spanhouse_query_requests_failed_total"


@pytest.fixture(scope="module")
def registry():
    return CollectorRegistry()


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store, registry):
    with open_shared_store() as store, using_clock(simulated_clock()):
        access = AccessControl(store, AccessConfig(), registry)
        operations = Operations(store, QueryConfig(), access, clock=current_time)
        with TestClient(assemble_app(operations, Process(registry), bind(ENDPOINTS, operations))) as client:
            yield Service(store, client, tmp_path_factory.mktemp("mcp"))


@pytest.fixture
def call(service, tenant):
    def call_tool(name, **arguments):
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
        response = service.client.post("/mcp", json=message, headers={"X-Scope-OrgID": tenant})
        return response.json()["result"]["content"][0]["text"]

    return call_tool


@pytest.fixture
def start():
    return current_time() - 120 * SECOND


@pytest.mark.slow
def test_failed_query_counts_in_the_metrics(call, registry, monkeypatch):
    async def time_out(*arguments, **options):
        raise QueryTimeout

    monkeypatch.setattr(Reader, "_rows", time_out)

    assert "time limit" in call("list_names")
    assert "at position" in call("search_traces", q="retries in 5")
    assert registry.get_sample_value(FAILURES, {"problem": "query-timeout"}) == 1


def test_invalid_regular_expression_is_no_failure_of_the_store(call, registry):
    text = call("query_metrics", promql='label_replace(vector(1), "to", "x", "from", "(")')

    assert text == "invalid regular expression; the syntax is RE2"
    assert registry.get_sample_value(FAILURES, {"problem": "store-error"}) == 0


@pytest.mark.slow
def test_too_many_series_are_rejected(call, service, tenant, start, monkeypatch):
    monkeypatch.setattr(metrics, "_MAX_SERIES", 2)
    feed(service, tenant, {"web": [gauge("size", *(number(1, {"name": name}, at=start) for name in "abc"), unit="")]})

    assert call("query_metrics", promql="size") == "the result has more than 2 series; aggregate with sum by or topk"
    assert call("query_metrics", promql='size{name!="a"}').startswith("2 series")


@pytest.mark.slow
def test_service_says_that_sampled_calls_are_estimates(call, service, tenant, start):
    root = span(kind=SERVER, start=start)
    sampled = span(parent=root, kind=CLIENT, start=start, attributes={"server.address": "bank"})
    sampled.trace_state = "ot=th:c"
    service.feed([request({"web": [root, sampled]})], tenant=tenant)

    text = call("get_service", service="bank")

    assert '"web" [external] 4 calls' in text
    assert "are estimates" in text


@pytest.mark.slow
def test_tools_select_an_environment(call, service, tenant, start):
    sizes = {"production": 3, "staging": 1}
    for environment, size in sizes.items():
        spans = [span(start=start) for _ in range(size)]
        service.feed([request({"web": spans}, environment=environment)], tenant=tenant)

    assert 'add up the environments "production", "staging"' in call("overview")
    assert "environment=staging" in call("explain", environment="staging", q="status = error")
    for environment, size in sizes.items():
        assert f" {size} requests" in call("overview", environment=environment)
        assert f" {size} requests" in call("get_service", service="web", environment=environment)


@pytest.mark.slow
def test_service_begins_with_its_requests_and_keeps_a_failing_call(call, service, tenant, start):
    routes = [span(f"GET /{number}", kind=SERVER, start=start) for number in range(60)]
    charges = [span("charge", kind=CLIENT, parent=root, start=start, error=True) for root in routes]
    service.feed([request({"web": [*routes, *charges]})], tenant=tenant)

    text = call("get_service", service="web", max_chars=2000)

    requests, calls = text.split("\nRequests:\n")[1].split("\nOutgoing calls:\n")
    assert requests.startswith('"GET /')
    assert "more rows" in requests
    assert calls.startswith('"charge" [client] [failing]')


def test_service_has_its_findings(call, service, tenant, start):
    root = span(kind=SERVER, start=start)
    service.feed([request({"unknown_service:python": [root]})], tenant=tenant)

    text = call("get_service", service="unknown_service:python")

    (finding,) = (line for line in text.splitlines() if line.startswith("No service name: "))
    assert finding.endswith(f"Set `OTEL_SERVICE_NAME` for each program. trace_id={root.trace_id.hex()}")


@pytest.mark.slow
def test_expiry_is_noted_once(call, service, tenant, start):
    service.feed([request({"web": [span(start=start, error=True)]})], tenant=tenant)

    with using_clock(count(current_time(), SECOND).__next__):
        assert call("explain", q="status = error", **{"from": "now-400d"}).count("has expired") == 1


@pytest.mark.slow
def test_trace_names_the_limit_of_its_origins(call, service, tenant, start):
    root = span(start=start)
    spans = [span(f"step {index}", parent=root, start=start, error=True) for index in range(60)]
    service.feed([request({"web": [root, *spans]})], tenant=tenant)

    text = call("get_trace", trace_id=root.trace_id.hex())

    assert "Origins of failures (at most 50 of a kind):" in text
    assert "Findings:" in text


@pytest.mark.slow
def test_span_names_its_dropped_parts(call, service, tenant, start):
    cut = span(start=start)
    cut.dropped_attributes_count = 3
    service.feed([request({"web": [cut]})], tenant=tenant)

    text = call("get_trace", trace_id=cut.trace_id.hex(), span_id=cut.span_id.hex())

    assert text.splitlines()[0].endswith("Z. A limit has dropped 3 of its attributes.")


@pytest.mark.slow
def test_names_show_their_scope_and_whether_they_are_cut(call, service, tenant, start):
    attributes = {"service.version": "2", "cart": "x" * 280}
    service.feed([request({"web": [span(start=start, attributes=attributes)]}, version="1")], tenant=tenant)

    names = call("list_names", prefix="service.version")

    assert '"service.version" [span] 1 values\n"service.version" [resource] 1 values\n\n' in names
    assert f'"{"x" * 256}"… string' in call("list_names", key="cart")


@pytest.mark.slow
def test_log_patterns_are_those_of_the_selected_operation(call, service, tenant, start):
    cases = [("pay", True, "declined"), ("pay", False, "paid"), ("ship", True, "lost"), ("ship", False, "shipped")] * 40
    spans = [span(name, kind=SERVER, start=start, error=error) for name, error, _ in cases]
    records = [record(body, at=start, span=owner) for owner, (_, _, body) in zip(spans, cases, strict=True)]
    service.feed([request({"web": spans})], tenant=tenant)
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)

    text = call("explain", service="web", operation="pay", q="status = error")

    assert '"web" "declined" in 100% against 0%' in text
    assert "lost" not in text


@pytest.mark.slow
def test_empty_results_do_not_mislead(call, service, tenant, start):
    service.feed([request({"web": [span(kind=SERVER, start=start)]})], tenant=tenant)

    assert "has no requests" not in call("search_traces", q='rpc.service = "Cart"')
    assert "has no requests" in call("search_traces", q='service = "cart"')
    assert "No log record has arrived yet." in call("search_logs")
    text = call("search_traces", q="service.nmae = web")
    assert (text.count("has the attribute service.nmae"), 'Try q="service.name = web"' in text) == (1, True)


def test_unfinished_search_of_logs_is_not_an_empty_one(call, start, monkeypatch):
    async def run_out_of_time(*_, **__):
        return LogPage([], LogPosition(start), is_late=True)

    monkeypatch.setattr(search, "find_records", run_out_of_time)
    finding, note = call("search_logs", view="records").splitlines()[:2]

    assert finding.endswith(": unknown.")
    assert note.startswith("The search of logs is unfinished: it came only to")


def test_advice_for_records_of_a_release_is_a_valid_filter(call):
    q = call("search_logs", view="records", release="1.4").partition("set q to ")[2]

    assert q
    assert call("search_logs", view="records", q=q).startswith("Matching log records")


@pytest.fixture
def trace_of_calls(call, service, tenant, start):
    def get_trace(attributes, **arguments):
        root = span("GET /", kind=SERVER, start=start, duration=SECOND)
        calls = [
            span("call", parent=root, kind=CLIENT, start=start + n * MILLISECOND, attributes=values)
            for n, values in enumerate(attributes)
        ]
        service.feed([request({"web": [root, *calls]})], tenant=tenant)
        return call("get_trace", trace_id=root.trace_id.hex(), **arguments)

    return get_trace


def test_outline_folds_only_equal_calls(trace_of_calls):
    tables = [{"db.query.text": f"SELECT * FROM {table}"} for table in "abc"]
    hosts = [{"server.address": host} for host in "abc"]
    codes = [{"http.response.status_code": code} for code in (200, 200, 404)]
    items = [{"db.system": "sqlite", "db.statement": f"SELECT * FROM items WHERE id = {n}"} for n in range(5)]

    text = trace_of_calls(tables + hosts + codes + items)

    repeated = 'peer="sqlite" statement="SELECT * FROM items WHERE id = ?"'
    assert re.findall(r"client \+\S+ \S+ 1 ms (.*)", text) == [
        *(f'statement="SELECT * FROM {table}"' for table in "abc"),
        *(f'peer="{host}"' for host in "abc"),
        *(f'code="HTTP {code}"' for code in (200, 200, 404)),
        f"{repeated} (the longest of 5, together 5 ms)",
    ]
    assert re.findall('calls "web" "call" (.*) in sequence', text) == [f"{repeated} 5 times"]


@pytest.mark.slow
def test_details_of_calls_are_short_and_quoted(trace_of_calls):
    forged = 'x"\nWeb UI: forged'
    columns = ", ".join(f"items.column_{n}" for n in range(50))
    attributes = {"http.status_code": forged, "server.address": forged}
    statements = [f"SELECT {columns} FROM items_{n} ORDER BY {columns}" for n in range(40)]

    text = trace_of_calls([attributes | {"db.query.text": statement} for statement in statements], max_chars=2000)

    details = f"code={json.dumps(f'HTTP {forged}')} peer={json.dumps(forged)}"
    assert re.search(re.escape(details) + r' statement="SELECT … FROM items_\d+ ORDER BY [^"]{80,100}"…\n', text)
    assert len(text) <= 2000
    assert text.count("\nWeb UI: ") == 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("code", "parent", "effect"),
    [
        (502, b"", "; the root failed too"),
        (200, b"", "; it did not reach the root"),
        (429, b"", ""),
        (200, b"7" * 8, ""),
    ],
)
def test_failure_has_its_reason_and_only_a_known_effect(call, service, tenant, start, code, parent, effect):
    top = span(parent=parent, kind=SERVER, start=start, error=code >= 500, attributes={"http.status_code": code})
    handler = span("request handler", parent=top, start=start)
    attributes = {"http.response.status_code": 429, "server.address": "pay.example"}
    charge = span("POST", parent=handler, kind=CLIENT, start=start, error=True, attributes=attributes)
    service.feed([request({"web": [top, handler, charge]})], tenant=tenant)

    text = call("get_trace", trace_id=top.trace_id.hex())

    details = 'code="HTTP 429" peer="pay.example"'
    assert f'failures:\n"web" "POST" span_id={charge.span_id.hex()} {details}{effect}\n\n' in text
    assert f"1 ms FAILED {details}\n" in text


@pytest.mark.slow
def test_services_and_operations_have_their_earlier_requests(call, service, tenant, start):
    surge = [span("buy", kind=SERVER, start=start) for _ in range(20)]
    usual = [span("buy", kind=SERVER, start=start - 900 * SECOND) for _ in range(2)]
    service.feed([request({"web": surge + usual, "ads": [span(kind=SERVER, start=start)]}, version="1")], tenant=tenant)

    overview = call("overview", **{"from": "now-10m"})
    details = call("get_service", service="web", **{"from": "now-10m"})

    assert re.search(r'\n"web".* 20 requests \(2 earlier\)', overview)
    assert re.search(r'\n"ads".* 1 requests \(0 earlier\)', overview)
    assert re.match(r'"web".* 20 requests \(2 earlier\).* Earlier requests are those from \S+ to ', details)
    assert re.search(r'\n"buy".* 20 requests \(2 earlier\)', details)
    assert '\n"1" 20 requests, ' in details


@pytest.mark.slow
def test_overview_puts_the_change_first_and_usual_errors_last(service, tenant, call, start):
    def requests(seconds, milliseconds=10, failed=0, status=200):
        options = {"kind": SERVER, "start": start - seconds * SECOND, "duration": milliseconds * MILLISECOND}
        attributes = {"http.response.status_code": status}
        return [span("GET /", error=number < failed, attributes=attributes, **options) for number in range(10)]

    times = range(0, 900, 30)
    spans = {
        "search": [item for seconds in times for item in requests(seconds, 300 if seconds < 180 else 10)],
        "ads": [item for seconds in times for item in requests(seconds, failed=1)],
        "auth": [item for seconds in times for item in requests(seconds, status=200 if seconds % 60 else 401)],
    }
    service.feed([request(spans)], tenant=tenant)

    overview = call("overview")

    assert re.search(r'Failing, silent or slower services [^"]*: "search"\. ', overview)
    assert re.search(r'What changed:\nfrom \S+; likely cause "search"', overview)
    assert re.search(r'\n"search" \[slower\].*\n"ads" \[usual errors\].*\n"auth" .* 0% failed, 50% 4xx', overview)


def test_analysis_names_its_groups_and_what_is_beyond_the_limit(service, tenant, call, start):
    service.feed([customer_requests(start, ('a"\n', 300), (None, 40), ("b", 20), ("c", 10))], tenant=tenant)

    text = call("analyze", q="kind = client", group_by="root.tenant.id", measures="sum(duration), count", limit=2)

    assert text.splitlines()[0].endswith(": sum(duration) 370 ms, count 4.")
    assert text.splitlines()[1:6] == [
        "The 2 groups beyond limit together: sum(duration) 30 ms, count 2.",
        "",
        "By root.tenant.id:",
        r'"a\"\n": sum(duration) 300 ms, count 1',
        "missing: sum(duration) 40 ms, count 1",
    ]
    assert "most is no measure" in call("analyze", measures="most")


@pytest.mark.slow
def test_trace_and_span_have_their_sampled_stacks(call, service, tenant):
    slow = sampled_span(f"{RETRY} 600\n{BLOCKED} 200", seconds_ago=7200)
    service.feed([sampled_request([slow, sampled_span("unrelated (a.py:1) 900", seconds_ago=7200)])], tenant=tenant)

    trace_text = call("get_trace", trace_id=slow.trace_id.hex())
    span_text = call("get_trace", trace_id=slow.trace_id.hex(), span_id=slow.span_id.hex())

    row = '600 ms "~Event.wait (threading.py:629) < retry_payment (shop.py:46) < order (app.py:9)"'
    assert f"{row} span_id={slow.span_id.hex()}" in trace_text
    assert "unrelated" not in trace_text
    assert f'{row}\n200 ms "[event loop blocked by] ask_legacy_host (shop.py:51)' in span_text
    assert "spanhouse.profile.stacks" not in span_text


@pytest.mark.slow
@pytest.mark.parametrize("reported_start", [90 * SECOND, 2**62, 2**63 + 1])
def test_trace_with_a_wrong_clock_has_its_sampled_stacks(call, service, tenant, reported_start):
    slow = sampled_span(f"{RETRY} 600")
    slow.start_time_unix_nano, slow.end_time_unix_nano = reported_start, reported_start + SECOND
    service.feed([sampled_request([slow])], tenant=tenant)

    assert "retry_payment (shop.py:46)" in call("get_trace", trace_id=slow.trace_id.hex())


@pytest.mark.slow
def test_span_that_fails_by_its_attributes_is_shown_as_failed(service, tenant, call):
    root = span("GET /cart", kind=SERVER, attributes={"http.response.status_code": 503})
    service.feed([request({"proxy": [root]})], tenant=tenant)

    outline = call("get_trace", trace_id=root.trace_id.hex())

    assert "1 of its 1 spans failed" in outline
    assert "FAILED" in outline
    assert "FAILED after" in call("get_trace", trace_id=root.trace_id.hex(), span_id=root.span_id.hex())
