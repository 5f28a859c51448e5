"""Pass 100,000 randomly mutated messages to each extractor, or as many as possible in half a minute."""

import gc
import random
import sys
import time

import pytest
from opentelemetry import propagate
from opentelemetry.baggage.propagation import W3CBaggagePropagator
from opentelemetry.context import Context
from opentelemetry.propagators.b3 import B3MultiFormat
from opentelemetry.propagators.composite import CompositePropagator
from opentelemetry.propagators.jaeger import JaegerPropagator
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.sampling import ALWAYS_OFF
from opentelemetry.trace import NonRecordingSpan, SpanContext, TraceFlags, TraceState, set_span_in_context
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
from spanhouse_instrumentation.peers import Channel, Hop, extract, inject, split, wrap
from spanhouse_instrumentation.peers.hop import with_outgoing_hop

from tests.support.effort import examples

MESSAGES, SECONDS = examples(100_000), 30
SPAN = SpanContext(0xABC, 0xDEF, False, TraceFlags(1), TraceState([("ot", "th:8"), ("b", "2")]))
CONTEXT = with_outgoing_hop(
    Hop(number=1, message_id="message", peer="peer", first_sent_ns=1),
    set_span_in_context(NonRecordingSpan(SPAN), Context()),
)


BYTES = wrap(b"hello", CONTEXT)
TEXT = wrap("hello", CONTEXT).encode()
FIELDS = {"baggage": ""}
inject(FIELDS, CONTEXT)
FIELDS |= {
    "baggage": "user=x;p=1, tier = gold",
    "b3": f"{0xABC:032x}-{0xDEF:016x}-1-{1:016x}",
    "uber-trace-id": f"{0xABC:x}:{0xDEF:x}:0:3",
    "uberctx-user": "x%20y",
}


def mutate(random_source, data):
    """Change, remove or duplicate bytes, or truncate the message."""
    result = bytearray(data)
    for _ in range(int(random_source.random() * 3) + 1):
        position = int(random_source.random() * (len(result) + 1))
        number = int(random_source.random() * 64)
        match number % 4:
            case 0:
                result[position : position + 1] = bytes([int(random_source.random() * 256)])
            case 1:
                del result[position : position + number // 8]
            case 2:
                result[position:position] = result[position : position + number]
            case _:
                del result[position + 4 * number :]
    return bytes(result)


def extract_from_bytes(random_source):
    return split(mutate(random_source, BYTES))[0]


def extract_from_text(random_source):
    return split(mutate(random_source, TEXT).decode(errors="replace"))[0]


def extract_from_fields(random_source):
    key = random_source.choice(list(FIELDS))
    return extract({**FIELDS, key: mutate(random_source, FIELDS[key].encode()).decode(errors="replace")})


@pytest.fixture(autouse=True)
def _all_formats():
    """Accept all formats, like a program that `spanhouse-run` has started."""
    previous = propagate.get_global_textmap()
    formats = [JaegerPropagator(), B3MultiFormat(), TraceContextTextMapPropagator(), W3CBaggagePropagator()]
    propagate.set_global_textmap(CompositePropagator(formats))
    yield
    propagate.set_global_textmap(previous)


@pytest.mark.slow
@pytest.mark.parametrize("receive", [extract_from_bytes, extract_from_text, extract_from_fields])
def test_mutated_messages_neither_raise_nor_log_nor_leak(receive, caplog):
    random_source = random.Random(6)
    channel = Channel("gossip", trust="trust", remembered=500, tracer_provider=TracerProvider(sampler=ALWAYS_OFF))
    context_count = message_count = 0
    gc.collect()
    blocks = sys.getallocatedblocks()
    end = time.monotonic() + SECONDS
    while message_count < MESSAGES and time.monotonic() < end:
        context = receive(random_source)
        message_count += 1
        context_count += bool(context)
        if message_count % 100 == 0:
            with channel.received(context), channel.forwarded():
                wrap(b"hello")
    gc.collect()
    assert sys.getallocatedblocks() - blocks < MESSAGES // 2
    assert message_count // 20 < context_count
    assert not caplog.records
