import pytest
from opentelemetry.context import Context
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from spanhouse_instrumentation.peers import Channel, ConnectionMetrics, DhtMetrics, link_traffic, split, wrap
from spanhouse_instrumentation.peers.metrics import ChannelMetrics

from tests.instrumentation.peers.recording import Recording


@pytest.fixture
def reader():
    return InMemoryMetricReader()


@pytest.fixture
def provider(reader):
    return MeterProvider([reader], shutdown_on_exit=False)


@pytest.fixture
def channel(provider):
    return Channel("gossip", trust="trust", tracer_provider=Recording().create_provider("a"), meter_provider=provider)


def values(reader, name, attribute=""):
    """Return the values of a metric by an attribute."""
    return {
        point.attributes.get(attribute): point.value
        for group in reader.get_metrics_data().resource_metrics
        for scope in group.scope_metrics
        for metric in scope.metrics
        if metric.name == f"spanhouse.peers.{name}"
        for point in metric.data.data_points
    }


def test_bytes_are_counted_for_each_copy_of_a_message(reader, channel):
    with channel.sent():
        first, second = wrap(b"hello"), wrap("gr\u00fc\u00df")
    with channel.received(split(first)[0]):
        wrap(b"not sent by the channel")
        with channel.forwarded():
            third = wrap(b"hello")
    sent = len(first) + len(second.encode()) + len(third)
    assert values(reader, "io", "network.io.direction") == {"transmit": sent, "receive": len(first)}


def test_messages_without_trace_context_have_a_size_unless_it_is_unknown(reader, channel):
    channel.handler(len)(b"12345")
    with channel.received(split("\u00fc")[0]), channel.received(Context()):
        pass
    assert values(reader, "io", "network.io.direction") == {"receive": 7}


def test_largest_size_stays_for_at_least_a_minute(reader, provider):
    metrics = ChannelMetrics("gossip", provider, clock=iter([59, 60, 119, 120, 300]).__next__)
    for size, largest in [(900, 900), (20, 900), (10, 900), (10, 20), (5, 5)]:
        metrics.count_received_bytes(size)
        assert values(reader, "message.max_size") == {None: largest}


@pytest.mark.parametrize("hop_type", ["received", "delivered"])
def test_milliseconds_between_peers_have_a_narrow_bucket(reader, provider, hop_type):
    ChannelMetrics("gossip", provider).count(hop_type, 3_300_000)

    metrics = reader.get_metrics_data().resource_metrics[0].scope_metrics[0].metrics
    (point,) = [point for metric in metrics if metric.unit == "s" for point in metric.data.data_points]
    bucket = point.bucket_counts.index(1)
    assert point.explicit_bounds[bucket - 1 : bucket + 1] == (0.003, 0.0036)


def test_connections_are_counted_from_the_start(reader, provider):
    connections = ConnectionMetrics(meter_provider=provider)
    assert values(reader, "connections") == {None: 0}
    connections.opened()
    connections.opened()
    connections.opened(known_bad=True)
    connections.closed()
    assert [values(reader, f"connections{suffix}")[None] for suffix in ("", ".opened", ".bad")] == [2, 3, 1]


def test_puts_and_lookups_are_counted(reader, provider):
    dht = DhtMetrics(meter_provider=provider)
    dht.put()
    for consistent in (True, False, False):
        dht.lookup(consistent=consistent)
    assert values(reader, "dht.puts") == {None: 1}
    assert values(reader, "dht.lookups", "spanhouse.dht.result") == {"consistent": 1, "inconsistent": 2}


def test_senders_cannot_create_any_number_of_series(reader, provider):
    metrics = ChannelMetrics("gossip", provider)
    for number in [*range(300), 299]:
        metrics.count_link_bytes(10, f"peer-{number}")
    sizes = values(reader, "link.io", "spanhouse.hop.from")
    assert (len(sizes), sizes["peer-299"]) == (256, 20)


def test_peers_that_have_left_make_room_for_new_ones(reader, provider, monkeypatch):
    monkeypatch.setattr(link_traffic, "monotonic", lambda: hour * 3600)
    monkeypatch.setattr(link_traffic, "_MAX_LINKS", 500)
    metrics = ChannelMetrics("gossip", provider)
    for hour, measured in enumerate([200, 200, 100]):
        senders = [f"peer-{hour}-{number}" for number in range(200)]
        for sender in senders:
            metrics.count_link_bytes(10, sender)
        assert values(reader, "link.io", "spanhouse.hop.from") == dict.fromkeys(senders[:measured], 10)


@pytest.mark.parametrize("limit", ["50", [], -1, float("inf"), 2**64])
def test_invalid_limit_is_left_out(reader, provider, limit):
    ConnectionMetrics(limit=limit, meter_provider=provider).opened()
    assert (values(reader, "connections"), values(reader, "connections.limit")) == ({None: 1}, {})
