import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry import baggage, trace
from opentelemetry.context import Context, attach, detach
from opentelemetry.trace import NonRecordingSpan, SpanContext, TraceFlags, TraceState
from spanhouse_instrumentation.peers import split, wrap

SPAN = SpanContext(0xABC, 0xDEF, is_remote=False, trace_flags=TraceFlags(3), trace_state=TraceState([("ot", "th:8")]))
WITHOUT_CONTEXT = wrap(b"\xffS", Context())[:-2]


@pytest.fixture
def active_span():
    token = attach(trace.set_span_in_context(NonRecordingSpan(SPAN), baggage.set_baggage("user", "Zoë, 7", Context())))
    yield
    detach(token)


@pytest.mark.usefixtures("active_span")
@pytest.mark.parametrize("payload", [b"hello", "hello", b"", "", "grüße"], ids=repr)
def test_message_carries_span_flags_tracestate_and_baggage(payload):
    context, received_payload = split(wrap(payload))
    span = trace.get_current_span(context).get_span_context()
    assert payload == received_payload
    assert (SPAN.trace_id, SPAN.span_id, 3, True) == (span.trace_id, span.span_id, span.trace_flags, span.is_remote)
    assert dict(span.trace_state) == {"ot": "th:8"}
    assert dict(baggage.get_all(context)) == {"user": "Zoë, 7"}


@pytest.mark.parametrize("data", [b"", b"hello", "hello", b"\xffS", "/1MB is a path", "/1MBA" + "é" * 60], ids=repr)
def test_data_without_context_is_unchanged(data):
    context, received_payload = split(data)
    assert data is received_payload
    assert dict(context) == {}


def test_wrong_type_of_context_does_not_raise(monkeypatch):
    monkeypatch.setenv("SPANHOUSE_OTEL_CONTAIN", "1")
    assert wrap(b"ping", trace.INVALID_SPAN) == b"ping"


def test_wrap_without_span_changes_nothing():
    assert (wrap(b"hello", Context()), wrap("hello", Context())) == (b"hello", "hello")


@given(st.integers(0, 3), st.binary(max_size=8))
def test_payload_that_looks_wrapped_is_preserved(layers, suffix):
    payload = WITHOUT_CONTEXT * layers + suffix
    assert ({}, payload) == split(wrap(payload, Context()))


@pytest.mark.usefixtures("active_span")
def test_message_can_be_wrapped_twice():
    message = wrap("hello")
    _, inner_message = split(wrap(message))
    assert message == inner_message
    assert split(inner_message)[1] == "hello"
