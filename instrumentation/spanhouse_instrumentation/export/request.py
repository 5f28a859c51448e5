"""Export requests: how they are compressed, split in two, and completed exactly once."""

from __future__ import annotations

import gzip
import threading
from collections.abc import Callable, Sequence
from functools import partial
from importlib import import_module
from typing import Any

from spanhouse_instrumentation.export.spool_file import SpoolFile
from spanhouse_instrumentation.otel_variables import Signal
from spanhouse_instrumentation.spans.batch_encoder import Batch

# The name of each signal in OTLP's modules, and the fields that lead from a request to its items.
_LAYOUTS = {
    "traces": ("trace", ("resource_spans", "scope_spans", "spans")),
    "metrics": ("metrics", ("resource_metrics", "scope_metrics", "metrics", "data_points")),
    "logs": ("logs", ("resource_logs", "scope_logs", "log_records")),
}


def compress(body: bytes) -> bytes:
    """Compress an export request into equal bytes each time, by which Spanhouse's collector recognizes duplicates."""
    return gzip.compress(body, compresslevel=1, mtime=0)


def create_batch(request: Any, signal: Signal) -> Batch:
    """Encode the protobuf message of an export request."""
    body = request.SerializeToString()
    return Batch(body, _count_items(request, _LAYOUTS[signal][1]), partial(split_body, body, signal))


def split_body(body: bytes, signal: Signal = "traces") -> Sequence[Batch]:
    """Split an encoded export request into two, each with half of the items; return nothing for a single item."""
    # Protobuf messages are slow to import, and most programs never get here.
    name, path = _LAYOUTS[signal]
    module = import_module(f"opentelemetry.proto.collector.{name}.v1.{name}_service_pb2")
    first, second = (getattr(module, f"Export{name.title()}ServiceRequest").FromString(body) for _ in range(2))
    items = _count_items(first, path)
    if items < 2:
        return ()
    _keep_items(first, path, 0, items // 2)
    _keep_items(second, path, items // 2, items)
    return create_batch(first, signal), create_batch(second, signal)


def _list_children(message: Any, field: str) -> Any:
    if field == "data_points":
        message = getattr(message, message.WhichOneof("data") or "gauge")
    return getattr(message, field)


def _count_items(message: Any, path: Sequence[str]) -> int:
    children = _list_children(message, path[0])
    return sum(_count_items(child, path[1:]) for child in children) if path[1:] else len(children)


def _keep_items(message: Any, path: Sequence[str], start: int, end: int) -> None:
    """Remove all items but those from position `start` to before `end`, and the messages that become empty."""
    children = _list_children(message, path[0])
    if not path[1:]:
        del children[max(0, end) :], children[: max(0, start)]
        return
    for child in children:
        items = _count_items(child, path[1:])
        _keep_items(child, path[1:], start, end)
        start, end = start - items, end - items
    for index in reversed(range(len(children))):
        if not _count_items(children[index], path[1:]):
            del children[index]


class PendingRequest:
    """An export request that is completed once, either by the thread that sends it or by `Sender.close`."""

    def __init__(self, batch: Batch, spool_file: SpoolFile | None = None, compressed_body: bytes = b"") -> None:
        self.batch = batch
        self.spool_file = spool_file
        self._compressed_body = compressed_body
        self._lock = threading.Lock()
        self._completion = threading.Event()

    @property
    def compressed_body(self) -> bytes:
        if not self._compressed_body:
            self._compressed_body = compress(self.batch.body)
        return self._compressed_body

    def complete(self, action: Callable[[], bool]) -> bool:
        """Call `action` to complete the request, unless another thread does; return False if it remains pending."""
        if not self._lock.acquire(blocking=False):
            return True
        is_completed = True
        try:
            is_completed = action()
        finally:
            if is_completed:
                self._completion.set()
            else:
                self._lock.release()
        return is_completed

    def wait(self, timeout: float) -> bool:
        """Wait until the request is completed; return False if that takes longer than `timeout` seconds."""
        return self._completion.wait(timeout)
