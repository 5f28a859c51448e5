"""Sender of export requests. What no endpoint accepts is stored on disk, or else dropped and counted."""

from __future__ import annotations

import gzip
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial

from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.export.counts import DropReason, ExportCounts
from spanhouse_instrumentation.export.failover import Failover
from spanhouse_instrumentation.export.request import PendingRequest, split_body
from spanhouse_instrumentation.export.response import NOT_FOUND_HINT, ExportResponse, ExportResult
from spanhouse_instrumentation.export.spool import Spool
from spanhouse_instrumentation.export.spool_file import SpoolFile
from spanhouse_instrumentation.spans.batch_encoder import Batch

_MIN_RETRY_INTERVAL = 0.2
_SPOOLING_SHARE = 1 / 4  # of the time that `close` has, reserved for writing to disk


class Sender:
    """A sender of export requests for any thread. What it cannot store, it retries for `retry_timeout` seconds.

    It does not read the requests, so they can contain metric points instead of spans. split: halves a stored request.
    """

    def __init__(
        self,
        failover: Failover,
        spool: Spool | None,
        *,
        counts: ExportCounts,
        retry_timeout: float,
        split: Callable[[bytes], Sequence[Batch]] = split_body,
    ) -> None:
        self.closing = threading.Event()
        self._failover = failover
        self._spool = spool
        self._counts = counts
        self._retry_timeout = retry_timeout
        self._split = split
        self._items = failover.items
        self._pending: set[PendingRequest] = set()

    def send(self, batch: Batch) -> bool:
        """Return whether an endpoint responded, even with an error. Otherwise, the spans are stored or dropped."""
        return self._send(PendingRequest(batch))

    def send_file(self, file: SpoolFile, compressed_body: bytes) -> bool:
        """Send a stored export request; return whether an endpoint responded, or release the file for later."""
        batch = Batch(b"", file.spans, lambda: self._split(gzip.decompress(compressed_body)))
        return self._send(PendingRequest(batch, file, compressed_body))

    def close(self, timeout: float) -> None:
        """Stop sending, wait for pending requests, and store those on disk that take too long."""
        self.closing.set()
        deadline = time.monotonic() + timeout
        while (pending := list(self._pending)) and time.monotonic() < deadline:
            for request in pending:
                if not request.wait(max(0.0, deadline - timeout * _SPOOLING_SHARE - time.monotonic())):
                    request.complete(partial(self._store_or_drop, request))
                    request.wait(max(0.0, deadline - time.monotonic()))  # its own thread may be completing it
                self._pending.discard(request)
        self._failover.close()

    def _send(self, request: PendingRequest) -> bool:
        self._pending.add(request)
        try:
            return self._retry_until_completed(request)
        finally:
            self._pending.discard(request)

    def _retry_until_completed(self, request: PendingRequest) -> bool:
        deadline = time.monotonic() + self._retry_timeout
        reason = "the program is exiting"
        while True:
            if not self.closing.is_set():
                response, endpoint = self._failover.send(request.compressed_body)
                if response.result is not ExportResult.RETRYABLE_ERROR:
                    self._handle_response(request, response, endpoint)
                    return True
                reason = response.reason
            if request.complete(partial(self._store, request)):
                data = "traces" if self._items == "spans" else self._items
                warn_once(f"{data} are stored on disk until an endpoint accepts them", RuntimeError(reason))
                return False
            pause = min(max(_MIN_RETRY_INTERVAL, self._failover.seconds_until_retry()), deadline - time.monotonic())
            if pause <= 0 or self.closing.wait(pause):
                request.complete(partial(self._store_or_drop, request))
                return False

    def _handle_response(self, request: PendingRequest, response: ExportResponse, endpoint: str) -> None:
        if response.result is ExportResult.SUCCESS:
            request.complete(partial(self._record_success, request, response, endpoint))
        elif response.result is ExportResult.TOO_LARGE:
            self._send_halves(request, endpoint)
        else:
            reason = NOT_FOUND_HINT if response.status == "HTTP 404" else response.reason
            error = RuntimeError(reason) if reason != response.status else None
            warn_once(f"{endpoint} refuses {self._items} with {response.status}; dropping them", error)
            request.complete(partial(self._drop, request, "refused"))

    def _record_success(self, request: PendingRequest, response: ExportResponse, endpoint: str) -> bool:
        rejected_spans = min(response.rejected_spans, request.batch.spans)
        self._counts.add("exported", request.batch.spans - rejected_spans)
        self._counts.add("rejected", rejected_spans)
        if request.spool_file:
            self._counts.add("replayed", request.batch.spans)
            request.spool_file.remove()
        if response.reason:
            message = f"rejects some {self._items}" if rejected_spans else f"accepts {self._items} with a warning"
            warn_once(f"{endpoint} {message}", RuntimeError(response.reason))
        return True

    def _send_halves(self, request: PendingRequest, endpoint: str) -> None:
        halves: list[PendingRequest] = []

        def split() -> bool:
            halves.extend(PendingRequest(half) for half in request.batch.split())
            # The halves are pending before the request is completed, so that `close` misses neither.
            self._pending.update(halves)
            if not halves:
                warn_once(f"{endpoint} refuses a single {self._items.removesuffix('s')} as too large; dropping it")
                self._drop(request, "too_large")
            return True

        request.complete(split)
        for half in halves:
            self._send(half)
        if halves and request.spool_file:
            request.spool_file.remove()

    def _store(self, request: PendingRequest) -> bool:
        if request.spool_file:
            request.spool_file.release()
            return True
        return self._spool is not None and self._spool.store(request.compressed_body, request.batch.spans)

    def _store_or_drop(self, request: PendingRequest) -> bool:
        return self._store(request) or self._drop(request, "unreachable")

    def _drop(self, request: PendingRequest, reason: DropReason) -> bool:
        self._counts.add(reason, request.batch.spans)
        if request.spool_file:
            request.spool_file.remove()
        return True
