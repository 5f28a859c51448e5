import asyncio
import gzip
import json
from contextlib import ExitStack

import grpc
import pytest
from google.rpc.status_pb2 import Status
from grpc import aio
from spanhouse_collector import receiver
from spanhouse_collector.admission import request_limiter
from spanhouse_collector.admission.request_limiter import RequestLimiter
from spanhouse_collector.errors import MalformedRequest, RetryableError

from tests.collector.conftest import EXPORT, wait_until
from tests.collector.empty_requests import EMPTY_RESOURCES, EMPTY_SCOPES, EMPTY_SPANS
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.support.clock import Clock
from tests.support.spans import request, span

MIB = 1 << 20
BODY = request_body()


def test_single_request_gets_memory_beyond_the_limit():
    limiter = RequestLimiter(100, max_requests=10)
    with limiter.slot("shop") as large:
        large.reserve(60)
        large.reserve(60)
        with limiter.slot("shop") as other, pytest.raises(RetryableError):
            other.reserve(1)
    with limiter.slot("shop") as first, limiter.slot("shop") as second:
        first.reserve(50)
        second.reserve(44)  # the rest is for other tenants
        with pytest.raises(RetryableError):
            first.reserve(1)
    assert limiter.reserved_bytes == 0


def test_delay_depends_on_the_speed_of_earlier_requests():
    clock = Clock()
    limiter = RequestLimiter(1066, max_requests=10, clock=clock)
    slots = [limiter.slot("shop") for _ in range(10)]
    for slot in slots:
        slot.__enter__()
        slot.reserve(100)
    for _ in range(50):  # a request ends and another starts every half second
        clock.now += 0.5
        slots.pop(0).__exit__(None, None, None)
        slots.append(limiter.slot("shop").__enter__())
        slots[-1].reserve(100)
    for refused_call in (lambda: limiter.slot("shop").__enter__(), lambda: slots[0].reserve(1)):
        with pytest.raises(RetryableError) as error:
            refused_call()
        assert 4.5 <= error.value.retry_after <= 8


def test_refused_requests_do_not_shorten_the_delay():
    clock = Clock()
    limiter = RequestLimiter(1066, max_requests=10, clock=clock)
    slots = [limiter.slot("shop").__enter__() for _ in range(9)]
    for slot in slots:
        slot.reserve(100)
    for _ in range(200):
        clock.now += 0.05
        slot = limiter.slot("shop").__enter__()
        slot.reserve(1)
        slot.__exit__(MalformedRequest, MalformedRequest("invalid"), None)
    limiter.slot("shop").__enter__()
    for refused_call in (lambda: limiter.slot("shop").__enter__(), lambda: slots[0].reserve(500)):
        with pytest.raises(RetryableError) as error:
            refused_call()
        assert error.value.retry_after >= 9


def test_large_requests_do_not_use_the_memory_of_small_ones():
    limiter = RequestLimiter(100 * MIB, max_requests=10)
    with limiter.slot("shop") as large, limiter.slot("shop") as small, limiter.slot("shop") as other:
        for _ in range(100):
            large.reserve(MIB)
        small.reserve(MIB)
        with pytest.raises(RetryableError):
            other.reserve(2 * MIB)
        assert limiter.reserved_bytes == 101 * MIB
    assert limiter.reserved_bytes == 0


@pytest.mark.slow
@pytest.mark.anyio
async def test_large_requests_do_not_block_others(start):
    many_spans = request({"web": [span(attributes={"text": "x" * 300})] * 25_000}).SerializeToString()
    bodies = [gzip.compress(body) for body in (EMPTY_SPANS, EMPTY_SCOPES, EMPTY_RESOURCES, many_spans)]
    async with start() as running:
        large_requests = [asyncio.create_task(running.post(body, content_encoding="gzip")) for body in bodies]
        while not all(task.done() for task in large_requests):
            assert (await running.post(request_body())).status_code == 200
        assert [(await task).status_code for task in large_requests] == [413, 413, 413, 200]


@pytest.mark.slow
@pytest.mark.anyio
async def test_max_items_applies_to_json(start):
    document = {"resourceSpans": [{"scopeSpans": [{"spans": [{}, {}, {}]}]}]}
    async with start(max_items=2) as running:
        response = await running.post(json.dumps(document).encode(), content_type="application/json")
        assert (response.status_code, "more than 2 spans" in response.json()["message"]) == (413, True)


@pytest.mark.slow
@pytest.mark.anyio
async def test_errors_have_no_traceback_that_keeps_the_body_in_memory(start, monkeypatch):
    errors = []
    handle_error = receiver.Receiver.handle_error

    def record_error(*arguments):
        errors.append(handle_error(*arguments))
        return errors[-1]

    monkeypatch.setattr(receiver.Receiver, "handle_error", record_error)
    async with start() as running:
        await running.post(b"nonsense")
        with pytest.raises(aio.AioRpcError):
            await running.export(b"nonsense")
    assert [error.__traceback__ for error in errors] == [None, None]


@pytest.mark.slow
@pytest.mark.anyio
async def test_request_of_64_mib_is_stored_once_over_both_protocols(start):
    spans = [span(attributes={"text": "x" * 60_000}) for _ in range(1100)]
    body = request({"web": spans}).SerializeToString()
    assert 63 * MIB < len(body) <= 64 * MIB
    async with start() as running:
        assert (await running.post(gzip.compress(body, 1), content_encoding="gzip")).status_code == 200
        options = [("grpc.max_send_message_length", 64 * MIB)]
        async with aio.insecure_channel(running.collector.grpc_address, options=options) as channel:
            assert await channel.unary_unary(EXPORT)(body) == b""
        await running.wait_for_spans(1100)
        assert running.status["requests"] == {"accepted": 1, "duplicate": 1}


class SlowClient:
    """A client that has sent half of its body."""

    def __init__(self, reader, writer):
        self.reader = reader
        self._writer = writer

    @classmethod
    async def connect(cls, running, size):
        reader, writer = await asyncio.open_connection(*running.address.split(":"))
        head = f"POST /v1/traces HTTP/1.1\r\nhost: x\r\ncontent-type: application/x-protobuf\r\ncontent-length: {size}"
        writer.write(head.encode() + b"\r\n\r\n" + bytes(size // 2))
        await writer.drain()
        return cls(reader, writer)

    async def disconnect(self):
        self._writer.close()
        await self._writer.wait_closed()


@pytest.fixture(autouse=True)
def long_read_timeout(monkeypatch):
    """Keep the timeouts from releasing memory that a disconnect must release."""
    monkeypatch.setattr(request_limiter, "_STALL_SECONDS", 3600)
    monkeypatch.setattr(receiver, "_READ_TIMEOUT", 3600)


async def wait_for_reserved_bytes(running, size):
    await wait_until(lambda: running.collector._receiver.limiter.reserved_bytes == size)


@pytest.mark.slow
@pytest.mark.anyio
async def test_unfinished_bodies_count_towards_the_memory_limit(start):
    async with start(pending_bytes=MIB) as running:
        clients = [await SlowClient.connect(running, MIB - 100_000) for _ in range(2)]
        await wait_for_reserved_bytes(running, MIB - 100_000)
        response = await running.post(bytes(MIB // 2))
        assert (response.status_code, int(response.headers["retry-after"])) == (503, 1)
        assert "memory limit" in Status.FromString(response.content).message
        with pytest.raises(aio.AioRpcError) as error:
            await running.export(bytes(MIB // 2))
        assert error.value.code() is grpc.StatusCode.UNAVAILABLE
        for client in clients:
            await client.disconnect()
        await wait_for_reserved_bytes(running, 0)
        assert (await running.post(BODY)).status_code == 200


@pytest.mark.anyio
async def test_requests_beyond_max_requests_get_a_retryable_error(start):
    async with start(max_requests=2) as running:
        clients = [await SlowClient.connect(running, 1000) for _ in range(2)]
        await wait_for_reserved_bytes(running, 1000)
        response = await running.post(BODY)
        assert (response.status_code, response.headers["retry-after"]) == (503, "1")
        assert "max_requests is 2" in Status.FromString(response.content).message
        with pytest.raises(aio.AioRpcError) as error:
            await running.export(BODY)
        assert error.value.code() is grpc.StatusCode.UNAVAILABLE
        assert "grpc-status-details-bin" in dict(error.value.trailing_metadata() or ())
        for client in clients:
            await client.disconnect()
        await wait_for_reserved_bytes(running, 0)
        assert (await running.post(BODY)).status_code == 200


@pytest.mark.slow
@pytest.mark.anyio
async def test_grpc_call_is_refused_before_its_message_arrives(start):
    async def send_nothing():
        await asyncio.Event().wait()
        yield b""

    async with start(max_requests=1) as running:
        export = running.channel.stream_unary(EXPORT)
        calls = [asyncio.ensure_future(export(send_nothing())) for _ in range(2)]
        done, pending = await asyncio.wait(calls, return_when="FIRST_COMPLETED")
        with pytest.raises(aio.AioRpcError, match="max_requests is 1"):
            await done.pop()
        for call in pending:
            call.cancel()


class Uploads(ExitStack):
    """Requests whose bodies are being read. aborted: the names of those that had to give way."""

    def __init__(self, **limits):
        super().__init__()
        self.clock, self.aborted = Clock(), []
        self.limiter = RequestLimiter(**limits, clock=self.clock)

    def begin(self, name, size=100):
        slot = self.enter_context(self.limiter.slot(tenant=name[0]))
        self.enter_context(self.limiter.uploading(slot, lambda: self.aborted.append(name)))
        slot.reserve(size)
        return slot


def test_stalled_upload_gives_way_and_one_that_makes_progress_does_not():
    with Uploads(max_bytes=MIB, max_requests=2) as uploads:
        fast, trickling = uploads.begin("a-fast"), uploads.begin("a-trickling")
        with pytest.raises(RetryableError, match="max_requests"):
            uploads.begin("a-early")
        uploads.clock.now += request_limiter._STALL_SECONDS
        fast.reserve(20_000)
        trickling.reserve(1)

        uploads.begin("a-new")

        with pytest.raises(RetryableError, match="max_requests"):
            uploads.begin("a-late")
        with pytest.raises(RetryableError, match="stalled"):
            trickling.reserve(1)
        assert uploads.aborted == ["a-trickling"]
    assert (uploads.limiter.requests, uploads.limiter.reserved_bytes) == (0, 0)


def test_stalled_uploads_give_up_as_much_memory_as_is_needed():
    with Uploads(max_bytes=1600, max_requests=10) as uploads:
        uploads.begin("a-empty", 0)
        for name in ("a1", "a2", "a3"):
            uploads.begin(name, 500)
        uploads.clock.now += request_limiter._STALL_SECONDS
        uploads.begin("b", 600)
        assert uploads.aborted == ["a1", "a2"]


def test_flood_neither_takes_the_last_slots_nor_evicts_a_smaller_tenant():
    with Uploads(max_bytes=MIB, max_requests=32) as uploads:
        uploads.begin("b-slow")
        uploads.clock.now += request_limiter._STALL_SECONDS
        for _ in range(29):
            uploads.begin("a")
        with pytest.raises(RetryableError, match="max_requests"):
            uploads.begin("a")
        uploads.begin("c")
        assert uploads.aborted == []


@pytest.mark.slow
@pytest.mark.anyio
async def test_stalled_uploads_give_way_over_both_protocols(start, monkeypatch):
    async def send_nothing():
        await asyncio.Event().wait()
        yield b""

    monkeypatch.setattr(request_limiter, "_STALL_SECONDS", 0)
    async with start(max_requests=1) as running:
        client = await SlowClient.connect(running, 1000)
        await wait_for_reserved_bytes(running, 500)
        await running.export(request_body())
        assert (await client.reader.readline()).startswith(b"HTTP/1.1 503 ")
        await client.disconnect()

        call = running.channel.stream_unary(EXPORT)(send_nothing())
        await wait_until(lambda: running.collector._receiver.limiter.requests)
        assert (await running.post(request_body())).status_code == 200
        assert await call.code() is grpc.StatusCode.UNAVAILABLE
        assert "stalled" in await call.details()


@pytest.mark.slow
@pytest.mark.anyio
async def test_slow_body_gets_a_retryable_error(start, monkeypatch):
    monkeypatch.setattr(receiver, "_READ_TIMEOUT", 0.1)
    async with start() as running:
        client = await SlowClient.connect(running, 1000)
        head = await client.reader.readuntil(b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 503 ")
        assert b"retry-after: 1\r\n" in head.lower()
        await wait_for_reserved_bytes(running, 0)
        await client.disconnect()


@pytest.mark.slow
@pytest.mark.anyio
async def test_disconnect_releases_memory_and_logs_no_error(start, caplog):
    async with start() as running:
        client = await SlowClient.connect(running, MIB)
        await wait_for_reserved_bytes(running, MIB // 2)
        await client.disconnect()
        await wait_for_reserved_bytes(running, 0)
        assert (await running.post(BODY)).status_code == 200
    assert [record for record in caplog.records if record.levelname == "ERROR"] == []


@pytest.mark.slow
@pytest.mark.anyio
async def test_unexpected_exception_is_retryable_and_logged_once(start, monkeypatch, caplog):
    async with start() as running:
        with monkeypatch.context() as patch:
            fail_calls(patch, receiver, "validate_request", error=RuntimeError("a surprise"))
            for _ in range(2):
                assert (await running.post(BODY)).status_code == 503
            with pytest.raises(aio.AioRpcError) as error:
                await running.export(BODY)
            assert error.value.code() is grpc.StatusCode.UNAVAILABLE
        assert (await running.post(BODY)).status_code == 200
    assert caplog.text.count("RuntimeError: a surprise") == 1
