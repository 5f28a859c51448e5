import string

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry import baggage, trace
from opentelemetry.trace import NonRecordingSpan, SpanContext, TraceFlags
from spanhouse_instrumentation.startup.propagation import MultiFormatPropagator

TRACE, SPAN = 0x0AF7651916CD43DD8448EB211C80319C, 0xB7AD6B7169203331
IDS = f"{TRACE:032x}", f"{SPAN:016x}"
W3C = {"traceparent": f"00-{IDS[0]}-{IDS[1]}-01"}
HEADERS = st.sampled_from(
    ["traceparent", "tracestate", "baggage", "b3", "x-b3-traceid", "x-b3-spanid", "uber-trace-id"]
)
VALUES = st.text(string.hexdigits + "-:=,%;", max_size=60) | st.sampled_from([W3C["traceparent"], "-".join(IDS)])
propagator = MultiFormatPropagator()


def extract_span_context(headers, context=None):
    return trace.get_current_span(propagator.extract(headers, context)).get_span_context()


@pytest.mark.parametrize(
    "headers",
    [
        W3C,
        {"b3": f"{IDS[0]}-{IDS[1]}-1"},
        {"x-b3-traceid": IDS[0], "x-b3-spanid": IDS[1], "x-b3-sampled": "1"},
        {"uber-trace-id": f"{IDS[0]}:{IDS[1]}:0:3"},
        {**W3C, "b3": f"{'1' * 32}-{'2' * 16}-0", "uber-trace-id": f"{'3' * 32}:{'4' * 16}:0:0"},
        {"traceparent": "broken", "b3": f"{IDS[0]}-{IDS[1]}-1"},
    ],
    ids=["W3C", "B3", "B3 in several headers", "Jaeger", "W3C before the others", "B3 where W3C is broken"],
)
def test_all_formats_are_extracted(headers):
    span_context = extract_span_context(headers)

    assert (span_context.trace_id, span_context.span_id, span_context.trace_flags, span_context.is_remote) == (
        TRACE,
        SPAN,
        TraceFlags.SAMPLED,
        True,
    )


def test_only_w3c_headers_are_injected():
    span = NonRecordingSpan(SpanContext(TRACE, SPAN, is_remote=False, trace_flags=TraceFlags(TraceFlags.SAMPLED)))
    headers = {}

    propagator.inject(headers, baggage.set_baggage("tenant", "acme", trace.set_span_in_context(span)))

    assert headers == {**W3C, "baggage": "tenant=acme"}
    assert headers.keys() <= propagator.fields


def test_context_without_headers_is_unchanged():
    span = NonRecordingSpan(SpanContext(TRACE, SPAN, is_remote=False))

    assert extract_span_context({}, trace.set_span_in_context(span)).span_id == SPAN
    assert not extract_span_context({}).is_valid


@pytest.mark.slow
@given(st.dictionaries(HEADERS, VALUES))
def test_any_headers_give_valid_context_or_none(headers):
    span_context = extract_span_context(headers)

    assert span_context.is_valid or span_context == trace.INVALID_SPAN_CONTEXT


@pytest.mark.parametrize("name", ["traceparent", "b3", "baggage"])
@pytest.mark.parametrize("value", [7, b"\xff"])
def test_header_that_is_no_text_is_ignored(name, value):
    assert MultiFormatPropagator().extract({name: [value]}) == {}
