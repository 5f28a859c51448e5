"""Timeouts and retries have their findings, and failures that only resemble them have none."""

from functools import partial

import pytest
from spanhouse_query.instrumentation import sample

from tests.query.traffic import RANGE, START, Traffic
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER

HTTP = {"http.request.method": "GET", "url.full": "http://cart/items"}
TIMEOUT = HTTP | {"error.type": "ReadTimeout"}
DEADLINE = {"rpc.service": "Cart", "rpc.method": "Get", "rpc.grpc.status_code": 4}
STATUS = "http.response.status_code"


def failure(t, attributes=TIMEOUT, ms=1000, server_ms=1500, skew=0, server_error=False):
    call = t.add("web", CLIENT, t.add("web", SERVER), ms=ms + t.number, attributes=attributes, error=True)
    t.add("web", INTERNAL, call, ms=2, name="tcp.connect")
    return server_ms and t.add("cart", SERVER, call, 3 + skew, server_ms, name="GET /items", error=server_error)


def successes(t, ms, times=20, is_traced=True):
    root = t.add("web", SERVER)
    for _ in range(times):
        call = t.add("web", CLIENT, root, ms=ms + 5, attributes=HTTP | {STATUS: 200})
        if is_traced:
            t.add("cart", SERVER, call, 2, ms, name="GET /items")


def stopping_callee(t, attributes=TIMEOUT, times=20):
    failure(t, attributes, server_ms=995, server_error=True)
    successes(t, 100, times)


def untraced_callee(t, ms):
    failure(t, server_ms=0)
    successes(t, ms, is_traced=False)


def after_closing(t, kind):
    server = failure(t, server_ms=1000)
    t.add("cart", kind, t.add("cart", PRODUCER, server, 10, 1), 20, 2000)


def slow_database(t):
    root, attributes = t.add("web", SERVER), {"db.system": "redis", "server.address": "cache"}
    t.add("web", CLIENT, ms=1000, attributes=attributes | {"error.type": "TimeoutError"}, error=True)
    for _ in range(20):
        t.add("web", CLIENT, root, ms=900, attributes=attributes)


def passed_on_deadline(t):
    server = failure(t, DEADLINE, server_ms=995, server_error=True)
    t.add("cart", CLIENT, server, 5, 990, attributes=DEADLINE, error=True)
    successes(t, 100)


def retries(t, outer=3, inner=3, status=503, pause=1, url="http://stock/a", is_wrapped=False):
    root, attributes = t.add("web", SERVER), HTTP | {STATUS: status}
    for attempt in range(outer):
        at = 200 * attempt
        parent = t.add("web", INTERNAL, root, at, 190) if is_wrapped else root
        call = t.add("web", CLIENT, parent, at, 180, attributes=attributes, error=status >= 400)
        server = t.add("cart", SERVER, call, at + 1, 170)
        parent = t.add("cart", CLIENT, server, at + 2, 160, name="SDK", error=True) if is_wrapped else server
        for number in range(inner):
            sent, start = attributes | {"url.full": url.format(number)}, at + 5 + 40 * number * pause
            call = t.add("cart", CLIENT, parent, start, 30, attributes=sent, error=status >= 400)
            t.add("stock", SERVER, call, start + 1, 20)


FAULTS = {
    "callee stops": (stopping_callee, "tight_timeout"),
    "grpc deadline": (partial(stopping_callee, attributes=DEADLINE), "tight_timeout"),
    "untraced callee": (partial(untraced_callee, ms=900), "tight_timeout"),
    "database": (slow_database, "tight_timeout"),
    "no reason": (partial(failure, attributes=HTTP), "abandoned_work"),
    "clock ahead": (partial(failure, skew=5000), "abandoned_work"),
    "handler outlasts its span": (partial(after_closing, kind=INTERNAL), "abandoned_work"),
    "rate limit": (partial(retries, status=429), "multiplied_retries"),
    "attempts in other spans": (partial(retries, is_wrapped=True), "multiplied_retries"),
}
HARMLESS = {
    "response": partial(failure, attributes=TIMEOUT | {STATUS: 504}),
    "grpc response": partial(failure, attributes=DEADLINE | {"rpc.grpc.status_code": 14}),
    "refused": partial(failure, attributes=HTTP | {"error.type": "ECONNREFUSED"}),
    "cancelled": partial(failure, attributes=HTTP | {"error.type": "context canceled"}),
    "reset": partial(stopping_callee, attributes=HTTP | {"error.type": "ECONNRESET"}),
    "scattered": lambda t: failure(t, ms=200 * (1 + t.number)),
    "few failures": lambda t: failure(t) if t.number < 4 else successes(t, 100),
    "few requests": partial(stopping_callee, times=10),
    "late span of a fast callee": partial(failure, server_ms=50, skew=5000),
    "queued work": partial(after_closing, kind=CONSUMER),
    "deadline of the callee": passed_on_deadline,
    "fast untraced callee": partial(untraced_callee, ms=100),
    "other timeout of an untraced callee": partial(untraced_callee, ms=3000),
    "only the caller retries": partial(retries, inner=1),
    "only the callee retries": partial(retries, outer=1),
    "successes": partial(retries, status=200),
    "challenges": partial(retries, status=401),
    "parallel calls": partial(retries, pause=0),
    "other queries": partial(retries, url="http://stock/a?id={}"),
    "renewed stream": partial(stopping_callee, attributes=DEADLINE | {"spanhouse.role": "stream"}),
    "failing loop": lambda t: retries(t) if t.number else retries(t, outer=1, status=200),
}


@pytest.fixture
def audit(service, tenant):
    def ask(scenario=None, runs=6, **parameters):
        if scenario:
            service.feed(Traffic(scenario, runs).requests, tenant=tenant, received_at=START + 500 * SECOND)
        answer = service.get("/api/v1/instrumentation", RANGE | parameters, tenant=tenant)
        assert answer["traces"] >= 6
        return answer["findings"]

    return ask


@pytest.fixture(scope="module")
def findings_by_scenario(service, shared_tenant):
    """Examine all scenarios at once. The names of their services begin with the name of the scenario."""
    scenarios, exports = {name: scenario for name, (scenario, _) in FAULTS.items()} | HARMLESS, []
    for name, scenario in scenarios.items():
        for export in Traffic(scenario).requests:
            service_name = export.resource_spans[0].resource.attributes[0].value
            service_name.string_value = f"{name}:{service_name.string_value}"
            exports.append(export)
    service.feed(exports, tenant=shared_tenant, received_at=START + 500 * SECOND)
    answer = service.get("/api/v1/instrumentation", RANGE, tenant=shared_tenant)
    assert not answer["is_sample"]
    findings = {name: [] for name in scenarios}
    for finding in answer["findings"]:
        name, caller = finding["service"].split(":")
        findings[name].append((finding["type"], caller))
    return findings


@pytest.mark.parametrize("name", FAULTS)
def test_fault_has_one_finding(findings_by_scenario, name):
    assert findings_by_scenario[name] == [(FAULTS[name][1], "web")]


@pytest.mark.parametrize("name", HARMLESS)
def test_similar_traces_have_no_finding(findings_by_scenario, name):
    assert findings_by_scenario[name] == []


@pytest.mark.slow
def test_timeout_findings_have_figures_and_an_example_for_both_services(audit, service, tenant):
    findings = audit(lambda t: (failure(t), successes(t, 100)), service="cart")

    start = 'Calls from web to cart ("GET /items") time out after about 1 s. '
    assert [finding["text"].removeprefix(start) for finding in findings] == [
        "The p99 of this operation is 1.5 s, in 126 requests from all callers.",
        "In 6 of 6 such calls, cart kept working: typically for another 497 ms, and for 2.98 s in all.",
    ]
    assert audit(service="web") == findings
    assert findings[0]["example_span"] in str(
        service.get(f"/api/v1/traces/{findings[0]['example_trace']}", tenant=tenant)
    )


def test_retries_name_their_path_and_factors(audit):
    (finding,) = audit(partial(retries, inner=4), service="cart")

    assert finding["count"] == 72
    assert finding["text"] == (
        "Retries multiply along web → cart → stock in 6 traces. In the example, web makes 3 attempts, and cart up to "
        "4 for each request, so that one call becomes 12 calls to stock."
    )


@pytest.mark.slow
def test_sample_finds_rare_timeouts_and_does_not_take_them_for_the_p99(audit, monkeypatch):
    monkeypatch.setattr(sample, "MAX_TRACES", 10)

    findings = audit(lambda t: failure(t) if t.number < 5 else successes(t, 100), runs=45)

    assert [finding["type"] for finding in findings] == ["abandoned_work"]
