"""Exporter for batches of spans, which survive outages of the collector and the end of the process."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import TYPE_CHECKING

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.circuit_breaker import BreakerState
from spanhouse_instrumentation.export.counts import ExportCounts
from spanhouse_instrumentation.export.destination import read_destinations
from spanhouse_instrumentation.forks import create_fork_safe, reset_in_children
from spanhouse_instrumentation.otel_variables import Signal
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.spans.batch_encoder import Batch

if TYPE_CHECKING:
    from spanhouse_instrumentation.export.transport import Transport

# If spans still end so many seconds after `close`, only a server in the program has stopped, not the program.
_REOPEN_SECONDS = 30.0


class SpanhouseExporter:
    """An exporter that tries several endpoints in order, and stores spans on disk until one is available.

    The exporter creates threads, locks and connections with the first batch of spans, because gevent may patch
    `threading` and `ssl` after the start. A forked child creates its own, and counts from zero.
    """

    def __init__(
        self, settings: Settings, environment: Mapping[str, str], *, is_grpc: bool = False, signal: Signal = "traces"
    ) -> None:
        self.counts = ExportCounts()
        self._settings = settings
        self._destinations = read_destinations(environment, settings.fallback_endpoints, is_grpc=is_grpc, signal=signal)
        self._transports: list[Transport] = []
        self._has_exported = False
        self._was_closed = False
        self._closed_at = 0.0
        reset_in_children(self.reset)

    @property
    def is_closed(self) -> bool:
        """Whether spans are stored on disk without trying an endpoint, because the process is about to exit."""
        return self._was_closed and time.monotonic() - self._closed_at <= _REOPEN_SECONDS

    @suppress_errors(default=None)
    def export(self, batch: Batch) -> None:
        """Return when an endpoint has accepted the spans, or they are stored on disk, or dropped and counted."""
        self._has_exported = True
        try:
            if self._was_closed and not self.is_closed:
                self._transports.clear()
                self._was_closed = False
            transport = self._transport()
            if transport.replay:
                transport.replay.start()
            if not transport.sender.send(batch) and transport.replay:
                transport.replay.wake()
        except Exception:
            self.counts.add("error", batch.spans)
            raise

    @suppress_errors(default=None)
    def close(self, timeout: float) -> None:
        """Stop sending spans, and wait for pending requests. A signal handler may call this."""
        self._was_closed, self._closed_at = True, time.monotonic()
        if not self._has_exported:
            return
        transport = self._transport()
        transport.sender.close(timeout)
        if transport.replay:
            transport.replay.wake()

    def breaker_states(self) -> dict[str, BreakerState]:
        """Return the state of each endpoint's circuit breaker by the endpoint's URL."""
        for transport in self._transports[:1]:
            return transport.failover.breaker_states()
        return {destination.name: BreakerState.CLOSED for destination in self._destinations}

    def reset(self) -> None:
        """Discard the connections, threads and counts that a forked child has inherited from its parent."""
        for transport in self._transports:
            transport.failover.close()
        self._transports.clear()
        self._has_exported = self._was_closed = False
        self.counts.reset()

    def _transport(self) -> Transport:
        """Return the connections and threads of this process, which the first call creates."""
        if not self._transports:
            transport = create_fork_safe(self._create_transport)
            if self._was_closed:
                transport.sender.closing.set()
            self._transports.append(transport)
        return self._transports[0]  # of two threads that create them at the same time, both use the first ones

    def _create_transport(self) -> Transport:
        from spanhouse_instrumentation.export.transport import create_transport

        return create_transport(self._destinations, self._settings, self.counts)
