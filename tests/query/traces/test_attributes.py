from __future__ import annotations

import pytest

from tests.support.clock import current_time
from tests.support.spans import key_values, request, span

pytestmark = pytest.mark.slow


@pytest.fixture
def old_tenant(service, tenant):
    """Feed spans that are half an hour old."""
    start = current_time() - 1800 * 10**9
    spans = [span(start=start, attributes={"http.route": f"/{number % 2}", "n": number}) for number in range(6)]
    batch = request(
        {"web": [*spans, span(start=start, attributes={"http.method": "GET"})], "cart": [span(start=start)]}
    )
    batch.resource_spans[0].resource.attributes.extend(key_values({"host.name": "a"}))
    service.feed([batch], tenant=tenant)
    return tenant


def test_attributes_are_sorted_by_frequency(service, old_tenant):
    result = service.get("/api/v1/attributes", {"prefix": "h"}, tenant=old_tenant)
    assert [(item["name"], item["scope"], item["seen"], item["values"]) for item in result["attributes"]] == [
        ("http.route", "span", 6, 2),
        ("http.method", "span", 1, 1),
        ("host.name", "resource", 1, 1),
    ]
    assert result["looked_at"] == 8
    assert service.get("/api/v1/attributes", {"service": "cart"}, tenant=old_tenant)["looked_at"] == 1


def test_sample_is_extended_until_it_is_large_enough(service, old_tenant):
    recent = [span(attributes={"new": number}) for number in range(4999)]
    service.feed([request({"web": recent})], tenant=old_tenant)
    few = service.get("/api/v1/attributes", tenant=old_tenant)
    service.feed([request({"web": [span()]})], tenant=old_tenant)
    enough = service.get("/api/v1/attributes", tenant=old_tenant)

    assert [response["looked_at"] for response in (few, enough)] == [5007, 5000]
    assert [item["name"] for item in enough["attributes"] if item["scope"] == "span"] == ["new"]


def test_sample_size_counts_spans_not_resources(service, tenant):
    start = current_time() - 1800 * 10**9
    batch = request({f"web{number}": [span(start=start, attributes={"a": 1})] for number in range(5000)})
    service.feed([batch], tenant=tenant)

    result = service.get("/api/v1/attributes", tenant=tenant)

    assert (result["looked_at"], [item["name"] for item in result["attributes"]]) == (5000, ["a", "service.name"])


def test_resource_counts_once(service, tenant):
    for _ in range(3):
        service.feed([request({"web": [span()]})], tenant=tenant)

    (attribute,) = service.get("/api/v1/attributes", tenant=tenant)["attributes"]

    assert (attribute["name"], attribute["seen"]) == ("service.name", 1)


def test_values_beyond_limit_are_counted(service, old_tenant):
    result = service.get("/api/v1/attributes/n/values", {"limit": 2}, tenant=old_tenant)
    assert (result["values"], result["total"], result["looked_at"], result["meta"]["truncated"]) == (
        [{"value": text, "type": "number", "literal": text, "seen": 1} for text in ("0", "1")],
        6,
        6,
        True,
    )


@pytest.mark.parametrize(
    ("key", "values"), [("http.route", ["/0", "/1"]), ("resource.host.name", ["a"]), ("service", ["web", "cart"])]
)
def test_fields_and_attributes_have_values(service, old_tenant, key, values):
    result = service.get(f"/api/v1/attributes/{key}/values", tenant=old_tenant)
    assert [item["value"] for item in result["values"]] == values


@pytest.mark.parametrize(
    ("key", "value", "value_type"),
    [
        ("a", 'say "no"\n', "string"),
        ("a", "17", "string"),
        ("a", 17, "number"),
        ("a", -1.5e-30, "number"),
        ("a", float("inf"), "string"),
        ("a", True, "boolean"),
        ("duration", None, "duration"),
        ("kind", None, "word"),
        ("status", None, "word"),
        ("trace_id", None, "string"),
    ],
)
def test_literal_is_valid_in_a_filter(service, tenant, key, value, value_type):
    service.feed([request({"web": [span(attributes={"a": value} if value is not None else {})]})], tenant=tenant)
    (suggestion,) = service.get(f"/api/v1/attributes/{key}/values", tenant=tenant)["values"]
    matching = service.get("/api/v1/traces", {"q": f"{key} = {suggestion['literal']}"}, tenant=tenant)
    assert (suggestion["type"], matching["total"]) == (value_type, 1)


def test_truncated_value_has_no_literal(service, tenant):
    service.feed([request({"web": [span(attributes={"a": "ü" * length}) for length in (256, 257)]})], tenant=tenant)
    complete = {"value": "ü" * 256, "type": "string", "literal": f'"{"ü" * 256}"', "seen": 1}
    assert service.get("/api/v1/attributes/a/values", {"prefix": "ü" * 257}, tenant=tenant)["values"] == [
        {**complete, "literal": None}
    ]
    service.feed([request({"cart": [span(attributes={"a": "ü" * 256})]})], tenant=tenant)
    assert service.get("/api/v1/attributes/a/values", {"service": "cart"}, tenant=tenant)["values"] == [complete]


def test_invalid_name_is_rejected(service):
    response = service.response("/api/v1/attributes/a%20b/values")
    assert (response.status_code, response.json()["parameter"]) == (400, "key")
