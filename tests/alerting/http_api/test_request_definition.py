"""Pages, reserved metrics, rules from the form and SLOs count the same requests."""

import random
from collections import Counter, defaultdict

import pytest

from tests.alerting.http_api.api import HOUR, MINUTE, nanoseconds
from tests.query.service import Service
from tests.support import request_kinds
from tests.support.effort import examples
from tests.support.metrics import counter, metrics_request, number
from tests.support.spans import MILLISECOND, SERVER, request, span

pytestmark = pytest.mark.slow

SETTINGS = "{analysis: true, builtin_rules: true}"
ENVIRONMENTS = ("production", "staging", "")
KINDS = (*request_kinds.REQUESTS, *request_kinds.OTHERS)
_FAILED = '{status_code="STATUS_CODE_ERROR"}'


@pytest.fixture
def feed(api, tmp_path):
    service = Service(api.alerting.queries(api.tenant).store, None, tmp_path)
    return lambda exports: service.feed(exports, tenant=api.tenant, received_at=api.now * MILLISECOND)


def generate(rng, start):
    """Return exports, and the expected requests and errors by service and environment."""
    kinds_of = {f"service-{index}": rng.sample(KINDS, rng.randint(1, 5)) for index in range(3)}
    kinds_of |= {"everything": KINDS, "script": request_kinds.OTHERS}
    exports, counts = [], defaultdict(Counter)
    for service, kinds in kinds_of.items():
        for kind in [*kinds, *rng.choices(kinds, k=30)]:
            environment, fails = rng.choice(ENVIRONMENTS), rng.random() < 0.3
            work = kind(start, fails)
            exports.append(request({service: work.spans}, environment=environment, scope=work.scope))
            counts[service, work.role][environment, fails] += 1
    for service, has_application in (("meshed", True), ("only-proxy", False)):
        for _ in range(10):
            environment, fails = rng.choice(ENVIRONMENTS), rng.random() < 0.3
            proxy = request_kinds.proxy_span(service, SERVER, start, fails=fails)
            exports.append(request({rng.choice([service, f"{service}.shop"]): [proxy]}, environment=environment))
            if has_application:
                (inner,) = request_kinds.http(start, fails).spans
                inner.trace_id, inner.parent_span_id = proxy.trace_id, proxy.span_id
                exports.append(request({service: [inner]}, environment=environment))
            counts[service, "request"][environment, fails] += 1

    expected = {}
    for service in (*kinds_of, "meshed", "only-proxy"):
        requests = (counts[service, "request"] + counts[service, "stream"]) or counts[service, "library"]
        for environment in ENVIRONMENTS:
            if total := requests[environment, False] + requests[environment, True]:
                expected[service, environment] = (total, requests[environment, True])
    return exports, expected


def select(expected, environment):
    """Return requests and errors by service, in one environment or in all."""
    totals = defaultdict(lambda: (0, 0))
    for (service, own), (requests, errors) in expected.items():
        if environment in (None, own):
            totals[service] = (totals[service][0] + requests, totals[service][1] + errors)
    return dict(totals)


def evaluate(api, query, *labels):
    answer = api.client.get(
        "/prometheus/api/v1/query",
        params={"query": query, "time": api.now / 1000},
        headers={"X-Scope-OrgID": api.tenant},
    )
    rows = answer.json()["data"]["result"]
    return {tuple(row["metric"].get(name, "") for name in labels): float(row["value"][1]) for row in rows}


@pytest.mark.parametrize("seed", range(examples(2)))
def test_all_parts_count_the_same_requests_and_errors(api, feed, seed):
    rng = random.Random(seed)
    exports, expected = generate(rng, (api.now - 3 * MINUTE) * MILLISECOND)
    rng.shuffle(exports)
    for index in range(3):
        feed(exports[index::3])

    def increase(matchers=""):
        query = f"sum by (service, environment) (increase(spanhouse_service_requests_total{matchers}[10m]))"
        return evaluate(api, query, "service", "environment")

    totals, failures = increase(), increase(_FAILED)
    assert {key: (round(total), round(failures.get(key, 0))) for key, total in totals.items()} == expected

    for environment in (None, "production", "staging"):
        counts, selection = select(expected, environment), {"environment": environment} if environment else {}
        window = {"from": nanoseconds(api.now - HOUR), "to": nanoseconds(api.now)}
        rows = api.get("/api/v1/services", window | selection)["services"]
        assert {row["service"]: (row["requests"], row["errors"]) for row in rows if row["requests"]} == counts

        def measure(name, selection=selection):
            rule = {"name": "rule", "measure": name, "threshold": 0, "window": "10m", **selection}
            return evaluate(api, api.post("/api/v1/alerts/preview", {"rule": rule})["query"], "service")

        rates, error_rates = measure("requests"), measure("errors")
        assert {key[0]: (round(600 * rate), round(600 * error_rates[key])) for key, rate in rates.items()} == counts

        for service, (requests, errors) in counts.items():
            slo = api.post("/api/v1/slos/preview", {"service": service, "objective": 99, **selection})
            assert (slo["total"], slo["errors"]) == pytest.approx((requests, errors)), (service, environment)


def test_received_metrics_hide_no_requests_from_rules_and_slos(api, feed):
    names = ("traces_spanmetrics_calls_total", "spanhouse_service_requests_total")
    point = number(1, at=(api.now - HOUR) * MILLISECOND, attributes={"service": "old"})
    export = metrics_request({"generator": [counter(name, point) for name in names]})
    api.alerting.queries(api.tenant).store.insert_metrics(api.tenant, export.SerializeToString())
    api.request("PUT", "/api/v1/alerts/rules/Errors", {"measure": "error_rate", "threshold": 0.1})
    api.request("PUT", "/api/v1/slos/worker", {"service": "worker", "objective": 99})
    by_tempo = f'sum(increase({names[0]}{{service="worker"}}[5m])) > 0'
    expressions = {"Spans": by_tempo, "NoSpans": by_tempo.replace("worker", "old")}  # rules can share a read
    rules = [{"alert": name, "expr": expr, "annotations": {"summary": name}} for name, expr in expressions.items()]
    api.request("PUT", "/api/v1/alerts/groups/tempo", {"rules": rules})
    jobs = [request_kinds.job((api.now + 15_000) * MILLISECOND, True).spans[0] for _ in range(40)]
    feed([request({"worker": jobs})])

    assert {"ServiceFailing", "Errors", "Spans"} <= api.firing_summaries().keys()
    assert api.get("/api/v1/slos/worker")["errors"] == pytest.approx(40)


def test_rules_select_spans_and_sidecars_by_their_names(api, feed):
    start = (api.now - 2 * MINUTE) * MILLISECOND
    spans = [item for _ in range(4) for item in request_kinds.graphql(start, True).spans]
    proxies = [request_kinds.proxy_span("gateway", SERVER, start, fails=True) for _ in range(4)]
    feed([request({"gateway": spans, "gateway.shop": proxies})])
    selections = {
        "Route": {"service": "gateway", "operation": "POST /graphql"},
        "Resolver": {"service": "gateway", "operation": "resolve"},
        "Sidecar": {"service": "gateway.shop"},
        "Each": {},
    }
    for name, selection in selections.items():
        api.request("PUT", f"/api/v1/alerts/rules/{name}", {"measure": "error_rate", "threshold": 0.5, **selection})

    api.firing_summaries()
    alerts = api.get("/api/v1/alerts", {"state": "firing"})["alerts"]

    assert sorted((alert["name"], alert["labels"]["service"]) for alert in alerts) == [
        ("Each", "gateway"),
        ("Resolver", "gateway"),
        ("Route", "gateway"),
        ("Sidecar", "gateway.shop"),
    ]
    for operation in ("POST /graphql", "query Menu"):
        slo = api.post("/api/v1/slos/preview", {"service": "gateway", "operation": operation, "objective": 99})
        assert (slo["total"], slo["errors"]) == pytest.approx((4, 4))


def test_rules_and_slos_warn_if_their_name_may_be_beyond_the_budget(api, feed):
    start = (api.now - 2 * MINUTE) * MILLISECOND
    spans = [span(f"GET /orders/{number}", kind=SERVER, start=start) for number in range(2100)]
    feed([request({"legacy": spans, "tidy": spans[:1]})])
    for service in ("legacy", "tidy"):
        selection = {"service": service, "operation": "GET /orders/2099"}
        api.request("PUT", f"/api/v1/alerts/rules/rule-{service}", {"measure": "errors", "threshold": 1, **selection})
        api.request("PUT", f"/api/v1/slos/{service}", {"objective": 99, **selection})

    groups = api.get("/api/v1/alerts/rules", {"search": "rule-"})["groups"]
    rules = {rule["name"]: rule["warnings"] for group in groups for rule in group["rules"]}
    slos = {slo["name"]: slo["warnings"] for slo in api.get("/api/v1/slos")["slos"]}

    (warning,) = rules["rule-legacy"]
    assert warning.startswith('the service "legacy" has more span names than its budget')
    assert (rules["rule-tidy"], slos) == ([], {"legacy": [warning], "tidy": []})


def test_rule_warns_of_a_label_that_only_a_real_connector_has(api):
    matchers = {"ByRoute": 'http_route="/orders"', "ByService": 'service_name="cart"'}
    rules = [{"alert": name, "expr": f"traces_span_metrics_calls_total{{{text}}}"} for name, text in matchers.items()]
    api.request("PUT", "/api/v1/alerts/groups/connector", {"name": "connector", "rules": rules})

    (group,) = [group for group in api.get("/api/v1/alerts/rules")["groups"] if group["name"] == "connector"]

    by_route, by_service = (rule["warnings"] for rule in group["rules"])
    assert ['no label "http_route"' in warning for warning in by_route] == [True]
    assert by_service == []
