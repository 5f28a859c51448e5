import time
from dataclasses import replace

import pytest
from opentelemetry import baggage, trace
from opentelemetry.context import Context
from opentelemetry.trace import NonRecordingSpan, SpanContext, TraceFlags
from spanhouse_instrumentation.peers import Hop, extract, inject
from spanhouse_instrumentation.peers.hop import incoming_hop, with_outgoing_hop

SPAN = SpanContext(0xABC, 0xDEF, is_remote=False, trace_flags=TraceFlags(1))
ACTIVE = trace.set_span_in_context(NonRecordingSpan(SPAN), Context())
TRACEPARENT = f"00-{0xABC:032x}-{0xDEF:016x}-01"


def test_mapping_and_pairs_carry_same_context():
    mapping = {}
    pairs = []
    inject(mapping, ACTIVE)
    inject(pairs, ACTIVE)
    assert {"traceparent": TRACEPARENT} == mapping == dict(pairs)
    assert SPAN.span_id == trace.get_current_span(extract(pairs)).get_span_context().span_id


def test_inject_replaces_previous_context():
    mapping = {"Traceparent": "old", "Baggage": "old=1", "to": "all"}
    pairs = [("TraceParent", "old"), ("tracestate", "old=1"), ("to", "all")]
    inject(mapping, ACTIVE)
    inject(pairs, ACTIVE)
    assert mapping == {"to": "all", "traceparent": TRACEPARENT}
    assert pairs == [("to", "all"), ("traceparent", TRACEPARENT)]


def test_inject_without_span_changes_nothing():
    mapping = {"traceparent": "of somebody else"}
    inject(mapping, baggage.set_baggage("user", "x", Context()))
    assert mapping == {"traceparent": "of somebody else"}


def test_hop_is_carried():
    hop = Hop(number=2, message_id="m;=ü", peer="peer 7", first_sent_ns=17, first_peer="peer;0")
    carrier = {}
    before = time.time_ns()
    inject(carrier, with_outgoing_hop(hop, ACTIVE))
    extracted_hop = incoming_hop(extract(carrier))
    assert before <= extracted_hop.sent_ns <= time.time_ns()
    assert replace(extracted_hop, sent_ns=0) == hop


def test_invalid_baggage_is_ignored_silently(caplog):
    header = 'good=1, bad"key=2,no-value,=3,ü=4,wide = 5 ;p=1,' + ",".join(f"k{number}=" for number in range(100))
    members = baggage.get_all(extract({"traceparent": TRACEPARENT, "baggage": header, "tracestate": "BAD=1"}))
    assert list(members)[:3] == ["good", "wide", "k0"]
    assert (len(members), members["wide"]) == (64, "5")
    assert not caplog.records


@pytest.mark.parametrize("carrier", [None, 7, [1, "ab", ("traceparent",)], {1: 2, "traceparent": ["x"]}, "text"])
def test_invalid_carrier_has_no_context(carrier):
    assert dict(extract(carrier)) == {}


def test_long_ids_take_little_time():
    # Upstream's regular expression would take minutes.
    assert dict(extract({"traceparent": TRACEPARENT.replace("00-", "01-", 1) + "-" + " " * 200_000 + "\nx"})) == {}
