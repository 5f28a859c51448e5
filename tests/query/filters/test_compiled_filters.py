"""Filters find the same spans in the engine as the evaluation of their syntax trees in Python."""

from __future__ import annotations

import json
import secrets

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status
from spanhouse_query.filters import parse
from spanhouse_query.filters.literals import KINDS, STATUSES

from tests.query.filters.evaluator import SpanRecord, satisfies
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import SERVER, key_values, request, span

pytestmark = pytest.mark.slow

keys = st.sampled_from(["http.route", "n", "size-1", "é \"'\\", "a'b"])
texts = st.sampled_from(
    ["", "a", "A", "/items/{id}", "5", "500", "5.0", "1e3", "nan", "x y", "a'b\\c\n\t\"", "é😀", "%s {q0:String}"]
)
numbers = st.sampled_from([0, 5, 500, -1, 1000, 2**53, 2**53 + 1, -(2**63)]) | st.sampled_from([0.5, 5.0, 1e21, -0.0])
attributes = st.dictionaries(keys, texts | numbers | st.booleans(), max_size=4)
names = st.sampled_from(["web", "cart", "it's", "a\\b"])


@st.composite
def sent_spans(draw):
    """Generate a service, attributes of its resource, and a span."""
    one = span(
        draw(names),
        kind=draw(st.sampled_from(Span.SpanKind.values())),
        start=NOW,
        duration=draw(st.sampled_from([0, 999_999, 1_000_000, 250_000_000, 10**10])),
        attributes=draw(attributes),
    )
    one.status.CopyFrom(Status(code=draw(st.sampled_from(Status.StatusCode.values()))))
    return draw(names), draw(attributes), one


ordering = st.sampled_from(["=", "!=", "<", "<=", ">", ">="])
equality = st.sampled_from(["=", "!="])
matching = st.sampled_from(["=~", "!~"])
patterns = st.sampled_from(["", "a", "^a$", "[0-9]+", "items/.id", "(?i)A", "\\\\", "é.", "it.s|w"]).map(json.dumps)
literals = texts.map(json.dumps) | numbers.map(str)
attribute_names = st.one_of(
    st.sampled_from(["http.route", "n", "size-1"]),
    st.builds(lambda scope, key: f"{scope}.{json.dumps(key)}", st.sampled_from(["span", "resource"]), keys),
)
text_fields = st.sampled_from(["service", "operation"])


def lists(values):
    return st.lists(values, min_size=1, max_size=3).map(", ".join)


conditions = st.one_of(
    st.builds("{} {} {}".format, attribute_names, ordering, literals),
    st.builds("{} {} {}".format, attribute_names, equality, st.sampled_from(["true", "false"])),
    st.builds("{} {} {}".format, attribute_names, matching, patterns),
    st.builds("{} in ({})".format, attribute_names, lists(literals | st.just("true"))),
    st.builds("{} exists".format, attribute_names),
    st.builds("{} {} {}".format, text_fields, equality, names.map(json.dumps)),
    st.builds("{} {} {}".format, text_fields, matching, patterns),
    st.builds("service in ({})".format, lists(names.map(json.dumps))),
    st.builds("kind {} {}".format, equality, st.sampled_from(KINDS)),
    st.builds("status in ({})".format, lists(st.sampled_from(STATUSES))),
    st.builds("duration {} {}".format, ordering, st.sampled_from(["0s", "1ms", "250ms", "1.5s"])),
)
filters = st.recursive(
    conditions,
    lambda inner: (
        st.builds("({} and {})".format, inner, inner)
        | st.builds("{} or {}".format, inner, inner)
        | st.builds("not ({})".format, inner)
    ),
    max_leaves=4,
)


@settings(max_examples=examples(40), suppress_health_check=[HealthCheck.too_slow])
@given(batch=st.lists(sent_spans(), min_size=1, max_size=6), queries=st.lists(filters, min_size=1, max_size=4))
def test_finds_the_spans_that_satisfy_the_syntax_tree(service, batch, queries):
    tenant = fresh_tenant()
    requests = [request({name: [one]}) for name, _, one in batch]
    for message, (_, resource, _) in zip(requests, batch, strict=True):
        message.resource_spans[0].resource.attributes.extend(key_values(resource))
    service.feed(requests, tenant=tenant)

    for q in queries:
        node = parse(q)
        expected = {
            one.trace_id.hex() for name, resource, one in batch if satisfies(SpanRecord.of(name, one, resource), node)
        }
        answer = service.get("/api/v1/traces", {"from": NOW - 10**9, "q": q, "limit": 100}, tenant=tenant)
        assert {trace["trace_id"] for trace in answer["traces"]} == expected, q
        assert answer["total"] == len(expected)


@pytest.fixture
def find(service, tenant):
    """Search the test's tenant, and return the root operations of the traces."""

    def search(q):
        answer = service.get("/api/v1/traces", {"from": NOW - 10**9, "q": q}, tenant=tenant)
        return {trace["root_operation"] for trace in answer["traces"]}

    return search


def test_finds_traces_by_id(service, tenant, find):
    spans = [span(name, start=NOW) for name in "abc"]
    service.feed([request({"web": spans})], tenant=tenant)
    a, b, _ = (json.dumps(one.trace_id.hex()) for one in spans)

    assert find(f"trace_id = {a}") == {"a"}
    assert find(f"trace_id in ({a}, {b})") == {"a", "b"}
    assert find(f"trace_id != {a}") == {"b", "c"}


def test_one_span_has_to_satisfy_all_conditions(service, tenant, find):
    parent = span("a", start=NOW, attributes={"x": 1})
    child = span("b", start=NOW, parent=parent, attributes={"y": 2})
    service.feed([request({"web": [parent, child]})], tenant=tenant)

    assert find("x = 1") == find("y = 2") == find('x = 1 and operation = "a"') == {"a"}
    assert find("x = 1 and y = 2") == set()


def test_root_is_a_kind_of_spans_without_a_parent(service, tenant, find):
    job = span("job", start=NOW)
    page = span("page", kind=SERVER, start=NOW)
    cart = span("cart", kind=SERVER, parent=secrets.token_bytes(8), start=NOW)
    step = span("step", parent=secrets.token_bytes(8), start=NOW)
    service.feed([request({"web": [job, page, cart, step]})], tenant=tenant)

    assert find("kind = root") == find('kind in ("root")') == {"job", "page"}
    assert find("kind != root") == {"cart", "step"}
    assert find("kind in (server, root)") == {"job", "page", "cart"}
    assert find("kind = root and kind = server") == {"page"}


def test_bare_name_is_the_resource_attribute_only_if_the_span_has_none(service, tenant, find):
    message = request({"web": [span("own", start=NOW, attributes={"zone": "span", "x": 1}), span("other", start=NOW)]})
    message.resource_spans[0].resource.attributes.extend(key_values({"zone": "resource"}))
    service.feed([message], tenant=tenant)

    assert find('zone = "span"') == find('zone != "resource"') == find('span."zone" exists') == {"own"}
    assert find('zone = "resource"') == find('zone in ("resource", "x")') == {"other"}
    assert find('resource."zone" = "resource"') == find("zone exists") == {"own", "other"}
    assert find("x = 1") == {"own"}
