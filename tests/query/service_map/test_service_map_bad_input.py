import pytest
from spanhouse_query.service_map.endpoints import ENDPOINTS

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 10) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}
MAP = "/api/v1/service-map"
DIFF = "/api/v1/service-map/diff"
TENANT = "bad-input"


@pytest.fixture(scope="module", autouse=True)
def feed_spans(service):
    """Store a request to checkout, which calls payment and a database."""
    entry = span(kind=SERVER, start=START, duration=SECOND)
    client = span(kind=CLIENT, parent=entry, start=START + MILLISECOND)
    server = span(kind=SERVER, parent=client, start=START + 2 * MILLISECOND)
    query = span(kind=CLIENT, parent=entry, start=START + MILLISECOND, attributes={"db.system.name": "redis"})
    service.feed([request({"checkout": [entry, client, query], "payment": [server]})], tenant=TENANT)


def get_problem(service, path, parameters, status=400):
    response = service.response(path, parameters, tenant=TENANT)
    assert (response.status_code, response.headers["content-type"]) == (status, "application/problem+json")
    return response.json()


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("parameter", "parameters", "message"),
    [
        ("depth", {"service": "checkout", "depth": 1000}, "less than or equal to 20"),
        ("depth", {"service": "checkout", "depth": 0}, "greater than or equal to 1"),
        ("depth", {"service": "checkout", "depth": -1}, "greater than or equal to 1"),
        ("depth", {"service": "checkout", "depth": "2.5"}, "integer"),
        ("depth", {"service": "checkout", "depth": "9" * 5000}, "integer"),
        ("depth", {"depth": 2}, "around `service`, which is missing"),
        ("min_calls", {"min_calls": -1}, "greater than or equal to 0"),
        ("group_by", {"group_by": ""}, "at least 1 character"),
        ("group_by", {"group_by": "no.such.key"}, "no resource has the attribute 'no.such.key'; the closest of"),
        ("group_by", {"group_by": "service.nam"}, "the closest of 1: service.name"),
        ("group_by", {"group_by": "service.name,host.name"}, "no resource has the attribute 'service.name,host.name'"),
        ("group_by", {"group_by": "x') FROM spans --"}, "no resource has the attribute"),
        ("group_by", {"group_by": "{tenant:String}"}, "no resource has the attribute"),
        ("group_by", {"group_by": "é😀\t\x00"}, "no resource has the attribute"),
        ("format", {"format": "png"}, "'json', 'dot' or 'mermaid'"),
        ("from", {"from": "now", "to": "now-1h"}, "from must be earlier than to"),
        ("from", {"from": START, "to": START}, "from must be earlier than to"),
        ("from", {"from": "2200-01-01T00:00:00Z", "to": "2201-01-01T00:00:00Z"}, "from must be before 2106"),
        ("from", {"from": "2026-02-30T00:00:00Z"}, "RFC 3339"),
        ("to", {"to": "-1"}, "RFC 3339"),
        ("to", {"to": "99999999999999999999"}, "RFC 3339"),
    ],
)
def test_invalid_parameter_returns_its_name_and_the_reason(service, parameter, parameters, message):
    body = get_problem(service, MAP, parameters)

    assert (body["type"], body["parameter"]) == ("invalid-parameter", parameter)
    assert message in body["detail"]


@pytest.mark.slow
@pytest.mark.parametrize("path", [MAP, DIFF])
@pytest.mark.parametrize(
    ("q", "position", "message"),
    [
        ("service = ", 10, "a string in double quotes"),
        ("duration > checkout", 11, "a duration"),
        ('service = "checkout" and', 24, "expected"),
        ('kind = "serve"', 7, "expected"),
        ('x =~ "("', 5, "RE2"),
        ("(" * 5000, 40, "at most 40 nested levels"),
        ("';", 0, "matching quotes"),
    ],
)
def test_invalid_filter_returns_the_position(service, path, q, position, message):
    body = get_problem(service, path, {**RANGE, "q": q}, 422 if "at most" in message else 400)

    assert (body["parameter"], body["position"]) == ("q", position)
    assert message in body["detail"]


@pytest.mark.slow
@pytest.mark.parametrize("others", [{}, {"group_by": "service.name"}, {"q": "status != ok"}, {"depth": 20}])
def test_unknown_service_returns_similar_names(service, others):
    body = get_problem(service, MAP, {**RANGE, "service": "chekout", **others}, 404)

    assert (body["type"], body["allowed"]) == ("not-found", ["checkout"])
    assert body["detail"].startswith("nothing is called 'chekout'; the closest of 4 names: ")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["", " ", "' OR 1", "x" * 5000, "\x00"])
def test_odd_names_are_unknown_services(service, name):
    assert get_problem(service, MAP, {**RANGE, "service": name}, 404)["type"] == "not-found"


@pytest.mark.slow
def test_service_in_an_empty_store_is_unknown(service):
    response = service.response(MAP, {"service": "checkout"}, tenant="nobody")

    assert (response.status_code, response.json()["detail"]) == (
        404,
        "nothing is called 'checkout': no service has sent a span yet",
    )


@pytest.mark.slow
def test_services_with_only_rejected_spans_are_not_suggested(service, tenant):
    export = request({"checkout": [span()], "checkouts": [span(trace_id=b"short")]})
    service.feed([export], tenant=tenant)

    response = service.response(MAP, {"service": "checkouts"}, tenant=tenant)

    assert (response.status_code, response.json()["allowed"]) == (404, ["checkout"])


def test_attribute_in_an_empty_store_is_unknown(service):
    response = service.response(MAP, {"group_by": "host.name"}, tenant="nobody")

    assert (response.status_code, response.json()["detail"]) == (400, "no resource has the attribute 'host.name'")


@pytest.mark.parametrize("parameters", [{"depths": 2}, {"Q": "x"}, {"from_": 0}, {"group-by": "service.name"}])
def test_unknown_parameter_returns_allowed_parameters(service, parameters):
    body = get_problem(service, MAP, parameters)

    assert (body["type"], body["parameter"]) == ("unknown-parameter", next(iter(parameters)))
    assert {"q", "at", "window", "depth"} <= set(body["allowed"])


@pytest.mark.slow
@pytest.mark.parametrize("parameters", [{"from": 0, "to": 1}, {"from": "now+1d", "to": "now+2d"}, {"at": "now+1w"}])
def test_time_without_spans_returns_an_empty_map(service, parameters):
    for others in ({}, {"group_by": "service.name"}, {"q": "kind = server"}, {"service": "checkout"}):
        answer = service.get(MAP, {**parameters, **others}, tenant=TENANT)

        assert (answer["nodes"], answer["edges"], answer["meta"]["completeness"]) == ([], [], 1)


def test_hint_names_parameters_that_help():
    (endpoint,) = (endpoint for endpoint in ENDPOINTS if endpoint.name == "service_map")

    assert endpoint.hint == (
        "narrow the time range (from, to), or leave out q and group_by, which the rollup cannot answer"
    )
