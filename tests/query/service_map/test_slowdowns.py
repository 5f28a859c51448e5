import random

import pytest

from tests.query.edge_rollup import roll_up
from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, SERVER, group_by_service, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 70) * MINUTE
END = START + 60 * MINUTE
RANGE = {"from": START, "to": END}
SLOWDOWNS = "/api/v1/service-map/slowdowns"
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


def calls(server, start, count, ms, *, client="web", name="GET /", error=False):
    """Return calls whose durations vary around `ms`."""
    rnd, spans = random.Random(count), []
    for _ in range(count):
        duration = int(ms * MILLISECOND * rnd.uniform(0.9, 1.1))
        call = span(kind=CLIENT, parent=b"\1" * 8, start=start, duration=duration + MILLISECOND)
        answer = span(name, kind=SERVER, parent=call, start=start, duration=duration, error=error)
        spans += [(client, call), (server, answer)]
    return spans


def messages(start, wait):
    sent = [span(kind=PRODUCER, parent=b"\1" * 8, start=start, attributes=QUEUE) for _ in range(30)]
    received = [span(kind=CONSUMER, parent=message, start=start + wait, attributes=QUEUE) for message in sent]
    return [*(("web", message) for message in sent), *(("worker", message) for message in received)]


@pytest.mark.slow
def test_slowdowns_are_rises_above_the_usual_and_above_chance(service, tenant):
    earlier, late = START - 120 * MINUTE, END - 2 * MINUTE
    spans = [
        *(call for name in ("same", "slower", "late", "rare") for call in calls(name, earlier, 40, 20)),
        *calls("same", START, 40, 22),
        *calls("slower", START, 40, 100),
        *calls("rare", START, 2, 100),
        *(call for name in ("late", "new") for call in calls(name, START, 600, 20) + calls(name, late, 20, 200)),
        *messages(earlier, SECOND),
        *messages(START, 30 * SECOND),
    ]
    service.feed([request(group_by_service(spans))], tenant=tenant)
    roll_up(service)

    answer = service.get(SLOWDOWNS, RANGE, tenant=tenant)

    nodes = {node["name"]: (node["after_ns"] / node["before_ns"], node["last_minutes"]) for node in answer["nodes"]}
    assert nodes == {
        "slower": (pytest.approx(5, rel=0.1), False),
        "late": (pytest.approx(10, rel=0.1), True),
        "new": (pytest.approx(10, rel=0.1), True),
    }
    edges = {(edge["client"], edge["server"]): edge["after_ns"] for edge in answer["edges"]}
    assert edges.keys() == {("web", "slower"), ("web", "late"), ("web", "new"), ("orders", "worker")}
    assert edges["orders", "worker"] == pytest.approx(30 * SECOND, rel=0.02)


@pytest.mark.slow
def test_empty_tenant_has_no_slowdowns(service, tenant):
    answer = service.get(SLOWDOWNS, {}, tenant=tenant)

    assert (answer["nodes"], answer["edges"]) == ([], [])


def test_operations_of_an_edge_count_only_its_caller(service, tenant):
    spans = [
        *calls("cart", START, 5, 10, name="GET /cart"),
        *calls("cart", START, 2, 10, name="PUT /cart", error=True),
        *calls("cart", START, 7, 500, name="GET /cart", client="admin"),
        ("cart", span("GET /health", kind=SERVER, start=START)),
    ]
    service.feed([request(group_by_service(spans))], tenant=tenant)

    def read(**parameters):
        answer = service.get("/api/v1/service-map/operations", {**RANGE, "server": "cart", **parameters}, tenant=tenant)
        rows = [(row["operation"], row["requests"], row["errors"]) for row in answer["operations"]]
        return rows, answer["meta"]["truncated"]

    assert read(client="web") == ([("PUT /cart", 2, 2), ("GET /cart", 5, 0)], False)
    assert read(client="web", limit=1) == ([("PUT /cart", 2, 2)], True)
    assert read() == ([("GET /health", 1, 0)], False)


@pytest.mark.slow
def test_rate_of_a_node_covers_the_time_of_its_calls(service, tenant):
    spans = [call for minute in range(1, 11) for call in calls("cart", END - minute * MINUTE, 30, 10)]
    service.feed([request(group_by_service(spans))], tenant=tenant)
    roll_up(service)

    nodes = {node["name"]: node for node in service.get("/api/v1/service-map", RANGE, tenant=tenant)["nodes"]}

    assert (nodes["cart"]["rate"], nodes["cart"]["rate_since"]) == (0.5, str(END - 10 * MINUTE))
