"""The patches for HTTP clients and gRPC, which `startup/patches.py` applies."""

from __future__ import annotations

from types import ModuleType

INSTRUMENTATIONS: dict[str, dict[str, str]] = {
    "grpc_aio_client": {"grpc": "clients.grpc_client:trace_aio_calls"},
    "grpc_aio_server": {"grpc": "clients.grpc_server:trace_aio_handlers"},
    "grpc_client": {"grpc._channel": "clients.grpc_client:trace_calls"},
    "grpc_server": {"grpc._server": "clients.grpc_server:trace_handlers"},
    "http_client": {
        "http.client": "clients.http_client:trace_requests",
        "urllib.request": "clients.http_client:exclude_urllib",
    },
    "scrapy": {
        "scrapy.core.downloader.handlers.http11": "clients.scrapy:trace_downloads",
        "scrapy.core.downloader.handlers.http2": "clients.scrapy:trace_downloads",
    },
}
REPAIRED = ("aiobotocore", "aiohttp-client", "botocore", "httpx", "httpx2", "requests", "tornado", "urllib", "urllib3")


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
    if instrumentation in REPAIRED:
        from spanhouse_instrumentation.clients.repairs import repair

        repair(instrumentation, upstream)
