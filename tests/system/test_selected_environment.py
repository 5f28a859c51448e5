"""With production selected, the data of staging changes no answer of any route."""

import re
import time

import httpx2
import pytest

from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, key_values, request, span

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

MINUTE = 60 * SECOND
END = (time.time_ns() // MINUTE - 10) * MINUTE
START = END - 10 * MINUTE
SECONDS = {"start": START // SECOND, "end": END // SECOND}
TIMES = {"query.start_time_min": "2020-01-01T00:00:00Z", "query.start_time_max": "2100-01-01T00:00:00Z"}
VALUES = {
    **dict.fromkeys(("service", "server"), "cart"),
    **dict.fromkeys(("metric", "query"), "stock"),
    **dict.fromkeys(("key", "name"), "owner"),
    "client": "web",
    "tag": "span.owner",
    "database": "postgresql:shop",
    "q": "duration > 30ms",
    "step": "60",
    **SECONDS,
}
PROMQL = [
    "stock",
    "sum(stock)",
    "sum(increase(sold_total[5m]))",
    "target_info",
    "sum(orders)",
    "sum(rate(spanhouse_service_requests_total[5m]))",
    "sum(rate(spanhouse_service_calls_total[5m]))",
    "sum(rate(traces_spanmetrics_calls_total[5m]))",
    "sum(rate(traces_service_graph_request_total[5m]))",
    "sum(increase(logs_records_total[5m]))",
    'spanhouse_analyze{measure="count"}',
    'spanhouse_analyze{measure="count", environment="staging"}',
]
# The requests of a route, if its required parameters alone would not reach the data.
REQUESTS = {
    "/api/v1/services": [{}, {"compare": "true"}],
    "/api/v1/service-map": [{}, {"q": "status = error"}, {"group_by": "service.version"}],
    "/api/v1/service-map/operations": [{"client": "web"}],
    "/api/v1/databases/{name}": [{"name": "postgresql:shop"}],
    "/api/v1/queues/{name}": [{"name": "orders"}],
    "/api/v1/traces": [{}, {"q": "root.service = web", "sort": "duration"}, {"q": "trace.status = error"}],
    "/api/v1/latency": [{}, {"exact": "true"}],
    "/api/v1/analyze": [{"group_by": "owner"}, {"signal": "logs", "group_by": "root.service"}],
    "/api/v1/attributes": [{}, {"signal": "logs"}],
    "/api/v1/logs": [{}, {"traces": "status = error"}],
    "/api/v1/important-traces": [{"reason": "pinned"}],
    "/api/v1/select/stacks": [{"q": None}],
    "/api/v1/services/{service}/health": [{"window": "12h"}],  # the test can start hours after the import
    "/api/v1/insights/overview": [{"at": START}],
    "/api/v1/diff": [{"baseline_q": "duration > 1ns"}],
    "/api/v1/explain": [{"from": END // SECOND - 300}],
    "/api/v1/metrics/query": [{}, {"metric": "sold"}],
    "/api/v1/metrics/query_range": [{"group_by": "owner"}],
    "/api/v1/metrics/stream": [{"query": "count(last_over_time(stock[1d]))", "lasting": "1ms"}],
    "/api/traces": [{"service": "cart", "start": START // 1000, "end": END // 1000}],
    "/api/operations": [{"service": "cart"}],
    "/api/dependencies": [{"endTs": END // MILLISECOND, "lookback": 3_600_000}],
    "/api/v3/dependencies": [{"start_time": "2020-01-01T00:00:00Z", "end_time": "2100-01-01T00:00:00Z"}],
    "/api/v3/traces": [{"query.service_name": "cart", **TIMES}],
    "/api/v3/spans": [TIMES],
    "/api/v3/trace-summaries": [{"query.service_name": "cart", **TIMES}],
    "/prometheus/api/v1/query": [{"query": query, "time": END // SECOND} for query in PROMQL],
    "/prometheus/api/v1/query_range": [{"query": query} for query in PROMQL],
    "/prometheus/api/v1/query_exemplars": [{"query": "spanhouse_service_request_seconds"}],
    "/prometheus/api/v1/series": [{"match[]": "stock"}],
    "/loki/api/v1/query_range": [{"query": "{}"}],
    "/loki/api/v1/query": [{"query": "sum(count_over_time({}[1d]))", "time": END}],
    "/loki/api/v1/index/volume": [{"query": '{service_name=~".+"}'}],
    "/tempo/api/search/tag/{tag}/values": [{"tag": "owner"}],
    "/tempo/api/search": [{"q": "{}"}],
    "/tempo/api/metrics/query": [{"q": "{} | rate()"}],
    "/tempo/api/metrics/query_range": [{"q": "{} | rate() by (name)"}],
}
EXCEPTIONS = {
    "what is opened by its id stays whole": r".*/traces/(\{trace_id\}.*|compare)|.*/logs/\{id\}/context",
    "it lists what can be selected; see tests/query/services": r"/api/v1/environments",
    "an incident, an objective or a host has its own environment": r"/api/v1/(incidents|slos|nodes|agents)/\{\w+\}",
    "checks have no environment": r"/api/v1/checks.*|/public/.*",
    "it is the report that was sent": r"/api/v1/weekly-report",
    "it is about the process or the whole store": r"/metrics|/api/v1/(status|stream|compliance|privacy/findings)",
    "it returns what has just arrived; see the test of the tail": r"/api/v1/logs/tail",
    "it lists alerts and hosts; see tests/alerting/http_api and tests/monitors": (
        r"/api/v1/(incidents|alerts.*|slos|nodes|locations|fleet)|/alertmanager/.*|/prometheus/api/v1/(rules|alerts)"
    ),
    "it has the results of analyses, whose expressions select": r"/api/v1/(baselines|insights|insights/capacity)",
    "it reads no telemetry": (
        r".*/(healthz|readyz|healthy|ready|openapi.json|buildinfo|echo|capabilities|drilldown-limits)|"
        r"/prometheus/api/v1/(parse|format)_query|"
        r"/api/v1/(me|users|tokens|audit.*|dashboards.*|views|link-templates|notifications|receivers|enrolled-hosts"
        r"|primary|privacy/rules|weekly-report/schedule)"
    ),
}
# The shop has nothing that these routes would show differently for staging.
WITHOUT_DATA = {
    *("/api/v1/services/{service}/call-targets", "/api/v1/services/{service}/pods", "/api/v1/select/stacks"),
    *("/api/v1/metrics/promql", "/loki/api/v1/labels", "/loki/api/v1/label"),
}
# The first depend on the moment of a request, or on its work. A series has the same labels whatever is selected, so it
# gets the last one when another environment sends it too.
VOLATILE = {
    "meta",
    "stats",
    "cursor",
    "unsettled_traces",
    "inspectedBytes",
    "inspectedSpans",
    "deployment_environment_name",
}


def send(server, client, environment, slowness, services):
    """Send ten minutes of a shop. Each name and value that staging has of its own is marked."""
    resource = {"deployment.environment.name": environment}
    attributes = {"owner": environment, environment: "yes"}
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    statement = {"db.system": "postgresql", "db.name": "shop", "db.statement": f"SELECT * FROM {environment}"}
    for half in (0, 1):
        spans, records = {name: [] for name in ("web", "cart", *services)}, []
        for index in range(half * 40, half * 40 + 40):
            start, fails = START + index * 7 * SECOND + slowness, half == 1 and index % 2 == 0
            times = {"start": start, "duration": slowness * (20 + index) * MILLISECOND, "error": fails}
            page = span("GET /", kind=SERVER, **times, attributes=attributes)
            call = span("GET", parent=page, kind=CLIENT, **times)
            answer = span(f"GET /{environment}", parent=call, kind=SERVER, **times, attributes=attributes)
            for name in ("Timeout", environment) if fails else ():
                answer.events.add(name="exception", attributes=key_values({"exception.type": name}))
            queries = [span("SELECT", parent=answer, kind=CLIENT, **times, attributes=statement) for _ in range(5)]
            message = span("send", parent=answer, kind=PRODUCER, **times, attributes=queue)
            spans["web"] += [page, call]
            spans["cart"] += [answer, *queries, message]
            for name in services:
                spans[name].append(span("process", parent=message, kind=CONSUMER, **times, attributes=queue))
            records.append(record(f"sold in {environment}", at=start, span=answer, attributes=attributes))
        server.export(request(spans, version=f"{environment} {half}", environment=environment))
        server.export(logs_request(dict.fromkeys(("cart", *services), records), resource=resource))
    # Insights only examine hours that have ended.
    server.export(
        request({environment: [span("GET /", kind=SERVER, start=START - 120 * MINUTE)]}, environment=environment)
    )
    client.put(f"/api/v1/traces/{page.trace_id.hex()}/pin", json={}).raise_for_status()
    times = range(START, END, 30 * SECOND)
    levels = [number(slowness, attributes, at=at) for at in times]
    sums = [number(slowness * index, at=at, started=START) for index, at in enumerate(times)]
    metrics = [gauge("stock", *levels, unit=""), gauge(environment, *levels), counter("sold", *sums, unit="")]
    server.export(metrics_request({"cart": metrics}, resource=resource))
    labeled = [number(slowness, {"deployment_environment_name": environment}, at=at) for at in times]
    server.export(metrics_request({"gateway": [gauge("orders", *labeled, unit="")]}))


def wait_for_map(client, requests):
    def is_rolled_up():
        answer = client.get("/api/v1/service-map", params={"from": START, "to": END}).json()
        calls = sum(edge["calls"] for edge in answer["edges"] if edge["server"] == "cart")
        return calls == requests and answer["meta"]["live"] is None

    eventually(is_rolled_up)


def list_requests(client):
    """Yield the path, the URL and the parameters of each request."""
    group = client.get("/api/v1/errors", params={"from": START}).json()["groups"][0]["id"]
    for path, item in client.get("/openapi.json").json()["paths"].items():
        if "get" not in item or any(re.fullmatch(pattern, path) for pattern in EXCEPTIONS.values()):
            continue
        parameters = {parameter["name"]: parameter for parameter in item["get"]["parameters"]}
        required = {name: (VALUES | {"id": group}).get(name) for name in parameters if parameters[name]["required"]}
        times = {name: value for name, value in (SECONDS | {"from": START, "to": END}).items() if name in parameters}
        for more in REQUESTS.get(path, [{}]):
            values = {name: value for name, value in (required | times | more).items() if value is not None}
            url = path.format_map(values)
            yield path, url, {name: value for name, value in values.items() if f"{{{name}}}" not in path}


def without_volatile(value):
    if isinstance(value, dict):
        return {key: without_volatile(item) for key, item in value.items() if key not in VOLATILE}
    return [without_volatile(item) for item in value] if isinstance(value, list) else value


def read(client, url, parameters):
    response = client.get(url, params=parameters)
    assert response.status_code == 200, (url, parameters, response.text)
    if response.headers["content-type"].startswith("application/json"):
        return without_volatile(response.json())
    # An event has its time, and names the tiers that the rollup has filled by then.
    return re.sub(r'\[[0-9.]+,|,"infos":\["read from tiers[^"]*"\]', "", response.text)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    flags = ("--no-self-tracing", "--no-local-agent", "--no-alerting")  # these add data of their own
    directory = tmp_path_factory.mktemp("environments") / "data"
    with running_server("up", directory, *flags, module="tests.support.without_archiver") as server:
        yield server


@pytest.fixture(scope="module")
def client(server):
    with httpx2.Client(base_url=server.url, timeout=MAX_SECONDS, trust_env=False) as client:
        yield client


def test_staging_changes_no_answer_about_production(server, client):
    send(server, client, "production", 1, ["mailer"])
    wait_for_map(client, 80)
    requests = list(list_requests(client))
    selected = {"environment": "production"}
    before = [read(client, url, parameters | selected) for _, url, parameters in requests]

    send(server, client, "staging", 10, ["mailer", "staging"])
    wait_for_map(client, 160)

    changed, without_effect = {}, []
    for (path, url, parameters), expected in zip(requests, before, strict=True):
        if (answer := read(client, url, parameters | selected)) != expected:
            changed[url, str(parameters)] = expected, answer
        if read(client, url, parameters) == expected:
            without_effect.append(path)
    assert changed == {}
    assert set(without_effect) == WITHOUT_DATA


def test_metrics_from_spans_leave_out_spans_without_an_environment(server, client):
    server.export(request({"bare": [span("GET /", kind=SERVER, start=START)]}))
    for metric in ("spanhouse_service_requests_total", "traces_spanmetrics_calls_total"):
        query = {"query": f'increase({metric}{{service="bare"}}[1h])', "time": END // SECOND}
        results = (
            client.get("/prometheus/api/v1/query", params=query | {"environment": name}).json()["data"]["result"]
            for name in ("", "production")
        )
        assert list(map(len, results)) == [1, 0]


def test_tail_has_only_the_records_of_production(server, client):
    def read_tail(**parameters):
        return client.get("/api/v1/logs/tail", params={"environment": "production", **parameters}).json()

    cursor = read_tail(service="tailed")["cursor"]
    for name in ("staging", "production"):
        server.export(logs_request({"tailed": [record(name)]}, resource={"deployment.environment.name": name}))

    answer = read_tail(service="tailed", cursor=cursor)
    assert ([item["body"] for item in answer["logs"]], answer["pending"]) == (["production"], False)
