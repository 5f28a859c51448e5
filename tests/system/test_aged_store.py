"""A server with 400 days of data under the default retention: each answer has data, or says why it has none."""

import json
from dataclasses import dataclass
from datetime import UTC, datetime
from urllib.parse import quote, urlencode

import httpx2
import pytest
from spanhouse_runtime.units import DAY_NS, DAY_S, HOUR_NS, SECOND_NS

from tests.support.aged_store import NOON, POINT_INTERVAL, REQUESTS, Day, build_aged_store
from tests.support.command import running_server
from tests.support.stores import EmbeddedStores

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

# How many days ago a day was, by the finest data that remains of it.
AGES = {"spans": 2, "minutes": 15, "hours": 100, "days": 380}
# Where each parameter with a time lies in the range from 11:00 to 13:00.
STARTS = ("from", "start", "startTime", "query.startTimeMin")
ENDS = ("to", "end", "endTime", "endTs", "query.startTimeMax")
INSTANTS = ("time", "at", "week")
# Values of the other parameters that routes need, by name, or by a part of the path and the name.
VALUES = {
    "service": "web",
    "client": "web",
    "server": "billing",
    "database": "postgresql:ledger",
    "metric": "stock",
    "match[]": "stock",
    "step": "15m",
    "tag": "name",
    ("/api/traces", "service"): "web",
    ("/databases/", "name"): "postgresql:ledger",
    ("/queues/", "name"): "receipts",
    ("/checks/", "name"): "home",
    ("/v1/attributes/", "key"): "http.route",
    ("/metrics/attributes/", "key"): "k8s.pod.name",
    ("/select/", "q"): "status = error",
    ("/tempo/api/metrics/", "q"): "{} | count_over_time()",
    ("/prometheus/", "query"): "stock",
    ("/prometheus/", "name"): "job",
    ("/loki/", "query"): '{service_name="web"}',
    ("/loki/api/v1/query", "query"): 'sum(count_over_time({service_name="web"}[1h]))',
    ("/service-map/diff", "base_from"): "0",
    ("/service-map/diff", "base_to"): "60",
    ("/service-map/operations", "client"): "web",
    ("/loki/", "name"): "service_name",
    ("/detected_field/", "name"): "detected_level",
}

# The store has nothing for these routes, whatever the time. Those with True still have to name their retention.
WITHOUT_DATA = {
    "/api/v1/alerts": True,
    "/api/v1/audit": True,
    "/api/v1/baselines": False,
    "/api/v1/important-traces": True,
    "/api/v1/incidents": True,
    "/api/v1/insights": True,
    "/api/v1/notifications": True,
    "/api/v1/select/stacks": True,
    "/api/v1/service-map/slowdowns": False,
    "/api/v1/services/{service}/pods": True,
    "/api/v1/checks/{name}": True,
    "/prometheus/api/v1/query_exemplars": True,
}


@dataclass
class AgedServer:
    client: httpx2.Client
    days: list[Day]

    def get(self, path, parameters):
        response = self.client.get(path, params=parameters)
        assert response.status_code == 200, response.text
        return response.json()


@pytest.fixture(scope="module")
def aged(tmp_path_factory):
    data = tmp_path_factory.mktemp("aged") / "data"
    with EmbeddedStores().open(data / "engine") as store:
        days = build_aged_store(store)
    with (
        running_server("up", data, "--no-local-agent") as server,
        httpx2.Client(base_url=server.url, timeout=120) as client,
    ):
        client.headers["Authorization"] = f"Bearer {(data / 'owner.token').read_text().strip()}"
        client.put("/api/v1/checks/home", json={"http": f"{server.url}/healthz"}).raise_for_status()
        yield AgedServer(client, days)


def list_routes_with_time(aged):
    """Return the path and the parameters of each route that reads the data of some time."""
    paths = aged.get("/openapi.json", {})["paths"]
    routes = {path: methods["get"].get("parameters", []) for path, methods in paths.items() if "get" in methods}
    return {path: parameters for path, parameters in routes.items() if any(map(is_time, parameters))}


def is_time(parameter):
    return parameter["name"] in (*STARTS, *ENDS, *INSTANTS) or "RFC 3339" in json.dumps(parameter)


def build_url(path, parameters, day, values):
    """Return a request for the two hours around the noon of a day."""
    noon, names = day.start + NOON, {parameter["name"] for parameter in parameters}
    times = dict.fromkeys(STARTS, noon - HOUR_NS) | dict.fromkeys(ENDS, noon + HOUR_NS)
    if names.isdisjoint(times):
        times = dict.fromkeys(INSTANTS, noon + POINT_INTERVAL)
    query = {name: format_time(time, name) for name, time in times.items() if name in names}
    assert query, f"{path} has no known parameter for its time"
    for parameter in parameters:
        name = parameter["name"]
        own = [value for key, value in values.items() if key[1:] == (name,) and key[0] in path]
        if name not in query and (own or parameter.get("required")):
            value = own[-1] if own else values[name]
            if parameter["in"] == "path":
                path = path.replace(f"{{{name}}}", quote(value, safe=""))
            else:
                query[name] = value
    return f"{path}?{urlencode(query)}"


def format_time(time, name):
    moment = datetime.fromtimestamp(time // SECOND_NS, UTC)
    return moment.date().isoformat() if name == "week" else moment.isoformat()


def read_content(response):
    """Return an answer without the parts that only describe it."""
    if response.is_error:
        return None
    if "attachment" in response.headers.get("Content-Disposition", ""):
        return {"file": response.content}
    return {name: value for name, value in response.json().items() if name not in ("meta", "warnings", "errors")}


def has_items(value):
    return any(map(has_items, value.values())) if isinstance(value, dict) else isinstance(value, list) and bool(value)


def names_expiry(response):
    return "have expired (retention_" in (response.text if response.is_error else response.headers.get("Warning", ""))


@pytest.mark.enumerates
def test_every_route_with_a_time_has_data_or_says_why_not(aged):
    recent = {"from": "now-3d"}
    values = VALUES | {
        "id": aged.get("/api/v1/errors", recent)["groups"][0]["id"],
        "trace": aged.get("/api/v1/traces", recent)["traces"][0]["trace_id"],
    }
    routes, faults = list_routes_with_time(aged), []
    assert WITHOUT_DATA.keys() < routes.keys()
    for path, parameters in routes.items():
        urls = {tier: build_url(path, parameters, aged.days[-age], values) for tier, age in AGES.items()}
        answers = {tier: aged.client.get(url) for tier, url in urls.items()}
        lists_items = has_items(read_content(answers["spans"]))
        for tier, answer in answers.items():
            content = read_content(answer)
            of_other_tenant = read_content(aged.client.get(urls[tier], headers={"X-Scope-OrgID": "without-data"}))
            is_empty = content in (None, of_other_tenant) or (lists_items and not has_items(content))
            needs_reason = WITHOUT_DATA[path] and tier == "days" if path in WITHOUT_DATA else is_empty
            if answer.status_code not in (200, 404) or (tier == "spans" and names_expiry(answer)):
                faults.append(f"{urls[tier]} does not answer: {answer.text[:200]}")
            if needs_reason and not names_expiry(answer):
                faults.append(f"{urls[tier]} is empty without a reason: {answer.text[:200]}")
    assert faults == []


def test_each_api_names_the_expiry_in_its_own_field(aged):
    start, end = ((aged.days[-100].start + hours * HOUR_NS) // SECOND_NS for hours in (0, 24))
    times = {"start": start, "end": end}
    native = aged.get("/api/v1/logs", {"from": start, "to": end})["meta"]
    assert int(native["kept_from"]) > end * SECOND_NS
    loki = aged.get("/loki/api/v1/query_range", {"query": '{service_name="web"}', **times})
    assert loki["warnings"][0].startswith("Log records before ")
    assert native["warnings"][0].endswith("have expired (retention_logs).")
    prometheus = aged.get("/prometheus/api/v1/query", {"query": "logs_records_total", "time": end})
    assert prometheus["warnings"][0].startswith("Counts of log records before ")
    jaeger = aged.get("/api/traces", {"service": "web", **times})
    assert jaeger["errors"][0]["msg"].startswith("Spans before ")
    tempo = aged.get("/tempo/api/metrics/query_range", {"q": "{} | rate()", **times})
    assert (tempo["status"], tempo["message"].startswith("Spans before ")) == ("PARTIAL", True)
    report = aged.get("/api/v1/weekly-report", {"week": format_time(aged.days[-100].start, "week")})
    assert "Unknown: those of this week have expired." in [section["summary"] for section in report["sections"]]


@pytest.fixture(params=[400, 380, 100, 15, 2])
def period(request, aged):
    """Return so many days up to the end of the data, and their range in unix seconds."""
    days = aged.days[-request.param :]
    return len(days), {"from": days[0].start // SECOND_NS, "to": days[-1].start // SECOND_NS + DAY_S}


def test_totals_of_requests_and_calls_equal_the_generated_ones(aged, period):
    days, times = period
    services = {
        row["service"]: (row["requests"], row["errors"]) for row in aged.get("/api/v1/services", times)["services"]
    }
    assert services["web"] == (days * REQUESTS, days)
    assert services["worker"] == (days * (aged.days[0].pods - 1), 0)
    edges = {
        (edge["client"], edge["server"]): edge["calls"] for edge in aged.get("/api/v1/service-map", times)["edges"]
    }
    assert edges["web", "billing"] == edges["billing", "postgresql:ledger"] == days * REQUESTS
    operations = aged.get("/api/v1/services/web/operations", times)["operations"]
    assert {f"GET {day.route}" for day in aged.days[-days:]} < {operation["operation"] for operation in operations}


def test_totals_of_metrics_equal_the_generated_ones(aged, period):
    days, times = period
    points = days * DAY_NS // POINT_INTERVAL
    expected = {
        ("stock", "avg"): 40,
        ("orders", "increase"): days * DAY_S,
        ("jobs", "increase"): days * (aged.days[0].pods - 1),
        ("refunds", "increase"): 3 * points,
        ("wait", "count"): 4 * points,
        ("size", "sum"): 6 * points,
    }
    for (metric, aggregation), total in expected.items():
        parameters = {"metric": metric, "aggregation": aggregation, **times}
        assert [group["value"] for group in aged.get("/api/v1/metrics/query", parameters)["groups"]] == [total], metric
        (series,) = aged.get("/api/v1/metrics/query_range", parameters | {"step": "1d"})["series"]
        daily = total if aggregation == "avg" else total / days
        assert [point["value"] for point in series["points"]] == [daily] * days, metric


def test_totals_in_promql_equal_the_generated_ones(aged, period):
    days, times = period
    points = days * DAY_NS // POINT_INTERVAL
    expected = {
        'sum(increase(traces_service_graph_request_total{client="web"}[RANGE]))': days * REQUESTS,
        "sum(count_over_time(stock[RANGE]))": points,
        "count(max_over_time(stock[RANGE]))": days,
        "sum(max_over_time(orders_total[RANGE]))": days * DAY_S,
        "sum(increase(refunds_total[RANGE]))": 3 * points,
        "histogram_count(sum(increase(size_bytes[RANGE])))": 4 * points,
    }
    for query, total in expected.items():
        parameters = {"query": query.replace("RANGE", f"{days}d"), "time": times["to"]}
        (series,) = aged.get("/prometheus/api/v1/query", parameters)["data"]["result"]
        assert float(series["value"][1]) == pytest.approx(total), query
