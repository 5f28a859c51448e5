"""HTTP connections with raw bytes: keep-alive, pipelining, chunked bodies, and CORS."""

from __future__ import annotations

import asyncio
import gzip
from contextlib import asynccontextmanager
from dataclasses import dataclass

import pytest

from tests.collector.traces import request_body

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

SHOP = "https://shop.example"


def encode_post(content, *headers):
    lines = ("POST /v1/traces HTTP/1.1", "Host: x", "Content-Type: application/x-protobuf", *headers)
    return "\r\n".join((*lines, f"Content-Length: {len(content)}", "", "")).encode() + content


@dataclass
class Connection:
    """A client that writes bytes and reads responses."""

    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter

    async def read_response(self):
        """Return status and headers of the next response."""
        head = (await self.reader.readuntil(b"\r\n\r\n")).decode().split("\r\n")
        headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in head[1:])}
        await self.reader.readexactly(int(headers.get("content-length", 0)))
        return int(head[0].split()[1]), headers

    async def read_status_codes(self, count):
        return [(await self.read_response())[0] for _ in range(count)]

    async def is_closed(self):
        """Wait for the next byte, and return whether there is none."""
        return await self.reader.read(1) == b""


@asynccontextmanager
async def connect(running):
    reader, writer = await asyncio.open_connection(*running.address.split(":"))
    try:
        yield Connection(reader, writer)
    finally:
        writer.close()
        await writer.wait_closed()


async def test_connection_is_kept_alive_after_errors(start):
    async with start() as running, connect(running) as connection:
        for content, status in ((request_body(), 200), (b"nonsense", 400), (request_body(), 200), (b"", 200)):
            connection.writer.write(encode_post(content))
            assert await connection.read_status_codes(1) == [status]
        await running.wait_for_spans(2)


async def test_connection_is_closed_on_request(start):
    async with start() as running, connect(running) as connection:
        connection.writer.write(encode_post(request_body(), "Connection: close"))
        assert (await connection.read_status_codes(1), await connection.is_closed()) == ([200], True)


async def test_pipelined_requests_are_answered_in_order(start):
    requests = [
        encode_post(request_body()),
        encode_post(b"nonsense"),
        encode_post(request_body()),
        encode_post(gzip.compress(request_body()), "Content-Encoding: gzip"),
        encode_post(request_body()),
    ]
    async with start() as running, connect(running) as connection:
        connection.writer.write(b"".join(requests))
        assert await connection.read_status_codes(5) == [200, 400, 200, 200, 200]
        await running.wait_for_spans(4)


async def test_request_may_arrive_in_single_bytes(start):
    async with start() as running, connect(running) as connection:
        for byte in encode_post(request_body()):
            connection.writer.write(bytes((byte,)))
            await connection.writer.drain()
        assert await connection.read_status_codes(1) == [200]


async def test_chunked_body_is_accepted_after_100_continue(start):
    async with start() as running, connect(running) as connection:
        head = "POST /v1/traces HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\nExpect: 100-continue\r\n"
        connection.writer.write(f"{head}Transfer-Encoding: chunked\r\n\r\n".encode())
        assert await connection.read_status_codes(1) == [100]
        content = request_body()
        for part in (content[:10], content[10:], b""):
            connection.writer.write(f"{len(part):x}\r\n".encode() + part + b"\r\n")
        assert await connection.read_status_codes(1) == [200]
        await running.wait_for_spans(1)


@pytest.mark.parametrize("data_sent", [b"NONSENSE\r\n\r\n", b"POST /v1/traces HTTP/1.1\r\nContent-Length: x\r\n\r\n"])
async def test_invalid_http_closes_only_its_own_connection(start, data_sent):
    async with start() as running, connect(running) as valid, connect(running) as invalid:
        invalid.writer.write(data_sent)
        assert (await invalid.read_status_codes(1), await invalid.is_closed()) == ([400], True)
        valid.writer.write(encode_post(request_body()))
        assert await valid.read_status_codes(1) == [200]


def preflight(origin, headers="content-type,content-encoding,authorization,x-custom"):
    return (
        f"OPTIONS /v1/traces HTTP/1.1\r\nHost: x\r\nOrigin: {origin}\r\nAccess-Control-Request-Method: POST\r\n"
        f"Access-Control-Request-Headers: {headers}\r\n\r\n"
    ).encode()


async def test_pages_of_a_configured_origin_may_send(start):
    async with start(cors_origins=(SHOP,)) as running, connect(running) as connection:
        connection.writer.write(preflight(SHOP))
        status, headers = await connection.read_response()
        assert (status, headers["access-control-allow-origin"]) == (200, SHOP)
        assert headers["access-control-allow-methods"] == "POST"
        assert "x-custom" in headers["access-control-allow-headers"]
        for content, expected in ((request_body(), 200), (b"nonsense", 400)):
            connection.writer.write(encode_post(content, f"Origin: {SHOP}"))
            status, headers = await connection.read_response()
            assert (status, headers["access-control-allow-origin"]) == (expected, SHOP)


@pytest.mark.parametrize("origins", [(SHOP,), ("*",)])
async def test_beacons_may_send_credentials(start, origins):
    async with start(cors_origins=origins) as running, connect(running) as connection:
        for data in (
            preflight(SHOP, "content-type"),
            encode_post(request_body(), f"Origin: {SHOP}"),
            encode_post(b"x", f"Origin: {SHOP}"),
        ):
            connection.writer.write(data)
            _, headers = await connection.read_response()
            assert headers["access-control-allow-credentials"] == "true"
            assert headers["access-control-allow-origin"] == SHOP  # browsers do not accept `*` with credentials


@pytest.mark.parametrize("origins", [(), (SHOP,)])
async def test_pages_of_other_origins_may_not_send(start, origins):
    async with start(cors_origins=origins) as running, connect(running) as connection:
        connection.writer.write(preflight("https://evil.example"))
        status, headers = await connection.read_response()
        assert (status >= 400, "access-control-allow-origin" in headers) == (True, False)
