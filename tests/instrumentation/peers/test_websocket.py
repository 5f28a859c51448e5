import asyncio
from contextlib import asynccontextmanager

import aiohttp
import pytest
import websockets
from aiohttp import web
from spanhouse_instrumentation.peers import Channel, handle_messages, send_message

from tests.instrumentation.peers.recording import Recording, service_map_calls


@asynccontextmanager
async def websockets_server(handle):
    async with websockets.serve(handle, "127.0.0.1", 0) as server:
        yield f"ws://127.0.0.1:{next(iter(server.sockets)).getsockname()[1]}"


@asynccontextmanager
async def aiohttp_server(handle):
    async def serve(request):
        websocket = web.WebSocketResponse()
        await websocket.prepare(request)
        await handle(websocket)
        return websocket

    app = web.Application()
    app.router.add_get("/", serve)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"ws://127.0.0.1:{runner.addresses[0][1]}"
    await runner.cleanup()


@asynccontextmanager
async def aiohttp_client(url):
    async with aiohttp.ClientSession() as session, session.ws_connect(url) as websocket:
        yield websocket


@pytest.mark.parametrize("server", [websockets_server, aiohttp_server])
@pytest.mark.parametrize("client", [websockets.connect, aiohttp_client])
def test_question_and_answer_have_one_trace(server, client):
    recording = Recording()
    first = Channel("chat", trust="trust", tracer_provider=recording.create_provider("ours"))
    second = Channel("chat", trust="trust", tracer_provider=recording.create_provider("theirs"))
    answers = []

    async def handle(websocket):
        async def answer(question):
            await send_message(websocket, question * 2, channel=second)

        await handle_messages(websocket, answer, channel=second)

    async def ask():
        async with server(handle) as url, client(url) as websocket:

            async def store(answer):
                answers.append(answer)
                if len(answers) == 2:
                    await websocket.close()

            await send_message(websocket, "ü", channel=first)
            await send_message(websocket, b"\0", channel=first)
            await handle_messages(websocket, store, channel=first)

    asyncio.run(ask())
    assert answers == ["üü", b"\0\0"]
    assert len({span.context.trace_id for span in recording.spans}) == 2
    assert service_map_calls(recording.encode_spans()) == {("ours", "theirs"): 2, ("theirs", "ours"): 2}
