"""Conditions apply to the values inside lists and maps."""

from __future__ import annotations

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue, KeyValueList

from tests.query.service import fresh_tenant
from tests.support.spans import any_value, request, span


def nested(value):
    """Return a Python value as OTLP's AnyValue."""
    if isinstance(value, list):
        return AnyValue(array_value=ArrayValue(values=[nested(item) for item in value]))
    if isinstance(value, dict):
        pairs = [KeyValue(key=key, value=nested(item)) for key, item in value.items()]
        return AnyValue(kvlist_value=KeyValueList(values=pairs))
    return AnyValue(bytes_value=value) if isinstance(value, bytes) else any_value(value)


# The attribute `v` of each span, by the span's name.
VALUES = {
    "one": ["tea"],
    "several": ["tea", "milk\nand sugar", "x" * 300, "y" * 20_000],
    "numbers": [3, -70_000, 2.5],
    "flags": [True],
    "map": {"tea": "green", "sizes": [1, 2], "": {"deep": ["oolong"]}},
    "empty": [],
    "bytes": b"tea",
    "plain": "tea",
    "long": [*range(99), "last of a hundred"],
}


@pytest.fixture(scope="module")
def tenant(service):
    """Store a span for each of VALUES, and one without the attribute."""
    tenant = fresh_tenant()
    spans = [span(name) for name in [*VALUES, "without"]]
    for one in spans[:-1]:
        one.attributes.add(key="v", value=nested(VALUES[one.name]))
    service.feed([request({"cafe": spans})], tenant=tenant)
    return tenant


def search(service, tenant, q):
    answer = service.get("/api/v1/traces", {"q": q}, tenant=tenant)
    return sorted(trace["root_operation"] for trace in answer["traces"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "names"),
    [
        ('v = "tea"', "one several plain"),
        ('v = "green"', "map"),
        ('v = "oolong"', "map"),
        ('v = "milk\\nand sugar"', "several"),
        (f'v = "{"x" * 300}"', "several"),
        ('v =~ "^y+$"', "several"),
        ('v = "dGVh"', "bytes"),
        ('v = "deep"', ""),
        ('v != "tea"', "numbers flags map empty bytes long"),
        ('not v = "tea"', "numbers flags map empty bytes long without"),
        ('v in ("green", "tea")', "one several map plain"),
        ("v = 3", "numbers long"),
        ('v = "3"', "numbers long"),
        ("v in (2.5, true)", "numbers flags"),
        ("v < -69999", "numbers"),
        ("v = true", "flags"),
        ("v != true", "one several numbers map empty bytes plain long"),
        ('v =~ "^mil"', "several"),
        ('v =~ "^last"', "long"),
        ('v !~ "^[a-z]"', "numbers empty"),
        ('v >= "w"', "several"),
        ("v exists", "one several numbers flags map empty bytes plain long"),
    ],
)
def test_one_value_of_a_list_or_map_satisfies_the_condition(service, tenant, condition, names):
    assert search(service, tenant, condition) == sorted(names.split())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("query", "names"),
    [
        ('{ span.v = "tea" }', "one several plain"),
        ('{ span.v != "tea" }', "numbers flags map empty bytes long"),
        ('{ span.v =~ "te." }', "one several plain"),
        ("{ .v > 98 }", ""),
        ("{ .v > 97 }", "long"),
    ],
)
def test_traceql_applies_to_values_inside_lists(service, tenant, query, names):
    answer = service.get("/tempo/api/search", {"q": query}, tenant=tenant)
    assert sorted(trace["rootTraceName"] for trace in answer["traces"]) == sorted(names.split())


@pytest.mark.slow
def test_all_values_of_a_long_list_or_map_are_checked(service):
    tenant = fresh_tenant()
    values = {
        "list": [*range(400), "last"],
        "map": {**{f"key {number}": number for number in range(200)}, "end": "last"},
        "lines": ["line\n" * 20_000, "last"],
    }
    spans = [span(name) for name in values]
    for one in spans:
        one.attributes.add(key="v", value=nested(values[one.name]))
    service.feed([request({"cafe": spans})], tenant=tenant)

    assert search(service, tenant, 'v =~ "^last"') == ["lines", "list", "map"]
    assert search(service, tenant, 'v !~ "^last"') == []
    assert search(service, tenant, "v = 399") == ["list"]
    assert search(service, tenant, "v > 198") == ["list", "map"]


@pytest.mark.slow
def test_plain_number_is_found_in_lists(service, tenant):
    for text, names in {"97": ["long"], "2.5": ["numbers"], '"-70000"': ["numbers"], "097": [], "99": []}.items():
        assert search(service, tenant, text) == names, text


@pytest.mark.slow
def test_jaeger_finds_tags_in_lists(service, tenant):
    answer = service.get("/api/traces", {"service": "cafe", "tag": "v:green"}, tenant=tenant)
    assert [span["operationName"] for trace in answer["data"] for span in trace["spans"]] == ["map"]


@pytest.mark.slow
def test_completion_offers_values_inside_lists_and_maps(service, tenant):
    answer = service.get("/api/v1/attributes/v/values", {"prefix": "t"}, tenant=tenant)
    assert [(one["value"], one["literal"], one["seen"]) for one in answer["values"]] == [
        ("tea", '"tea"', 3),
        ("true", "true", 1),
    ]
    assert search(service, tenant, "v = true") == ["flags"]


def test_lists_and_maps_are_groups_of_latencies(service, tenant):
    series = service.get("/api/v1/latency", {"group_by": "v", "spans": "all"}, tenant=tenant)["series"]
    shown = {one["group"]["v"] for one in series}
    assert {"tea", "[3,-70000,2.5]", '{"tea":"green","sizes":[1,2],"":{"deep":["oolong"]}}', "[]"} <= shown


def test_comparison_of_selected_spans_shows_lists(service, tenant):
    answer = service.get("/api/v1/select/compare", {"q": 'operation = "numbers"'}, tenant=tenant)
    assert ("v", "[3,-70000,2.5]", 1) in [
        (one["attribute"], one["value"], one["selected"]) for one in answer["attributes"]
    ]
