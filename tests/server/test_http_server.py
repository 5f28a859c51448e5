import asyncio
from contextlib import asynccontextmanager
from socket import create_server
from types import SimpleNamespace

import pytest
from spanhouse_server.http import protocol
from spanhouse_server.http import server as http_server
from spanhouse_server.http.server import HttpServers
from starlette.requests import Request
from starlette.responses import PlainTextResponse

pytestmark = pytest.mark.anyio
GET = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
KIB = 1 << 10


@pytest.fixture
def anyio_backend():
    return "asyncio"


async def echo(scope, receive, send):
    """Respond with the method, the path and the body of the request."""
    request = Request(scope, receive)
    body = await request.body()
    await PlainTextResponse(f"{request.method} {request.url.path} {body.decode()}|")(scope, receive, send)


@asynccontextmanager
async def connect(app=echo):
    """Run a server, and yield it with a connection."""
    servers = HttpServers()
    with create_server(("127.0.0.1", 0)) as listener:
        address = listener.getsockname()
        await servers.start(app, listener)
        reader, writer = await asyncio.open_connection(*address)
        try:
            yield servers, reader, writer
        finally:
            writer.close()
            await servers.stop()


@pytest.mark.slow
@pytest.mark.parametrize("data", [b"", b"G", GET[:-2], GET + b"GET / HT"])
async def test_connection_with_incomplete_headers_is_closed(monkeypatch, data):
    monkeypatch.setattr(protocol, "_HEADER_TIMEOUT", 0.2)
    monkeypatch.setattr(http_server, "_KEEP_ALIVE_SECONDS", 0.2)
    async with connect() as (_, reader, writer):
        writer.write(data)
        responses = await reader.read()  # until the connection is closed
        assert responses.count(b"HTTP/1.1 200") == data.count(b"\r\n\r\n")


@pytest.mark.slow
async def test_header_timeout_does_not_close_idle_connections(monkeypatch):
    monkeypatch.setattr(protocol, "_HEADER_TIMEOUT", 0.2)
    async with connect() as (_, reader, writer):
        for _ in range(3):
            writer.write(GET)
            assert (await reader.readuntil(b"|")).startswith(b"HTTP/1.1 200")
            await asyncio.sleep(0.4)


def test_idle_connections_outlast_export_intervals_and_load_balancers():
    assert http_server._KEEP_ALIVE_SECONDS > 600


async def test_draining_server_closes_connections_after_their_response():
    async with connect() as (servers, reader, writer):
        writer.write(GET)
        assert b"connection: close" not in await reader.readuntil(b"|")
        servers.drain()
        writer.write(GET)
        response = await reader.read()  # until the connection is closed
    assert response.startswith(b"HTTP/1.1 200")
    assert b"connection: close\r\n" in response


@pytest.mark.slow
@pytest.mark.parametrize(
    "headers",
    [
        "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAAA",
        "Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13",
        "Connection: Upgrade, close\r\nUpgrade: TLS/1.2, h2c",
    ],
)
@pytest.mark.parametrize(
    "body", ["Content-Length: 5\r\n\r\nspans", "Transfer-Encoding: chunked\r\n\r\n2\r\nsp\r\n3\r\nans\r\n0\r\n\r\n"]
)
async def test_request_with_upgrade_offer_keeps_its_body(headers, body):
    request = f"POST /v1/traces HTTP/1.1\r\nHost: x\r\n{headers}\r\n{body}".encode()
    async with connect() as (_, reader, writer):
        for part in (request[:50], request[50:-7], request[-7:]):
            writer.write(part)
            await writer.drain()
        assert (await reader.readuntil(b"|")).endswith(b"\r\n\r\nPOST /v1/traces spans|")


@pytest.mark.parametrize("hosts", [b"", b"Host: x\r\nHost: x\r\n"], ids=["missing", "repeated"])
async def test_host_header_can_be_missing_or_repeated(hosts):
    async with connect() as (_, reader, writer):
        writer.write(b"GET / HTTP/1.1\r\n%sConnection: close\r\n\r\n" % hosts)
        assert (await reader.read()).startswith(b"HTTP/1.1 200")


async def test_pipelined_requests_with_upgrade_offers_are_answered_in_order():
    headers = b"Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 1\r\n\r\n"
    async with connect() as (_, reader, writer):
        writer.write(b"".join(b"POST /%d HTTP/1.1\r\n%s%d" % (number, headers, number) for number in range(5)) + GET)
        responses = [(await reader.readuntil(b"|")).rpartition(b"\r\n")[2] for _ in range(6)]
        assert responses == [b"POST /%d %d|" % (number, number) for number in range(5)] + [b"GET / |"]


@pytest.mark.slow
async def test_pipelined_requests_are_read_as_fast_as_they_are_answered():
    count, pipeline_lengths = 5000, []

    async def record_pipeline(scope, receive, send):
        connections = servers._servers[0].server_state.connections
        pipeline_lengths.extend(len(connection.pipeline) for connection in connections)
        await echo(scope, receive, send)

    async with connect(record_pipeline) as (servers, reader, writer):
        body = b"x" * 400
        for number in range(count):
            writer.write(b"POST /%d HTTP/1.1\r\nContent-Length: 400\r\n\r\n%s" % (number, body))
        for number in range(count):
            assert (await reader.readuntil(b"|")).endswith(b"POST /%d %s|" % (number, body))
    assert max(pipeline_lengths) < 1000


@pytest.mark.slow
async def test_upgrade_offer_works_with_expect_continue():
    headers = b"Connection: Upgrade\r\nUpgrade: h2c\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n"
    async with connect() as (_, reader, writer):
        writer.write(b"POST / HTTP/1.1\r\n" + headers)
        assert await reader.readuntil(b"\r\n\r\n") == b"HTTP/1.1 100 Continue\r\n\r\n"
        writer.write(b"spans")
        assert (await reader.readuntil(b"|")).endswith(b"POST / spans|")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requested_path", "path"),
    [("/v1/traces/", "/v1/traces"), ("//v1/traces", "/v1/traces"), ("/", "/"), ("//", "/"), ("/a%2F/?b=/", "/a/")],
)
async def test_extra_slashes_in_paths_are_removed(requested_path, path):
    async with connect() as (_, reader, writer):
        writer.write(f"POST {requested_path} HTTP/1.1\r\nContent-Length: 5\r\n\r\nspans".encode())
        assert (await reader.readuntil(b"|")).endswith(f"POST {path} spans|".encode())


LARGE_REQUESTS = {
    "one value": b"GET / HTTP/1.1\r\nX: " + b"x" * (1 << 20),
    "one name": b"GET / HTTP/1.1\r\n" + b"x" * (1 << 20),
    "values": b"GET / HTTP/1.1\r\n" + b"X: %s\r\n" % (b"x" * KIB) * 100,
    "many small headers": b"GET / HTTP/1.1\r\n" + b"a:b\r\n" * 2000,
    "trailers": b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n" + b"X: %s\r\n" % (b"x" * KIB) * 100,
    "chunk extension": b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5;x=" + b"x" * (1 << 20),
}


@pytest.mark.slow
@pytest.mark.parametrize("data", LARGE_REQUESTS.values(), ids=LARGE_REQUESTS)
async def test_headers_above_64_kib_are_rejected_while_they_arrive(monkeypatch, data):
    monkeypatch.setattr(protocol, "_REJECTION_READ_SECONDS", 0.1)
    monkeypatch.setattr(protocol, "_HEADER_TIMEOUT", 3600)
    async with connect() as (_, reader, writer):
        writer.write(data)
        response = await reader.readuntil(b"KiB\n")
        assert response.startswith(b"HTTP/1.1 431 ")
        assert b"connection: close\r\n" in response
        assert await reader.read() == b""


@pytest.mark.slow
async def test_headers_below_64_kib_are_accepted():
    async with connect() as (_, reader, writer):
        writer.write(GET[:-2] + b"X: %s\r\n" % (b"x" * KIB) * 50 + b"\r\n")
        assert (await reader.readuntil(b"|")).startswith(b"HTTP/1.1 200")


async def test_long_url_is_rejected_with_an_alternative():
    async with connect() as (_, reader, writer):
        writer.write(b"GET /?query=" + b"x" * (1 << 20))
        response = await reader.readuntil(b"\n\r\n") + await reader.readuntil(b"\n")
        assert response.startswith(b"HTTP/1.1 414 ")
        assert b"as a form" in response


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "hint"),
    [
        (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", b"otlp_grpc"),
        (b"\x16\x03\x01\x02\x00\x01", b"tls_cert"),
        (b"hello\r\n", b"HTTP/1.1"),
    ],
)
async def test_other_protocols_are_rejected_with_a_hint(data, hint):
    async with connect() as (_, reader, writer):
        writer.write(data)
        response = await reader.readuntil(b"\r\n\r\n") + await reader.readuntil(b"\n")
        assert response.startswith(b"HTTP/1.1 400 ")
        assert hint in response.splitlines()[-1]


async def test_requests_before_an_invalid_one_are_answered():
    async with connect() as (_, reader, writer):
        writer.write(GET + GET + b"nonsense\r\n\r\n")
        responses = await reader.read()
        assert responses.count(b"HTTP/1.1 200") == 2
        assert responses.endswith(b"GET / |")


@pytest.mark.slow
async def test_trailers_are_not_added_to_the_headers():
    header_names = []

    async def record_headers(scope, receive, send):
        await Request(scope, receive).body()
        header_names.extend(name for name, _ in scope["headers"])
        await PlainTextResponse("|")(scope, receive, send)

    async with connect(record_headers) as (_, reader, writer):
        writer.write(b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX-Scope-OrgID: other\r\n\r\n")
        await reader.readuntil(b"|")
    assert header_names == [b"transfer-encoding"]


@pytest.mark.slow
async def test_responses_have_the_current_date(monkeypatch):
    async with connect() as (_, reader, writer):
        for now, date in ((0.5e9, b"Tue, 05 Nov 1985 00:53:20"), (1e9, b"Sun, 09 Sep 2001 01:46:40")):
            monkeypatch.setattr(protocol, "time", SimpleNamespace(time=lambda now=now: now))
            writer.write(GET)
            assert b"\r\ndate: %s GMT\r\n" % date in await reader.readuntil(b"|")
