"""Send a message through a network of ten peers, which forward it to all their neighbours over UDP."""

import random
import socket
import threading

import pytest
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from spanhouse_instrumentation.peers import Channel, split, wrap

from tests.instrumentation.peers.recording import Recording, attribute, count_messages, route, service_map_calls
from tests.support.command import running_server
from tests.support.polling import MAX_SECONDS, eventually
from tests.system.api import wait_for_spans

pytestmark = pytest.mark.slow

PEERS = 10
STOP = b""


class Peer(threading.Thread):
    """Forwards each new message to all its neighbours."""

    def __init__(self, number, recording, reader):
        super().__init__(name=f"peer-{number}")
        self.neighbours = []
        self.received = 0
        self.gossip = Channel(
            "gossip",
            trust="trust",
            peer=self.name,
            tracer_provider=recording.create_provider(self.name),
            meter_provider=MeterProvider([reader], shutdown_on_exit=False),
        )
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.socket.settimeout(MAX_SECONDS)

    def run(self):
        while data := self.socket.recv(2048):
            context, payload = split(data)
            with self.gossip.received(context) as arrival:
                if not arrival.duplicate:
                    with self.gossip.forwarded():
                        self.flood(payload)
            self.received += 1

    def flood(self, payload):
        for neighbour in self.neighbours:
            self.socket.sendto(wrap(payload), neighbour.socket.getsockname())


def flood_network(peers):
    """Let the first peer send a message, wait until it has arrived over each connection, and return the connections."""
    connections = connect(peers)
    for peer in peers:
        peer.start()
    try:
        with peers[0].gossip.sent():
            peers[0].flood(b"hello")
        eventually(lambda: sum(peer.received for peer in peers) == len(connections))
    finally:
        for peer in peers:
            peer.socket.sendto(STOP, peer.socket.getsockname())
        for peer in peers:
            peer.join(MAX_SECONDS)
            peer.socket.close()
    return connections


def test_flooded_message_has_one_trace_with_its_route():
    recording = Recording()
    readers = [InMemoryMetricReader() for _ in range(PEERS)]
    peers = [Peer(number, recording, reader) for number, reader in enumerate(readers)]
    connections = flood_network(peers)
    consumer_spans = recording.find_spans("process gossip")
    spans = recording.encode_spans()
    assert len({span.context.trace_id for span in recording.spans}) == 1
    assert {peer.name for peer in peers[1:]} == {name for name, span in spans if span.name == "process gossip"}
    assert PEERS - 1 == len(consumer_spans) == len(recording.find_spans("forward gossip"))
    assert len(route(spans)) == PEERS - 1
    assert route(spans) <= connections
    assert dict.fromkeys(route(spans), 1) == service_map_calls(spans)
    assert len(connections) - (PEERS - 1) == sum(count_messages(reader).get("duplicate", 0) for reader in readers)
    assert {attribute(span, "spanhouse.hop.number") for span in consumer_spans} >= {1, 2}


def test_service_map_shows_route_between_instances(tmp_path):
    recording = Recording(service="node")
    flood_network([Peer(number, recording, InMemoryMetricReader()) for number in range(PEERS)])
    with running_server("up", tmp_path / "data") as server:
        server.export(encode_spans(recording.spans))
        wait_for_spans(server, len(recording.spans))

        def read_map():
            edges = server.get_json("/api/v1/service-map", group_by="service.instance.id")["edges"]
            return {(edge["client"], edge["server"]) for edge in edges}

        eventually(lambda: read_map() == route(recording.encode_spans()))


def connect(peers):
    """Connect the peers in a ring with chords, and return the connections in both directions."""
    random_source = random.Random(6)
    for index, peer in enumerate(peers):
        for other in {peers[(index + 1) % len(peers)], peers[(index + random_source.randint(2, 5)) % len(peers)]}:
            if other not in peer.neighbours:
                peer.neighbours.append(other)
                other.neighbours.append(peer)
    return {(peer.name, neighbour.name) for peer in peers for neighbour in peer.neighbours}
