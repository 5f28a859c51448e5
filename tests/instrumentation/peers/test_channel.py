import asyncio

import pytest
from opentelemetry import baggage, trace
from opentelemetry.context import Context, attach, detach
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.trace import SpanKind, StatusCode
from spanhouse_instrumentation.peers import Channel, inject, split, wrap

from tests.instrumentation.peers.recording import (
    Recording,
    attribute,
    count_messages,
    read_metrics,
    route,
    service_map_calls,
)


def create_channel(recording, service, trust="trust", **options):
    return Channel("gossip", trust=trust, peer=service, tracer_provider=recording.create_provider(service), **options)


def create_message(sender, message_id=""):
    with sender.sent(message_id):
        return wrap(b"hello")


def test_forwarded_message_has_one_trace_with_its_route():
    recording = Recording()
    first, second, third = (create_channel(recording, name) for name in ("first", "second", "third"))
    context, payload = split(create_message(first, "m"))
    with second.received(context), second.forwarded():
        forwarded_message = wrap(payload)
    with third.received(split(forwarded_message)[0]) as arrival:
        third.delivered()
    assert not arrival.duplicate
    assert (arrival.hop.number, arrival.hop.message_id, arrival.hop.peer) == (2, "m", "second")
    kinds = [(span.name, span.kind, attribute(span, "spanhouse.hop.type")) for span in recording.spans]
    assert kinds == [
        ("send gossip", SpanKind.PRODUCER, "sent"),
        ("forward gossip", SpanKind.PRODUCER, "forwarded"),
        ("process gossip", SpanKind.CONSUMER, "received"),
        ("process gossip", SpanKind.CONSUMER, "delivered"),
    ]
    assert attribute(recording.spans[-1], "spanhouse.route") == "first -> third"
    assert 0 <= attribute(recording.spans[-1], "spanhouse.route.duration_ms") < 600_000
    assert len({span.context.trace_id for span in recording.spans}) == 1
    assert {("first", "second"), ("second", "third")} == route(recording.encode_spans())
    assert service_map_calls(recording.encode_spans()) == {("first", "second"): 1, ("second", "third"): 1}


def test_service_map_shows_peers_of_one_service():
    recording = Recording()
    first, second = create_channel(recording, "node"), create_channel(recording, "node")
    with second.received(split(create_message(first))[0]):
        pass
    assert service_map_calls(recording.encode_spans()) == {("node", "node"): 1}


def test_service_map_shows_named_recipient_without_spans():
    recording = Recording()
    with create_channel(recording, "ours").sent(to="elsewhere"):
        pass
    assert service_map_calls(recording.encode_spans()) == {("ours", "elsewhere"): 1}


@pytest.mark.parametrize(
    ("trust", "same_trace", "links", "user", "message_id"),
    [
        ("trust", True, 0, "x", "m"),
        ("link", False, 1, None, "m"),
        (None, False, 1, None, "m"),
        ("ignore", False, 0, None, ""),
    ],
)
def test_trust_determines_use_of_context(trust, same_trace, links, user, message_id):
    recording = Recording()
    token = attach(baggage.set_baggage("user", "x"))
    data = create_message(create_channel(recording, "sender"), "m")
    detach(token)
    with create_channel(recording, "receiver", trust).received(split(data)[0]) as arrival:
        assert (user, message_id) == (baggage.get_baggage("user"), arrival.hop.message_id)
    sent_span, received_span = recording.spans
    assert same_trace == (sent_span.context.trace_id == received_span.context.trace_id)
    assert [sent_span.context.span_id] * links == [link.context.span_id for link in received_span.links]
    assert {"ignore": {}}.get(str(trust), {("sender", "receiver"): 1}) == service_map_calls(recording.encode_spans())


def test_trust_can_be_set_for_one_message():
    recording = Recording()
    context, _ = split(create_message(create_channel(recording, "sender")))
    with create_channel(recording, "receiver", "link").received(context, trust="trust"):
        pass
    assert len({span.context.trace_id for span in recording.spans}) == 1


def test_duplicate_is_counted_and_gets_no_span():
    recording = Recording()
    reader = InMemoryMetricReader()
    receiver = create_channel(recording, "receiver", meter_provider=MeterProvider([reader], shutdown_on_exit=False))
    context, _ = split(create_message(create_channel(recording, "sender")))
    with receiver.received(context) as arrival:
        for _ in range(3):
            with receiver.received(context) as duplicate, receiver.forwarded():
                assert duplicate.duplicate
                assert arrival.span.get_span_context() == trace.get_current_span().get_span_context()
                receiver.delivered()
    assert [span.name for span in recording.spans] == ["send gossip", "process gossip"]
    assert attribute(recording.spans[1], "spanhouse.hop.duplicates") == 3
    assert count_messages(reader) == {"received": 1, "duplicate": 3}


def test_own_message_is_duplicate():
    recording = Recording()
    sender = create_channel(recording, "sender")
    with sender.received(split(create_message(sender))[0]) as arrival:
        assert arrival.duplicate
    assert len(recording.spans) == 1


def test_transit_time_respects_clock_offset():
    recording = Recording()
    reader = InMemoryMetricReader()
    receiver = create_channel(recording, "receiver", meter_provider=MeterProvider([reader], shutdown_on_exit=False))
    context, _ = split(create_message(create_channel(recording, "sender")))
    with receiver.received(context, clock_offset=3600 * 10**9):
        receiver.delivered()
    transit = attribute(recording.spans[1], "spanhouse.hop.transit_ns")
    assert 3600 * 10**9 < transit < 3700 * 10**9
    assert {"spanhouse.peers.transit.duration", "spanhouse.peers.delivery.duration"} < read_metrics(reader).keys()


def test_handler_error_is_recorded_and_raised():
    recording = Recording()

    @create_channel(recording, "receiver").handler
    def on_message(payload):
        raise LookupError(payload)

    with pytest.raises(LookupError, match="hello"):
        on_message(create_message(create_channel(recording, "sender")))
    assert recording.spans[1].status.status_code == StatusCode.ERROR


def test_handler_gets_payload_of_any_argument():
    recording = Recording()
    sender, receiver = create_channel(recording, "sender"), create_channel(recording, "receiver")

    class Protocol:
        @receiver.handler
        def datagram_received(self, data, address):
            return data, address

    @receiver.handler
    async def on_fields(topic, message):
        return message

    fields = {"text": "hello"}
    with sender.sent():
        inject(fields)
    assert Protocol().datagram_received(create_message(sender), ("::1", 7)) == (b"hello", ("::1", 7))
    assert fields is asyncio.run(on_fields("topic", fields))
    assert service_map_calls(recording.encode_spans()) == {("sender", "receiver"): 2}


def test_message_without_context_starts_trace():
    recording = Recording()
    with create_channel(recording, "receiver").received(Context()) as arrival:
        assert arrival.span.is_recording()
    assert [span.parent for span in recording.spans] == [None]
    assert not recording.spans[0].links


def test_a_message_without_context_is_known_once_it_has_gone_on():
    recording = Recording()
    receiver = create_channel(recording, "receiver")
    with receiver.received(Context()), receiver.forwarded():
        forwarded_message = wrap(b"hello")
    with receiver.received(split(forwarded_message)[0]) as arrival:
        assert arrival.duplicate
    assert (arrival.hop.number, len(arrival.hop.message_id)) == (1, 16)


def test_channel_without_provider_changes_nothing():
    channel = Channel("gossip", trust="trust", tracer_provider=trace.NoOpTracerProvider())
    assert create_message(channel) == b"hello"
    assert channel.handler(lambda payload: payload)(b"hello") == b"hello"


def test_internal_errors_are_suppressed(monkeypatch):
    class FailingTracer:
        def start_span(self, *_, **__):
            raise RuntimeError("a sampler fails")

    monkeypatch.setenv("SPANHOUSE_OTEL_CONTAIN", "1")
    channel = create_channel(Recording(), "sender")
    monkeypatch.setattr(channel, "_tracer", FailingTracer())
    token = attach(baggage.set_baggage("user", "x"))
    with channel.sent(), channel.received(Context()), channel.forwarded():
        assert baggage.get_baggage("user") == "x"
        assert wrap(b"hello") == b"hello"
    detach(token)
