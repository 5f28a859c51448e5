"""Health checks, reflection, connection age and message encodings of the gRPC server."""

import asyncio
import gzip
import re
import struct
import zlib

import grpc
import pytest
from compression import zstd
from grpc import aio
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase
from spanhouse_collector.signals import TRACES

from tests.collector.conftest import EXPORT
from tests.support.spans import request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

BODY = request({"web": [span("one")]}).SerializeToString()
SERVING = health_pb2.HealthCheckResponse.SERVING
NOT_SERVING = health_pb2.HealthCheckResponse.NOT_SERVING


async def test_health_service_reports_not_serving_while_draining(start):
    async with start() as running:
        health = health_pb2_grpc.HealthStub(running.channel)
        watch = health.Watch(health_pb2.HealthCheckRequest(service=TRACES.grpc_service))
        assert (await watch.read()).status == SERVING
        for service in ("", TRACES.grpc_service):
            assert (await health.Check(health_pb2.HealthCheckRequest(service=service))).status == SERVING
        await running.collector.drain()
        assert (await watch.read()).status == NOT_SERVING
        assert (await health.Check(health_pb2.HealthCheckRequest())).status == NOT_SERVING
        assert await running.export(BODY) == b""
        watch.cancel()


async def test_health_of_an_unknown_service_is_not_found(start):
    async with start() as running:
        with pytest.raises(aio.AioRpcError) as error:
            await health_pb2_grpc.HealthStub(running.channel).Check(health_pb2.HealthCheckRequest(service="x"))
        assert error.value.code() is grpc.StatusCode.NOT_FOUND


async def test_reflection_lists_services_and_methods(start):
    def read_reflection(address):
        with grpc.insecure_channel(address) as channel:
            database = ProtoReflectionDescriptorDatabase(channel)
            file = database.FindFileContainingSymbol(TRACES.grpc_service)
            return list(database.get_services()), [method.name for method in file.service[0].method]

    async with start() as running:
        services, methods = await asyncio.to_thread(read_reflection, running.collector.grpc_address)
    assert {TRACES.grpc_service, "grpc.health.v1.Health"} <= set(services)
    assert methods == ["Export"]


async def test_connection_is_closed_at_its_maximum_age(start):
    async with start(grpc_max_connection_age=0.2) as running:
        reader, writer = await asyncio.open_connection(*running.collector.grpc_address.split(":"))
        writer.write(PREFACE)
        assert b"max_age" in await read_until(reader, b"max_age")  # the reason in GOAWAY
        writer.close()
        assert await running.export(BODY) == b""


@pytest.mark.parametrize(
    ("encoding", "status"), [(b"gzip", b"0"), (b"deflate", b"0"), (b"zstd", b"13"), (b"snappy", b"13")]
)
async def test_encodings_that_grpc_does_not_support_are_internal_errors(start, encoding, status):
    bodies = {b"gzip": gzip.compress(BODY), b"deflate": zlib.compress(BODY)}
    body = bodies.get(encoding, zstd.compress(BODY))
    async with start() as running:
        reader, writer = await asyncio.open_connection(*running.collector.grpc_address.split(":"))
        writer.write(PREFACE + headers_frame(encoding) + data_frame(body))
        response = await read_until(reader, b"grpc-status." + b"." * len(status))
        writer.close()
        assert b"grpc-status" + bytes((len(status),)) + status in response
        assert await running.export(BODY) == b""


async def read_until(reader, pattern):
    """Read until the data matches a pattern, or to the end."""
    data = b""
    while not re.search(pattern, data, re.DOTALL) and (packet := await reader.read(65536)):
        data += packet
    return data


def http2_frame(kind, flags, stream, payload):
    """Encode a frame as in RFC 9113, section 4.1."""
    return struct.pack(">I", len(payload))[1:] + bytes((kind, flags)) + struct.pack(">I", stream) + payload


def headers_frame(encoding):
    """Return the frame that starts a call of Export, with uncompressed headers (RFC 7541, section 6.2.2)."""
    headers = {
        b":method": b"POST",
        b":scheme": b"http",
        b":path": EXPORT.encode(),
        b":authority": b"x",
        b"content-type": b"application/grpc",
        b"te": b"trailers",
        b"grpc-encoding": encoding,
    }
    block = b"".join(bytes((0, len(name))) + name + bytes((len(value),)) + value for name, value in headers.items())
    return http2_frame(1, 4, 1, block)


def data_frame(message):
    """Return the frame with the only message of the call, marked as compressed."""
    return http2_frame(0, 1, 1, b"\x01" + struct.pack(">I", len(message)) + message)


PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(4, 0, 0, b"")
