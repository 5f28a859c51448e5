"""Metrics about a peer's messages, connections and distributed hash table, which built-in alert rules use."""

from __future__ import annotations

import time
from collections.abc import Callable

from opentelemetry.metrics import MeterProvider, get_meter

from spanhouse_instrumentation.duration_buckets import DURATION_BOUNDS
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.peers.link_traffic import observe_link_traffic
from spanhouse_instrumentation.peers.newcomers import observe_newcomers


class ChannelMetrics:
    """Metrics about one kind of messages between peers."""

    def __init__(
        self, channel: str, provider: MeterProvider | None, clock: Callable[[], float] = time.monotonic, peer: str = ""
    ) -> None:
        meter = get_meter("spanhouse.peers", meter_provider=provider)
        self._attributes = {"spanhouse.channel": channel}
        self._messages = meter.create_counter(
            "spanhouse.peers.messages", "{message}", "Sent, received, forwarded, delivered and duplicate messages."
        )
        self._io = meter.create_counter("spanhouse.peers.io", "By", "Size of the sent and received messages.")
        self._io_attributes = dict(self._attributes)
        if peer:
            self._io_attributes["spanhouse.peer"] = peer
        self._link_traffic = observe_link_traffic(provider)
        self._largest = meter.create_gauge(
            "spanhouse.peers.message.max_size", "By", "Largest message received in this and the previous minute."
        )
        self._clock = clock
        self._largest_by_minute: dict[int, int] = {}
        self._durations = {
            "received": meter.create_histogram(
                "spanhouse.peers.transit.duration",
                "s",
                "Time from the previous peer to this one, by the clocks of both.",
                explicit_bucket_boundaries_advisory=DURATION_BOUNDS,
            ),
            "delivered": meter.create_histogram(
                "spanhouse.peers.delivery.duration",
                "s",
                "Time from the first peer to the recipient.",
                explicit_bucket_boundaries_advisory=DURATION_BOUNDS,
            ),
        }

    @suppress_errors(default=None)
    def count(self, hop_type: str, duration_ns: int | None = None) -> None:
        """Count a message by what happened to it, and record how long it took to arrive, if that is known."""
        self._messages.add(1, {**self._attributes, "spanhouse.hop.type": hop_type})
        if duration_ns is not None and duration_ns >= 0:
            self._durations[hop_type].record(duration_ns / 1e9, self._attributes)

    @suppress_errors(default=None)
    def count_sent_bytes(self, size: int) -> None:
        self._io.add(size, {**self._io_attributes, "network.io.direction": "transmit"})

    @suppress_errors(default=None)
    def count_received_bytes(self, size: int) -> None:
        self._io.add(size, {**self._io_attributes, "network.io.direction": "receive"})
        # A gauge exports only its last value, so a size has to stay for a whole export interval.
        minute, sizes = int(self._clock() // 60), self._largest_by_minute
        sizes = {minute - 1: sizes.get(minute - 1, 0), minute: max(sizes.get(minute, 0), size)}
        self._largest_by_minute = sizes
        self._largest.set(max(sizes.values()), self._attributes)

    @suppress_errors(default=None)
    def count_link_bytes(self, size: int, sender: str) -> None:
        self._link_traffic.add(self._attributes["spanhouse.channel"], sender, size)


class ConnectionMetrics:
    """Metrics about the connections of this peer to other peers. Create it when the peer joins the network.

    limit: the number of connections that this peer accepts, which the topology shows as its capacity.
    """

    def __init__(self, *, limit: int | None = None, meter_provider: MeterProvider | None = None) -> None:
        meter = get_meter("spanhouse.peers", meter_provider=meter_provider)
        self._open = meter.create_up_down_counter("spanhouse.peers.connections", "{connection}", "Open connections.")
        self._opened = meter.create_counter("spanhouse.peers.connections.opened", "{connection}", "New connections.")
        self._bad = meter.create_counter(
            "spanhouse.peers.connections.bad", "{connection}", "New connections with peers that are known to be bad."
        )
        self._newcomers = observe_newcomers(meter_provider)
        if isinstance(limit, int | float) and 0 <= limit < 2**63:
            meter.create_up_down_counter("spanhouse.peers.connections.limit", "{connection}", "Capacity.").add(limit)
        elif limit is not None:
            warn_once("the limit of ConnectionMetrics must be a number of connections; no capacity is reported")
        # A peer that never gets a connection must have a series too.
        self._open.add(0)

    @suppress_errors(default=None)
    def opened(self, *, peer: str = "", address: str = "", known_bad: bool = False) -> None:
        """Count a new connection.

        peer, address: the id and the IP address of the other peer, to find networks with many new ids.
        known_bad: whether the other peer is on the program's list of bad peers.
        """
        self._open.add(1)
        self._opened.add(1)
        if known_bad:
            self._bad.add(1)
        if peer or address:
            self._newcomers.add(peer, address)

    @suppress_errors(default=None)
    def closed(self) -> None:
        """Count the end of a connection for which `opened` was called."""
        self._open.add(-1)


class DhtMetrics:
    """Metrics about this peer's part in a distributed hash table."""

    def __init__(self, *, meter_provider: MeterProvider | None = None) -> None:
        meter = get_meter("spanhouse.peers", meter_provider=meter_provider)
        self._puts = meter.create_counter("spanhouse.peers.dht.puts", "{put}", "Requests to store a value.")
        self._lookups = meter.create_counter("spanhouse.peers.dht.lookups", "{lookup}", "Finished lookups of a key.")

    @suppress_errors(default=None)
    def put(self) -> None:
        """Count a request of another peer to store a value."""
        self._puts.add(1)

    @suppress_errors(default=None)
    def lookup(self, *, consistent: bool) -> None:
        """Count a finished lookup. consistent: whether all peers that had the key returned the same value."""
        self._lookups.add(1, {"spanhouse.dht.result": "consistent" if consistent else "inconsistent"})
