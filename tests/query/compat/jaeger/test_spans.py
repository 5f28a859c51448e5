"""The search for single spans, and structured filters."""

import json

import pytest

from tests.query.compat.jaeger.test_version_3 import RANGE
from tests.query.compat.traces import START
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def get(service):
    web = [
        span("a", trace_id=b"\x01" * 16, start=START, kind=SERVER, duration=3 * SECOND, attributes={"size": 9}),
        span("b", trace_id=b"\x02" * 16, start=START, error=True, attributes={"size": 500, "cached": True}),
        span("earlier", start=START - 5 * SECOND, duration=20 * SECOND),
    ]
    cart = [span("c", start=START + SECOND), span("long", start=START + 2 * SECOND, duration=40 * SECOND)]
    service.feed([request({"web": web, "cart": cart})], tenant="spans")
    return lambda parameters, path="spans": service.response(f"/api/v3/{path}", RANGE | parameters, tenant="spans")


def names(response):
    groups = response.json()["result"]["spans"]["resourceSpans"]
    return [one["name"] for group in groups for scope in group["scopeSpans"] for one in scope["spans"]]


def call(operator, *arguments):
    return {"call": {"op": operator, "args": arguments}}


def field(level, name):
    return {"field": {"level": level, "name": name}}


def constant(value, declared_type=""):
    return {"scalar": {"value": value, "type": declared_type}}


def query(term):
    return {"query.filter": json.dumps(term["call"])}


SIZE = {"attr": {"key": "size"}}
IS_WEB = call("eq", field("resource", "service"), constant("web"))


def test_pages_have_each_span_that_started_in_the_range_once(get):
    first = get({"query.pagination.pageSize": 3})
    token = {"query.pagination.pageToken": first.json()["result"]["nextPageToken"]}
    second = get(token)

    assert (names(first), names(second)) == (["long", "c", "a"], ["b"])
    assert "nextPageToken" not in second.json()["result"]
    assert get(token | query(IS_WEB)).status_code == 400


@pytest.mark.parametrize(
    ("term", "expected"),
    [
        (IS_WEB, ["a", "b"]),
        (call("and", IS_WEB, call("gt", field("span", "duration"), constant("2s"))), ["a"]),
        (call("or", call("not", IS_WEB), call("eq", field("span", "kind"), constant("server"))), ["long", "c", "a"]),
        (call("eq", field("span", "status"), constant("error")), ["b"]),
        (call("eq", field("span", "traceID"), constant("02" * 16)), ["b"]),
        (call("regex", field("span", "name"), constant("on")), ["long"]),
        (call("gt", SIZE, constant("10")), ["b"]),
        (call("eq", SIZE, constant("9")), ["a"]),
        (call("in", SIZE, {"list": {"values": ["500", "503"], "type": "int"}}), ["b"]),
        (call("not_in", SIZE, {"list": {"values": ["500"]}}), ["a"]),
        (call("eq", {"attr": {"key": "cached", "level": "span"}}, constant("true", "bool")), ["b"]),
        (call("exists", {"attr": {"key": "size", "level": "resource"}}), []),
    ],
)
def test_filter_selects_spans(get, term, expected):
    assert names(get(query(term))) == expected


def test_filter_also_selects_traces(get):
    summaries = get(query(call("gt", SIZE, constant("10"))), "trace-summaries").json()["summaries"]

    assert [summary["rootOperationName"] for summary in summaries] == ["b"]


@pytest.mark.parametrize(
    ("parameters", "status"),
    [
        ({"query.filter": '{"op":"eq",'}, 400),
        ({"query.filter": "{}"}, 400),
        (query(call("gt", field("span", "duration"), constant("soon"))), 400),
        (query(call("eq", SIZE, constant("many", "int"))), 400),
        (query(call("regex", SIZE, constant("("))), 400),
        (query(call("phrase", SIZE, {"list": {"values": ["a"]}})), 501),
        (query(call("eq", field("scope", "schemaURL"), constant("a"))), 501),
        ({"query.orderBy": "[{}]"}, 501),
        ({"query.pagination.pageToken": "abc"}, 400),
    ],
)
def test_search_that_cannot_be_answered_is_refused(get, parameters, status):
    assert get(parameters).json()["error"]["httpCode"] == status
