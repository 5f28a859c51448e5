"""Delivery of one signal to one list of collectors."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.circuit_breaker import CircuitBreaker
from spanhouse_instrumentation.export.counts import ExportCounts
from spanhouse_instrumentation.export.failover import Failover
from spanhouse_instrumentation.export.replay import SpoolReplay
from spanhouse_instrumentation.export.request import compress, split_body
from spanhouse_instrumentation.export.sender import Sender
from spanhouse_instrumentation.export.spool import Spool
from spanhouse_instrumentation.spans.batch_encoder import Batch
from spanhouse_instrumentation.threads import ExportThread

from spanhouse_agent.delivery.access import CollectorAccess
from spanhouse_agent.delivery.compaction import MAX_ITEMS, merge_small_files
from spanhouse_agent.delivery.encoding import split_points
from spanhouse_agent.delivery.endpoint import CollectorEndpoint

_MAX_AGE = 14 * 86_400.0
_EXPIRY_DELAY = 86_400.0
_MAX_QUEUED_BATCHES = 30
_CLAIM_SECONDS = 3600.0  # no other process uses the spool, so a claim need not expire while it is in use
_RETRY_SECONDS = 10.0  # if the disk cannot store a request
_IDLE_SECONDS = 3600.0


@dataclass(frozen=True, slots=True)
class Signal:
    """A type of data. number: identifies its files in the spool."""

    number: int
    path: str
    items: str
    split: Callable[[bytes], Sequence[Batch]]


METRICS = Signal(0, "/v1/metrics", "points", split_points)
TRACES = Signal(1, "/v1/traces", "spans", split_body)
SAMPLES = Signal(2, "/v1/metrics", "samples", split_points)  # scraped; the other points must not wait behind them


class Stream:
    """A queue with its own threads, so that a collector that does not respond delays no other stream.

    position: of the list among the agent's lists. Stored data belongs to this position, not to a URL or a key, so
    that it is still delivered after these are corrected.
    """

    def __init__(
        self,
        signal: Signal,
        collectors: Sequence[str],
        access: CollectorAccess,
        *,
        position: int,
        directory: Path,
        spool_size: float,
        counts: ExportCounts,
    ) -> None:
        self.signal = signal
        self.endpoints = [CollectorEndpoint(collector, signal.path, access) for collector in collectors]
        failover = Failover([(endpoint, CircuitBreaker()) for endpoint in self.endpoints], signal.items)
        self._spool = Spool(
            directory,
            f"{position:06x}{signal.number:06x}",
            max_size=spool_size,
            max_age=_MAX_AGE,
            claim_duration=_CLAIM_SECONDS,
            counts=counts,
            items=signal.items,
            is_durable=True,
            expiry_delay=_EXPIRY_DELAY,
        )
        self._counts = counts
        self._sender = Sender(failover, self._spool, counts=counts, retry_timeout=_RETRY_SECONDS, split=signal.split)
        self._replay = SpoolReplay(self._spool, failover, self._sender)
        self._queue: deque[Batch] = deque()
        self._thread = ExportThread("delivery", _IDLE_SECONDS, export_all=self._send_queued)

    def start(self) -> None:
        self._thread.start()
        self._replay.start()

    def put(self, batch: Batch) -> None:
        """Queue a batch, or store it if the collectors are too slow."""
        if len(self._queue) < _MAX_QUEUED_BATCHES:
            self._queue.append(batch)
            self._thread.wake()
        elif not self._spool.store(compress(batch.body), batch.spans):
            self._counts.add("unreachable", batch.spans)

    def problems(self) -> list[str]:
        """Return why each collector refused the last request, if all did."""
        if not all(endpoint.problem for endpoint in self.endpoints):
            return []
        return [f"cannot deliver to {endpoint.name}: {endpoint.problem}" for endpoint in self.endpoints]

    def close(self, timeout: float) -> None:
        """Deliver the queue, and store what no collector has accepted in time."""
        if self._sender.closing.is_set():
            return
        self._thread.flush(timeout * 0.6)
        self._sender.closing.set()
        self._replay.wake()
        self._send_queued()
        self._sender.close(timeout * 0.3)
        self._thread.stop(timeout * 0.1)

    @suppress_errors(default=None)
    def _send_queued(self) -> None:
        while batch := take_batches(self._queue, self.signal):
            if not self._sender.send(batch) and not self._sender.closing.is_set():
                merge_small_files(self._spool)
                self._replay.wake()


def take_batches(queue: deque[Batch], signal: Signal) -> Batch | None:
    """Remove the first batches from the queue, and return them as one."""
    bodies, items = [], 0
    while items < MAX_ITEMS:
        try:
            batch = queue.popleft()
        except IndexError:  # `close` also takes batches, in another thread
            break
        bodies.append(batch.body)
        items += batch.spans
    body = b"".join(bodies)
    return Batch(body, items, partial(signal.split, body)) if bodies else None
