"""Delivery of all points and spans to each list of collectors."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.counts import DROP_REASONS, DropReason, ExportCounts, Outcome
from spanhouse_instrumentation.export.spool_file import list_files, prepare_directory
from spanhouse_instrumentation.spans.batch_encoder import Batch
from spanhouse_instrumentation.threads import ExportThread

from spanhouse_agent.delivery.access import CollectorAccess
from spanhouse_agent.delivery.compaction import MAX_ITEMS
from spanhouse_agent.delivery.encoding import encode_points, encode_spans
from spanhouse_agent.delivery.stream import METRICS, SAMPLES, TRACES, Signal, Stream, take_batches
from spanhouse_agent.telemetry import Attributes, Point, Span

T = TypeVar("T")

_BATCH_SECONDS = 1.0


class Delivery:
    """A thread that encodes the data of each second once, and passes it to the streams.

    lists: each gets all data, at its first collector that accepts it. directory: of the spool, which no other process
    may use; OSError is raised if it is unusable. resource: can be replaced at any time.
    """

    def __init__(
        self,
        lists: Sequence[Sequence[str]],
        access: CollectorAccess,
        *,
        directory: Path,
        spool_size: float,
        resource: Attributes,
    ) -> None:
        self.resource = resource
        self._directory = directory
        prepare_directory(directory)
        # Claims and unfinished files are those of an agent that was killed.
        for file in list_files(directory, abandoned_before=math.inf):
            if file.claimed_at:
                file.release()
        self._counts = ExportCounts()
        self._streams = [
            Stream(
                signal,
                collectors,
                access,
                position=position,
                directory=directory,
                spool_size=spool_size,
                counts=self._counts,
            )
            for position, collectors in enumerate(lists)
            for signal in (METRICS, TRACES, SAMPLES)
        ]
        self._points: deque[Point] = deque()
        self._spans: deque[Span] = deque()
        self._samples: deque[Batch] = deque()
        self._thread = ExportThread("encoding", _BATCH_SECONDS, export_all=self._encode)

    def start(self) -> None:
        for stream in self._streams:
            stream.start()
        self._thread.start()

    def emit(self, points: Sequence[Point], spans: Sequence[Span]) -> None:
        """Queue points and spans, without blocking."""
        self._points.extend(points)
        self._spans.extend(spans)

    def emit_samples(self, samples: Iterable[Batch]) -> None:
        """Queue scraped samples, without blocking."""
        self._samples.extend(samples)

    def send_now(self) -> None:
        self._thread.wake()

    def close(self, timeout: float) -> None:
        """Deliver or store all data within `timeout` seconds. Only a slow disk can make this take longer."""
        self._thread.stop(timeout * 0.2)
        self._encode()
        with ThreadPoolExecutor(len(self._streams)) as threads:
            list(threads.map(lambda stream: stream.close(timeout * 0.8), self._streams))

    def last_delivery(self) -> tuple[str, float]:
        """Return the collector of the first list that accepted points last, and when: unix seconds, or 0 for never."""
        endpoint = max(self._streams[0].endpoints, key=lambda endpoint: endpoint.accepted_at)
        return endpoint.name, endpoint.accepted_at

    def accepted_at(self, collector: str) -> float:
        """Return when a collector of any list last accepted data: unix seconds, or 0 for never."""
        endpoints = (endpoint for stream in self._streams for endpoint in stream.endpoints)
        return max((endpoint.accepted_at for endpoint in endpoints if endpoint.name == collector), default=0.0)

    def problems(self) -> list[str]:
        return list(dict.fromkeys(problem for stream in self._streams for problem in stream.problems()))

    def dropped(self) -> dict[str, int]:
        """Return the numbers of points and spans that were lost since the start, by reason."""
        reasons: list[Outcome | DropReason] = ["rejected", *DROP_REASONS]
        return {reason: count for reason in reasons if (count := self._counts.total(reason))}

    def stored_bytes(self) -> int:
        with suppress(OSError):
            return sum(file.size for file in list_files(self._directory, abandoned_before=0))
        return 0

    @suppress_errors(default=None)
    def _encode(self) -> None:
        for points in _drain(self._points):
            self._put(METRICS, encode_points(self.resource, points))
        for spans in _drain(self._spans):
            self._put(TRACES, encode_spans(self.resource, spans))
        while batch := take_batches(self._samples, SAMPLES):
            self._put(SAMPLES, batch)

    def _put(self, signal: Signal, batch: Batch) -> None:
        for stream in self._streams:
            if stream.signal is signal:
                stream.put(batch)


def _drain(queue: deque[T]) -> Iterator[list[T]]:
    """Remove the items that are in a queue now, and yield them in lists of a limited size."""
    items: list[T] = []
    with suppress(IndexError):  # `close` also takes items, in another thread
        for _ in range(len(queue)):
            items.append(queue.popleft())  # noqa: PERF401
    for start in range(0, len(items), MAX_ITEMS):
        yield items[start : start + MAX_ITEMS]
