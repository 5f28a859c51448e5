"""gRPC clients and servers. With the argument `manual`, the program also uses OpenTelemetry's instrumentors."""

import asyncio
import logging
import queue
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import grpc
from cases import case, run_cases

METADATA = (("tag", "a"), ("tag", "b"), ("tag-bin", b"\xff"), ("baggage", "tenant=7"))
logging.getLogger("grpc").setLevel(logging.CRITICAL)
events = queue.SimpleQueue()


def echo(_request, context):
    context.disable_next_message_compression()
    metadata = [tuple(pair) for pair in context.invocation_metadata() if pair[0] != "traceparent"]
    return repr((type(context), metadata)).encode()


def collect(requests, context):
    return b"".join(requests) + echo(b"", context)


def wait(_request, context):
    has_ended = threading.Event()
    context.add_callback(has_ended.set)
    events.put("started")
    has_ended.wait()
    events.put("ended")
    return b""


def watch(request, context):
    yield b"first"
    yield wait(request, context)


def push(_request, _context, send):
    send(b"pushed")
    send(None)


push.experimental_non_blocking = True


async def aio_write(request, context):
    await context.write(echo(request, context))


async def aio_watch(_request, _context):
    try:
        yield b"first"
        await asyncio.Event().wait()
    finally:
        events.put("ended")


async def aio_abort(_request, context):
    await context.abort(grpc.StatusCode.UNAVAILABLE, "closed")


unary, streaming = grpc.unary_unary_rpc_method_handler, grpc.unary_stream_rpc_method_handler
METHODS = {
    "Ping": unary(lambda request, _context: request),
    "Echo": unary(echo),
    "List": streaming(lambda *call: iter([echo(*call)])),
    "Collect": grpc.stream_unary_rpc_method_handler(collect),
    "Chat": grpc.stream_stream_rpc_method_handler(lambda requests, context: (echo(r, context) for r in requests)),
    "Wait": unary(wait),
    "Watch": streaming(watch),
    "Push": streaming(push),
    "Abort": unary(lambda _request, context: context.abort(grpc.StatusCode.NOT_FOUND, "no tea")),
    "Crash": unary(lambda *_call: 1 / 0),
    "AioWrite": streaming(aio_write),
    "AioWatch": streaming(aio_watch),
    "AioAbort": unary(aio_abort),
}
HANDLERS = [grpc.method_handlers_generic_handler(service, METHODS) for service in ("Stock", "Excluded")]


@case
def unary_responses():
    results = []
    for method, request in (
        (channel.unary_unary("/Stock/Echo"), bytes),
        (channel.stream_unary("/Stock/Collect"), partial(iter, [b"a", b"b"])),
    ):
        response, call = method.with_call(request(), metadata=METADATA)
        future = method.future(request(), metadata=METADATA)
        results += [type(method), method(request(), None, METADATA), response, type(call), future.result()]
    return type(channel), results


@case
def streamed_responses():
    calls = [
        channel.unary_stream("/Stock/List")(b"", metadata=METADATA),
        channel.stream_stream("/Stock/Chat")(iter([b"a", b"b"]), metadata=METADATA),
        channel.unary_stream("/Stock/Push")(b""),
    ]
    return [(type(call), list(call), call.code()) for call in calls]


@case
def cancelled_stream():
    call = channel.unary_stream("/Stock/Watch")(b"")
    return next(call), events.get(), call.cancel(), events.get()


@case
def dropped_stream():
    call = channel.unary_stream("/Stock/Watch")(b"")
    result = next(call), events.get()
    del call
    return result, events.get()


@case
def deadline():
    with socket.create_server(("127.0.0.1", 0)) as silent_server:
        channel = grpc.insecure_channel(f"127.0.0.1:{silent_server.getsockname()[1]}")
        return channel.unary_unary("/Stock/Echo").future(b"", timeout=0.05, wait_for_ready=True).code()


@case
def abort():
    try:
        return channel.unary_unary("/Stock/Abort")(b"")
    except grpc.RpcError as error:
        return type(error), error.code(), error.details()


@case
def crash():
    return channel.unary_unary("/Stock/Crash").future(b"").details()


@case
def method_without_service():
    return channel.unary_unary("Echo").future(b"").code()


@case
def invalid_metadata_fails():
    channel.unary_unary("/Stock/Echo")(b"", metadata={"tag": "a"})


@case
def excluded_service():
    return channel.unary_unary("/Excluded/Echo")(b"")


@case
def interceptor():
    class Login(grpc.UnaryUnaryClientInterceptor):
        def intercept_unary_unary(self, continuation, details, request):
            return continuation(details._replace(metadata=METADATA), request)

    return grpc.intercept_channel(channel, Login()).unary_unary("/Stock/Echo")(b"")


@case
async def aio_calls():
    async with grpc.aio.insecure_channel(aio_target) as channel:
        calls = [
            channel.unary_unary("/Stock/Echo")(b"", metadata=METADATA),
            channel.stream_unary("/Stock/Collect")([b"a"], metadata=grpc.aio.Metadata(*METADATA)),
        ]
        streams = [
            channel.unary_stream("/Stock/List")(b"", metadata=METADATA),
            channel.unary_stream("/Stock/AioWrite")(b""),
            channel.stream_stream("/Stock/Chat")(metadata=METADATA),
        ]
        await streams[2].write(b"a")
        await streams[2].done_writing()
        results = [(type(call), await call) for call in calls]
        return results + [(type(call), await call.read(), await call.read(), await call.code()) for call in streams]


@case
async def aio_cancelled_task():
    async with grpc.aio.insecure_channel(target) as channel:
        task = asyncio.ensure_future(channel.unary_unary("/Stock/Wait")(b""))
        return await asyncio.to_thread(events.get), task.cancel(), await asyncio.to_thread(events.get)


@case
async def aio_cancelled_stream():
    async with grpc.aio.insecure_channel(aio_target) as channel:
        call = channel.unary_stream("/Stock/AioWatch")(b"")
        return await call.read(), call.cancel(), await asyncio.to_thread(events.get)


@case
async def aio_invalid_metadata_fails():
    async with grpc.aio.insecure_channel(aio_target) as channel:
        await channel.unary_unary("/Stock/Echo")(b"", metadata=[("tag", 5)])


@case
async def aio_interceptor_and_abort():
    seen_metadata = []

    class Login(grpc.aio.UnaryUnaryClientInterceptor):
        async def intercept_unary_unary(self, continuation, details, request):
            seen_metadata.append(details.metadata)
            return await continuation(details, request)

    async with grpc.aio.insecure_channel(aio_target, None, None, [Login()]) as channel:
        call = channel.unary_unary("/Stock/AioAbort")(b"", metadata=METADATA)
        return await call.code(), await call.details(), seen_metadata


async def aio_ping():
    async with grpc.aio.insecure_channel(target) as channel:
        await channel.unary_unary("/Stock/Ping")(b"")


if "manual" in sys.argv:
    from opentelemetry.instrumentation import grpc as upstream

    upstream.GrpcInstrumentorClient().instrument()
    upstream.GrpcInstrumentorServer().instrument()
    upstream.GrpcAioInstrumentorClient().instrument()

loop = asyncio.new_event_loop()
asyncio.set_event_loop(loop)
with ThreadPoolExecutor(8) as pool:
    server, aio_server = grpc.server(pool, HANDLERS), grpc.aio.server(pool, HANDLERS, [])
    target, aio_target = (f"127.0.0.1:{each.add_insecure_port('127.0.0.1:0')}" for each in (server, aio_server))
    server.start()
    loop.run_until_complete(aio_server.start())
    with grpc.insecure_channel(target) as channel:
        if "manual" in sys.argv:
            channel.unary_unary("/Stock/Ping")(b"")
            loop.run_until_complete(aio_ping())
        else:
            run_cases(loop.run_until_complete)
    loop.run_until_complete(aio_server.stop(60))
    server.stop(60).wait()
