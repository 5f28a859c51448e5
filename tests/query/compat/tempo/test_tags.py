"""Completion of TraceQL: names of attributes and their values."""

from __future__ import annotations

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.query.compat.traces import shop_trace
from tests.support.clock import current_time
from tests.support.spans import SECOND, key_values, request, span


@pytest.fixture(scope="module")
def shop(service):
    """Store a trace of two services, in which one span has an event."""
    now = current_time()
    trace = shop_trace(start=now - SECOND)
    trace["cart"][0].events.append(
        Span.Event(time_unix_nano=now, name="exception", attributes=key_values({"exception.type": "KeyError"}))
    )
    service.feed([request(trace)], tenant="shop")
    return service


@pytest.mark.slow
def test_lists_names_by_scope(shop):
    answer = shop.get("/tempo/api/v2/search/tags", {"limit": 5000}, tenant="shop")

    tags = {scope["name"]: scope["tags"] for scope in answer["scopes"]}
    assert {"duration", "kind", "name", "status", "rootServiceName"} < set(tags.pop("intrinsic"))
    assert tags == {
        "event": ["exception.type"],
        "resource": ["service.name"],
        "span": ["http.response.status_code", "http.route"],
    }


@pytest.mark.slow
def test_lists_names_of_one_scope(shop):
    answer = shop.get("/tempo/api/v2/search/tags", {"scope": "resource"}, tenant="shop")

    assert answer == {"scopes": [{"name": "resource", "tags": ["service.name"]}]}


@pytest.mark.slow
def test_version_1_lists_names_of_all_scopes(shop):
    assert "http.route" in shop.get("/tempo/api/search/tags", tenant="shop")["tagNames"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tag", "parameters", "values"),
    [
        ("resource.service.name", {}, [("string", "web"), ("string", "cart")]),
        (".service.name", {"q": "{ status = error }"}, [("string", "cart")]),
        ("resource.service.name", {"q": "{ status = }"}, [("string", "web"), ("string", "cart")]),
        ("span.http.response.status_code", {}, [("int", "500")]),
        ("event.exception.type", {}, [("string", "KeyError")]),
        ("event:name", {}, [("string", "exception")]),
        ("link:traceID", {}, []),
        ("rootName", {}, [("string", "GET /")]),
        ("name", {"limit": "1"}, [("string", "GET")]),
        ("status", {}, [("keyword", "unset"), ("keyword", "ok"), ("keyword", "error")]),
        ("span.nothing", {}, []),
    ],
)
def test_lists_values_with_types(shop, tag, parameters, values):
    answer = shop.get(f"/tempo/api/v2/search/tag/{tag}/values", parameters, tenant="shop")

    assert [(value["type"], value["value"]) for value in answer["tagValues"]] == values


@pytest.mark.slow
def test_reads_no_more_of_the_range_than_a_sample_needs(service, tenant):
    now = current_time()
    old = span(start=now - 1800 * SECOND, attributes={"old": 1})
    spans = [old, *(span(start=now, attributes={"new": "a"}) for _ in range(5000))]
    service.feed([request({"web": spans})], tenant=tenant)

    names = service.get("/tempo/api/search/tags", tenant=tenant)["tagNames"]
    values_of_rare_attribute = service.get("/tempo/api/search/tag/old/values", tenant=tenant)["tagValues"]

    assert "new" in names
    assert "old" not in names
    assert values_of_rare_attribute == ["1"]


@pytest.mark.slow
def test_version_1_lists_values_of_names_without_scope(shop):
    assert shop.get("/tempo/api/search/tag/service.name/values", tenant="shop") == {"tagValues": ["web", "cart"]}
    assert shop.get("/tempo/api/search/tag/status/values", tenant="shop") == {"tagValues": ["unset", "ok", "error"]}


def test_rejects_a_tag_that_traceql_does_not_know(shop):
    response = shop.response("/tempo/api/v2/search/tag/service/values", tenant="shop")

    assert response.status_code == 400
    assert "'service' is not a name in TraceQL" in response.text
