"""Measure the time and memory for reading traces of 50,000 and 100,000 spans."""

from __future__ import annotations

import time
from typing import Any

import anyio
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from spanhouse_storage import Store

from benchmarks.queries.client import read_memory_mb, reset_peak_memory
from benchmarks.queries.generated_data import add_segment

_TENANT = "large"
_SIZES = (50_000, 100_000)
_MEDIA_TYPES = {"JSON": "application/json", "protobuf": "application/x-protobuf"}


async def measure_large_traces(store: Store) -> list[dict[str, Any]]:
    """Return a row for each size and format. Generates the traces if they do not exist yet."""
    rows = []
    for spans in _SIZES:
        trace_id = f"{spans:032x}"
        if not store.rows(f"SELECT 1 FROM trace_index WHERE tenant = '{_TENANT}' AND trace_id = unhex('{trace_id}')"):
            tomorrow = int(time.time()) + 86_400  # so that no rollup reads the spans
            add_segment(store, "large_trace", _TENANT, earliest=tomorrow, trace=trace_id, spans=spans)
        for name, media_type in _MEDIA_TYPES.items():
            figures = await _read(store, f"/api/v1/traces/{trace_id}", media_type)
            rows.append({"spans": spans, "form": name, **figures})
    return rows


async def _read(store: Store, path: str, media_type: str) -> dict[str, Any]:
    """Call the ASGI application directly, because an HTTP client would keep the whole response in memory."""
    app = create_app(store, registry=CollectorRegistry())
    status, size, first_byte_at = 0, 0, 0.0

    async def send(message: Any) -> None:
        nonlocal status, size, first_byte_at
        status = message.get("status", status)
        size += len(message.get("body", b""))
        first_byte_at = first_byte_at or (time.perf_counter() if size else 0.0)

    messages = iter([{"type": "http.request", "body": b""}])

    async def receive() -> dict[str, Any]:
        """Return the request, and then wait like a client that stays connected."""
        for message in messages:
            return message
        await anyio.sleep_forever()
        raise AssertionError

    scope = {
        "type": "http",
        "method": "GET",
        "path": path,
        "raw_path": path.encode(),
        "query_string": b"",
        "headers": [(b"x-scope-orgid", _TENANT.encode()), (b"accept", media_type.encode())],
    }
    reset_peak_memory()
    memory_before, start = read_memory_mb("VmRSS"), time.perf_counter()
    await app(scope, receive, send)
    return {
        "status": status,
        "mb": round(size / 1e6, 1),
        "first_ms": round((first_byte_at - start) * 1000, 1),
        "seconds": round(time.perf_counter() - start, 2),
        "more_memory_mb": read_memory_mb("VmHWM") - memory_before,
    }
