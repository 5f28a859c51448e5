"""Spans for the messages that peers send to one another, receive and forward."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Literal, ParamSpec, TypeAlias, TypeVar

from opentelemetry import trace
from opentelemetry.context import Context, attach, create_key, detach, get_value, set_value
from opentelemetry.metrics import MeterProvider
from opentelemetry.trace import INVALID_SPAN, Link, NonRecordingSpan, Span, SpanKind, TracerProvider

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.peers.clock import elapsed_ns
from spanhouse_instrumentation.peers.datagram import MessageContext, with_metrics
from spanhouse_instrumentation.peers.handler import wrap_handler
from spanhouse_instrumentation.peers.hop import UNKNOWN_HOP, Hop, incoming_hop, with_incoming_hop, with_outgoing_hop
from spanhouse_instrumentation.peers.metrics import ChannelMetrics
from spanhouse_instrumentation.peers.recent_messages import Message, RecentMessages
from spanhouse_instrumentation.settings import Settings

Trust: TypeAlias = Literal["trust", "link", "ignore"]
P = ParamSpec("P")
T = TypeVar("T")

_ARRIVAL = create_key("spanhouse-arrival")
_NO_SPAN: tuple[Span, Context] = (INVALID_SPAN, Context())


@dataclass(frozen=True, slots=True)
class Arrival:
    """A message that this peer has received.

    hop: the message's way from the previous peer. duplicate: whether this peer received the message before; `span`
    is then the span of the first arrival.
    """

    span: Span = INVALID_SPAN
    hop: Hop = UNKNOWN_HOP
    duplicate: bool = False


class Channel:
    """One peer's access to one kind of messages, such as the gossip of a peer-to-peer network.

    name: part of span names, so it should have few distinct values. trust: how to use the trace context of
    received messages; `trust` makes the sender's span the parent, `link` starts a new trace with a link to it, and
    `ignore` does neither. The default is the option `peer_trust`. peer: name of this peer in messages. remembered:
    minimum number of messages for which duplicates are recognized.
    """

    def __init__(
        self,
        name: str,
        *,
        trust: Trust | None = None,
        peer: str = "",
        remembered: int = 4096,
        tracer_provider: TracerProvider | None = None,
        meter_provider: MeterProvider | None = None,
    ) -> None:
        self._name = name
        self._trust = trust or Settings.read(os.environ).peer_trust
        self._peer = peer
        self._recent_messages = RecentMessages(remembered)
        self._tracer = trace.get_tracer("spanhouse.peers", tracer_provider=tracer_provider)
        self._metrics = ChannelMetrics(name, meter_provider, peer=peer)

    @contextmanager
    def sent(self, message_id: str = "", *, to: str = "") -> Iterator[Span]:
        """Create a span for sending a new message; add the trace context to the message within this `with` block.

        message_id: identifies the message on all peers; random by default. to: name of a single recipient, which makes
        the recipient appear on the service map even if it sends no spans.
        """
        span, context = self._start_send(message_id, to)
        with _activate(span, context):
            yield span

    @contextmanager
    def received(self, context: Context, *, trust: Trust | None = None, clock_offset: int = 0) -> Iterator[Arrival]:
        """Create a span for a received message; handle the message within this `with` block.

        context: trace context of the message, from `split`, `extract` or `read_frame`. trust: overrides the channel's
        value for a known peer. clock_offset: nanoseconds by which the sender's clock is ahead. A duplicate message
        gets no span of its own.
        """
        arrival, message, inner_context = self._start_receive(context, trust or self._trust, clock_offset)
        with _activate(arrival.span, inner_context):
            try:
                yield arrival
            finally:
                if message.duplicates and arrival.span.is_recording():
                    arrival.span.set_attribute("spanhouse.hop.duplicates", message.duplicates)

    @contextmanager
    def forwarded(self, *, to: str = "") -> Iterator[Span]:
        """Create a span for forwarding a received message; send the message within this `with` block.

        Call this within the `received` block of the message, whose id stays the same. to: name of a single recipient,
        as for `sent`.
        """
        span, context = self._start_forward(to)
        with _activate(span, context):
            yield span

    @suppress_errors(default=None)
    def delivered(self) -> None:
        """Mark this peer as the recipient of the message in the surrounding `received` block."""
        arrival = get_value(_ARRIVAL)
        if isinstance(arrival, Arrival) and not arrival.duplicate:
            arrival.span.set_attribute("spanhouse.hop.type", "delivered")
            arrival.span.set_attribute("spanhouse.route", f"{arrival.hop.origin or '?'} -> {self._peer or '?'}")
            delivery_ns = elapsed_ns(arrival.hop.first_sent_ns, time.time_ns())
            if delivery_ns is not None and delivery_ns >= 0:
                arrival.span.set_attribute("spanhouse.route.duration_ms", delivery_ns / 1e6)
            self._metrics.count("delivered", delivery_ns)

    def handler(self, function: Callable[P, T]) -> Callable[P, T]:
        """Decorate a function that handles messages, so that each call has a span for the received message.

        This also works for methods and coroutine functions. The function gets the message without the trace context in
        front of it. Messages that are mappings stay unchanged.
        """
        return wrap_handler(function, self.received)

    @suppress_errors(default=_NO_SPAN)
    def _start_send(self, message_id: str, to: str) -> tuple[Span, Context]:
        hop = self._next_hop(UNKNOWN_HOP, message_id)
        span = self._start_producer_span("send", "sent", hop, to)
        self._remember(hop, span)
        return span, with_metrics(self._metrics, with_outgoing_hop(hop))

    @suppress_errors(default=_NO_SPAN)
    def _start_forward(self, to: str) -> tuple[Span, Context]:
        previous_hop = incoming_hop()
        hop = self._next_hop(previous_hop, previous_hop.message_id)
        arrival = get_value(_ARRIVAL)
        if isinstance(arrival, Arrival) and arrival.duplicate:
            return arrival.span, with_metrics(self._metrics, with_outgoing_hop(hop))
        span = self._start_producer_span("forward", "forwarded", hop, to)
        if not previous_hop.message_id:
            self._remember(hop, span)
        return span, with_metrics(self._metrics, with_outgoing_hop(hop))

    def _next_hop(self, previous_hop: Hop, message_id: str) -> Hop:
        return Hop(
            number=min(previous_hop.number + 1, 255),
            message_id=message_id or os.urandom(8).hex(),
            peer=self._peer,
            first_sent_ns=previous_hop.first_sent_ns or time.time_ns(),
            first_peer=previous_hop.origin,
        )

    def _remember(self, hop: Hop, span: Span) -> None:
        """Store the id of a message that this peer sends, so that the message is a duplicate if it comes back."""
        self._recent_messages.add(hop.message_id)[0].span = span.get_span_context()

    def _start_producer_span(self, operation: str, hop_type: str, hop: Hop, to: str) -> Span:
        self._metrics.count(hop_type)
        attributes = self._attributes(operation, hop_type, hop) | {"messaging.operation.type": "send"}
        if to:
            attributes["peer.service"] = to
        return self._tracer.start_span(f"{operation} {self._name}", kind=SpanKind.PRODUCER, attributes=attributes)

    @suppress_errors(default=(Arrival(), Message(), Context()))
    def _start_receive(self, context: Context, trust: str, clock_offset: int) -> tuple[Arrival, Message, Context]:
        hop = UNKNOWN_HOP if trust == "ignore" else incoming_hop(context)
        if isinstance(context, MessageContext):
            self._metrics.count_received_bytes(context.size)
            if hop.peer:
                self._metrics.count_link_bytes(context.size, hop.peer)
        inner_context = with_incoming_hop(hop, context if trust == "trust" else Context())
        message, is_new = self._recent_messages.add(hop.message_id)
        if is_new:
            span = self._start_consumer_span(context, trust, hop, clock_offset)
            message.span = span.get_span_context()
        else:
            span = NonRecordingSpan(message.span)
            self._metrics.count("duplicate")
        arrival = Arrival(span, hop, not is_new)
        return arrival, message, set_value(_ARRIVAL, arrival, inner_context)

    def _start_consumer_span(self, context: Context, trust: str, hop: Hop, clock_offset: int) -> Span:
        attributes = self._attributes("process", "received", hop) | {"messaging.operation.type": "process"}
        if hop.peer:
            attributes["spanhouse.hop.from"] = hop.peer
        transit_ns = elapsed_ns(hop.sent_ns, time.time_ns() + clock_offset)
        if transit_ns is not None:
            attributes["spanhouse.hop.transit_ns"] = transit_ns
        self._metrics.count("received", transit_ns)
        sender = trace.get_current_span(context).get_span_context()
        return self._tracer.start_span(
            f"process {self._name}",
            context if trust == "trust" else Context(),
            SpanKind.CONSUMER,
            attributes,
            [Link(sender)] if trust == "link" and sender.is_valid else None,
        )

    def _attributes(self, operation: str, hop_type: str, hop: Hop) -> dict[str, str | int]:
        # Without messaging.destination.name, because the service map would show a queue between the peers.
        attributes: dict[str, str | int] = {
            "messaging.system": "peers",
            "messaging.operation.name": operation,
            "spanhouse.channel": self._name,
            "spanhouse.hop.type": hop_type,
            "spanhouse.hop.number": hop.number,
        }
        if hop.message_id:
            attributes["messaging.message.id"] = hop.message_id
        return attributes


@contextmanager
def _activate(span: Span, context: Context) -> Iterator[None]:
    """Make a span current during a `with` block, and then end the span; record an exception in it."""
    if span is INVALID_SPAN:
        yield
        return
    token = attach(context)
    try:
        with trace.use_span(span, end_on_exit=True):
            yield
    finally:
        detach(token)
