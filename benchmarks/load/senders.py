"""Send OTLP requests over HTTP and gRPC with as little CPU time as possible."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import grpc
from google.rpc.error_details_pb2 import RetryInfo
from google.rpc.status_pb2 import Status
from grpc import aio

# Kinds of responses; all others are reported with their status.
ACCEPTED = "accepted"
RETRYABLE = "rejected, retryable"

Send = Callable[[bytes], Awaitable[str]]

_EXPORTS = {
    "traces": "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
    "metrics": "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
    "logs": "/opentelemetry.proto.collector.logs.v1.LogsService/Export",
}


@asynccontextmanager
async def http_sender(
    address: str, *, gzip: bool = False, tenant: str = "default", signal: str = "traces"
) -> AsyncIterator[Send]:
    """Open a keep-alive connection to OTLP/HTTP. address: may end with a path. gzip: the bodies are compressed."""
    address, slash, prefix = address.partition("/")
    host, _, port = address.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    encoding = "content-encoding: gzip\r\n" if gzip else ""
    head = (
        f"POST {slash}{prefix}/v1/{signal} HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/x-protobuf\r\n"
        f"{encoding}x-scope-orgid: {tenant}\r\ncontent-length: "
    )

    async def send(body: bytes) -> str:
        writer.write(f"{head}{len(body)}\r\n\r\n".encode())
        writer.write(body)
        await writer.drain()
        response = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
        status_line, *lines = response.split("\r\n")
        headers = dict(line.split(": ", 1) for line in lines if line)
        await reader.readexactly(int(headers.get("content-length", 0)))
        status = status_line.split(" ")[1]
        if status == "200":
            return ACCEPTED
        return RETRYABLE if status == "503" and "retry-after" in headers else f"HTTP {status}"

    try:
        yield send
    finally:
        writer.close()
        await writer.wait_closed()


@asynccontextmanager
async def grpc_sender(
    address: str, *, gzip: bool = False, tenant: str = "default", signal: str = "traces"
) -> AsyncIterator[Send]:
    """Open a channel to OTLP/gRPC. gzip: the channel compresses the bodies in this process."""
    options = (("grpc.use_local_subchannel_pool", 1),)
    compression = grpc.Compression.Gzip if gzip else grpc.Compression.NoCompression
    channel = aio.insecure_channel(address, options=options, compression=compression)
    call: aio.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary(_EXPORTS[signal])
    metadata = aio.Metadata(("x-scope-orgid", tenant))

    async def send(body: bytes) -> str:
        try:
            await call(body, metadata=metadata)
        except aio.AioRpcError as error:
            is_retryable = error.code() is grpc.StatusCode.UNAVAILABLE and _has_retry_info(error)
            return RETRYABLE if is_retryable else f"gRPC {error.code().name}"
        return ACCEPTED

    try:
        yield send
    finally:
        await channel.close()


def _has_retry_info(error: aio.AioRpcError) -> bool:
    status = Status.FromString(bytes(dict(error.trailing_metadata() or ()).get("grpc-status-details-bin", b"")))
    return any(detail.Is(RetryInfo.DESCRIPTOR) for detail in status.details)


# By transport: how to connect, and the name of the listener.
SENDERS = {"gRPC": (grpc_sender, "otlp_grpc"), "HTTP": (http_sender, "otlp_http")}
