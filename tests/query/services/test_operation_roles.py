"""The operations of a service are its requests, its outgoing calls with their targets, and its inner steps."""

import pytest

from tests.query.traffic import RANGE, Traffic
from tests.support.spans import CLIENT, INTERNAL, PRODUCER, SERVER

pytestmark = pytest.mark.slow

CART = {"http.request.method": "GET", "server.address": "10.0.0.7", "server.port": 81}
DATABASE = {"db.system.name": "postgresql", "db.namespace": "shop", "server.address": "db"}
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders@eu"}


def shop(t):
    """web serves a route all the time. Another route, its calls and a step stop after 100 of the 600 seconds."""
    t.add("web", SERVER, name="GET", attributes={"http.request.method": "GET", "http.route": "/"})
    if t.number >= 10:
        return
    for _ in range(5):
        root = t.add("web", SERVER, name="GET", attributes={"http.request.method": "GET", "http.route": "/cart"})
        t.add("web", INTERNAL, root, name="tcp.connect", error=True)
        t.add("cart", SERVER, t.add("web", CLIENT, root, name="GET", attributes=CART))
        t.add("web", CLIENT, root, name="DELETE", attributes=CART)
        t.add("web", CLIENT, root, name="SELECT", attributes=DATABASE)
        t.add("web", PRODUCER, root, name="send", attributes=QUEUE)
    t.add("web", CLIENT, root, name="GET", attributes={"server.address": "pay.example"})


@pytest.fixture
def get(service, tenant):
    service.feed(Traffic(shop, runs=60).requests, tenant=tenant)
    return lambda path, **parameters: service.get(f"/api/v1/{path}", RANGE | parameters, tenant=tenant)


def test_requests_come_first_and_only_they_can_be_silent(get):
    operations = get("services/web/operations", compare="true")["operations"]
    requests = get("services/web/operations", compare="true", by="request")["operations"]

    assert [row["role"] for row in operations] == ["request", "call", "call", "call", "call", "step"]
    assert [row["marks"] for row in operations] == [[], [], [], [], [], ["failing"]]
    assert [(row["operation"], row["span_names"], row["marks"]) for row in requests] == [
        ("GET /cart", ["GET"], ["silent"]),
        ("GET /", ["GET"], []),
    ]


def test_calls_name_the_service_that_answers_or_else_their_peer(get):
    answer = get("services/web/call-targets")

    assert {call["operation"]: call["targets"] for call in answer["calls"]} == {
        "GET": ["cart", "pay.example"],
        "DELETE": ["cart"],
        "SELECT": ["postgresql:shop"],
        "send": ["orders@eu"],
    }
    assert len(get("services/web/call-targets", environment="test")["calls"]) == 4
    assert get("services/web/call-targets", environment="other")["calls"] == []
    assert get("services/web/call-targets", limit=1)["meta"] == {"total": 4, "truncated": True}


def test_latency_has_a_series_for_each_request(get, service, tenant):
    def count(**parameters):
        series = get("latency", service="web", group_by="operation", **parameters)["series"]
        return {line["group"]["operation"]: line["n"] for line in series}

    assert count() == {"GET": 110}
    assert count(by="request") == {"GET /": 60, "GET /cart": 50}
    assert count(by="request", operations="GET /cart") == {"GET /cart": 50}
    assert service.response("/api/v1/latency", {"by": "request", "exact": "true"}, tenant=tenant).status_code == 400


def test_latency_of_a_request_leaves_out_other_spans_with_its_name(service, tenant):
    def forward(t):
        root = t.add("web", SERVER, name="GET", attributes={"http.request.method": "GET", "http.route": "/cart"})
        t.add("web", CLIENT, root, name="GET /cart")

    service.feed(Traffic(forward).requests, tenant=tenant)
    parameters = RANGE | {"service": "web", "by": "request", "operation": "GET /cart"}

    assert [line["n"] for line in service.get("/api/v1/latency", parameters, tenant=tenant)["series"]] == [6]
