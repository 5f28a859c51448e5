"""Each fault of an instrumentation has its finding, and similar traces without a fault have none."""

import uuid
from functools import partial

import pytest
from spanhouse_query.instrumentation import sample
from spanhouse_query.traces import sample_plan as plan

from tests.query.traffic import RANGE, RESOURCE, START, Traffic
from tests.support.clock import current_time
from tests.support.spans import CLIENT, INTERNAL, MILLISECOND, SECOND, SERVER

LOST = b"\1" * 8
SQL = {"db.system": "postgresql", "db.statement": "SELECT 1"}
RPC = {"rpc.service": "Cart", "rpc.method": "Get"}
REQUEST = {"http.request.method": "GET", "url.path": "/items", "server.port": 81}


def http(url="http://cart/items?page=2"):
    return {"http.method": "GET", "http.url": url}


def new_trace(t, sent=None, received=REQUEST, at=5, client="web", **fields):
    call = t.add(client, CLIENT, attributes=sent or http(), **fields)
    return call, t.add("cart", SERVER, at=at, ms=90, attributes=received)


def linked_trace(t):
    call, root = new_trace(t)
    root.links.add(trace_id=call.trace_id, span_id=call.span_id)


def sampling_callee(t):
    call, _ = new_trace(t)
    if t.number == 0:
        t.add("cart", SERVER, call)


def orphan(t, at=10, root_parent=b"", kind=INTERNAL, **fields):
    t.add("web", kind, LOST, at, 10, trace_id=t.add("web", SERVER, root_parent).trace_id, **fields)


def rootless(t, usual_ms):
    t.add("web", CLIENT, t.add("web", INTERNAL, ms=usual_ms))
    t.add("web", CLIENT, LOST)


def nested(t, outer, inner, kind=CLIENT, service="web", scope="b", times=1):
    parent = t.add("web", kind, attributes=outer, scope="a")
    for attempt in range(times):
        t.add(service, kind, parent, 1 + 45 * attempt, 40, attributes=inner, scope=scope)


def statements(t, at):
    root = t.add("web", SERVER)
    t.add("web", CLIENT, root, 1, 20, attributes=SQL, scope="orm")
    t.add("web", CLIENT, root, at, 10, attributes=SQL, scope="driver")


def sibling_servers(t, inner_scope):
    call = t.add("front", CLIENT, attributes=http())
    t.add("web", SERVER, call, 2, 90, attributes=REQUEST, scope="wsgi")
    t.add("web", SERVER, call, 4, 80, attributes=REQUEST, scope=inner_scope)


def skewed(t, at, **fields):
    t.add("cart", SERVER, t.add("web", CLIENT, attributes=http(), **fields), at, 90)


def shared_id(t):
    root = t.add("web", SERVER)
    call = t.add("web", CLIENT, root, attributes=http(), scope="a")
    t.add("cart", INTERNAL, t.add("cart", SERVER, root, 5, 90, span_id=call.span_id, attributes=REQUEST), 6, 10)


def constant_names(t):
    for name in ("GET /v{}/items", "sha25{}", "HTTP 40{}", "db:543{}", "orders_000{}", "try {}", "/2010-04-01/a"):
        t.add("web", SERVER, name=name.format(t.number))


FAULTS = {
    "host name": (new_trace, "broken_propagation"),
    "local port": (partial(new_trace, sent=http("http://localhost:81/items")), "broken_propagation"),
    "rpc": (partial(new_trace, sent=RPC, received=RPC), "broken_propagation"),
    "named peer": (partial(new_trace, sent={"peer.service": "cart"}, received={}), "broken_propagation"),
    "lost span": (orphan, "missing_parent"),
    "lost span behind a balancer": (partial(orphan, root_parent=b"\2" * 8), "missing_parent"),
    "lost root": (partial(rootless, usual_ms=100), "missing_parent"),
    "two clients": (partial(nested, outer=http(), inner=http()), "duplicate_spans"),
    "two servers": (partial(nested, outer=http(), inner=REQUEST, kind=SERVER), "duplicate_spans"),
    "two servers with one parent": (partial(sibling_servers, inner_scope="django"), "duplicate_spans"),
    "orm and driver": (partial(statements, at=2), "duplicate_spans"),
    "number": (lambda t: t.add("web", SERVER, name=f"GET /v2/users/{t.number}"), "ids_in_names"),
    "key": (lambda t: t.add("web", CLIENT, name=f"GET user:12345{t.number}"), "ids_in_names"),
    "uuid": (lambda t: t.add("web", SERVER, name=f"job-{uuid.uuid4()}"), "ids_in_names"),
    "ahead": (partial(skewed, at=2000), "wrong_clock"),
    "hours behind": (partial(skewed, at=-7_200_000), "wrong_clock"),
    "next day": (partial(skewed, at=86_400_000), "wrong_clock"),
    "1970": (partial(skewed, at=1000 - START // MILLISECOND), "wrong_clock"),
    "name": (lambda t: t.add("unknown_service:java", SERVER), "missing_service_name"),
    "version": (lambda t: t.add("web", SERVER, resource={"deployment.environment.name": "a"}), "missing_version"),
    "environment": (lambda t: t.add("web", SERVER, resource={"service.version": "1"}), "missing_environment"),
}
HARMLESS = {
    "third party": partial(new_trace, sent=http("https://pay.example/items")),
    "other port": partial(new_trace, sent=http("http://localhost:82/items")),
    "untraced path": partial(new_trace, sent=http("http://cart/health")),
    "other time": partial(new_trace, at=150),
    "refused call": partial(new_trace, error=True),
    "check": partial(new_trace, client="spanhouse-agent", resource={}),
    "test trace": lambda t: (t.add("test-page", SERVER, resource={}), t.add("web", SERVER)),
    "public endpoint": linked_trace,
    "sampling callee": sampling_callee,
    "untraced browser": partial(orphan, root_parent=b"\2" * 8, kind=SERVER),
    "background work": partial(orphan, at=500),
    "two sampling rates": partial(orphan, state="ot=th:8"),
    "running job": partial(rootless, usual_ms=60_000),
    "single loss": lambda t: t.add("web", SERVER) if t.number else orphan(t),
    "retries": partial(nested, outer=http(), inner=http(), times=2),
    "one library": partial(nested, outer=http(), inner=http(), scope="a"),
    "hedged request": partial(sibling_servers, inner_scope="wsgi"),
    "http below rpc": partial(nested, outer=http() | RPC, inner=http()),
    "http below database": partial(nested, outer=http() | SQL, inner=http()),
    "http below model": partial(nested, outer=http() | {"gen_ai.request.model": "m"}, inner=http()),
    "proxy": partial(nested, outer=REQUEST, inner=REQUEST, kind=SERVER, service="cart"),
    "repeated statement": partial(statements, at=30),
    "shared id": shared_id,
    "constant names": constant_names,
    "small skew": partial(skewed, at=-5),
    "served after a timeout": partial(skewed, at=2000, error=True),
    "browser clock": partial(skewed, at=2000, resource=RESOURCE | {"browser.mobile": True}),
}


@pytest.fixture
def examine(service, tenant):
    def ask(scenario=None, *, runs=6, received_at=START + 500 * SECOND, **parameters):
        if scenario:
            service.feed(Traffic(scenario, runs).requests, tenant=tenant, received_at=received_at)
        return service.get("/api/v1/instrumentation", RANGE | parameters, tenant=tenant)

    return ask


def types(answer):
    return [finding["type"] for finding in answer["findings"]]


@pytest.mark.slow
@pytest.mark.parametrize(("scenario", "expected"), FAULTS.values(), ids=FAULTS)
def test_fault_has_one_finding(examine, service, tenant, scenario, expected):
    (finding,) = examine(scenario)["findings"]

    assert (finding["type"], finding["count"]) == (expected, 6)
    example = str(service.get(f"/api/v1/traces/{finding['example_trace']}", tenant=tenant))
    assert (finding["example_span"] or finding["service"]) in example


@pytest.mark.slow
@pytest.mark.parametrize("scenario", HARMLESS.values(), ids=HARMLESS)
def test_harmless_traces_have_no_finding(examine, scenario):
    answer = examine(scenario)

    assert answer["traces"] >= 6
    assert (answer["findings"], answer["unsettled_traces"]) == ([], 0)


@pytest.mark.slow
def test_limit_truncates_the_findings(examine):
    answer = examine(lambda t: (new_trace(t), orphan(t)))

    assert types(answer) == ["broken_propagation", "missing_parent"]
    assert examine(limit=1)["meta"] == {"total": 2, "truncated": True}


@pytest.mark.slow
def test_spans_in_flight_are_not_missing(examine):
    now = (current_time() - START) // MILLISECOND

    def recent(t):
        at = now - t.number * 10_000
        t.add("web", INTERNAL, LOST, at, 10, trace_id=t.add("web", SERVER, at=at).trace_id)

    answer = examine(recent, received_at=None, to="now+1m")

    assert (answer["findings"], answer["unsettled_traces"]) == ([], 6)


@pytest.mark.slow
def test_parent_outside_of_the_range_is_not_missing(examine):
    def workflow(t):
        root = t.add("web", SERVER, at=-900_000, ms=1_000_000)
        t.add("web", INTERNAL, t.add("web", INTERNAL, root, at=-400_000))

    answer = examine(workflow)

    assert (answer["findings"], answer["traces"]) == ([], 6)


@pytest.mark.slow
def test_service_has_its_own_findings_and_those_of_its_calls(examine):
    (finding,) = examine(partial(skewed, at=-2000, resource={}), service="cart")["findings"]

    assert finding["text"] == "In the example, the clock of cart is about 2 s behind that of web."
    assert types(examine(service="web")) == ["wrong_clock", "missing_version", "missing_environment"]
    assert examine(service="other")["traces"] == 0


@pytest.mark.slow
def test_attribute_that_several_services_lack_is_one_finding(examine):
    def without_environment(t):
        resource = {"service.version": "1"}
        t.add("cart", SERVER, t.add("web", CLIENT, resource=resource), resource=resource)

    (shared,) = examine(without_environment)["findings"]
    (of_web,) = examine(service="web")["findings"]

    assert (shared["type"], shared["services"], shared["count"]) == ("missing_environment", ["cart", "web"], 12)
    assert (of_web["service"], of_web["services"], of_web["count"]) == ("web", ["web"], 6)


def test_sample_has_rare_services_and_finds_roots_outside_of_it(examine, monkeypatch):
    monkeypatch.setattr(sample, "MAX_TRACES", 9)

    answer = examine(lambda t: new_trace(t) if t.number else t.add("unknown_service", SERVER), runs=40)

    assert (answer["traces"], answer["is_sample"]) == (9, True)
    assert types(answer) == ["missing_service_name", "broken_propagation"]


@pytest.mark.slow
def test_large_range_is_read_in_periods(examine, monkeypatch):
    monkeypatch.setattr(plan, "MAX_ROWS", 200)

    answer = examine(lambda t: [new_trace(t) for _ in range(10)], runs=40)

    assert answer["traces"] <= 200
    assert types(answer) == ["broken_propagation"]
