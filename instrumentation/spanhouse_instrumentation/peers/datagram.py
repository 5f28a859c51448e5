"""Trace context in front of any message, such as a datagram, a frame or a websocket message."""

from __future__ import annotations

import time
from base64 import b64decode, b64encode
from dataclasses import replace
from typing import TypeVar, cast

from opentelemetry import baggage, trace
from opentelemetry.baggage.propagation import W3CBaggagePropagator
from opentelemetry.context import Context, create_key, get_value, set_value

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.peers.block import MAGIC, VERSION, Block, decode
from spanhouse_instrumentation.peers.hop import outgoing_hop, with_incoming_hop
from spanhouse_instrumentation.peers.metrics import ChannelMetrics
from spanhouse_instrumentation.peers.w3c import encode_baggage, parse_baggage, parse_tracestate

Message = TypeVar("Message", bound="bytes | str")

_MAGIC_TEXT = b64encode(MAGIC + bytes([VERSION])).decode()
_METRICS = create_key("spanhouse-channel-metrics")


class MessageContext(Context):
    """The trace context of a received message, with the message's size in bytes, which is not one of its values."""

    size = 0


def with_metrics(metrics: ChannelMetrics, context: Context) -> Context:
    """Return a trace context in which `wrap` counts the bytes of its results as sent."""
    return set_value(_METRICS, metrics, context)


def wrap(payload: Message, context: Context | None = None) -> Message:
    """Put trace context, by default the current one, in front of a message; `split` separates the two again.

    Without an active span, the message stays unchanged.
    """
    if isinstance(payload, str):
        prefix = b64encode(_encode_context(context, payload.startswith(_MAGIC_TEXT))).decode().rstrip("=")
        message: bytes | str = prefix + payload
    else:
        message = _encode_context(context, payload[:2] == MAGIC) + payload
    _count_sent_bytes(message, context)
    return cast("Message", message)


def split(data: Message) -> tuple[Context, Message]:
    """Separate a received message into its trace context and its original content.

    The context is empty if the message has none. It is under the control of the sender: a span that starts in it
    becomes a child of the sender's span.
    """
    values, length = _decode_context(data)
    context = MessageContext(values)
    context.size = _size(data)
    return context, cast("Message", data[length:]) if length else data


@suppress_errors(default=None)
def _count_sent_bytes(message: bytes | str, context: Context | None) -> None:
    if isinstance(metrics := get_value(_METRICS, context), ChannelMetrics):
        metrics.count_sent_bytes(_size(message))


@suppress_errors(default=0)
def _size(data: bytes | str) -> int:
    return len(data.encode(errors="replace") if isinstance(data, str) and not data.isascii() else data)


@suppress_errors(default=b"")
def _encode_context(context: Context | None, is_ambiguous: bool) -> bytes:
    span = trace.get_current_span(context).get_span_context()
    if not span.is_valid:
        # A message that itself begins like an encoded trace context needs an empty one in front of it.
        return Block().encode() if is_ambiguous else b""
    return Block(
        trace_id=span.trace_id,
        span_id=span.span_id,
        flags=span.trace_flags & 0xFF,
        hop=replace(outgoing_hop(context), sent_ns=time.time_ns()),
        tracestate=span.trace_state.to_header(),
        baggage=encode_baggage(baggage.get_all(context)),
    ).encode()


@suppress_errors(default=(Context(), 0))
def _decode_context(data: bytes | str) -> tuple[Context, int]:
    """Return the trace context in front of a message, and its encoded length in bytes or characters."""
    if isinstance(data, str):
        return _decode_text(data)
    result = decode(data)
    return (_create_context(result[0]), result[1]) if result else (Context(), 0)


def _decode_text(text: str) -> tuple[Context, int]:
    if not text.startswith(_MAGIC_TEXT):
        return Context(), 0
    try:
        length = int.from_bytes(b64decode(text[:8], validate=True)[3:5], "big")
        characters = (length * 4 + 2) // 3
        result = decode(b64decode(text[:characters] + "=" * (-characters % 4), validate=True))
    except ValueError:
        return Context(), 0
    return (_create_context(result[0]), characters) if result else (Context(), 0)


def _create_context(block: Block) -> Context:
    context = Context()
    if not block.trace_id:
        return context
    span = trace.SpanContext(
        block.trace_id,
        block.span_id,
        is_remote=True,
        trace_flags=trace.TraceFlags(block.flags),
        trace_state=trace.TraceState(parse_tracestate(block.tracestate)),
    )
    context = trace.set_span_in_context(trace.NonRecordingSpan(span), context)
    if members := parse_baggage(block.baggage):
        context = W3CBaggagePropagator().extract({"baggage": members}, context)
    return with_incoming_hop(block.hop, context)
