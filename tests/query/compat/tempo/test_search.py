"""Search with Tempo's API."""

from __future__ import annotations

import pytest

from tests.query.compat.traces import TRACE_ID, shop_trace
from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND, request, span

LATER_ID = b"\x01" * 16
# Within the hour that is searched by default.
START = NOW // SECOND * SECOND - 600 * SECOND


@pytest.fixture(scope="module")
def shop(service):
    """Store two traces. The second is later and longer."""
    later = shop_trace(LATER_ID, start=START + SECOND, duration=2 * SECOND)
    service.feed([request(shop_trace(start=START)), request(later)], tenant="shop")
    return service


def search(service, **parameters):
    return service.get("/tempo/api/search", parameters, tenant="shop")["traces"]


def test_answer_has_the_selected_spans(shop):
    later, earlier = search(shop, q="{ status = error && span.http.response.status_code >= 500 }")

    assert later["traceID"] == LATER_ID.hex()
    (spanset,) = earlier.pop("spanSets")
    assert earlier == {
        "traceID": TRACE_ID.hex(),
        "rootServiceName": "web",
        "rootTraceName": "GET /",
        "startTimeUnixNano": str(START),
        "durationMs": 90,
        "serviceStats": {"cart": {"spanCount": 1, "errorCount": 1}, "web": {"spanCount": 2, "errorCount": 0}},
    }
    (cart,) = spanset["spans"]
    assert len(cart.pop("spanID")) == 16
    assert cart == {
        "name": "GET /cart",
        "startTimeUnixNano": str(START),
        "durationNanos": str(40 * MILLISECOND),
        "attributes": [
            {"key": "status", "value": {"stringValue": "error"}},
            {"key": "http.response.status_code", "value": {"intValue": "500"}},
        ],
    }
    assert (spanset["matched"], spanset["attributes"]) == (1, [])


def test_groups_have_spansets_with_selected_attributes(shop):
    (trace,) = search(shop, q="{} | by(resource.service.name) | select(span.http.route)", spss=1, limit=1)

    cart, web = trace["spanSets"]
    assert (cart["matched"], len(cart["spans"]), cart["attributes"][0]["value"]) == (1, 1, {"stringValue": "cart"})
    assert (web["matched"], len(web["spans"]), web["attributes"][0]["value"]) == (2, 1, {"stringValue": "web"})
    assert cart["spans"][0]["attributes"] == [{"key": "http.route", "value": {"stringValue": "/cart"}}]


@pytest.mark.slow
def test_nested_set_numbers_are_positions_in_the_trace(service, tenant):
    root = span("root", trace_id=TRACE_ID, start=START)
    first = span("first", parent=root, start=START + 1)
    below = span("below", parent=first, start=START + 2)
    second = span("second", parent=root, start=START + 3)
    orphan = span("orphan", trace_id=TRACE_ID, parent=b"\x09" * 8, start=START + 4)
    service.feed([request({"web": [second, orphan, below, first, root]})], tenant=tenant)

    query = "{} | select(nestedSetParent, nestedSetLeft, nestedSetRight)"
    (trace,) = service.get("/tempo/api/search", {"q": query, "spss": 10}, tenant=tenant)["traces"]

    (spanset,) = trace["spanSets"]
    assert {one["name"]: [pair["value"]["intValue"] for pair in one["attributes"]] for one in spanset["spans"]} == {
        "root": ["-1", "1", "8"],
        "first": ["1", "2", "5"],
        "below": ["2", "3", "4"],
        "second": ["1", "6", "7"],
        "orphan": ["0", "0", "0"],
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parameters", "traces"),
    [
        ({}, 2),
        ({"q": '{ resource.service.name = "web" } >> { status = error }'}, 2),
        ({"q": "{ status = error } >> {}"}, 0),
        ({"q": "{ nestedSetParent<0 && true && traceDuration > 1s }"}, 1),
        ({"q": "{} | count() > 3"}, 0),
        ({"tags": "service.name=car http.route=/cart"}, 2),
        ({"tags": "service.name=CART"}, 0),
        ({"tags": "http.route=/car"}, 0),
        ({"tags": 'service.name=web http.route="/cart"'}, 0),
        ({"tags": "root.service.name=we root.name=GET service.name=cart"}, 2),
        ({"tags": "root.service.name=cart"}, 0),
        ({"tags": "status.code=error"}, 2),
        ({"tags": "status.code=ok"}, 0),
        ({"tags": "name=cart", "minDuration": "1s"}, 1),
        ({"maxDuration": "90ms"}, 1),
        ({"limit": "1"}, 1),
    ],
)
def test_finds_traces_by_query_or_tags(shop, parameters, traces):
    assert len(search(shop, **parameters)) == traces


def test_finds_traces_that_start_in_the_range(shop):
    (trace,) = search(shop, start=START // SECOND, end=START // SECOND + 1)

    assert trace["traceID"] == TRACE_ID.hex()


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ({"q": "{ status = }"}, "at position 11"),
        ({"q": "{ 1 = parent.x }"}, "found parent.x here"),
        ({"q": "{} | rate()"}, "/api/metrics/query_range"),
        ({"q": " &>> ".join(["{}"] * 6)}, "at most 32 relations"),
        ({"q": f"{{ {' && '.join(['parent.a = 1'] * 33)} }}"}, "at most 32 relations"),
        ({"q": f"{{{'&&'.join(['.a=1'] * 1000)}}}"}, "at most 300 conditions"),
        ({"q": f"{{{'||'.join(['.a=1'] * 1000)}}}"}, "at most 300 conditions"),
        ({"q": '{ name =~ "(" }'}, "'(' is not a regular expression"),
        ({"q": '{ name =~ "a)|(b" }'}, "'a)|(b' is not a regular expression"),
        ({"tags": "what"}, "key=value"),
        ({"tags": "status.code=500"}, "unset, ok, error"),
        ({"start": "5", "end": "5"}, "start must be before end"),
        ({"limit": "0"}, "limit"),
    ],
)
def test_error_explains_the_faulty_parameter(shop, parameters, words):
    response = shop.response("/tempo/api/search", parameters, tenant="shop")

    assert response.status_code == (422 if "at most" in words else 400)
    assert words in response.text


@pytest.mark.slow
def test_trace_has_at_most_a_hundred_groups(service, tenant):
    spans = [span(f"step {number}", trace_id=TRACE_ID, start=START) for number in range(120)]
    service.feed([request({"batch": spans})], tenant=tenant)

    (trace,) = service.get("/tempo/api/search", {"q": "{} | by(span:id)"}, tenant=tenant)["traces"]

    assert len(trace["spanSets"]) == 100


@pytest.mark.slow
def test_service_name_only_matches_resources_that_have_it(service, tenant):
    unnamed, numbered = request({"": [span("unnamed")]}), request({"": [span("numbered")]})
    unnamed.resource_spans[0].resource.ClearField("attributes")
    numbered.resource_spans[0].resource.attributes[0].value.int_value = 7
    service.feed([request({"web": [span("named")]}), unnamed], tenant=tenant)

    def root_names(name):
        answer = service.get("/tempo/api/search", {"q": f'{{resource.service.name = "{name}"}}'}, tenant=tenant)
        return [trace["rootTraceName"] for trace in answer["traces"]]

    assert (root_names("web"), root_names("unknown_service")) == (["named"], [])
    service.feed([numbered], tenant=tenant)
    assert root_names("7") == ["numbered"]
