"""Lists of services and operations with `compare` and `environment`."""

from __future__ import annotations

import pytest

from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.support.clock import NOW
from tests.support.spans import INTERNAL, MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
END = (NOW // MINUTE - 2) * MINUTE
RANGE = {"from": END - 20 * MINUTE, "to": END}
COMPARED = {**RANGE, "compare": "true"}
BEFORE, CURRENT, BOTH = range(-40, -20), range(-20, 0), range(-40, 0)


def instance(service, attributes=None):
    return Instance(service, extra=tuple((attributes or {}).items()))


@pytest.fixture(scope="module")
def tenant(service):
    traffic = Traffic()

    def send(sender, minutes, times=2, **options):
        sender = instance(sender) if isinstance(sender, str) else sender
        for minute in minutes:
            traffic.requests(sender, END + minute * MINUTE, times, **options)

    send(instance("batch", {"service.namespace": "shop"}), BOTH, took=9 * SECOND)
    send(instance("broken", {"service.namespace": "shop", "team": "payments"}), BOTH, failed=1)
    send("worsening", BOTH, 25)
    send("worsening", range(-15, 0), 1, failed=1)
    send("slowed", BEFORE, took=20 * MILLISECOND)
    send("slowed", CURRENT, took=60 * MILLISECOND)
    send("unlucky", [-30, -1], 1)
    send("unlucky", [-2], 1, failed=1, took=SECOND)
    send("stopped", range(-40, -10))
    send("absent", BEFORE)
    send("retired", range(-130, -120), 10)
    send("script", [-120], 20)
    send("periodic", [-38, -23, -8], 20)
    send("returned", [-300, -1])
    send("fresh", [-1], 1)
    send(instance("cart", {"deployment.environment.name": "production"}), BOTH)
    send(instance("cart", {"deployment.environment": "staging"}), range(-40, -25), took=SECOND)
    send(instance("canary", {"deployment.environment.name": "staging"}), BOTH)
    tenant = fresh_tenant()
    service.feed(traffic.exports(), tenant=tenant)
    return tenant


def list_services(service, tenant, parameters):
    return {row["service"]: row for row in service.get("/api/v1/services", parameters, tenant=tenant)["services"]}


@pytest.mark.slow
@pytest.mark.parametrize("environment", [{}, {"environment": "staging"}])
def test_trends_add_a_total_and_change_no_other_number(service, tenant, environment):
    plain = service.get("/api/v1/services", COMPARED | environment, tenant=tenant)
    answer = service.get("/api/v1/services", COMPARED | environment | {"trends": "true"}, tenant=tenant)

    rows, total = answer["services"], answer["total"]
    assert ([row | {"trend": None} for row in rows], plain["total"]) == (plain["services"], None)
    assert total["requests"] == sum(row["requests"] for row in rows) == sum(total["sparkline"]["requests"])
    assert total["errors"] == sum(row["errors"] for row in rows) == sum(total["trend"]["errors"])
    assert total["latency_ns"]["max"] == max(row["latency_ns"]["max"] or 0 for row in rows)
    assert total["previous"]["requests"] == sum(row["previous"]["requests"] for row in rows if row["previous"])


@pytest.mark.parametrize(
    ("path", "options"),
    [
        ("services", {"compare": "true", "trends": "true"}),
        ("services", {"trends": "true"}),
        ("service-map/incoming", {}),
    ],
)
@pytest.mark.parametrize(
    ("minutes", "steps", "expected"),
    [
        (range(-7, 0), "data", [2] * 7),
        (range(-2, 0), "data", [0, 0, 0, 2, 2]),
        (range(-2, 0), "range", [0] * 29 + [4]),
        ([-70, -2, -1], "data", [0] * 29 + [4]),
    ],
)
def test_steps_can_begin_with_the_first_spans_of_an_installation(service, path, options, minutes, steps, expected):
    traffic, tenant = Traffic(), fresh_tenant()
    for minute in minutes:
        traffic.requests(instance("web"), END + minute * MINUTE, 2)
    service.feed(traffic.exports(), tenant=tenant)
    parameters = {"from": END - 60 * MINUTE, "to": END, "steps": steps, **options}

    total = service.get(f"/api/v1/{path}", parameters, tenant=tenant)["total"]

    sparkline = total["sparkline"]
    assert sparkline["requests"] == expected
    assert int(sparkline["start"]) + len(expected) * sparkline["step_ns"] == END
    assert [p95 is not None for p95 in total["trend"]["p95_ns"]] == [requests > 0 for requests in expected]


def test_trend_has_errors_and_p95_of_each_step(service, tenant):
    rows = list_services(service, tenant, COMPARED | {"trends": "true"})

    assert rows["worsening"]["trend"]["errors"] == [0] * 5 + [1] * 15
    assert rows["unlucky"]["trend"]["p95_ns"][:-1] == [None] * 18 + [SECOND]
    assert rows["absent"]["trend"] is None


@pytest.mark.slow
def test_failing_services_are_sorted_by_their_failed_requests(service):
    traffic, tenant = Traffic(), fresh_tenant()
    traffic.requests(instance("small"), END - MINUTE, 3, failed=3)
    traffic.requests(instance("hub"), END - MINUTE, 50, failed=30)
    service.feed(traffic.exports(), tenant=tenant)

    assert list(list_services(service, tenant, COMPARED)) == ["hub", "small"]


@pytest.mark.slow
@pytest.mark.parametrize("earlier_runs", [[], [-30], [-600]], ids=["once", "twice", "hours ago too"])
def test_script_that_has_ended_is_not_silent(service, earlier_runs):
    def spans(kind, minutes, count):
        return [span("run", kind=kind, start=END + minute * MINUTE) for minute in minutes for _ in range(count)]

    tenant, script = fresh_tenant(), spans(INTERNAL, [*earlier_runs, -10], 120)
    others = {"worker": spans(INTERNAL, range(-16, -10), 20), "crashed": spans(SERVER, [-10], 120)}
    service.feed([request({"script": script, **others})], tenant=tenant)

    rows = list_services(service, tenant, COMPARED)

    assert {name for name, row in rows.items() if "silent" in row["marks"]} == {"worker", "crashed"}


@pytest.mark.slow
def test_worst_services_come_first_with_their_marks(service, tenant):
    rows = list_services(service, tenant, COMPARED)

    assert [(name, row["marks"]) for name, row in rows.items()][:9] == [
        ("broken", ["failing"]),
        ("worsening", ["failing"]),
        ("stopped", ["silent"]),
        ("absent", ["silent"]),
        ("retired", ["silent"]),
        ("slowed", ["slower"]),
        ("fresh", ["new"]),
        ("unlucky", []),
        ("batch", []),
    ]
    assert {name: rows[name]["marks"] for name in list(rows)[9:]} == {
        name: [] for name in ("periodic", "returned", "cart", "canary")
    }
    assert (rows["absent"]["requests"], rows["absent"]["last_seen"]) == (0, str(END - 21 * MINUTE))
    assert rows["absent"]["sparkline"]["requests"] == [0] * 20


@pytest.mark.slow
@pytest.mark.parametrize("first_minute", [-240, -120], ids=["with previous period", "without"])
def test_slowdown_of_the_last_minutes_is_marked(service, first_minute):
    traffic, tenant = Traffic(), fresh_tenant()
    for minute in range(first_minute, 0):
        took = (100 if minute >= -4 else 20) * MILLISECOND
        traffic.requests(instance("cart"), END + minute * MINUTE, 10, took=took)
    service.feed(traffic.exports(), tenant=tenant)

    cart = list_services(service, tenant, {**COMPARED, "from": END - 120 * MINUTE})["cart"]

    assert (cart["marks"], cart["latency_ns"]["p95"]) == (["slower"], pytest.approx(20 * MILLISECOND, rel=0.02))
    assert cart["slowdown"] == {
        "before_ns": 20 * MILLISECOND,
        "after_ns": pytest.approx(100 * MILLISECOND, rel=0.02),
        "last_minutes": True,
    }


@pytest.mark.slow
def test_service_has_previous_period_environments_and_team(service, tenant):
    rows = list_services(service, tenant, COMPARED)

    previous = rows["slowed"]["previous"]
    assert (previous["requests"], previous["error_ratio"], previous["latency_ns"]["p95"]) == (40, 0, 20 * MILLISECOND)
    assert rows["fresh"]["previous"] is None
    assert (rows["slowed"]["slowdown"]["last_minutes"], rows["batch"]["slowdown"]) == (False, None)
    assert [rows[name]["team"] for name in ("broken", "batch", "cart")] == ["payments", "shop", None]
    assert [rows[name]["environments"] for name in ("cart", "batch")] == [["production", "staging"], []]


@pytest.mark.slow
def test_list_without_comparison_has_only_services_with_spans(service, tenant):
    rows = list_services(service, tenant, RANGE)

    assert (next(iter(rows)), rows["batch"]["marks"]) == ("batch", None)
    assert rows.keys().isdisjoint({"absent", "retired"})


@pytest.mark.slow
def test_environment_counts_only_its_own_spans(service, tenant):
    staging = service.get("/api/v1/services", {**COMPARED, "environment": "staging"}, tenant=tenant)
    (production,) = list_services(service, tenant, {**COMPARED, "environment": "production"}).values()

    cart, canary = staging["services"]
    assert (cart["marks"], cart["requests"], cart["last_seen"]) == (["silent"], 0, str(END - 26 * MINUTE))
    assert (cart["previous"]["latency_ns"]["p50"], canary["requests"]) == (SECOND, 40)
    assert (production["marks"], production["requests"], production["previous"]["requests"]) == ([], 40, 40)
    assert staging["environments"] == ["production", "staging"]
    assert list_services(service, tenant, {**COMPARED, "environment": "unknown"}) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "environment", "marks"),
    [("slowed", "", ["slower"]), ("absent", "", ["silent"]), ("cart", "", []), ("cart", "staging", ["silent"])],
)
def test_operations_are_compared_like_services(service, tenant, name, environment, marks):
    parameters = {**COMPARED, "environment": environment}

    (operation,) = service.get(f"/api/v1/services/{name}/operations", parameters, tenant=tenant)["operations"]

    assert operation["marks"] == marks


@pytest.mark.slow
def test_rate_of_stopped_service_ends_with_its_last_request(service, tenant):
    stopped = list_services(service, tenant, RANGE)["stopped"]

    assert (stopped["rate"], stopped["rate_until"]) == (pytest.approx(2 / 60), str(END - 10 * MINUTE))


@pytest.mark.slow
def test_range_from_1970_has_no_previous_period(service, tenant):
    rows = list_services(service, tenant, {**COMPARED, "from": 0})

    assert (rows["batch"]["requests"], rows["batch"]["previous"]) == (80, None)


@pytest.mark.slow
def test_4xx_responses_are_counted_but_are_no_errors(service):
    def responses(minute, *statuses):
        attributes = [{"http.response.status_code": status} for status in statuses]
        return [span("GET /", kind=SERVER, start=END + minute * MINUTE, attributes=own) for own in attributes]

    tenant = fresh_tenant()
    spans = responses(-30, 200, 404) + responses(-1, 200, *[401] * 10, 429)
    service.feed([request({"auth": spans})], tenant=tenant)

    operations = service.get("/api/v1/services/auth/operations", COMPARED, tenant=tenant)["operations"]
    for row in (list_services(service, tenant, COMPARED)["auth"], *operations):
        assert (row["client_errors"], row["previous"]["client_errors"], row["errors"], row["marks"]) == (11, 1, 0, [])
    for parameters, expected in (({}, 11), ({"group_by": "operation"}, 11), ({"exact": "true"}, None)):
        (series,) = service.get("/api/v1/latency", RANGE | {"step": "1m"} | parameters, tenant=tenant)["series"]
        assert series["points"][-1]["client_errors"] == expected
