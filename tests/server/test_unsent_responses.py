"""Responses that their clients do not take have one bound together, and do not last."""

import asyncio
import socket
from contextlib import AsyncExitStack

import pytest
from spanhouse_query.http_api import unsent_responses
from spanhouse_query.http_api.adapter import ERROR_FORMAT
from spanhouse_query.http_api.middleware import DisconnectMiddleware
from spanhouse_query.http_api.unsent_responses import FREE_BYTES, UNSENT, assign_response
from spanhouse_server.http.server import HttpServers
from starlette.responses import Response, StreamingResponse

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

SIZE = 16 << 20  # more than the kernel takes
EVENT = bytes(SIZE)


@pytest.fixture
def anyio_backend():
    return "asyncio"


class Server:
    """running: the number of requests whose application has not returned."""

    def __init__(self, stack, address):
        self.stack, self.address = stack, address
        self.servers = HttpServers()
        self.running = 0

    async def app(self, scope, receive, send):
        async def chunks(chunk):
            yield chunk()

        self.running += 1
        try:
            match scope["path"]:
                case "/large":
                    response = Response(bytes(SIZE))
                case "/other-tenant":
                    assign_response("other")
                    response = Response(bytes(SIZE))
                case "/stream":
                    response = StreamingResponse(chunks(lambda: bytes(SIZE)))
                case "/shared-event":
                    response = StreamingResponse(chunks(lambda: EVENT), media_type="text/event-stream")
                case "/own-event":
                    response = StreamingResponse(chunks(lambda: bytes(SIZE)), media_type="text/event-stream")
                case "/query":
                    scope["state"][ERROR_FORMAT] = lambda problem, _: Response(problem.detail, problem.status)
                    response = await asyncio.Future()
                case "/endless":
                    response = await asyncio.Future()
                case _:
                    response = Response(bytes(2 * FREE_BYTES))
            await response(scope, receive, send)
        finally:
            self.running -= 1

    async def ask(self, *paths):
        """Send requests on a new connection, which reads only when the test does."""
        connection = self.stack.enter_context(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.setblocking(False)
        await asyncio.get_running_loop().sock_connect(connection, self.address)
        headers = [*["keep-alive"] * (len(paths) - 1), "close"]
        for path, header in zip(paths, headers, strict=True):
            connection.sendall(f"GET {path} HTTP/1.1\r\nConnection: {header}\r\n\r\n".encode())
        return connection


@pytest.fixture
async def server(monkeypatch, caplog):
    monkeypatch.setattr(unsent_responses, "MAX_BYTES", 2 * SIZE)
    async with AsyncExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        server = Server(stack, listener.getsockname())
        await server.servers.start(DisconnectMiddleware(server.app), listener)
        yield server
        await server.servers.stop()
    assert (UNSENT.size, server.running) == (0, 0)
    assert [record.message for record in caplog.get_records("call") if record.levelname == "ERROR"] == []


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


async def read(connection, size=1 << 20):
    try:
        return await asyncio.get_running_loop().sock_recv(connection, size)
    except ConnectionResetError:
        return b""


async def read_all(connection):
    data = bytearray()
    while part := await read(connection):
        data += part
    return data


async def test_event_of_many_subscribers_counts_once_and_reaches_all(server):
    connections = [await server.ask("/shared-event") for _ in range(3)]
    await until(lambda: server.running == 3 and UNSENT.size)

    assert UNSENT.size == SIZE
    assert [(await read_all(connection)).count(0) for connection in connections] == [SIZE] * 3


@pytest.mark.parametrize("paths", [["/large"], ["/stream"], ["/own-event"], ["/large", "/large"]])
async def test_connection_that_takes_nothing_is_aborted(server, monkeypatch, caplog, paths):
    monkeypatch.setattr(unsent_responses, "_STALL_SECONDS", 0.1)
    monkeypatch.setattr(unsent_responses, "_CHECK_SECONDS", 0.05)
    connection = await server.ask(*paths)
    await until(lambda: "has taken nothing" in caplog.text and not server.running)

    assert len(await read_all(connection)) < SIZE


async def test_stalled_client_gives_way_to_one_that_reads(server, monkeypatch):
    monkeypatch.setattr(unsent_responses, "_CHECK_SECONDS", 0.05)
    stalled = await server.ask("/large")
    await until(lambda: UNSENT.size and UNSENT.make_room(SIZE, ""))

    assert (await read_all(await server.ask("/large"))).endswith(bytes(SIZE))
    assert len(await read_all(stalled)) < SIZE


async def test_reading_client_keeps_its_answer_while_other_large_ones_of_its_tenant_are_refused(server, monkeypatch):
    monkeypatch.setattr(unsent_responses, "_CHECK_SECONDS", 600)
    reading = await server.ask("/large")
    await until(lambda: UNSENT.size)

    for path in ("/large", "/stream"):
        assert (await read_all(await server.ask(path))).startswith(b"HTTP/1.1 503")
    assert len(await read_all(await server.ask("/own-event"))) < FREE_BYTES
    assert (await read_all(await server.ask("/small"))).endswith(bytes(2 * FREE_BYTES))
    assert (await read_all(await server.ask("/other-tenant"))).endswith(bytes(SIZE))
    assert (await read_all(reading)).endswith(bytes(SIZE))


async def test_reader_that_takes_less_than_the_buffers_hold_makes_progress(server, monkeypatch):
    clock = [0.0]
    monkeypatch.setattr(unsent_responses, "time", type("Clock", (), {"monotonic": lambda: clock[0]}))
    monkeypatch.setattr(unsent_responses, "_CHECK_SECONDS", 0.01)
    connection = await server.ask("/large")
    await until(lambda: UNSENT.size)

    data = bytearray()
    for _ in range(20):
        data += await read(connection)
        await asyncio.sleep(0.05)
        clock[0] += 5

    assert len(data) < 1 << 20
    assert (data + await read_all(connection)).endswith(bytes(SIZE))


async def test_queries_end_before_the_collector_stops_and_uploads_go_on(server):
    query, _ = await server.ask("/query"), await server.ask("/endless")
    await until(lambda: server.running == 2)

    server.servers.drain()

    assert (await read_all(query)).endswith(b"\r\n\r\nthe service is stopping; try again")
    assert server.running == 1


async def test_stop_answers_running_requests_and_logs_no_error(server):
    running, _ = await server.ask("/endless"), await server.ask("/large")
    await until(lambda: server.running == 2)

    await server.servers.stop()

    response = await read_all(running)
    assert response.startswith(b"HTTP/1.1 503")
    assert b"the service is stopping" in response
