"""TraceQL selects the same spans in the engine as the evaluation of its syntax trees in Python."""

from __future__ import annotations

import secrets

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_query.filters.compile import StoredAttributes, compile_filter
from spanhouse_query.filters.literals import KINDS
from spanhouse_query.filters.traceql import parse
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE

from tests.query.filters.evaluator import SpanRecord, satisfies
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import MILLISECOND, key_values, request, span

ordering = st.sampled_from(["=", "!=", "<", "<=", ">", ">="])
equality = st.sampled_from(["=", "!="])
conditions = st.one_of(
    st.just("true"),
    st.builds("span.n {} {}".format, ordering, st.integers(-1, 3)),
    st.builds(".n {} {}".format, ordering, st.integers(-1, 3)),
    st.builds("resource.n {} {}".format, ordering, st.integers(0, 3)),
    st.builds("{}.n {} nil".format, st.sampled_from(["span", "resource", "event", ""]), equality),
    st.builds("event.n {} {}".format, ordering, st.integers(0, 2)),
    st.builds('event:name {} "{}"'.format, st.sampled_from(["=", "!=", "=~"]), st.sampled_from(["retry", "re.*", "e"])),
    st.builds('name {} "{}"'.format, st.sampled_from(["=", "!=", "=~", "!~"]), st.sampled_from(["a", "b", "a|b"])),
    st.builds("status {} {}".format, equality, st.sampled_from(["error", "unset"])),
    st.builds("kind = {}".format, st.sampled_from(KINDS)),
    st.builds("duration {} {}ms".format, ordering, st.integers(0, 3)),
    st.builds("traceDuration {} {}ms".format, ordering, st.integers(0, 5)),
    st.builds('rootName {} "{}"'.format, equality, st.sampled_from(["a", "b"])),
    st.builds("span:childCount {} {}".format, ordering, st.integers(0, 2)),
    st.sampled_from(["nestedSetParent < 0", "nestedSetParent >= 0"]),
    st.builds("span.n {} resource.n".format, ordering),
    st.builds("{} {} .n {} span.n".format, st.integers(0, 3), st.sampled_from(["+", "-", "*", "/"]), ordering),
    st.builds("duration {} span.n * 1ms".format, ordering),
    st.sampled_from(["name = kind", "name != status", "name < kind"]),
    st.builds("parent.{}n {} {}".format, st.sampled_from(["", "span.", "resource."]), ordering, st.integers(0, 3)),
    st.just("parent.n = nil"),
)
in_braces = st.recursive(
    conditions,
    lambda inner: (
        st.builds("({} {} {})".format, inner, st.sampled_from(["&&", "||"]), inner) | st.builds("!({})".format, inner)
    ),
    max_leaves=3,
)
relations = [f"{prefix}{sign}" for prefix in ("", "!", "&") for sign in (">", "<", ">>", "<<", "~")]
spansets = st.recursive(
    st.builds("{{ {} }}".format, in_braces) | st.just("{}"),
    lambda inner: st.builds("({} {} {})".format, inner, st.sampled_from(["&&", "||", *relations]), inner),
    max_leaves=3,
)
aggregates = st.builds(
    "{} {} {}".format,
    st.sampled_from(["count()", "max(span.n)", "sum(.n)", "min(resource.n)", "avg(span.n)"]),
    ordering,
    st.integers(0, 4),
)
stages = st.lists(
    aggregates | st.sampled_from(["by(name)", "by(span.n, status)", "by(.n)", "{ span.n > 0 }", "coalesce()"]),
    max_size=2,
)
# Most spans pass these, so that the later stages of a long pipeline still have some.
mild_stages = st.lists(
    st.sampled_from(["count() > 1", "count() < 4", "max(span.n) != 0", "sum(duration) > 0", "min(.n) < 3"])
    | st.sampled_from(["by(name)", "by(resource.n)", "coalesce()", "{ duration > 0 }", "{ span:childCount < 2 }"]),
    min_size=3,
    max_size=8,
)
queries = st.builds(lambda first, others: " | ".join([first, *others]), spansets, stages) | mild_stages.map(
    lambda others: " | ".join(["{}", *others])
)


@st.composite
def traces(draw):
    """Generate the spans of a trace, each with the attributes of its resource. Parents can be missing."""
    trace_id = secrets.token_bytes(16)
    numbers = st.dictionaries(st.just("n"), st.integers(0, 3))
    trace = []
    for number in range(draw(st.integers(1, 6))):
        one = span(
            draw(st.sampled_from(["a", "b"])),
            trace_id=trace_id,
            span_id=bytes([number + 1]) * 8,
            parent=draw(st.sampled_from([b"", b"\xff" * 8, *(one.span_id for _, one in trace)])),
            kind=draw(st.sampled_from(Span.SpanKind.values())),
            start=NOW + number,
            duration=draw(st.integers(0, 3)) * MILLISECOND,
            error=draw(st.booleans()),
            attributes=draw(numbers),
        )
        for name in draw(st.lists(st.sampled_from(["retry", "e"]), max_size=2)):
            one.events.append(Span.Event(time_unix_nano=NOW, name=name, attributes=key_values(draw(numbers))))
        trace.append((draw(numbers), one))
    return trace


@pytest.mark.slow
@settings(max_examples=examples(24), suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])
@given(batch=st.lists(traces(), min_size=1, max_size=4), texts=st.lists(queries, min_size=3, max_size=3))
def test_selects_the_spans_that_satisfy_the_syntax_tree(service, batch, texts):
    tenant = fresh_tenant()
    requests = [request({"web": [one]}) for trace in batch for _, one in trace]
    for message, (resource, _) in zip(requests, (item for trace in batch for item in trace), strict=True):
        message.resource_spans[0].resource.attributes.extend(key_values(resource))
    service.feed(requests, tenant=tenant)
    spans = [record for trace in batch for record in records(trace)]

    for text in texts:
        node = parse(text).spans
        expected = {(one.fields["trace_id"], one.fields["span_id"]) for one in spans if satisfies(one, node)}
        assert selected_spans(service, tenant, node) == expected, text


def selected_spans(service, tenant, node):
    condition = compile_filter(node, StoredAttributes({"n"}))
    answer = service.client.portal.call(
        service.store.queries.rows,
        "SELECT lower(hex(trace_id)) AS trace, lower(hex(span_id)) AS span "
        f"FROM all_spans WHERE {SPANS_IN_RANGE} AND {condition.sql}",
        {"tenant": tenant, "from": NOW - 10**9, "to": NOW + 10**9, **condition.parameters},
    )
    return {(row["trace"], row["span"]) for row in answer.rows}


def records(trace):
    spans = [one for _, one in trace]
    root = min(spans, key=lambda one: (bool(one.parent_span_id), one.start_time_unix_nano, one.span_id))
    start, end = min(one.start_time_unix_nano for one in spans), max(one.end_time_unix_nano for one in spans)
    members = []
    for resource, one in trace:
        record = SpanRecord.of("web", one, resource, members)
        record.fields.update(root_operation=root.name, trace_duration=end - start)
        members.append(record)
    return members
