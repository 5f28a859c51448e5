"""Conditions on traces find the same traces as an evaluation in Python."""

from __future__ import annotations

import json
import secrets
from itertools import pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from spanhouse_query.filters import FilterError, parse_traces
from spanhouse_query.filters.compile import StoredAttributes, compile_filter

from tests.query.filters.evaluator import COMPARISONS, SpanRecord
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import request, span

RANGE = {"from": NOW - 10**9, "to": NOW + 10**9}

# Conditions are pairs: their text, and a function that says whether a trace satisfies them.
SPANSETS = {
    "{}": lambda one: True,
    "{status = error}": lambda one: one.fields["status"] == "error",
    **{f'{{service = "{name}"}}': lambda one, name=name: one.fields["service"] == name for name in "abc"},
}
RELATIVES = {">": "parent", ">>": "ancestor", "<": "child", "<<": "descendant", "~": "sibling"}


def relate(left, sign, right):
    """Return the spans on the right that have, or with ! do not have, the relation to one on the left."""

    def spans(trace):
        lefts, relative = left[1](trace), RELATIVES[sign.lstrip("!")]
        is_absent = sign.startswith("!")
        return [one for one in right[1](trace) if any(other in lefts for other in one.relatives(relative)) != is_absent]

    return f"({left[0]} {sign} {right[0]})", spans


def spanset(text):
    return text, lambda trace: [one for one in trace if SPANSETS[text](one)]


spansets = st.recursive(
    st.sampled_from(list(SPANSETS)).map(spanset),
    lambda inner: st.builds(
        relate, inner, st.sampled_from([f"{no}{sign}" for no in ("", "!") for sign in RELATIVES]), inner
    ),
    max_leaves=3,
)


def count_condition(name, sign, number):
    counts = {
        "spans": len,
        "errors": lambda trace: sum(one.fields["status"] == "error" for one in trace),
        "services": lambda trace: len({one.fields["service"] for one in trace}),
    }
    return f"trace.{name} {sign} {number}", lambda trace: COMPARISONS[sign](counts[name](trace), number)


def services_condition(word, names):
    def is_satisfied(trace):
        services = {one.fields["service"] for one in trace}
        return services >= set(names) if word == "has" else services <= set(names)

    return f"trace.services {word} ({', '.join(map(json.dumps, names))})", is_satisfied


conditions = st.recursive(
    spansets.map(lambda one: (one[0], lambda trace: bool(one[1](trace))))
    | st.builds(
        count_condition,
        st.sampled_from(["spans", "errors", "services"]),
        st.sampled_from(["=", ">", "<="]),
        st.integers(0, 4),
    )
    | st.builds(
        services_condition, st.sampled_from(["has", "in"]), st.lists(st.sampled_from("abc"), min_size=1, max_size=3)
    ),
    lambda inner: (
        st.builds(lambda a, b: (f"({a[0]} and {b[0]})", lambda trace: a[1](trace) and b[1](trace)), inner, inner)
        | st.builds(lambda a, b: (f"({a[0]} or {b[0]})", lambda trace: a[1](trace) or b[1](trace)), inner, inner)
        | inner.map(lambda a: (f"not {a[0]}", lambda trace: not a[1](trace)))
    ),
    max_leaves=3,
)


@st.composite
def traces(draw):
    """Generate the spans of a trace, each with its service."""
    trace_id = secrets.token_bytes(16)
    trace = []
    for number in range(draw(st.integers(1, 6))):
        parent = draw(st.sampled_from([b"", *(one for _, one in trace)]))
        child = span(trace_id=trace_id, parent=parent, start=NOW + number, error=draw(st.booleans()))
        trace.append((draw(st.sampled_from("abc")), child))
    return trace


@pytest.mark.slow
@settings(max_examples=examples(24))
@given(batch=st.lists(traces(), min_size=1, max_size=5), queries=st.lists(conditions, min_size=3, max_size=3))
def test_finds_the_traces_that_satisfy_the_condition(service, batch, queries):
    tenant = fresh_tenant()
    service.feed([request({name: [one]}) for trace in batch for name, one in trace], tenant=tenant)
    records = []
    for trace in batch:
        members = []
        members += [SpanRecord.of(name, one, trace=members) for name, one in trace]
        records.append(members)

    for text, is_satisfied in queries:
        expected = {trace[0].fields["trace_id"] for trace in records if is_satisfied(trace)}
        answer = service.get("/api/v1/traces", {**RANGE, "q": text}, tenant=tenant)
        assert {trace["trace_id"] for trace in answer["traces"]} == expected, text


@pytest.mark.slow
@pytest.mark.parametrize("query", ['not trace.services has ("cart")', 'trace.services in ("web")', "{} !> {}"])
def test_subquery_without_rows_does_not_hide_traces(service, tenant, query):
    """ClickHouse caches the granules in which a condition selected no row."""
    service.feed([request({"web": [span(start=NOW)]})], tenant=tenant)

    totals = [service.get("/api/v1/traces", {**RANGE, "q": q}, tenant=tenant)["total"] for q in ("{}", query, query)]

    assert totals == [1, 1, 1]


@pytest.mark.slow
def test_spans_that_are_their_own_ancestors_take_no_longer(service, tenant):
    ids = {name: bytes([number]) * 8 for number, name in enumerate("abcde", 1)}
    trace_id = secrets.token_bytes(16)
    spans = [
        span(name, trace_id=trace_id, span_id=ids[name], parent=ids[parent], start=NOW)
        for name, parent in ("aa", "bd", "cb", "dc", "ed")
    ]
    service.feed([request({"web": spans})], tenant=tenant)

    def search(q):
        answer = service.get("/api/v1/traces", {**RANGE, "q": q}, tenant=tenant)
        return answer["total"], answer["meta"]["rows_read"]

    total, rows_of_trace = search("{}")
    circle, below, above = [
        search(f'{{operation = "{left}"}} >> {{operation = "{right}"}}') for left, right in ("aa", "ce", "ec")
    ]
    assert [total, circle[0], below[0], above[0]] == [1, 1, 1, 0]
    assert max(circle[1], below[1], above[1]) < 30 * rows_of_trace


@pytest.mark.parametrize("sign", [">", ">>", "<", "<<", "~", "!>>"])
def test_length_of_the_statement_is_linear_in_the_number_of_relations(sign):
    nodes = [parse_traces(sign.join(["{}"] * spans)) for spans in range(3, 9)]
    lengths = [len(compile_filter(node, StoredAttributes()).sql) for node in nodes]

    growths = [longer - shorter for shorter, longer in pairwise(lengths)]
    assert max(growths) - min(growths) <= len("(SELECT * FROM view)")


@pytest.mark.parametrize(
    ("text", "position", "expected"),
    [
        ('{service = "a"', 14, "'}'"),
        ("trace.duration > 5", 17, "a duration such as 250ms"),
        ("trace.spans > 1.5", 14, "a whole number"),
        ("trace.spans > 9900719925474099300", 14, "a whole number"),
        ("{} foo", 3, "a relation such as >>"),
        ("{} and status = error", 7, "a span filter in braces"),
        ('trace.services has "a"', 19, "'('"),
        (">>".join(["{}"] * 10), 34, "at most 8 relations"),
    ],
)
def test_error_names_position_and_expected_tokens(text, position, expected):
    with pytest.raises(FilterError) as error:
        parse_traces(text)

    assert error.value.position == position
    assert expected in str(error.value)


def test_counts_are_exact_beyond_53_bits():
    condition = compile_filter(parse_traces("trace.spans > 9007199254740993"), StoredAttributes())

    assert condition.parameters == {"q0": 9007199254740993}
    assert "{q0:Int64}" in condition.sql
